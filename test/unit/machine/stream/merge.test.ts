// Merges of an old copy into a live stream, through a load.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { foreseeMerge } from '../../../../src/backup/restore/merge-check.ts'
import type { Executor } from '../../../../src/client/executor.ts'
import type { Value } from '../../../../src/client/session/value.ts'
import { setEnd } from '../../../../src/machine/stream/delivery/due-entries.ts'
import type { Stream } from '../../../../src/machine/stream/stream.ts'
import { Prng } from '../../../sim/prng.ts'
import { LoadingShard, storedKey, storedOf } from '../load/loading-shard.ts'
import { snapshotBytes, type Word } from '../run.ts'
import { assertSound } from '../soundness.ts'

const { SLOTCAST_MERGE_HISTORIES = '30' } = process.env

type Entry = readonly [id: string, fields: readonly string[]]

const msOf = (id: unknown): number => Number.parseInt(`${id}`, 10)
const fieldOf = (reply: unknown, name: string): unknown =>
  (reply as unknown[])[(reply as unknown[]).indexOf(name) + 1]

class Live extends LoadingShard {
  constructor(...lines: readonly string[]) {
    super()
    this.begin({ isExclusive: false })
    this.lines(...lines)
  }

  copy(key = 's'): Stream {
    return (this.machine.keyspace.inspect(key) as Stream).copy()
  }

  /** @returns whether it counts as loaded, and not as kept */
  merge(old: Stream, key = 's'): boolean {
    const { loaded, kept } = this.machine.load.state
    this.put(storedKey(key, storedOf(old), 'merge'))
    const { state } = this.machine.load
    assert.equal(state.loaded + state.kept, loaded + kept + 1, state.flaw)
    return state.loaded > loaded
  }
}

const adds = (...ids: readonly number[]): string[] => ids.map(id => `XADD s ${id} f v`)

function checkHistory(seed: number): void {
  const random = new Prng(`merge/${seed}`)
  const shard = new Live('XGROUP CREATE s a 0 MKSTREAM')
  shard.machine.keyspace.shared.blockEntries = 4
  let model: Entry[] = []
  let last = 0
  const play = (steps: number, mayDelete: boolean): void => {
    for (let left = steps; left > 0; left -= 1) {
      const [dice, group, id] = [random.below(20), random.pick(['a', 'b']), 1 + random.below(last)]
      if (dice < 11) {
        last += 1 + random.below(2)
        model.push([`${last}-0`, ['f', `v${last}`]])
        shard.run('XADD', 's', last, 'f', `v${last}`)
      } else if (dice < 15)
        shard.run('XREADGROUP', 'GROUP', group, 'c', 'COUNT', 2, 'STREAMS', 's', '>')
      else if (dice < 17) shard.run('XACK', 's', group, id)
      else if (dice < 18) shard.run('XGROUP', 'CREATE', 's', group, random.pick([0, '$']))
      else if (dice < 19 && mayDelete) {
        model = model.filter(([other]) => msOf(other) !== id)
        shard.run('XDEL', 's', id)
      } else if (random.chance(0.3)) trim(model.length >> 1)
    }
  }
  const trim = (length: number): void => {
    model = model.slice(Math.max(0, model.length - length))
    shard.run('XTRIM', 's', 'MAXLEN', length)
  }
  const check = (): void => {
    assert.deepEqual(shard.lines('XRANGE s - +'), model, `seed ${seed}`)
    assertSound(shard.copy())
    const added = fieldOf(shard.lines('XINFO STREAM s'), 'entries-added') as number
    assert.ok(added >= model.length, `seed ${seed}: entries-added`)
    for (const group of shard.lines('XINFO GROUPS s') as unknown[]) {
      const unread = model.filter(([id]) => msOf(id) > msOf(fieldOf(group, 'last-delivered-id')))
      assert.equal(fieldOf(group, 'lag'), unread.length, `seed ${seed}: lag`)
    }
  }
  play(30, seed % 2 === 0)
  const [old, oldEntries] = [shard.copy(), [...model]]
  if (seed % 5 === 0) {
    model = []
    shard.lines('DEL s', 'XGROUP CREATE s a 0 MKSTREAM')
  }
  play(random.pick([0, 3, 12]), seed % 4 === 0)
  trim(random.pick([0, 2, 7]))
  play(random.below(5), false)

  const lastId = fieldOf(shard.lines('XINFO STREAM s'), 'last-generated-id')
  const end = model[0] === undefined ? msOf(lastId) + 1 : msOf(model[0][0])
  const front = oldEntries.filter(([id]) => msOf(id) < end)
  const pending = shard.lines('XPENDING s a - + 99')
  const before = snapshotBytes(shard.machine)
  const cut = shard.machine.snapshot()
  assert.equal(shard.merge(old), front.length > 0)
  model = [...front, ...model]
  const chunks: Buffer[] = []
  for (let chunk = cut.next(4096); chunk !== null; chunk = cut.next(4096))
    chunks.push(Buffer.from(chunk))
  cut.close()
  assert.ok(Buffer.concat(chunks).equals(before), `seed ${seed}: the cut has changed`)
  assert.deepEqual(shard.lines('XPENDING s a - + 99'), pending)
  assert.equal(fieldOf(shard.lines('XINFO STREAM s'), 'last-generated-id'), lastId)
  for (let round = 0; round < 3; round += 1) {
    check()
    play(6, true)
  }
  assert.ok(shard.machine.reload())
  check()
}

