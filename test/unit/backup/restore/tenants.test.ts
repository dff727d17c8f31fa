// Queues with tenants and backlogs go through restores, dumps and slot moves.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type PastKey, pastKeys, queuePartOf } from '../../../../src/backup/restore/past-keys.ts'
import { placed } from '../../../../src/backup/restore/placement.ts'
import { reshape } from '../../../../src/backup/restore/reshape.ts'
import { LEVELS, TENANTS_LEVEL } from '../../../../src/base/level.ts'
import { Layout } from '../../../../src/broker/jobs/layout.ts'
import { payloadOf } from '../../../../src/machine/encoding/rdb/values.ts'
import { readGlob } from '../../../../src/machine/glob.ts'
import { ALL_SLOTS } from '../../../../src/machine/slot-states.ts'
import { JobQueue } from '../../../../src/machine/stream/jobs/job-queue.ts'
import { TenantFigures } from '../../../../src/machine/stream/tenants/figures.ts'
import { Prng } from '../../../sim/prng.ts'
import { mapOf } from '../../../support/delivery/answers.ts'
import { repeats } from '../../../support/full.ts'
import { useSmallWindows } from '../../../support/small-windows.ts'
import { LoadingShard, type Stored, sentOf, storedKey } from '../../machine/load/loading-shard.ts'
import { Move, rangesOfTags } from '../../machine/shard.ts'

const HOUR = 3_600_000
const TENANTS = ['a', 'b:later', 'c{', 'd']

type Backup = readonly (readonly [key: string, value: Stored])[]
type Job = { readonly key: string; readonly id: string; readonly data: string }

const sent = (keys: readonly PastKey[]): Backup =>
  keys.map(({ record }) => [record.key, sentOf(record.value)])
const laneOf = (data: string): string => data.slice(0, data.lastIndexOf('/'))
const byLane = (jobs: Iterable<string>) => Object.groupBy(jobs, laneOf)

/** The data of a job is its age, its tenant, its order and its number. */
class Queue extends LoadingShard {
  readonly layout: Layout
  readonly unfinished = new Set<string>()
  readonly entries = new Map<string, string>()
  done: string[] = []
  #count = 0

  constructor(partitions = 0, now = 1_000_000) {
    super(LEVELS.max)
    this.now = now
    this.layout = new Layout('q', partitions)
    if (partitions > 0) this.lines(`XJOB CREATE q ${partitions} {}`)
    this.define()
  }

  define(): void {
    for (const key of this.layout.keys)
      this.lines(
        `XJOB DEFINE ${key} {}`,
        `XGROUP CFGSET ${key} workers LEASE ${HOUR} MAXDELIVERIES 0 BACKOFF 0 0`,
      )
  }

  keyOf(tenant: string): string {
    return this.layout.keys[this.layout.indexOf(tenant)] as string
  }

  add(age: string, tenant: string, count = 1, order = 'o', hasId = true): void {
    for (let left = count; left > 0; left -= 1) {
      this.#count += 1
      const data = `${age}/${tenant}/${order}/${this.#count}`
      const [job, id] = hasId ? [`JOB ${HOUR} TABLE `, ` id ${data}`] : ['', '']
      const fields = `data ${data} @tenant ${tenant} order ${order}${id}`
      const [entry] = this.lines(`XADD ${this.keyOf(tenant)} ${job}TENANTS * ${fields}`)
      this.entries.set(data, entry)
      this.unfinished.add(data)
    }
  }

  ring(): void {
    while (this.machine.alarms.next <= this.now) {
      const commands = this.machine.alarms.fireDue(this.now, 1)
      if (commands.length > 0) this.apply(commands.map(({ buffer }) => buffer))
    }
  }

  read(key = 'q', count = 2): Job[] {
    this.ring()
    const reply = this.lines(`XREADGROUP GROUP workers c COUNT ${count} STREAMS ${key} >`)
    const words = JSON.stringify(reply).matchAll(/"(\d+-\d+)",\["data","([^"]+)"/g)
    return Array.from(words, ([, id = '', data = '']) => ({ key, id, data }))
  }

