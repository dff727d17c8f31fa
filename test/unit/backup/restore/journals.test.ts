// Jobs with steps, signals and children go through restores.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withJournals } from '../../../../src/backup/restore/past-journals.ts'
import { type PastKey, pastKeys } from '../../../../src/backup/restore/past-keys.ts'
import { placed } from '../../../../src/backup/restore/placement.ts'
import { reshape } from '../../../../src/backup/restore/reshape.ts'
import { JOURNAL_LEVEL, LEVELS } from '../../../../src/base/level.ts'
import { slotOfKey } from '../../../../src/base/slot.ts'
import { Layout } from '../../../../src/broker/jobs/layout.ts'
import { readGlob } from '../../../../src/machine/glob.ts'
import { ALL_SLOTS } from '../../../../src/machine/slot-states.ts'
import { TRAIL_STEPS_MAX } from '../../../../src/machine/stream/jobs/trail.ts'
import { CELLS_MAX } from '../../../../src/machine/stream/journal/format.ts'
import { Journal, journalsOf } from '../../../../src/machine/stream/journal/journal.ts'
import { routeOf } from '../../../../src/machine/stream/journal/unsent-letters.ts'
import { Prng } from '../../../sim/prng.ts'
import { mapOf } from '../../../support/delivery/answers.ts'
import { repeats } from '../../../support/full.ts'
import { useSmallWindows } from '../../../support/small-windows.ts'
import { LoadingShard, type Stored, sentOf, storedKey } from '../../machine/load/loading-shard.ts'

const HOUR = 3_600_000
const START = 1_000_000
const CELLS = '{q}:@cells'

type Backup = readonly (readonly [key: string, value: Stored])[]
type Job = { readonly key: string; readonly entry: string; readonly id: string; delivery: number }

const sent = (keys: readonly PastKey[]): Backup =>
  keys.map(({ record, journals }) => [record.key, sentOf(withJournals(record.value, journals))])
const texts = (reply: unknown): string[] =>
  (reply as string[]).map(each => String(each).replace(/^\+/, ''))

/** The value of each cell is the id of its job. */
class Queue extends LoadingShard {
  readonly layout: Layout
  /** The names of the complete cells, by the id of their job. */
  readonly cells = new Map<string, string[]>()
  readonly #homes = new Map<string, string>()

