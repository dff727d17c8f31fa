// The peak resident memory of three small nodes, while many clients at once write by every protocol, and read.

import { writeFileSync } from 'node:fs'
import { flagsFor } from '../src/config/memory-plan.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import { UPLOADERS } from '../test/support/uploaders.ts'
import type { Context } from './bench-context.ts'
import { Flood } from './flood-loads.ts'
import { catchUp, peaksMiB } from './history-nodes.ts'
import { MIB } from './history-plan.ts'
import { makeRow, most } from './report.ts'

const NODES_MIB = [256, 384]
const SIZES = { appendedMiB: 150, clients: 100 }
const QUICK_SIZES = { appendedMiB: 10, clients: 5 }
const UPLOAD_BYTES = 1_000_000
/** Written to `clear_refs`, it resets the peak of a process. */
const RESET_PEAK = '5'

export async function floodPhase(context: Context): Promise<void> {
  for (const mib of NODES_MIB.slice(0, context.isQuick ? 1 : undefined)) {
    const nodes = { flags: flagsFor(mib * MIB, null), node: { memory_bytes: mib * MIB } }
    const settings = { storage: { segment_bytes: '64mb' } }
    await LocalCluster.run({ ...nodes, settings, parent: context.directory }, cluster =>
      runSteps(context, cluster, mib),
    )
  }
}

async function runSteps(context: Context, cluster: LocalCluster, mib: number): Promise<void> {
  const { appendedMiB, clients } = context.isQuick ? QUICK_SIZES : SIZES
  const tags = await cluster.keyOfEachShard('flood')
  const flood = new Flood(cluster, tags)
  const step = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    await cluster.awaitHome()
    await work()
    const ours = [Math.max(...peaksMiB(cluster))]
    const note = [...flood.errors].map(([text, count]) => `${count} times ${text}`).join('; ')
    const what = `peak of ${mib} MiB, ${name}`
    context.row(
      makeRow({ phase: 'flood', what, unit: 'MiB', ours, judged: ours, bound: most(mib), note }),
    )
    context.say(`${what}: ${ours.map(Math.round)} MiB. ${note}`)
    flood.errors.clear()
    for (const { pid } of cluster.nodes) writeFileSync(`/proc/${pid}/clear_refs`, RESET_PEAK)
  }
  await step('append', () => flood.append(appendedMiB))
  await step('read', () => flood.readBack())
  await step('catch up', () => catchUp(cluster, tags[0] as string, () => flood.append(appendedMiB)))
  for (const way of Object.keys(UPLOADERS) as (keyof typeof UPLOADERS)[])
    await step(way, () => flood.upload(way, clients, UPLOAD_BYTES))
  await step('fill with lists', () => flood.fill())
  await step('restart', async () => {
    await Promise.all(cluster.nodes.map(node => node.kill()))
    for (const node of cluster.nodes) node.start()
    await cluster.awaitReady()
    await cluster.awaitHome()
  })
}
