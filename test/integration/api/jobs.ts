// Jobs, through a node that does not lead their queue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../../support/until.ts'
import { idsIn, stage } from './stage.ts'

const redis = (line: string) => stage.redis(...line.split(' '))

test('a job is added, dies, is retried, awaited and removed', async () => {
  const api = await stage.apiBesides('pdf')
  const params = { key: 'pdf' }
  const job = { params: { ...params, job: 'a/é' } }
  const take = async () => idsIn(await redis('XREADGROUP GROUP workers w STREAMS pdf >'))[0]
  const data = `[12345678901234567890, "${'x'.repeat(3000)}"]`
  await api.ask('configureJobQueue', { params, body: { maxDeliveries: 3 } })
  const first = { id: 'a/é', data, keepResult: true }
  const every = { name: 'daily', rule: '86400000' }
  const jobs = [first, first, { data: '1', keepResult: true }, { data: '2', every }]
  const added = await api.ask('addJobs', { params, body: { jobs } })
  assert.deepEqual(
    added.jobs.map(({ duplicate, error }) => error ?? duplicate),
    [false, true, 'ERR the option keep_result of a job needs the option id', false],
  )
  assert.equal((await api.ask('waitForJob', { ...job, query: { timeoutMs: 1 } })).state, 'waiting')
  await redis(`XNACK pdf workers FATAL IDS 1 ${await take()} REASON broken`)
  const [dead] = (await api.ask('listJobs', { params, query: { state: 'dead' } })).jobs
  assert.deepEqual([dead?.id, dead?.error, dead?.truncated], ['a/é', 'broken', true])
  const byEntry = { params: { ...params, job: `${dead?.entry}` }, query: { by: 'entry' } } as const
  assert.equal((await api.ask('getJob', byEntry)).data, data)
  assert.deepEqual(await api.ask('retryJob', job), { retried: true })
  const waited = api.ask('waitForJob', job)
  await redis(`XACK pdf workers RESULTS ${await take()} VALUE 42`)
  const { state, result } = await waited
  assert.deepEqual([state, result], ['done', '42'])
  const { counts } = await api.ask('getJobQueue', { params })
  assert.deepEqual(counts, { delayed: 0, waiting: 0, running: 0, done: 1, dead: 0, schedules: 1 })
  assert.deepEqual(await api.ask('removeJob', job), { removed: true })
  assert.match(await api.refusal('getJob', job), /^404 /)
  const later = { id: 'b', data: '1', delayMs: 3_600_000 }
  const again = [later, { ...later, unique: 'unfinished' as const }, { ...later, replace: true }]
  const outcomes = (await api.ask('addJobs', { params, body: { jobs: again } })).jobs
  assert.deepEqual(
    outcomes.map(({ duplicate, replaced }) => `${duplicate} ${replaced}`),
    ['false false', 'true false', 'false true'],
  )
  await api.ask('addJobs', { params, body: { jobs: [{ ...later, id: 'c' }] } })
  assert.deepEqual(await redis('KEYS {pdf}:id:*'), [])
  await api.ask('shortenJobIds', { params, body: { rememberMs: 60_000 } })
  assert.ok(Number(await redis('PTTL {pdf}:id:c')) <= 3_660_000)
  for (const name of ['b', 'c']) await api.ask('removeJob', { params: { ...params, job: name } })
  assert.match(
    await api.refusal('addJobs', { params, body: { jobs: [{ data: '{' }] } }),
    /^400 jobs.0.data: expected JSON/,
  )
  assert.match(
    await api.refusal('getJob', { params: { ...params, job: { base64: '/w==' } } }),
    /^400 .*UTF-8/,
  )
})

