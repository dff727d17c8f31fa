// The CPU time of three nodes with 16 shards and no clients: right after the start, and later.

import { LocalCluster } from '../test/chaos/cluster.ts'
import type { Context } from './bench-context.ts'
import { AS_STARTED } from './cluster.ts'
import { cpuMs, pause } from './processes.ts'
import { makeRow, most } from './report.ts'

const SHARDS = 16
/** Leaders go to their homes first. */
const SETTLE_SECONDS = 5

export async function idlePhase({ directory, plan, row }: Context): Promise<void> {
  const options = { ...AS_STARTED, parent: directory, settings: { shards: SHARDS } }
  await LocalCluster.run(options, async ({ nodes }) => {
    const spentMs = (): number => nodes.reduce((ms, { pid }) => ms + cpuMs(pid), 0)
    const percent = async (seconds: number): Promise<number> => {
      const from = spentMs()
      await pause(seconds * 1000)
      return (spentMs() - from) / seconds / 10
    }
    await pause(SETTLE_SECONDS * 1000)
    const first = [await percent(10 * plan.seconds)]
    const later: number[] = []
    for (let round = 0; round < plan.rounds; round += 1) later.push(await percent(5 * plan.seconds))
    for (const [when, ours] of Object.entries({ 'after the start': first, later })) {
      const what = `three nodes, ${SHARDS} shards, ${when}`
      row(makeRow({ phase: 'idle', what, unit: '% of a core', ours, judged: ours, bound: most(3) }))
    }
  })
}
