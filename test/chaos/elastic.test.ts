// A cluster of real processes grows, moves slots, replaces a lost machine, shrinks and restarts, by the commands of
// docs/scaling.md. Its applications see no error, and every entry is stored and delivered once.
//
// The latencies of writes are printed for each step. SLOTCAST_CHAOS_CALM_SECONDS=20 gives a warm one to compare with.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { fullTest } from '../support/full.ts'
import { LocalCluster } from './cluster.ts'
import { ctl, elasticSteps, running, startLoad } from './elastic-steps.ts'

const { SLOTCAST_CHAOS_CALM_SECONDS = '1' } = process.env
const PAUSE_MS = 30

function describe(latencies: readonly number[]): string {
  const sorted = latencies.toSorted((a, b) => a - b)
  const at = (part: number) => sorted[Math.ceil(sorted.length * part) - 1]?.toFixed(1)
  return `${sorted.length} writes, p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, longest ${at(1)} ms`
}

fullTest('three-to-five-to-three-under-load', { timeout: 600_000 }, async context => {
  await LocalCluster.run({}, async cluster => {
    const load = await startLoad(cluster, PAUSE_MS)
    const step = async (what: string, work: () => Promise<unknown>): Promise<void> => {
      const before = load.latencies.length
      await work()
      await load.goesOn()
      context.diagnostic(`${what}: ${describe(load.latencies.slice(before))}`)
    }
    const calm = () => sleep(Number(SLOTCAST_CHAOS_CALM_SECONDS) * 500)
    try {
      await calm()
      await step('before', calm)
      const before = load.latencies.length
      for (const [what, work] of elasticSteps(cluster, load)) await step(what, work)
      context.diagnostic(`all steps: ${describe(load.latencies.slice(before))}`)
      await ctl(cluster, 'health --wait')
      assert.deepEqual(running(cluster), [3, 4, 6])
      await load.verify()
    } finally {
      await load.close()
    }
  })
})
