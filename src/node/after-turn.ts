// What a node does at the end of every turn, in order. Like `beforeSleep` in Redis.

import type { Broker } from '../broker/broker.ts'
import type { NodeMemory } from '../broker/memory/node-memory.ts'
import type { ApplyLog } from '../control/apply-log.ts'
import type { Balancer } from '../control/leadership/balancer.ts'
import type { Handover } from '../control/leadership/handover.ts'
import type { MemberChanges } from '../control/member-changes.ts'
import type { Moves } from '../control/moves/moves.ts'
import type { PeerRoster } from '../control/peer-roster.ts'
import type { Reconciler } from '../control/reconciler.ts'
import type { SentinelPorts } from '../control/sentinel-ports.ts'
import type { Network } from '../replica/ports.ts'
import type { NodeControl } from './control.ts'
import type { NodeReplicas } from './replicas.ts'
import type { NodeReplyMarks } from './reply-marks.ts'

/** The parts of a node that work at the end of a turn. */
export type AfterTurnParts = {
  readonly replicas: NodeReplicas
  readonly memberChanges: MemberChanges
  readonly reconciler: Reconciler
  readonly roster: PeerRoster
  readonly control: NodeControl
  readonly sentinelPorts: SentinelPorts
  readonly moves: Moves
  readonly broker: Broker
  /** Null in a cluster with slots, which redelivers no pops. */
  readonly replyMarks: NodeReplyMarks | null
  readonly network: Network | null
  readonly memory: NodeMemory
  readonly applyLog: ApplyLog
  readonly handover: Handover
  readonly balancer: Balancer
}

/**
 * Runs after a turn has applied its entries and sent its envelopes, and once more when the node stops.
 * Most turns serve one batch of commands, so each step must be cheap when it has nothing to do.
 */
export function afterTurn(node: AfterTurnParts): void {
  // Before the replies, so that redirects use the newest map.
  followMap(node)
  // Closes the slots that move before the broker lets held commands go on.
  node.moves.reconcile()
  node.broker.flush()
  // After the replies: a mark says that pops are answered, and a new leader does not put those back.
  node.replyMarks?.send(node.network, node.broker.forwarder.peers)
  // No reply of this turn depends on the rest, so clients do not wait for it.
  node.memory.check(node.replicas.shards)
  node.applyLog.flush()
  node.handover.reconcile()
  node.balancer.reconcile()
}

/** Makes this node match the map, which the turn may have changed. */
function followMap(node: AfterTurnParts): void {
  // First, so that the other steps find the replicas that the map places here.
  node.replicas.reconcile()
  node.memberChanges.reconcile()
  // Tells the links and the broker of a new map.
  node.reconciler.reconcile()
  node.roster.reconcile()
  node.control.reconcile()
  // Peers learn the Sentinel port as soon as the cluster version allows it.
  const info = node.sentinelPorts.takeNodeInfo(node.replicas.meta.map.level)
  if (info !== null) node.memory.replaceInfo(info)
}
