// Metrics of the process and its machine. Those of the process have the names that prom-client gives them, so that
// dashboards for Node.js work. Some also have the name that the first release gave them.

import { readdirSync, statSync } from 'node:fs'
import { constants, PerformanceObserver } from 'node:perf_hooks'
import type { Labels, Metrics } from '../base/metrics.ts'
import { VERSION } from '../base/version.ts'
import { spaceOf } from '../storage/node-disk.ts'
import { timerDelay } from './ports.ts'

const US_PER_SECOND = 1e6
const NS_PER_SECOND = 1e9
const MS_PER_SECOND = 1e3
const DESCRIPTORS = '/proc/self/fd'

const GC_KINDS = {
  minor: constants.NODE_PERFORMANCE_GC_MINOR,
  major: constants.NODE_PERFORMANCE_GC_MAJOR,
  incremental: constants.NODE_PERFORMANCE_GC_INCREMENTAL,
  weakcb: constants.NODE_PERFORMANCE_GC_WEAKCB,
}

/** Registers the metrics of the process. @param openFilesMax its limit of open files */
export function measureProcess(metrics: Metrics, openFilesMax: number): void {
  const gauge = (name: string, help: string, read: () => number): void =>
    metrics.gauge({ name, help, read })
  const info = (name: string, help: string, labels: Labels): void =>
    metrics.series({ name, help, read: () => [[labels, 1]] })
  const [major = '', minor = '', patch = ''] = process.versions.node.split('.')
  const { version } = process
  info('build_info', 'Version of Slotcast.', { version: VERSION })
  info('nodejs_version_info', 'Version of Node.js.', { version, major, minor, patch })
  const startedAt = Date.now() / MS_PER_SECOND - process.uptime()
  gauge('process_start_time_seconds', 'When the process began, as Unix time.', () => startedAt)
  const cpu = (of: 'user' | 'system'): number => process.cpuUsage()[of] / US_PER_SECOND
  gauge('process_cpu_user_seconds_total', 'CPU time used by the program.', () => cpu('user'))
  gauge('process_cpu_system_seconds_total', 'CPU time used by the kernel.', () => cpu('system'))
  gauge('process_cpu_seconds_total', 'CPU time used by both.', () => cpu('user') + cpu('system'))
  gauge(
    'process_cpu_seconds',
    'Older name of process_cpu_seconds_total.',
    () => cpu('user') + cpu('system'),
  )
  gauge('process_resident_memory_bytes', 'Resident memory.', () => process.memoryUsage.rss())
  gauge('process_max_fds', 'Limit of open files and sockets.', () => openFilesMax)
  metrics.series({
    name: 'process_open_fds',
    help: 'Open files and sockets. Only on Linux.',
    // Since Linux 6.2 the size of the directory is the count. Listing it takes longer with each client.
    read: () => sampleOf(() => statSync(DESCRIPTORS).size || readdirSync(DESCRIPTORS).length),
  })
  const memory = (of: keyof NodeJS.MemoryUsage) => (): number => process.memoryUsage()[of]
  gauge('nodejs_heap_size_total_bytes', 'Memory reserved for the heap.', memory('heapTotal'))
  gauge(
    'nodejs_heap_size_used_bytes',
    'Objects in the heap, including garbage.',
    memory('heapUsed'),
  )
  gauge('nodejs_heap_used_bytes', 'Older name of nodejs_heap_size_used_bytes.', memory('heapUsed'))
  gauge('nodejs_external_memory_bytes', 'Memory outside the heap.', memory('external'))
  gauge('nodejs_array_buffers_bytes', 'Of that memory, the buffers.', memory('arrayBuffers'))
  measureLoop(metrics)
  measureCollector(metrics)
}

/** Registers the space of the file system that has `directory`. */
export function measureDisk(metrics: Metrics, directory: string, reserveBytes: number): void {
  const space = (name: string, help: string, of: 'sizeBytes' | 'freeBytes'): void =>
    metrics.series({
      name,
      help,
      read: () => sampleOf(() => spaceOf(directory)[of]),
    })
  space('disk_size_bytes', 'Size of the file system that has the data directory.', 'sizeBytes')
  space('disk_free_bytes', 'Free space of that file system.', 'freeBytes')
  metrics.gauge({
    name: 'disk_reserve_bytes',
    help: 'Free space below which commands that add data are refused.',
    read: () => reserveBytes,
  })
}

/** No sample if the system cannot tell. The other metrics are needed most when a disk fails. */
function sampleOf(read: () => number): (readonly [Labels, number])[] {
  try {
    return [[{}, read()]]
  } catch {
    return []
  }
}

/**
 * Registers the delay of the event loop since the last scrape: how late timers ran.
 * `monitorEventLoopDelay` of Node.js would wake the process for each sample.
 */
function measureLoop(metrics: Metrics): void {
  const lag = (name: string, which: string, read: () => number): void =>
    metrics.gauge({
      name: `nodejs_eventloop_lag_${name}_seconds`,
      help: `Event loop delay since the last scrape: ${which}.`,
      read: () => read() / NS_PER_SECOND,
    })
  for (const percent of [50, 90, 99])
    lag(`p${percent}`, `${percent}th percentile`, () => timerDelay.percentile(percent))
  metrics.gauge({
    name: 'nodejs_eventloop_delay_seconds',
    help: 'Event loop delay since the last scrape, under its older name.',
    label: 'quantile',
    read: () =>
      new Map(
        [0.5, 0.99, 0.999, 1].map(q => [`${q}`, timerDelay.percentile(q * 100) / NS_PER_SECOND]),
      ),
  })
  // Gauges are read in the order of their registration, so the last one begins the next period.
  lag('max', 'maximum', () => {
    const { max } = timerDelay
    timerDelay.reset()
    return max
  })
}

function measureCollector(metrics: Metrics): void {
  const help = 'Pauses of the garbage collector.'
  const pauses = new Map(
    Object.entries(GC_KINDS).map(([kind, code]) => [
      code,
      metrics.histogram('nodejs_gc_duration_seconds', help, { kind }),
    ]),
  )
  const all = metrics.histogram(
    'nodejs_gc_pause_seconds',
    'Pauses of the garbage collector, of all kinds.',
  )
  new PerformanceObserver(list => {
    for (const entry of list.getEntries()) {
      const { kind } = (entry as unknown as { detail: { kind: number } }).detail
      // Node.js has no name for a minor collection that marks and sweeps.
      const histogram = pauses.get(kind) ?? pauses.get(GC_KINDS.minor)
      histogram?.observe(entry.duration / MS_PER_SECOND)
      all.observe(entry.duration / MS_PER_SECOND)
    }
  }).observe({ entryTypes: ['gc'] })
}
