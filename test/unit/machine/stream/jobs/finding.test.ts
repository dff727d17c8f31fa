// Filters and backlogs in XJOB LIST, the condition of RETRY and REMOVE, and XJOB TENANTS.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../../../../src/base/level.ts'
import { Layout } from '../../../../../src/broker/jobs/layout.ts'
import { changeMatching } from '../../../../../src/broker/jobs/matching.ts'
import { BlockCursor } from '../../../../../src/machine/stream/block.ts'
import { cursorAfter } from '../../../../../src/machine/stream/jobs/list-cursor.ts'
import { VISITS_MAX } from '../../../../../src/machine/stream/jobs/listing.ts'
import { TenantFigures } from '../../../../../src/machine/stream/tenants/figures.ts'
import { tallyLimits } from '../../../../../src/machine/stream/tenants/tally.ts'
import { windowLimits } from '../../../../../src/machine/stream/tenants/window.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf, mapOf } from '../../../../support/delivery/answers.ts'
import { commandOf } from '../../../../support/delivery/leader.ts'
import { DAY, TableQueue } from '../../../../support/delivery/table-queue.ts'

const [WINDOW, TALLY] = [{ ...windowLimits }, { ...tallyLimits }]
afterEach(() => {
  Object.assign(windowLimits, WINDOW)
  Object.assign(tallyLimits, TALLY)
})

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n)
const dataOf = job => mapOf(job.fields).data

class Queue extends TableQueue {
  #added = 0

  /** @param seed gives it followers */
  constructor(seed = '', window = 4) {
    Object.assign(windowLimits, { jobs: window, stalledJobs: window })
    super(seed, 0.01)
    if (seed === '') this.onEntry = () => {}
  }

  /** Each job has data of its own. */
  line(tenant: string, fields = '', options = ''): string {
    const job = fields.includes('id ') ? `JOB ${DAY} TABLE` : ''
    const own = tenant === '' ? '' : `@tenant ${tenant}`
    return `XADD q ${job} ${options} TENANTS * data ${++this.#added} ${own} ${fields}`
  }

  put(tenant: string, fields = '', options = ''): string {
    const reply = this.run(this.line(tenant, fields, options))
    assert.ok(Array.isArray(reply), String(reply))
    return reply[0]
  }

  read(count = 1, group = 'workers'): string[] {
    const reply = this.run(`XREADGROUP GROUP ${group} w COUNT ${count} STREAMS q >`)
    return deliveredOf(reply).map(({ id }) => id)
  }

  kill(reason: string, group = 'workers'): void {
    for (const id of this.read(1, group))
      this.run(`XNACK q ${group} FATAL IDS 1 ${id} REASON ${reason}`)
  }

  /** A pending job would count twice, because it is delivered again. */
  seek(group: string, id: string): void {
    for (const [entry] of this.run(`XPENDING q ${group} - + 1000`))
      this.run(`XACK q ${group} ${entry}`)
    this.run(`XGROUP SETID q ${group} ${id}`)
  }

  list(state: string, options = '', count = 100, between = () => {}) {
    const all = []
    for (let cursor = '', pages = 0; cursor !== '0'; between()) {
      const reply = this.run(`XJOB LIST q ${state} ${cursor || 0} ${count} ${options}`)
      assert.ok(Array.isArray(reply) && ++pages < 1_000, String(reply))
      for (const job of reply[1]) all.push(mapOf(job))
      cursor = reply[0]
    }
    return all
  }

  /** Once they are counted. */
  tenants(options = '', count = 1_000) {
    const all = []
    for (let cursor = '', steps = 0; cursor !== '0';) {
      const [next, page, isComplete] = this.run(`XJOB TENANTS q ${cursor || 0} ${count} ${options}`)
      assert.ok(++steps < 1_000, 'the counting ends')
      if (isComplete === 0) continue
      for (const tenant of page) all.push(mapOf(tenant))
      cursor = next
    }
    return all
  }
}

