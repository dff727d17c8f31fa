// What all runs of the model share: a cluster, its faults, the jumps of its clocks, and the report of a run.

import { partitionKeysOf } from '../../../src/base/partitions.ts'
import { keySettings } from '../../../src/machine/keys/key-settings.ts'
import { useSmallWindows } from '../../support/small-windows.ts'
import { Cluster } from '../cluster.ts'
import { cut, kill, pause } from '../pop-faults.ts'
import type { Prng } from '../prng.ts'
import { RedisClient } from '../redis-client.ts'
import type { RunOptions, RunResult } from '../run.ts'
import { PLAIN_KNOBS, Scenario } from '../scenario.ts'
import { Scheduler } from '../scheduler.ts'
import { sizeTablesFor } from '../tables-of-ids.ts'
import { Caller } from './caller.ts'
import {
  DAY_MS,
  isInBacklog,
  QueueHistory,
  type Span,
  Timeline,
  type Violation,
} from './history.ts'

export const JUMPS_MS = [60_000, 7_200_000, DAY_MS + 60_000, 2.5 * DAY_MS]
/** A leader may notice late that the clocks have made a sweep due. */
export const SWEEP_MS = 1_500
const FAULTS = { kill, pause, cut }
/** Once they agree on the new time, nodes do the work that has become due within this time. */
const JUMP_MS = 100
/** After a fault, held messages arrive and workers find their way back within this time. */
const THAW_MS = 500

export class Broken extends Error {
  /** Empty: the rule concerns all queues. */
  readonly queue: string
  readonly at: number

  constructor(queue: string, { at, rule, text }: Violation) {
    super(`${rule}: ${queue && `in ${queue} `}at ${at.toFixed(1)} ms, ${text}`)
    this.queue = queue
    this.at = at
  }
}

type Cast = {
  readonly name: string
  readonly seed: number
  readonly prng: Prng
  /** The names of the queues. */
  readonly names: readonly string[]
  /** The share of the seeds that have one node, and not three. */
  readonly singles?: number
}

export function perform(cast: Cast, options: RunOptions, play: (stage: Stage) => void): RunResult {
  const { open, close } = prepare(cast, options)
  try {
    play(open())
  } catch (error) {
    return close(error as Error)
  }
  return close(null)
}

/** `open` starts the cluster. `close` must follow, since the run has changed limits for the whole process. */
export function prepare(
  { name, seed, prng, names, singles = 0.45 }: Cast,
  { onTrace }: RunOptions,
): { open(): Stage; close(failure: Error | null): RunResult } {
  keySettings.recentMax = (seed % 3) * 4
  const scheduler = new Scheduler()
  scheduler.onTrace = onTrace ?? null
  const timeline = new Timeline(scheduler)
  const queues = names.map(each => new QueueHistory(each, timeline))
  const shards = prng.pick([1, 2, 2, 3])
  // One node costs a third, and meets the same calls. Only three have faults.
  const nodes = prng.chance(singles) ? 1 : 3
  const knobs = {
    ...PLAIN_KNOBS,
    nodes,
    replicas: nodes,
    shards,
    raft: { ...PLAIN_KNOBS.raft, tickMs: 100, heartbeatTicks: 1, electionTicks: 6 },
    storage: { ...PLAIN_KNOBS.storage, ...(prng.chance(0.3) && { snapshotLogBytes: 4_000 }) },
  }
  const restoreTables = sizeTablesFor(seed)
  const sizes = prng.fork('windows')
  const restoreWindows = useSmallWindows({
    jobs: sizes.pick([1, 2, 4, 8, 1_000]),
    crowd: sizes.pick([10, 1_000]),
  })
  const open = (): Stage => {
    const cluster = new Cluster(scheduler, prng.fork('cluster'), knobs)
    return new Stage(new Scenario(name, cluster), prng, timeline, queues)
  }
  const close = (failure: Error | null): RunResult => {
    restoreTables()
    restoreWindows()
    const calls = queues.flatMap(queue => queue.calls)
    return {
      seed,
      failure: failure instanceof Broken ? failure.message : (failure?.stack ?? null),
      knobs: `${nodes} nodes, ${shards} shards`,
      scenario: failure === null ? [] : storyOf(timeline, failure),
      digest: scheduler.digest,
      events: scheduler.executed,
      virtualMs: timeline.now,
      operations: calls.length,
      succeeded: calls.filter(call => call.isAcked).length,
      counts: countsOf(timeline, queues),
    }
  }
  return { open, close }
}

/** The history of the queue that has broken a rule, up to that moment. */
function storyOf({ lines }: Timeline, failure: Error): string[] {
  const concerns = (queue: string, at: number): boolean =>
    !(failure instanceof Broken) ||
    ((failure.queue === '' || [failure.queue, ''].includes(queue)) && at <= failure.at)
  return lines
    .filter(({ queue, at }) => concerns(queue, at))
    .map(({ at, queue, text }) => `${at.toFixed(1).padStart(9)} ${queue || '-'} ${text}`)
}

