// This build beside the last release: CPU time of three nodes for one XADD, in alternating rounds.
//
// Both run from their sources, with the packages of this build.

import { join } from 'node:path'
import { earlierBuild, LAST_RELEASE } from '../test/support/earlier-build.ts'
import { type Context, xaddContender } from './bench-context.ts'
import { Cluster } from './cluster.ts'
import { type Contender, compete, cpuOf, cpuOfNodes, perSecond } from './contender.ts'
import { hasRedis } from './redis.ts'
import { makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

/** Connections, and commands in flight on each. */
const SHAPES = [
  [1, 1],
  [50, 1],
  [50, 16],
  [50, 64],
] as const
const CPU_RATIO_MAX = 1.15
/** The difference is small beside the swings of a machine, so the rounds are cut into short ones. */
const PARTS = 3
const KEY = 'bench-release'

export async function releasePhase(context: Context): Promise<void> {
  const release = earlierBuild(LAST_RELEASE)
  if (release === null || !hasRedis()) {
    context.say('skipped: it needs the history of git, and redis-benchmark')
    return
  }
  const clusters: Cluster[] = []
  try {
    for (const root of [join(import.meta.dirname, '..'), release]) {
      const directory = join(context.directory, `release-${clusters.length}`)
      clusters.push(await Cluster.start(directory, { main: join(root, 'src/main.ts') }))
    }
    for (const [clients, pipeline] of SHAPES) await compare(context, clusters, clients, pipeline)
  } finally {
    for (const cluster of clusters) await cluster.stop()
  }
}

async function compare(
  context: Context,
  clusters: readonly Cluster[],
  clients: number,
  pipeline: number,
): Promise<void> {
  const what = `XADD ${clients} x ${pipeline}, CPU of three nodes`
  context.say(what)
  const contenders: Contender[] = []
  for (const cluster of clusters)
    contenders.push(await xaddContender(cluster, KEY, clients, pipeline))
  const [own = [], other = []] = await compete(contenders, {
    ...context.plan,
    rounds: context.plan.rounds * PARTS,
    seconds: context.plan.seconds / PARTS,
  })
  const rate = medianOf(ratios(perSecond(own), perSecond(other)))
  context.row(
    makeRow({
      phase: 'release',
      what,
      unit: 'us',
      ours: own.map(cpuOfNodes),
      peer: other.map(cpuOfNodes),
      judged: ratios(own.map(cpuOfNodes), other.map(cpuOfNodes)),
      bound: most(CPU_RATIO_MAX),
      cpu: cpuOf(own),
      note: `${rate.toFixed(2)} of the rate of ${LAST_RELEASE.name}`,
    }),
  )
}
