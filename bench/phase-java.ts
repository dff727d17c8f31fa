// The Java library's worker: its heap and threads over a million jobs, and then its rate beside the TypeScript one's.

import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { javaClassPath } from '../test/compat/grpc-clients/languages/java.ts'
import { missingJava } from '../test/support/maven.ts'
import { type Context, ourContender, startCluster } from './bench-context.ts'
import { IN_FLIGHT } from './bullmq.ts'
import type { Cluster, Leader } from './cluster.ts'
import { type Contender, compete, cpuOf, type Driven, perSecond } from './contender.ts'
import { DATA, QUEUE, withQueue, work } from './job-loads.ts'
import { least, makeRow, most } from './report.ts'
import { ratios } from './statistics.ts'

const JOBS = { weighed: 1_000_000, round: 30_000 }
const QUICK_JOBS = { weighed: 50_000, round: 10_000 }
const PROGRAM = join(import.meta.dirname, 'java/Workers.java')

type Sample = { readonly heap: number; readonly threads: number }
type Jvm = { readonly pid: number; ask<T>(line: string): Promise<T>; stop(): void }

export async function javaPhase(context: Context): Promise<void> {
  const missing = missingJava()
  if (missing) {
    context.say(`skipped: ${missing}`)
    return
  }
  const { weighed, round } = context.isQuick ? QUICK_JOBS : JOBS
  const classPath = javaClassPath()
  const cluster = await startCluster(context, 'java')
  let jvm: Jvm | null = null
  try {
    jvm = startJvm(classPath, await cluster.leaderOf(QUEUE))
    await weigh(context, jvm, weighed)
    await race(context, cluster, jvm, round)
  } finally {
    jvm?.stop()
    await cluster.stop()
  }
}

/** It has the JVM's default flags, and ends with its input. */
function startJvm(classPath: string, { grpc }: Leader): Jvm {
  const args = ['-cp', classPath, PROGRAM, `127.0.0.1:${grpc}`, QUEUE, String(IN_FLIGHT)]
  const child = spawn('java', args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  child.stdin.on('error', () => {})
  return {
    pid: child.pid as number,
    async ask(line) {
      child.stdin.write(`${line}\n`)
      const { done, value } = await lines.next()
      if (done) throw new Error(`the Java program has ended during "${line}"`)
      return JSON.parse(value)
    },
    stop: () => void child.kill('SIGKILL'),
  }
}

async function weigh(context: Context, jvm: Jvm, count: number): Promise<void> {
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

async function race(context: Context, cluster: Cluster, jvm: Jvm, count: number): Promise<void> {
  const jobs = Array.from({ length: count }, () => ({ data: DATA }))
  const side = async (drive: (leader: Leader) => Promise<Driven>): Promise<Contender> => {
    const nodes = await ourContender(cluster, QUEUE, (_, leader) => drive(leader))
    return {
      ...nodes,
      processes: () => [...nodes.processes(), { name: 'JVM', pid: jvm.pid }],
      // Both sides use the same nodes.
      hold: () => {},
      prepare: async () => {
        await nodes.prepare?.()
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
