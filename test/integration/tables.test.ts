// The tables of the nodes shrink again when clients and their names have gone (docs/internals/tables.md).

import assert from 'node:assert/strict'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../src/client/index.ts'
import { LocalCluster, PATIENT } from '../chaos/cluster.ts'
import { Connection, Refused } from '../chaos/connection.ts'
import { eventually } from '../support/until.ts'

const CLIENTS = 24
/** Tables that differ by less are taken as equal, since timers and open calls vary. */
const GROWTH_MIN = CLIENTS / 2
/** Tables that keep their latest entries up to a bound, or for a time that the test does not wait, by who fills them. */
const CACHES = [
  /ShardReports\.view/,
  /Hash\.close/,
  /TouchedKeys/,
  /Locator/,
  /RunningWorkers/,
  /Timelines/,
]

/** A shard may take up the jumps of the last two censuses while a job runs, and its result must outlast them. */
const REMEMBER_MS = 5 * 60 * 60_000

type Census = Record<string, number>

/** The counts of all nodes. Afterwards their clocks are two hours ahead. */
async function census(cluster: LocalCluster): Promise<Census> {
  const sums: Census = {}
  for (const node of cluster.nodes) node.signal('SIGUSR2')
  for (const { pid } of cluster.nodes) {
    const path = join(tmpdir(), `slotcast-tables-${pid}.json`)
    await eventually(() => existsSync(path))
    for (const [place, count] of Object.entries<number>(JSON.parse(readFileSync(path, 'utf8'))))
      sums[place] = (sums[place] ?? 0) + count
    rmSync(path)
  }
  return sums
}

/** A Redis client with a user of its own leaves with a watch, tracked keys, subscriptions and a blocked command. */
async function visitByResp(cluster: LocalCluster, name: string): Promise<void> {
  const port = cluster.respPort(await cluster.leaderOf(name))
  const [admin, reader, subscriber] = await Promise.all([1, 2, 3].map(() => Connection.open(port)))
  const ask = async (connection: Connection, line: string): Promise<void> => {
    const reply = await connection.ask(line.split(' '))
    assert.ok(!(reply instanceof Refused), `${line}: ${JSON.stringify(reply)}`)
  }
  await ask(admin, `ACL SETUSER ${name} on >secret ~* &* +@all`)
  await ask(subscriber, `SUBSCRIBE ${name}`)
  await ask(subscriber, `PSUBSCRIBE ${name}*`)
  for (const line of [
    `AUTH ${name} secret`,
    `CLIENT SETNAME ${name}`,
    'CLIENT TRACKING on',
    `GET ${name}`,
    `SET {${name}}expiring 1 PX 60000`,
    `HSET {${name}}hash ${name} 1`,
    `HPEXPIRE {${name}}hash 60000 FIELDS 1 ${name}`,
    `XADD {${name}}log IDMP ${name} 1 * f v`,
    `XGROUP CREATE {${name}}log ${name} 0`,
    `XREADGROUP GROUP ${name} ${name} STREAMS {${name}}log >`,
    `DEL {${name}}log`,
    `WATCH {${name}}watched`,
  ])
    await ask(reader, line)
  const blocked = reader.ask(['BLPOP', name, '0']).catch(() => {})
  await ask(admin, `GET ${name}`)
  for (const connection of [reader, subscriber]) connection.close()
  await blocked
  await ask(admin, `ACL DELUSER ${name}`)
  admin.close()
}

/** A library runs jobs in a lasting queue and in one of its own, which it shows over HTTP and then deletes. */
async function visitByGrpc(cluster: LocalCluster, name: string, number: number): Promise<void> {
  const node = 1 + (number % cluster.nodes.length)
  await using cleanUp = new AsyncDisposableStack()
  const client = await connect({ seeds: [cluster.grpcAddress(node)], connectMs: 30_000 })
  cleanUp.defer(() => client.close())
  client.subscribe({ channels: [name], patterns: [`${name}*`], sharded: [name] })
  const own = client.queue(`queue-${name}`, number % 2 === 0 ? { partitions: 2 } : {})
  for (const queue of [client.queue('lasting', { rememberIdsMs: REMEMBER_MS }), own]) {
    const worker = queue.work(({ data }) => data, { leaseMs: 30_000 })
    assert.equal(await queue.run(1, { id: name, order: name }), 1)
    await worker.close()
  }
  await own.add(2, { delayMs: 600_000 })
  for (const path of ['/metrics', '/v1/queues', `/v1/history?key=queue-${name}`])
    await (await fetch(`http://127.0.0.1:${cluster.httpPort(node)}${path}`)).text()
  await own.delete()
}

test('no table of a node keeps growing while clients, users, workers and queues come and go', async () => {
  const flags = ['--import', join(import.meta.dirname, 'table-census.ts')]
  await LocalCluster.run({ flags, settings: PATIENT }, async cluster => {
    await cluster.awaitHome()
    const visit = async (from: number, count: number): Promise<void> => {
      for (let number = from; number < from + count; number += 1)
        await Promise.all([
          visitByResp(cluster, `resp-${number}`),
          visitByGrpc(cluster, `grpc-${number}`, number),
        ])
    }
    await visit(0, 6)
    await census(cluster)
    await sleep(1_000)
    const before = await census(cluster)
    await visit(100, CLIENTS)
    let grown: string[] = []
    const deadline = performance.now() + 60_000
    do {
      await sleep(1_000)
      grown = Object.entries(await census(cluster))
        .filter(([place, count]) => count - (before[place] ?? 0) >= GROWTH_MIN)
        .filter(([place]) => !CACHES.some(cache => cache.test(place)))
        .map(([place, count]) => `from ${before[place] ?? 0} to ${count} ${place}`)
    } while (grown.length > 0 && performance.now() < deadline)
    assert.deepEqual(grown, [])
  })
})
