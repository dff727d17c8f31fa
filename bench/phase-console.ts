// What the console costs with 100,000 streams and 10,000 groups: the time of its first page, and the CPU time of a node.

import assert from 'node:assert/strict'
import { Cluster as RedisCluster } from 'ioredis'
import { LocalCluster } from '../test/chaos/cluster.ts'
import type { Context } from './bench-context.ts'
import { AS_STARTED } from './cluster.ts'
import { cpuMs, pause } from './processes.ts'
import { makeRow, most } from './report.ts'

const STREAMS = 100_000
/** Every tenth stream has a group. Half of the groups have a worker that holds an entry, and the others have none. */
const GROUP_EVERY = 10
const SHARDS = 16
const WRITERS = 200
const VISIBLE_ROWS = 50
const POLL_MS = 2_000
/** Time until the groups are stuck and the collector has done its work. */
const SETTLE_MS = 45_000
const SORTS = ['name', 'length', 'rate', 'bytes', 'lag']

const keyOf = (i: number): string => `shop:orders:${i}`

async function fill(port: number): Promise<void> {
  const redis = new RedisCluster([{ host: '127.0.0.1', port }])
  const write = async (first: number): Promise<void> => {
    for (let i = first; i < STREAMS; i += WRITERS) {
      await redis.xadd(keyOf(i), '*', 'item', i)
      if (i % GROUP_EVERY !== 0) continue
      await redis.xgroup('CREATE', keyOf(i), 'billing', '0')
      if (i % (2 * GROUP_EVERY) === 0)
        await redis.xreadgroup('GROUP', 'billing', 'worker', 'STREAMS', keyOf(i), '>')
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, (_, i) => write(i))).finally(() =>
    redis.disconnect(),
  )
}

async function get(url: string): Promise<string> {
  const response = await fetch(url)
  const body = await response.text()
  assert.ok(response.ok && !/"missing":\["/.test(body), `${url}: ${body.slice(0, 200)}`)
  return body
}

/** Milliseconds until all `paths` are answered. */
async function timeOf(base: string, ...paths: readonly string[]): Promise<number> {
  const begun = performance.now()
  await Promise.all(paths.map(path => get(base + path)))
  return performance.now() - begun
}

/** Asks what an open console asks, until `signal`. */
async function view(base: string, signal: AbortSignal): Promise<void> {
  const { body } = await fetch(`${base}/v1/events`, { signal })
  const events = body?.pipeTo(new WritableStream()).catch(error => assert.ok(signal.aborted, error))
  const rows = Array.from({ length: VISIBLE_ROWS }, (_, i) => `key=${keyOf(i)}`).join('&')
  while (!signal.aborted) {
    await timeOf(base, `/v1/history?since=${Date.now() - 10 * POLL_MS}`, `/v1/queues?${rows}`)
    await pause(POLL_MS)
  }
  await events
}

export async function consolePhase({ directory, plan, row, say }: Context): Promise<void> {
  const options = { ...AS_STARTED, parent: directory, settings: { shards: SHARDS } }
  await LocalCluster.run(options, async cluster => {
    const base = `http://127.0.0.1:${cluster.httpPort(1)}`
    const rounds = async (measure: () => Promise<number>): Promise<number[]> => {
      const values: number[] = []
      for (let round = 0; round < plan.rounds; round += 1) values.push(await measure())
      return values
    }
    const report = (what: string, unit: string, ours: number[], bound?: number): void => {
      const judgement = bound === undefined ? {} : { bound: most(bound) }
      row(
        makeRow({ phase: 'console', what, unit, ours, judged: [Math.max(...ours)], ...judgement }),
      )
    }
    const percents = async (): Promise<number[]> => {
      const seconds = 10 * plan.seconds
      const from = cluster.nodes.map(({ pid }) => cpuMs(pid))
      await pause(seconds * 1000)
      return cluster.nodes.map(({ pid }, i) => (cpuMs(pid) - (from[i] ?? 0)) / seconds / 10)
    }
    await cluster.awaitHome()
    say(`${STREAMS} streams, ${STREAMS / GROUP_EVERY} groups`)
    await fill(cluster.respPort(1))
    await pause(SETTLE_MS)
    const closed = await percents()
    const firstPage = ['/v1/session', '/v1/overview', '/v1/history', '/v1/queues?sort=rate']
    report('first page', 'ms', await rounds(() => timeOf(base, ...firstPage)), 1_000)
    const { totals, stuck } = JSON.parse(await get(`${base}/v1/overview`))
    assert.deepEqual([totals.streams, stuck], [STREAMS, STREAMS / GROUP_EVERY])
    for (const sort of SORTS) {
      const path = `/v1/queues?match=*orders*&sort=${sort}`
      report(
        `queues with a pattern, by ${sort}`,
        'ms',
        await rounds(() => timeOf(base, path)),
        1_000,
      )
    }
    report('scrape', 'ms', await rounds(() => timeOf(base, '/metrics')))
    const viewer = new AbortController()
    const viewing = view(base, viewer.signal)
    await pause(SETTLE_MS / 2)
    const open = await percents()
    viewer.abort()
    await viewing
    report('each node, nobody looks', '% of a core', closed)
    report('each node, one viewer at n1', '% of a core', open)
    report(
      'what the viewer adds',
      '% of a core',
      open.map((each, i) => each - (closed[i] ?? 0)),
      2,
    )
  })
}
