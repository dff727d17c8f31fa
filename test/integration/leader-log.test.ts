// The logs of real nodes have one line for each change of a leader, with its reason.

import assert from 'node:assert/strict'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'

const PATIENCE_MS = 60_000

type Line = {
  readonly node: string
  readonly shard: number
  readonly leader: string
  readonly term: number
  readonly previous?: string
  readonly reason: string
  readonly leaderlessMs: number
}

function linesOf(cluster: LocalCluster): Line[] {
  return cluster.nodes
    .flatMap(({ log }) => log.split('\n').slice(0, -1))
    .filter(text => text.includes('"the shard has a new leader"'))
    .map(text => JSON.parse(text) as Line)
}

fullTest('each change of a leader is logged once, with its reason', { timeout: 300_000 }, () =>
  LocalCluster.run({}, async cluster => {
    /** Does `act`, and waits for a new line with `reason` about shard 2, whose home is n2. */
    const expect = async (reason: string, act: () => unknown): Promise<Line> => {
      const ofShard = (): Line[] => linesOf(cluster).filter(({ shard }) => shard === 2)
      const before = Math.max(...ofShard().map(({ term }) => term))
      const since = performance.now()
      await act()
      const find = (): Line | undefined =>
        ofShard().find(line => line.term > before && line.reason === reason)
      await until(() => find() !== undefined, reason, PATIENCE_MS, 20)
      const line = find() as Line
      // An idle leader speaks at least twice a second.
      assert.ok(line.leaderlessMs >= 0 && line.leaderlessMs <= performance.now() - since + 1_000)
      return line
    }
    await cluster.awaitHome()
    const [, key = ''] = await cluster.keyOfEachShard('key')
    const firsts = linesOf(cluster).filter(({ reason }) => reason === 'first-election')
    assert.deepEqual(new Set(firsts.map(({ shard }) => shard)), new Set([0, 1, 2, 3]))

    const home = cluster.node(2)
    const silent = await expect('leader-silent', () => home.signal('SIGSTOP'))
    assert.equal(silent.previous, 'n2')
    // Nobody takes a paused leader for dead before an election timeout, of a second at least.
    assert.ok(silent.leaderlessMs >= 900, String(silent.leaderlessMs))
    assert.equal((await expect('balance', () => home.signal('SIGCONT'))).leader, 'n2')
    assert.equal((await expect('stop', () => home.terminate())).previous, 'n2')
    await expect('balance', () => home.start())
    const ordered = await expect('operator', async () => {
      const connection = await Connection.open(cluster.respPort(1))
      await connection.ask(['SLOTCAST', 'TRANSFER', '2', 'n3'], PATIENCE_MS)
      connection.close()
    })
    assert.deepEqual([ordered.previous, ordered.leader], ['n2', 'n3'])
    // A leader logs its line before its followers know it. After a write, each one who can be elected does.
    const writer = await Connection.open(cluster.respPort(3))
    assert.equal(await writer.ask(['SET', key, 'v'], PATIENCE_MS), 'OK')
    writer.close()
    assert.equal((await expect('leader-gone', () => cluster.node(3).kill())).previous, 'n3')

    const lines = linesOf(cluster)
    assert.equal(new Set(lines.map(({ shard, term }) => `${shard} ${term}`)).size, lines.length)
    for (const { node, leader } of lines) assert.equal(node, leader)
  }),
)
