// BullMQ's jobs added and done a second: three replicas without slots, beside a redis-server with an append-only file.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { type Context, ourContender } from './bench-context.ts'
import { redisContender } from './beside-redis.ts'
import { bullmqDrives, IN_FLIGHT } from './bullmq.ts'
import { Cluster } from './cluster.ts'
import { compete, cpuOf, perSecond } from './contender.ts'
import { hasRedis, RedisServer } from './redis.ts'
import { makeRow } from './report.ts'
import { ratios } from './statistics.ts'

/** Redis' `appendfsync`. */
const RIVALS = ['no', 'always'] as const
/** A round has six turns, and the jobs of a second take longer than that to be done. */
const SHARE_OF_SECONDS = 1 / 3

export async function bullmqPhase(context: Context): Promise<void> {
  if (!hasRedis()) {
    context.skip('redis-server is not installed')
    return
  }
  const { add, work } = await bullmqDrives()
  const cluster = await Cluster.start(join(context.directory, 'bullmq'), { hasSlots: false })
  const servers: RedisServer[] = []
  try {
    const working = await ourContender(cluster, '', (seconds, { resp }) => work(seconds, resp))
    const contenders = [
      await ourContender(cluster, '', (seconds, { resp }) => add(seconds, resp)),
      { ...working, followsPrevious: true },
    ]
    for (const fsync of RIVALS) {
      const directory = join(context.directory, `redis-${fsync}`)
      mkdirSync(directory)
      const durability = ['--appendonly', 'yes', '--appendfsync', fsync, '--dir', directory]
      const server = await RedisServer.start(durability)
      servers.push(server)
      contenders.push(redisContender(server, add))
      contenders.push({ ...redisContender(server, work), followsPrevious: true })
    }
    const rounds = await compete(contenders, {
      rounds: context.plan.rounds,
      seconds: context.plan.seconds * SHARE_OF_SECONDS,
      warmUpSeconds: context.plan.warmUpSeconds / 2,
    })
    for (const [rival, fsync] of RIVALS.entries()) {
      for (const [load, what] of ['added', 'done'].entries()) {
        const own = rounds[load] ?? []
        const other = rounds[2 * (rival + 1) + load] ?? []
        context.row(
          makeRow({
            phase: 'bullmq',
            what: `jobs ${what}, ${IN_FLIGHT} at a time, appendfsync ${fsync}`,
            unit: '/s',
            ours: perSecond(own),
            peer: perSecond(other),
            judged: ratios(perSecond(own), perSecond(other)),
            cpu: { ...cpuOf(own), redis: cpuOf(other)['redis'] ?? Number.NaN },
          }),
        )
      }
    }
  } finally {
    await Promise.all([cluster, ...servers].map(server => server.stop()))
  }
}