test('a filter chooses by tenant, prefix and error, in each state and order', () => {
  const queue = new Queue('filter')
  const names = jobs => jobs.map(({ tenant = '', id }) => `${tenant}/${id}`).sort()
  const each = (state: string, end: () => void, options = ''): void => {
    for (const tenant of ['', 'a', 'a:b'])
      for (const id of ['x', 'y']) {
        queue.put(tenant, `id ${id}${state}`, options)
        end()
      }
  }
  each('done', () => queue.finish())
  let deaths = 0
  each('dead', () => queue.kill(++deaths % 3 === 0 ? '"no route"' : 'other'))
  each('running', () => queue.take())
  each('waiting', () => {})
  each('delayed', () => {}, 'DELAY 5000')
  for (const state of ['done', 'dead', 'running', 'waiting', 'delayed'])
    for (const order of [
      '',
      'SOFAR',
      ...(state === 'done' || state === 'dead' ? ['NEWEST'] : []),
    ]) {
      const found = (filter: string) => names(queue.list(state, `${order} ${filter}`, 1))
      assert.deepEqual(found('TENANT a'), [`a/x${state}`, `a/y${state}`])
      assert.deepEqual(found('TENANT ""'), [`/x${state}`, `/y${state}`])
      assert.deepEqual(found('PREFIX y'), [`/y${state}`, `a/y${state}`, `a:b/y${state}`])
      assert.deepEqual(found('PREFIX x TENANT a:b GROUP workers'), [`a:b/x${state}`])
      assert.deepEqual(found('ERROR rout'), state === 'dead' ? ['a/xdead', 'a:b/ydead'] : [])
    }
})

test('a list of the waiting jobs has each once, while refills move them and more come', () => {
  for (const seed of numbers(40)) {
    const [queue, random] = [new Queue(), new Prng(`refills ${seed}`)]
    const tenants = ['', 'a', 'b', 'c']
    const add = (n: number): string => queue.put(random.pick(tenants), n % 2 ? `id j${n}` : '')
    for (const n of numbers(70)) add(n)
    const [only, order] = [seed % 3 === 0 ? 'b' : null, seed % 2 ? 'SOFAR' : '']
    const options = `${order} ${only === null ? '' : `TENANT ${only}`}`
    const before = queue.list('waiting', options).map(dataOf)
    assert.ok(only !== null || before.length === 70)
    let added = 70
    const listed = queue
      .list('waiting', options, 1 + (seed % 5), () => {
        for (const id of queue.read(2)) queue.run(`XACK q workers ${id}`)
        if (order !== '' || added < 90) add(++added)
        queue.pass(1)
      })
      .map(dataOf)
    const left = queue.list('waiting', options).map(dataOf)
    assert.equal(new Set(listed).size, listed.length, `seed ${seed}: none is repeated`)
    assert.deepEqual(
      before.filter(data => left.includes(data) && !listed.includes(data)),
      [],
      `seed ${seed}: none is hidden`,
    )
    if (order !== '') assert.ok(listed.every(data => before.includes(data)))
  }
})

test('a job without an id that has passed a backlog is listed once, and without an id', () => {
  const queue = new Queue('anonymous')
  for (const _ of numbers(9)) queue.put('a')
  for (const _ of numbers(7)) {
    queue.finish()
    queue.pass(1)
  }
  queue.kill('no')
  const ids = (state: string, order = '') => queue.list(state, order).map(({ id }) => id)
  assert.deepEqual(
    [ids('done'), ids('done', 'NEWEST'), ids('dead'), ids('waiting'), ids('dead', 'PREFIX t')],
    [[], [], [''], [''], []],
  )
})

test('a list with SOFAR ends although each page brings a new job', () => {
  const queue = new Queue()
  let added = 0
  const makers = {
    dead: () => queue.kill('no'),
    done: () => queue.finish(),
    running: () => queue.take(),
    delayed: () => {},
  }
  for (const [state, end] of Object.entries(makers)) {
    const make = (): void => {
      queue.pass(1)
      queue.put('a', `id j${++added}`, state === 'delayed' ? `DELAY ${DAY}` : '')
      end()
    }
    for (const _ of numbers(3)) make()
    assert.equal(queue.list(state, 'SOFAR', 1, make).length, 3, state)
  }
})

