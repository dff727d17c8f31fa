// CPU time of three nodes for one XADD, beside that of the floor (floor/main.ts) on TCP and on gRPC.

import { join } from 'node:path'
import {
  type Context,
  redisDrive,
  startCluster,
  VALUE_BYTES,
  xaddContender,
} from './bench-context.ts'
import { NODES } from './cluster.ts'
import { type Contender, compete, cpuOf, cpuOfNodes } from './contender.ts'
import type { LinkKind } from './floor/link.ts'
import { freePortBase, Service } from './processes.ts'
import { hasRedis, xadd } from './redis.ts'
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
const PROGRAM = join(import.meta.dirname, 'floor/main.ts')
const START_SECONDS = 20

/** The leader is the first process. */
type Floor = { readonly port: number; readonly services: readonly Service[] }

export async function floorPhase(context: Context): Promise<void> {
  if (!hasRedis()) {
    context.say('skipped: redis-benchmark is not installed')
    return
  }
  const cluster = await startCluster(context, 'floor')
  const floors = [await startFloor(context, 'tcp'), await startFloor(context, 'grpc')]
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

async function startFloor({ directory }: Context, kind: LinkKind): Promise<Floor> {
  const offsets = Array.from({ length: NODES }, (_, i) => i)
  const port = await freePortBase(offsets)
  const start = async (...ports: number[]): Promise<Service> => {
    const args = [PROGRAM, kind, join(directory, `floor-${ports[0]}.log`), ...ports.map(String)]
    const service = new Service('the floor', process.execPath, args)
    await service.until(() => service.output.includes('ready'), START_SECONDS)
    return service
  }
  const ports = offsets.map(offset => port + offset)
  const followers = await Promise.all(ports.slice(1).map(own => start(own)))
  return { port, services: [await start(...ports), ...followers] }
}

function floorContender({ port, services }: Floor, clients: number, pipeline: number): Contender {
  const drive = redisDrive(xadd(KEY, VALUE_BYTES), clients, pipeline)
  return {
    name: 'floor',
    processes: () => services.map(({ pid }, i) => ({ name: i === 0 ? 'leader' : 'follower', pid })),
    drive: seconds => drive(seconds, port),
    // It has no timers, so it does nothing without a load.
    hold: () => {},
    release: () => {},
  }
}
