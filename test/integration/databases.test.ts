// Databases at a real node: through gRPC, the TypeScript client and `ctl`, and after `verify` and `recover`.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { Client, credentials, Metadata, status } from '@grpc/grpc-js'
import { connect } from '../../src/client/index.ts'
import { KeyServiceService } from '../../src/gen/slotcast/v1/key_service.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { exchange, slotcast } from '../chaos/operator.ts'
import { ONLY_FULL } from '../support/full.ts'

const STANDALONE = { enabled: false, shards: 1, replicas_per_shard: 1 }

/** Sends the commands between the commas on a new connection. @returns the reply to the last one */
async function say(cluster: LocalCluster, lines: string): Promise<unknown> {
  const connection = await Connection.open(cluster.respPort(1))
  const replies = await Promise.all(
    lines.split(', ').map(line => connection.ask(line.split(' '), 60_000)),
  )
  connection.close()
  return replies.at(-1)
}

/** A unary call. @returns whether `key` exists, or the status code of its failure */
function exists(client: Client, key: string, database: string | null): Promise<boolean | number> {
  const { path, requestSerialize, responseDeserialize } = KeyServiceService.exists
  const metadata = new Metadata()
  if (database !== null) metadata.set('slotcast-database', database)
  const request = { keys: [Buffer.from(key)] }
  return new Promise(resolve =>
    client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      metadata,
      (error, answer) => resolve(error?.code ?? Object.values(answer ?? {}).includes(1n)),
    ),
  )
}

test('a standalone node has databases', t =>
  LocalCluster.run({ nodes: 1, settings: STANDALONE }, async cluster => {
    const address = cluster.grpcAddress(1)
    await say(
      cluster,
      'SELECT 5, XADD five * n 1, XGROUP CREATE five g 0, XGROUP CFGSET five g LEASE 60000',
    )

    await t.test('each unary call runs in the database of its metadata', async () => {
      const client = new Client(address, credentials.createInsecure())
      const seen = []
      for (const database of ['5', null, '5', '0', '16', 'five'])
        seen.push(await exists(client, 'five', database))
      client.close()
      const { INVALID_ARGUMENT } = status
      assert.deepEqual(seen, [true, false, true, false, INVALID_ARGUMENT, INVALID_ARGUMENT])
    })

    await t.test('the client writes and consumes in its database', async () => {
      await assert.rejects(async () => connect({ seeds: [address], database: 16 }), /0 to 15/)
      const client = await connect({ seeds: [address], database: 5 })
      try {
        await client.strings.set('k', 'of the client')
        for await (const delivery of client.consume({
          group: 'g',
          consumer: 'c',
          streams: ['five'],
        })) {
          assert.equal(delivery.deliveriesBefore, 0)
          break
        }
      } finally {
        await client.close()
      }
      assert.equal(await say(cluster, 'SELECT 5, GET k'), 'of the client')
      assert.equal(await say(cluster, 'DBSIZE'), 0)
    })

    await t.test(
      'ctl shows the queues of the database that it is given',
      { skip: ONLY_FULL },
      async () => {
        const streams = async (...flags: string[]) =>
          (await slotcast('ctl', '--address', address, ...flags, 'streams')).text
        assert.match(await streams('--database', '5'), /five/)
        assert.doesNotMatch(await streams(), /five/)
      },
    )

    await t.test('verify accepts its directory, and recover keeps all databases', async () => {
      await say(cluster, 'SAVE, SELECT 5, MOVE k 6, SWAPDB 6 7')
      const node = cluster.node(1)
      await node.kill()
      const out = join(cluster.directory, 'new')
      for (const words of [
        ['verify', '--data-dir', node.dataDir],
        ['recover', 'apply', '--out', out, node.dataDir],
      ]) {
        const { code, text } = await slotcast(...words)
        assert.equal(code, 0, text)
      }
      exchange([node], out)
      node.start()
      await cluster.awaitReady()
      assert.equal(await say(cluster, 'SELECT 7, GET k'), 'of the client')
      assert.equal(await say(cluster, 'SELECT 5, XLEN five'), 1)
    })
  }))
