// A shard's part in moves, for one term in which this node leads it. All that a later leader needs is in the shard's
// state and in the map.

import type { Index, Ms, NodeId, Term } from '../../base/types.ts'
import type { Move, SlotMap } from '../../topology/slot-map.ts'
import { judge } from './judge.ts'
import type { MoveMessage } from './message.ts'
import type { MoveContext, MovingShard } from './ports.ts'
import { MoveSource } from './source.ts'
import { hasApplied, StepProposer } from './step-proposer.ts'
import { MoveTarget } from './target.ts'

export class LedShard {
  readonly #context: MoveContext
  readonly #shard: MovingShard
  readonly #term: Term
  /** The end of the log when the term began. */
  readonly #inherited: Index
  readonly #steps: StepProposer
  #source: MoveSource | null = null
  #target: MoveTarget | null = null

  constructor(context: MoveContext, shard: MovingShard) {
    this.#context = context
    this.#shard = shard
    this.#term = shard.replica.term
    this.#inherited = shard.replica.raft.lastIndex
    this.#steps = new StepProposer(context.clock, shard)
  }

  get isOver(): boolean {
    const { isLeader, term, shard } = this.#shard.replica
    return !isLeader || term !== this.#term || this.#context.shards.get(shard) !== this.#shard
  }

  /** Whether it has nothing to do until the map or the leader changes. */
  get isIdle(): boolean {
    const { isKnown, fence, importing } = this.#shard.machine.ownership
    if (!isKnown || fence !== null || importing !== null) return false
    return this.#steps.isFree && hasApplied(this.#shard.replica, this.#inherited)
  }

  receive(from: NodeId, message: MoveMessage): void {
    if (this.#target?.move.id === message.move) this.#target.receive(from, message)
    else if (this.#source?.move.id === message.move && message.kind === 'fence')
      this.#source.onFenceRequest(message.patienceMs)
  }

  reconcile(map: SlotMap, now: Ms): void {
    const { shard } = this.#shard.replica
    const { ownership } = this.#shard.machine
    const move = [...map.moves.values()].find(({ from, to }) => from === shard || to === shard)
    const step = judge(map, shard, ownership)
    if (step !== null && !(step.kind === 'drop' && this.#isTakenHereSoon(move)))
      this.#steps.propose(step)
    this.#follow(move?.state === 'copying' ? move : null, now)
    this.#source?.reconcile(now)
    this.#target?.reconcile(now)
    if (move !== undefined && move.state !== 'copying' && !move.done.includes(shard) && this.isIdle)
      this.#context.ask({ kind: 'DONE', move: move.id, shard })
  }

  end(now: Ms): void {
    this.#source?.end(now)
  }

  /** Takes this shard's part in `move`, and gives up any other. */
  #follow(move: Move | null, now: Ms): void {
    const shard = this.#shard
    if (this.#target?.move.id !== move?.id) this.#target = null
    if (this.#source !== null && this.#source.move.id !== move?.id && !this.#source.isFencing) {
      this.#source.end(now)
      this.#source = null
    }
    if (move === null) return
    if (move.to === shard.replica.shard)
      this.#target ??= new MoveTarget(this.#context, shard, this.#steps, move)
    else this.#source ??= new MoveSource(this.#context, shard, this.#steps, move, this.#inherited)
  }

  /** If this node leads the target too, the source drops last. Its waiters then go on at the target. */
  #isTakenHereSoon(move: Move | undefined): boolean {
    const target = move && this.#context.shards.get(move.to)
    return (
      target?.replica.isLeader === true && target.machine.ownership.importing?.move === move?.id
    )
  }
}
