// Logs and counts each change of a shard's leader, with the reason and the time that the shard had none.
//
// Only the new leader does it. So the logs of all nodes together have one line for each change.

import type { Clock } from '../../base/clock.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import type { Logger } from '../../base/log.ts'
import { type Ms, NO_NODE, type NodeId, type ShardId, type Term } from '../../base/types.ts'
import { HANDOVER_REASONS, type Takeover } from '../../replica/takeover.ts'

export const LEADER_REASONS = [
  'first-election',
  'restart',
  'leader-gone',
  'leader-silent',
  'lost-quorum',
  ...HANDOVER_REASONS,
] as const
type Reason = (typeof LEADER_REASONS)[number]

/** Changes of one shard's leader to this node, by their kind. */
export type LeaderChanges = { start: number; failure: number; handover: number }

export type LeaderLogPorts = {
  readonly clock: Pick<Clock, 'monotonic'>
  readonly logger: Logger
  readonly self: NodeId
  /** Monotonic time of the last message from `peer`, or of the end of its process. Null: never heard. */
  readonly lastHeard: (peer: NodeId) => Ms | null
  /** How the shard's replica on this node came to lead. Undefined: there is none. */
  readonly takeover: (
    shard: ShardId,
  ) => Pick<Takeover, 'startedAt' | 'isFirst' | 'handoverOf'> | undefined
}

/** The last known leader of a shard. */
type Last = {
  readonly leader: NodeId
  readonly term: Term
  /** Since when (monotonic) and why it leads no more. Null: it leads, as far as this node knows. */
  loss: { readonly at: Ms; readonly reason: Reason } | null
}

export class LeaderChangeLogger {
  readonly #ports: LeaderLogPorts
  readonly #last = new Map<ShardId, Last>()
  readonly #changes = new Map<ShardId, LeaderChanges>()

  constructor(ports: LeaderLogPorts) {
    this.#ports = ports
  }

  /** Since the start of this process. */
  changesOf(shard: ShardId): LeaderChanges {
    return getOrMake(this.#changes, shard, () => ({ start: 0, failure: 0, handover: 0 }))
  }

  /**
   * @param leader NO_NODE: this node knows of no leader
   * @param isGone the process of the former leader has ended
   */
  changed(shard: ShardId, leader: NodeId, term: Term, isGone = false): void {
    const last = this.#last.get(shard)
    if (leader === NO_NODE) {
      if (last !== undefined) last.loss ??= this.#lossOf(last.leader, isGone)
      return
    }
    this.#last.set(shard, { leader, term, loss: null })
    if (leader === this.#ports.self && last?.term !== term) this.#logChange(shard, term, last)
  }

  #logChange(shard: ShardId, term: Term, last: Last | undefined): void {
    const { clock, logger, self } = this.#ports
    const takeover = this.#ports.takeover(shard)
    if (takeover === undefined) return
    const start: Last['loss'] = {
      at: takeover.startedAt,
      reason: takeover.isFirst ? 'first-election' : 'restart',
    }
    const loss = last === undefined ? start : (last.loss ?? this.#lossOf(last.leader, false))
    const handover = takeover.handoverOf(term)
    const kind = handover !== null ? 'handover' : last === undefined ? 'start' : 'failure'
    this.changesOf(shard)[kind] += 1
    const fields = {
      shard,
      leader: `n${self}`,
      term,
      ...(last !== undefined && { previous: `n${last.leader}` }),
      reason: handover ?? loss.reason,
      leaderlessMs: Math.round(clock.monotonic() - loss.at),
    }
    logger[kind === 'failure' ? 'warn' : 'info'](fields, 'the shard has a new leader')
  }

  #lossOf(leader: NodeId, isGone: boolean): NonNullable<Last['loss']> {
    const { clock, self, lastHeard } = this.#ports
    if (leader === self) return { at: clock.monotonic(), reason: 'lost-quorum' }
    const at = lastHeard(leader) ?? clock.monotonic()
    return { at, reason: isGone ? 'leader-gone' : 'leader-silent' }
  }
}
