// What the phase `history` does to the nodes, and what it reads from outside of them.

import { readFileSync } from 'node:fs'
import type { LocalCluster, LocalNode } from '../test/chaos/cluster.ts'
import { MIB, STALL_MS } from './history-plan.ts'
import { pause } from './processes.ts'
import { ask } from './redis.ts'

const POLL_MS = 20
const CALM_MS = 2_000
const CATCH_UP_MS_MAX = 10 * 60_000

function procNumber({ pid }: LocalNode, file: string, name: string): number {
  const text = readFileSync(`/proc/${pid}/${file}`, 'latin1')
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1])
}

/** The most resident memory of each node since its start. */
export const peaksMiB = ({ nodes }: LocalCluster): number[] =>
  nodes.map(node => procNumber(node, 'status', 'VmHWM') / 1024)

/** Bytes that each node has written to disk since its start, once it has ended what the last load left to do. */
export const writtenBytes = ({ nodes }: LocalCluster): Promise<number[]> =>
  Promise.all(nodes.map(node => whenCalm(async () => procNumber(node, 'io', 'write_bytes'))))

/** @returns a count of bytes, once it has all but stopped rising */
async function whenCalm(read: () => Promise<number>): Promise<number> {
  const end = performance.now() + STALL_MS
  for (let before = await read(); ;) {
    await pause(CALM_MS)
    const now = await read()
    if (now - before < MIB || performance.now() > end) return now
    before = now
  }
}

export async function until(
  what: string,
  ms: number,
  holds: () => Promise<boolean>,
): Promise<void> {
  // A node that is starting refuses connections.
  for (const end = performance.now() + ms; !(await holds().catch(() => false));) {
    if (performance.now() > end) throw new Error(`waited in vain until ${what}`)
    await pause(POLL_MS)
  }
}

/** Kills all nodes. @returns seconds from their start until the stream has its length */
export async function restart(cluster: LocalCluster, key: string, length: number): Promise<number> {
  await Promise.all(cluster.nodes.map(node => node.kill()))
  const from = performance.now()
  for (const node of cluster.nodes) node.start()
  const hasLength = async ({ number }: LocalNode): Promise<true> => {
    const answer = await ask(cluster.respPort(number), ['XLEN', key])
    if (answer !== `:${length}\r\n`) throw new Error(answer)
    return true
  }
  await until(`XLEN is ${length}`, STALL_MS, () => Promise.any(cluster.nodes.map(hasLength)))
  const seconds = (performance.now() - from) / 1000
  await cluster.awaitReady()
  return seconds
}

/** The values of a metric, by their labels. */
export async function series(
  cluster: LocalCluster,
  node: number,
  name: string,
): Promise<Map<string, number>> {
  const pattern = new RegExp(`^slotcast_${name}(\\{.*\\})? (\\S+)$`, 'gm')
  const lines = [...(await cluster.metrics(node)).matchAll(pattern)]
  if (lines.length === 0) throw new Error(`n${node} has no metric ${name}`)
  return new Map(lines.map(([, labels = '', value]) => [labels, Number(value)]))
}

/** Stops a follower of `key` during `work`. @returns what it takes to apply all that it has missed */
export async function catchUp(
  cluster: LocalCluster,
  key: string,
  work: () => Promise<unknown>,
): Promise<{ readonly bytes: number; readonly seconds: number }> {
  const leader = await cluster.leaderOf(key)
  const follower = cluster.node((leader % cluster.nodes.length) + 1)
  await follower.terminate()
  await work()
  const committed = await series(cluster, leader, 'shard_commit_index')
  const from = performance.now()
  follower.start()
  await until('the follower has caught up', CATCH_UP_MS_MAX, async () => {
    // Often enough, and no burden for the node.
    await pause(10 * POLL_MS)
    const applied = await series(cluster, follower.number, 'shard_applied_index')
    return [...committed].every(([shard, index]) => (applied.get(shard) ?? -1) >= index)
  })
  const seconds = (performance.now() - from) / 1000
  // Files that it fetches afterwards count too.
  const bytes = await whenCalm(async () => {
    const received = await series(cluster, follower.number, 'peer_received_bytes_total')
    return [...received.values()].reduce((sum, each) => sum + each)
  })
  return { bytes, seconds }
}