test('with IF, a job is left alone unless it has the state and fits', () => {
  const queue = new Queue('if')
  const entry = queue.put('a', 'id x')
  queue.kill('boom')
  const [{ entry: letter }] = queue.list('dead')
  for (const condition of ['waiting', 'dead TENANT b', 'dead PREFIX y', 'dead ERROR bang'])
    for (const action of ['RETRY', 'REMOVE'])
      assert.equal(queue.run(`XJOB ${action} q ENTRY ${letter} IF ${condition}`), 0)
  assert.equal(queue.run(`XJOB RETRY q ENTRY ${letter} IF dead TENANT a PREFIX x ERROR oo`), 1)
  for (const job of [`ENTRY ${letter}`, `ENTRY ${entry}`, 'ID x TENANT a'])
    assert.equal(queue.run(`XJOB REMOVE q ${job} IF dead`), 0)
  assert.equal(queue.run('XJOB REMOVE q ID x TENANT a IF waiting GROUP workers'), 1)
  const older = new Queue()
  older.level = SHARED_QUEUES_LEVEL
  assert.equal(older.run('XJOB REMOVE q ID x IF dead'), '!ERR syntax error')
})

test('a removal by a filter gets the jobs that a refill moves right after they were listed', () => {
  for (const hasIds of [true, false]) {
    const queue = new Queue()
    for (const n of numbers(12)) queue.put('a', hasIds ? `id j${n}` : '')
    let lists = 0
    const commands = {
      ports: { denial: () => null, audit() {} },
      persist(words, done) {
        const reply = queue.outcome(words.join(' '))
        if (words[1] === 'LIST' && ++lists === 1) {
          queue.read(4)
          queue.pass(1)
        }
        done(reply)
      },
    }
    const outcomes = []
    const request = { action: 'REMOVE', state: 'waiting', filter: { tenant: 'a' } } as const
    changeMatching(commands, new Layout('q'), request, outcome => outcomes.push(outcome))
    assert.deepEqual(outcomes, [{ count: 8, superseded: 0, nextPageToken: '' }])
    assert.deepEqual([queue.list('waiting').length, queue.list('running').length], [0, 4])
  }
})

test('the counts of tenants are those of the lists, after random commands and in each group', () => {
  Object.assign(tallyLimits, { stretchEntries: 3, stepEntries: 5 })
  for (const seed of numbers(6)) {
    const [queue, random] = [new Queue(seed === 0 ? 'counts' : ''), new Prng(`counts ${seed}`)]
    queue.run('XGROUP CREATE q audit 0')
    queue.run(`XGROUP CFGSET q audit LEASE ${DAY} ORDERBY order`)
    for (const n of numbers(500)) {
      const group = random.pick(['workers', 'workers', 'audit'])
      const some = (state: string): string =>
        random.pick([{ entry: '1-1' }, ...queue.list(state, `GROUP ${group}`)]).entry
      const add = (): string =>
        queue.put(random.pick(['', 'a', 'a', 'b', 'é']), random.pick(['', `id j${n}`, 'order o']))
      const step = random.pick([
        ...[add, add, add, add, add],
        () => queue.read(2, group),
        () => queue.kill('no', group),
        () => queue.kill('no', group),
        () => queue.run(`XACK q ${group} ${some('running')}`),
        () => queue.run(`XNACK q ${group} FAIL IDS 1 ${some('running')}`),
        () => queue.run(`XJOB RETRY q ENTRY ${some('dead')} GROUP ${group}`),
        () => queue.run(`XJOB REMOVE q ENTRY ${some('dead')} GROUP ${group}`),
        () => queue.run(`XJOB REMOVE q ENTRY ${some('waiting')} IF waiting`),
        () => n % 7 === 0 && queue.run(`XTRIM {q}:dead:${group} MAXLEN 4`),
        () => n % 11 === 0 && queue.seek(group, n % 2 ? '$' : '0'),
        () => queue.pass(600),
      ])
      step()
      if (n % 5 > 0) continue
      const expected = {}
      for (const state of ['waiting', 'delayed', 'dead'])
        for (const { tenant = '' } of queue.list(state, `GROUP ${group}`)) {
          expected[tenant] ??= { waiting: 0, dead: 0 }
          expected[tenant][state === 'dead' ? state : 'waiting'] += 1
        }
      const counted = queue
        .tenants(`GROUP ${group}`, 2)
        .filter(({ waiting, dead }) => waiting + dead > 0)
        .map(({ name, waiting, dead }) => [name, { waiting, dead }])
      assert.deepEqual(Object.fromEntries(counted), expected, `seed ${seed}, step ${n}, ${group}`)
    }
  }
})