  finish(jobs: readonly Job[]): number {
    for (const { key, id, data } of jobs) {
      this.lines(`XACK ${key} workers ${id}`)
      this.unfinished.delete(data)
      this.done.push(data)
    }
    return jobs.length
  }

  live(age: string, random: Prng, steps = random.below(40), leavesRunning = false): void {
    for (let left = steps; left > 0; left -= 1) {
      this.now += random.below(2)
      const tenant = random.pick(TENANTS)
      if (random.below(2) === 0)
        this.add(age, tenant, random.pick([1, 1, 6]), `o${random.below(3)}`, random.below(2) === 0)
      else {
        const jobs = this.read(this.keyOf(tenant), 1 + random.below(5))
        this.finish(leavesRunning && random.below(6) === 0 ? [] : jobs)
      }
    }
  }

  drain(keys = this.layout.keys): void {
    for (const key of keys) {
      for (const [id] of this.lines(`XPENDING ${key} workers - + 1000`) as string[][])
        this.lines(`XNACK ${key} workers FAIL IDS 1 ${id}`)
      for (let idle = 0; idle < 3; idle = this.finish(this.read(key)) > 0 ? 0 : idle + 1)
        this.now += idle * 1_000
    }
  }

  keys(pattern = 'q'): PastKey[] {
    return [...pastKeys(this.machine, ALL_SLOTS, { time: this.now, patterns: [readGlob(pattern)] })]
  }

  restore(backup: Backup, meanwhile = (): void => {}, ifExists = 'join'): void {
    const load = this.machine.load.state.id + 1
    this.begin({ isExclusive: false, load })
    for (const [key, value] of backup) {
      const how = key.includes('@tenant') && ifExists === 'replace' ? 'join' : ifExists
      assert.ok(Array.isArray(this.put(storedKey(key, value, how))))
      this.restart()
      this.apply([])
      meanwhile()
    }
    this.take({ kind: 'end', load })
  }

  job(data: string): Record<string, unknown> | null {
    const tenant = data.split('/')[1] as string
    const job = this.lines(`XJOB GET ${this.keyOf(tenant)} ID ${data} TENANT ${tenant}`)
    return job && mapOf(job)
  }

  get tenants() {
    return this.machine.keyspace.inspect('q').queue.tenants
  }
}

test('after any loss, each job of the backup runs once and in order', t => {
  t.after(useSmallWindows())
  let restored = 0
  for (let seed = 0; seed < repeats(200); seed += 1) {
    const random = new Prng(`tenants/${seed}`)
    const loss = random.pick(['none', 'DEL q', 'FLUSHALL', 'DEL {q}:@tenant:a'])
    const losesQueue = loss === 'DEL q' || loss === 'FLUSHALL'
    const where = `seed ${seed}, ${loss}`
    const q = new Queue()
    q.live('old', random, 10 + random.below(60), true)
    const [backup, wanted] = [sent(q.keys()), [...q.unfinished]]
    q.done = []
    q.live('late', random, random.pick([0, 10, 40]))
    if (loss !== 'none') q.lines(loss)
    if (losesQueue) q.done = []
    q.now += 1
    const isMadeAgain = !losesQueue || random.below(3) > 0
    if (isMadeAgain) {
      q.define()
      q.live('new', random, random.pick([0, 5, 80]))
    }
    const early = q.done.length
    const meanwhile = (): void => {
      if (q.lines('EXISTS q') === 1) q.live('new', random, random.below(6))
    }
    q.restore(backup, meanwhile, random.pick(['join', 'merge']))
    if (random.below(2) === 0) q.restore(backup, meanwhile)
    q.drain()
    const isOld = (data: string): boolean => data.startsWith('old')
    assert.deepEqual(q.done.filter(isOld).sort(), wanted.toSorted(), where)
    assert.equal(new Set(q.done).size, q.done.length, where)
    assert.deepEqual(
      [...q.unfinished].filter(data => data.startsWith('new')),
      [],
      where,
    )
    // What a queue has got from a backlog that outlived the loss may have started before the restore.
    if (loss !== 'DEL q' || !isMadeAgain)
      assert.deepEqual(byLane(q.done.filter(isOld)), byLane(wanted), where)
    if (loss !== 'none') restored += q.done.slice(early).filter(isOld).length
    q.done = []
    q.restore(backup)
    q.drain()
    assert.deepEqual(q.done, [], where)
  }
  assert.ok(restored > 1_000)
})

