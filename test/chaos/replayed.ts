// A restarted node is ready before it has replayed its log. If it is elected meanwhile, its clients wait for that.

import assert from 'node:assert/strict'
import { until } from '../support/until.ts'
import type { LocalCluster } from './cluster.ts'

/** Under load, some committed entries always wait. */
const USUAL_LAG = 20

/** Waits until all nodes serve, and `node` has applied its log. */
export async function awaitReplayed(cluster: LocalCluster, node: number, limitMs = 60_000) {
  await cluster.awaitReady()
  const hasReplayed = async () => (await applyLag(cluster, node)) < USUAL_LAG
  await until(hasReplayed, `n${node} has applied its log`, limitMs, 500)
}

/** The most committed entries that a replica on `node` has yet to apply. */
async function applyLag(cluster: LocalCluster, node: number): Promise<number> {
  const metrics = await cluster.metrics(node)
  const [commit, applied] = ['commit', 'applied'].map(name => [
    ...metrics.matchAll(new RegExp(`^slotcast_shard_${name}_index\\S+ (\\d+)`, 'gm')),
  ])
  assert.ok(commit.length > 0, metrics)
  return Math.max(...commit.map(([, index], i) => Number(index) - Number(applied[i][1])))
}