  constructor(partitions = 0, now = START) {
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
        `XGROUP CFGSET ${key} workers LEASE ${100 * HOUR} MAXDELIVERIES 0 BACKOFF 0 0`,
      )
  }

  add(id: string, tenant = '', delay = 0): void {
    const key = this.layout.keys[this.layout.indexOf(tenant || id)]
    const options = `JOB ${HOUR} TABLE${tenant && ' TENANTS'} ${delay ? `DELAY ${delay} ` : ''}`
    this.lines(`XADD ${key} ${options}* data ${id} id ${id}${tenant && ` @tenant ${tenant}`}`)
    this.#homes.set(id, `${key} ID ${id}${tenant && ` TENANT ${tenant}`}`)
    this.cells.set(id, [])
  }

  signal(id: string, name: string): void {
    assert.match(String(this.lines(`XJOB SIGNAL ${this.#homes.get(id)} ${name} ${id}`)), /accepted/)
    this.cells.get(id)?.push(name)
  }

  job(id: string): Record<string, unknown> {
    return mapOf(this.lines(`XJOB GET ${this.#homes.get(id)}`))
  }

  pass(ms = 0): void {
    this.now += ms
    while (this.machine.alarms.next <= this.now) {
      const commands = this.machine.alarms.fireDue(this.now, 1)
      if (commands.length > 0) this.apply(commands.map(({ buffer }) => buffer))
    }
  }

  read(count = 100): Job[] {
    this.pass()
    return this.layout.keys.flatMap(key => {
      const reply = this.lines(`XREADGROUP GROUP workers c COUNT ${count} STREAMS ${key} >`)
      const words = JSON.stringify(reply).matchAll(/"(\d+-\d+)",\["data","([^"]+)"/g)
      return Array.from(words, ([, entry, id]) => {
        const [[, , , delivery]] = this.lines(`XPENDING ${key} workers ${entry} ${entry} 1`)
        return { key, entry, id, delivery }
      })
    })
  }

  on(command: string, { key, entry, delivery }: Job, ...words: string[]): unknown {
    const reply = this.run('XJOB', command, key, 'c', entry, delivery, ...words)
    return command === 'PARK' ? reply : reply[0]
  }

  step(job: Job, name: string): void {
    assert.deepEqual(texts(this.on('OPEN', job, name, 'step', job.id)), ['stored'])
    this.cells.get(job.id)?.push(name)
  }

  wait(job: Job, name: string, ms = ''): void {
    this.on('OPEN', job, name, 'signal', ms)
    assert.equal(this.on('PARK', job, '1', name), 1)
  }

  kill({ key, entry }: Job): void {
    this.lines(`XNACK ${key} workers FATAL IDS 1 ${entry}`)
  }

  /** The complete cells among `names`, which must all be the job's own. */
  found(job: Job, names: readonly string[]): string[] {
    return names.filter(name => {
      const kind = name.startsWith('step') ? 'step' : 'signal'
      const [state, value] = texts(this.on('CELL', job, name, kind))
      if (state === 'done') assert.equal(value, job.id)
      return state === 'done'
    })
  }

  /** Leaves jobs with and without cells in all states. */
  live(age: string, random: Prng, count = random.below(25)): void {
    for (let n = 0; n < count; n += 1) {
      this.now += random.below(2)
      const id = `${age}-${n}`
      this.add(id, random.pick(['', 'a', 'b', 'c']), random.pick([0, 0, 0, 10 * HOUR]))
      if (random.below(3) > 0) this.signal(id, 'early')
      for (const job of random.below(3) === 0 ? this.read(1) : []) {
        if (random.below(4) > 0 && !this.cells.get(job.id).includes('step')) this.step(job, 'step')
        if (random.below(2) === 0) this.wait(job, 'never', String(10 * HOUR))
        else this.kill(job)
      }
    }
  }

  /** Runs all jobs, also the dead ones. @returns the cells that each has had */
  drain(): Map<string, string[]> {
    const seen = new Map<string, string[]>()
    this.pass(11 * HOUR)
    for (const key of this.layout.keys) {
      const dead = key === 'q' ? '{q}:dead:workers' : `${key}:dead:workers`
      for (const [entry] of this.lines(`XRANGE ${dead} - +`))
        this.lines(`XJOB RETRY ${key} ENTRY dead:${entry}`)
    }
    for (let idle = 0; idle < 3; idle += 1) {
      this.now += 1_000
      for (const job of this.read()) {
        assert.ok(!seen.has(job.id), job.id)
        seen.set(job.id, this.found(job, ['early', 'late', 'step']))
        this.lines(`XACK ${job.key} workers ${job.entry}`)
        idle = 0
      }
    }
    return seen
  }

  keys(): PastKey[] {
    return [...pastKeys(this.machine, ALL_SLOTS, { time: this.now, patterns: [readGlob('q')] })]
  }

  restore(backup: Backup, ifExists = 'join', meanwhile = (_key: string): void => {}): void {
    const load = this.machine.load.state.id + 1
    this.begin({ isExclusive: false, load })
    for (const [key, value] of backup) {
      assert.ok(Array.isArray(this.put(storedKey(key, value, ifExists))))
      this.restart()
      this.apply([])
      meanwhile(key)
    }
    this.take({ kind: 'end', load })
  }

  /** The job `p` is parked for one child in the queue `kids`. @returns the link for that child */
  parent(): string {
    this.add('p')
    const [job] = this.read()
    const link = texts(this.on('OPEN', job, 'kids', 'children', ' 1 0 t kids').slice(-1))[0]
    this.run('XJOB', 'SEAL', job.key, 'c', job.entry, job.delivery, 'kids')
    this.on('PARK', job, '1', 'kids')
    return link
  }
}

