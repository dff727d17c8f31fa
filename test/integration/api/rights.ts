// Every operation needs a login and its rights, and `may` says beforehand what the server will do.
//
// The operations come from their table, so one without a sample request does not compile.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OPERATION_IDS, type OperationId, ROUTES } from '../../../src/api/routes.ts'
import { until } from '../../support/until.ts'
import { type ApiClient, type Input, WAIT_MS } from './api-client.ts'
import { stage } from './stage.ts'

/** Requests that are valid and change nothing that others need. */
function samplesFor(key: string): { readonly [Id in OperationId]: Input<Id> } {
  const stream = { params: { key } }
  const absent = { params: { key: `${key}:absent` } }
  const group = { params: { key, group: 'g' } }
  const node = { params: { node: 'n9' } }
  const job = { params: { key, job: 'j' } }
  const noJob = { params: { key, job: 'absent' } }
  const ids = ['9-9']
  const query = { forward: true }
  return {
    ...{ getOpenApi: {}, getSession: {}, getOverview: {}, watchCluster: {}, getHistory: {} },
    ...{ listFindings: {}, listQueues: {}, listChannels: {}, listClients: {}, getSlowLog: {} },
    ...{ resetSlowLog: {}, getTopology: {}, getCluster: {}, planRebalance: {}, createToken: {} },
    ...{ getStream: stream, listEntries: stream, deleteStream: absent, deleteList: absent },
    ...{ getGroup: group, listPending: group, listDeadLetters: group, redriveDeadLetters: group },
    ...{ canStopNode: node, activateNode: node, maintainNode: node, drainNode: node },
    ...{ removeNode: node, readmitNode: node, saveSnapshots: node },
    ...{
      getJobQueue: stream,
      deleteJobQueue: absent,
      retryDeadJobs: absent,
      getJob: job,
      retryJob: noJob,
      removeJob: noJob,
    },
    shortenJobIds: { ...absent, body: { rememberMs: 1_000 } },
    signalJob: { ...noJob, body: { name: 's' } },
    listTenants: stream,
    retryMatchingJobs: { ...absent, body: { state: 'dead', filter: {} } },
    removeMatchingJobs: { ...absent, body: { state: 'dead', filter: {} } },
    waitForJob: { ...job, query: { timeoutMs: 0 } },
    listJobs: { ...stream, query: { state: 'waiting' } },
    addJobs: { ...stream, body: { jobs: [{ data: '1' }] } },
    configureJobQueue: { params: { key: `${key}:queue` }, body: { paused: false } },
    configureTenant: { params: { key: `${key}:queue` }, body: { tenant: 't', weight: 2 } },
    getList: { params: { key: `${key}:list` } },
    appendEntry: { ...stream, query, body: { a: 1 } },
    getEntry: { params: { key, id: '1-0' } },
    deleteEntry: { params: { key, id: '9-9' } },
    trimStream: { ...stream, body: { maxLength: 1000 } },
    tailStream: { ...stream, query },
    consumeGroup: { ...group, query: { ...query, consumer: 'c' } },
    ackEntries: { ...group, query, body: ids },
    claimEntries: { ...group, body: { consumer: 'c', ids } },
    releaseEntries: { ...group, body: { consumer: 'c' } },
    deadLetterEntries: { ...group, body: { ids } },
    deleteGroup: { params: { ...group.params, group: 'absent' } },
    setPosition: { ...group, body: { id: '0' } },
    setGroupSettings: { ...group, body: { history: 0 } },
    deleteConsumer: { params: { ...group.params, consumer: 'nobody' } },
    killClient: { params: { node: 'n2', id: 999_999 } },
    transferLeader: { params: { shard: 1 }, body: { node: 'n9' } },
    moveSlots: { body: { ranges: [{ first: 0, last: 0 }], to: 'n9' } },
    cancelMove: { params: { request: 999 } },
    rebalance: { body: { stop: true } },
    setClusterSettings: { body: { replicas: 3 } },
    setUpgrade: { body: { action: 'hold' } },
  }
}

const USERS = {
  reader: ['+@read', '~*'],
  viewer: ['+@all', '-@write', '-@admin', '~*', '&*'],
  tenant: ['+@all', '-@admin', '~shop:*', '%R~news:*'],
  none: [],
  default: ['+@all', '~*', '&*'],
}
const KEYS = ['shop:1', 'news:1', 'bank:1']

/** What the session, the group and the list say that the user may do. */
async function mayOf(api: ApiClient, key: string): Promise<Set<OperationId>> {
  const { getGroup, getList } = samplesFor(key)
  const answers = [await api.send('getGroup', getGroup), await api.send('getList', getList)]
  const { may } = await api.ask('getSession')
  return new Set([
    ...may.filter(id => !ROUTES[id].path.includes('{key}')),
    ...answers.flatMap(({ json }) => (json as { may?: OperationId[] }).may ?? []),
  ])
}

