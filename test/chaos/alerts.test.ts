// A real Prometheus watches a real cluster, and each alert of cluster/monitoring is provoked by its cause.
//
// Causes overlap where they do not touch each other. No alert may fire before its cause, or more than once for it.

import assert from 'node:assert/strict'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { partitionKeyOf } from '../../src/base/partitions.ts'
import { Authority } from '../support/authority.ts'
import { fullTest } from '../support/full.ts'
import { dashboard, lacks, rules } from '../support/monitoring-files.ts'
import { freePort } from '../support/ports.ts'
import { startPostgres } from '../support/postgres.ts'
import { POSTGRES } from '../support/redis-servers.ts'
import { until } from '../support/until.ts'
import { BACKUP_SETTINGS, loseAgent, troubledBackup } from './alert-backup.ts'
import { EXTENT_SETTINGS, longStream, loseExtents, unforeseenReads } from './alert-extents.ts'
import { strandedRows, troubledRelay } from './alert-outbox.ts'
import { Story } from './alert-story.ts'
import { LocalCluster } from './cluster.ts'
import { Refused } from './connection.ts'
import { PATIENCE_MS, Prometheus } from './prometheus.ts'
import { type SmallDisk, withSmallDisk } from './small-disk.ts'

const MiB = 1024 * 1024
const settings = {
  storage: { segment_bytes: 4 * MiB, disk_reserve_bytes: 16 * MiB, ...EXTENT_SETTINGS },
  backup: BACKUP_SETTINGS,
  limits: { memory_bytes_max: 160 * MiB },
}
const BUG = `process.on('SIGUSR2', () => { throw new TypeError('a planted bug') })`

/** Streams of shard 1, each with a group g. */
type Streams = Readonly<Record<'slow' | 'stuck' | 'failing', string>>

function addWithId({ ask }: Story, id: string): Promise<unknown> {
  return ask('mail', 'XADD', 'mail', 'JOB', 3_600_000, '*', 'data', 1, 'id', id)
}

/** The cluster is idle at first, and then busy on all shards. */
async function healthy(story: Story): Promise<Streams> {
  const { cluster, prometheus, ask } = story
  const keys = await cluster.keyOfEachShard('jobs')
  const named = (name: string): string => `${name}{${keys[0]}}`
  const streams = {
    slow: named('slow'),
    stuck: named('stuck'),
    failing: named('failing'),
  }
  for (const key of [...keys, ...Object.values(streams)])
    assert.equal(await ask(key, 'XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM'), 'OK')
  for (const { number } of cluster.nodes)
    await story.tell(number, 'CONFIG', 'SET', 'stuck-after-ms', '5000')
  await story.watched()
  await ask('list', 'RPUSH', 'list', 'x')
  await addWithId(story, 'a')
  for (const key of [...keys, streams.slow])
    story.loop(20, async () => {
      await story.add(key)
      await story.work(key)
      await ask(key, 'XLEN', key)
    })
  await prometheus.awaitData(
    'sum(slotcast_command_duration_seconds_count{kind="read"} offset 2s) > 0',
  )
  await story.quiet()
  return streams
}

async function troubledGroups(story: Story, { slow, stuck, failing }: Streams): Promise<void> {
  await story.begin('GroupStuck', 'GroupLagGrows', 'DeadLetters')
  // A producer is faster than the consumer.
  story.loop(20, () => Promise.all(Array.from({ length: 20 }, () => story.add(slow))))
  // A worker takes an entry and dies.
  await story.add(stuck)
  await story.take(stuck)
  // A worker rejects an entry.
  await story.ask(failing, 'XGROUP', 'CFGSET', failing, 'g', 'MAXDELIVERIES', 3)
  await story.add(failing)
  const [{ id = '' } = {}] = await story.take(failing)
  assert.equal(await story.ask(failing, 'XNACK', failing, 'g', 'FATAL', 'IDS', 1, id), 1)
  await story.fires('DeadLetters', { stream: failing, group: 'g' })
  await story.fires('GroupStuck', { stream: stuck, group: 'g' })
  await story.fires('GroupLagGrows', { stream: slow, group: 'g' })
}

