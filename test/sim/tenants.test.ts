// The backlogs of tenants on a cluster: a new leader, a lost block, and memory that is full.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { windowLimits } from '../../src/machine/stream/tenants/window.ts'
import { answerOf, deliveredOf, type Entry, mapOf } from '../support/delivery/answers.ts'
import { IS_FULL } from '../support/full.ts'
import { useSmallWindows } from '../support/small-windows.ts'
import { ExtentScenario, LEADER, STREAM } from './extent-scenario.ts'
import { formatPlain } from './plain.ts'

const Q = `${STREAM}er`
const MiB = 1024 * 1024

class Backlogs extends ExtentScenario {
  constructor(name: string, knobs = {}) {
    super(name, {}, { blockEntries: 20, ...knobs })
    this.do('XJOB', 'DEFINE', Q, '{"leaseMs":3600000}')
  }

  /** The reply of the leader, which may be an error. */
  try(...words: string[]) {
    return this.say(this.line(this.leaderOf(this.shard)), ...words)
  }

  do(...words: string[]) {
    const reply = this.try(...words)
    assert.doesNotMatch(formatPlain(reply), /ERR|DATALOSS|TRYAGAIN|OOM|MOVED/, words[0])
    return reply
  }

  flood(tenant: string, count: number, from = 0, order = 'none', options = ''): void {
    const field = order === 'none' ? 'note' : 'order'
    const jobs = Array.from({ length: count }, (_, i) => {
      return `4 @tenant ${tenant} data ${from + i} id ${from + i} ${field} ${order}`
    })
    this.do(
      ...`XADDMANY ${Q} ${count} JOB 60000 TENANTS ${options} * ${jobs.join(' ')}`.split(/ +/),
    )
  }

  /** Does up to `most` jobs, until none comes for two seconds. */
  work(most = Infinity): Entry[] {
    const done: Entry[] = []
    for (let idle = 0; idle < 8 && done.length < most;) {
      const read = `XREADGROUP GROUP workers w COUNT 50 STREAMS ${Q} >`
      const jobs = deliveredOf(answerOf(this.do(...read.split(' '))))
      idle = jobs.length === 0 ? idle + 1 : 0
      if (jobs.length === 0) this.pass(250)
      else this.do('XACK', Q, 'workers', ...jobs.map(({ id }) => id))
      done.push(...jobs)
    }
    return done
  }

  backlogOf(tenant: string) {
    return this.machineAt(this.leaderOf(this.shard)).keyspace.inspect(`${Q}:@tenant:${tenant}`)
  }

  get unforeseen(): number[] {
    return this.running.map(node => this.node(node).extents.cache.counts.unforeseen)
  }

  expectAlive(): void {
    this.pass(500)
    this.cluster.invariants.compareStates(this.running)
    for (const node of this.running) assert.equal(this.cluster.machine(node).lives, 1)
  }
}

function dataOf(jobs: readonly Entry[], tenant: string): number[] {
  return jobs.filter(job => job.field('@tenant') === tenant).map(job => Number(job.field('data')))
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i)

test('the jobs of one key run once and in order, although they cross the window and the leader dies', t => {
  if (!IS_FULL) t.after(useSmallWindows({ jobs: 10 }))
  const batch = 0.7 * windowLimits.jobs
  const story = new Backlogs('order')
  for (let i = 0; i < 4; i += 1) story.flood('a', batch, i * batch, 'k')
  const done = story.work(batch)
  story.cluster.crash(LEADER, 'kill')
  story.until('there is a leader', () => story.running.includes(story.leaderOf(story.shard)))
  story.pass(500)
  for (let i = 4; i < 8; i += 1) story.flood('a', batch, i * batch, 'k')
  assert.deepEqual(dataOf([...done, ...story.work()], 'a'), upTo(8 * batch))
  story.expectAlive()
})

test('refills and reads by turns have forecasts for all that is on disk', t => {
  t.after(useSmallWindows({ jobs: 100 }))
  const story = new Backlogs('forecasts')
  for (const tenant of ['a', 'b', 'c']) story.flood(tenant, 300)
  story.pass(2_000)
  assert.ok(story.backlogOf('a').storedBytes > 0)
  const before = story.unforeseen
  assert.equal(story.work().length, 900)
  assert.deepEqual(story.unforeseen, before)
  story.expectAlive()
})

