// Workers take jobs by BRPOP without a pause while the leader of a cluster without slots is killed, paused and cut off.
//
// SLOTCAST_POP_ROUNDS repeats the faults. With SLOTCAST_CLUSTER_REDELIVER_POPS=false the test shows what is lost then.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { fullTest } from '../support/full.ts'
import { eventually } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { Connection, type Plain } from './connection.ts'

const { SLOTCAST_POP_ROUNDS: ROUNDS = '1' } = process.env
const WORKERS = 8
const JOBS = 30_000 * Number(ROUNDS)
/** Pops between two faults, and after the last one. */
const POPS_BETWEEN = 200
const REPLY_MS_MAX = 60_000
const RETRY_MS = 20

/** Begins a fault. @returns what ends it */
type Fault = (cluster: LocalCluster, node: number) => Promise<() => void>

const FAULTS: Readonly<Record<string, Fault>> = {
  async kill(cluster, node) {
    await cluster.node(node).kill()
    return () => cluster.node(node).start()
  },
  async pause(cluster, node) {
    cluster.node(node).signal('SIGSTOP')
    return () => cluster.node(node).signal('SIGCONT')
  },
  async cut({ switchboard }, node) {
    switchboard.cutOff(node)
    return () => switchboard.heal()
  },
}

/** Takes jobs at `node` while that leads, and then tries the next node. */
async function work(cluster: LocalCluster, taken: number[], goesOn: () => boolean): Promise<void> {
  for (let node = 1; goesOn(); node = (node % cluster.nodes.length) + 1) {
    const connection = await Connection.open(cluster.respPort(node)).catch(() => null)
    while (connection !== null && goesOn()) {
      const reply = await connection.ask(['BRPOP', 'jobs', '1'], REPLY_MS_MAX).catch(() => null)
      if (!Array.isArray(reply)) break
      taken.push(Number(reply[1]))
    }
    connection?.close()
    await sleep(RETRY_MS)
  }
}

async function ask(cluster: LocalCluster, node: number, args: string[]): Promise<Plain> {
  const connection = await Connection.open(cluster.respPort(node))
  return connection.ask(args, REPLY_MS_MAX).finally(() => connection.close())
}

/** The pops that `node` has put back since its start; NaN: the metric is missing. */
async function putBackBy(cluster: LocalCluster, node: number): Promise<number> {
  // A fault may have closed the connection that `fetch` has kept.
  const text = await cluster.metrics(node).catch(() => cluster.metrics(node))
  return Number(/^slotcast_pops_redelivered_total (\d+)$/m.exec(text)?.[1])
}

/** @returns the count of pops put back that the leader has lost with its process */
async function failLeader(cluster: LocalCluster, fault: Fault): Promise<number> {
  const leader = await cluster.leaderOf('jobs')
  const counted = await putBackBy(cluster, leader)
  const { pid } = cluster.node(leader)
  const end = await fault(cluster, leader)
  await eventually(async () => {
    const question = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster']
    const address = await ask(cluster, (leader % cluster.nodes.length) + 1, question)
    return Array.isArray(address) && cluster.nodeAt(Number(address[1])) !== leader
  })
  end()
  await cluster.awaitReady()
  return cluster.node(leader).pid === pid ? 0 : counted
}

fullTest(
  'no job that BRPOP takes is lost with its leader',
  {
    timeout: 180_000 * Number(ROUNDS),
  },
  async context => {
    await LocalCluster.run({ noSlots: true, hasSwitchboard: true }, async cluster => {
      const jobs = Array.from({ length: JOBS }, (_, job) => String(job))
      assert.equal(
        await ask(cluster, await cluster.leaderOf('jobs'), ['LPUSH', 'jobs', ...jobs]),
        JOBS,
      )
      const taken: number[] = []
      const takeMore = (): Promise<void> => {
        const goal = taken.length + POPS_BETWEEN
        return eventually(() => taken.length >= goal)
      }
      let putBack = 0
      let isOver = false
      const goesOn = (): boolean => !isOver && !cluster.isOver
      const workers = Array.from({ length: WORKERS }, () => work(cluster, taken, goesOn))
      for (let round = 0; round < Number(ROUNDS); round += 1)
        for (const fault of Object.values(FAULTS)) {
          await takeMore()
          putBack += await failLeader(cluster, fault)
        }
      await takeMore()
      isOver = true
      await Promise.all(workers)

      const left = await ask(cluster, await cluster.leaderOf('jobs'), ['LRANGE', 'jobs', '0', '-1'])
      assert.ok(Array.isArray(left))
      const all = [...taken, ...left.map(Number)]
      const lost = JOBS - new Set(all).size
      const twice = all.length - new Set(all).size
      for (const { number } of cluster.nodes) putBack += await putBackBy(cluster, number)
      context.diagnostic(`${taken.length} taken, ${lost} lost, ${twice} twice, ${putBack} put back`)
      assert.equal(lost, 0)
      assert.ok(twice <= WORKERS * Object.keys(FAULTS).length * Number(ROUNDS), `${twice} twice`)
      // A job exists twice only if a new leader has put it back.
      assert.ok(putBack >= twice, `${twice} twice, but the metric counts ${putBack}`)
    })
  },
)

fullTest('after a kill of all nodes, only the relayed pop comes back', async () => {
  await LocalCluster.run(
    { noSlots: true, settings: { redeliver_window_ms: 5_000 } },
    async cluster => {
      const leader = await cluster.leaderOf('jobs')
      for (const key of ['jobs', 'tasks']) await ask(cluster, leader, ['LPUSH', key, 'a'])
      await ask(cluster, leader, ['BRPOP', 'jobs', '0'])
      await ask(cluster, leader, ['BRPOP', 'tasks', 'tasks\x06\x163', '0'])
      await Promise.all(cluster.nodes.map(node => node.kill()))
      for (const node of cluster.nodes) node.start()
      await cluster.awaitReady()
      const sizeOf = async (key: string) => ask(cluster, await cluster.leaderOf(key), ['LLEN', key])
      await eventually(async () => (await sizeOf('tasks')) === 1)
      assert.equal(await sizeOf('jobs'), 0)
    },
  )
})
