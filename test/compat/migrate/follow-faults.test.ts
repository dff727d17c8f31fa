// `slotcast migrate follow` while its source fails over, its slots move, and processes are killed.
//
// The target is one node, and the follower is stopped in this process. SLOTCAST_FOLLOW_KILLS=5 takes three nodes with
// slots and every server, and kills the tool and a leader of the target so often.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { slotOfKey } from '../../../src/base/slot.ts'
import type { Client } from '../../../src/client/client.ts'
import { startCluster, type TestCluster } from '../../../src/testing/cluster.ts'
import { SlotcastProcess } from '../../integration/slotcast-process.ts'
import { Prng } from '../../sim/prng.ts'
import { variants } from '../../support/full.ts'
import { REDIS_7, REDIS_8, VALKEY } from '../../support/redis-servers.ts'
import { Rig, writeRandomly } from './follow-rig.ts'
import { eventually, RealSource } from './follow-sources.ts'

const { SLOTCAST_FOLLOW_KILLS = '0', SLOTCAST_SEED = '1' } = process.env
const KILLS = Number(SLOTCAST_FOLLOW_KILLS)

let cluster: TestCluster
let client: Client

before(async () => {
  cluster = await startCluster({ nodes: KILLS > 0 ? 3 : 1, slots: true })
  client = await cluster.connect()
})
after(() => cluster.stop())

/** Starts the follower. @returns what ends it without a warning */
function startTool(rig: Rig): () => Promise<unknown> {
  if (KILLS === 0) {
    void rig.start()
    return () => rig.stop()
  }
  const flags = [
    '--from',
    rig.real.url,
    '--work-dir',
    rig.workDir,
    '--address',
    cluster.seeds.join(','),
  ]
  const tool = new SlotcastProcess(['migrate', 'follow', ...flags])
  tool.child.stderr?.on('data', text => rig.said.push(`${text}`))
  void tool.ended.then(({ code }) => code !== null && rig.said.push(`failed with ${code}`))
  return () => {
    tool.child.kill('SIGKILL')
    return tool.ended
  }
}

/** Moves the slot of `tag` to another primary, as `redis-cli --cluster reshard` does. */
async function moveSlot(rig: Rig, tag: string): Promise<void> {
  const { real } = rig
  const all = (await real.primaries()).map(({ address }) => address)
  const from = real.addressOf(tag)
  const to = all.find(address => address !== from) as string
  const idOf = async (address: string) => `${await real.at(address, ['CLUSTER', 'MYID'])}`
  const setSlot = ['CLUSTER', 'SETSLOT', slotOfKey(tag)]
  await real.at(to, [...setSlot, 'IMPORTING', await idOf(from)])
  await real.at(from, [...setSlot, 'MIGRATING', await idOf(to)])
  const keys = await real.at(from, ['CLUSTER', 'GETKEYSINSLOT', slotOfKey(tag), 1000])
  await real.at(from, ['MIGRATE', ...to.split(':'), '', 0, 30_000, 'KEYS', ...(keys as Buffer[])])
  await eventually(async () => (await rig.ask(link => link.status())).phase === 'stale', 'stale')
  await assert.rejects(
    rig.ask(link => link.end()),
    /cannot end while it is stale/,
  )
  for (const address of new Set([to, from, ...all]))
    await real.at(address, [...setSlot, 'NODE', await idOf(to)])
}

for (const program of KILLS > 0 ? [REDIS_7, REDIS_8, VALKEY] : [REDIS_7])
  for (const kind of variants(['underSentinel', 'cluster']))
    test(`${program.name}, ${kind}: every write that the source has kept is there once`, {
      skip: program.missing,
    }, async t => {
      const real = await RealSource[kind](program)
      const rig = new Rig(t, real, client)
      const random = new Prng(`${SLOTCAST_SEED} ${program.name} ${kind}`)
      let isWriting = true
      let kill = startTool(rig)
      t.after(() => {
        isWriting = false
        return kill()
      })
      const writer = (async () => {
        for (; isWriting; await sleep(KILLS > 0 ? 10 : 100)) await writeRandomly(real, random, 20)
      })()
      for (let round = 0; round < Math.max(1, KILLS); round += 1) {
        await rig.catchUp()
        if (KILLS > 0) await cluster.killLeader(`{${round}}`)
        await kill()
        kill = startTool(rig)
      }
      await rig.catchUp()
      assert.equal(rig.copies, kind === 'cluster' ? 3 : 1, rig.said.join('\n'))
      await real.failOver()
      await rig.catchUp()
      await writeRandomly(real, random, 500)
      isWriting = false
      await writer
      await rig.catchUp()
      assert.ok((await rig.assertEqual()) > 50)
      t.diagnostic(`copies: ${rig.copies}`)
      if (kind !== 'cluster') return

      await real.at(real.addressOf('{1}'), ['FLUSHALL'])
      await writeRandomly(real, random, 500)
      await rig.catchUp()
      await rig.assertEqual()
      await moveSlot(rig, '{3}')
      await real.primaries()
      await writeRandomly(real, random, 500)
      await rig.catchUp()
      await rig.assertEqual()
    })
