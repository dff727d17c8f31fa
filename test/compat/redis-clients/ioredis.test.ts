// ioredis: Cluster, with sharded subscribers, and with reads from replicas.

import { Cluster } from 'ioredis'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { programPath } from './client.ts'
import { readsFromReplicas } from './replicas.ts'
import { livesThrough } from './scenario.ts'

livesThrough({
  name: 'ioredis',
  missing: () => false,
  build: () => {},
  command: [process.execPath, programPath('ioredis.ts')],
  besides: scalesReads,
})

async function scalesReads(cluster: LocalCluster): Promise<void> {
  const nodes = cluster.nodes.map(({ number }) => ({
    host: '127.0.0.1',
    port: cluster.respPort(number),
  }))
  for (const scaleReads of ['slave', 'all'] as const) {
    const client = new Cluster(nodes, { scaleReads })
    try {
      await readsFromReplicas(cluster, key => client.get(key))
    } finally {
      client.disconnect()
    }
  }
}
