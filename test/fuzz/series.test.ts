// Reading and acknowledging a series in one step gives the replies and the state of doing so entry by entry.
//
// A leader and a follower apply a random log. So does a reference, for which both shortcuts are switched off.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import { FoldedIds, idIn } from '../../src/base/id-series.ts'
import { LEVELS } from '../../src/base/level.ts'
import { replyBytes } from '../../src/machine/replies/reply-room.ts'
import { closeEstimateOf } from '../../src/machine/scripts/close-estimates.ts'
import { BlockCursor } from '../../src/machine/stream/block.ts'
import { SeriesAcks } from '../../src/machine/stream/delivery/series-acks.ts'
import { Group } from '../../src/machine/stream/groups/group.ts'
import { AlikeRecords } from '../../src/machine/stream/jobs/table/alike-records.ts'
import { HASH_END } from '../../src/machine/stream/jobs/table/hash-rows.ts'
import { Stream } from '../../src/machine/stream/stream.ts'
import { formatId } from '../../src/machine/stream/stream-id.ts'
import { Prng } from '../sim/prng.ts'
import { IS_FULL } from '../support/full.ts'
import { StoredMachine } from '../support/memory-extents.ts'
import { useSmallTables } from '../support/small-tables.ts'
import { entryAt, plain, Runner, snapshotBytes } from '../unit/machine/run.ts'

const { SLOTCAST_SERIES_LOGS = IS_FULL ? '300' : '15', SLOTCAST_SEED = '1' } = process.env
const STEPS = 70

function oneByOne(work: () => void): void {
  const [{ slice }, { add }] = [BlockCursor.prototype, SeriesAcks.prototype]
  BlockCursor.prototype.slice = () => null
  SeriesAcks.prototype.add = function (series) {
    for (let i = 0; i < series.count; i += 1) this.addOne(idIn(series, i))
  }
  try {
    work()
  } finally {
    BlockCursor.prototype.slice = slice
    SeriesAcks.prototype.add = add
  }
}

function idsIn(rows): string[] {
  const ids = []
  for (rows.first(); rows.valid; rows.next()) ids.push(formatId(rows.id()))
  return ids
}

class Replicas {
  readonly leader = new StoredMachine()
  readonly follower = new StoredMachine()
  readonly reference = new StoredMachine()
  readonly said: string[] = []
  now = 1_700_000_000_000

  write(line: string, listens = false): unknown {
    const index = this.said.push(line.slice(0, 150))
    const payload = entryAt(LEVELS.max, this.now, [line.trim().split(/ +/)])
    const apply = (replica: StoredMachine, replies) => {
      const events = []
      const onEvent = event => events.push(event)
      replica.machine.keyspace.shared.listener = listens ? { classes: -1, onEvent } : null
      replica.apply(payload, index, replies)
      return replies && { bytes: replyBytes(replies[0]), reply: plain(replies[0]), events }
    }
    const got = apply(this.leader, [])
    apply(this.follower, null)
    oneByOne(() => assert.deepEqual(got, apply(this.reference, [])))
    const state = snapshotBytes(this.reference.machine)
    for (const { machine } of [this.leader, this.follower])
      assert.ok(snapshotBytes(machine).equals(state), 'the states differ')
    return got.reply
  }

  pending(group: string): string[] {
    return idsIn(this.reference.machine.keyspace.inspect('q').groups.get(group).pending)
  }

  /** Snapshots leave the indexes out. */
  compareIndexes(name: string): void {
    const [got, wanted] = [this.leader, this.reference].map(({ machine }) => {
      const group = machine.keyspace.inspect('q').groups.get(name)
      const owned = group
        .consumersByName()
        .map(each => [each.pendingCount, idsIn(group.idsOf(each))])
      return [owned, group.order.leases(0, Infinity, Infinity)]
    })
    assert.deepEqual(got, wanted)
  }
}

