// The TypeScript client on real nodes: typed methods, producers that begin anew, waits that are given up.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import {
  AbortedError,
  type Client,
  connect,
  DeadlineError,
  FencedError,
  InDoubtError,
  QueueFullError,
  type ReplyError,
  UsageError,
} from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'

let seeds: string[] = []
let client: Client
let release: () => void = () => {}
let scenario: Promise<void>

before(async () => {
  await new Promise<void>((resolve, reject) => {
    scenario = LocalCluster.run({}, async cluster => {
      seeds = cluster.nodes.map(({ number }) => cluster.grpcAddress(number))
      client = await connect({ seeds })
      resolve()
      await new Promise<void>(done => {
        release = done
      })
    })
    scenario.catch(reject)
  })
})

after(async () => {
  await client.close()
  release()
  await scenario
})

const keys = Array.from({ length: 20 }, (_, i) => `key-${i}`)

test('typed methods reach every node', async () => {
  for (const key of keys) assert.equal(await client.strings.set(key, `ä ${key}`), true)
  const values = await Promise.all(keys.map(key => client.strings.get(key)))
  assert.deepEqual(
    values.map(String),
    keys.map(key => `ä ${key}`),
  )
  assert.equal(await client.keys.exists(keys), 20)
  assert.equal(await client.keys.delete([...keys, 'none']), 20)
  assert.equal(await client.lists.push('l', 'right', ['a', 'b', 'c']), 3)
  assert.equal(String(await client.lists.pop('l', 'left')), 'a')
  assert.deepEqual((await client.lists.range('l')).map(String), ['b', 'c'])
  assert.equal(await client.sets.add('s', ['x', 'y']), 2)
  assert.equal(await client.sets.has('s', 'x'), true)
  const { sortedSets } = client
  const scored = (name: string, score: number) => ({ member: Buffer.from(name), score })
  assert.equal(
    await sortedSets.add('z', [
      ['a', 0.1],
      ['b', 2],
      ['c', Infinity],
      ['d', 4],
    ]),
    4,
  )
  assert.equal(await sortedSets.increment('z', 'a', 0.2), 0.1 + 0.2)
  assert.equal(await sortedSets.remove('z', ['d', 'none']), 1)
  assert.deepEqual([await sortedSets.score('z', 'b'), await sortedSets.score('z', 'd')], [2, null])
  assert.equal(await sortedSets.count('z', { max: 2 }), 2)
  assert.deepEqual(await sortedSets.range('z', { min: 1, limit: 1 }), [scored('b', 2)])
  assert.deepEqual(await sortedSets.waitPop('z', 'highest', 0), scored('c', Infinity))
  assert.deepEqual(await sortedSets.pop('z', 'lowest', 9), [scored('a', 0.1 + 0.2), scored('b', 2)])
  assert.equal(await sortedSets.waitPop('z', 'lowest', 1), null)
  assert.equal(await client.hashes.set('h', { größe: 'ä', n: 1, old: '' }), 3)
  assert.equal(await client.hashes.increment('h', 'n', 2), 3)
  assert.equal(await client.hashes.remove('h', ['old', 'none']), 1)
  assert.equal(await client.hashes.get('h', 'old'), null)
  assert.equal(await client.hashes.size('h'), 2)
  assert.equal([...(await client.hashes.getAll('h'))].join(' '), 'größe,ä n,3')
  assert.equal(await client.strings.increment('n', -3), -3)
  assert.equal(await client.keys.type('s'), 'set')
  const id = await client.streams.append('st', { item: 'book', größe: 1 })
  const [entry] = await client.streams.range('st')
  assert.equal(entry?.id, id)
  assert.deepEqual(entry?.toObject(), { item: 'book', größe: '1' })
  assert.equal(await client.groups.create('st', 'g'), true)
  assert.equal(await client.groups.create('st', 'g'), false)
  assert.equal((await client.groups.read('st', 'g', 'c')).length, 1)
  assert.equal((await client.groups.pending('st', 'g'))[0]?.deliveries, 1)
  assert.equal((await client.groups.claim('st', 'g', 'd', 0)).length, 1)
  assert.equal(await client.groups.ack('st', 'g', [id]), 1)
  assert.equal(await client.command('PING'), 'PONG')
  await assert.rejects(
    client.sets.add('st', ['x']),
    (error: ReplyError) => error.code === 'WRONGTYPE',
  )
})

