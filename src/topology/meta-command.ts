// The commands that any node can ask of the meta shard, and their outcomes (docs/internals/membership.md).
//
// All but LEVEL and HOLD need level 2, and those of loads level 8.

import type { Level, LevelRange } from '../base/level.ts'
import type { Ms, NodeId, ShardId } from '../base/types.ts'
import type { ClusterSettings, Members, NodeInfo, NodeState, SlotRange } from './slot-map.ts'

/** The fields of each command. */
export type MetaCommands = {
  /** Stores the SHA-256 of a join token, as 64 hex digits. */
  TOKEN: { hash: string; uses: number; ttlMs: Ms }
  /**
   * Adds a node in state `joining`, named `n<number>`. An empty host label becomes the name. Outcome: its number, the
   * same each time for one incarnation.
   */
  JOIN: {
    /** Null: the asking node has checked the token of its own configuration. */
    tokenHash: string | null
    /** NO_NODE: the lowest number that was never given. */
    wanted: NodeId
    levels: LevelRange
    node: Pick<NodeInfo, 'incarnation' | 'hostLabel' | 'resp' | 'grpc' | 'peer' | 'admin'>
  }
  /** `removeWhenEmpty` goes with `draining` and `lost`. A lost node gets its former state back when it is up. */
  STATE: {
    node: NodeId
    state: Exclude<NodeState, 'joining'>
    reason: string
    removeWhenEmpty?: boolean
  }
  /** Removes a node that has no replica, except a learner of the meta shard. */
  REMOVE: { node: NodeId }

  /** Begins a change of voters. Outcome: its id. */
  CHANGE: { shard: ShardId; add: NodeId | null; remove: NodeId | null; reason: string }
  'CANCEL-CHANGE': { shard: ShardId; change: number; reason: string }
  /** A leader reports its applied configuration. `ended`: the change that is carried out or undone with it, or 0. */
  MEMBERS: { shard: ShardId; members: Members; ended: number }
  /** Makes an active voter the shard's home. `isPinned`: an operator chose it. */
  HOME: {
    shard: ShardId
    node: NodeId
    isPinned: boolean
    /** A shard that gets the former home of `shard`. */
    inExchange?: ShardId
  }
  /** Makes a shard without slots, unless the node is home to a shard. Outcome: the new shard, or that one. */
  SHARD: {
    home: NodeId /** Nodes that are down. They get no replica. */
    avoid?: readonly NodeId[]
  }

  /** Asks for slots to go to a shard. Outcome: the id of the request, or that of an equal one that is open. */
  REQUEST: { ranges: readonly SlotRange[]; to: ShardId; isRebalance?: boolean }
  /** Ends a request, and aborts its move unless that is committed. */
  CANCEL: { request: number }
  /** Begins the move of a piece of a request. Outcome: its id. */
  MOVE: { request: number; ranges: readonly SlotRange[] }
  COMMIT: { move: number }
  ABORT: { move: number; reason: string }
  /** The source or the target has carried out the decision. */
  DONE: { move: number; shard: ShardId }

  /** Begins a load, or the next attempt of the open one with this name. Outcome: its id. */
  'BEGIN-LOAD': { name: string; isExclusive: boolean }
  /** A shard has found a flaw in the load. */
  'BREAK-LOAD': { load: number; reason: string }
  'END-LOAD': { load: number; isAborted: boolean }
  /** The shard has carried out the decision. */
  'LOAD-DONE': { load: number; shard: ShardId }

  SET: { settings: Partial<ClusterSettings> }
  /** Evens out the nodes now, pinned homes too. `SlotMap.rebalance` is null again when that is done. */
  REBALANCE: { movesSlots: boolean }
  /** Ends the rebalance. Changes and requests that have begun go on. */
  'END-REBALANCE': Record<never, never>
  /** Raises the level. `nodes` has the levels that each member knows now. */
  LEVEL: {
    level: Level
    nodes: readonly { readonly id: NodeId; readonly levels: LevelRange }[]
    unlessHeld?: boolean
  }
  HOLD: { isHeld: boolean }
}

export type MetaCommand<K extends keyof MetaCommands = keyof MetaCommands> = {
  [Kind in K]: Readonly<MetaCommands[Kind]> & {
    readonly kind: Kind
    /** If given, the command is refused unless the map has this version. */
    readonly version?: number
  }
}[K]

export type MetaOutcome =
  /** The command is applied, and this node's map shows it. `id`: what the command made, or 0. */
  | { readonly kind: 'done'; readonly id: number }
  /** `refused` and `no-leader`: it has no effect. `in-doubt`: it may take effect yet. `reason` is for operators. */
  | { readonly kind: 'refused' | 'no-leader' | 'in-doubt'; readonly reason: string }

/**
 * Hands a command to the leader of the meta shard, again and again for about five seconds. It takes effect once.
 *
 * @param done is called once, at the end of a turn or from a timer, never before the call returns
 */
export type AskMeta = (command: MetaCommand, done: (outcome: MetaOutcome) => void) => void
