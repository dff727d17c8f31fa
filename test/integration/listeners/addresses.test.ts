// Every reply with an address has that of the client's listener, and none of another.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { inspect } from 'node:util'
import { Client, credentials } from '@grpc/grpc-js'
import { Redis } from 'ioredis'
import { askTopology, call, executeAt } from '../../../src/cli/ctl/calls.ts'
import { ClusterServiceService } from '../../../src/gen/slotcast/v1/cluster_service.ts'
import {
  CommandServiceService,
  SessionRequest,
} from '../../../src/gen/slotcast/v1/command_service.ts'
import { ConsumeRequest } from '../../../src/gen/slotcast/v1/consume.ts'
import { GroupServiceService } from '../../../src/gen/slotcast/v1/group_service.ts'
import {
  StringServiceGetRequest,
  StringServiceService,
} from '../../../src/gen/slotcast/v1/string_service.ts'
import { askAt, Connection, listOf } from '../../chaos/connection.ts'
import { fullTest } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { makeNodes, OFFSETS, SECOND_PORT, type Side, WAIT_MS } from './nodes.ts'

const NODES = [1, 2, 3]
const key = Buffer.from('a')
const patience = { timeout: 180_000 }

const show = (value: unknown) => inspect(value, { depth: null, maxStringLength: null })

function assertTold({ host, base }: Side, reply: unknown, offset = 0) {
  const text = show(reply)
  assert.deepEqual(new Set(text.match(/localhost|127\.0\.0\.1/g)), new Set([host]), text)
  assert.match(text, new RegExp(NODES.map(n => base + offset + n).join('|')))
}

/** The replies to `commands`, which share a connection. */
async function ask(port: number, ...commands: string[]) {
  const connection = await Connection.open(port)
  const replies = []
  for (const command of commands) replies.push(await connection.ask(command.split(' '), WAIT_MS))
  connection.close()
  return replies
}

/** Sends one request, and returns the first frame with an address. */
async function stream<Q>(
  address: string,
  method: Parameters<typeof call<Q, unknown>>[1],
  request: Q,
  isOnly = false,
) {
  const client = new Client(address, credentials.createInsecure())
  const duplex = client.makeBidiStreamRequest(
    method.path,
    method.requestSerialize,
    method.responseDeserialize,
  )
  duplex.on('error', () => {}).write(request)
  if (isOnly) duplex.end()
  try {
    for await (const frame of duplex) if (/host:/.test(show(frame))) return frame
  } finally {
    duplex.cancel()
    client.close()
  }
}

async function checkResp(side: Side) {
  const redirected = ['SET a 1', 'EVAL return 1 a', 'SSUBSCRIBE a', 'SPUBLISH a 1', 'WATCH a']
  for (const command of [
    ...redirected,
    'CLUSTER SLOTS',
    'CLUSTER SHARDS',
    'CLUSTER NODES',
    'INFO replication',
  ])
    assertTold(side, await ask(side.base + 1, command))
  for (const command of ['SET a 1', 'CLUSTER SLOTS'])
    assertTold(side, await ask(side.base + 1, 'MULTI', command, 'EXEC'))
  assertTold(side, await ask(side.base + 1, 'SLOTCAST BACKUP MAP'), OFFSETS.GRPC)
  assertTold(side, await ask(side.base + 1, 'CLUSTER SLOTS'), SECOND_PORT)
  for (const command of ['ROLE', 'SET a 1'])
    assertTold(side, await ask(side.base + SECOND_PORT + 1, command))
}

async function checkGrpc(side: Side) {
  const address = `127.0.0.1:${side.base + OFFSETS.GRPC + 1}`
  const calls = [{ tag: 1n, argv: [Buffer.from('GET'), key] }]
  const consume = {
    open: { group: key, consumer: key },
    add: [{ key }],
    credit: { entries: 1n },
  }
  const replies = [
    await askTopology(address, WAIT_MS),
    await executeAt(address, ['GET', key]).catch(String),
    await call(
      address,
      StringServiceService.get,
      StringServiceGetRequest.create({ key }),
      WAIT_MS,
    ).catch(String),
    await stream(address, ClusterServiceService.watchTopology, {}, true),
    await stream(address, CommandServiceService.session, SessionRequest.create({ calls })),
    await stream(address, GroupServiceService.consume, ConsumeRequest.create(consume)),
  ]
  for (const reply of replies) assertTold(side, reply, OFFSETS.GRPC)
}