function batchOf(random: Prng, step: number): string {
  const count = random.pick([1, 3, 5, 40, 130, 400])
  const kind = random.pick(['', '', '', '', 'id', 'table', 'table', 'order', 'mixed', 'ttl'])
  const [prefix, ms] = [random.pick([step, step, 0]), random.pick([60_000, 20])]
  const entries = Array.from({ length: count }, (_, i) => {
    const data = `data ${'x'.repeat(random.pick([1, 9, 10, 130]))}`
    // Some ids come again, in the same form or in the other.
    if (kind === 'id' || kind === 'table') return `2 ${data} id ${prefix}.${i}`
    const isOrdered = kind === 'order' || (kind === 'mixed' && random.chance(0.05))
    return isOrdered ? `2 ${data} order ${i % 50}` : `1 ${data}`
  })
  const options = { id: `JOB ${ms}`, table: `JOB ${ms} TABLE`, ttl: 'TTL 40' }[kind] ?? ''
  return `XADDMANY q ${count} ${options} * ${entries.join(' ')}`
}

function ackOf(random: Prng, group: string, pending: string[]): string {
  const from = random.pick([0, 0, random.below(pending.length)])
  const gaps = random.pick([0, 0, 0.05])
  const ids = pending
    .slice(from, from + random.pick([6, 90, 900]))
    .filter((_, i) => i === 0 || !random.chance(gaps))
  const fence = random.pick(['', '', 'OWNER a DELIVERY 1', 'DELIVERY 2', 'OWNER b'])
  if (random.chance(0.3))
    return `XACK q ${group} ${fence} ${ids.join(' ')} ${ids.slice(0, 5).join(' ')}`
  const folded = new FoldedIds()
  for (const id of ids) folded.add(id)
  const pairs = folded.ids.map((id, i) => `${id} ${folded.counts[i] + random.pick([0, 0, 7])}`)
  return `XACK q ${group} ${fence} SERIES ${(random.chance(0.2) ? pairs.reverse() : pairs).join(' ')}`
}

function commandOf(random: Prng, step: number, group: string, pending: string[]): string {
  const [consumer, id] = [random.pick(['a', 'a', 'b']), random.pick(pending)]
  const kind = random.below(12)
  if (kind < 2) return batchOf(random, step)
  if (kind < 5) {
    const size = random.pick(['', '', `MAXSIZE ${random.between(1, 20_000)}`])
    const option = random.pick(['', '', 'WITHLEASE', 'WITHLEASE', 'CLAIM 30', 'NOACK'])
    return `XREADGROUP GROUP ${group} ${consumer} COUNT ${random.pick([4, 50, 300, 1000])} ${size} ${option} STREAMS q >`
  }
  if (kind < 8) return ackOf(random, group, pending)
  if (kind < 9)
    return `slotcast.close q ${step.toString(16).padStart(16, '0')} ${random.pick([200, 9_000])}`
  return random.pick([
    `XDEL q ${id}`,
    `XNACK q ${group} ${random.pick(['FAIL', 'SILENT', 'FATAL'])} IDS 1 ${id}`,
    `XCLAIM q ${group} ${consumer} 0 ${pending.slice(0, 9).join(' ')} JUSTID`,
    `XCLAIM q ${group} ${consumer} RENEW ${pending
      .slice(0, 9)
      .map(each => `${each} 1 p`)
      .join(' ')}`,
    `XGROUP SETID q ${group} ${random.pick([id, '0'])}`,
    `XGROUP REDRIVE q ${group}`,
    `slotcast.close {q}:@jobs ${step.toString(16).padStart(16, 'f')} 200`,
    `XGROUP CFGSET q ${group} ${random.pick(['HISTORY 3', 'HISTORY 0', 'MAXINFLIGHT 300', 'LEASE 20', 'FILTER data x', 'RESET'])}`,
    `XTRIM q MAXLEN 200 ${random.pick(['', 'DELREF', 'ACKED'])}`,
    `slotcast.block-entries ${random.pick([0, 7, 100])}`,
  ])
}

