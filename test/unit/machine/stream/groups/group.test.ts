// Groups: the indexes of pending entries agree, and cuts do not change.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Writer } from '../../../../../src/base/bytes.ts'
import type { Cut } from '../../../../../src/machine/encoding/part.ts'
import { type Consumer, Group } from '../../../../../src/machine/stream/groups/group.ts'
import { GroupBuilder } from '../../../../../src/machine/stream/groups/group-builder.ts'
import { PENDING_COUNT, PENDING_TIME } from '../../../../../src/machine/stream/groups/pending.ts'
import { formatId, MAX_ID, MIN_ID } from '../../../../../src/machine/stream/stream-id.ts'
import { collect } from '../../../../support/collect.ts'
import { built as builtFrom } from '../../built.ts'

function parts(cut: Cut, bytesMax: number): Buffer[] {
  const out: Buffer[] = []
  for (let done = false; !done;) {
    const writer = new Writer()
    done = cut.write(writer, bytesMax)
    out.push(writer.take())
  }
  return out
}

function built(pieces: readonly Buffer[]): Group {
  return builtFrom(new GroupBuilder(), pieces)
}

/** The whole content of a group. Asserts that its indexes agree. */
function shown(group: Group): unknown {
  const { pending } = group
  const rows: string[] = []
  const owned = new Map<string, string[]>()
  const order: { id: string; released: boolean; place: number; rank: number }[] = []
  for (pending.first(); pending.valid; pending.next()) {
    const id = formatId(pending.id())
    const owner = group.ownerHere()?.name ?? null
    const place = Number(pending.wide(PENDING_TIME))
    order.push({ id, released: owner === null, place, rank: order.length })
    rows.push(`${id} ${owner} ${pending.wide(PENDING_TIME)} ${pending.wide(PENDING_COUNT)}`)
    if (owner !== null) owned.set(owner, [...(owned.get(owner) ?? []), id])
  }
  // Released ones first, then by time, then by ID.
  order.sort(
    (a, b) => Number(b.released) - Number(a.released) || a.place - b.place || a.rank - b.rank,
  )
  const due: string[] = []
  group.due(Number.MAX_SAFE_INTEGER, 0, id => due.push(formatId(id)) > 0)
  assert.deepEqual(
    due,
    order.map(({ id }) => id),
    'the order of delivery follows from the rows',
  )
  const released = order.filter(entry => entry.released).length
  assert.equal(group.releasedCount, released)
  const [head] = order
  const oldest = head === undefined ? Number.POSITIVE_INFINITY : head.released ? null : head.place
  assert.equal(group.oldestDelivery(), oldest)
  const consumers = group.consumersByName().map(consumer => {
    const { name, seenTime, activeTime } = consumer
    const ids = group.idsOf(consumer)
    const listed: string[] = []
    for (ids.first(); ids.valid; ids.next()) listed.push(formatId(ids.id()))
    assert.deepEqual(listed, owned.get(name) ?? [], 'both views show the same')
    assert.equal(consumer.pendingCount, listed.length)
    return { name, seenTime, activeTime }
  })
  return { last: formatId(group.lastId), read: group.entriesRead, rows, consumers }
}

const anyId = fc.record({
  ms: fc.integer({ min: 0, max: 20 }),
  seq: fc.integer({ min: 0, max: 40 }),
})
const anyStep = fc.record({
  kind: fc.constantFrom(
    'deliver',
    'deliver',
    'run',
    'ack',
    'ack-run',
    'claim',
    'release',
    'release-new',
    'delete',
    'cut',
  ),
  id: anyId,
  name: fc.constantFrom('a', 'b', 'c\xff', ''),
  now: fc.integer({ min: 0, max: 2 ** 42 }),
})
type Step = typeof anyStep extends fc.Arbitrary<infer T> ? T : never

