// Reads from replicas, as clients do them that are told to: each key is there, and followers were asked for it.

import assert from 'node:assert/strict'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { Connection, Refused } from '../../chaos/connection.ts'
import { until } from '../../support/until.ts'

/** What `npm start` has. */
export const REPLICA_PORT_OFFSET = 400
/** A client may draw a leader some of the time. */
const READS = 20

/** @param read gets a key once; its connections stay open until this resolves */
export async function readsFromReplicas(
  cluster: LocalCluster,
  read: (key: string) => Promise<string | null>,
): Promise<void> {
  const keys = await cluster.keyOfEachShard('scaled')
  for (const key of keys) {
    // On a busy machine the leader may just be handing over.
    await until(async () => {
      const leader = cluster.respPort(await cluster.leaderOf(key))
      const reply = await ask(leader, ['SET', key, `value of ${key}`])
      if (reply instanceof Refused) assert.match(reply.text, /^(MOVED|TRYAGAIN|CLUSTERDOWN) /)
      return reply === 'OK'
    }, `${key} is set`)
    for (let i = 0; i < READS; i += 1) assert.equal(await read(key), `value of ${key}`)
  }
  for (const { number } of cluster.nodes) {
    const port = cluster.respPort(number)
    const list = String(await ask(port, ['CLIENT', 'LIST']))
    const asked = new RegExp(`laddr=127.0.0.1:${port + REPLICA_PORT_OFFSET} .*cmd=get `)
    assert.match(list, asked, `nobody read from n${number} as a replica`)
  }
}

async function ask(port: number, args: readonly string[]) {
  const connection = await Connection.open(port)
  try {
    return await connection.ask(args, 5_000)
  } finally {
    connection.close()
  }
}
