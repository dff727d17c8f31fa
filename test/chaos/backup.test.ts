// One cluster is backed up through a FLUSHALL, slot moves and kills, and then destroyed. Both the newest state and
// that before the FLUSHALL are restored into a cluster of another size.
//
// SLOTCAST_TEST_FULL=1 adds more targets.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import type { TestContext } from 'node:test'
import { Catalog } from '../../src/backup/store/catalog.ts'
import { slotOfKey } from '../../src/base/slot.ts'
import { DirectoryStore } from '../../src/objects/directory-store.ts'
import type { Ask } from '../compat/migrate/every-type.ts'
import { Program, run, SLOTCAST } from '../integration/ctl-process.ts'
import { asking, moveSlot, WITHIN_MS } from '../support/backup/asking.ts'
import { fullTest } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { Scratch } from '../support/rdb-files.ts'
import { until } from '../support/until.ts'
import { Flush } from './backup/flush.ts'
import { Ledger } from './backup/ledger.ts'
import { NarrowGate } from './backup/narrow-gate.ts'
import { type ClusterOptions, LocalCluster } from './cluster.ts'
import { fieldOf } from './connection.ts'

/** In the shards 1, 2 and 3 at first. */
const TAGS = ['{b}', '{c}', '{a}']
/** A load has 2 MiB in flight for a shard. So when `GATE_BYTES` have passed, some of these are there, and some are not. */
const BALLAST = Array.from({ length: 80 }, (_, i) => `{b}ballast:${i}`)
const BALLAST_BYTES = 64 * 1024
const GATE_BYTES = 3.5 * 1024 * 1024

const store = new Scratch().path
let story: { flush: Flush; ledger: Ledger; storedAt: number; before: string[] }

async function jsonOf(...words: readonly string[]) {
  const { code, stdout, stderr } = await run([SLOTCAST, ...words, '--json'], {})
  assert.equal(code, 0, stderr)
  return JSON.parse(stdout)
}

/** Waits for a complete point that is later than now. @returns now */
async function awaitPoint(agent: Program): Promise<number> {
  const now = Date.now()
  const isStored = async (): Promise<boolean> => {
    assert.equal(agent.child.exitCode, null, agent.stdout)
    const [catalog] = await Catalog.all(new DirectoryStore(store))
    return ((await catalog?.newestComplete(await catalog.extent()))?.time ?? 0) > now
  }
  await until(isStored, 'a point', WITHIN_MS, 100)
  return now
}

fullTest('an agent follows a cluster to its end', t =>
  LocalCluster.run({}, async cluster => {
    const ask = asking(cluster)
    const address = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
    const startAgent = (): Program => {
      const flags = ['--address', address, '--every', '200ms', '--verify-every', '0']
      const agent = new Program([SLOTCAST, 'backup', 'run', store, ...flags], {})
      t.after(() => agent.child.kill('SIGKILL'))
      return agent
    }
    await cluster.awaitHome()
    await ask('SAVE')
    let agent = startAgent()
    await agent.until(() => agent.stdout.includes('can restore'))
    const flush = new Flush(cluster, TAGS)
    await flush.run()

    for (const key of BALLAST) await ask('SETRANGE', key, BALLAST_BYTES - key.length, key)
    const ledger = new Ledger(cluster, TAGS)
    await ledger.start(ask)
    await ledger.goesOn()
    await moveSlot(cluster, { slot: slotOfKey('c'), shard: 3, node: 1 }, async () => {
      agent.child.kill('SIGKILL')
      await agent.ended
      agent = startAgent()
    })
    await awaitPoint(agent)
    const victim = cluster.node(await cluster.leaderOf('a'))
    const node = (victim.number % 3) + 1
    await moveSlot(cluster, { slot: slotOfKey('a'), shard: 2, node }, () => victim.kill())
    await ledger.goesOn()
    const storedAt = await awaitPoint(agent)
    await ledger.goesOn()

    await Promise.all(cluster.nodes.filter(each => each.isRunning).map(each => each.kill()))
    for (const { dataDir } of cluster.nodes) rmSync(dataDir, { recursive: true })
    agent.child.kill('SIGKILL')
    await agent.ended
    const { before } = await jsonOf('backup', 'find', store, '--command', 'FLUSHALL')
    assert.equal(before.length, TAGS.length)
    story = { flush, ledger, storedAt, before }
  }),
)

async function restoreNewest(t: TestContext, address: string, ask: Ask): Promise<number> {
  const { time, loaded, restored } = await jsonOf('restore', store, '--address', address)
  assert.ok(Date.parse(time) > story.storedAt)
  assert.equal(loaded, restored)
  t.diagnostic(await story.ledger.judge(ask, Date.parse(time)))
  for (const key of BALLAST) assert.equal(await ask('GETRANGE', key, -key.length, -1), key)
  return loaded
}

async function undoFlush(t: TestContext, address: string, ask: Ask): Promise<void> {
  await jsonOf('restore', store, '--address', address, '--before', ...story.before)
  t.diagnostic(await story.flush.judge(ask))
}

fullTest('one node gets both states, although the restore is killed', async t => {
  const port = (await freePortBase(1)) + 101
  const gate = await NarrowGate.before(port)
  const grpc = { listen: `127.0.0.1:${port}`, advertise: gate.address }
  await LocalCluster.run({ nodes: 1, node: { grpc } }, async target => {
    const ask = asking(target)
    await undoFlush(t, gate.address, ask)
    await ask('FLUSHALL')

    gate.bytesLeft = GATE_BYTES
    const first = new Program([SLOTCAST, 'restore', store, '--address', gate.address, '--json'], {})
    t.after(() => first.child.kill('SIGKILL'))
    const arrived = async () => Number(fieldOf(await ask('SLOTCAST', 'LOAD', 'STATUS', 1), 'keys'))
    await first.until(() => gate.bytesLeft < 0)
    await until(async () => (await arrived()) > 0, 'some keys arrive', WITHIN_MS, 20)
    first.child.kill('SIGKILL')
    await first.ended
    const some = await arrived()
    assert.ok(some < BALLAST.length)
    gate.bytesLeft = Infinity
    const all = await restoreNewest(t, gate.address, ask)
    assert.equal(await ask('DBSIZE'), all)
    t.diagnostic(`the first attempt was killed after ${some} of ${all} keys`)
  })
})

const TARGETS: Readonly<Record<string, ClusterOptions>> = {
  'five nodes': { nodes: 5 },
  'three nodes without slots': { noSlots: true },
}
for (const [name, options] of Object.entries(TARGETS))
  for (const restore of [restoreNewest, undoFlush])
    fullTest(`${name}: ${restore.name}`, t =>
      LocalCluster.run(options, async target => {
        await restore(t, target.grpcAddress(1), asking(target))
      }),
    )