function change(group: Group, { kind, id, name, now }: Step): void {
  if (kind === 'delete') {
    group.deleteConsumer(name)
    return
  }
  const consumer = group.seen(name, now)
  if (kind === 'deliver') {
    group.deliver(id, consumer, now)
    consumer.activeTime = now
  } else if (kind === 'run') {
    for (let seq = 100; seq < 400; seq += 1) group.deliver({ ms: id.ms, seq }, consumer, now)
    group.lastId = { ms: id.ms, seq: 399 }
  } else if (kind === 'ack') {
    group.settle(id)
  } else if (kind === 'ack-run') {
    for (let seq = 100; seq < 400; seq += 1 + (now % 3)) group.settle({ ms: id.ms, seq })
  } else if (kind === 'release') {
    if (group.pending.seek(id)) group.releaseHere(id, group.countHere())
  } else if (kind === 'release-new') {
    if (!group.pending.seek(id)) group.releaseNew(id, 0)
  } else if (group.pending.seek(id)) {
    group.claim(id, consumer, now, group.countHere())
  }
}

test('a cut has the group as of its moment, whatever changes while it is written', async () => {
  await fc.assert(
    fc.property(
      fc.array(anyStep, { maxLength: 60 }),
      fc.integer({ min: 1, max: 3000 }),
      (steps, bytesMax) => {
        const group = new Group({ ms: 5, seq: 2 ** 53 - 1 }, 2n ** 60n)
        const cuts: { cut: Cut; want: unknown }[] = []
        for (const step of steps) {
          if (step.kind === 'cut') cuts.push({ cut: group.cut(), want: shown(group) })
          else change(group, step)
        }
        cuts.push({ cut: group.cut(), want: shown(group) })
        for (const { cut, want } of cuts) {
          const pieces = parts(cut, bytesMax)
          const copy = built(pieces)
          assert.deepEqual(shown(copy), want)
          // Equal states have equal bytes, whatever the consumers' numbers are.
          assert.deepEqual(Buffer.concat(parts(copy.cut(), bytesMax)), Buffer.concat(pieces))
        }
      },
    ),
    { seed: 11, numRuns: 150 },
  )
})

test('a group has its index when there are many pending entries, or when it is needed', () => {
  const group = new Group(MIN_ID, null)
  const consumers = ['a', 'b', 'c'].map(name => group.createConsumer(name, 1))
  const deliver = (from: number, to: number): void => {
    for (let ms = from; ms < to; ms += 1)
      group.deliver({ ms, seq: 0 }, consumers[ms % 3] as Consumer, 1000 + ms)
  }
  const acknowledge = (from: number, to: number): void => {
    for (let ms = from; ms < to; ms += 1) assert.ok(group.settle({ ms, seq: 0 }))
  }
  const isIndexed = (): boolean => group.oldestDelivery() !== null
  deliver(0, 10_000)
  assert.equal(isIndexed(), false)
  deliver(10_000, 20_000)
  assert.equal(isIndexed(), true)
  shown(group)
  acknowledge(0, 15_000)
  shown(group)
  // Nothing needs the index for long.
  for (let from = 15_000; from < 95_000; from += 5000) {
    deliver(from + 5000, from + 10_000)
    acknowledge(from, from + 5000)
  }
  assert.equal(isIndexed(), false)
  // An index that was built because of many entries is kept as long as any other.
  deliver(100_000, 112_000)
  acknowledge(95_000, 97_000)
  assert.equal(isIndexed(), true)
  shown(group)
  acknowledge(97_000, 112_000)
  shown(group)
})

test('released entries come first, in the order of release, then idle ones', () => {
  const group = new Group(MIN_ID, null)
  const consumer = group.createConsumer('c', 1)
  for (let ms = 1; ms <= 5; ms += 1) group.deliver({ ms, seq: 0 }, consumer, 100 - ms)
  for (const ms of [4, 2, 4]) {
    assert.ok(group.pending.seek({ ms, seq: 0 }))
    group.releaseHere({ ms, seq: 0 }, 1)
  }
  const due: number[] = []
  group.due(97, 0, ({ ms }) => due.push(Number(ms)) > 0)
  assert.deepEqual(due, [2, 4, 5, 3])
  const first: number[] = []
  group.due(97, 0, ({ ms }) => first.push(Number(ms)) < 2)
  assert.deepEqual(first, [2, 4])
})

