// What the JSON API shows is what the Redis commands answer. The node that is asked does not lead the key.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Bytes } from '../../../src/api/schemas/common.ts'
import { listOf } from '../../chaos/connection.ts'
import { until } from '../../support/until.ts'
import { WAIT_MS } from './api-client.ts'
import { idsUpTo, named, rows, stage } from './stage.ts'

/** Asks for a time before and after `ask`, which must lie between the two. */
async function between<T>(
  times: () => Promise<number[]>,
  ask: () => Promise<T>,
  of: (result: T) => unknown[],
) {
  const [least, result, most] = [await times(), await ask(), await times()]
  assert.equal(of(result).length, least.length)
  for (const [i, time] of of(result).entries())
    assert.ok(
      Number(least[i]) <= Number(time) && Number(time) <= Number(most[i]),
      `${least[i]} ${time} ${most[i]}`,
    )
  return result
}

/** n3 leads its slot. */
const key = 'orders:1'
const params = { key, group: 'mail' }
const api = stage.api(1)

test('a stream and its groups', async () => {
  await stage.pipeline(key, [
    ...idsUpTo(30).map((id, i) => ['XADD', key, id, 'n', i, 'n', '\xff']),
    ['XCFGSET', key, 'MAXLEN', 1000],
    ['XGROUP', 'CREATE', key, 'mail', 0],
    ['XGROUP', 'CREATE', key, 'audit', '$'],
    ['XGROUP', 'CREATECONSUMER', key, 'mail', 'new'],
    ['XREADGROUP', 'GROUP', 'mail', 'ann', 'COUNT', 3, 'STREAMS', key, '>'],
    ['XREADGROUP', 'GROUP', 'mail', 'bob', 'COUNT', 5, 'STREAMS', key, '>'],
    ['XCLAIM', key, 'mail', 'bob', 0, '4-0', 'RETRYCOUNT', 2],
    ['XNACK', key, 'mail', 'FAIL', 'IDS', 1, '8-0'],
  ])
  const stream = await api.ask('getStream', { params: { key } })
  const info = named(await stage.redis('XINFO', 'STREAM', key))
  assert.deepEqual(
    [stream.length, stream.groupCount, stream.firstId, stream.lastId, stream.node],
    [info['length'], info['groups'], '1-0', '30-0', 'n3'],
  )
  assert.equal(stream.bytes, await stage.redis('MEMORY', 'USAGE', key))
  assert.deepEqual([stream.lag, stream.pending], [22, 8])
  assert.deepEqual(stream.settings, {
    ...{ maxLength: 1000, maxAgeMs: null, maxBytes: null },
    ...{ references: 'KEEPREF', deadLetterKey: null, trimmedUnread: 0 },
  })
  const groups = listOf(await stage.redis('XINFO', 'GROUPS', key)).map(named)
  assert.deepEqual(
    stream.groups.map(g => [g.group, g.lag, g.pending, g.consumers, g.lastDeliveredId]).sort(),
    groups
      .map(g => [g['name'], g['lag'], g['pending'], g['consumers'], g['last-delivered-id']])
      .sort(),
  )
  const { queues, total } = await api.ask('listQueues', {
    query: { match: 'ord*', type: 'stream' },
  })
  assert.deepEqual([total, queues.map(queue => [queue.key, queue.length])], [1, [[key, 30]]])
})

test('a group, its consumers and its pending entries', async () => {
  const consumers = async () =>
    listOf(await stage.redis('XINFO', 'CONSUMERS', key, 'mail'))
      .map(named)
      .sort((a, b) => Number(b['pending']) - Number(a['pending']))
  const group = await between(
    async () => (await consumers()).map(each => Number(each['idle'])),
    () => api.ask('getGroup', { params }),
    ({ consumerList }) => consumerList?.map(({ idleMs }) => idleMs) ?? [],
  )
  assert.deepEqual(
    group.consumerList?.map(({ name, pending, inactiveMs }) => [
      name,
      pending,
      inactiveMs === null,
    ]),
    (await consumers()).map(each => [each['name'], each['pending'], each['inactive'] === -1]),
  )
  assert.deepEqual(
    [group.lag, group.pending, group.maxDeliveries, group.managed],
    [22, 8, 2, false],
  )
  const pending = async () => rows(await stage.redis('XPENDING', key, 'mail', '-', '+', 100))
  const page = await between(
    async () => (await pending()).map(row => Number(row[2])),
    () => api.ask('listPending', { params }),
    ({ entries }) => entries.map(({ idleMs }) => idleMs ?? -1),
  )
  assert.deepEqual(
    page.entries.map(({ id, consumer, deliveries }) => [id, consumer, deliveries]),
    (await pending()).map(([id, consumer, , deliveries]) => [id, consumer || null, deliveries]),
  )
  const ids = async (query: object) => {
    const { entries, next } = await api.ask('listPending', { params, query })
    return [entries.map(({ id }) => id), next]
  }
  assert.deepEqual(await ids({ consumer: 'bob', count: 2 }), [['4-0', '5-0'], '5-0'])
  assert.deepEqual(await ids({ consumer: 'bob', count: 2, after: '5-0' }), [['6-0', '7-0'], null])
  assert.deepEqual(await ids({ consumer: 'bob', minIdle: 1e9 }), [[], null])
})

