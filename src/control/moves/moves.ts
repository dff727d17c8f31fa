// This node's part in all slot moves (slot-moves.md): as the leader of a source or a target, and as a donor.
//
// `look` runs at the end of each turn, so each step follows the entry, message or map that allows it in the same turn.
// A timer runs only during a move, for what was lost.

import { getOrMake } from '../../base/get-or-make.ts'
import { ELASTIC_LEVEL } from '../../base/level.ts'
import type { Ms, NodeId, ShardId } from '../../base/types.ts'
import type { SlotMap } from '../../topology/slot-map.ts'
import { CopyThrottle } from './copy-throttle.ts'
import { Donor } from './donor.ts'
import { LedShard } from './led-shard.ts'
import { decodeMessage, encodeMessage, type MoveMessage } from './message.ts'
import type { MoveContext, MovePorts } from './ports.ts'

export type MoveProgress = {
  readonly move: number
  readonly attempt: number
  /** What the target has applied in this attempt. */
  readonly bytes: number
  readonly bytesPerSecond: number
}

const TICK_MS: Ms = 25

export class Moves {
  readonly #context: MoveContext
  readonly #throttle: CopyThrottle
  readonly #led = new Map<ShardId, LedShard>()
  /** By source. */
  readonly #donors = new Map<ShardId, Donor>()
  /** By move. Only for moves of the map. */
  readonly #progress = new Map<number, MoveProgress>()
  /** Requests to the meta shard that have no outcome yet, or were just refused. */
  readonly #asked = new Set<string>()
  /** The messages of this turn. */
  readonly #inbox: { readonly from: NodeId; readonly message: MoveMessage }[] = []
  readonly #outbox = new Map<NodeId, Uint8Array[]>()
  /** The map with which there was nothing to do; null: there may be something. */
  #idleWith: SlotMap | null = null
  #isTimed = false

  constructor(ports: MovePorts) {
    this.#throttle = new CopyThrottle(ports)
    this.#context = {
      ...ports,
      send: (to, message) => this.#send(to, message),
      ask: command => this.#ask(command),
    }
  }

  /** The moves of the cluster that have been copying for a while, as their targets have reported. */
  progress(): readonly MoveProgress[] {
    return [...this.#progress.values()]
  }

  /** Takes the messages of an envelope. A turn must follow. */
  receive(from: NodeId, messages: readonly Uint8Array[]): void {
    if (this.#context.map().level < ELASTIC_LEVEL) return
    for (const bytes of messages) {
      const message = decodeMessage(bytes)
      if (message !== null) this.#inbox.push({ from, message })
    }
    this.#idleWith = null
  }

  leadersChanged(): void {
    this.#idleWith = null
  }

  reconcile(): void {
    const map = this.#context.map()
    if (map === this.#idleWith || map.level < ELASTIC_LEVEL) return
    const now = this.#context.clock.monotonic()
    this.#followLeaders(now)
    do {
      for (const { from, message } of this.#inbox.splice(0)) this.#deliver(from, message)
      this.#reconcileDonors(now)
      for (const led of this.#led.values()) led.reconcile(map, now)
    } while (this.#inbox.length > 0)
    for (const [peer, messages] of this.#outbox) this.#context.transmit(peer, messages)
    this.#outbox.clear()
    for (const move of this.#progress.keys()) if (!map.moves.has(move)) this.#progress.delete(move)
    this.#idleWith = this.#isIdle(map) ? map : null
    if (this.#idleWith === null) this.#scheduleTick()
  }

  #isIdle(map: SlotMap): boolean {
    for (const { from, to } of map.moves.values())
      if (this.#led.has(from) || this.#led.has(to)) return false
    return this.#donors.size === 0 && [...this.#led.values()].every(led => led.isIdle)
  }

  #followLeaders(now: Ms): void {
    for (const [id, led] of this.#led) {
      if (!led.isOver) continue
      led.end(now)
      this.#led.delete(id)
    }
    for (const [id, shard] of this.#context.shards)
      if (shard.replica.isLeader && !this.#led.has(id))
        this.#led.set(id, new LedShard(this.#context, shard))
  }

  #reconcileDonors(now: Ms): void {
    for (const [id, donor] of this.#donors) {
      if (donor.isOver(now)) {
        donor.close()
        this.#donors.delete(id)
      } else donor.reconcile(now)
    }
  }

  #deliver(from: NodeId, message: MoveMessage): void {
    const { move, attempt } = message
    if (message.kind === 'pull') this.#donorFor(from, message)?.pulled(message)
    else if (message.kind === 'progress')
      this.#progress.set(move, {
        move,
        attempt,
        bytes: message.copied,
        bytesPerSecond: message.perSecond,
      })
    else if (message.kind === 'fence') this.#led.get(message.shard)?.receive(from, message)
    else for (const led of this.#led.values()) led.receive(from, message)
  }

  /** A later attempt replaces the donor of its source. @returns null: the pull is old, or the source is not here */
  #donorFor(from: NodeId, pull: MoveMessage<'pull'>): Donor | null {
    const shard = this.#context.shards.get(pull.shard)
    if (shard === undefined) return null
    const known = this.#donors.get(pull.shard)
    if (known !== undefined) {
      const order = pull.move - known.id.move || pull.attempt - known.id.attempt
      if (order <= 0) return order === 0 ? known : null
      known.close()
    }
    const donor = new Donor(this.#context, shard, this.#throttle, from, pull)
    this.#donors.set(pull.shard, donor)
    return donor
  }

  #send(to: NodeId, message: MoveMessage): void {
    const { self, isUp } = this.#context
    if (to === self) this.#inbox.push({ from: self, message })
    else if (isUp(to)) getOrMake(this.#outbox, to, () => []).push(encodeMessage(message))
  }

  #ask(command: Parameters<MoveContext['ask']>[0]): void {
    const { askMeta, clock, logger } = this.#context
    const key = `${command.kind} ${command.move} ${command.kind === 'DONE' ? command.shard : ''}`
    if (this.#asked.has(key)) return
    this.#asked.add(key)
    if (command.kind === 'ABORT')
      logger.warn({ move: command.move, reason: command.reason }, 'giving up a move of slots')
    askMeta(command, () => clock.after(TICK_MS, () => this.#asked.delete(key)))
  }

  #scheduleTick(): void {
    if (this.#isTimed) return
    this.#isTimed = true
    this.#context.clock.after(TICK_MS, () => {
      this.#isTimed = false
      this.#context.schedule()
    })
  }
}