test('a merge amid random commands gives the entries and lags of a model', () => {
  for (let seed = 0; seed < Number(SLOTCAST_MERGE_HISTORIES); seed += 1) checkHistory(seed)
})

test('pending entries can be claimed again, a group behind reads on, and watchers are told', () => {
  const shard = new Live(
    ...adds(1, 2, 3),
    'XGROUP CREATE s g 0',
    'XREADGROUP GROUP g c COUNT 1 STREAMS s >',
  )
  const old = shard.copy()
  shard.lines('XTRIM s MAXLEN 0', 'PEXPIREAT s 9000')
  assert.match(`${shard.lines('XREADGROUP GROUP g d CLAIM 0 STREAMS s >')}`, /^null/)
  const { keyspace } = shard.machine
  assert.ok(shard.merge(old))
  assert.equal(keyspace.recordOf('s')?.changed, shard.index)
  assert.equal(shard.lines('PEXPIRETIME s'), 9000)
  assert.match(`${shard.lines('XREADGROUP GROUP g d CLAIM 0 STREAMS s >')}`, /1-0.*2-0.*3-0/)
  assert.equal(shard.merge(old), false)
})

test('a group that was placed in an empty stream counts the entries that are back', () => {
  const shard = new Live(...adds(1, 2, 3))
  const old = shard.copy()
  shard.lines('XTRIM s MAXLEN 0', 'XGROUP CREATE s g 1 ENTRIESREAD 3')
  shard.merge(old)
  const [group] = shard.lines('XINFO GROUPS s') as unknown[]
  assert.deepEqual([fieldOf(group, 'entries-read'), fieldOf(group, 'lag')], [1, 2])
})

test('entries that stay missing count as deleted', () => {
  const deletedAfter = (...added: readonly number[]): unknown => {
    const shard = new Live(...adds(1, 2))
    const old = shard.copy()
    shard.lines(...adds(...added), 'XTRIM s MAXLEN 1')
    shard.merge(old)
    return fieldOf(shard.lines('XINFO STREAM s'), 'max-deleted-entry-id')
  }
  assert.deepEqual([deletedAfter(5), deletedAfter(3, 5)], ['0-0', `4-${2n ** 64n - 1n}`])
})

test('a redriven entry that is back is still only for its group', () => {
  const source = new Live(...adds(1), 'XGROUP CREATE s g 0', 'XGROUP CFGSET s g MAXDELIVERIES 1')
  source.lines('XREADGROUP GROUP g c STREAMS s >', 'XNACK s g FATAL IDS 1 1')
  assert.equal(source.lines('XGROUP REDRIVE s g'), 1)
  const shard = new Live(...adds(5000), 'XGROUP CREATE s other 0')
  shard.merge(source.copy())
  assert.equal(shard.lines('XLEN s'), 3)
  assert.equal(`${shard.lines('XREADGROUP GROUP other c STREAMS s >')}`, 's,1-0,f,v,5000-0,f,v')
})

test('a TTL that a trimmed entry has left behind does not pass to an entry that is back', () => {
  const shard = new Live(...adds(1, 2), 'XTRIM s MAXLEN 1')
  setEnd(shard.machine.keyspace.inspect('s') as Stream, { ms: 1, seq: 0 }, 9000, 'expires')
  assert.equal(shard.merge(new Live(...adds(1)).copy()), false)
})

test('a missing key appears, and one of another type is kept', () => {
  const shard = new Live(...adds(1), 'SET text 1')
  assert.deepEqual(
    ['new', 'text'].map(key => shard.merge(shard.copy(), key)),
    [true, false],
  )
  shard.put(storedKey('s', shard.stored('text'), 'merge'))
  assert.deepEqual([shard.lines('XLEN s'), shard.machine.load.state.kept], [1, 2])
})

test('the tool foresees what the machine refuses', async () => {
  const cases: readonly (readonly [string, string, RegExp | null])[] = [
    ['', 'MAXLEN 2', /trim MAXLEN 2 would remove the entries again: `XCFGSET s MAXLEN -1`/],
    ['', 'MAXLEN 0 ACKED', /MAXLEN 0/],
    ['', 'MAXAGE 5000 MAXBYTES 20', /`XCFGSET s MAXAGE -1 MAXBYTES -1`/],
    ['', 'MAXLEN 3 MAXAGE 60000 MAXBYTES 9999', null],
    ['TTL 90000 ', 'MAXLEN -1', /TTL/],
  ]
  for (const [option, settings, obstacle] of cases) {
    const shard = new Live()
    shard.now = Date.now() - 10_000
    shard.lines(`XADD s ${option}* f v`, 'XADD s * f v')
    const old = shard.copy()
    shard.now += 10_000
    shard.lines('XADD s * f v', 'XTRIM s MAXLEN 1', `XCFGSET s ${settings}`)
    const target: Executor = { execute: async words => shard.run(...(words as Word[])) as Value }
    assert.match(`${await foreseeMerge(target, Buffer.from('s'), old)}`, obstacle ?? /^2$/)
    assert.deepEqual([shard.merge(old), shard.lines('XLEN s')], obstacle ? [false, 1] : [true, 3])
  }
})
