// The Java library's worker: its heap and threads over a million jobs, and then its rate beside the TypeScript one's.

import { join } from 'node:path'
import { javaClassPath } from '../test/compat/grpc-clients/languages/java.ts'
import { missingJava } from '../test/support/maven.ts'
import { type Context, ourContender, startCluster } from './bench-context.ts'
import { IN_FLIGHT } from './bullmq.ts'
import type { Cluster, Leader } from './cluster.ts'
import { type Contender, compete, cpuOf, type Driven, perSecond } from './contender.ts'
import { Driver } from './driver.ts'
import { DATA, QUEUE, withQueue, work } from './job-loads.ts'
import { JAVA } from './libraries/appends.ts'
import { least, makeRow, most } from './report.ts'
import { ratios } from './statistics.ts'

const JOBS = { weighed: 1_000_000, round: 30_000 }
const QUICK_JOBS = { weighed: 50_000, round: 10_000 }
const PROGRAM = join(import.meta.dirname, 'libraries/Workers.java')

type Sample = { readonly heap: number; readonly threads: number }

export async function javaPhase(context: Context): Promise<void> {
  const missing = missingJava()
  if (missing) {
    context.skip(`${missing}`)
    return
  }
  const { weighed, round } = context.isQuick ? QUICK_JOBS : JOBS
  const classPath = javaClassPath()
  const cluster = await startCluster(context, 'java')
  try {
    const args = [
      PROGRAM,
      `127.0.0.1:${(await cluster.leaderOf(QUEUE)).grpc}`,
      QUEUE,
      `${IN_FLIGHT}`,
    ]
    using jvm = new Driver('the Java program', [...JAVA, '-cp', classPath, ...args])
    await weigh(context, jvm, weighed)
    await race(context, cluster, jvm, round)
  } finally {
    await cluster.stop()
  }
}

async function weigh(context: Context, jvm: Driver, count: number): Promise<void> {
  const samples = await jvm.ask<Sample[]>(`weigh ${count}`)
  for (const kind of ['heap', 'threads'] as const) {
    const sizes = samples.map(sample => sample[kind])
    const [first, last] = [sizes.slice(0, 1), sizes.slice(-1)]
    context.say(
      `${kind} after each fifth: ${sizes.map(size => Number(size.toFixed(1))).join(', ')}`,
    )
    context.row(
      makeRow({
        phase: 'java',
        what: `${kind} of a Java worker after ${count} jobs : after a fifth of them`,
        unit: kind === 'heap' ? 'MiB' : '',
        ours: last,
        peer: first,
        judged: ratios(last, first),
        bound: most(1.1),
      }),
    )
  }
}

async function race(context: Context, cluster: Cluster, jvm: Driver, count: number): Promise<void> {
  const jobs = Array.from({ length: count }, () => ({ data: DATA }))
  const side = async (drive: (leader: Leader) => Promise<Driven>): Promise<Contender> => {
    const nodes = await ourContender(cluster, QUEUE, (_, leader) => drive(leader))
    return {
      ...nodes,
      processes: () => [...nodes.processes(), { name: 'JVM', pid: jvm.pid }],
      // Both sides use the same nodes.
      hold: () => {},
      prepare: async seconds => {
        await nodes.prepare?.(seconds)
        await withQueue(await cluster.leaderOf(QUEUE), queue => queue.addMany(jobs))
      },
    }
  }
  const sides = [
    await side(() => jvm.ask(`work ${count}`)),
    await side(leader => withQueue(leader, work)),
  ]
  const [java = [], typescript = []] = await compete(sides, context.plan)
  context.row(
    makeRow({
      phase: 'java',
      what: `jobs done by the Java worker, ${IN_FLIGHT} at a time : the TypeScript worker`,
      unit: '/s',
      ours: perSecond(java),
      peer: perSecond(typescript),
      judged: ratios(perSecond(java), perSecond(typescript)),
      bound: least(0.8),
      cpu: { ...cpuOf(java), ...cpuOf(typescript, 'peer ') },
    }),
  )
}
