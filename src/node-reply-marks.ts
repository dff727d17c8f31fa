// Carries reply marks between the nodes of a cluster without slots (replica/unanswered-pops.ts). They travel in
// envelopes of their own.

import type { Metrics } from './base/metrics.ts'
import { nodeOf } from './base/replica-id.ts'
import type { ForwardingPeers } from './broker/forwarding/peers.ts'
import type { NodeReplicas } from './node-replicas.ts'
import { membersOf } from './raft/membership.ts'
import type { Network, NetworkListener } from './replica/ports.ts'
import { EMPTY_ENVELOPE } from './replica/traffic.ts'

type Shards = NodeReplicas['shards']

/** `listener`, with a branch to the replica of the only shard. */
export function hearingMarks(listener: NetworkListener, shards: Shards): NetworkListener {
  return {
    ...listener,
    receive(from, envelope) {
      const { replyMark } = envelope
      if (replyMark)
        for (const { replica } of shards.values()) replica.requests.pops?.hear(replyMark)
      listener.receive(from, envelope)
    },
    up(peer) {
      for (const { replica } of shards.values()) replica.requests.pops?.repeat()
      listener.up(peer)
    },
  }
}

/** Sends the mark if it is due. The doors must have written the replies of the turn. */
export function sendMarks(network: Network | null, shards: Shards, peers: ForwardingPeers): void {
  for (const { replica } of shards.values()) {
    const replyMark = replica.requests.pops?.takeMark()
    if (!replyMark) continue
    // Replies to forwarded pops leave before their mark, too.
    peers.flush()
    for (const member of membersOf(replica.raft.conf))
      if (member !== replica.id) network?.send(nodeOf(member), { ...EMPTY_ENVELOPE, replyMark })
    network?.flush?.()
  }
}

export function countRedeliveredPops(metrics: Metrics, shards: Shards): void {
  metrics.gauge({
    name: 'pops_redelivered_total',
    help: 'Blocking pops that this node has put back as a new leader.',
    read: () => [...shards.values()][0]?.replica.requests.pops?.redelivered ?? 0,
  })
}
