// Moves the slot in which every other workload has a key from shard to shard, whatever fault is under way.

import { slotOfKey } from '../../../../src/base/slot.ts'
import { askAt, fieldOf, listOf, type Plain } from '../../connection.ts'
import { PATIENCE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

export const moves: Workload = async (stage, { fixed, moving }, random) => {
  const { cluster } = stage
  const askAny = (...args: string[]): Promise<Plain> =>
    askAt(cluster.respPort(random.pick(cluster.nodes).number), args).catch(() => null)
  let count = 0
  stage.repeat('slot moves', { restMs: 7_000, limitMs: PATIENCE_MS }, async () => {
    // The slot begins in shard 1.
    const shard = ((count + 1) % fixed.length) + 1
    const slot = slotOfKey(moving)
    const hasArrived = async (): Promise<boolean> => {
      const response = await fetch(
        `http://127.0.0.1:${cluster.httpPort(random.pick(cluster.nodes).number)}/v1/topology`,
        { signal: AbortSignal.timeout(2_000) },
      )
      const { shards } = (await response.json()) as Topology
      const ranges = shards.find(({ id }) => id === shard)?.ranges ?? []
      return ranges.some(({ first, last }) => first <= slot && slot <= last)
    }
    // A request can get lost in a fault, so it is repeated whenever no move is under way.
    await stage.until(async () => {
      const all = await askAny('CLUSTER', 'MIGRATION', 'STATUS', 'ALL')
      if (!Array.isArray(all)) return false
      if (listOf(all).some(move => fieldOf(move, 'state') === 'in_progress')) return false
      if (await hasArrived().catch(() => false)) return true
      await askAny('SLOTCAST', 'MOVE-SLOTS', `${slot}`, `${shard}`)
      return false
    }, `slot ${slot} moves to shard ${shard}`)
    count += 1
  })
  return async () => `${count} completed`
}

type Topology = { shards: { id: number; ranges: { first: number; last: number }[] }[] }