test('a console of a user with few rights causes no refusal', async () => {
  for (const [name, rules] of Object.entries(USERS)) await stage.setUser(name, ...rules)
  for (const key of KEYS) {
    await stage.redis('XADD', key, '1-0', 'a', 1)
    await stage.redis('XADD', key, 'JOB', 3_600_000, '*', 'data', 1, 'id', 'j')
    await stage.redis('XGROUP', 'CREATE', key, 'g', 0)
    await stage.redis('RPUSH', `${key}:list`, 'a')
  }
  for (const node of [1, 2, 3]) await stage.on(node, 'ACL', 'LOG', 'RESET')
  for (const user of ['reader', 'viewer', 'tenant']) {
    const api = stage.api(2, user)
    const samples = samplesFor('shop:1')
    for (const id of await mayOf(api, 'shop:1'))
      if (ROUTES[id].method === 'GET')
        assert.equal((await api.send(id, samples[id] as never)).status, 200, id)
    const { problems, findings, totals } = await api.ask('getOverview')
    assert.ok(problems === null && findings !== null && totals !== null)
  }
  for (const node of [1, 2, 3]) assert.deepEqual(await stage.on(node, 'ACL', 'LOG'), [])
  const { queues } = await stage
    .api(2, 'tenant')
    .ask('listQueues', { query: { type: 'stream', sort: 'name' } })
  assert.deepEqual(
    queues.map(({ key }) => key),
    ['news:1', 'shop:1'],
  )
})

test('every operation needs a login', async () => {
  const samples = samplesFor('shop:1')
  for (const id of OPERATION_IDS)
    assert.match(await stage.api(1, null).refusal(id, samples[id] as never), /^401 NOAUTH/, id)
})

for (const user of Object.keys(USERS))
  test(`what ${user} may do is what the server lets it do`, async () => {
    const api = stage.api(1, user)
    const onlyReads = user !== 'tenant' && user !== 'default'
    for (const key of user === 'tenant' ? KEYS : ['shop:1']) {
      const samples = samplesFor(key)
      const may = await mayOf(api, key)
      for (const id of OPERATION_IDS) {
        const { status, json } = await api.send(id, samples[id] as never)
        const what = `${id} of ${key}: ${status} ${JSON.stringify(json).slice(0, 200)}`
        assert.equal(status !== 403, may.has(id), what)
        assert.ok(status !== 500 && status !== 401, what)
        if (onlyReads && ROUTES[id].method !== 'GET') assert.equal(status, 403, what)
      }
      assert.equal(may.has('releaseEntries'), !onlyReads && key === 'shop:1')
      assert.equal(may.has('listEntries'), user !== 'none' && key !== 'bank:1')
      if (user === 'default') assert.equal(may.size, OPERATION_IDS.length)
    }
    for (const id of ['appendEntry', 'configureJobQueue'] as const)
      assert.equal((await api.ask('getSession')).may.includes(id), !onlyReads)
  })

test('refused-after-200: a worker without the right to read for its group gets 403, not an event', async () => {
  const refusal = await stage
    .api(1, 'reader')
    .refusal('consumeGroup', samplesFor('shop:1').consumeGroup)
  assert.match(refusal, /^403 NOPERM .*'xreadgroup'/)
})

test('a quota holds for the commands of a request', async () => {
  await stage.on(1, 'ACL', 'QUOTA', 'reader', 'commands', 1)
  const { status, headers } = await stage.api(1, 'reader').send('getOverview')
  assert.deepEqual([status, headers.has('retry-after')], [429, true])
})

const LOSSES = {
  'loses the right': ['SETUSER', 'leaver', '-@all'],
  'is deleted': ['DELUSER', 'leaver'],
}
for (const [how, change] of Object.entries(LOSSES))
  test(`event streams end when their user ${how}`, async () => {
    await stage.setUser('leaver', '+@read', '~*')
    const api = stage.api(await stage.besides('shop:1'), 'leaver')
    const events = await api.follow('watchCluster')
    const tail = await api.follow('tailStream', samplesFor('shop:1').tailStream)
    await until(() => events.of('overview').length > 0, 'an overview', WAIT_MS)
    assert.deepEqual([events.isOver, tail.isOver, events.of('topology')], [false, false, []])
    await stage.on(1, 'ACL', ...change)
    await until(() => events.isOver && tail.isOver, 'the end of both', WAIT_MS)
    assert.equal(events.of('failed').length, 1)
  })

test('the metrics name no key to a tenant that may run INFO', async () => {
  const key = 'of-another-tenant'
  await stage.redis('XADD', key, '*', 'a', 1)
  for (const [rules, isNamed] of [
    [['+info', '~shop:*'], false],
    [['+info', '(+@read ~shop:*)', '%W~*'], false],
    [['+info', '~shop:*', '%R~*'], true],
    [['+info'], true],
  ] as const) {
    await stage.setUser('scraper', ...rules)
    const port = stage.cluster.httpPort(await stage.leaderOf(key))
    const response = await fetch(`http://127.0.0.1:${port}/metrics`, {
      headers: { authorization: `Basic ${btoa('scraper:scraper')}` },
    })
    const text = await response.text()
    assert.deepEqual([response.status, text.includes(key)], [200, isNamed], rules.join(' '))
  }
})
