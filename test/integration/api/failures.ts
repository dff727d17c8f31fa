// The JSON API while a node hangs, dies, and is the last one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Topology } from '../../../src/api/schemas/cluster.ts'
import type { Overview } from '../../../src/api/schemas/overview.ts'
import { until } from '../../support/until.ts'
import { WAIT_MS } from './api-client.ts'
import { stage } from './stage.ts'

const api = stage.api(1)
/** n3 leads its slot. */
const key = 'foo'
const params = { key }

test('events and a forwarded tail go on when a leader hangs and dies', async () => {
  assert.equal(await stage.leaderOf(key), 3)
  await stage.redis('XADD', key, '1-0', 'a', 1)
  const events = await api.follow('watchCluster')
  const tail = await api.follow('tailStream', { params, query: { forward: true } })
  const ids = () => tail.of<{ id: string }>('message').map(({ id }) => id)
  const leaders = () =>
    events
      .of<Topology>('topology')
      .at(-1)
      ?.shards.map(({ leader }) => leader)
  await stage.redis('XADD', key, '2-0', 'a', 1)
  await until(
    () => ids().length > 0 && leaders()?.includes(3) === true,
    'the first events',
    WAIT_MS,
  )

  stage.cluster.node(3).signal('SIGSTOP')
  const parts = ['listClients', 'listChannels', 'getSlowLog', 'listQueues', 'getOverview'] as const
  for (const { status, json } of await Promise.all(parts.map(id => api.send(id)))) {
    assert.equal(status, 200)
    assert.ok((json as Overview).missing.includes('n3'), JSON.stringify(json))
  }
  await stage.cluster.node(3).kill()
  await until(
    () => leaders()?.every(leader => leader === 1 || leader === 2) === true,
    'new leaders',
    WAIT_MS,
  )
  await stage.redis('XADD', key, '3-0', 'a', 1)
  await until(() => ids().length > 1, 'the entry from the new leader', WAIT_MS)
  assert.deepEqual([ids(), tail.isOver], [['2-0', '3-0'], false])
  const newest = () => events.of<Overview>('overview').at(-1)
  await until(() => newest()?.problems?.[0]?.nodeId === 'n3', 'the problem', WAIT_MS)
  assert.notEqual(newest()?.verdict.level, 'ok')
  assert.deepEqual(
    newest()?.nodes?.map(({ up }) => up),
    [true, true, false],
  )
  assert.equal((await api.ask('listEntries', { params })).entries.length, 3)
  for (const followed of [events, tail]) followed.close()
})

test('without a majority, a key gets 503 and the overview still answers', async () => {
  await api.ask('maintainNode', { params: { node: 'n2' } })
  await stage.cluster.node(2).kill()
  const answers = await Promise.all([
    api.send('listEntries', { params }),
    api.send('getStream', { params }),
  ])
  for (const { status, headers } of answers)
    assert.deepEqual([status, headers.get('retry-after')], [503, '1'])
  const { status, json } = await api.send('getOverview')
  assert.equal(status, 200)
  assert.notEqual((json as Overview).verdict.level, 'ok')
})