test('a producer that is killed and begins anew with its id never duplicates', async () => {
  const items = Array.from({ length: 500 }, (_, i) => `item-${i}`)
  const append = (producer: Client, item: string) =>
    producer.streams.append('outbox', { item }, { dedupe: item })
  const first = await connect({ seeds, producer: { id: 'importer', epoch: 1 } })
  let known = 0
  const count = (): void => {
    known += 1
  }
  const lost = items.map(item => append(first, item).then(() => count()))
  for (const each of lost) each.catch(() => {})
  while (known < 100) await new Promise(resolve => setImmediate(resolve))
  // As a kill: what was sent is not heard of again.
  await first.close({ flushMs: 0 })
  const results = await Promise.allSettled(lost)
  const unknown = results.findIndex(({ status }) => status === 'rejected')
  assert.ok(unknown >= 0, 'something was on its way')

  // It knows what was acknowledged, and begins a little before.
  const second = await connect({ seeds, producer: { id: 'importer', epoch: 2 } })
  const from = Math.max(0, unknown - 20)
  await Promise.all(items.slice(from).map(item => append(second, item)))
  const there = (await second.streams.range('outbox')).map(entry => entry.get('item'))
  assert.equal(there.length, items.length)
  assert.deepEqual(new Set(there), new Set(items))

  // The earlier life is fenced off, if it lives on after all.
  const ghost = await connect({ seeds, producer: { id: 'importer', epoch: 1 } })
  await assert.rejects(ghost.streams.append('outbox', { item: 'late' }), FencedError)
  await Promise.all([second, ghost].map(each => each.close()))
})

test('stolen-marks: users whose producers have the same id and epoch lose no writes to each other', async () => {
  const names = ['billing', 'eve']
  const producers = await Promise.all(
    names.map(async username => {
      await client.command('ACL', 'SETUSER', username, 'on', '>s', '~shared*', '+@all')
      return connect({ seeds, username, password: 's', producer: { id: 'shared', epoch: 1 } })
    }),
  )
  for (const [i, producer] of producers.entries())
    for (let item = 0; item < 20; item += 1)
      await producer.streams.append(`shared-${item % 4}`, { item: `${names[i]} ${item}` })
  const found = await Promise.all(
    [0, 1, 2, 3].map(async i => (await client.streams.range(`shared-${i}`)).length),
  )
  await Promise.all(producers.map(each => each.close()))
  assert.deepEqual(found, [10, 10, 10, 10])
})

test('a wait that is given up takes nothing', async () => {
  const stop = new AbortController()
  const wait = client.lists.waitPop('empty', 'left', 0, { signal: stop.signal })
  const settled = assert.rejects(
    wait,
    error => error instanceof AbortedError || error instanceof InDoubtError,
  )
  await new Promise(resolve => setTimeout(resolve, 200))
  stop.abort()
  await settled
  await new Promise(resolve => setTimeout(resolve, 200))
  await client.lists.push('empty', 'right', ['x'])
  assert.equal(await client.lists.length('empty'), 1)
  assert.equal(String(await client.lists.waitPop('empty', 'left', 1_000)), 'x')
  assert.equal(await client.lists.waitPop('empty', 'left', 50), null)
})

test('bounds and mistakes are typed errors', async () => {
  const small = await connect({ seeds, maxQueued: 10 })
  const calls = Array.from({ length: 11 }, () => small.strings.increment('bounded'))
  await assert.rejects(calls[10] as Promise<number>, QueueFullError)
  await Promise.all(calls.slice(0, 10))
  await small.close()
  assert.throws(() => client.streams.append('s', { a: 1 }, { dedupe: 'x' }), UsageError)
  await assert.rejects(connect({ seeds: ['127.0.0.1:1'], deadlineMs: 300 }), DeadlineError)
})

test('a tail that is ready gets what is appended before its loop begins', async () => {
  const streams = Array.from({ length: 50 }, (_, n) => `{tail}:${n}`)
  await client.streams.append('{tail}:49', { age: 'old' })
  const reader = client.tail({ streams, signal: AbortSignal.timeout(60_000) })
  await reader.ready
  const id = await client.streams.append('{tail}:49', { age: 'new' })
  assert.equal((await reader.next()).value?.entry.id, id)
  await reader.return()
})

test('every reader of a tail sees every entry', async () => {
  const stop = new AbortController()
  const streams = keys.slice(0, 6)
  const seen = [0, 1].map(async () => {
    const found: string[] = []
    for await (const { entry } of client.tail({ streams, from: '0', signal: stop.signal })) {
      found.push(entry.get('n') ?? '')
      if (found.length === 60) break
    }
    return found.map(Number).sort((a, b) => a - b)
  })
  for (let i = 0; i < 60; i += 1) await client.streams.append(streams[i % 6] as string, { n: i })
  for (const found of await Promise.all(seen))
    assert.deepEqual(
      found,
      Array.from({ length: 60 }, (_, i) => i),
    )
  stop.abort()
})
