// One client's rate in the first seconds of a new cluster, against its rate once V8 has compiled the path of a write.

import { type Context, startCluster, VALUE_BYTES } from './bench-context.ts'
import type { Cluster } from './cluster.ts'
import { command, Pipe } from './pipe.ts'
import { xadd } from './redis.ts'
import { least, makeRow } from './report.ts'
import { ratios } from './statistics.ts'

const KEY = 'bench-cold'
const XADD = command(...xadd(KEY, VALUE_BYTES))
const SECONDS = { measured: 5, warmAfter: 30 }
const QUICK_SECONDS = { measured: 0.5, warmAfter: 1 }
const RATIO_MIN = 0.75

export async function coldPhase(context: Context): Promise<void> {
  const { measured, warmAfter } = context.isQuick ? QUICK_SECONDS : SECONDS
  const [cold, warm]: [number[], number[]] = [[], []]
  for (let round = 0; round < context.plan.rounds; round += 1) {
    const cluster = await startCluster(context, `cold-${round}`)
    cold.push(await rateOf(cluster, measured))
    await rateOf(cluster, warmAfter - measured)
    warm.push(await rateOf(cluster, measured))
    await cluster.stop()
  }
  context.row(
    makeRow({
      phase: 'cold',
      what: `XADD 1 x 1, first ${measured} s : after ${warmAfter} s`,
      unit: '/s',
      ours: cold,
      peer: warm,
      judged: ratios(cold, warm),
      bound: least(RATIO_MIN),
    }),
  )
}

/** It follows the leader, which may move to its home in the first seconds. */
async function rateOf(cluster: Cluster, seconds: number): Promise<number> {
  const end = performance.now() + seconds * 1000
  let count = 0
  while (performance.now() < end) {
    const pipe = await Pipe.open((await cluster.leaderOf(KEY)).resp)
    try {
      for (; performance.now() < end; count += 1) await pipe.exchange(XADD, 1)
    } catch (error) {
      if (!(error as Error).message.startsWith('MOVED')) throw error
    } finally {
      pipe.close()
    }
  }
  return count / seconds
}
