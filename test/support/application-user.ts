// A user for the programs of other clients, which read its login from the environment.

import assert from 'node:assert/strict'
import type { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'

export const LOGIN = { SLOTCAST_USER: 'ann', SLOTCAST_PASSWORD: 'open-sesame' }

/** Runs `work` while only that user may write and publish. So a connection that has not logged in fails. */
export async function withUser(cluster: LocalCluster, work: () => Promise<unknown>): Promise<void> {
  const { SLOTCAST_USER: user, SLOTCAST_PASSWORD: password } = LOGIN
  await setUser(cluster, user, 'on', `>${password}`, '~*', '&*', '+@all')
  await setUser(cluster, 'default', '-@write', '-@pubsub')
  await work()
  await cluster.awaitReady()
  await setUser(cluster, 'default', '+@all')
}

/** Asks each node, since a node answers once it has the change itself. */
async function setUser(cluster: LocalCluster, ...words: string[]): Promise<void> {
  for (const { number } of cluster.nodes) {
    const connection = await Connection.open(cluster.respPort(number))
    assert.equal(await connection.ask(['ACL', 'SETUSER', ...words], 10_000), 'OK')
    connection.close()
  }
}
