// The audit lines of a real node: at every log level, for gRPC too, and before it stops.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Client, credentials } from '@grpc/grpc-js'
import { KeyServiceService } from '../../src/gen/slotcast/v1/key_service.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'

type Line = {
  readonly audit?: boolean
  readonly address: string
  readonly door: string
  readonly command: readonly string[]
  readonly outcome: string
}

function flushAll(address: string): Promise<void> {
  const client = new Client(address, credentials.createInsecure())
  const { path, requestSerialize, responseDeserialize } = KeyServiceService.flushAll
  return new Promise<void>((resolve, reject) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, {}, error =>
      error === null ? resolve() : reject(error),
    )
  }).finally(() => client.close())
}

test('administrative commands are in the log of the node', { timeout: 120_000 }, async () => {
  await LocalCluster.run({ nodes: 1 }, async cluster => {
    const admin = await Connection.open(cluster.respPort(1))
    assert.equal(await admin.ask(['CONFIG', 'SET', 'loglevel', 'warning']), 'OK')
    await flushAll(cluster.grpcAddress(1))
    cluster.node(1).expectExit(0)
    await admin.ask(['SHUTDOWN']).catch(() => {})
    await cluster.node(1).ended()
    const lines = cluster
      .node(1)
      .log.split('\n')
      .filter(line => line.includes('"audit":true'))
      .map((line): Line => JSON.parse(line))
    assert.deepEqual(
      lines.map(({ door, command, outcome }) => [door, command.join(' '), outcome]),
      [
        ['resp', 'CONFIG SET loglevel warning', 'OK'],
        ['grpc', 'FLUSHALL', 'OK'],
        ['resp', 'SHUTDOWN', 'no reply'],
      ],
    )
    for (const { address } of lines) assert.match(address, /^127\.0\.0\.1:\d{4,}$/)
  })
})
