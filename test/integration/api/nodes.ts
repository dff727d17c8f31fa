// What the JSON API shows of channels, clients, the slow log and the cluster is what the commands answer on each node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listOf } from '../../chaos/connection.ts'
import { until } from '../../support/until.ts'
import { WAIT_MS } from './api-client.ts'
import { named, rows, stage } from './stage.ts'

const api = stage.api(1)

test('channels and clients of all nodes', async () => {
  // On a busy machine a node may have handed its shards to the others.
  const sharded = 'shard'
  const leader = await stage.leaderOf(sharded)
  const [node, other] = [`n${leader}`, (leader % 3) + 1]
  const api = stage.api((other % 3) + 1)
  const [second, third] = [await stage.connect(other), await stage.connect(leader)]
  await third.ask(['CLIENT', 'SETNAME', 'listener'])
  const id = Number(await third.ask(['CLIENT', 'ID']))
  await second.ask(['SUBSCRIBE', 'news'])
  await second.ask(['PSUBSCRIBE', 'n*'])
  await third.ask(['SUBSCRIBE', 'news'])
  await third.ask(['SSUBSCRIBE', sharded])
  assert.deepEqual(await api.ask('listChannels'), {
    channels: [
      { name: 'news', sharded: false, subscribers: 2, nodes: [node, `n${other}`].sort() },
      { name: sharded, sharded: true, subscribers: 1, nodes: [node] },
    ],
    ...{ truncated: false, patterns: 1, missing: [] },
  })
  const many = Array.from({ length: 12_000 }, (_, i) => `many:${(i * 7919) % 12_000}`)
  await second.ask(['SUBSCRIBE', ...many])
  const page = await api.ask('listChannels', { query: { match: 'many:*', count: 20 } })
  assert.deepEqual(
    [page.channels.map(({ name }) => name), page.truncated],
    [many.sort().slice(0, 20), true],
  )

  const line = String(await stage.on(leader, 'CLIENT', 'LIST', 'ID', id))
  const field = (name: string) => new RegExp(` ${name}=(\\S*)`).exec(line)?.[1]
  const { clients, total } = await api.ask('listClients', { query: { search: 'name=listener' } })
  assert.deepEqual(
    [
      total,
      ...clients.flatMap(c => [
        c.node,
        c.id,
        c.address,
        c.user,
        c.subscriptions,
        c.commands,
        c.bytesIn,
        c.bytesOut,
      ]),
    ],
    [
      1,
      node,
      id,
      field('addr'),
      'default',
      2,
      ...['tot-cmds', 'tot-net-in', 'tot-net-out'].map(field).map(Number),
    ],
  )
  const few = await api.ask('listClients', { query: { count: 3 } })
  assert.deepEqual(
    few.clients.map(({ node }) => node),
    ['n1', 'n2', 'n3'],
  )
  await api.ask('killClient', { params: { node, id } })
  await until(() => !third.isOpen, 'the end of the connection', WAIT_MS)
  assert.match(await api.refusal('killClient', { params: { node, id } }), /^404 /)
  second.close()
})

test('the slow log of all nodes', async () => {
  const threshold = async (node: number, micros: number) =>
    assert.equal(await stage.on(node, 'CONFIG', 'SET', 'slowlog-log-slower-than', micros), 'OK')
  for (const node of [1, 2, 3]) await threshold(node, -1)
  await api.send('resetSlowLog')
  await threshold(2, 0)
  await stage.on(2, 'ECHO', '\xff')
  await threshold(2, -1)
  const { entries } = await api.ask('getSlowLog')
  assert.deepEqual(
    entries.map(({ node, id, at, durationUs, address }) => [
      node,
      id,
      at / 1000,
      durationUs,
      address,
    ]),
    rows(await stage.on(2, 'SLOWLOG', 'GET')).map(([id, at, micros, , address]) => [
      'n2',
      id,
      at,
      micros,
      address,
    ]),
  )
  assert.deepEqual(entries[0]?.args, ['ECHO', { base64: '/w==' }])
  await api.send('resetSlowLog')
  await until(async () => (await stage.on(2, 'SLOWLOG', 'LEN')) === 0, 'an empty log', WAIT_MS)
})

test('the cluster', async () => {
  const { shards, slots, nodes, level } = await api.ask('getCluster')
  assert.deepEqual(
    slots?.map(({ range, leaderNodeId }) => [range.first, range.last, leaderNodeId]),
    rows(await stage.on(1, 'CLUSTER', 'SLOTS')).map(([first, last, leader]) => [
      ...[first, last],
      `n${stage.cluster.nodeAt(Number(listOf(leader ?? [])[1]))}`,
    ]),
  )
  assert.equal(shards?.length, (await api.ask('getTopology')).shards.length + 1)
  assert.deepEqual(
    nodes?.map(({ nodeId, up }) => [nodeId, up]),
    [
      ['n1', true],
      ['n2', true],
      ['n3', true],
    ],
  )
  assert.equal(level?.level, named(await stage.on(1, 'SLOTCAST', 'LEVEL'))['level'])
})

test('changes of the cluster', async () => {
  const { shards, slots } = await api.ask('getCluster')
  const changed = { copyRate: 5_000_000, replaceAfterMs: 3_600_000, autoBalance: false }
  await api.ask('setClusterSettings', { body: changed })
  await api.ask('setUpgrade', { body: { action: 'hold' } })
  const after = await api.ask('getCluster')
  assert.deepEqual([after.settings, after.level?.held], [{ replicas: 3, ...changed }, true])
  const params = { node: 'n3' }
  await api.ask('canStopNode', { params })
  await api.ask('saveSnapshots', { params })
  await api.ask('activateNode', { params })
  assert.match((await api.ask('createToken', { body: { uses: 2 } })).token, /^join-/)
  await api.ask('planRebalance', { query: { keepSlots: true } })
  await api.ask('rebalance', { body: { stop: true } })
  const move = { ranges: [{ first: 0, last: 9 }], to: slots?.at(-1)?.shardId ?? 0 }
  assert.equal((await api.ask('moveSlots', { body: { ...move, dryRun: true } })).slots, 10)
  const { requestId } = await api.ask('moveSlots', { body: move })
  const request = async () =>
    (await api.ask('getCluster')).moves?.requests.find(each => each.requestId === requestId)
  assert.deepEqual((await request())?.ranges, move.ranges)
  await until(async () => (await request())?.state === 'done', 'the move', WAIT_MS)
  assert.match(await api.refusal('cancelMove', { params: { request: 999 } }), /^400 .*999/)
  assert.match(await api.refusal('readmitNode', { params }), /^400 .*needs no readmission/)
  assert.match(await api.refusal('removeNode', { params }), /^400 /)
  assert.match(await api.refusal('drainNode', { params: { node: 'n9' } }), /^404 /)
  const shard = shards?.find(({ homeNodeId }) => homeNodeId === 'n3')?.shardId ?? 0
  await api.ask('transferLeader', { params: { shard }, body: params })
  assert.match(stage.cluster.node(1).log, /"user":"default".*"command":\["SLOTCAST","TRANSFER"/)
})