/** The jobs of each ordering key, whatever their age. */
const byOrder = (jobs: Iterable<string>) =>
  Object.groupBy(jobs, data => laneOf(data.slice(data.indexOf('/'))))

test('after any loss, the jobs that have not started run in the order of their adds', t => {
  t.after(useSmallWindows())
  const [trim, backlog] = ['XTRIM q MAXLEN 0', '{q}:@tenant:a']
  const losses = [
    ['FLUSHALL'],
    ['DEL q'],
    [`DEL ${backlog}`],
    [`XTRIM ${backlog} MAXLEN 0`],
    [`XTRIM ${backlog} MAXLEN 5`, `XTRIM ${backlog} MAXLEN 2`],
    [trim, ...TENANTS.map(name => `XTRIM {q}:@tenant:${name} MAXLEN 0`)],
  ]
  for (let seed = 0; seed < repeats(300); seed += 1) {
    const random = new Prng(`tenants-order/${seed}`)
    const loss = random.pick(losses)
    const where = `seed ${seed}, ${loss}`
    const q = new Queue()
    q.live('old', random, 10 + random.below(60))
    const backup = sent(q.keys())
    q.lines(...loss)
    q.now += 1
    q.define()
    q.live('new', random, random.pick([0, 5, 80]))
    const wanted = [...q.unfinished]
    q.done = []
    q.restore(backup, () => q.ring(), loss[0]?.startsWith('XTRIM') ? 'merge' : 'join')
    for (const data of wanted.filter(each => each.startsWith('new'))) {
      const job = q.job(data) ?? mapOf(q.lines(`XJOB GET q ENTRY ${q.entries.get(data)}`) ?? [])
      assert.equal(job.state, 'waiting', `${where}, ${data}`)
    }
    q.drain()
    assert.deepEqual(byOrder(q.done), byOrder(wanted), where)
    q.restore(backup, () => q.ring(), 'merge')
    q.drain()
    assert.equal(q.done.length, wanted.length, where)
  }
})

test('newer jobs make way for a lost backlog, also if that of another tenant has grown since', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.add('old', 'a', 10)
  const backup = sent(q.keys())
  q.lines('DEL {q}:@tenant:a')
  q.finish(q.read())
  q.now += 1
  q.add('new', 'a')
  q.now += 1
  q.add('new', 'b', 6)
  q.restore(backup)
  q.drain()
  assert.deepEqual(byOrder(q.done), byOrder(q.entries.keys()))
})

test('a delayed job without an id is found after it has made way for an old backlog', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.add('old', 'a', 10)
  const backup = sent(q.keys())
  q.lines('FLUSHALL')
  q.now += 1
  q.define()
  const [entry] = q.lines('XADD q TENANTS DELAY 1 * data late @tenant a order o')
  q.now += 1
  q.ring()
  q.restore(backup)
  assert.equal(mapOf(q.lines(`XJOB GET q ENTRY ${entry}`) ?? []).state, 'waiting')
  q.lines(`XJOB REMOVE q ENTRY ${entry}`)
  q.drain()
  assert.deepEqual(q.done, [...q.entries.keys()])
})

test('only a merge undoes the trims of a backlog, and the jobs between them run once', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.add('x', 'a', 40)
  const backup = sent(q.keys())
  for (const length of [30, 15]) {
    q.lines(`XTRIM {q}:@tenant:a MAXLEN ${length}`)
    for (let i = 0; i < 6; i += 1) q.finish(q.read())
  }
  q.restore(backup)
  assert.ok(q.lines('XLEN {q}:@tenant:a') < 15)
  const wanted = [...q.unfinished]
  q.done = []
  q.restore(backup, () => {}, 'merge')
  q.drain()
  assert.deepEqual(q.done, wanted)
})

test('a clock that has gone back does not make older jobs wait for a backlog', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.add('x', 'a', 4)
  q.now -= 100
  q.add('x', 'a', 4)
  const backup = sent(q.keys())
  q.lines('DEL {q}:@tenant:a')
  q.restore(backup)
  q.now += 200
  q.drain()
  assert.deepEqual(q.done, [...q.entries.keys()])
})

