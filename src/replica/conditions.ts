// How fit this node and its peers are to lead.
//
// A leader that cannot do its work must hand over, although it answers every heartbeat: its log takes seconds for a
// write, its disk is full, or it refuses clients. Each node judges itself and tells its peers, and a leader hands over
// to a fitter one (control/leadership/handover.ts). If all are equally unfit, no leadership moves.
//
// One slow write does not make a node slow. The time that writes take beyond what is usual is added up, tick by tick,
// and forgotten slowly. A node is slow when an election timeout's worth has been lost. It is stuck when one write
// takes several. Once a problem has ended, the node is recovering for a while, and longer each time the problem
// returns. It then gets no shard back, but votes in time and takes the shards of a node that is ill now.
//
// A change of users can shut all nodes at once, or open them. So a node acts on it half an election timeout after it
// has told its peers that it is shut, and tells them as much later that it is open.

import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import type { Ms, NodeId } from '../base/types.ts'

/**
 * From the best to the worst. A node with several problems has the worst of them as its condition. The last one is
 * only announced, so that peers do not wait for the disk of a node that is shut. So is `replaying`, because a node
 * gives up only those shards whose logs it replays.
 */
export const CONDITIONS = [
  'fit',
  'recovering',
  'disk-full',
  'slow',
  'replaying',
  'stuck',
  'shut',
  'shut-and-stuck',
] as const
export type Condition = (typeof CONDITIONS)[number]
/** The rank of a node that has not caught up. */
export const REPLAYING = CONDITIONS.indexOf('replaying')
/** The rank of a peer that has told nothing yet. */
export const UNKNOWN = CONDITIONS.length
type Problem = 'disk-full' | 'slow'

/** What is looked at once a tick. */
export type Signs = {
  /** Number of the log's write that is in flight; 0: none. */
  readonly writing: () => number
  /** Number of the last write that has ended. */
  readonly written: () => number
  readonly diskFull: () => boolean
  /** Committed entries wait to be applied. As a leader it would make clients wait for them. */
  readonly busy?: () => boolean
  /** This node has not caught up (control/catch-up.ts). */
  readonly replaying?: () => boolean
  /** This node refuses all clients on other machines. */
  readonly shut: () => boolean
}

/** Part of an election timeout that a write, or a stall of the event loop, may usually take. */
const USUAL_PART = 1 / 5
/** Part of an election timeout that one stall counts for at most. */
const STALL_PART = 1 / 4
/** Lost ticks that are forgotten in each tick without trouble. */
const FORGET = 1 / 4
/** Election timeouts that a write takes on a node that is stuck. */
const STUCK_TIMEOUTS = 3
/** Peers hear so much later that a problem has ended, so that no shard moves when it ends for all. */
const RELIEF_DELAY_MS: Ms = 2_000
/** How long a problem counts after its last sign: at first, and at most. */
const REST_MS: Ms = 10_000
const REST_MAX_MS: Ms = 300_000
/** A problem that returns within this time after its last sign counts for twice as long as before. */
const RELAPSE_MS: Ms = 600_000

const UNWELCOME: readonly (Condition | undefined)[] = ['recovering', 'slow', 'replaying', 'stuck']

const WORDS: Readonly<Record<Problem, string>> = {
  slow: 'the log cannot be written in time: the disk or the machine is slow or stuck',
  'disk-full': 'the disk is nearly full',
}

/** The last time that this node had a problem. */
type Episode = {
  /** When the problem began, Unix ms. */
  readonly since: Ms
  /** When the last sign of the problem was seen. Monotonic. */
  signAt: Ms
  /** How long the problem counts after its last sign. Range: REST_MS to REST_MAX_MS. */
  readonly rest: Ms
  /** When the problem was last there beyond doubt. Monotonic. */
  acuteAt: Ms
  isOver: boolean
}

