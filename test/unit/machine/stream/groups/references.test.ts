// Trimming with ACKED and DELREF, compared with a model that asks every group about every entry.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../../../src/base/argv.ts'
import { Group } from '../../../../../src/machine/stream/groups/group.ts'
import { BLOCK_ENTRIES, Stream } from '../../../../../src/machine/stream/stream.ts'
import { StreamBuilder } from '../../../../../src/machine/stream/stream-builder.ts'
import { MAX_ID, MIN_ID } from '../../../../../src/machine/stream/stream-id.ts'
import { built, partsOf } from '../../built.ts'
import { Runner, restored, snapshotBytes } from '../../run.ts'

const LIMIT_NONE = 0
const BLOCK = 100
const words = Argv.of('XADD', 'k', '*', 'f', 'v')

function id(ms: number) {
  return { ms, seq: 0 }
}

function live(stream: Stream): number[] {
  const found: number[] = []
  stream.range(MIN_ID, MAX_ID, Number.POSITIVE_INFINITY, false, ({ ms }) => {
    found.push(Number(ms))
  })
  return found
}

function pendingOf(group: Group): number[] {
  const found: number[] = []
  const { pending } = group
  for (pending.first(); pending.valid; pending.next()) found.push(Number(pending.id().ms))
  return found
}

/** How far a group has read, and which share of that is still pending, from where on. */
const anyGroup = fc.record({
  read: fc.integer({ min: 0, max: 420 }),
  from: fc.integer({ min: 1, max: 420 }),
  every: fc.constantFrom<number>(1, 1, 2, 7, 60),
})
const scene = fc.record({
  count: fc.integer({ min: 1, max: 420 }),
  groups: fc.array(anyGroup, { minLength: 1, maxLength: 3 }),
  deleted: fc.array(fc.integer({ min: 1, max: 420 }), { maxLength: 8 }),
  max: fc.integer({ min: 0, max: 420 }),
  minId: fc.option(fc.integer({ min: 0, max: 440 })),
  approximate: fc.boolean(),
  limit: fc.constantFrom(LIMIT_NONE, LIMIT_NONE, 150),
  policy: fc.constantFrom('drop' as const, 'acked' as const),
})
type Scene = typeof scene extends fc.Arbitrary<infer S> ? S : never

function made({ count, groups, deleted }: Scene): Stream {
  const stream = new Stream()
  for (let ms = 1; ms <= count; ms += 1) stream.append(id(ms), words, 3, BLOCK_ENTRIES)
  for (const [i, { read, from, every }] of groups.entries()) {
    const group = new Group(id(Math.min(read, count)), null)
    const consumer = group.createConsumer('c', 1)
    for (let ms = from; ms <= Math.min(read, count); ms += every) group.deliver(id(ms), consumer, 1)
    stream.groups.add(`g${i}`, group)
  }
  for (const ms of deleted) stream.delete(id(ms))
  return stream
}

/** The entries that should stay in the stream, and pending in each group. */
function expected(stream: Stream, s: Scene): { live: number[]; pending: number[][] } {
  const groups = [...stream.groups.values()]
  const pending = groups.map(pendingOf)
  const lowest = Math.min(...groups.map(group => Number(group.lastId.ms)))
  const before = live(stream)
  const gone = new Set<number>()
  const isOld = (ms: number) =>
    s.minId === null ? before.length - gone.size > s.max : ms < s.minId
  // Blocks have 100 entries each, in the order of IDs.
  for (let first = 1; first <= s.count; first += BLOCK) {
    const block = before.filter(ms => ms >= first && ms < first + BLOCK)
    if (block.length === 0) continue
    if (s.limit > 0 && gone.size + block.length > s.limit) break
    const whole =
      s.minId === null
        ? before.length - gone.size - block.length >= s.max
        : (block.at(-1) as number) < s.minId
    if (s.approximate && !whole) break
    for (const ms of block) {
      if (!isOld(ms)) break
      const referenced = ms > lowest || pending.some(ids => ids.includes(ms))
      if (s.policy === 'drop' || !referenced) gone.add(ms)
    }
  }
  return {
    live: before.filter(ms => !gone.has(ms)),
    pending: s.policy === 'acked' ? pending : pending.map(ids => ids.filter(ms => !gone.has(ms))),
  }
}

test('trimming by references gives the same result as asking every group about every entry', async () => {
  await fc.assert(
    fc.property(scene, s => {
      const stream = made(s)
      const want = expected(stream, s)
      const before = stream.length
      const maxDeleted = stream.maxDeletedId
      const minId = s.minId === null ? null : id(s.minId)
      const removed = stream.trimByReferences(s.max, minId, s.approximate, s.limit, s.policy)
      assert.deepEqual(live(stream), want.live)
      assert.deepEqual([...stream.groups.values()].map(pendingOf), want.pending)
      assert.equal(removed, before - want.live.length)
      assert.equal(stream.length, want.live.length)
      assert.deepEqual(stream.maxDeletedId, maxDeleted, 'trimming leaves no tombstone')
      stream.append(id(1000), words, 3, BLOCK_ENTRIES)
      assert.deepEqual(live(stream), [...want.live, 1000])
    }),
    { seed: 3, numRuns: 500 },
  )
})