function play(r: Replicas, random: Prng): void {
  const groups = random.pick([['workers'], ['workers'], ['g'], ['workers', 'g']])
  const mustWork = line => assert.doesNotMatch(String(r.write(line)), /^!/)
  for (const group of groups) {
    mustWork(`XGROUP CREATE q ${group} 0 MKSTREAM`)
    if (random.chance(group === 'g' ? 0.3 : 0.9))
      mustWork(`XGROUP CFGSET q ${group} LEASE 30000 MAXDELIVERIES 3 ORDERBY order`)
  }
  const retention = random.pick([
    '0 ACKED',
    '0 ACKED',
    '0 ACKED',
    '50 ACKED',
    '300 DELREF',
    null,
    null,
  ])
  if (retention !== null) mustWork(`XCFGSET q MAXLEN ${retention}`)
  for (let step = 1; step <= STEPS; step += 1) {
    r.now += random.pick([0, 0, 1, 15, -3])
    const group = random.pick(groups)
    const pending = r.pending(group)
    r.write(
      commandOf(random, step, group, pending.length > 0 ? pending : ['1-1']),
      random.chance(0.1),
    )
    if (random.chance(0.05) || step === STEPS) r.compareIndexes(group)
  }
}

test('series give the replies, events and state of their single entries', t => {
  t.after(useSmallTables())
  const shortcuts = [
    t.mock.method(Group.prototype, 'deliverSeries'),
    t.mock.method(Group.prototype, 'settleSeries'),
    t.mock.method(Stream.prototype, 'deleteSlice'),
  ]
  for (let i = 0; i < Number(SLOTCAST_SERIES_LOGS); i += 1) {
    const r = new Replicas()
    const seed = Number(SLOTCAST_SEED) + i
    try {
      play(r, new Prng(`series ${seed}`))
    } catch (cause) {
      throw new Error(`seed ${seed} ends with:\n${r.said.slice(-8).join('\n')}`, { cause })
    }
    for (const { mock } of shortcuts) if (mock.callCount() > 100) mock.restore()
  }
  for (const { mock } of shortcuts) assert.ok(mock.callCount() > 0)
})

/** Each of these makes one job of a series unlike its neighbours, or hides its record. */
const ODD_JOBS = [
  (_, entry) => `XCLAIM q workers a RENEW ${entry} 1 half`,
  (_, entry) => `XJOB REMOVE q ENTRY ${entry}`,
  n => `DEL {q}:id:job${n}`,
  n => `XADD q JOB 60000 TABLE * data 1 id job${n} id-replace 1`,
  n => `XADD q JOB 60000 TABLE * data 1 id job${n}`,
  n => `XADD q JOB 60000 * data 1 id job${n}`,
  n => `SET {q}:job:job${n} text`,
  () => 'XJOB SHORTEN q 5',
  n => `slotcast.close {q}:@jobs ${n.toString(16).padStart(16, 'f')} 200`,
]

for (const hashes of [8_192, HASH_END])
  test(`a series leaves the records of its single jobs, with ${hashes} hashes`, t => {
    t.after(useSmallTables({ hashes, records: 1_500, blockRecords: 50 }))
    const alike = t.mock.method(AlikeRecords.prototype, 'replaceAfter')
    const random = new Prng(`records ${hashes}`)
    for (const odd of ODD_JOBS) {
      const r = new Replicas()
      r.write('XGROUP CREATE q workers 0 MKSTREAM')
      r.write('XGROUP CFGSET q workers LEASE 30000')
      r.write(`XCFGSET q MAXLEN ${random.pick([0, 0, 5_000])} ACKED`)
      for (let from = 0; from < 900; from += 300) {
        const numbers = Array.from({ length: 300 }, (_, i) => from + i)
        const more = random.pick(['', '', 'keep-result 1'])
        const jobs = numbers.map(n => `${more ? 3 : 2} data 1 id job${n} ${more}`)
        r.write(`XADDMANY q 300 JOB ${from === 300 ? 1 : 60_000} TABLE * ${jobs.join(' ')}`)
        r.write('XREADGROUP GROUP workers a STREAMS q >')
        const pending = r.pending('workers').slice(-300)
        r.now += 2
        for (const i of [random.below(300), random.below(300)])
          assert.doesNotMatch(String(r.write(odd(from + i, pending[i]))), /^!/)
        r.write(`XACK q workers SERIES ${pending[0]} 300`)
      }
    }
    assert.ok(alike.mock.calls.some(({ result }) => result > 20))
  })

