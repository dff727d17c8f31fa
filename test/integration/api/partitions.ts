// A partitioned queue, by its name. All its partitions have entries with the same IDs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { partitionKeysOf } from '../../../src/base/partitions.ts'
import { idsIn, named, stage } from './stage.ts'

const api = stage.api(1)
const params = { key: 'büro', group: 'workers' }
const NAME = Buffer.from(params.key).toString('latin1')
const KEYS = partitionKeysOf(NAME, 3)

/** Runs a command for each partition, whose key stands for `K`. */
const inEach = (line: string) =>
  Promise.all(
    KEYS.map(key => stage.redis(...line.split(' ').map(word => (word === 'K' ? key : word)))),
  )
const setting = async (group: string, name: string) =>
  (await inEach(`XINFO SETTINGS K ${group}`)).map(reply => named(reply)[name])

async function paged(id: 'listPending' | 'listDeadLetters'): Promise<string[]> {
  const ids: string[] = []
  for (let after: string | undefined; ;) {
    const { entries, next } = await api.ask(id, { params, query: { count: 2, after } })
    for (const entry of entries) ids.push('entryId' in entry ? entry.entryId : entry.id)
    if (next === null) return ids
    after = next
  }
}

test('a partitioned queue has one list of consumers, pending entries and dead letters', async () => {
  const body = { partitions: 3, groups: ['search'], retentionMs: 3_600_000, leaseMs: 3_600_000 }
  await api.ask('configureJobQueue', { params, body })
  for (const id of ['9-0', '10-0']) await inEach(`XADD K ${id} data 1`)
  await inEach('XREADGROUP GROUP workers w STREAMS K >')
  const { counts, partitions, settings } = await api.ask('getJobQueue', { params })
  assert.deepEqual(
    [counts.running, partitions.map(each => each.counts?.running), settings?.groups],
    [6, [2, 2, 2], ['search']],
  )
  const stream = await api.ask('getStream', { params })
  assert.deepEqual([stream.length, stream.settings?.maxAgeMs], [6, body.retentionMs])
  assert.deepEqual(await paged('listPending'), '9-0@0 9-0@1 9-0@2 10-0@0 10-0@1 10-0@2'.split(' '))
  await api.ask('claimEntries', { params, body: { consumer: 'v', ids: ['9-0@1', '10-0@2'] } })
  const { consumerList } = await api.ask('getGroup', { params })
  assert.deepEqual(
    consumerList?.map(({ name, pending }) => `${name} ${pending}`),
    ['w 4', 'v 2'],
  )
  assert.match(
    await api.refusal('deleteConsumer', { params: { ...params, consumer: 'v' } }),
    /^409 v has 2 entries/,
  )
  const entry = await api.ask('getEntry', { params: { ...params, id: '9-0@1' } })
  assert.equal(entry.groups?.find(({ group }) => group === 'workers')?.consumer, 'v')
  assert.deepEqual(await api.ask('ackEntries', { params, body: ['9-0@1'] }), { acknowledged: 1 })

  const ids = ['9-0@0', '10-0@1', '9-0@2', '10-0@2']
  assert.equal(
    (await api.ask('deadLetterEntries', { params, body: { ids } })).text,
    'Rejected 4 entries.',
  )
  assert.deepEqual([await paged('listDeadLetters'), await paged('listPending')], [ids, ['10-0@0']])
  assert.equal((await api.ask('redriveDeadLetters', { params, body: { count: 2 } })).done, 2)
  assert.deepEqual(await paged('listDeadLetters'), ids.slice(2))
  const [dead] = (await api.ask('listJobs', { params, query: { state: 'dead' } })).jobs
  const job = { params: { ...params, job: `${dead?.entry}` }, query: { by: 'entry' } } as const
  assert.deepEqual(await api.ask('retryJob', job), { retried: true })
  assert.equal((await api.ask('redriveDeadLetters', { params })).done, 1)
})