test('pages of entries have each entry once, in both orders', async () => {
  for (const order of ['asc', 'desc'] as const) {
    const seen: unknown[] = []
    for (let from: string | null | undefined; from !== null;) {
      const query = { order, count: 7, ...(from !== undefined && { from }) }
      const { entries, next } = await api.ask('listEntries', { params: { key }, query })
      seen.push(...entries.map(({ id, fields }) => [id, fields[0]?.[1]]))
      from = next
    }
    const all = rows(await stage.redis('XRANGE', key, '-', '+')).map(([id, words]) => [
      id,
      listOf(words ?? [])[1],
    ])
    assert.deepEqual(seen, order === 'asc' ? all : all.reverse())
  }
  const { entries } = await api.ask('listEntries', { params: { key }, query: { from: '2' } })
  assert.deepEqual(
    entries.map(({ id }) => id),
    ['2-0', '1-0'],
  )
  const entry = await api.ask('getEntry', { params: { key, id: '4-0' } })
  assert.deepEqual(entry.fields, [
    ['n', '3'],
    ['n', { base64: '/w==' }],
  ])
  assert.deepEqual(
    entry.groups
      ?.map(({ group, state, consumer, deliveries }) => [group, state, consumer, deliveries])
      .sort(),
    [
      ['audit', 'done', null, 0],
      ['mail', 'leased', 'bob', 2],
    ],
  )
})

test('settings of a group come back as they were set', async () => {
  const audit = { key, group: 'audit' }
  const body = {
    ...{
      leaseMs: 1,
      maxDeliveries: 2,
      backoff: { minMs: 3, maxMs: 4 },
      deadLetterKey: '{orders:1}:x',
    },
    ...{ orderBy: 'o', filter: { field: 'f', pattern: 'p*' }, maxInFlight: 5, prefetch: 6 },
    ...{ rate: { count: 7, perMs: 8 }, pauseMs: -1, consumerTtlMs: 9, history: 10 },
  }
  await api.ask('setGroupSettings', { params: audit, body })
  assert.deepEqual(
    listOf(await stage.redis('XINFO', 'SETTINGS', key, 'audit'))
      .slice(0, 24)
      .filter((_, i) => i % 2 === 1),
    [1, 2, [3, 4], '{orders:1}:x', 'o', ['f', 'p*'], 5, 6, [7, 8], -1, 9, 10],
  )
  assert.deepEqual((await api.ask('getGroup', { params: audit })).settings, body)
  const unset = { orderBy: null, filter: null, rate: null }
  await api.ask('setGroupSettings', { params: audit, body: unset })
  assert.deepEqual((await api.ask('getGroup', { params: audit })).settings, { ...body, ...unset })
  await api.ask('setGroupSettings', { params: audit, body: { reset: true } })
  assert.equal((await api.ask('getGroup', { params: audit })).managed, false)
})

test('the overview, the findings and the history', async () => {
  // The first announcement of a new leader may say that its followers have not caught up.
  const isSettled = async (): Promise<boolean> => {
    const { totals, problems } = await api.ask('getOverview')
    return totals?.pending === 8 && problems?.length === 0
  }
  await until(isSettled, 'the totals, and no problem', WAIT_MS)
  const { totals, nodes } = await api.ask('getOverview')
  assert.deepEqual([totals?.streams, totals?.groups, totals?.lag], [1, 2, 22])
  const status = listOf(named(await stage.on(1, 'SLOTCAST', 'NODES'))['nodes'] ?? []).map(named)
  assert.deepEqual(
    nodes?.map(({ node, up, leaders, load }) => [node, up, leaders, load?.node]),
    status.map(each => [
      each['node_id'],
      true,
      listOf(each['led_shard_ids'] ?? []).filter(Boolean).length,
      each['node_id'],
    ]),
  )
  await api.ask('listFindings')
  const history = await api.ask('getHistory')
  assert.equal(history.series['writeP99Ms']?.length, history.times.length)
  const { series } = await api.ask('getHistory', { query: params })
  assert.deepEqual(Object.keys(series).sort(), ['deliveryRate', 'lag', 'pending'])
})