test('MAXSIZE ends a read at the same entry, to the byte', () => {
  const r = new Replicas()
  r.write(`XADDMANY q 120 * ${'2 a 1 name 0123456789 '.repeat(120)}`)
  r.write('XGROUP CREATE q g 0')
  const lengths = new Set()
  for (let size = 7_000; size < 7_300; size += 1) {
    lengths.add(r.write(`XREADGROUP GROUP g a NOACK MAXSIZE ${size} STREAMS q >`)[1].length)
    r.write('XGROUP SETID q g 0')
  }
  assert.ok(lengths.has(99) && lengths.has(101), 'the sizes cover the end of a block')
})

test('the blocks that an ack of series reads are loaded before it runs', () => {
  const r = new Replicas()
  for (const line of [
    'XGROUP CREATE q workers 0 MKSTREAM',
    'XGROUP CFGSET q workers LEASE 9000',
    'XCFGSET q MAXLEN 0 ACKED',
    `XADDMANY q 950 * ${'1 data 1 '.repeat(950)}`,
    'slotcast.close q 0000000000000001 2000',
    'slotcast.close q 0000000000000002 2000',
    'XREADGROUP GROUP workers a STREAMS q >',
  ])
    r.write(line)
  assert.equal(r.leader.disk.size, 2)
  assert.equal(r.write(`XACK q workers SERIES ${r.now}-0 250 ${r.now}-310 500`), 750)
  assert.deepEqual(
    [r.leader, r.follower].map(({ cache }) => cache.counts.unforeseen),
    [0, 0],
  )
})

test('XACK takes exactly the IDs that it names, and none from a malformed series', () => {
  const [r, old] = [new Runner(LEVELS.max), new Runner(14)]
  const run = (line, runner = r) => runner.run(...line.split(' '))
  for (const runner of [r, old]) {
    for (let i = 0; i < 20; i += 1) run(`XADD q ${i < 12 ? 5 : 6}-${i} a 1`, runner)
    run('XGROUP CREATE q g 0', runner)
    run('XREADGROUP GROUP g a STREAMS q >', runner)
  }
  assert.match(run('XACK q g SERIES 5-0 4', old), /^!ERR/)
  for (const rest of ['', ' 5-0', ' 5-0 0', ' 5-0 -1', ' 5-0 x'])
    assert.match(run(`XACK q g SERIES${rest}`), /^!ERR series 1 needs an ID and a count/)
  assert.match(run('XACK q g SERIES 5-0 4 6-0'), /series 2 needs an ID and a count/)
  assert.match(run('XACK q g SERIES 5-0 9999 6-0 2'), /over 10000 entries/)
  assert.match(run('XACK q g SERIES 5-0 4 x 1'), /Invalid stream ID/)
  assert.match(run('XACK q g SERIES 5-0 4 5-18446744073709551615 2'), /sequence below/)
  assert.equal(run('XACK q g 5-1 5-2 5-3 5-4 5-6 6-7 5-6'), 5)
  assert.equal(run('XACK q g SERIES 5-8 9000 6-0 18'), 10)
  assert.deepEqual(
    run('XPENDING q g - + 99').map(([id]) => id),
    ['5-0', '5-5', '5-7', '6-18', '6-19'],
  )
})

test('a script pays for each entry of a series, and for other acks what it did before', () => {
  const workOf = (level, line) =>
    closeEstimateOf({ name: 'xack' }, null)({ shared: { level } }, Argv.from(line.split(' ')))
  const series = 'XACK q g SERIES 1-0 9000 2-0 5'
  assert.deepEqual(
    [workOf(15, series), workOf(14, series), workOf(15, 'XACK q g 1-0')],
    [9_005, 0, 0],
  )
})