function countsOf(timeline: Timeline, queues: readonly QueueHistory[]): Map<string, number> {
  const counts = new Map([
    ['faults', timeline.faults.length],
    ['clock jumps', timeline.jumps.length],
    ...timeline.counts,
  ])
  const count = (what: string) => counts.set(what, (counts.get(what) ?? 0) + 1)
  for (const { calls, jobs, attempts } of queues) {
    for (const { method, isAcked, result } of calls) if (isAcked && result !== false) count(method)
    for (const { fate, entry } of jobs) {
      count(`jobs ${fate}`)
      if (isInBacklog(entry)) count('jobs in backlogs')
    }
    for (const { outcome, cancelled } of attempts)
      count(`attempts ${cancelled?.reason ?? outcome ?? 'crashed'}`)
  }
  return counts
}

export class Stage {
  readonly scenario: Scenario
  readonly prng: Prng
  readonly timeline: Timeline
  readonly queues: readonly QueueHistory[]
  readonly caller: Caller

  constructor(scenario: Scenario, prng: Prng, timeline: Timeline, queues: readonly QueueHistory[]) {
    this.scenario = scenario
    this.prng = prng
    this.timeline = timeline
    this.queues = queues
    this.caller = new Caller(scenario.cluster, timeline, prng.fork('caller'))
    for (const { name } of queues)
      scenario.cluster.invariants.queues.watch([
        name,
        ...[1, 2, 3].flatMap(count => partitionKeysOf(name, count)),
      ])
  }

  awaitAnswers(): void {
    this.scenario.until('all calls are answered', () => this.caller.open.length === 0, 60_000)
    this.scenario.pass(0.01)
  }

  /**
   * @param keys the fault mostly strikes the leader of one of them
   * @param act  is called before the fault, and then with its node
   */
  underFault(
    keys: readonly string[],
    act: (steps: number, meanMs: number, struck?: number) => void,
    calmMs = THAW_MS,
  ): void {
    const { scenario, timeline, prng, caller } = this
    const name = prng.pick(['kill', 'kill', 'pause', 'cut'] as const)
    const key = prng.pick(keys)
    const node = prng.chance(0.7) ? scenario.leader(key) : caller.anyNode()
    const span = this.beginFault()
    act(prng.between(1, 5), 1)
    timeline.tell('', `fault: ${name} n${node}`)
    const heal = FAULTS[name](scenario, node)
    act(prng.between(8, 20), prng.pick([30, 100]), node)
    timeline.tell('', `n${node} is back`)
    if (name !== 'kill') this.thaw()
    heal()
    this.endFault(span, calmMs)
  }

  beginFault(): Span {
    const span = { begin: this.timeline.now, end: Infinity }
    this.timeline.faults.push(span)
    return span
  }

  /** Notes that a pause or a partition ends now. */
  thaw(): void {
    const { now, thaws } = this.timeline
    thaws.push({ begin: now, end: now + THAW_MS })
  }

  /** Waits until the healed cluster is calm. */
  endFault(span: Span, calmMs = THAW_MS): void {
    const { scenario, timeline, caller } = this
    scenario.until('all nodes are ready', () => scenario.cluster.machines.every(m => m.isReady))
    scenario.pass(THAW_MS)
    this.awaitAnswers()
    scenario.pass(calmMs)
    span.end = timeline.now
    caller.endDoubts()
    timeline.tell('', 'the cluster is calm')
    scenario.pass(0.01)
  }

  /** No call is under way, since a shard forgets its producers when days pass. Handlers and waits go on. */
  jump(ms: number): void {
    const { scenario, timeline } = this
    this.awaitAnswers()
    timeline.tell('', `the clocks jump by ${ms} ms`)
    const jump = { begin: timeline.now, end: Infinity, ms }
    timeline.jumps.push(jump)
    for (const { clock } of scenario.cluster.machines) clock.offset += ms
    for (const node of scenario.cluster.nodes) {
      const client = new RedisClient(scenario, node)
      const lag = (): number => {
        const [seconds, micros] = client.ask('TIME') as string[]
        return timeline.wall(timeline.now) - Number(seconds) * 1000 - Number(micros) / 1000
      }
      while (lag() > 5) scenario.pass(50)
      client.leave()
    }
    scenario.pass(JUMP_MS)
    jump.end = timeline.now
    scenario.pass(0.01)
  }

  keys(): string[] {
    const { scenario } = this
    const ask = (node: number) => new RedisClient(scenario, node).ask('KEYS *') as string[]
    return scenario.cluster.nodes.flatMap(ask)
  }

  expectNoKeys(isMeant: (key: string) => boolean, rule: string): void {
    const keys = this.keys().filter(isMeant)
    const [key] = keys
    if (key === undefined) return
    const queue = key.replace('{', '').charAt(0)
    throw new Broken(queue, { at: this.timeline.now, rule, text: `these are left: ${keys}` })
  }
}
