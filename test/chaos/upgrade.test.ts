// The last release and this build in one cluster, under load.
//
// SLOTCAST_TEST_FULL=1 adds the other builds from 0.2 on, and the way back, which sim/whole-cluster.test.ts also takes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../src/base/level.ts'
import { NodeDisk } from '../../src/storage/node-disk.ts'
import { readBelonging } from '../../src/storage/roster-file.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_2,
  RELEASES,
  UNRELEASED,
} from '../support/earlier-build.ts'
import { IS_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { Connection } from './connection.ts'
import { Load } from './load.ts'
import { slotcast } from './operator.ts'
import { gaps } from './verdict.ts'

const WITHIN_MS = 60_000

const OLDER = [...RELEASES.slice(0, -1), ...UNRELEASED].filter(
  ({ level }) => level >= RELEASE_0_2.level,
)

for (const build of [undefined, ...(IS_FULL ? OLDER : [])]) {
  const directory = earlierBuild(build)
  const options = { skip: directory === null && NO_EARLIER_BUILD, timeout: 300_000 }
  test(`rolling-restart-of-two-builds${build ? `, from ${build.name}` : ''}`, options, () =>
    upgrade(programIn(directory ?? '')),
  )
}

async function upgrade(earlier: string): Promise<void> {
  await LocalCluster.run({ main: earlier }, async cluster => {
    const keys = await cluster.keyOfEachShard('orders')
    const load = new Load(cluster, keys)
    const ctl = (...args: string[]) => slotcast('ctl', ...args, '--address', cluster.grpcAddress(1))
    const levelOf = (node: number) =>
      readBelonging(new NodeDisk(), cluster.node(node).dataDir).roster?.level
    const awaitWrites = (): Promise<void> => {
      const now = keys.map(key => ({ key, at: performance.now(), node: 0 }))
      return until(
        () => gaps(load.notes, now).every(Number.isFinite),
        'writes to all shards',
        WITHIN_MS,
        100,
      )
    }
    /** The next build reads the snapshots and the log of the last one. */
    const restart = async (node: number, main?: string): Promise<void> => {
      const connection = await Connection.open(cluster.respPort(node))
      assert.equal(String(await connection.ask(['SAVE'], WITHIN_MS)), 'OK')
      connection.close()
      await awaitWrites()
      assert.equal((await cluster.node(node).terminate()).code, 0)
      cluster.node(node).start(main)
      await cluster.awaitReady()
      await awaitWrites()
    }
    await load.start()
    await restart(1)
    // Now both builds lead shards.
    await cluster.awaitHome()
    const rises = levelOf(1) !== LEVELS.max
    await restart(2)
    if (rises) {
      const { code, text } = await ctl('upgrade', '--apply')
      assert.notEqual(code, 0)
      assert.match(text, /n3 .*level/)
    }
    await restart(3)
    // Until the level rises, the earlier build can come back.
    if (IS_FULL) {
      await restart(2, earlier)
      await restart(2)
    }
    const { code, text } = await ctl('upgrade', '--apply')
    assert.equal(code, 0, text)
    await until(
      () => [1, 2, 3].every(node => levelOf(node) === LEVELS.max),
      'the level',
      WITHIN_MS,
      50,
    )
    await awaitWrites()
    await load.stop()
    if (rises) {
      const node = cluster.node(3)
      await node.terminate()
      node.start(earlier)
      node.expectExit(1)
      const isRefused = () => /slotcast: .*this build (reads|knows|supports)/.test(node.log)
      await until(isRefused, 'the refusal of the earlier build', WITHIN_MS, 50)
      // The build of level 2 does not end after it (test/integration/refused-start.test.ts).
      if (node.isRunning) await node.kill()
      node.start()
      await cluster.awaitReady()
    }
    console.log(`two builds: ${await load.judge()}`)
  })
}
