// Joins the forwarding of a node with its links to other nodes. Its messages travel in envelopes of their own, and need
// no turn.

import type { ForwardingPeers, PeerLinks } from '../broker/forwarding/peers.ts'
import { EMPTY_ENVELOPE } from '../replica/loop/traffic.ts'
import type { Network, NetworkListener } from '../replica/ports.ts'

/** `turn`, with a branch to `peers`. They are made after the network. */
export function branched(turn: NetworkListener, peers: () => ForwardingPeers): NetworkListener {
  return {
    receive(from, envelope) {
      if (envelope.forwarding) peers().receive(from, envelope.forwarding)
      turn.receive(from, envelope)
    },
    up: peer => turn.up(peer),
    down(peer) {
      turn.down(peer)
      peers().lost(peer)
    },
    unreachable(peer) {
      turn.unreachable(peer)
      peers().lost(peer)
    },
  }
}

export function peerLinks(network: Network | null, levelsOf: PeerLinks['levelsOf']): PeerLinks {
  return {
    levelsOf,
    send: (peer, forwarding) => network?.send(peer, { ...EMPTY_ENVELOPE, forwarding }),
  }
}
