// CPU time of three nodes for one XADD, beside that of the floor (floor/main.ts) on TCP and on gRPC.

import { type Context, startCluster, xaddContender } from './bench-context.ts'
import { compete, cpuOf, cpuOfNodes } from './contender.ts'
import { floorContender, startFloor } from './floor/start.ts'
import { hasRedis } from './redis.ts'
import { makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

/** Connections, commands in flight on each, and the target for the ratio to the floor on TCP. */
const SHAPES = [
  [1, 1, 2],
  [50, 1, 1.5],
  [50, 16, 2],
  [50, 64, 2],
] as const
const KEY = 'bench-floor'

export async function floorPhase(context: Context): Promise<void> {
  if (!hasRedis()) {
    context.skip('redis-benchmark is not installed')
    return
  }
  const cluster = await startCluster(context, 'floor')
  const floors = [
    await startFloor(context.directory, 'tcp'),
    await startFloor(context.directory, 'grpc'),
  ]
  for (const [clients, pipeline, bound] of SHAPES) {
    const what = `XADD ${clients} x ${pipeline}, CPU of three nodes`
    context.say(what)
    const contenders = [
      await xaddContender(cluster, KEY, clients, pipeline),
      ...floors.map(floor => floorContender(floor, clients, pipeline)),
    ]
    const rounds = await compete(contenders, context.plan)
    const [ours = [], tcp = [], grpc = []] = rounds.map(each => each.map(cpuOfNodes))
    context.row(
      makeRow({
        phase: 'floor',
        what,
        unit: 'us',
        ours,
        peer: tcp,
        judged: ratios(ours, tcp),
        bound: most(bound),
        cpu: { ...cpuOf(rounds[0] ?? []), ...cpuOf(rounds[1] ?? [], 'floor ') },
        note: `the floor takes ${medianOf(grpc).toFixed(1)} us with gRPC`,
      }),
    )
  }
  await Promise.all([cluster, ...floors.flatMap(floor => floor.services)].map(each => each.stop()))
}