test('a tenant shows its running jobs, its limits, and its oldest wait from the add', () => {
  const queue = new Queue('waits')
  for (const _ of numbers(9)) queue.put('flood')
  queue.pass(1_000)
  for (const _ of numbers(2)) queue.put('lane', 'order o')
  queue.run(`XJOB TENANT q idle {"weight":3,"rate":[2,50],"pausedForMs":9000}`)
  queue.pass(1_000)
  const waits = () => queue.tenants().map(each => [each.name, each.running, each['oldest-wait']])
  assert.deepEqual(waits(), [
    ['flood', 0, 2_000],
    ['idle', 0, -1],
    ['lane', 0, 1_000],
  ])
  assert.equal(queue.read(9).length, 5)
  queue.pass(1_000)
  assert.equal(queue.read(4).length, 4)
  queue.pass(1_000)
  assert.deepEqual(waits(), [
    ['flood', 8, 4_000],
    ['idle', 0, -1],
    ['lane', 1, 3_000],
  ])
  assert.partialDeepStrictEqual(queue.tenants()[1], {
    ...{ weight: 3, 'rate-count': 2, 'rate-ms': 50, concurrency: 0 },
    ...{ paused: 1, 'paused-ms': 6_000 },
  })
})

test('with 10,000 tenants and no worker, a command reads a bounded number of entries', t => {
  const queue = new Queue('', 16)
  const name = (n: number): string => `t${n % 10_000}`
  queue.apply(numbers(30_000).map(n => commandOf(queue.line(name(n)))))
  const next = BlockCursor.prototype.next
  let reads = 0
  BlockCursor.prototype.next = function () {
    reads += 1
    return next.call(this)
  }
  t.after(() => Object.assign(BlockCursor.prototype, { next }))
  const readsOf = (line: string) => {
    reads = 0
    return { reply: queue.run(line), reads }
  }
  const first = readsOf('XJOB TENANTS q 0 10')
  assert.ok(first.reply[2] === 0 && first.reads < 7_000, `${first.reads} entries`)
  const all = queue.tenants()
  assert.deepEqual(
    all.map(each => [each.name, each.waiting]),
    numbers(10_000)
      .map(name)
      .sort()
      .map(each => [each, 3]),
  )
  assert.ok(readsOf('XJOB TENANTS q 0 10').reads < 500)
  const page = readsOf('XJOB LIST q waiting 0 10 TENANT nobody')
  assert.ok(page.reply[0] !== '0' && page.reads < 2 * VISITS_MAX, `${page.reads} entries`)
})

test('a bad filter, condition or cursor is refused', () => {
  const queue = new Queue()
  for (const [line, why] of [
    ['LIST q dead 0 1 TENANT', /syntax/],
    ['LIST q dead 0 1 PREFIX a PREFIX b', /syntax/],
    ['LIST q dead 0 1 GROUP workers TENANT a', /syntax/],
    ['LIST q dead 0 1 NEWEST SOFAR', /syntax/],
    [`LIST q dead 0 1 TENANT ${'a'.repeat(65)}`, /at most 64 bytes/],
    [`LIST q dead 0 1 ERROR ${'a'.repeat(1_025)}`, /at most 1024 bytes/],
    ['LIST q waiting 1-1_6_1-1 1', /cursor/],
    ['LIST q waiting 1-1~x~1 1', /cursor/],
    ['LIST q waiting done:1-1 1', /cursor/],
    ['REMOVE q ID a IF gone', /state must be/],
    ['GET q ID a IF dead', /syntax/],
    ['TENANTS q acme 1', /cursor/],
    ['TENANTS q 0 1001', /count/],
    ['TENANTS q 0 1 GROUP none', /NOGROUP/],
  ] as const)
    assert.match(queue.run(`XJOB ${line}`), why, line)
})

test('a page of tenants looks only at its own tenants', t => {
  const queue = new Queue()
  for (const n of numbers(600)) queue.put(`t${n}`)
  queue.read()
  for (const n of numbers(600)) queue.put(`u${n}`)
  assert.equal(queue.tenants('', 1_000).length, 1_200)
  const counts = t.mock.method(TenantFigures.prototype, 'countsOf')
  const [, page] = queue.run(`XJOB TENANTS q ${cursorAfter('t95')} 10`)
  assert.deepEqual(
    page.map(each => mapOf(each).name),
    ['t96', 't97', 't98', 't99', 'u0', 'u1', 'u10', 'u100', 'u101', 'u102'],
  )
  assert.ok(counts.mock.callCount() < 40)
})