async function lonePartition(story: Story): Promise<void> {
  await story.begin('PartitionsUnreported')
  const key = partitionKeyOf({ queue: 'halved', index: 0, count: 2 })
  await story.ask(key, 'XGROUP', 'CREATE', key, 'g', 0, 'MKSTREAM')
  await story.fires('PartitionsUnreported')
  await story.ask(key, 'DEL', key)
}

async function hangingDisk(story: Story): Promise<void> {
  await story.begin('FollowerBehind', 'ShardShortOfReplicas')
  story.delayDisk(3, Number.POSITIVE_INFINITY)
  // Each of these writes is a log entry of its own.
  for (let i = 0; i < 1_100; i += 1) await story.ask('counter', 'INCR', 'counter')
  await story.fires('FollowerBehind', { peer: 'n3' })
  await story.fires('ShardShortOfReplicas')
  // Lost extents are a cause of this alert too.
  const slow = async () =>
    (await story.firing('NodeSick')).find(
      ({ labels }) => labels['name'] === 'n3' && labels['kind'] === 'slow',
    )
  await until(async () => (await slow()) !== undefined, 'NodeSick', PATIENCE_MS, 200)
  assert.match((await slow())?.annotations['action'] ?? '', /^Check its disk/)
  story.provoked.add('SlotcastNodeSick')
}

/** The alert of a group goes on firing when another node reports the group. */
async function newLeader(story: Story, { stuck }: Streams): Promise<void> {
  const labels = { stream: stuck, group: 'g' }
  const before = await story.fires('GroupStuck', labels)
  const other = (await story.cluster.leaderOf(stuck)) === 1 ? 2 : 1
  await story.tell(other, 'SLOTCAST', 'TRANSFER', '1', `n${other}`)
  const reported = `slotcast_group_stuck{instance="${story.instance(other)}"} offset 1s == 1`
  await story.prometheus.awaitData(reported)
  assert.equal((await story.fires('GroupStuck', labels)).activeAt, before.activeAt)
}

/** The third disk still hangs, so every write waits for the slow one. */
async function slowDisk(story: Story): Promise<void> {
  await story.begin('SlowFlush', 'SlowWrites')
  story.delayDisk(1, 600)
  await story.fires('SlowFlush', { instance: story.instance(1) })
  await story.fires('SlowWrites')
  for (const node of [1, 3]) story.delayDisk(node, 0)
}

async function pausedLeaders(story: Story): Promise<void> {
  const { cluster } = story
  await story.begin('LeadersChangeOften', 'NodeDown', 'ShardWithoutLeader')
  while ((await story.firing('LeadersChangeOften')).length === 0) {
    const { term, node: leader } = cluster.newestLeader(1)
    const node = cluster.node(leader)
    node.signal('SIGSTOP')
    await until(() => cluster.newestLeader(1).term > term, 'an election', PATIENCE_MS, 50)
    node.signal('SIGCONT')
  }
  await story.fires('LeadersChangeOften')
}

async function fullMemoryAndDeadNodes(story: Story): Promise<void> {
  const { cluster, prometheus } = story
  await prometheus.awaitData(
    'sum(up{job="slotcast"}) == 3 unless on () ALERTS{alertname="SlotcastNodeDown"}',
  )
  await story.begin('IdsFillMemory', 'MemoryLow', 'MemoryFull')
  await cluster.node(3).kill()
  for (let i = 0; i < 400; i += 1) await addWithId(story, String(i).padEnd(60_000, 'x'))
  await story.fires('IdsFillMemory', { stream: 'mail' })
  const large = 'x'.repeat(MiB)
  // A list, because a stream would move to disk.
  const push = () => story.ask('large', 'RPUSH', 'large', large)
  story.loop(0, async () => (await push()) instanceof Refused && sleep(200))
  await story.fires('NodeDown', { instance: story.instance(3) })
  await story.fires('MemoryFull')
  await story.fires('MemoryLow')
  await story.endLoops()
  // A long election during the pauses was a cause, but one dead node is none.
  await prometheus.awaitData('absent(ALERTS{alertname="SlotcastShardWithoutLeader"})')
  await cluster.node(2).kill()
  await story.fires('ShardWithoutLeader')
}

