// Everything that a real node tells Prometheus keeps its rules, by our own check and by promtool where there is one.
// It is documented, and says what commands say.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { type TestContext, test } from 'node:test'
import { Client } from '../chaos/client.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import type { Plain } from '../chaos/connection.ts'
import { released } from '../golden/released/names.ts'
import { Authority } from '../support/authority.ts'
import { metricsFaults } from '../support/metrics-rules.ts'
import { documentedMetrics } from '../support/monitoring-files.ts'
import { until } from '../support/until.ts'

const PATIENCE_MS = 60_000
/** Bytes as latin1. Some are no UTF-8, and would be equal if they were decoded or cut. */
const NAMES = [
  'a"b',
  'a\\',
  'a\nb\r',
  '} 1\n# x',
  '\0',
  '\xff',
  '\xfe',
  'x'.repeat(5_000),
  `${'x'.repeat(5_000)}y`,
]

type Ask = (key: string, ...args: (string | number)[]) => Promise<Plain>

function askerOf(t: TestContext, cluster: LocalCluster): Ask {
  const client = new Client(cluster)
  t.after(() => client.close())
  return async (key, ...args) => (await client.perform({ key, args, block: PATIENCE_MS })).reply
}

async function makeQueues(ask: Ask): Promise<void> {
  for (const name of NAMES) {
    assert.equal(await ask(name, 'XGROUP', 'CREATE', name, name, '0', 'MKSTREAM'), 'OK')
    await ask(name, 'XADD', name, '*', 'v', 'x')
    await ask(name, 'XREADGROUP', 'GROUP', name, name, 'STREAMS', name, '>')
    await ask(`${name}l`, 'RPUSH', `${name}l`, 'x')
  }
}

function assertClean(t: TestContext, text: string): void {
  assert.deepEqual(metricsFaults(text), [])
  const run = spawnSync('promtool', ['check', 'metrics'], { input: text, encoding: 'utf8' })
  if (run.error !== undefined) void t.test('promtool', { skip: 'no promtool' })
  else assert.equal(`${run.status} ${run.stdout}${run.stderr}`, '0 ')
}

/** The values of the samples whose line begins with `slotcast_` and `start`. */
function valuesOf(text: string, start: string): number[] {
  const lines = text.split('\n').filter(line => line.startsWith(`slotcast_${start}`))
  return lines.map(line => Number(line.slice(line.lastIndexOf(' '))))
}

/** Waits until every one of NAMES has a series of its own on some node. @returns the metrics of each node */
async function allMetrics(cluster: LocalCluster): Promise<string[]> {
  let texts: string[] = []
  const isComplete = async (): Promise<boolean> => {
    texts = await Promise.all(cluster.nodes.map(({ number }) => cluster.metrics(number)))
    const counts = ['stream_length{', 'group_pending{', 'list_length{'].map(
      start => valuesOf(texts.join(''), start).length,
    )
    return counts.every(count => count === NAMES.length)
  }
  await until(isComplete, 'a series for each name', PATIENCE_MS, 200)
  return texts
}

test('the metrics of a cluster with hostile names', { timeout: 240_000 }, async t => {
  const authority = await Authority.make()
  const tls = { ...(await authority.sign('node')), ca: authority.ca }
  await LocalCluster.run({ tls }, async cluster => {
    await cluster.awaitHome()
    await makeQueues(askerOf(t, cluster))
    const texts = await allMetrics(cluster)

    await t.test('are clean', () => {
      for (const text of texts) assertClean(t, text)
    })

    await t.test('are those of docs/reference/metrics.md', () => {
      const served = texts[0]?.match(/(?<=^# TYPE )\w+/gm) ?? []
      assert.deepEqual(documentedMetrics('node'), served.toSorted())
    })

    await t.test('have the names of all releases', () => {
      const served = new Set(texts[0]?.match(/(?<=^# TYPE )\w+/gm))
      assert.deepEqual(
        released('metric').filter(name => !served.has(name)),
        [],
      )
    })

    await t.test('show one leader of each shard, and replicas that agree', async () => {
      const isSettled = async (): Promise<boolean> => {
        const all = (await Promise.all([1, 2, 3].map(node => cluster.metrics(node)))).join('')
        return [0, 1, 2, 3].every(shard => {
          const of = (name: string): number[] => valuesOf(all, `shard_${name}{shard="${shard}"`)
          const indexes = new Set([...of('commit_index'), ...of('applied_index')])
          const facts = [
            of('is_leader').sort(),
            of('has_leader'),
            of('replicas'),
            of('replicas_in_sync'),
            of('follower_lag_entries'),
          ]
          const isAgreed = indexes.size === 1 && !indexes.has(0) && new Set(of('term')).size === 1
          return isAgreed && facts.join(' ') === '0,0,1 1,1,1 3 3 0,0'
        })
      }
      await until(isSettled, 'agreement', PATIENCE_MS, 200)
    })
  })
})

test('the metrics of a standalone node', { timeout: 240_000 }, t =>
  LocalCluster.run({ nodes: 1, settings: { enabled: false } }, async cluster => {
    const ask = askerOf(t, cluster)

    await t.test('count reads and writes, but no command that has waited for data', async () => {
      await ask('k', 'SET', 'k', 'v')
      await ask('k', 'GET', 'k')
      await ask('k', 'GET', 'k')
      await ask('k', 'BLPOP', 'none', '0.05')
      await ask('k', 'XREAD', 'BLOCK', 50, 'STREAMS', 'none', '$')
      const text = await cluster.metrics(1)
      assert.deepEqual(valuesOf(text, 'command_duration_seconds_count{kind="write"'), [1])
      assert.deepEqual(valuesOf(text, 'command_duration_seconds_count{kind="read"'), [2])
    })

    await t.test('have the limit of memory that CONFIG sets', async () => {
      await ask('k', 'CONFIG', 'SET', 'maxmemory', 987_654_321)
      assert.deepEqual(valuesOf(await cluster.metrics(1), 'memory_limit_bytes'), [987_654_321])
    })

    await t.test('are clean with hostile names', async () => {
      await makeQueues(ask)
      assertClean(t, (await allMetrics(cluster)).join(''))
    })
  }),
)
