// What the ids of queues cost, as reports, metrics and warnings tell it, and the shortening of their time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS, TABLE_LEVEL } from '../../../../src/base/level.ts'
import { partitionKeysOf } from '../../../../src/base/partitions.ts'
import { prometheusText } from '../../../../src/base/prometheus.ts'
import type { Done, QueueDescription } from '../../../../src/broker/jobs/job-service.ts'
import { IdLoad } from '../../../../src/broker/memory/id-load.ts'
import { isError } from '../../../../src/machine/command.ts'
import type { JobIds } from '../../../../src/machine/queue-monitor/job-ids.ts'
import { QueueRig } from './rig.ts'

const HOUR = 3_600_000
const KINDS = { strings: '', table: 'TABLE ' }

class IdsRig extends QueueRig {
  constructor(level = LEVELS.max) {
    super(level)
    this.broker.queues.start()
  }

  get caller() {
    return { account: this.asker.session.account, address: 'test:1', database: 0 }
  }

  /** @returns the outcome, or the text of its error */
  call<T>(begin: (done: Done<T>) => void): T | string {
    const outcomes: (T | string)[] = []
    begin(outcome => outcomes.push(isError(outcome) ? outcome.text : outcome))
    for (let i = 0; i < 100 && outcomes.length === 0; i += 1) this.clock.turn()
    return outcomes.length > 0 ? (outcomes[0] as T) : assert.fail('no outcome')
  }

  create(queue: string, partitions?: number): string[] {
    const request = { queue, partitions, settings: { leaseMs: HOUR } }
    assert.equal(
      this.call(done => this.broker.jobs.configure(this.caller, request, done)),
      null,
    )
    return partitions ? partitionKeysOf(queue, partitions) : [queue]
  }

  /** @returns whether it was a duplicate */
  add(key: string, id: string, kind = '', ms = HOUR): boolean {
    return (this.ask(`XADD ${key} JOB ${ms} ${kind}* data 1 id ${id}`) as unknown[])[1] === 1
  }

  fill(key: string, count: number, kind = ''): void {
    for (let i = 0; i < count; i += 1) this.add(key, `job-${i}`, kind)
  }

  finish(key: string): void {
    const read = JSON.stringify(this.ask(`XREADGROUP GROUP workers w COUNT 1 STREAMS ${key} >`))
    this.run(`XACK ${key} workers ${/\d+-\d+/.exec(read)?.[0]}`)
  }

  knows(key: string, id: string): boolean {
    return this.ask(`XJOB GET ${key} ID ${id}`) !== null
  }

  ids(queue: string): JobIds | null {
    const found = this.call<QueueDescription>(done =>
      this.broker.jobs.describe(this.caller, { queue }, done),
    )
    return typeof found === 'string' ? assert.fail(found) : found.ids
  }

  shorten(queue: string, rememberMs: number): string | null {
    return this.call<null>(done =>
      this.broker.jobs.shorten(this.caller, { queue, rememberMs }, done),
    )
  }

  series(name: string): string[] {
    const lines = prometheusText(this.metrics).split('\n')
    return lines
      .filter(line => line.startsWith(`slotcast_${name}{`))
      .map(line => line.slice(9 + name.length))
      .sort()
  }

  load(memoryBytesMax: number): IdLoad {
    return new IdLoad(this.clock, { memoryBytesMax }, () => [this.shard()])
  }
}

test('describe, the list of queues and the metrics count both kinds of ids, over all partitions', () => {
  const rig = new IdsRig()
  for (const key of [...rig.create('orders', 2), ...rig.create('mail')]) {
    rig.fill(key, 3)
    for (const id of ['x', 'y']) rig.add(key, id, KINDS.table)
  }
  const [mail, orders] = [rig.ids('mail'), rig.ids('orders')]
  assert.deepEqual([mail?.count, mail?.strings, orders?.count, orders?.strings], [5, 3, 10, 6])
  assert.ok(mail && orders && mail.diskBytes > 0 && orders.memoryBytes > mail.memoryBytes)
  assert.deepEqual(
    rig.queues('TYPE jobs').queues.map(({ jobs }) => jobs?.ids),
    [mail, orders],
  )
  assert.deepEqual(rig.series('queue_ids'), [
    '{stream="mail"} 5',
    '{stream="orders",partition="0"} 5',
    '{stream="orders",partition="1"} 5',
  ])
  assert.equal(rig.series('queue_ids_disk_bytes')[0], `{stream="mail"} ${mail.diskBytes}`)
  rig.run('CONFIG SET queue-series-max 1')
  assert.equal(rig.series('queue_ids').length, 1)
})

test('a table is no stream of a user', () => {
  const rig = new IdsRig()
  rig.add('mail', 'a', KINDS.table)
  assert.equal(rig.ask('TYPE {mail}:@jobs'), '+stream')
  rig.pass(40, () => rig.add('mail', `at-${rig.clock.now()}`, KINDS.table))
  assert.deepEqual(
    rig.queues().queues.map(({ key }) => key),
    ['mail'],
  )
  assert.deepEqual(
    rig.findings().findings.map(({ key }) => key),
    ['mail'],
  )
  assert.deepEqual(rig.series('stream_length'), ['{stream="mail"} 41'])
  assert.deepEqual([rig.queues('JOB a').total, rig.queues('JOB b').total], [1, 0])
  assert.equal(rig.overview().totals.streams, 1)
  rig.run('DEL {mail}:@jobs')
  assert.equal(rig.overview().totals.streams, 1)
})

