// One seed in which the features of a queue meet. Each option, setting, call and event is drawn by itself, and the
// rules of docs/internals/queue-invariants.md are checked after every entry and every call.
//
//   before   in some seeds, steps in a cluster of the version before, and then the upgrade
//   steps    one at a time, each followed by a wait until the queue is at rest
//   drain    limits end, handlers succeed, and waits get their signals, until no job is unfinished

import { Argv } from '../../../../src/base/argv.ts'
import { LEVELS, NAMESAKES_LEVEL } from '../../../../src/base/level.ts'
import { limits } from '../../../../src/base/limits.ts'
import { FINDINGS } from '../../../../src/broker/queue-monitor/reports.ts'
import { laneLimits } from '../../../../src/machine/stream/delivery/lane-hash.ts'
import { useSmallWindows } from '../../../support/small-windows.ts'
import { Prng } from '../../prng.ts'
import { isUnfinished } from '../../queue-census.ts'
import type { RunOptions, RunResult } from '../../run.ts'
import { prepare, type Stage } from '../stage.ts'
import { FURTHER_GROUP, PARTITIONS } from './book.ts'
import { Desk } from './desk.ts'
import * as jobs from './job-calls.ts'
import { SIGNAL } from './jobs.ts'
import * as queue from './queue-calls.ts'
import { restore } from './restoring.ts'

const STEPS = 60
/** In some seeds, a group holds back only so many jobs. That is more than all small windows of tenants take. */
const HELD_MAX = 50
const HEALTH_SECONDS = 15
const DRAIN_ROUNDS_MAX = 60

type Step = {
  /** The seed picks one of these. */
  readonly weights: readonly number[]
  readonly act: (desk: Desk) => void | Promise<void>
  /** It breaks rules in a cluster of the version before, as it always has. */
  readonly needsUpgrade?: boolean
}

const alone = (act: (desk: Desk) => void) => (desk: Desk) => desk.alone(() => act(desk))

/** A new call gets a line here, and a name in features.ts. */
const STEP_TABLE: Readonly<Record<string, Step>> = {
  add: { weights: [20], act: alone(jobs.add) },
  schedule: { weights: [0, 2, 4], act: alone(jobs.schedule) },
  flood: { weights: [2], act: alone(jobs.flood), needsUpgrade: true },
  goOn: { weights: [6, 10], act: goOn },
  pass: { weights: [1, 3], act: desk => desk.pass(desk.dice.prng.pick([120, 450])) },
  toggle: { weights: [0.5, 2], act: toggleWorker },
  get: { weights: [3], act: alone(jobs.get) },
  signal: { weights: [2, 5], act: alone(jobs.signal) },
  retry: { weights: [1, 4], act: alone(jobs.retry), needsUpgrade: true },
  retryAll: { weights: [2, 4], act: alone(jobs.retryAll), needsUpgrade: true },
  redrive: {
    weights: [1, 2],
    act: alone(desk => jobs.retryAll(desk, 'redrive')),
    needsUpgrade: true,
  },
  remove: { weights: [1, 3], act: alone(jobs.remove) },
  removeAll: { weights: [2, 4], act: alone(jobs.removeAll), needsUpgrade: true },
  seek: { weights: [0, 0, 1.5, 2.5], act: alone(seek), needsUpgrade: true },
  limit: { weights: [0, 1.5], act: alone(queue.limit) },
  pause: { weights: [0, 3], act: alone(queue.pause) },
  retention: { weights: [0, 1.5], act: alone(queue.retain) },
  keepFinished: { weights: [0, 1.5], act: queue.keepFinished },
  groups: { weights: [0, 1], act: alone(queue.addGroup) },
  partitions: { weights: [1], act: queue.givePartitions, needsUpgrade: true },
  restore: { weights: [0, 1], act: restore, needsUpgrade: true },
  move: { weights: [0, 1], act: queue.moveSlot },
  failover: { weights: [0, 0.7], act: queue.failOver },
}

/** Runs must not overlap. One is asynchronous only because a part of a restore is. */
export async function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  const name = `meetings ${seed}`
  const prng = new Prng(name)
  const [{ max }, { heldEntriesMax }, { hashMask }] = [LEVELS, limits, laneLimits]
  if (prng.fork('level').chance(0.3)) Object.assign(LEVELS, { max: NAMESAKES_LEVEL - 1 })
  // Keys share the bits of their hashes that the version before has compared.
  else if (prng.fork('hashes').chance(0.3)) laneLimits.hashMask = 1
  const { open, close } = prepare({ name, seed, prng, names: [], singles: 0.95 }, options)
  try {
    await play(new Desk(open()), max)
    return close(null)
  } catch (error) {
    return close(error as Error)
  } finally {
    Object.assign(LEVELS, { max })
    Object.assign(limits, { heldEntriesMax })
    laneLimits.hashMask = hashMask
  }
}