test('what does not fit partitions says what to do, and changes nothing', async () => {
  await stage.setUser('lists', '+del', '+llen', '~*')
  await stage.setUser('old', '+@all', '-xjob', '~*')
  const query = { forward: true }
  const rate = { count: 1, perMs: 1_000 }
  for (const [refusal, expected] of [
    [api.refusal('appendEntry', { params, query, body: { a: 1 } }), /^409 büro .*POST .*jobs$/],
    [api.refusal('tailStream', { params, query }), /^409 .*one partition/],
    [
      api.refusal('consumeGroup', { params, query: { ...query, consumer: 'c' } }),
      /^409 .*one partition/,
    ],
    [api.refusal('listEntries', { params }), /^409 .*one partition/],
    [api.refusal('trimStream', { params, body: { maxLength: 0 } }), /^409 .*retentionMs/],
    [api.refusal('getList', { params }), /^409 .*as a whole/],
    [api.refusal('deleteList', { params }), /^409 .*as a whole/],
    [stage.api(1, 'lists').refusal('deleteList', { params }), /^409 .*as a whole/],
    [stage.api(1, 'old').refusal('deleteStream', { params }), /^409 .*xjob\|partitions/],
    [api.refusal('ackEntries', { params, query, body: ['10-0'] }), /^409 .*such as 10-0@0/],
    [api.refusal('ackEntries', { params, body: ['10-0@0', '1-0@3'] }), /^409 .*0 to 2/],
    [api.refusal('ackEntries', { params, body: ['10-0@0', 'x@1'] }), /^400 /],
    [api.refusal('deleteEntry', { params: { key: 'plain', id: '1-0@0' } }), /^409 .*no partitions/],
    [api.refusal('setGroupSettings', { params, body: { rate, pauseMs: -1 } }), /^409 .*no shard/],
    [api.refusal('setGroupSettings', { params, body: { reset: true } }), /^409 .*order/],
    [api.refusal('configureJobQueue', { params, body: { rate } }), /^400 .*rate/],
    [api.refusal('configureJobQueue', { params, body: { partitions: 4 } }), /^400 .*3 partitions/],
    [api.refusal('listPending', { params: { ...params, group: 'none' } }), /^404 /],
  ] as const)
    assert.match(await refusal, expected)
  assert.deepEqual(await paged('listPending'), ['10-0@0'])
  assert.deepEqual(await setting('workers', 'paused'), [0, 0, 0])
})

test('pause, seek and deletion cover all partitions', async () => {
  for (const group of ['workers', 'search']) {
    await api.ask('setGroupSettings', { params: { ...params, group }, body: { pauseMs: -1 } })
    assert.deepEqual(await setting(group, 'paused'), [1, 1, 1])
  }
  const replay = { params: { ...params, group: 'replay' } }
  const read = async () =>
    (await inEach('XREADGROUP GROUP replay c COUNT 1 STREAMS K >')).flatMap(idsIn)
  await api.ask('setPosition', { ...replay, body: { time: 10 } })
  assert.deepEqual(await read(), ['10-0', '10-0', '10-0'])
  await api.ask('setPosition', { ...replay, body: { id: '0' } })
  assert.deepEqual(await read(), ['9-0', '9-0', '9-0'])
  assert.deepEqual(await api.ask('deleteGroup', replay), { deleted: 1 })
  assert.match(await api.refusal('listPending', replay), /^404 /)

  await stage.redis('DEL', `${KEYS[1]}`)
  assert.deepEqual(await paged('listPending'), ['10-0@0'])
  const jobs = [...'abcdefgh'].map(id => ({ id, data: '1' }))
  await api.ask('addJobs', { params, body: { jobs } })
  assert.deepEqual(
    await setting('workers', 'paused'),
    [1, 1, 1],
    'also the one that was made again',
  )
  assert.deepEqual(await api.ask('deleteStream', { params }), { deleted: 1 })
  for (const node of [1, 2, 3]) assert.deepEqual(await stage.on(node, 'KEYS', `${NAME}*`), [])
  assert.deepEqual(await api.ask('deleteJobQueue', { params }), { deleted: 0 })
})
