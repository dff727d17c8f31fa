// A batch does what its XADDs do one by one, except that it trims once, at its end.
//
// Random writes make a state. Before each batch a twin is restored from its snapshot, and gets the single commands.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type * as fc from 'fast-check'
import { LEVELS } from '../../src/base/level.ts'
import { dump } from '../../src/machine/encoding/dump.ts'
import type { Machine } from '../../src/machine/machine.ts'
import { unfoldRuns } from '../../src/machine/stream/commands/reply-runs.ts'
import { AlikeRecords } from '../../src/machine/stream/jobs/table/alike-records.ts'
import { HASH_END } from '../../src/machine/stream/jobs/table/hash-rows.ts'
import { tableKeyOf } from '../../src/machine/stream/jobs/table/table-key.ts'
import { Prng } from '../sim/prng.ts'
import { IS_FULL } from '../support/full.ts'
import { StoredMachine } from '../support/memory-extents.ts'
import { packed } from '../support/packed-entries.ts'
import { sample } from '../support/sample.ts'
import { useSmallTables } from '../support/small-tables.ts'
import {
  entryAt,
  plain,
  Runner,
  recordsOf,
  restored,
  snapshotBytes,
  type Word,
} from '../unit/machine/run.ts'
import { batches, batchWords, filled, writes } from './arguments.ts'

const { SLOTCAST_BATCH_LOGS = IS_FULL ? '60' : '5', SLOTCAST_SEED = '1' } = process.env
const LOGS = Number(SLOTCAST_BATCH_LOGS)
const BATCHES_A_LOG = 40
const LENGTH_LIMITS = ['MAXLEN 200', 'MAXLEN 200', 'MAXLEN ~ 200', 'MAXLEN ~ 20 LIMIT 10']

type Batch = typeof batches extends fc.Arbitrary<infer T> ? T : never

/** Applies the commands as one entry. @returns their replies, and the events but those of trims */
function apply(r: Runner, commands: readonly (readonly Word[])[], listens = r.now % 3 === 0) {
  const [replies, events] = [[], []]
  const { shared } = r.machine.keyspace
  const onEvent = (event, key) => event === 'xtrim' || events.push(`${event} ${key}`)
  // Without a listener, jobs take a shortcut.
  shared.listener = listens ? { classes: -1, onEvent } : null
  r.index += 1
  r.machine.apply(entryAt(LEVELS.max, r.now, commands), r.index, replies)
  shared.listener = null
  return { replies, events }
}

/** All keys with their deadlines. A trim between two appends changes how the entries lie in blocks. */
function contentsOf(r: Runner, isTrimmed: boolean): unknown[] {
  return recordsOf(r.machine.keyspace).map(({ key }) => {
    const value = r.machine.keyspace.inspect(key)
    const isLoose = isTrimmed && value?.type === 'stream'
    const held = isLoose ? r.run('XRANGE', key, '-', '+') : value && dump(value, 1e9)
    return [key, r.run('PEXPIRETIME', key), held]
  })
}

/** @returns what kind of reply it has got */
function compare(r: Runner, batch: Batch): string {
  const { key, entries } = batch
  const [trim, options] = [batch.trim, batch.options].map(
    words => filled(r.machine, ['xadd', key, ...words], r.now).slice(2) as string[],
  )
  const words = ['xaddmany', ...batchWords({ key, trim, options, entries })]
  if (r.parsed(...words).args.kind === 'error') return 'malformed'
  const twin = Object.assign(new Runner(LEVELS.max), { ...r })
  twin.machine = restored(snapshotBytes(r.machine))
  const streamOf = (machine: Machine) => machine.keyspace.inspect(key)
  const isTrimmed = trim.length > 0 || streamOf(r.machine)?.delivery?.hasLimit === true
  const added = streamOf(r.machine)?.entriesAdded ?? 0
  const whole = apply(r, [words])
  const trims = trim.length > 0 && (streamOf(r.machine)?.entriesAdded ?? 0) > added
  const singles = apply(twin, [
    ...entries.map(fields => ['xadd', key, ...options, ...fields]),
    ...(trims ? [['xtrim', key, ...trim]] : []),
  ])
  const [reply] = whole.replies
  assert.deepEqual(
    [unfoldRuns(reply, entries.length).map(plain), whole.events, contentsOf(r, isTrimmed)],
    [
      singles.replies.slice(0, entries.length).map(plain),
      singles.events,
      contentsOf(twin, isTrimmed),
    ],
  )
  if (reply.kind !== 'array') return reply.kind
  return reply.items.length === 2 ? 'one run' : 'several runs'
}