async function play(desk: Desk, level: number): Promise<void> {
  const { book, dice, worker } = desk
  const { prng } = dice
  const steps = Object.entries(STEP_TABLE).map(([name, step]) => {
    return { ...step, weight: prng.fork(`step ${name}`).pick(step.weights) }
  })
  const upgradesAt = book.isUpgraded ? -1 : prng.between(5, STEPS / 2)
  if (prng.chance(0.25)) {
    useSmallWindows({ jobs: 2, crowd: 10 })
    Object.assign(limits, { heldEntriesMax: HELD_MAX })
  }
  book.settings.mayHavePartitions = prng.chance(0.5)
  if (book.settings.mayHavePartitions && prng.chance(0.5)) book.settings.partitions = PARTITIONS
  desk.call('configure', { settings: {}, partitions: book.settings.partitions || undefined })
  worker.start()
  for (let i = 0; i < STEPS; i += 1) {
    if (i === upgradesAt) queue.upgrade(desk, level)
    const open = steps.filter(step => book.isUpgraded || !step.needsUpgrade)
    await pickByWeight(prng, open).act(desk)
    desk.rest()
  }
  drain(desk)
  expectAllInGroup(desk)
  // Only a queue without jobs can get partitions, and it is seldom empty before the drain.
  if (book.settings.mayHavePartitions && book.settings.partitions === 0) {
    desk.alone(() => jobs.removeDead(desk))
    queue.givePartitions(desk)
  }
  book.countPairs()
}

function pickByWeight<T extends { weight: number }>(prng: Prng, items: readonly T[]): T {
  let left = prng.float() * items.reduce((sum, { weight }) => sum + weight, 0)
  for (const item of items) {
    left -= item.weight
    if (left < 0) return item
  }
  return items[0] as T
}

function goOn({ puppets, dice }: Desk): void {
  for (const puppet of puppets)
    for (const attempt of [...puppet.attempts.values()])
      if (dice.prng.chance(0.5)) puppet.release(attempt)
}

function toggleWorker({ book, dice, worker, further }: Desk): void {
  const puppet = worker.isOn && book.settings.hasGroup && dice.prng.chance(0.6) ? further : worker
  if (puppet.isOn) puppet.stop()
  else puppet.start()
}

function seek(desk: Desk): void {
  const isFurther = desk.book.settings.hasGroup && desk.dice.prng.chance(0.3)
  jobs.seek(desk, isFurther ? FURTHER_GROUP : desk.worker.group)
}

function drain(desk: Desk): void {
  const { book, worker, further } = desk
  book.tell('the drain begins')
  desk.alone(() => queue.liftLimits(desk))
  for (const puppet of book.settings.hasGroup ? [worker, further] : [worker]) {
    puppet.isMended = true
    if (!puppet.isOn) puppet.start()
    for (const attempt of [...puppet.attempts.values()]) puppet.release(attempt)
  }
  desk.rest()
  for (let round = 0; book.rows.some(isUnfinished); round += 1) {
    if (round === DRAIN_ROUNDS_MAX) book.fail('free-job-starts', 'some jobs never end')
    const rows = book.rows.filter(isUnfinished)
    const unsignalled = rows.filter(row => {
      const job = book.jobOf(row)
      return (
        row.state === 'parked' &&
        [job.waitsFor, job.waitsAt.get(book.entryOf(row))].includes(SIGNAL)
      )
    })
    const dueAt = Math.min(...rows.map(row => row.dueAt || Infinity))
    for (const row of unsignalled) desk.alone(() => jobs.signal(desk, jobs.targetAt(book, row)))
    if (unsignalled.length > 0) desk.rest()
    else if (dueAt < book.now + 3_000) desk.pass(Math.max(0, dueAt - book.now))
    else breakCircle(desk)
  }
}

function expectAllInGroup({ book }: Desk): void {
  for (const job of book.jobs.values()) {
    const isOwed = job.isForGroup && job.done !== null && !job.isRemoved && !job.hasLostEntry
    if (isOwed && !job.passages.get(FURTHER_GROUP)?.some(({ isDone }) => isDone))
      book.fail('nothing-vanishes', `the group ${FURTHER_GROUP} has not got ${job}`)
  }
}

/** Nothing is due, so the jobs that are left wait for each other. Health must name one, whose removal frees others. */
function breakCircle(desk: Desk): void {
  const { book, stage } = desk
  const standing = (): string =>
    book.rows
      .filter(isUnfinished)
      .map(row => `${row.entry} ${row.state}`)
      .join()
  const before = standing()
  for (let left = HEALTH_SECONDS; left > 0; left -= 1) {
    desk.pass(1_000)
    if (standing() !== before) return
    const { entryId } = findingsOf(stage).find(({ cause }) => cause === 'circle') ?? {}
    const row = book.rows.find(each => book.entryOf(each) === entryId)
    if (row === undefined) continue
    book.count('circles named')
    desk.alone(() => jobs.remove(desk, jobs.targetAt(book, row)))
    desk.rest()
    return
  }
  book.fail('no-silent-circle', 'some jobs wait for ever, and health names no circle')
}

function findingsOf({ scenario, caller }: Stage) {
  const { process, broker } = scenario.cluster.front(caller.anyNode())
  const replies = []
  const session = broker.connect(
    { answer: (_tag, reply) => replies.push(reply), resume() {}, close() {} },
    { server: 'resp', ordered: true, address: '10.0.1.1:1', localAddress: '10.0.0.1:1' },
  )
  process.run(() => broker.execute(session, Argv.of('SLOTCAST', 'FINDINGS'), 0, null))
  scenario.until('the findings come', () => replies.length > 0)
  return FINDINGS.read(replies[0]).findings
}
