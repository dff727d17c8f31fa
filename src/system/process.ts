// This process: its memory, CPU time and limits, and the settings of V8's garbage collector.

import { machine as osMachine, type as osType, release, totalmem } from 'node:os'
import { constants, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { ProcessPort } from '../base/process.ts'
import { dataBytesOf, heapLimit } from '../config/memory-plan.ts'

const US_PER_SECOND = 1e6

/** Assumed when the system does not report a limit. */
const OPEN_FILES_DEFAULT = 1024

/** Limit of open files and sockets (`ulimit -n`). Node.js has raised it to the hard limit. */
export function openFilesMax(): number {
  const { report } = process
  // Otherwise the report does a DNS lookup for each open connection.
  Object.assign(report, { excludeNetwork: true })
  // Without an error of ours, the report makes one and reads its stack, which loads the source maps.
  const nothing = { name: '', message: '', stack: '' }
  const { userLimits } = report.getReport(nothing) as {
    readonly userLimits?: { readonly open_files?: { readonly soft: number | string } }
  }
  const soft = userLimits?.open_files?.soft
  if (soft === 'unlimited') return Number.MAX_SAFE_INTEGER
  return typeof soft === 'number' ? soft : OPEN_FILES_DEFAULT
}

/**
 * Starts an incremental garbage collection. V8 has no call for that, but it starts one when this flag, which its
 * own tests use, is set.
 */
function collectSoon(done: () => void): void {
  setFlagsFromString('--stress-incremental-marking')
  const observer = new PerformanceObserver(list => {
    const isDone = list.getEntries().some(entry => {
      const { detail } = entry as { readonly detail?: { readonly kind?: number } }
      return detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR
    })
    if (!isDone) return
    observer.disconnect()
    setFlagsFromString('--no-stress-incremental-marking')
    done()
  })
  observer.observe({ entryTypes: ['gc'] })
}

/**
 * The port for facts about this process and its machine.
 *
 * @param memoryBytes the part of the machine's memory that the node may use
 */
export function makeProcessPort(memoryBytes: number): ProcessPort {
  // The flag must be set before the context is created.
  setFlagsFromString('--expose-gc')
  const gc = runInNewContext('gc') as (options?: { readonly type: 'minor' }) => void
  // Dead buffers count as used until the next collection of any kind begins.
  const freeBuffers = (): void => gc({ type: 'minor' })
  let growthPercent = 0
  const asleep = new Int32Array(new SharedArrayBuffer(4))
  return {
    pid: process.pid,
    os: `${osType()} ${release()} ${osMachine()}`,
    executable: process.execPath,
    engine: process.version,
    machineBytes: totalmem(),
    memoryBytes,
    heapBytesMax: heapLimit(),
    dataBytesMax: dataBytesOf(memoryBytes, heapLimit()),
    memory: () => {
      const { used_heap_size: heap, total_heap_size, external_memory } = getHeapStatistics()
      return {
        heap,
        heapReserved: total_heap_size,
        buffers: external_memory,
        // The system has to be asked for it, and it is seldom needed.
        get resident(): number {
          return process.memoryUsage.rss()
        },
      }
    },
    cpu: () => {
      const { user, system } = process.cpuUsage()
      return { user: user / US_PER_SECOND, system: system / US_PER_SECOND }
    },
    collect: () => {
      gc()
      freeBuffers()
    },
    collectYoung: freeBuffers,
    collectSoon: done =>
      collectSoon(() => {
        freeBuffers()
        done()
      }),
    allowGrowth: percent => {
      if (percent === growthPercent) return
      growthPercent = percent
      setFlagsFromString(`--heap-growing-percent=${percent}`)
    },
    stall: ms => {
      Atomics.wait(asleep, 0, 0, ms)
    },
  }
}

/**
 * Makes V8 optimize sooner. Much of a node's code runs only once for each batch, and each of its rare branches would
 * put the compiler off by another 500 calls.
 */
export function tuneCompilers(): void {
  setFlagsFromString('--invocation-count-for-maglev=200')
  setFlagsFromString('--minimum-invocations-after-ic-update=20')
}

/**
 * Tunes V8 for a small heap with many short-lived buffers.
 *
 * By default every 64 MiB of new buffers start a full collection. At 120,000 XADD/s there were five per second, and
 * the marking threads took a quarter of each node's CPU. With buffers counted towards the limit of the heap there
 * is one in two seconds, for which one marking thread is enough.
 *
 * Once V8 has seen a batch of replies survive, it would also make all later ones in the old generation, where they keep
 * their buffers until a full collection.
 */
export function tuneMemory(): void {
  setFlagsFromString('--external-memory-accounted-in-global-limit')
  setFlagsFromString('--concurrent-marking-max-worker-num=1')
  setFlagsFromString('--no-allocation-site-pretenuring')
}
