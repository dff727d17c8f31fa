// One round of a flow: the consumers wait, the producers send, and every delivery is timed.

import { once } from 'node:events'
import { Worker } from 'node:worker_threads'
import { VALUE_BYTES } from '../bench-context.ts'
import { pause } from '../processes.ts'
import type { Flow } from './plan.ts'
import type { Production } from './producers.ts'
import { STAMP_MARK } from './stamp.ts'

export const PRODUCERS = 20
export const VALUE = STAMP_MARK.padEnd(VALUE_BYTES, 'x')
/** For the consumers to begin their waits. */
const SETTLE_MS = 300
/** For the acknowledgements and reads that follow the last delivery. */
const TAIL_MS = 20
const DRAIN_MS = 30_000

export type Tally = { delivered(latencyMs: number): void; failed(error: Error): void }

/** Consumers that are connected, and how to produce for them. */
export type Clients = Pick<Production, 'port' | 'producers'> & { close(): void }

export type Counts = Readonly<Record<string, number>>

export type System = {
  connect(flow: Flow, tally: Tally): Promise<Clients>
  /** CPU milliseconds so far, by role. */
  cpuMs(): Counts
  counts?(): Promise<Counts>
}

export type FlowRound = {
  readonly latenciesMs: readonly number[]
  /** CPU microseconds for a delivery, by role. */
  readonly cpu: Counts
  readonly driverCpu: number
  /** For a message. */
  readonly counts: Counts
}

/** @throws unless the number of deliveries is exactly right */
export async function runFlow(system: System, flow: Flow, seconds: number): Promise<FlowRound> {
  const { kind, rate, consumers } = flow
  const messages = Math.ceil(rate * seconds)
  const deliveries = kind === 'group' || kind === 'list' ? messages : messages * consumers
  const latenciesMs: number[] = []
  const end = Promise.withResolvers<Error | null>()
  const { port, producers, close } = await system.connect(flow, {
    delivered: ms => {
      if (latenciesMs.push(ms) === deliveries) end.resolve(null)
    },
    failed: end.resolve,
  })
  const workerData: Production = { port, producers, rate, messages }
  const thread = new Worker(new URL('./producers.ts', import.meta.url), { workerData })
  thread.on('error', end.resolve)
  const timer = setTimeout(() => end.resolve(null), seconds * 1000 + DRAIN_MS)
  try {
    await Promise.all([once(thread, 'message'), pause(SETTLE_MS)])
    const counts = (await system.counts?.()) ?? {}
    const cpuMs = system.cpuMs()
    const driver = process.cpuUsage()
    thread.postMessage('start')
    const error = await end.promise
    if (error !== null) throw error
    await pause(TAIL_MS)
    if (latenciesMs.length !== deliveries)
      throw new Error(`${flow.what}: ${latenciesMs.length} deliveries instead of ${deliveries}`)
    const used = process.cpuUsage(driver)
    return {
      latenciesMs,
      cpu: growth(cpuMs, system.cpuMs(), deliveries / 1000),
      driverCpu: (used.user + used.system) / deliveries,
      counts: growth(counts, (await system.counts?.()) ?? {}, messages),
    }
  } finally {
    clearTimeout(timer)
    close()
    await thread.terminate()
  }
}

function growth(before: Counts, after: Counts, per: number): Counts {
  return Object.fromEntries(
    Object.entries(after).map(([name, value]) => [name, (value - (before[name] ?? 0)) / per]),
  )
}
