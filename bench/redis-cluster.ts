// A durable Redis Cluster that is laid out like ours: a node has one primary, and replicas of two other nodes.

import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { SLOT_COUNT } from '../src/base/slot.ts'
import { freePort } from '../test/support/ports.ts'
import { ask, RedisServer } from './redis.ts'

const COPIES = 3
const FORM_SECONDS = 60

/** @param use gets the servers of each node, its primary first */
export async function withRedisCluster(
  parent: string,
  count: number,
  use: (nodes: readonly (readonly RedisServer[])[]) => Promise<void>,
): Promise<void> {
  const servers: RedisServer[] = []
  try {
    for (let i = 0; i < count * COPIES; i += 1) {
      const bus = String(await freePort())
      const server = await RedisServer.start([
        ...['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'],
        ...['--cluster-enabled', 'yes', '--cluster-port', bus],
        ...['--dir', mkdtempSync(join(parent, 'redis-'))],
      ])
      for (const { port } of servers)
        await ask(port, ['CLUSTER', 'MEET', '127.0.0.1', String(server.port), bus])
      servers.push(server)
    }
    for (const [i, server] of servers.entries()) {
      const primary = servers[(i + Math.floor(i / count)) % count] as RedisServer
      const [, id = ''] = (await ask(primary.port, ['CLUSTER', 'MYID'])).split('\r\n')
      const range = [0, 1].map(end => String(Math.floor(((i + end) * SLOT_COUNT) / count) - end))
      const role = i < count ? ['ADDSLOTSRANGE', ...range] : ['REPLICATE', id]
      await server.untilSays(['CLUSTER', ...role], '+OK', FORM_SECONDS)
    }
    for (const [i, server] of servers.entries()) {
      if (i < count) await server.untilSays(['CLUSTER', 'INFO'], 'cluster_state:ok', FORM_SECONDS)
      else await server.untilInfoHas('master_link_status:up', FORM_SECONDS)
    }
    await use(Array.from({ length: count }, (_, n) => servers.filter((_, i) => i % count === n)))
  } finally {
    await Promise.all(servers.map(server => server.stop()))
  }
}