test('a cut does not change while trimming leaves only referenced entries', () => {
  const stream = made({
    count: 250,
    groups: [{ read: 250, from: 120, every: 200 }],
    deleted: [],
    max: 0,
    minId: null,
    approximate: false,
    limit: LIMIT_NONE,
    policy: 'acked',
  })
  const cut = stream.cut()
  assert.equal(stream.trimByReferences(0, null, false, LIMIT_NONE, 'acked'), 249)
  assert.deepEqual(live(stream), [120])
  stream.append(id(251), words, 3, BLOCK_ENTRIES)
  assert.deepEqual(live(stream), [120, 251])
  assert.equal(live(built(new StreamBuilder(), partsOf(cut, 4096))).length, 250)
})

test('an entry is referenced while it is pending in a group or not delivered to one', () => {
  const stream = made({
    count: 10,
    groups: [
      { read: 8, from: 2, every: 3 },
      { read: 6, from: 400, every: 1 },
    ],
    deleted: [2],
    max: 0,
    minId: null,
    approximate: false,
    limit: LIMIT_NONE,
    policy: 'acked',
  })
  const { references } = stream.groups
  const referenced = Array.from({ length: 12 }, (_, i) => i + 1).filter(ms =>
    references.has(id(ms)),
  )
  assert.deepEqual(referenced, [2, 5, 7, 8, 9, 10, 11, 12])
  references.drop(id(2))
  assert.equal(references.has(id(2)), false)
  assert.equal(new Stream().groups.references.has(id(1)), false)
})

test('references are up to date after any change of the groups', async () => {
  const step = fc.record({
    what: fc.constantFrom('read', 'ack', 'nack', 'back', 'create', 'destroy', 'leave', 'drop'),
    group: fc.integer({ min: 0, max: 3 }),
    ms: fc.integer({ min: 1, max: 30 }),
  })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80 }), steps => {
      const { groups } = new Stream()
      assert.equal(groups.references.has(id(1)), false)
      for (const { what, group: number, ms } of steps) {
        const name = `g${number}`
        const group = groups.get(name)
        if (group === undefined) {
          if (what === 'create') groups.add(name, new Group(id(ms), null))
        } else if (what === 'read') {
          group.lastId = id(Math.max(Number(group.lastId.ms), ms))
          group.deliver(id(ms), group.seen(`c${ms % 3}`, 1), 1)
        } else if (what === 'nack' && group.pending.seek(id(ms))) group.releaseHere(id(ms), 1)
        else if (what === 'ack') group.settle(id(ms))
        else if (what === 'back') groups.place(group, id(ms))
        else if (what === 'destroy') groups.delete(name)
        else if (what === 'leave') group.deleteConsumer(`c${ms % 3}`)
        else if (what === 'drop') groups.references.drop(id(ms))
        const all = [...groups.values()]
        for (let each = 1; each <= 31; each += 1) {
          const isAhead = all.some(({ lastId }) => Number(lastId.ms) < each)
          const isPending = all.some(({ pending }) => pending.seek(id(each)))
          assert.equal(groups.references.has(id(each)), isAhead || isPending, `${what} ${each}`)
        }
      }
    }),
    { seed: 5, numRuns: 300 },
  )
})

test('pending entries of deleted groups are not referenced', () => {
  const { groups } = new Stream()
  for (const name of ['a', 'b', 'c']) {
    const group = new Group(id(5000), null)
    const consumer = group.createConsumer('c', 1)
    for (let ms = 1; ms <= 2000; ms += 1) group.deliver(id(ms), consumer, 1)
    groups.add(name, group)
  }
  const { references } = groups
  for (const name of ['a', 'b']) {
    groups.delete(name)
    assert.equal(references.has(id(7)), true, name)
  }
  groups.get('c')?.settle(id(7))
  assert.equal(references.has(id(7)), false)
  assert.equal(references.has(id(8)), true)
})

test('a group references entries that it has not read, however many groups came and went', () => {
  const { groups } = new Stream()
  groups.add('first', new Group(id(9), null))
  const { references } = groups
  for (let i = 0; i < 200; i += 1) {
    groups.add('other', new Group(id(0), null))
    assert.equal(references.isAhead(id(1)), true, `group ${i}`)
    groups.delete('other')
    // Without a query in between, its place stays in the heap.
    groups.add('another', new Group(id(8), null))
    groups.delete('another')
  }
  assert.equal(references.isAhead(id(9)), false)
  assert.equal(references.isAhead(id(10)), true)
})

test('a replica from a snapshot trims the same, also where XSETID hides that entries are gone', () => {
  const here = new Runner()
  const newGroup = (name: string, ...options: string[]): void => {
    here.run('XGROUP', 'CREATE', 's', name, '0')
    here.run('XREADGROUP', 'GROUP', name, 'c', ...options, 'STREAMS', 's', '>')
    here.run('XGROUP', 'SETID', 's', name, '$')
  }
  for (let i = 1; i <= 100; i += 1) here.run('XADD', 's', `${i}-0`, 'f', 'v')
  // As many entries are pending as there are in the stream, but not the same ones.
  newGroup('z')
  here.run('XACK', 's', 'z', '99-0')
  here.run('XDEL', 's', '50-0')
  here.run('XSETID', 's', '100-0', 'MAXDELETEDID', '0-1')
  here.run('XTRIM', 's', 'MAXLEN', '100', 'ACKED')
  // More groups than `holdsAll` asks. On the other replica they come before the first one.
  for (const name of 'abcdefgh') newGroup(name, 'COUNT', '1')
  const there = new Runner()
  there.machine = restored(snapshotBytes(here.machine))
  there.index = here.index
  for (const replica of [here, there])
    assert.equal(replica.run('XTRIM', 's', 'MAXLEN', '0', 'ACKED'), 1)
})