async function checkHttp(side: Side) {
  const url = `http://127.0.0.1:${side.base + OFFSETS.ADMIN + 1}/v1`
  const moved = await fetch(`${url}/streams/a`, {
    method: 'POST',
    body: '{"a":1}',
    redirect: 'manual',
  })
  assertTold(side, moved.headers.get('location'), OFFSETS.ADMIN)
  for (const path of ['topology', 'events']) {
    let text = ''
    for await (const chunk of (await fetch(`${url}/${path}`)).body ?? []) {
      text += Buffer.from(chunk)
      if (text.includes('"shards"')) break
    }
    assertTold(side, text.replace(/"peer":\{.*?\}/g, ''), OFFSETS.ADMIN)
  }
}

test('with slots', patience, async t => {
  await using nodes = await makeNodes(NODES, {
    SLOTCAST_CLUSTER_REPLICA_PORT_OFFSET: `${SECOND_PORT}`,
  })
  for (const n of NODES) nodes.start(n)
  await nodes.ready()
  const { usual, named } = nodes
  // Each node leads one shard once the leaders are at home, and `a` is in the last.
  const isSettled = async () => {
    const { shards } = await askTopology(`127.0.0.1:${usual.base + 101}`, WAIT_MS)
    return shards.every(shard => shard.leaderNodeId === shard.replicaNodeIds[0])
  }
  await until(isSettled, 'leaders at home', WAIT_MS, 50)

  for (const side of [usual, named]) {
    await t.test(`RESP at ${side.host}`, () => checkResp(side))
    await t.test(`gRPC at ${side.host}`, () => checkGrpc(side))
    await t.test(`HTTP at ${side.host}`, () => checkHttp(side))
  }

  await t.test(
    'a node that is down keeps its addresses, also after a restart of the asked one',
    async () => {
      await nodes.kill(3)
      await nodes.kill(1)
      nodes.start(1)
      await nodes.ready()
      assert.match(
        `${await ask(named.base + 1, 'CLUSTER NODES')}`,
        new RegExp(`localhost:${named.base + 3}@.*fail`),
      )
    },
  )

  await t.test('a node that has dropped the listener is named by its default address', async () => {
    nodes.start(3, {
      SLOTCAST_NODE_RESP_LISTENERS: '',
      SLOTCAST_NODE_RESP_ADVERTISED_LISTENERS: '',
    })
    const isNamed = async () =>
      `${await ask(named.base + 1, 'CLUSTER NODES')}`.includes(`127.0.0.1:${usual.base + 3}@`)
    await until(isNamed, 'the default address', WAIT_MS, 50)
  })
})

fullTest('without slots: Sentinel, its events, and forwarded transactions', patience, async t => {
  await using nodes = await makeNodes(NODES, {
    SLOTCAST_CLUSTER_ENABLED: 'false',
    SLOTCAST_CLUSTER_FORWARD_WRITES: 'true',
    SLOTCAST_CLUSTER_SENTINEL_PORT_OFFSET: `${SECOND_PORT}`,
  })
  for (const n of NODES) nodes.start(n)
  await nodes.ready()
  const { usual, named } = nodes
  // On a busy machine any node may lead.
  let [leader, follower] = [0, 0]
  const leads = async () => {
    follower = (follower % NODES.length) + 1
    const [role, , port] = listOf(await askAt(usual.base + follower, ['ROLE']))
    leader = Number(port) - usual.base
    return role === 'slave' && NODES.includes(leader)
  }
  await until(leads, 'a node leads', WAIT_MS, 50)
  const heard = new Map<Side, string[]>()
  for (const side of [usual, named]) {
    const sentinel = side.base + SECOND_PORT + follower
    for (const words of ['GET-MASTER-ADDR-BY-NAME m', 'MASTERS', 'REPLICAS m'])
      assertTold(side, await ask(sentinel, `SENTINEL ${words}`))
    assertTold(side, await ask(sentinel, 'SENTINEL SENTINELS m'), SECOND_PORT)
    assertTold(side, await ask(sentinel, 'INFO sentinel'))
    for (const n of [leader, follower]) {
      for (const command of ['ROLE', 'INFO replication'])
        assertTold(side, await ask(side.base + n, command))
      assertTold(side, await ask(side.base + n, 'MULTI', 'SET a 1', 'INFO replication', 'EXEC'))
    }
    const subscriber = new Redis(sentinel, '127.0.0.1', { retryStrategy: null })
    t.after(() => subscriber.disconnect())
    const events: string[] = []
    heard.set(side, events)
    subscriber.on('pmessage', (_, channel, text) => events.push(`${channel} ${text}`))
    await once(subscriber, 'ready')
    await subscriber.psubscribe('*')
  }
  await nodes.kill(leader)
  for (const [side, events] of heard) {
    await until(() => events.some(event => event.startsWith('+switch')), 'the switch', WAIT_MS)
    for (const event of events) assertTold(side, event)
    assertTold(
      side,
      events.find(event => event.startsWith('+sdown sentinel')),
      SECOND_PORT,
    )
  }
})