const sorted = (...all: Map<string, string[]>[]) =>
  Object.fromEntries(all.flatMap(each => [...each].map(([id, names]) => [id, names.toSorted()])))

test('after any loss, each job has its own cells, also if new jobs have taken its ID', t => {
  t.after(useSmallWindows())
  const streams = ['q', '{q}:later', '{q}:dead:workers', '{q}:@tenant:a', CELLS]
  for (let seed = 0; seed < repeats(150); seed += 1) {
    const random = new Prng(`journals/${seed}`)
    const loss = random.pick(['FLUSHALL', 'FLUSHALL', ...streams.map(key => `DEL ${key}`)])
    const q = new Queue()
    q.live('old', random, 10 + random.below(40))
    const backup = sent(q.keys())
    const origins = q.keys().map(({ record }) => record.value.firstId().ms)
    q.lines(loss)
    // A clock that is behind gives the old IDs out again.
    q.now = 1 + (loss === 'FLUSHALL' && seed % 4 > 0 ? Math.max(...origins) : q.now)
    q.define()
    if (loss === 'FLUSHALL') q.live('new', random)
    for (let again = random.below(2); again >= 0; again -= 1)
      q.restore(backup, random.pick(['join', 'merge']), () => q.pass())
    assert.deepEqual(sorted(q.drain()), sorted(q.cells), `seed ${seed}, ${loss}`)
    q.pass(48 * HOUR)
    assert.equal(q.lines(`EXISTS ${CELLS}`), 0)
  }
})

test('the keys of a queue may come in any order, and hours apart', t => {
  t.after(useSmallWindows())
  for (let seed = 0; seed < repeats(40); seed += 1) {
    const random = new Prng(`journals-order/${seed}`)
    const q = new Queue()
    q.live('old', random, 30)
    // Only its queue can take a backlog.
    const rank = (key: string): number => (key.includes('@tenant') ? 100 : random.below(100))
    const backup = sent(q.keys())
      .map(each => [rank(each[0]), each] as const)
      .sort(([a], [b]) => a - b)
    q.lines('FLUSHALL')
    q.now += 1
    q.define()
    q.live('new', random)
    q.restore(
      backup.map(([, each]) => each),
      'join',
      () => q.pass(1.1 * HOUR),
    )
    assert.deepEqual(sorted(q.drain()), sorted(q.cells), `seed ${seed}`)
  }
})

test('journals follow their jobs into any number of partitions', t => {
  t.after(useSmallWindows())
  for (let seed = 0; seed < repeats(60); seed += 1) {
    const random = new Prng(`journals-reshape/${seed}`)
    const old = new Queue(random.pick([0, 2, 8]))
    const live = new Queue(random.pick([0, 1, 3]), 2 * START)
    old.live('old', random, 60)
    live.live('new', random)
    const to = { database: 0, name: 'q', count: live.layout.partitions }
    live.restore(sent(reshape(old.keys(), to, LEVELS.max)))
    assert.deepEqual(sorted(live.drain()), sorted(old.cells, live.cells), `seed ${seed}`)
  }
})

test('two partitions whose backlogs have equal IDs become one', t => {
  t.after(useSmallWindows())
  const [old, live] = [new Queue(2), new Queue(0, 2 * START)]
  const tenants = [0, 1].map(index =>
    [...'abcdef'].find(each => old.layout.indexOf(each) === index),
  )
  for (let n = 0; n < 12; n += 1)
    for (const tenant of tenants) {
      old.add(`${tenant}${n}`, tenant)
      old.signal(`${tenant}${n}`, 'early')
    }
  live.restore(sent(reshape(old.keys(), { database: 0, name: 'q', count: 0 }, LEVELS.max)))
  assert.deepEqual(sorted(live.drain()), sorted(old.cells))
})

