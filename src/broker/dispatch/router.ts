// Decides which shard a command belongs to and who answers it. All of MOVED, CROSSSLOT and CLUSTERDOWN come from here,
// for single commands, transactions, fan-out and sharded channels.

import type { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import type { Counter } from '../../base/metrics.ts'
import type { Mode } from '../../base/mode.ts'
import { NO_NODE, type ShardId, type Slot } from '../../base/types.ts'
import { keysOf } from '../../machine/keys-of.ts'
import {
  commandTooLarge,
  diskFull,
  keyTooLong,
  peerDiskFull,
} from '../../machine/replies/refusals.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import type { ReplicaRefusal } from '../../replica/ports.ts'
import type { SlotGate } from '../../replica/slot-gate.ts'
import { CROSS_SLOT, commonSlot, NO_KEYS, slotOfWord } from '../../topology/route.ts'
import { type SlotMap, UNASSIGNED } from '../../topology/slot-map.ts'
import type { BrokerPorts, Shard } from '../ports.ts'
import * as refusals from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { ClientPort } from '../sessions/session-options.ts'
import type { Command } from './command-index.ts'
import type { Request } from './request.ts'

/** A key is longer than its limit. Used like NO_KEYS and CROSS_SLOT. */
const KEY_TOO_LONG = -3

/** Where a command goes. The object is valid until the next call of `route`. */
export type ShardRoute =
  /** This node leads the shard. */
  | { readonly kind: 'leader'; readonly shard: Shard }
  /** This node's follower serves a read (READONLY). It is stale if there is no leader. */
  | { readonly kind: 'follower'; readonly shard: Shard }
  /** No leader is known, or this node is about to lead. Elections are short, so the command waits. */
  | { readonly kind: 'wait' }
  /** The slot is changing its shard, which takes milliseconds. The command waits. */
  | { readonly kind: 'moving' }
  /** Another node leads the shard, or no shard owns the keys. */
  | { readonly kind: 'refused'; readonly reply: ErrorReply }

const WAIT: ShardRoute = { kind: 'wait' }
const MOVING: ShardRoute = { kind: 'moving' }

export class Router {
  readonly #ports: BrokerPorts
  readonly #mode: Mode
  readonly #redirects: Counter
  /** The last routes, to be used again. */
  #leader: { readonly kind: 'leader'; readonly shard: Shard } | null = null
  #follower: { readonly kind: 'follower'; readonly shard: Shard } | null = null
  /** The map in which `#onlyShard` looked last, and what it found there. */
  #soleMap: SlotMap | null = null
  #sole: ShardId = UNASSIGNED

  constructor(ports: BrokerPorts) {
    this.#ports = ports
    this.#mode = ports.options.mode
    this.#redirects = ports.metrics.counter(
      'broker_redirects_total',
      'Commands answered with MOVED',
    )
  }

  /** The slot of the command's keys. If it is negative, `route` and `misplaced` say what that means. */
  slotOf(command: Command, argv: Argv): number {
    if (command.soleKey > 0 && (command.spec.moreKeys?.(argv).length ?? 0) === 0) {
      if (argv.length(command.soleKey) > limits.keyBytesMax) return KEY_TOO_LONG
      return slotOfWord(argv, command.soleKey)
    }
    const args = keysOf(command.spec, argv)
    for (const arg of args) if (argv.length(arg) > limits.keyBytesMax) return KEY_TOO_LONG
    return commonSlot(argv, args)
  }

  /** The refusal of a slot that `slotOf` gave and that no shard can own, or null. */
  misplaced(slot: number): ErrorReply | null {
    if (slot === KEY_TOO_LONG) return keyTooLong
    return slot === CROSS_SLOT && this.#mode === 'cluster' ? refusals.crossSlot : null
  }

  /**
   * @param slot     from `slotOf`
   * @param mayLag   the command only reads: after READONLY a follower's copy may serve it
   */
  route(slot: number, session: Session, mayLag: boolean): ShardRoute {
    const misplaced = this.misplaced(slot)
    if (misplaced !== null) return refused(misplaced)
    return this.routeHere(slot, session, mayLag) ?? this.#elsewhere(slot, session.options)
  }

  /** Like `route`, for a slot that is not misplaced. @returns null: no replica on this node serves it */
  routeHere(slot: number, session: Session, mayLag: boolean): ShardRoute | null {
    const shard = this.replicaOf(slot)
    if (shard?.replica.isLeader === true) {
      if (slot >= 0 && shard.replica.requests.slots?.serves(slot) === false) return MOVING
      if (this.#leader?.shard !== shard) this.#leader = { kind: 'leader', shard }
      return this.#leader
    }
    if (mayLag && session.readonly && isReadable(shard) && this.#hasKeys(shard, slot)) {
      if (this.#follower?.shard !== shard) this.#follower = { kind: 'follower', shard }
      return this.#follower
    }
    return null
  }

  /** This node's replica of the shard that owns `slot`, if it has one. */
  replicaOf(slot: number): Shard | undefined {
    const owner = this.ownerOf(slot)
    return owner === UNASSIGNED ? undefined : this.#ports.shard(owner)
  }

  /** Without slots one shard has all keys, so `slot` may be negative. @returns UNASSIGNED: there is none */
  ownerOf(slot: number): ShardId {
    return this.#mode === 'cluster' ? this.#ports.directory.map().ownerOf(slot) : this.#onlyShard()
  }

  /** Whether this copy has the keys of `slot`. The map may be ahead of it, or behind. */
  #hasKeys({ replica }: Shard, slot: number): boolean {
    const { slots } = replica.requests
    if (slots === undefined || slot < 0) return true
    return slots.isKnown ? slots.has(slot) : this.#ports.directory.map().lastMove === 0
  }

  /** Whether commands of `slot` have to wait here for the end of a move. @param slot NO_KEYS: any slot */
  isMoving(slot: number): boolean {
    const map = this.#ports.directory.map()
    if (slot === NO_KEYS) return [...map.shards.keys()].some(id => this.#ledSlots(id)?.isSwitching)
    const slots = this.#ledSlots(map.ownerOf(slot))
    if (slots !== undefined) return !slots.serves(slot)
    // The source may know of the decision before this node does. A redirect would send the client to and fro.
    for (const { to, state } of map.moves.values())
      if (state === 'copying' && this.#ledSlots(to)?.hasReceived(slot)) return true
    return false
  }

  #ledSlots(id: ShardId): SlotGate | undefined {
    const replica = this.#ports.shard(id)?.replica
    return replica?.isLeader === true ? replica.requests.slots : undefined
  }

  /** The reply for a command whose slot has left its shard. It never redirects to this node. */
  afterMove(slot: number, client: ClientPort): ErrorReply {
    const { directory, self } = this.#ports
    const isHere = directory.leaderOf(directory.map().ownerOf(slot)) === self
    return isHere ? refusals.slotIsMoving : this.redirect(slot, client)
  }

  /** The reply for a read that a follower has given up, because it lags. Clients that know MOVED go to the leader. */
  pastFollower(slot: number, client: ClientPort): ErrorReply {
    const knowsMoved = this.#mode === 'cluster' || client.server !== 'resp'
    return knowsMoved ? this.redirect(slot, client) : refusals.followerLags
  }

  /**
   * Routes a sharded channel. No log confirms who leads it, so only the node that the directory names serves it, and
   * only while it hears a majority. Otherwise a subscriber could miss a new leader's messages, yet get later ones.
   *
   * @returns null: this node serves it
   */
  routeChannel(slot: number, client: ClientPort): ShardRoute | null {
    const misplaced = this.misplaced(slot)
    if (misplaced !== null) return refused(misplaced)
    if (slot === NO_KEYS) return null
    if (!this.leads(slot)) return this.#elsewhere(slot, client)
    return this.replicaOf(slot)?.replica.isCutOff === true ? WAIT : null
  }

  /** The refusal of a command for `slot` that is not to run yet, or null. This node may still refuse it later. */
  refusalFor(slot: number, session: Session, mayLag: boolean): ErrorReply | null {
    if (slot === NO_KEYS || this.#mode !== 'cluster') return this.misplaced(slot)
    const route = this.route(slot, session, mayLag)
    return route.kind === 'refused' ? route.reply : null
  }

  /** Whether this node leads the shard that owns `slot`. A standalone node always does. */
  leads(slot: Slot): boolean {
    if (this.#mode === 'standalone') return true
    const { directory, self, shard } = this.#ports
    const owner = this.ownerOf(slot)
    return directory.leaderOf(owner) === self && shard(owner)?.replica.isLeader === true
  }

  /** This node does not serve `slot`. */
  #elsewhere(slot: number, client: ClientPort): ShardRoute {
    if (this.#mode === 'standalone') return refused(refusals.loading)
    if (this.#mode === 'cluster' && this.isMoving(slot)) return MOVING
    const { directory, self } = this.#ports
    const owner = this.ownerOf(slot)
    const leader = directory.leaderOf(owner)
    // If the directory names this node, which does not serve yet, no other node does.
    const mayServeSoon = leader === self || leader === NO_NODE
    return owner !== UNASSIGNED && mayServeSoon ? WAIT : refused(this.redirect(slot, client))
  }

  /**
   * The reply for a command that this node does not serve: MOVED, or CLUSTERDOWN if nobody does. Without slots, RESP
   * clients know no MOVED.
   *
   * @param slot NO_KEYS: unknown
   * @param client MOVED names the leader's address for its protocol and listener
   */
  redirect(slot: number, client: ClientPort): ErrorReply {
    if (this.#mode === 'standalone') return refusals.loading
    if (this.#mode === 'no-slots' && client.server === 'resp') return refusals.leaderChanged
    if (this.#mode === 'cluster' && slot === NO_KEYS) return refusals.clusterDown
    const { directory } = this.#ports
    const map = directory.map()
    const shard = this.ownerOf(slot)
    if (shard === UNASSIGNED) return refusals.slotNotServed
    const leader = map.nodes.get(directory.leaderOf(shard))
    if (leader === undefined) return refusals.clusterDown
    this.#redirects.add()
    return refusals.moved(Math.max(slot, 0), map.epoch, shard, leader, client)
  }

  /** The reply for a command that its replica did not take. */
  replicaRefusal({ session, position }: Request, refusal: ReplicaRefusal): ErrorReply {
    if (refusal === 'not-leader')
      return this.redirect(session.replies.slot(position), session.options)
    if (refusal === 'too-large') return commandTooLarge
    if (refusal === 'peer-disk-full') return peerDiskFull
    return refusal === 'disk-full' ? diskFull : refusals.overloaded
  }

  /** Lets go of the last routes, which would keep the state of a dropped replica in memory. */
  forgetRoutes(): void {
    this.#leader = null
    this.#follower = null
  }

  /** The only shard, if there are no slots. */
  #onlyShard(): ShardId {
    const map = this.#ports.directory.map()
    if (map !== this.#soleMap) {
      const [sole = UNASSIGNED] = map.shards.keys()
      this.#soleMap = map
      this.#sole = sole
    }
    return this.#sole
  }
}

function refused(reply: ErrorReply): ShardRoute {
  return { kind: 'refused', reply }
}

/** Whether this replica may serve stale reads. A new one may have no data yet. */
function isReadable(shard: Shard | undefined): shard is Shard {
  return shard !== undefined && !shard.replica.isDamaged && shard.replica.isVoter
}
