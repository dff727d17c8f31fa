// The load of this node between two readings: CPU, commands, and the latency of writes.

import type { Histogram } from '../../base/metrics.ts'
import type { Ms } from '../../base/types.ts'
import type { BrokerPorts } from '../ports.ts'

const SECOND_MS: Ms = 1_000

export type MeterPorts = {
  readonly ports: BrokerPorts
  readonly tally: { readonly commands: number }
  readonly writeTimes: { readonly histogram: Histogram }
}

export type MeterReading = {
  /** Monotonic. */
  readonly at: Ms
  readonly cpuSeconds: number
  readonly commands: number
  /** The buckets of the histogram of writes. */
  readonly writes: readonly number[]
}

export type Load = {
  /** Cores. */
  readonly cpu: number
  readonly commandRate: number
  /** Null: there were no writes. */
  readonly writeP50Ms: Ms | null
  readonly writeP99Ms: Ms | null
}

/** As `histogram_quantile` of Prometheus: values are spread evenly within their bucket. */
function quantile(share: number, counts: readonly number[], bounds: readonly number[]): Ms | null {
  let left = share * counts.reduce((sum, count) => sum + count, 0)
  if (left === 0) return null
  for (const [i, bound] of bounds.entries()) {
    const count = counts[i] ?? 0
    const lower = bounds[i - 1] ?? 0
    if (count >= left) return (lower + ((bound - lower) * left) / count) * SECOND_MS
    left -= count
  }
  return (bounds.at(-1) ?? 0) * SECOND_MS
}

export class NodeMeter {
  readonly #context: MeterPorts
  readonly #writes: Histogram
  /** Two readings that are at least a second apart. */
  #older: MeterReading
  #newer: MeterReading

  constructor(context: MeterPorts) {
    this.#context = context
    this.#writes = context.writeTimes.histogram
    this.#newer = this.#take()
    this.#older = this.#newer
  }

  #take(): MeterReading {
    const { ports, tally } = this.#context
    const { user, system } = ports.process.cpu()
    return {
      at: ports.clock.monotonic(),
      cpuSeconds: user + system,
      commands: tally.commands,
      writes: this.#writes.buckets.slice(),
    }
  }

  read(): MeterReading {
    const reading = this.#take()
    if (reading.at - this.#newer.at >= SECOND_MS) {
      this.#older = this.#newer
      this.#newer = reading
    }
    return reading
  }

  /** The load in the last one to eleven seconds: the more often it is asked, the shorter. */
  recent(): Load {
    const reading = this.read()
    return this.between(this.#older, reading)
  }

  between(from: MeterReading, to: MeterReading): Load {
    const seconds = Math.max(1, (to.at - from.at) / SECOND_MS)
    const counts = to.writes.map((count, i) => count - (from.writes[i] ?? 0))
    return {
      cpu: (to.cpuSeconds - from.cpuSeconds) / seconds,
      // CONFIG RESETSTAT sets the count back.
      commandRate: Math.max(0, to.commands - from.commands) / seconds,
      writeP50Ms: quantile(0.5, counts, this.#writes.bounds),
      writeP99Ms: quantile(0.99, counts, this.#writes.bounds),
    }
  }
}