test('changes of a stream', async () => {
  const query = { forward: true }
  const { id } = await api.ask('appendEntry', { params: { key }, query, body: { a: 1 } })
  assert.deepEqual(await stage.redis('XRANGE', key, id, id), [[id, ['a', '1']]])
  assert.equal((await api.send('appendEntry', { params: { key }, body: { a: 1 } })).status, 307)
  assert.deepEqual(await api.ask('ackEntries', { params, query, body: ['1-0', '9-0'] }), {
    acknowledged: 1,
  })
  assert.deepEqual(await api.ask('deleteEntry', { params: { key, id } }), { deleted: 1 })
  assert.deepEqual(await api.ask('trimStream', { params: { key }, body: { minId: '3' } }), {
    deleted: 2,
  })
  assert.deepEqual(await api.ask('trimStream', { params: { key }, body: { maxLength: 20 } }), {
    deleted: 8,
  })
  await api.ask('setPosition', { params, body: { id: '28-0' } })
  const worker = await api.follow('consumeGroup', { params, query: { ...query, consumer: 'cy' } })
  await until(() => worker.of('message').length === 2, 'the entries after the position', WAIT_MS)
  worker.close()
  assert.deepEqual(
    worker.of<{ id: string }>('message').map(event => event.id),
    ['29-0', '30-0'],
  )
  assert.deepEqual(await api.ask('deleteStream', { params: { key } }), { deleted: 1 })
  assert.equal(await stage.redis('EXISTS', key), 0)
})

test('a list, and keys of the wrong type', async () => {
  const jobs = { key: 'jobs' }
  const other = await stage.apiBesides('jobs')
  await stage.redis('RPUSH', 'jobs', ...idsUpTo(12))
  const list = await other.ask('getList', { params: jobs, query: { start: 2, count: 9 } })
  assert.deepEqual(
    list.items.map(({ value }) => value),
    await stage.redis('LRANGE', 'jobs', 2, 10),
  )
  assert.deepEqual([list.length, list.items[0]?.index, list.next], [12, 2, 11])
  assert.equal((await other.ask('getList', { params: jobs, query: { start: 11 } })).next, null)
  assert.match(await other.refusal('getStream', { params: jobs }), /^409 WRONGTYPE/)
  assert.match(await other.refusal('deleteStream', { params: jobs }), /^409 WRONGTYPE/)
  assert.deepEqual(await other.ask('deleteList', { params: jobs }), { deleted: 1 })
  assert.match(await other.refusal('getList', { params: jobs }), /^404 /)
  assert.match(await other.refusal('getStream', { params: jobs }), /^404 /)
  assert.match(await other.refusal('getGroup', { params: { ...jobs, group: 'g' } }), /^404 /)
  assert.match(
    await other.refusal('setPosition', { params: { ...jobs, group: 'g' }, body: { id: '0' } }),
    /^404 /,
  )
})

test('any bytes name a key, a group and a consumer', async () => {
  const names: Bytes[] = [
    '',
    '.',
    '..',
    'a/b',
    'b64=YQ',
    '%41 +?#&ü',
    '\ufeffx',
    { base64: '/wD+' },
  ]
  for (const name of names) {
    const bytes = typeof name === 'string' ? Buffer.from(name) : Buffer.from(name.base64, 'base64')
    const raw = bytes.toString('latin1')
    const far = await stage.apiBesides(raw)
    const both = { key: name, group: name }
    await far.ask('appendEntry', {
      params: { key: name },
      query: { forward: true },
      body: [[name, name]],
    })
    await stage.redis('XGROUP', 'CREATE', raw, raw, 0)
    await stage.redis('XREADGROUP', 'GROUP', raw, raw, 'STREAMS', raw, '>')
    const group = await far.ask('getGroup', { params: both })
    assert.deepEqual([group.key, group.group, group.consumerList?.[0]?.name], [name, name, name])
    const { entries } = await far.ask('listPending', { params: both, query: { consumer: name } })
    assert.deepEqual(entries[0]?.consumer, name)
    assert.deepEqual((await far.ask('listQueues', { query: { key: [name] } })).queues[0]?.key, name)
    const gone = await far.ask('deleteConsumer', {
      params: { ...both, consumer: name },
      query: { force: true },
    })
    assert.equal(gone.done, 1)
    assert.deepEqual(await far.ask('deleteStream', { params: { key: name } }), { deleted: 1 })
  }
})

test('entries of 16 MiB are cut in a page, and whole on their own', async () => {
  const large = { key: 'large' }
  const far = await stage.apiBesides('large')
  const value = `a${'€'.repeat(2 ** 24 / 3)}`
  const raw = Buffer.from(value).toString('latin1')
  for (const id of idsUpTo(3)) await stage.redis('XADD', 'large', id, 'v', raw)
  const { entries, next } = await far.ask('listEntries', { params: large })
  assert.deepEqual(entries, [
    { id: '3-0', fields: [['v', value.slice(0, 683)]], bytes: 2 ** 24 + 1, truncated: true },
  ])
  assert.equal(next, '2-0')
  const whole = await far.ask('getEntry', { params: { ...large, id: '1' } })
  assert.ok(whole.fields[0]?.[1] === value && !whole.truncated)
  await stage.redis('DEL', 'large')
})