test('a delayed job passes a flood of due jobs on disk, also under a new leader', t => {
  t.after(useSmallWindows({ jobs: 100, crowd: 10_000 }))
  const story = new Backlogs('late')
  const at = `AT ${story.machineAt(LEADER).keyspace.shared.now + 10_000}`
  for (let i = 0; i < 3; i += 1) story.flood('a', 1_000, i * 1_000, 'none', at)
  story.flood('b', 1, 0, 'none', at)
  story.pass(2_000)
  story.cluster.crash(LEADER, 'kill')
  story.until('there is a leader', () => story.running.includes(story.leaderOf(story.shard)))
  const { keyspace } = story.machineAt(story.leaderOf(story.shard))
  assert.ok(keyspace.inspect(`${Q}:later`).storedBytes > 0)
  const before = story.unforeseen
  story.pass(10_000)
  assert.match(formatPlain(story.do('XRANGE', Q, '-', '+', 'COUNT', '3')), /@tenant\W+b\W/)
  assert.deepEqual(dataOf(story.work(), 'a'), upTo(3_000))
  assert.deepEqual(story.unforeseen, before)
  story.expectAlive()
})

test('a schedule with SKIP has a forecast for the record of a job that has left its backlog', t => {
  t.after(useSmallWindows({ jobs: 100 }))
  const story = new Backlogs('skip')
  story.flood('a', 101)
  story.do(...`XADD ${Q} TENANTS EVERY tick 1000 SKIP * @tenant a data -1`.split(' '))
  story.pass(1_500)
  story.work(100)
  story.pass(100)
  for (let from = 0; from < 1_000; from += 200) story.flood('b', 200, from)
  const before = story.unforeseen
  story.pass(5_000)
  assert.deepEqual(story.unforeseen, before)
  assert.equal(mapOf(answerOf(story.do('XJOB', 'DESCRIBE', Q))).waiting, 1_002)
  story.expectAlive()
})

for (const part of ['block', 'file'] as const)
  test(`other tenants go on when all replicas have lost a ${part} of one backlog`, t => {
    t.after(useSmallWindows({ jobs: 10 }))
    const story = new Backlogs(`lost ${part}`)
    for (const tenant of ['a', 'b']) story.flood(tenant, 200)
    story.pass(2_000)
    story.save()
    const [run] = story.backlogOf('a').runs.stored()
    for (const node of story.running) story.damage(node, run.extent, part)
    const jobs = story.work()
    assert.deepEqual([dataOf(jobs, 'a'), dataOf(jobs, 'b')], [upTo(10), upTo(200)])
    const { applied } = story.replica(LEADER, story.shard)
    story.pass(10_000)
    assert.ok(story.replica(LEADER, story.shard).applied - applied < 40)
    // An operator gives up the jobs up to a sound one.
    const { entry } = mapOf(answerOf(story.do('XJOB', 'GET', Q, 'ID', '150', 'TENANT', 'a')))
    story.do('XTRIM', `${Q}:@tenant:a`, 'MINID', `${entry}`.replace('tenant:a:', ''))
    assert.deepEqual(dataOf(story.work(), 'a'), upTo(200).slice(150))
    story.expectAlive()
  })

test('workers drain the backlogs of a node whose memory is full', t => {
  t.after(useSmallWindows({ jobs: 40, crowdedJobs: 16 }))
  const memory = { bytesMax: 8 * MiB, otherBytes: MiB, countsEntries: true }
  const story = new Backlogs('full', { memories: [memory, memory, memory] })
  for (const tenant of ['a', 'b']) story.flood(tenant, 300)
  memory.otherBytes = 8.2 * MiB
  story.pass(2_000)
  assert.match(formatPlain(story.try('XADD', Q, 'TENANTS', '*', '@tenant', 'a')), /OOM/)
  story.do('XJOB', 'TENANT', Q, 'b', '{"weight":2}')
  const jobs = story.work()
  assert.deepEqual([dataOf(jobs, 'a'), dataOf(jobs, 'b')], [upTo(300), upTo(300)])
  assert.deepEqual([story.backlogOf('a'), story.backlogOf('b')], [null, null])
  story.expectAlive()
})