test('newer jobs make way for an old backlog without a repeat or a loss in any group', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.add('old', 'a', 10)
  const backup = sent(q.keys())
  q.lines('FLUSHALL')
  q.now += 1
  q.define()
  q.add('skipped', 'b', 6)
  q.lines('XGROUP SETID q workers $', 'XGROUP CREATE q audit $')
  q.add('new', 'a', 4)
  const audit = (count: number): string[] => {
    const reply = q.lines(`XREADGROUP GROUP audit c COUNT ${count} NOACK STREAMS q >`)
    return JSON.stringify(reply).match(/(?<="data",")new[^"]+/g) ?? []
  }
  const seen = audit(1)
  q.restore(backup)
  for (let i = 0; i < 30; i += 1) {
    q.finish(q.read())
    seen.push(...audit(100))
  }
  const all = [...q.entries.keys()]
  const [old, fresh] = [all.slice(0, 10), all.slice(16)]
  assert.deepEqual(seen, fresh)
  // The job that one group has had stays in the queue's stream.
  assert.deepEqual(q.done, [...old.slice(0, 4), fresh[0], ...old.slice(4), ...fresh.slice(1)])
})

test('a partition that has never had a job gets the settings of its tenants back', t => {
  t.after(useSmallWindows())
  for (const count of [2, 3]) {
    const old = new Queue(2)
    old.lines(`XJOB TENANT ${old.keyOf('a')} a {"paused":true}`)
    const live = new Queue(count, 2_000_000)
    live.add('new', 'a')
    const to = { database: 0, name: 'q', count }
    const keys = count === 2 ? old.keys() : (reshape(old.keys(), to, LEVELS.max) as PastKey[])
    live.restore(sent(keys))
    assert.deepEqual(live.read(live.keyOf('a')), [])
    live.lines(`XJOB TENANT ${live.keyOf('a')} a {"paused":false}`)
    assert.equal(live.read(live.keyOf('a')).length, 1)
  }
})

test('jobs that are added during a restore wait for the old backlog, but not beyond the load', t => {
  t.after(useSmallWindows())
  for (const arrives of [true, false]) {
    const q = new Queue()
    q.add('x', 'a', 12)
    const [backup, old] = [sent(q.keys()), [...q.unfinished]]
    q.lines('FLUSHALL')
    q.restore(arrives ? backup : backup.slice(0, -1), () => {
      if (q.lines('EXISTS q') === 0) return
      q.drain()
      q.add('x', 'a')
      q.drain()
    })
    q.drain()
    const added = [...q.entries.keys()].slice(12)
    assert.deepEqual(q.done, [...(arrives ? old : old.slice(0, 4)), ...added])
  }
})

test('an old job goes ahead of a newer one with its order that has not started', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.add('x', 'a', 3)
  const backup = sent(q.keys())
  q.lines('FLUSHALL')
  q.now += 1
  q.define()
  q.lines('XJOB TENANT q a {"paused":true}')
  q.add('x', 'a')
  assert.deepEqual(q.read(), [])
  q.restore(backup)
  q.lines('XJOB TENANT q a {"paused":false}')
  q.drain()
  assert.deepEqual(q.done, [...q.entries.keys()])
})

test('a queue that was made anew gets the limits that it has not been given again', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.lines('XJOB DEFINE q {"tenants":{"concurrency":1,"weight":2}}')
  q.lines('XJOB TENANT q b {"paused":true}', 'XJOB TENANT q c {"concurrency":2}')
  for (const tenant of 'abc') for (const order of 'uvwxyz') q.add('x', tenant, 1, order)
  q.lines('XREADGROUP GROUP workers c COUNT 1 STREAMS q >')
  const backup = sent(q.keys())
  q.lines('FLUSHALL')
  q.now += 1
  q.define()
  q.lines('XJOB DEFINE q {"tenants":{"weight":5}}', 'XJOB TENANT q c {"concurrency":3}')
  q.restore(backup)
  assert.deepEqual(q.tenants.defaults, { concurrency: 1, weight: 5 })
  // The job of `a` that ran at the time of the backup still counts for it.
  assert.deepEqual(
    q.read('q', 10).map(({ data }) => data[2]),
    ['c', 'c', 'c'],
  )
})

