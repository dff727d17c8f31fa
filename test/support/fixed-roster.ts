// The roster of a node whose peers never change, for tests of links.

import type { RosterView } from '../../src/transport/hello.ts'

/** @param ports of all nodes on 127.0.0.1, from n1 on */
export function fixedRoster(self: number, ports: readonly number[]): RosterView {
  const peers = new Map(ports.map((port, i) => [i + 1, [{ host: '127.0.0.1', port }]]))
  peers.delete(self)
  return {
    clusterId: '',
    level: 0,
    epoch: 0,
    address: { host: '127.0.0.1', port: ports[self - 1] ?? 0 },
    peers,
    isRemoved: () => false,
    isUnconfirmed: () => false,
    introduce: () => undefined,
    dismiss: () => undefined,
  }
}