test('a batch gives the entries, records, events and replies of its XADDs', () => {
  const seed = Number(SLOTCAST_SEED)
  const others = sample(writes, { seed, numRuns: 1500 }).filter(([name]) => /^x|^del/.test(name))
  const random = new Prng(`batches ${seed}`)
  const kinds = new Set<string>()
  let r = new Runner(LEVELS.max)
  for (const [i, batch] of sample(batches, { seed, numRuns: LOGS * BATCHES_A_LOG }).entries()) {
    if (i % BATCHES_A_LOG === 0) r = new Runner(LEVELS.max)
    for (let left = random.below(4); left > 0; left -= 1) {
      r.now += random.below(10)
      r.run(...filled(r.machine, random.pick(others), r.now))
    }
    try {
      kinds.add(compare(r, batch))
    } catch (error) {
      throw new Error(`batch ${i}: ${batchWords(batch).join(' ').slice(0, 300)}\n${error.message}`)
    }
  }
  for (const kind of ['one run', 'several runs', 'error', 'null']) assert.ok(kinds.has(kind), kind)
})

test('the shortcut for jobs leaves the keys of their XADDs', () => {
  const random = new Prng('shortcut')
  const [whole, singles] = [new Runner(LEVELS.max), new Runner(LEVELS.max)]
  for (let round = 0; round < 12; round += 1) {
    const head = ['JOB', random.pick([86_400_001, 40, 70_000]), '*']
    const key = random.pick(['q', '{q}', '{t}:mail', 'k'.repeat(240)])
    const ids = Array.from({ length: 300 }, () =>
      `${random.below(2_000)}`.padEnd(random.below(20), 'é'),
    )
    const taken = ['SET', `{q}:job:${ids[5]}`, 'a key of the user']
    for (const r of [whole, singles]) r.now += 30
    const jobs = ids.map(id => ['id', id])
    const entries = round % 2 === 0 ? ['PACKED', packed(jobs)] : jobs.flatMap(job => [1, ...job])
    const batch = ['XADDMANY', key, ids.length, ...head, ...entries]
    const [, reply] = apply(whole, [taken, batch], false).replies
    const each = ids.map(id => ['XADD', key, ...head, 'id', id])
    const [, ...replies] = apply(singles, [taken, ...each], false).replies
    assert.deepEqual(unfoldRuns(reply, ids.length).map(plain), replies.map(plain))
    const [a, b] = [whole, singles].map(({ machine }) => restored(snapshotBytes(machine)))
    assert.deepEqual(a.keyspace.due(Infinity, 1e6), b.keyspace.due(Infinity, 1e6))
  }
  const facts = ({ machine }) =>
    recordsOf(machine.keyspace).map(({ value, recent, ...rest }) => rest)
  assert.deepEqual(facts(whole), facts(singles))
  assert.deepEqual(contentsOf(whole, false), contentsOf(singles, false))
})

function indexOf({ machine }: Runner, queue: string, jobs: readonly string[][]): unknown {
  const index = machine.keyspace.inspect(tableKeyOf(queue))?.jobIndex
  const generations = index?.generations.map(each => [
    [each.ms, each.next, each.currentCount, each.rows.size],
    each.expiries(),
    jobs.map(([, id]) => each.candidatesOf(Buffer.from(id).toString('latin1'))),
  ])
  return [index?.looksAt, generations]
}

for (const hashes of [64, 4_096, HASH_END])
  test(`the shortcut for the table leaves the records and the index of its XADDs, with ${hashes} hashes`, t => {
    t.after(useSmallTables({ hashes, records: 1_000 }))
    const alike = t.mock.method(AlikeRecords.prototype, 'addAfter')
    compareTables(new Prng(`table ${hashes}`))
    assert.ok(alike.mock.calls.some(({ result }) => result > 0))
  })