test('a tenant has its own ids and limits, whatever its name is', async () => {
  const api = await stage.apiBesides('sms')
  const [params, tenant] = [{ key: 'sms' }, '../<b>é&=?\n@1']
  const job = { params: { ...params, job: 'a' }, query: { tenant } }
  const take = async () => idsIn(await redis('XREADGROUP GROUP workers w STREAMS sms >')).length
  const tenants = { concurrency: 1, rate: { count: 100, perMs: 1_000 } }
  await api.ask('configureTenant', { params, body: { tenant, paused: true } })
  await api.ask('configureJobQueue', { params, body: { tenants, maxRunning: 7 } })
  assert.partialDeepStrictEqual((await api.ask('getJobQueue', { params })).settings, {
    maxRunning: 7,
    tenants: { ...tenants, weight: 1, paused: false },
  })
  const jobs = [
    { id: 'a', tenant, data: '1' },
    { id: 'a', tenant: 'other', data: '2' },
    { id: 'b', tenant: 'other', data: '3' },
    { id: 'c', tenant, data: '4', delayMs: 3_600_000 },
  ]
  await api.ask('addJobs', { params, body: { jobs } })
  assert.equal(await take(), 1)
  assert.partialDeepStrictEqual(await api.ask('getJob', job), { tenant, data: '1' })
  const waited = await api.ask('waitForJob', { ...job, query: { tenant, timeoutMs: 1 } })
  assert.equal(waited.state, 'waiting')
  assert.match(await api.refusal('getJob', { params: job.params }), /^404 /)
  const later = { ...job, params: { ...params, job: 'c' } }
  assert.deepEqual(await api.ask('retryJob', later), { retried: true })
  assert.deepEqual(await api.ask('removeJob', job), { removed: true })
  await api.ask('configureTenant', { params, body: { tenant, reset: true } })
  assert.equal(await take(), 1)
  for (const [body, why] of [
    [{ tenant }, /^400 .*no setting/],
    [{ tenant, weight: 0 }, /^400 .*weight of a tenant .* from 1 to 1000/],
    [{ tenant: 'é'.repeat(33), weight: 2 }, /^400 .*at most 64 bytes/],
    [{ tenant: '\ud800', weight: 2 }, /^400 .*UTF-8/],
  ] as const)
    assert.match(await api.refusal('configureTenant', { params, body }), why)
})

test("a tenant's jobs are found, counted, retried and removed by a filter", async () => {
  const api = await stage.apiBesides('fax')
  const [params, tenant] = [{ key: 'fax' }, 'é&<b>']
  await api.ask('configureTenant', { params, body: { tenant: 'idle', pausedForMs: 3_600_000 } })
  const jobs = ['a1', 'a2', 'b1'].map(id => ({ id, tenant, data: '1' }))
  await api.ask('addJobs', { params, body: { jobs: [...jobs, { id: 'a3', data: '1' }] } })
  for (const id of idsIn(await redis('XREADGROUP GROUP workers w STREAMS fax >')))
    await redis(`XNACK fax workers FATAL IDS 1 ${id} REASON busy`)
  const filter = { tenant, idPrefix: 'a', errorContains: 'us' }
  const found = await api.ask('listJobs', { params, query: { state: 'dead', ...filter } })
  assert.deepEqual(
    found.jobs.map(({ id }) => id),
    ['a1', 'a2'],
  )
  assert.deepEqual(
    await api.ask('retryMatchingJobs', { params, body: { state: 'dead', filter } }),
    { retried: 2, next: null },
  )
  assert.deepEqual(
    await api.ask('removeMatchingJobs', {
      params,
      body: { state: 'dead', filter: { tenant: '' } },
    }),
    { removed: 1, next: null },
  )
  const node = stage.cluster.node(await stage.besides('fax'))
  const audited = /"audit":true.*"XJOB","RETRY","fax","IF","dead".*"outcome":"2 jobs"/
  await eventually(async () => audited.test(node.log))
  const first = await api.ask('listTenants', { params, query: { count: 1 } })
  assert.partialDeepStrictEqual(first.tenants, [
    { name: 'idle', oldestWaitMs: null, settings: { paused: true, rate: null } },
  ])
  assert.partialDeepStrictEqual(
    await api.ask('listTenants', { params, query: { after: first.next ?? '' } }),
    { tenants: [{ name: tenant, waiting: 2, running: 0, dead: 1 }], next: null, incomplete: false },
  )
  assert.match(
    await api.refusal('retryMatchingJobs', { params, body: { state: 'done', filter } }),
    /^400 .*only dead and delayed/,
  )
  for (const [id, query, body, why] of [
    ['retryDeadJobs', { tenant: 'idle' }, {}, /^400 .*no tenant in its query/],
    ['deleteJobQueue', { tenant: 'idle' }, undefined, /^400 .*no tenant in its query/],
    ['removeMatchingJobs', { idPrefix: 'z' }, { state: 'dead', filter: {} }, /^400 .*no idPrefix/],
    ['removeMatchingJobs', {}, { state: 'dead', filter: { idPrefix: '' } }, /^400 .*idPrefix/],
  ] as const)
    assert.match(await api.refusal(id, { params, query, body } as never), why)
  assert.equal((await api.ask('getJobQueue', { params })).counts.dead, 1)
})