async function checkDashboard({ prometheus }: Story): Promise<void> {
  const variable = dashboard.templating.list.find(({ name }) => name === 'cluster')
  const [, match = '', label = ''] =
    /^label_values\((.+), (\w+)\)$/.exec(variable?.query ?? '') ?? []
  assert.deepEqual(await prometheus.labelValues(label, match), ['demo'])
  for (const { title, targets = [] } of dashboard.panels)
    for (const { expr } of targets) {
      const query = expr.replaceAll('$cluster', 'demo').replaceAll('$__rate_interval', '1m')
      assert.notDeepEqual(await prometheus.query(query), [], `${title}: ${query}`)
    }
}

async function provokeAll(
  story: Story,
  third: SmallDisk,
  expire: () => void,
  agent: string,
): Promise<void> {
  const streams = await healthy(story)
  await using ends = new AsyncDisposableStack()
  const database = ends.adopt(await startPostgres(), it => it.stop())
  ends.use(await troubledRelay(story, database))
  // Its writes would not fit on the third disk later.
  await loseAgent(story)
  await longStream(story)
  await story.begin('CertificateExpires', 'InternalErrors', 'DiskLow', 'NodeSick')
  expire()
  story.cluster.node(2).signal('SIGUSR2')
  // The node frees its log when space is short.
  const ballast = third.keepFull(28 * MiB)
  await Promise.all([
    troubledGroups(story, streams).then(() => newLeader(story, streams)),
    // The backup needs the extents, so they are lost only after it.
    Promise.all([troubledBackup(story, agent), unforeseenReads(story)])
      .then(() => loseExtents(story))
      .then(() => hangingDisk(story)),
    lonePartition(story),
    story.fires('InternalErrors'),
    story.fires('DiskLow', { instance: story.instance(3) }),
    story.fires('CertificateExpires', { audience: 'clients' }),
  ]).finally(() => ballast[Symbol.dispose]())
  await checkDashboard(story)
  await slowDisk(story)
  await pausedLeaders(story)
  await fullMemoryAndDeadNodes(story)
  await strandedRows(story, database)
  assert.deepEqual([...story.provoked].sort(), rules.map(({ alert }) => alert).sort())
}

const options = { timeout: 600_000, skip: lacks('prometheus') || POSTGRES.missing }

fullTest(
  'each alert fires for its cause and not before, and each panel has data',
  options,
  async t => {
    const authority = await Authority.make()
    const tls = { ...(await authority.sign('node')), ca: authority.ca }
    const expiring = await authority.sign('node', [], 3)
    const expire = (): void => {
      for (const file of ['certificate', 'key'] as const) renameSync(expiring[file], tls[file])
    }
    // The other disks are in memory too, so that the machine's own disk provokes nothing.
    await withSmallDisk(t, 2_048, (_, parent) =>
      withSmallDisk(t, 96, (third, directory) => {
        const flags = [
          `--import=${import.meta.resolve('./slow-disk.ts')}?${encodeURIComponent(parent)}`,
          `--import=data:text/javascript,${encodeURIComponent(BUG)}`,
        ]
        const dataDirs = { 3: join(directory, 'n3') }
        return LocalCluster.run({ settings, parent, dataDirs, flags, tls }, async cluster => {
          const targets = cluster.nodes.map(({ number }) => `127.0.0.1:${cluster.httpPort(number)}`)
          const agent = `127.0.0.1:${await freePort()}`
          const prometheus = await Prometheus.start(cluster.directory, targets, agent)
          const story = new Story(cluster, prometheus)
          try {
            await provokeAll(story, third, expire, agent)
          } finally {
            void story.endLoops()
            await prometheus.stop()
          }
        })
      }),
    )
  },
)
