// Makes the shards that this node leads follow the load in the map, and tells the meta shard what they have done.
//
// All that a later leader needs is in the shard's state and in the map.

import type { Clock } from '../base/clock.ts'
import type { Ms, ShardId } from '../base/types.ts'
import { type LoadStep, loadCommand } from '../machine/load/steps.ts'
import { runningLoad } from '../topology/load-rules.ts'
import type { AskMeta, MetaCommand } from '../topology/meta-command.ts'
import type { LoadRecord, SlotMap } from '../topology/slot-map.ts'
import type { MovingShard } from './moves/ports.ts'
import { requesterOf } from './moves/step-proposer.ts'

export type LoadPorts = {
  readonly clock: Clock
  readonly hasSlots: boolean
  /** The replicas on this node, without the meta shard. */
  readonly shards: ReadonlyMap<ShardId, MovingShard>
  readonly map: () => SlotMap
  readonly askMeta: AskMeta
  /** Asks for a turn, at whose end `reconcile` runs. */
  readonly schedule: () => void
}

/** The pause after a step or a request that has failed. */
const AGAIN_MS: Ms = 25

export class Loads {
  readonly #ports: LoadPorts
  /** Shards with a step or a request in flight. */
  readonly #busy = new Set<ShardId>()

  constructor(ports: LoadPorts) {
    this.#ports = ports
  }

  /** Runs at the end of every turn. */
  reconcile(): void {
    const load = runningLoad(this.#ports.map())
    if (load === undefined) return
    for (const [id, shard] of this.#ports.shards) {
      if (!shard.replica.isLeader || this.#busy.has(id)) continue
      if (load.state === 'open') this.#followOpen(load, shard)
      else this.#followDecided(load, shard)
    }
  }

  #followOpen({ id, attempt, isExclusive, flaw }: LoadRecord, shard: MovingShard): void {
    const { hasSlots } = this.#ports
    const { load, ownership } = shard.machine
    const own = load.state
    if (own.id > id || (own.id === id && own.phase === 'ended') || !ownership.isKnown) return
    if (own.id < id || own.attempt < attempt)
      this.#propose(shard, { kind: 'begin', load: id, attempt, isExclusive, hasSlots })
    else if (own.flaw !== '' && flaw === '')
      this.#ask(shard, {
        kind: 'BREAK-LOAD',
        load: id,
        reason: `shard ${shard.replica.shard}: ${own.flaw}`,
      })
    // Other shards may be empty, and must not refuse their clients for a load that cannot succeed.
    else if (own.phase === 'refused')
      this.#ask(shard, { kind: 'END-LOAD', load: id, isAborted: true })
  }

  #followDecided({ id, state, done }: LoadRecord, shard: MovingShard): void {
    const own = shard.machine.load.state
    if (own.id < id || (own.id === id && own.phase !== 'ended'))
      this.#propose(shard, { kind: state === 'ending' ? 'end' : 'abort', load: id })
    else if (!done.includes(shard.replica.shard))
      this.#ask(shard, { kind: 'LOAD-DONE', load: id, shard: shard.replica.shard })
  }

  #propose({ replica }: MovingShard, step: LoadStep): void {
    const done = this.#occupy(replica.shard)
    const refusal = replica.requests.propose(requesterOf(done), 0, loadCommand(step), null, false)
    if (refusal === null) replica.requests.sealNow()
    else done(false)
  }

  #ask({ replica }: MovingShard, command: MetaCommand): void {
    const done = this.#occupy(replica.shard)
    this.#ports.askMeta(command, ({ kind }) => done(kind === 'done'))
  }

  /** @returns what frees the shard again */
  #occupy(id: ShardId): (isTaken: boolean) => void {
    const { clock, schedule } = this.#ports
    this.#busy.add(id)
    return isTaken =>
      void clock.after(isTaken ? 0 : AGAIN_MS, () => {
        this.#busy.delete(id)
        schedule()
      })
  }
}
