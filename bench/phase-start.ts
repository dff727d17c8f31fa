// How long the tests of an application wait for `startCluster()` of `slotcast/testing`.

import { startCluster } from '../src/testing/cluster.ts'
import type { Context } from './bench-context.ts'
import { makeRow, most } from './report.ts'

export async function startPhase({ plan, row }: Context): Promise<void> {
  // In a checkout the first start compiles the program, which an installed package need not do.
  await (await startCluster({ nodes: 1 })).stop()
  for (const nodes of [1, 3] as const) {
    const ours: number[] = []
    for (let round = 0; round < plan.rounds; round += 1) {
      const begun = performance.now()
      await using cluster = await startCluster({ nodes })
      const client = await cluster.connect()
      await client.streams.append('orders', { item: 'book' })
      ours.push(performance.now() - begun)
    }
    const what = `startCluster({ nodes: ${nodes} }) and a first write`
    row(makeRow({ phase: 'start', what, unit: 'ms', ours, judged: ours, bound: most(3000) }))
  }
}
