// rueidis caches by default: it must see each new value, also after the leader of its key is killed.

import { test } from 'node:test'
import { LocalCluster } from '../../chaos/cluster.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { missingGo } from '../../support/go.ts'
import { binaryPath, programPath, run } from './client.ts'
import { Program } from './program.ts'

const MODULE = programPath('rueidis')
const BINARY = binaryPath('rueidis')
const STEP_MS_MAX = 60_000
// It is slow to compile.
const skip = ONLY_FULL || missingGo(MODULE)

async function livesThroughKill(cluster: LocalCluster, keys: string[], nodes: number[]) {
  const addresses = nodes.map(node => `127.0.0.1:${cluster.respPort(node)}`)
  const program = new Program([BINARY, addresses.join(','), keys.join(',')], {})
  try {
    await program.tells(0, 'waiting', STEP_MS_MAX)
    await cluster.node(await cluster.leaderOf(keys[0] ?? '')).kill()
    program.say('killed')
    await program.tells(1, 'done', STEP_MS_MAX)
    await program.ends(STEP_MS_MAX)
  } finally {
    program.kill()
  }
}

test('rueidis keeps its cache valid', { timeout: 420_000, skip }, async t => {
  run(MODULE, 'go', 'build', '-o', BINARY, '.')
  await t.test('with slots', () =>
    LocalCluster.run({}, async cluster =>
      livesThroughKill(cluster, await cluster.keyOfEachShard('cached-'), [1, 2, 3]),
    ),
  )
  await t.test('without slots, at a follower', () =>
    LocalCluster.run({ noSlots: true, settings: { forward_writes: true } }, async cluster =>
      livesThroughKill(cluster, ['a', 'b'], [((await cluster.leaderOf('')) % 3) + 1]),
    ),
  )
})