test('a parked job stays parked, and wakes by its signal or its deadline', () => {
  for (const loss of ['FLUSHALL', 'XTRIM q MAXLEN 0'])
    for (const isMadeAgain of [false, true]) {
      const q = new Queue()
      for (const id of ['a', 'b']) q.add(id)
      const [a, b] = q.read()
      q.wait(a, 'late')
      q.wait(b, 'late', String(72 * HOUR))
      const backup = sent(q.keys())
      q.lines(loss)
      q.pass(48 * HOUR)
      if (isMadeAgain) q.define()
      q.restore(backup, 'merge')
      assert.deepEqual(q.read(), [], loss)
      q.signal('a', 'late')
      const [woken] = q.read()
      assert.deepEqual(q.found(woken, ['late']), ['late'])
      q.pass(24 * HOUR)
      assert.equal(q.read()[0].id, 'b')
    }
})

test('a job wakes if its signal has come after the backup, and has outlived the queue', () => {
  for (const loss of ['DEL q', 'XTRIM q MAXLEN 0']) {
    const q = new Queue()
    q.add('a')
    q.wait(q.read()[0], 'late')
    const backup = sent(q.keys())
    q.signal('a', 'late')
    q.lines(loss)
    q.restore(backup, 'merge')
    assert.deepEqual(q.found(q.read()[0], ['late']), ['late'], loss)
  }
})

test('lost dead letters and delayed jobs get their journals back after the sweep', () => {
  const q = new Queue()
  q.add('dead')
  const [job] = q.read()
  q.step(job, 'step')
  q.kill(job)
  q.add('delayed', '', 50 * HOUR)
  q.signal('delayed', 'early')
  const backup = sent(q.keys())
  q.lines('DEL {q}:later {q}:dead:workers')
  q.pass(48 * HOUR)
  assert.equal(q.lines(`EXISTS ${CELLS}`), 0)
  q.restore(backup)
  assert.deepEqual(sorted(q.drain()), sorted(q.cells))
})

test('a job that has got a signal since the loss has that one and its old cells', () => {
  const q = new Queue()
  q.add('a', '', HOUR)
  q.signal('a', 'early')
  q.add('b')
  const backup = sent(q.keys())
  q.lines('DEL q')
  q.now += 1
  q.signal('a', 'late')
  q.restore(backup)
  assert.deepEqual(sorted(q.drain()), { a: ['early', 'late'], b: [] })
})

test('a job that has outlived its queue, and has entered the new one, gets its cells back', () => {
  const q = new Queue()
  q.add('dead')
  const [job] = q.read()
  q.step(job, 'step')
  q.kill(job)
  q.add('delayed', '', 1_000)
  q.signal('delayed', 'early')
  const backup = sent(q.keys())
  q.lines('DEL q')
  q.define()
  q.pass(1_000)
  q.lines('XJOB RETRY q ID dead')
  q.restore(backup)
  assert.deepEqual(sorted(q.drain()), sorted(q.cells))
})

test('a dead letter that comes back gets a copy of the journal that its retry has', () => {
  const q = new Queue()
  q.add('a')
  const [job] = q.read()
  q.step(job, 'step')
  q.kill(job)
  const backup = sent(q.keys())
  q.lines('XJOB RETRY q ID a', 'DEL {q}:dead:workers')
  q.restore(backup)
  const [retry] = q.read()
  assert.deepEqual(q.found(retry, ['step']), ['step'])
  q.lines(`XACK q workers ${retry.entry}`)
  assert.deepEqual(sorted(q.drain()), { a: ['step'] })
})

test('a delayed job that outlasts --replace keeps its signal', () => {
  const q = new Queue()
  q.add('old')
  const backup = sent(q.keys().filter(({ record }) => record.key === 'q'))
  q.add('new', '', HOUR)
  q.signal('new', 'early')
  q.restore(backup, 'replace')
  assert.deepEqual(sorted(q.drain()), sorted(q.cells))
})

