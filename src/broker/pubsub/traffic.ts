// Pub/sub between nodes, as the turn calls it. An exception there loses messages, but does not end the node.

import type { Faults } from '../../base/faults.ts'
import type { PubSubTraffic } from '../../replica/loop/traffic.ts'
import type { PubSub } from './pubsub.ts'

export function trafficOf(pubsub: PubSub, faults: Faults): PubSubTraffic {
  const attempt = (work: () => void): void => {
    try {
      work()
    } catch (error) {
      faults.survive(error, 'pub/sub between nodes')
    }
  }
  return {
    collect: (room, send) => attempt(() => pubsub.collect(room, send)),
    receive: (from, bytes) => attempt(() => pubsub.receive(from, bytes)),
    up: peer => attempt(() => pubsub.up(peer)),
    down: (peer, gone) => attempt(() => pubsub.down(peer, gone)),
    undelivered: peer => attempt(() => pubsub.undelivered(peer)),
  }
}