test('deleting a consumer removes its pending entries from the group', () => {
  const group = new Group(MIN_ID, null)
  const one = group.createConsumer('one', 1)
  const two = group.createConsumer('two', 1)
  for (let seq = 0; seq < 1000; seq += 1)
    group.deliver({ ms: 1, seq }, seq % 3 === 0 ? one : two, 1)
  assert.equal(group.deleteConsumer('one'), 334)
  assert.equal(group.pending.size, 666)
  assert.equal(group.consumer('one'), null)
  // The next consumer gets its number, but must not get its entries.
  const three = group.createConsumer('three', 2)
  assert.equal(three.number, one.number)
  assert.equal(three.pendingCount, 0)
  shown(group)
})

test('64-bit IDs and counts are exact', () => {
  const group = new Group(MAX_ID, 2n ** 63n - 1n)
  const consumer = group.createConsumer('c', 1)
  group.deliver(MAX_ID, consumer, 2 ** 41)
  group.deliver({ ms: 2n ** 53n, seq: 2n ** 53n + 1n }, consumer, 2 ** 41 + 1)
  assert.ok(group.pending.seek(MAX_ID))
  group.claim(MAX_ID, consumer, 7, 2n ** 63n - 2n)
  group.claim(MAX_ID, consumer, 7, group.countHere())
  assert.equal(group.countHere(), 2n ** 63n - 1n)
  assert.deepEqual(shown(built(parts(group.cut(), 1))), shown(group))
})

test('entries that are gone from the stream are skipped once, and visited again after XSETID', () => {
  const group = new Group(MIN_ID, null)
  const consumer = group.createConsumer('c', 1)
  for (let ms = 1; ms <= 6; ms += 1) group.deliver({ ms, seq: 0 }, consumer, 10 + ms)
  const visited = (setBacks: number): number[] => {
    const ids: number[] = []
    group.due(100, setBacks, ({ ms }) => {
      ids.push(Number(ms))
      return Number(ms) < 4 ? null : true
    })
    return ids
  }
  assert.deepEqual(visited(0), [1, 2, 3, 4, 5, 6])
  assert.deepEqual(visited(0), [4, 5, 6])
  assert.equal(group.oldestDelivery(), 11, 'it is pending all the same')
  assert.ok(group.settle({ ms: 1, seq: 0 }))
  group.seen('d', 1)
  assert.ok(group.pending.seek({ ms: 2, seq: 0 }))
  group.claim({ ms: 2, seq: 0 }, consumer, 50, 1)
  assert.equal(group.oldestDelivery(), 13)
  assert.deepEqual(visited(0), [4, 5, 6, 2])
  assert.deepEqual(visited(1), [3, 4, 5, 6, 2])
})

test('a consumer without pending entries holds no buffer, and takes about what is counted for it', () => {
  const used = (): number => {
    collect()
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    return heapUsed + arrayBuffers
  }
  const group = new Group(MIN_ID, 0)
  const before = used()
  for (let i = 0; i < 20_000; i += 1) {
    const now = 1_700_000_000_000 + i
    const consumer = group.seen(`host-${now}`, now)
    const ids = [1, 2, 3, 4, 5].map(seq => ({ ms: now, seq }))
    for (const id of ids) group.deliver(id, consumer, now)
    assert.equal(group.idsOf(consumer).size, 5)
    for (const id of ids) group.settle(id, now)
    assert.equal(group.idsOf(consumer).size, 0)
  }
  const taken = used() - before
  assert.ok(
    taken < 1.5 * group.memoryBytes(),
    `${taken} bytes, of which ${group.memoryBytes()} are counted`,
  )
})