test("a backlog belongs to its queue, also if its name is that of another one's companion", t => {
  t.after(useSmallWindows())
  const q = new Queue()
  for (const tenant of ['b', 'b:later']) q.add('x', tenant, 10)
  const backlogs = q.keys('*').filter(({ backlog }) => backlog !== undefined)
  assert.deepEqual(
    backlogs.map(key => queuePartOf(key)?.stream),
    ['q', 'q'],
  )
  assert.equal(q.keys('{q}:@tenant:b').length, 1)
})

test('a seek skips the backlogs of its own queue, and none of the other', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  const skip = (): void => {
    q.add('skipped', 'a', 10)
    q.lines('XGROUP SETID q workers $')
    q.now += 1
  }
  skip()
  q.add('old', 'a', 10)
  const backup = sent(q.keys())
  q.lines('FLUSHALL')
  q.now += 1
  q.define()
  skip()
  q.restore(backup)
  const counts = new TenantFigures(JobQueue.open(q.machine.keyspace, 'q', q.now) as JobQueue)
  assert.equal(counts.countsOf('a').waiting, 10)
  // Both skips outlast another loss.
  const again = sent(q.keys())
  q.lines('FLUSHALL')
  q.now += 1
  q.define()
  q.restore(again)
  q.drain()
  assert.deepEqual(q.done, [...q.entries.keys()].slice(10, 20))
})

test('a queue that is replaced has the backlogs of the backup, and no others', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.add('old', 'a', 20)
  const [backup, wanted] = [sent(q.keys()), [...q.unfinished]]
  for (let i = 0; i < 8; i += 1) q.finish(q.read())
  for (const tenant of 'ab') q.add('new', tenant, 10)
  q.restore(backup, () => q.ring(), 'replace')
  q.done = []
  q.drain()
  assert.deepEqual(q.done, wanted)
})

test('with another number of partitions, jobs, ids and limits go where their tenants are', t => {
  t.after(useSmallWindows())
  for (let seed = 0; seed < repeats(40); seed += 1) {
    const random = new Prng(`reshape-tenants/${seed}`)
    const old = new Queue(random.pick([0, 2, 3]))
    const live = new Queue(random.pick([0, 1, 5]), 2_000_000)
    for (const [i, tenant] of TENANTS.entries())
      old.lines(`XJOB TENANT ${old.keyOf(tenant)} ${tenant} {"weight":${i + 2}}`)
    old.live('old', random, 60, true)
    live.live('new', random)
    const to = { database: 0, name: 'q', count: live.layout.partitions }
    const backup = sent(reshape(old.keys(), to, LEVELS.max) as PastKey[])
    const known = [...old.entries.keys()].filter(data => old.job(data) !== null)
    const wanted = [...old.unfinished, ...live.unfinished]
    live.done = []
    live.restore(backup)
    for (const data of known)
      assert.equal(live.job(data)?.state === 'done', !old.unfinished.has(data), data)
    for (const key of live.layout.keys) {
      const { own } = live.machine.keyspace.inspect(key).queue.tenants
      const homes = TENANTS.flatMap((name, i) =>
        live.keyOf(name) === key ? [[name, { weight: i + 2 }] as const] : [],
      )
      assert.deepEqual(own, new Map(homes))
    }
    live.drain()
    assert.deepEqual(byLane(live.done), byLane(wanted), `seed ${seed}`)
    for (const data of known) assert.equal(live.job(data)?.state, 'done', data)
    live.restore(backup)
    live.drain()
    assert.equal(live.done.length, wanted.length)
  }
})

test('a cluster that is too old gets neither the queue nor its backlogs', t => {
  t.after(useSmallWindows())
  const q = new Queue()
  q.add('x', 'a', 10, 'o', false)
  const keys = [...placed(q.keys(), { level: TENANTS_LEVEL - 1, keys: 0 }, null)]
  assert.deepEqual(
    keys.map(({ name }) => name),
    ['q', '{q}:@tenant:a'],
  )
  for (const { omission } of keys)
    assert.match(`${omission.name}: ${omission.why}`, /^q: a queue with tenants needs .* 16/)
})