test("an operator's settings outlast the defaults of a worker, until a reset", async () => {
  const api = await stage.apiBesides('pdf')
  const params = { key: 'pdf', group: 'workers' }
  for (const [body, expected] of [
    [{ leaseMs: 7_000 }, [7_000, 3]],
    [{ reset: true }, [30_000, 5]],
  ] as const) {
    await api.ask('setGroupSettings', { params, body })
    await redis('XGROUP CFGSET pdf workers DEFAULTS LEASE 30000 MAXDELIVERIES 5')
    const { settings } = await api.ask('getJobQueue', { params })
    assert.deepEqual([settings?.leaseMs, settings?.maxDeliveries], expected)
  }
})

test("a further group's dead jobs are counted, listed newest first with their failure, and retried", async () => {
  const api = await stage.apiBesides('tax')
  const [params, group] = [{ key: 'tax' }, 'audit']
  const failure = { type: 'E', message: 'm', stack: 'at f', causes: [], truncated: false }
  await api.ask('configureJobQueue', { params, body: { groups: [group] } })
  await api.ask('addJobs', {
    params,
    body: { jobs: ['a', 'b', 'c'].map(id => ({ id, data: '1' })) },
  })
  for (const id of idsIn(await redis('XREADGROUP GROUP audit w STREAMS tax >')))
    await stage.redis(
      ...`XNACK tax audit FATAL IDS 1 ${id} REASON bad FAILURE`.split(' '),
      JSON.stringify(failure),
    )
  assert.deepEqual((await api.ask('getJobQueue', { params })).deadOfGroups, { audit: 3 })
  const query = { state: 'dead', group, newestFirst: true, count: 2 } as const
  const { jobs, next } = await api.ask('listJobs', { params, query })
  const story = { group, failure, attempts: [{ worker: 'w', reason: 'bad' }] }
  assert.partialDeepStrictEqual(jobs, [
    { id: 'c', ...story },
    { id: 'b', ...story },
  ])
  const rest = await api.ask('listJobs', { params, query: { ...query, after: `${next}` } })
  assert.deepEqual(
    rest.jobs.map(({ id }) => id),
    ['a'],
  )
  const job = { params: { ...params, job: 'a' }, query: { group } }
  assert.equal((await api.ask('getJob', job)).state, 'dead')
  assert.deepEqual(await api.ask('removeJob', job), { removed: true })
  await assert.rejects(api.ask('retryDeadJobs', { params, query: { group: 'nope' }, body: {} }))
  assert.deepEqual(await api.ask('retryDeadJobs', { params, query: { group }, body: {} }), {
    retried: 2,
    next: null,
  })
  assert.equal((await api.ask('getJobQueue', { params })).counts.waiting, 3)
})

test('a signal reaches a delayed job before its wait', async () => {
  const api = await stage.apiBesides('approvals')
  const params = { key: 'approvals', job: 'a/é' }
  const jobs = [{ id: params.job, data: '1', delayMs: 3_600_000 }]
  await api.ask('addJobs', { params: { key: params.key }, body: { jobs } })
  const body = { name: 'ok', value: '12345678901234567890' }
  assert.deepEqual(await api.ask('signalJob', { params, body }), { outcome: 'accepted' })
  const { cells, waitsFor } = await api.ask('getJob', { params })
  assert.deepEqual([waitsFor, cells.map(({ value }) => value)], [null, [body.value]])
  await api.ask('deleteJobQueue', { params: { key: params.key } })
})
