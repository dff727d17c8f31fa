// The time from the kill of a leader to the next append that the library gets acknowledged.

import type { Client } from '../src/client/index.ts'
import type { LocalCluster } from '../test/chaos/cluster.ts'
import { expectCount } from './contender.ts'
import { appendBy } from './libraries/appends.ts'

const KEY = 'bench-failover'
const BEFORE_SECONDS = 0.3

/** The cluster is whole again afterwards. @returns ms */
export async function failoverMs(cluster: LocalCluster, client: Client): Promise<number> {
  await cluster.awaitHome()
  const leader = cluster.node(await cluster.leaderOf(KEY))
  const { commands } = await appendBy(client, KEY, 1, BEFORE_SECONDS)
  const since = performance.now()
  await leader.kill()
  await client.streams.append(KEY, { item: 'x' })
  const ms = performance.now() - since
  expectCount('entries in the stream', await client.streams.length(KEY), commands + 1)
  await client.command('DEL', KEY)
  leader.start(cluster.main)
  await cluster.awaitReady()
  return ms
}