function compareTables(random: Prng): void {
  const [whole, singles] = [new Runner(LEVELS.max), new Runner(LEVELS.max)]
  const options = [
    ['id-unique', 'unfinished'],
    ['id-replace', '1'],
    ['id-request', 'r'],
  ]
  const outcomes = new Set()
  const keys = ['q', 'q', '{q}', '{t}:mail']
  // The key of a table's hash depends on the place of its first command in the log.
  const firsts = keys.map(key => ['XADD', key, 'JOB', 90_000, 'TABLE', '*', 'id', 'first'])
  for (const r of [whole, singles]) apply(r, firsts)
  for (let round = 0; round < 30; round += 1) {
    const head = ['JOB', random.pick([86_400_001, 40, 70_000])]
    if (random.chance(0.85)) head.push('TABLE')
    head.push(...random.pick([[], [], [], ['DELAY', 500]]), '*')
    const key = random.pick(keys)
    const optionShare = random.pick([0, 0, 0.1])
    const [ids, lengths] = [random.pick([400, 400, 20_000]), random.pick([[0], [0, 70], [300]])]
    const jobs = Array.from({ length: random.pick([2, 40, 300]) }, () => [
      ...['id', `${random.below(ids)}`.padEnd(random.pick(lengths), 'é')],
      ...(random.chance(optionShare) ? random.pick(options) : []),
    ])
    for (const r of [whole, singles]) r.now += 30
    const counted = jobs.flatMap(job => [job.length / 2, ...job])
    const entries = round % 2 === 0 ? ['PACKED', packed(jobs)] : counted
    const [reply] = apply(
      whole,
      [['XADDMANY', key, jobs.length, ...head, ...entries]],
      false,
    ).replies
    const each = jobs.map(job => ['XADD', key, ...head, ...job])
    const replies = apply(singles, each, false).replies.map(plain)
    assert.deepEqual(unfoldRuns(reply, jobs.length).map(plain), replies)
    assert.deepEqual(contentsOf(whole, false), contentsOf(singles, false))
    assert.deepEqual(indexOf(whole, key, jobs), indexOf(singles, key, jobs))
    for (const [, outcome] of replies) outcomes.add(outcome)
  }
  assert.deepEqual([...outcomes].sort(), [0, 1, 2])
}

test('a batch that adds nothing trims nothing', () => {
  const r = new Runner(LEVELS.max)
  const run = (line: string) => r.run(...line.split(' '))
  run('XADDMANY s 2 JOB 500 * 1 id a 1 id b')
  run('XADDMANY s 2 MAXLEN 0 JOB 500 * 1 id a 1 id b')
  assert.match(`${run('XADDMANY s 2 MAXLEN 0 1-1 1 f v 1 f v')}`, /equal or smaller/)
  assert.equal(run('XLEN s'), 2)
})

test('a trim with a LIMIT keeps up with batches that are larger', () => {
  const r = new Runner(LEVELS.max)
  for (let i = 0; i < 10; i += 1)
    r.run(...`XADDMANY s 512 MAXLEN ~ 200 LIMIT 100 *${' 1 f v'.repeat(512)}`.split(' '))
  assert.equal(r.run('XLEN', 's'), 220)
})

test('the forecast of a batch has all that its trim reads of extents', () => {
  let foreseen = 0
  for (let log = 0; log < 4 * LOGS; log += 1) {
    const random = new Prng(`${SLOTCAST_SEED}/${log}`)
    const stored = new StoredMachine()
    const { counts } = stored.cache
    const said: string[] = []
    const write = (line: string): void => {
      const outcomes = []
      const index = said.push(line.replace(/( 1 f v+)+$/, ''))
      stored.apply(entryAt(LEVELS.max, 1000 + index, [line.split(' ')]), index, outcomes)
      assert.notEqual(outcomes[0].kind, 'error', line)
    }
    const append = (count: number, options = ''): void =>
      write(`XADDMANY s ${count} ${options}*${' 1 f vvvvvvvv'.repeat(count)}`)
    const close = (): void =>
      write(`slotcast.close s ${said.length.toString(16).padStart(16, '0')} 200`)
    const policy = random.pick(['KEEPREF', 'DELREF', 'ACKED'])
    const limit = random.pick([...LENGTH_LIMITS, 'MAXBYTES 3000'])
    const isStanding = limit.startsWith('MAXBYTES') || (!limit.includes('~') && random.chance(0.5))
    write(`slotcast.block-entries ${random.pick([1, 3, 10])}`)
    append(150)
    if (random.chance(0.5)) write('XGROUP CREATE s g $')
    if (isStanding) write(`XCFGSET s ${limit} ${policy}`)
    for (let round = 0; round < 8; round += 1) {
      for (let i = 0; i < 8; i += 1) close()
      const before = { ...counts }
      append(random.pick([2, 7, 40, 120, 300]), isStanding ? '' : `${policy} ${limit} `)
      const story = said.filter(line => !line.startsWith('slotcast.close')).join('\n')
      assert.equal(counts.unforeseen, before.unforeseen, story)
      foreseen += counts.misses - before.misses
    }
  }
  assert.ok(foreseen > 10 * LOGS, `${foreseen} pieces were read`)
})

test('several entries cannot share an idempotent ID', () => {
  const r = new Runner(LEVELS.max)
  assert.match(r.run(...'XADDMANY s 2 IDMP p i * 1 a b 1 c d'.split(' ')), /^!ERR IDMP names one/)
  assert.deepEqual(r.run(...'XADDMANY s 1 IDMP p i * 1 a b'.split(' ')), [1, '1000-0'])
})
