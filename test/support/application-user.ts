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

/** Makes a user who may send 100 commands a second to each node. @returns the variables of its login */
export async function loginWithQuota(cluster: LocalCluster, name: string): Promise<typeof LOGIN> {
  const user = `slow-${name}`
  await setUser(cluster, user, 'on', `>${LOGIN.SLOTCAST_PASSWORD}`, '~*', '+@all')
  await changeAcl(cluster, 'QUOTA', user, 'commands', '100')
  return { ...LOGIN, SLOTCAST_USER: user }
}

function setUser(cluster: LocalCluster, ...words: string[]): Promise<void> {
  return changeAcl(cluster, 'SETUSER', ...words)
}

/** Asks each node, since a node answers once it has the change itself. */
async function changeAcl(cluster: LocalCluster, ...words: string[]): Promise<void> {
  for (const { number } of cluster.nodes) {
    const connection = await Connection.open(cluster.respPort(number))
    assert.equal(await connection.ask(['ACL', ...words], 10_000), 'OK')
    connection.close()
  }
}