test('a step does not count as missing while its table is on its way', () => {
  const q = new Queue()
  q.add('a')
  const [job] = q.read()
  q.step(job, 'step')
  const backup = sent(q.keys()).reverse()
  q.lines('FLUSHALL')
  const answers = new Map<string, string>()
  q.restore(backup, 'join', key => answers.set(key, String(q.on('CELL', job, 'step', 'step'))))
  assert.match(answers.get('q'), /TRYAGAIN/)
  assert.match(answers.get(CELLS), /done,a/)
})

test('a restored parent looks for its children soon after the load, and not before', () => {
  const q = new Queue()
  q.parent()
  const backup = sent(q.keys())
  q.lines('FLUSHALL')
  const phase = (): string => {
    const [job] = q.read()
    const reply = q.on('OPEN', job, 'kids', 'children', ' 1 0 t kids')
    q.on('PARK', job, '1', 'kids')
    return reply[6]
  }
  q.restore(backup, 'join', key => key === 'q' && assert.equal(phase(), 'hold'))
  q.pass(30_000)
  assert.equal(phase(), 'look')
})

test('unsent letters are sent when the load is over, from any number of partitions', () => {
  for (const [from, to] of [
    [0, 0],
    [2, 0],
    [0, 2],
  ]) {
    const [old, live] = [new Queue(from), new Queue(to, 2 * START)]
    const ids = old.layout.keys.map((key, i) => {
      old.run('XADD', key, '*', 'data', 'x', 'id', `t:${i}`, '@parent', '1-0.1 1 0 1 pp')
      return `t:${i}`
    })
    for (const { key, entry } of old.read()) old.lines(`XACK ${key} workers ${entry}`)
    const form = { database: 0, name: 'q', count: to }
    const keys = from === to ? old.keys() : reshape(old.keys(), form, LEVELS.max)
    const letters = (): string[] =>
      live.layout.keys.flatMap(key => {
        const reply = live.lines(`XJOB LETTERS ${key} ${routeOf(slotOfKey('p'), false)}`)
        return String(reply).match(/t:\d/g) ?? []
      })
    live.restore(sent(keys), 'join', () => {
      live.pass(1_000)
      assert.deepEqual(letters(), [])
    })
    const told: string[] = []
    live.machine.onLetters = (_database, queue) => told.push(queue)
    live.pass(1_000)
    assert.deepEqual([letters().sort(), told], [ids, live.layout.keys.slice(0, 1)])
  }
})

test('the removal of a parent reaches its child from another partition', () => {
  const q = new Queue(2)
  const link = q.parent()
  q.lines('XJOB DEFINE kids {}')
  q.run('XADD', 'kids', 'JOB', HOUR, 'TABLE', '*', 'data', 'x', 'id', 't:0', '@parent', link)
  const left = ['other', 'q'].map(parent => {
    q.run('XJOB', 'CHILDREN', 'kids', 'REMOVE', 't', '', '0', 0, parent, link.split(' ')[0], 0)
    return q.lines('XLEN kids')
  })
  assert.deepEqual(left, [1, 0])
})

test('a cluster that is too old gets no job that has a journal', () => {
  const q = new Queue()
  q.add('a', '', HOUR)
  q.signal('a', 'early')
  const keys = [...placed(q.keys(), { level: JOURNAL_LEVEL - 1, keys: 0 }, null)]
  const named = keys.filter(({ omission }) => /steps, .* version 16/.test(omission?.why ?? ''))
  assert.deepEqual(
    named.map(({ name }) => name),
    [CELLS, '{q}:later', 'q'],
  )
})

