// TLS: all connections of a client use its credentials.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ChannelCredentials, credentials, Metadata, ServerCredentials } from '@grpc/grpc-js'
import { connect } from '../../../src/client/client.ts'
import { DeadlineError } from '../../../src/client/errors.ts'
import { until } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'
import { TLS_CERTIFICATE, TLS_KEY } from './tls.ts'

const certificate = Buffer.from(TLS_CERTIFICATE)
const served = (): ServerCredentials =>
  ServerCredentials.createSsl(null, [
    { private_key: Buffer.from(TLS_KEY), cert_chain: certificate },
  ])

const failure = (port: number, secrets?: ChannelCredentials): Promise<Error> =>
  connect({
    seeds: [`127.0.0.1:${port}`],
    deadlineMs: 300,
    ...(secrets === undefined ? {} : { credentials: secrets }),
  }).then(
    () => assert.fail('it connected'),
    error => error as Error,
  )

test('commands, slot maps, consumers and subscriptions all use TLS', async () => {
  await PlayedCluster.run(
    2,
    async cluster => {
      const client = await cluster.client({ credentials: credentials.createSsl(certificate) })
      const node = cluster.node(1)
      assert.equal(await client.command('SET', 'k', 'v'), 'n1')
      const subscription = client.subscribe({ channels: ['c'], sharded: ['s'] })
      await subscription.ready
      const consumer = client.consume({ group: 'g', consumer: 'c', streams: ['s'], stopMs: 10 })
      await until(() => node.consumed.length > 0, 'it consumes')
      cluster.lead('n2')
      await until(() => {
        client.command('SET', 'k', 'v').catch(() => {})
        return cluster.node(2).commands > 0
      }, 'it follows')
      await consumer.stop()
    },
    served(),
  )
})

test('a login goes through the TLS that was asked for, and nowhere without it', async () => {
  const login = { username: 'u', password: 'open sesame' }
  await PlayedCluster.run(
    1,
    async cluster => {
      const client = await cluster.client({ tls: { ca: TLS_CERTIFICATE }, ...login })
      assert.equal(await client.command('SET', 'k', 'v'), 'n1')
      const basic = `Basic ${Buffer.from('u:open sesame').toString('base64')}`
      assert.deepEqual(cluster.node(1).authorizations, [basic])
    },
    served(),
  )
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    await assert.rejects(cluster.client({ tls: true, connectMs: 300, ...login }), DeadlineError)
    assert.equal(node.watches + node.questions, 0)
  })
})

test('a password may change while the client runs', async () => {
  await PlayedCluster.run(1, async cluster => {
    let password = 'one'
    const client = await cluster.client({ password: () => password })
    await client.command('SET', 'k', 'v')
    password = 'two'
    // A blocking call has a session of its own.
    await client.command('BLPOP', 'k', 0)
    const logins = cluster
      .node(1)
      .authorizations.map(header => Buffer.from(header.replace('Basic ', ''), 'base64').toString())
    assert.deepEqual(logins, ['default:one', 'default:two'])
  })
})

test('a write is not in doubt when its session got no password or no call credentials', async () => {
  let isBroken = false
  const password = (): string => (isBroken ? assert.fail('the vault is closed') : 'secret')
  const ofCalls = credentials.createFromMetadataGenerator((_options, done) =>
    setTimeout(
      () => (isBroken ? done(new Error('the vault is closed')) : done(null, new Metadata())),
      1,
    ),
  )
  const secure = credentials.createSsl(certificate)
  for (const options of [
    { credentials: secure, password },
    { credentials: secure.compose(ofCalls) },
  ])
    await PlayedCluster.run(
      1,
      async cluster => {
        isBroken = false
        const client = await cluster.client(options)
        isBroken = true
        const write = client.execute(['SET', 'k', 'v'], { marked: false })
        await until(() => client.stats.lost > 0, 'its session fails')
        isBroken = false
        assert.equal(await write, 'n1')
        assert.deepEqual(cluster.node(1).executed, ['v'])
      },
      served(),
    )
})

test('a client without TLS, or without trust in the certificate, reports why it cannot connect', async () => {
  await PlayedCluster.run(
    1,
    async cluster => {
      const { port } = cluster.node(1)
      assert.ok((await failure(port)) instanceof DeadlineError)
      const stranger = await failure(port, credentials.createSsl())
      assert.ok(stranger instanceof DeadlineError)
      assert.match(String(stranger.cause), /certificate/i)
      assert.equal(cluster.node(1).watches, 0)
    },
    served(),
  )
})