test('a target of release 0.6 refuses a queue with newer lanes or a newer pause, and names it', () => {
  const check = (q: Queue) => () => [...placed(q.keys(), { level: TENANTS_LEVEL, keys: 0 }, null)]
  const [ordered, paused] = [new Queue(), new Queue()]
  for (const q of [ordered, paused]) {
    q.lines('XJOB DEFINE q {}')
    q.add('x', 'a', 1, 'o')
    check(q)()
  }
  ordered.read('q', 1)
  paused.lines('XJOB DEFINE q {"tenants":{"paused":true}}')
  for (const q of [ordered, paused])
    assert.throws(check(q), /the queue q needs cluster version 17 /)
})

test('DUMP, COPY and RENAME keep the lines, the running jobs and the limits', t => {
  t.after(useSmallWindows())
  for (const way of ['DUMP', 'COPY', 'RENAME']) {
    const q = new Queue()
    q.lines('XJOB DEFINE q {"tenants":{"concurrency":1}}')
    for (const order of 'uvwxyz') for (const tenant of 'ab') q.add('x', tenant, 2, order)
    assert.equal(q.read('q', 10).length, 2)
    for (const suffix of ['', ':@tenant:a', ':@tenant:b']) {
      const [from, to] = suffix === '' ? ['q', 'r'] : [`{q}${suffix}`, `{r}${suffix}`]
      if (way !== 'DUMP') q.lines(`${way} ${from} ${to}`)
      else {
        const { bytes } = q.reply('DUMP', from)
        if (suffix === '') assert.match(new LoadingShard(15).run('RESTORE', to, 0, bytes), /^!/)
        assert.equal(q.run('RESTORE', to, 0, bytes), '+OK')
      }
    }
    q.restart()
    q.apply([])
    assert.deepEqual(q.read('r', 10), [], way)
    q.drain(['r'])
    assert.deepEqual(byLane(q.done), byLane(q.entries.keys()), way)
  }
})

test('after the way through Redis, the jobs that were in lines wait again, in their order', t => {
  t.after(useSmallWindows({ jobs: 600 }))
  const q = new Queue()
  for (const tenant of 'ab') for (const order of 'xy') q.add('x', tenant, 310, order, false)
  q.finish(q.read('q', 3))
  q.read('q', 1)
  const bytes = payloadOf(q.machine.keyspace.inspect('q'), 1 << 30, q.now)
  assert.equal(q.run('RESTORE', 'q', 0, bytes, 'REPLACE'), '+OK')
  assert.ok(q.lines('XPENDING q workers')[0] > 1_000)
  q.define()
  q.restart()
  assert.equal(q.lines('XPENDING q workers')[0], 1)
  // The job that was running holds up its order.
  q.finish(q.read('q', 10))
  assert.equal(q.done.length, 6)
  q.drain()
  assert.deepEqual(byLane(q.done), byLane(q.entries.keys()))
})

test('a slot moves while its queue is worked and refilled', t => {
  t.after(useSmallWindows())
  const ranges = rangesOfTags(['q'])
  for (let seed = 0; seed < repeats(30); seed += 1) {
    const random = new Prng(`move-tenants/${seed}`)
    const [source, target] = [new Queue(), new Queue()]
    target.lines('FLUSHALL')
    source.must({ kind: 'own', ranges })
    target.must({ kind: 'own', ranges: rangesOfTags(['other']) })
    source.live('x', random, 60, true)
    const move = new Move(source, target, ranges)
    for (let left = 20; left > 0; left -= 1) {
      move.copy(1, 300)
      source.live('x', random, 4, true)
      target.now = source.now
      target.ring()
      if (random.below(8) === 0) target.restart()
    }
    move.finish()
    source.ring()
    source.tidy()
    assert.equal(source.machine.keyspace.table.backlogs.of('q').size, 0)
    target.drain()
    assert.deepEqual(byLane(target.done), byLane(source.unfinished), `seed ${seed}`)
  }
})
