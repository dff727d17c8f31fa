// The time from `add` to the handler at a modest rate: a partitioned queue beside a plain one, on three nodes.

import { connect, type Queue } from '../src/client/index.ts'
import { type Context, startCluster } from './bench-context.ts'
import { DATA } from './job-loads.ts'
import { pause } from './processes.ts'
import { makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

const PARTITIONS = 16
const PER_SECOND = 100
const WARM_UP_PER_SECOND = 500
const CONCURRENCY = 10
const DRAIN_MS = 30_000

type Stamped = { readonly at: number }

export async function partitionsPhase(context: Context): Promise<void> {
  const { rounds, seconds, warmUpSeconds } = context.plan
  const cluster = await startCluster(context, 'partitions')
  const client = await connect(cluster.grpcAddress(1))
  try {
    const partitioned = timer(client.queue('partitioned', { partitions: PARTITIONS }))
    const plain = timer(client.queue('plain'))
    for (const time of [partitioned, plain]) await time(WARM_UP_PER_SECOND, warmUpSeconds)
    const ours: number[] = []
    const peer: number[] = []
    while (ours.length < rounds) {
      ours.push(await partitioned(PER_SECOND, seconds))
      peer.push(await plain(PER_SECOND, seconds))
    }
    const what = `median from add to handler at ${PER_SECOND}/s, ${PARTITIONS} partitions : plain queue`
    const judged = ratios(ours, peer)
    context.row(
      makeRow({ phase: 'partitions', what, unit: 'ms', ours, peer, judged, bound: most(2) }),
    )
  } finally {
    await client.close()
    await cluster.stop()
  }
}

/** Starts a worker. @returns a function that adds jobs at a steady rate, and returns their median in ms */
function timer(queue: Queue<Stamped>): (perSecond: number, seconds: number) => Promise<number> {
  const times: number[] = []
  queue.work(({ data }) => void times.push(performance.now() - data.at), {
    concurrency: CONCURRENCY,
  })
  return async (perSecond, seconds) => {
    const since = performance.now()
    const adds = Array.from({ length: Math.ceil(perSecond * seconds) }, async (_, i) => {
      await pause((i * 1_000) / perSecond)
      await queue.add({ ...DATA, at: performance.now() }, { order: `key-${i}` })
    })
    await Promise.all(adds)
    const end = since + seconds * 1_000 + DRAIN_MS
    while (times.length < adds.length && performance.now() < end) await pause(10)
    if (times.length !== adds.length) throw new Error(`${times.length} of ${adds.length} jobs ran`)
    return medianOf(times.splice(0))
  }
}