export class Conditions {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #signs: Signs
  /** Ticks of an election timeout: with so many lost, this node is slow. */
  readonly #limitTicks: number
  /** Ticks that a write may usually take. */
  readonly #usualTicks: number
  readonly #episodes = new Map<Problem, Episode>()
  /** The condition that each peer announced last. */
  readonly #peers = new Map<NodeId, Condition>()
  #own: Condition = 'fit'
  #announced: Condition = 'fit'
  /** Number of the write that was in flight at the last tick; 0: none. */
  #write = 0
  /** Ticks in a row at which `#write` was in flight, but for the first. */
  #writeTicks = 0
  /** Number of the last write that has ended, and the ticks that it took. */
  #written = 0
  #writtenTicks = 0
  /** Whether an election timeout was lost, and the log has not been written in time since. */
  #isSlowNow = false
  /** Ticks that slow writes and stalls have cost lately. Range: 0 to `#limitTicks`. */
  #lost = 0
  /** Ticks that this node has been shut for. Counts down when it is open again. Range: 0 to `#limitTicks`. */
  #shut = 0

  constructor(
    ports: { readonly clock: Clock; readonly logger: Logger; readonly metrics: Metrics },
    signs: Signs,
    electionTicks: number,
  ) {
    this.#clock = ports.clock
    this.#logger = ports.logger
    this.#signs = signs
    this.#limitTicks = electionTicks
    this.#usualTicks = Math.max(2, Math.ceil(electionTicks * USUAL_PART))
    for (const problem of ['disk-full', 'slow', 'shut'] as const) {
      ports.metrics.gauge({
        name: `node_ill_${problem.replace('-', '_')}`,
        help: `1 while this node is not eligible to lead because of its condition: ${problem}.`,
        read: () => (this.#has(problem) ? 1 : 0),
      })
    }
  }

  /** This node's condition, which it acts on. */
  get own(): Condition {
    return this.#own
  }

  /**
   * What peers are told: they hear `slow` earlier than this node acts on it. If all disks are equally slow, no node
   * then passes for a fitter one only because it notices a little later.
   */
  get announced(): Condition {
    // This cannot wait for a tick: the first word of a node that has started must say it.
    const isReplaying = this.#signs.replaying?.() === true
    return isReplaying && CONDITIONS.indexOf(this.#announced) < REPLAYING
      ? 'replaying'
      : this.#announced
  }

  /** Whether this node is slow, or was lately. */
  get wasSlow(): boolean {
    return this.#has('slow')
  }

  /** A warning while this node is slow, and for the shortest rest after it. */
  get slowness(): readonly string[] {
    const acuteAt = this.#episodes.get('slow')?.acuteAt ?? -Infinity
    return this.#clock.monotonic() - acuteAt < REST_MS ? [WORDS.slow] : []
  }

  /** The problems of this node, and since when it has them (Unix ms). */
  get warnings(): readonly { readonly what: string; readonly since: Ms }[] {
    return [...this.#episodes]
      .filter(([, { isOver }]) => !isOver)
      .map(([problem, { since }]) => ({ what: WORDS[problem], since }))
  }

  onPeerCondition(peer: NodeId, condition: Condition): void {
    this.#peers.set(peer, condition)
  }

  forget(peer: NodeId): void {
    this.#peers.delete(peer)
  }

  /** Position of the condition of `peer` in CONDITIONS; 0: fit. A peer that has told nothing yet ranks after all. */
  rankOf(peer: NodeId): number {
    const condition = this.#peers.get(peer)
    return condition === undefined ? UNKNOWN : CONDITIONS.indexOf(condition)
  }

  /** What `peer` has announced last. */
  of(peer: NodeId): Condition {
    return this.#peers.get(peer) ?? 'fit'
  }

  /** Whether `peer` may get back a shard whose home it is. With slow disks any change of leaders costs seconds. */
  isWelcome(peer: NodeId): boolean {
    return !UNWELCOME.includes(this.#peers.get(peer)) && this.rankOf(peer) <= this.ownRank
  }

  get ownRank(): number {
    return CONDITIONS.indexOf(this.#own)
  }

  /**
   * Looks at the signs.
   *
   * @param elapsed ticks since the last call: more than one if the event loop stalled
   * @returns whether peers are to be told something new
   */
  tick(elapsed: number): boolean {
    this.#countLost(elapsed)
    const isSlow = this.#has('slow') ? this.#lost > 0 : this.#lost >= this.#limitTicks
    const isLate = this.#lost > 0 || this.#writtenTicks >= this.#usualTicks
    this.#isSlowNow = this.#isSlowNow ? isLate : this.#lost >= this.#limitTicks
    const isFull = this.#signs.diskFull()
    this.#note('slow', isSlow || this.#isSlowNow, this.#isSlowNow)
    this.#note('disk-full', isFull, isFull)
    const shut = this.#shut + (this.#signs.shut() ? 1 : -1)
    this.#shut = Math.min(Math.max(shut, 0), this.#limitTicks)
    this.#own = this.#judgeOwn(isFull)
    const announced = this.#judgeAnnounced()
    const isNews = announced !== this.#announced
    this.#announced = announced
    return isNews
  }

  #judgeOwn(isFull: boolean): Condition {
    if (this.#has('shut')) return 'shut'
    if (this.#stuckShare >= 1) return 'stuck'
    if (this.#isSlowNow) return 'slow'
    if (isFull) return 'disk-full'
    return this.#has('slow') || this.#has('disk-full') ? 'recovering' : 'fit'
  }

  #judgeAnnounced(): Condition {
    const half = this.#limitTicks / 2
    const isStuck = this.#stuckShare > 1 / 2
    if (this.#shut > half) return isStuck ? 'shut-and-stuck' : 'shut'
    if (isStuck) return 'stuck'
    if (this.#lost > half || this.#wasJustAcute('slow')) return 'slow'
    if (this.#wasJustAcute('disk-full')) return 'disk-full'
    return this.#own === 'fit' && this.#signs.busy?.() === true ? 'recovering' : this.#own
  }

  /** The time of the write in flight, or of the last one, as a part of what makes a node stuck. */
  get #stuckShare(): number {
    return Math.max(this.#writeTicks, this.#writtenTicks) / (STUCK_TIMEOUTS * this.#limitTicks)
  }

  #wasJustAcute(problem: Problem): boolean {
    const episode = this.#episodes.get(problem)
    return episode?.isOver === false && this.#clock.monotonic() - episode.acuteAt < RELIEF_DELAY_MS
  }

  /** Counts the ticks that a slow write or a stall has cost. */
  #countLost(elapsed: number): void {
    const write = this.#signs.writing()
    const written = this.#signs.written()
    if (written !== this.#written)
      this.#writtenTicks = written === this.#write ? this.#writeTicks : 0
    this.#written = written
    this.#writeTicks = write !== 0 && write === this.#write ? this.#writeTicks + 1 : 0
    this.#write = write
    let lost = -FORGET
    if (this.#writeTicks === this.#usualTicks) lost = this.#writeTicks
    else if (this.#writeTicks > this.#usualTicks) lost = 1
    // A stall is over when it is seen, however long it was. So one alone does not make a node slow.
    else if (elapsed > this.#usualTicks) lost = Math.min(elapsed, this.#limitTicks * STALL_PART)
    this.#lost = Math.min(Math.max(this.#lost + lost, 0), this.#limitTicks)
  }

  /** Whether this node is in `condition`, or was lately. */
  #has(condition: Problem | 'shut'): boolean {
    if (condition === 'shut') return this.#shut === this.#limitTicks
    return this.#episodes.get(condition)?.isOver === false
  }

  /** @param isThere there is a sign of `problem` now */
  #note(problem: Problem, isThere: boolean, isAcute: boolean): void {
    const episode = this.#episodes.get(problem)
    if (!isThere && (episode === undefined || episode.isOver)) return
    const now = this.#clock.monotonic()
    if (episode === undefined || episode.isOver) {
      const isRelapse = episode !== undefined && now - episode.signAt < RELAPSE_MS
      const rest = isRelapse ? Math.min(episode.rest * 2, REST_MAX_MS) : REST_MS
      this.#episodes.set(problem, {
        since: this.#clock.now(),
        signAt: now,
        acuteAt: now,
        rest,
        isOver: false,
      })
      this.#logger.warn({ condition: problem }, `${WORDS[problem]}: others lead if they can`)
    } else if (isThere) {
      episode.signAt = now
      if (isAcute) episode.acuteAt = now
    } else if (now - episode.signAt >= episode.rest) {
      episode.isOver = true
      this.#logger.info({ condition: problem }, 'this node is eligible to lead again')
    }
  }
}