test('more delayed jobs than the trail holds get their signals back after they have arrived', () => {
  const q = new Queue()
  const ids = Array.from({ length: TRAIL_STEPS_MAX + 50 }, (_, n) => `job-${n}`)
  for (const id of ids) {
    q.add(id, '', 1_000)
    q.signal(id, 'early')
  }
  q.add('waiting')
  const backup = sent(q.keys())
  q.lines('DEL q')
  q.now += 1
  q.define()
  q.pass(1_000)
  assert.equal(q.lines('XLEN q'), ids.length)
  q.restore(backup)
  assert.deepEqual(sorted(q.drain()), sorted(q.cells))
})

test('a queue that has had only delayed jobs gets their signals back, and revives no job', () => {
  for (const isLost of [true, false]) {
    const q = new Queue()
    for (const [id, delay] of Object.entries({ done: 500, arrived: 1_000, delayed: HOUR })) {
      q.add(id, '', delay)
      q.signal(id, 'early')
    }
    const backup = sent(q.keys().filter(({ record }) => record.key !== '{q}:later'))
    if (isLost) q.lines('DEL q')
    q.define()
    q.pass(500)
    q.lines(`XACK q workers ${q.read()[0].entry}`)
    q.pass(500)
    q.restore(backup)
    assert.deepEqual(sorted(q.drain()), { arrived: ['early'], delayed: ['early'] })
    q.pass(48 * HOUR)
    assert.equal(q.lines(`EXISTS ${CELLS}`), 0)
  }
})

test('a job keeps all its cells, also if old and new ones together exceed the limit', () => {
  const q = new Queue()
  const names = (age: string): string[] => Array.from({ length: CELLS_MAX }, (_, n) => age + n)
  q.add('a', '', HOUR)
  for (const name of names('old')) q.signal('a', name)
  const backup = sent(q.keys())
  q.lines('DEL q')
  q.now += 1
  q.define()
  for (const name of names('new')) q.signal('a', name)
  q.restore(backup)
  q.pass(HOUR)
  const [job] = q.read()
  assert.equal(q.found(job, q.cells.get('a')).length, 2 * CELLS_MAX)
  assert.match(String(q.run('XJOB', 'SIGNAL', 'q', 'ID', 'a', 'more', 'a')), /at most 1000/)
  // A dead letter that comes back beside its retry gets a copy under a new name.
  q.kill(job)
  const second = sent(q.keys())
  q.lines('XJOB RETRY q ID a', 'DEL {q}:dead:workers')
  q.restore(second)
  q.lines(`XACK q workers ${q.read()[0].entry}`)
  const [[letter]] = q.lines('XRANGE {q}:dead:workers - +')
  q.lines(`XJOB RETRY q ENTRY dead:${letter}`)
  assert.equal(q.found(q.read()[0], q.cells.get('a')).length, 2 * CELLS_MAX)
})

test('the removal of a relay waits while a restore may still bring its job', () => {
  const q = new Queue()
  q.add('a')
  const backup = sent(q.keys())
  q.lines('FLUSHALL')
  const remove = (addedAt: number): string =>
    String(q.run('XJOB', 'REMOVE', 'q', 'ID', 'a', 'ADDED', addedAt))
  // The relay has looked before the job was back, and so has seen none.
  q.restore(backup, 'join', () => assert.match(remove(0), /TRYAGAIN/))
  assert.match(remove(0), /TRYAGAIN/)
  assert.deepEqual([remove(START), remove(START), remove(0)], ['1', '0', '0'])
})

test('a forged journal whose cells form a circle is read only once, whatever its row counts', () => {
  const q = new Queue()
  q.add('a')
  q.signal('a', 'go')
  const state = q.machine.keyspace
  const journals = journalsOf(state, 'q')
  const [row] = journals.all()
  const journal = new Journal(state, 'q', journals, { ...row, recordCount: 2 ** 32 - 1 })
  const cell = journal.find('go')
  journal.put({ ...cell, previous: cell.hash }, { now: q.now })
  assert.equal([...journal.cells().take(2 * CELLS_MAX)].length, 1)
})
