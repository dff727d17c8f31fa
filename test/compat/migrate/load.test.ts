// The client of a load against a real cluster with slots.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { limits } from '../../../src/base/limits.ts'
import type { Client } from '../../../src/client/client.ts'
import { inspectTarget, Load, LoadError, LoadRefused } from '../../../src/load/load.ts'
import { startCluster, type TestCluster } from '../../../src/testing/cluster.ts'
import { ask } from '../../integration/slotcast-process.ts'
import { until } from '../../support/until.ts'
import '../../support/node-exits.ts'

let cluster: TestCluster
let client: Client

before(async () => {
  cluster = await startCluster()
  client = await cluster.connect()
})
after(() => cluster.stop())

function addString(load: Load, key: string, value: string | Buffer, expiry = 0): void {
  load.beginKey(0, Buffer.from(key), 'string', expiry)
  load.word(Buffer.from(value))
  load.endKey()
}

/** The reply of the key's leader, which the client would take as a reason to try again. */
async function replyTo(...words: readonly string[]): Promise<string> {
  const replies = await Promise.all(
    cluster.nodes.map(({ port }) => ask(port, words).catch(() => '-MOVED')),
  )
  return replies.find(reply => !reply.startsWith('-MOVED')) ?? ''
}

async function keyCount(): Promise<number> {
  return (await inspectTarget(client)).keys
}

test('a flaw breaks the load, which then can only be aborted, and leaves nothing', async () => {
  const load = await Load.begin(client, { name: 'flawed' })
  for (let i = 0; i < 10; i += 1) addString(load, `k${i}`, 'v')
  await load.flush()
  assert.match(await replyTo('GET', 'k1'), /^-LOADING/)
  await assert.rejects(Load.begin(client, { name: 'other' }), /load 1 \(flawed\) is open/)
  await assert.rejects(client.command('SLOTCAST', 'MOVE-SLOTS', '0-9', 'n2'), /no slots move until/)
  load.write([{ database: 0, words: ['LPUSH', 'k1', 'x'] }])
  await assert.rejects(load.flush(), /load 1 is broken: key "k1": LPUSH failed: WRONGTYPE/)
  await until(async () => (await inspectTarget(client)).load?.flaw !== '', 'the map has it', 30_000)
  await assert.rejects(client.command('SLOTCAST', 'LOAD', 'END', 1), /can only be aborted/)
  await load.abort()
  assert.equal(await keyCount(), 0)
})

test('keys and writes arrive once, though a leader is killed and the tool starts again', async () => {
  const first = await Load.begin(client, { name: 'whole' })
  const mark = (offset: number) => ({ source: 's', replid: 'r', offset, database: 0 })
  const count = (load: Load, offset: number): void =>
    load.write([{ database: 0, words: ['INCR', `n${offset % 7}`] }], mark(offset))
  addString(first, 'large', Buffer.alloc(limits.valueBytesMax, 'x'))
  addString(first, 'lock', 'held', 1)
  await first.flush()
  const killed = cluster.killLeader('n1')
  for (let offset = 1; offset <= 7_000; offset += 1) {
    count(first, offset)
    if (first.isFull) await first.drain()
  }
  await killed
  first.beginKey(0, Buffer.from('half'), 'list', 0)
  for (let i = 0; i < 5_000; i += 1) first.word(Buffer.from('x'))

  const second = await Load.begin(client, { name: 'whole' })
  assert.ok(second.isResumed)
  await assert.rejects(first.flush(), /another process has taken over/)
  for (let offset = 1; offset <= 14_000; offset += 1) count(second, offset)
  await second.serveReads(true)
  assert.equal(await client.command('GET', 'lock'), 'held')
  assert.match(await replyTo('SET', 'lock', 'mine'), /^-READONLY/)
  await second.end()

  for (let i = 0; i < 7; i += 1) assert.equal(await client.command('GET', `n${i}`), '2000')
  assert.equal(await client.command('STRLEN', 'large'), limits.valueBytesMax)
  assert.equal(await client.command('EXISTS', 'half'), 0)
  assert.equal(await client.command('EXISTS', 'lock'), 0)
})

test('a target with keys refuses an exclusive load, and takes a shared one', async () => {
  await assert.rejects(Load.begin(client, { name: 'late' }), LoadRefused)
  // Without the check of the client, the shards refuse it themselves.
  await client.command('SLOTCAST', 'LOAD', 'BEGIN', 'by-hand')
  const isAborted = async () => (await inspectTarget(client)).load?.state === 'aborted'
  await until(isAborted, 'the load is aborted', 30_000)
  assert.match((await inspectTarget(client)).load?.flaw ?? '', /it is not empty/)

  const load = await Load.begin(client, { name: 'restore', isExclusive: false })
  for (const [key, ifExists] of [
    ['n0', 'keep'],
    ['n1', 'replace'],
  ] as const) {
    load.beginKey(0, Buffer.from(key), 'string', 0, ifExists)
    load.word(Buffer.from('old'))
    load.endKey()
  }
  await load.flush()
  assert.equal(await client.command('INCR', 'n0'), 2001)
  await load.abort()
  assert.equal(await client.command('GET', 'n1'), 'old')
  await assert.rejects(load.flush(), LoadError)
})

test('a load needs the right to all keys', async () => {
  await client.command('ACL', 'SETUSER', 'tenant', 'on', '>secret', '+@all', '~tenant:*')
  const tenant = await cluster.connect({ username: 'tenant', password: 'secret' })
  await assert.rejects(tenant.command('SLOTCAST', 'LOAD', 'BEGIN', 'x', 'SHARED'), /NOPERM/)
})
