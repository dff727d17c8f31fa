// Signals to real nodes that have `node.stop_wait_ms`. test/sim/stop-wait.test.ts has the rules of the wait.

import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { join } from 'node:path'
import { test } from 'node:test'
import { LocalCluster, type LocalNode } from '../chaos/cluster.ts'
import { fullTest, ONLY_FULL } from '../support/full.ts'
import { eventually } from '../support/until.ts'
import { run, SLOTCAST } from './ctl-process.ts'
import { ask } from './slotcast-process.ts'

const HOOKED = join(import.meta.dirname, 'hooked-node.ts')
const TOKEN = 'kq3v9x0m7c2h5w8z1r4t'
const DAY = { stop_wait_ms: 86_400_000 }
const IN_ORDER = { code: 0, signal: null }

/** Sends SIGTERM, and waits until the node has logged `line` anew. */
async function tell(node: LocalNode, line: string): Promise<void> {
  const from = node.log.length
  node.signal('SIGTERM')
  await eventually(() => node.log.includes(line, from))
}

fullTest('a node that is needed serves on after SIGTERM', { timeout: 180_000 }, async () => {
  await LocalCluster.run({ node: DAY }, async cluster => {
    const [n1, n2, n3] = [cluster.node(1), cluster.node(2), cluster.node(3)]
    const waits = 'was told to stop and waits, because'
    await cluster.awaitHome()
    await n1.kill()
    await tell(n3, waits)
    const health = [SLOTCAST, 'ctl', '--address', cluster.grpcAddress(2), 'health']
    const reason = /n3 was told to stop and waits, because shards 0, 1, 2, 3 would have 1 of 3/
    await eventually(async () => {
      const { stdout, stderr } = await run(health, {})
      return reason.test(stdout + stderr)
    })
    await cluster.awaitReady([2, 3])
    const port = cluster.respPort(await cluster.leaderOf('key'))
    assert.equal(await ask(port, ['SET', 'key', 'value']), '+OK\r\n')

    n1.start()
    assert.deepEqual(await n3.ended(), IN_ORDER, 'it stops once the cluster can do without it')

    await tell(n2, waits)
    n2.signal('SIGTERM')
    assert.deepEqual(await n2.ended(), IN_ORDER, 'a second signal ends the wait')

    n2.start()
    await cluster.awaitReady([1, 2])
    await tell(n2, waits)
    n2.signal('SIGINT')
    assert.deepEqual(await n2.ended(), IN_ORDER, 'so does SIGINT')

    n1.expectExit(0)
    connect(cluster.respPort(1), '127.0.0.1')
      .on('error', () => {})
      .write('SHUTDOWN\r\n')
    assert.deepEqual(await n1.ended(), IN_ORDER)
    assert.doesNotMatch(n1.log, /told to stop/, 'SHUTDOWN does not wait')
  })
})

test('a step before the stop may fail, hang, or remove the node', {
  timeout: 180_000,
  skip: ONLY_FULL,
}, async () => {
  await LocalCluster.run(
    { nodes: 1, settings: { join_token: TOKEN }, node: DAY },
    async cluster => {
      const node = cluster.join(TOKEN)
      await cluster.awaitReady()
      await node.kill()
      const stopAfter = async (step: string, variables = {}): Promise<string> => {
        node.variables = { BEFORE_STOP: step, ...variables }
        node.start(HOOKED)
        await cluster.awaitReady()
        const from = node.log.length
        node.signal('SIGTERM')
        assert.deepEqual(await node.ended(), IN_ORDER, step)
        return node.log.slice(from)
      }
      assert.match(await stopAfter('fail'), /no luck.*the step before the stop failed/)
      const hung = await stopAfter('hang', { SLOTCAST_NODE_STOP_WAIT_MS: '300' })
      assert.match(hung, /node.stop_wait_ms is over/)
      assert.match(hung, /the step was aborted/)
      assert.match(await stopAfter('remove'), /n2 was removed from the cluster/)
    },
  )
})