test('many strings are estimated, also in a slot with other keys and after their stream is gone', () => {
  const rig = new IdsRig()
  for (let i = 0; i < 300; i += 1) rig.run(`SET {t}:id:${i} mine`)
  rig.fill('{t}:large', 1_500)
  rig.fill('{t}:small', 500)
  rig.run('DEL {t}:large')
  const [large = 0, small = 0, none] = ['{t}:large', '{t}:small', 't'].map(
    queue => rig.ids(queue)?.strings,
  )
  assert.ok(Math.abs(large - 1_500) < 150 && Math.abs(small - 500) < 100, `${large} and ${small}`)
  assert.equal(none, 0)
  assert.equal(rig.series('queue_id_strings')[0], `{stream="{t}:large"} ${large}`)
})

test('the warning names the queues, and comes earlier for strings and on a full node', () => {
  const rig = new IdsRig()
  for (const key of rig.create('orders', 2)) rig.fill(key, 50)
  rig.fill('mail', 10)
  const bytes = (rig.ids('orders')?.memoryBytes ?? 0) + (rig.ids('mail')?.memoryBytes ?? 0)
  assert.match(
    `${rig.load(3 * bytes).warnings(false)}`,
    /^the ids of jobs take 33% .*: the queue orders has 100 ids in .*, all of them strings; the queue mail has 10 ids/,
  )
  const counts = (limit: number): number[] =>
    [false, true].map(isFull => rig.load(limit).warnings(isFull).length)
  assert.deepEqual(
    [counts(5 * bytes), counts(9 * bytes), counts(0)],
    [
      [0, 1],
      [0, 0],
      [0, 0],
    ],
  )
  assert.match(`${rig.load(5 * bytes).cause}`, /^the ids of jobs take [\d.]+ KiB$/)
  rig.fill('tabled', 2_000, KINDS.table)
  assert.match(
    `${rig.load(3 * bytes).warnings(false)}`,
    /the queue tabled has 2,000 ids in [\d.]+ KiB(;|$)/,
  )
})

for (const [name, kind] of Object.entries(KINDS))
  test(`shortening counts from the add and the end, keeps jobs, and lengthens nothing: ${name}`, () => {
    const rig = new IdsRig()
    const keys = rig.create('orders', 2)
    const each = <T>(ask: (key: string) => T): T[] => [...new Set(keys.map(ask))]
    rig.add('other', 'old', kind)
    each(key => ['old', 'slow', 'waiting'].map(id => rig.add(key, id, kind)))
    each(key => rig.finish(key))
    rig.pass(20)
    each(key => [rig.finish(key), rig.add(key, 'new', kind), rig.add(key, 'brief', kind, 2_000)])
    assert.equal(rig.shorten('orders', 10_000), null)
    assert.equal(rig.shorten('orders', 2 * HOUR), null)
    const known = (id: string): boolean[] => each(key => rig.knows(key, id))
    const taken = (id: string): boolean[] => each(key => rig.add(key, id, kind))
    assert.deepEqual(['old', 'slow', 'waiting'].flatMap(known), [false, true, true])
    rig.pass(5)
    assert.deepEqual(['old', 'brief', 'new'].flatMap(taken), [false, false, true])
    rig.pass(6)
    assert.deepEqual([known('slow'), known('waiting'), taken('new')].flat(), [false, true, false])
    each(key => rig.finish(key))
    rig.pass(11)
    assert.deepEqual([known('waiting'), taken('old')].flat(), [false, true])
    assert.equal(rig.add('other', 'old', kind), true)
  })

test('shortening takes many pages, frees the ids of 0.3 and of trimmed jobs, and spares other keys', () => {
  const rig = new IdsRig()
  rig.fill('mail', 1_200)
  rig.run(`SET {mail}:id:early ${rig.clock.now()}-0 PX ${HOUR}`, 'SET {mail}:id:mine text')
  rig.run('SET {mail}:job:mine text', 'DEL mail')
  rig.pass(2)
  assert.equal(rig.shorten('mail', 1_000), null)
  rig.pass(5)
  assert.deepEqual(rig.ask('KEYS *'), ['{mail}:id:mine', '{mail}:job:mine'])
  assert.match(`${rig.shorten('mail', 1_000)}`, /^ERR no such key: the queue does not exist/)
})

test('shortening refuses a bad time, a user without the right, and an earlier cluster version', () => {
  const rig = new IdsRig()
  rig.add('mail', 'a')
  rig.pass(2)
  assert.match(`${rig.shorten('mail', 0)}`, /^ERR the time to remember in ms must be/)
  assert.match(`${rig.ask(`XJOB EXPIRE mail 1${' a'.repeat(1_001)}`)}`, /at most 1000 ids/)
  rig.become('reader', '+@all %R~*')
  assert.match(`${rig.shorten('mail', 1)}`, /^NOPERM/)
  assert.match(`${rig.ask('XJOB EXPIRE mail 1 a')}`, /NOPERM/)
  assert.equal(rig.ask('EXISTS {mail}:id:a'), 1)
  rig.become('owner', '+@all ~mail')
  assert.equal(rig.shorten('mail', 1), null)
  assert.equal(rig.add('mail', 'a'), false)
  const earlier = new IdsRig(TABLE_LEVEL - 1)
  assert.match(`${earlier.shorten('mail', 1)}`, /needs cluster version 16/)
  assert.equal(earlier.ids('mail'), null)
})
