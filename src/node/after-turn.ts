// What a node does at the end of every whole turn, in order. Like `beforeSleep` in Redis.

import type { NodeParts } from './parts.ts'

/**
 * Runs after a turn has applied its entries and sent its envelopes, and once more when the node stops.
 * Most turns serve one batch of commands, so each step must be cheap when it has nothing to do.
 */
export function afterTurn(node: NodeParts): void {
  // Before the replies, so that redirects use the newest map.
  followMap(node)
  // Closes the slots that move before the broker lets held commands go on.
  node.moves.reconcile()
  node.broker.flush()
  // After the replies: a mark says that pops are answered, and a new leader does not put those back.
  node.replyMarks?.send(node.network, node.broker.forwarder.peers)
  // No reply of this turn depends on the rest, so clients do not wait for it.
  node.loads.reconcile()
  node.disks.reconcile()
  node.extents.reconcile()
  node.youngCollection.collectIfDue()
  node.memory.check(node.replicas.shards)
  node.logSlowApplies()
  node.catchUp.reconcile()
  node.handover.reconcile()
  node.balancer.reconcile()
}

/** Makes this node match the map, which the turn may have changed. */
function followMap(node: NodeParts): void {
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
