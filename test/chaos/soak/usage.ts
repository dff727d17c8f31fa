// The memory, disk space and open files of the nodes during a soak, and whether they stay level.

import assert from 'node:assert/strict'
import { appendFileSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { median } from '../verdict.ts'
import { MiB, NODE_MEMORY_BYTES, type Stage } from './stage.ts'

/** In a shorter run the logs and caches are still filling. */
const LEVEL_AFTER_MINUTES = 10
const GROWTH_MAX = 1.2

type Gauge = {
  readonly name: string
  /** No sample may be above it. */
  readonly limit: number
  /** Growth that is allowed besides `GROWTH_MAX`, for garbage and for whole segments. */
  readonly slack: number
  /** NaN: this system does not tell. */
  read(metric: (name: string) => number, dataDir: string): number
}

const GAUGES: readonly Gauge[] = [
  {
    name: 'resident MiB',
    limit: NODE_MEMORY_BYTES / MiB,
    slack: 32,
    read: metric => metric('process_resident_memory_bytes') / MiB,
  },
  {
    name: 'heap MiB',
    limit: NODE_MEMORY_BYTES / MiB,
    slack: 16,
    read: metric => metric('nodejs_heap_size_used_bytes') / MiB,
  },
  { name: 'disk MiB', limit: 256, slack: 16, read: (_, dataDir) => bytesIn(dataDir) / MiB },
  { name: 'open files', limit: 512, slack: 16, read: metric => metric('process_open_fds') },
]

function bytesIn(directory: string): number {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map(name => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, size) => sum + size, 0)
}

/** The median of each quarter of the samples. */
function quartersOf(samples: readonly number[]): number[] {
  const size = samples.length / 4
  return [0, 1, 2, 3].map(i =>
    median(samples.slice(Math.floor(i * size), Math.ceil((i + 1) * size))),
  )
}

/** Compares the last quarter with the second. The first is for warming up. */
export function isLevel(samples: readonly number[], slack: number): boolean {
  const [, second = 0, , last = 0] = quartersOf(samples)
  return last <= second * GROWTH_MAX + slack
}

export class Usage {
  readonly #stage: Stage
  readonly #series = new Map<string, { readonly slack: number; readonly samples: number[] }>()

  constructor(stage: Stage) {
    this.#stage = stage
  }

  /** Between two faults. */
  async sample(): Promise<void> {
    const { cluster, directory } = this.#stage
    for (const { number, dataDir } of cluster.nodes) {
      // The first try may use a connection from before the fault.
      const text = await cluster.metrics(number).catch(() => cluster.metrics(number))
      const metric = (name: string): number =>
        Number(new RegExp(`^${name} (.*)`, 'm').exec(text)?.[1])
      for (const { name, limit, slack, read } of GAUGES) {
        const [label, value] = [`n${number} ${name}`, Math.round(read(metric, dataDir))]
        if (Number.isNaN(value) && process.platform !== 'linux') continue
        appendFileSync(
          join(directory, 'usage.csv'),
          `${new Date().toISOString()},${label},${value}\n`,
        )
        assert.ok(value <= limit, `${label}: ${value} is above the limit of ${limit}`)
        const series = this.#series.get(label) ?? { slack, samples: [] }
        series.samples.push(value)
        this.#series.set(label, series)
      }
    }
  }

  get table(): string {
    const row = (label: string, cells: readonly unknown[]): string =>
      `  ${label.padEnd(18)}${cells.map(cell => `${cell}`.padStart(6)).join('')}`
    const rows = [...this.#series].map(([label, { samples }]) =>
      row(label, [...quartersOf(samples), Math.max(...samples)]),
    )
    return [row('median of quarter', [1, 2, 3, 4, 'most']), ...rows].join('\n')
  }

  check(minutes: number): string {
    if (minutes < LEVEL_AFTER_MINUTES)
      return `within the limits; growth is judged from ${LEVEL_AFTER_MINUTES} minutes on`
    const growing = [...this.#series].filter(([, { samples, slack }]) => !isLevel(samples, slack))
    assert.ok(growing.length === 0, `not level: ${growing.map(([label]) => label).join(', ')}`)
    return 'level'
  }
}
