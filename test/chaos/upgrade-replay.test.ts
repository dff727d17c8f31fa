// The manual's rolling upgrade from 0.4 under load, in which every node comes back to a long log.
//
// It reports the longest time without a write in each shard. sim/catching-up.test.ts asserts the limit.

import assert from 'node:assert/strict'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_4 } from '../support/earlier-build.ts'
import { fullTest } from '../support/full.ts'
import { PROGRAM } from '../support/program.ts'
import { until } from '../support/until.ts'
import { Notes, Writer } from './actors.ts'
import { LocalCluster } from './cluster.ts'
import { Connection, Refused } from './connection.ts'
import { runProgram } from './operator.ts'
import { gaps, judge, readAll } from './verdict.ts'

const SCRIPT = "for i=1,4e6 do end return redis.call('INCR',KEYS[1])"
/** The scripts that each node misses. */
const MISSED = [300, 50, 50]

const release = earlierBuild(RELEASE_0_4)

async function runScripts(cluster: LocalCluster, count: number): Promise<void> {
  for (let left = count; left > 0;) {
    const connection = await Connection.open(cluster.respPort(await cluster.leaderOf('a')))
    while (left > 0 && !((await connection.ask(['EVAL', SCRIPT, 1, 'a'])) instanceof Refused))
      left -= 1
    connection.close()
  }
}

/** The metric `name` of each shard at `node`. */
async function figures(cluster: LocalCluster, node: number, name: string): Promise<number[]> {
  const lines = (await cluster.metrics(node)).matchAll(new RegExp(`^${name}\\S* (\\d+)$`, 'gm'))
  return [...lines].sort(([a], [b]) => a.localeCompare(b)).map(([, value]) => Number(value))
}

fullTest(
  'a rolling upgrade from 0.4 waits for each node to replay its log',
  { skip: release === null && NO_EARLIER_BUILD, timeout: 900_000 },
  async t => {
    const earlier = programIn(release ?? '')
    await LocalCluster.run({ main: earlier }, async cluster => {
      const keys = await cluster.keyOfEachShard('orders')
      const notes = new Notes()
      const writers = keys.map(key => new Writer(cluster, notes, key))
      for (const writer of writers) writer.start()
      for (const [i, node] of cluster.nodes.entries()) {
        // Both `ctl` and the node that it asks are of 0.4 until the last step.
        const [program, asked] = node.number === 3 ? [PROGRAM, 1] : [earlier, 3]
        const name = `n${node.number}`
        const ctl = async (...args: string[]): Promise<void> => {
          const address = ['--address', cluster.grpcAddress(asked)]
          const { code, text } = await runProgram(program, ['ctl', ...args, ...address])
          assert.equal(code, 0, text)
        }
        await ctl('maintenance', name)
        await ctl('can-stop', name, '--wait')
        assert.equal((await node.terminate()).code, 0)
        await runScripts(cluster, MISSED[i] ?? 0)
        const applied = await figures(cluster, asked, 'slotcast_shard_applied_index')
        const startedAt = performance.now()
        node.start()
        await ctl('activate', name)
        // Either command alone must wait.
        if (node.number === 1) await ctl('can-stop', 'n3', '--wait')
        else await ctl('health', '--wait')
        const own = await figures(cluster, node.number, 'slotcast_shard_applied_index')
        assert.ok(
          applied.length === 4 && applied.every((index, shard) => (own[shard] ?? 0) >= index),
          `${name} has applied ${own} of ${applied}`,
        )
        await ctl('health', '--wait')
        t.diagnostic(`${name} caught up in ${Math.round(performance.now() - startedAt)} ms`)
      }
      await cluster.awaitHome()
      const now = keys.map(key => ({ key, at: performance.now(), node: 0 }))
      await until(() => gaps(notes, now).every(Number.isFinite), 'writes', 60_000, 50)
      await Promise.all(writers.map(writer => writer.stop()))
      for (const key of keys) {
        const times = notes.acknowledged.filter(ack => ack.key === key).map(({ t1 }) => t1)
        const longest = times.reduce((most, at, i) => Math.max(most, at - (times[i - 1] ?? at)), 0)
        t.diagnostic(`the shard of ${key} took no write for ${Math.round(longest)} ms at most`)
      }
      await readAll(cluster, { logs: keys, groups: [] }, notes)
      t.diagnostic(judge(cluster, notes))
    })
  },
)
