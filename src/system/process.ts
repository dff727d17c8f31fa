// This process: its memory, CPU time and limits, and the settings of V8's garbage collector.

import { machine as osMachine, type as osType, release, totalmem } from 'node:os'
import { constants, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { ProcessPort } from '../base/process.ts'
import { dataBytesOf, ENGINE_FLAGS, heapLimit, IS_TESTED_V8 } from '../config/memory-plan.ts'
import { trimAllocator } from './allocator.ts'
import { MarkingWatch } from './marking-watch.ts'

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

type GcEntry = { readonly detail?: { readonly kind?: number } }

/**
 * Starts an incremental garbage collection. V8 has no call for that, but it starts one when this flag, which its
 * own tests use, is set.
 */
function collectSoon(done: () => void): void {
  setFlagsFromString('--stress-incremental-marking')
  const observer = new PerformanceObserver(list => {
    const kinds = list.getEntries().map(entry => (entry as GcEntry).detail?.kind)
    const isDone = kinds.includes(constants.NODE_PERFORMANCE_GC_MAJOR)
    // As soon as marking has begun, or a second collection would follow this one at once.
    if (isDone || kinds.includes(constants.NODE_PERFORMANCE_GC_INCREMENTAL))
      setFlagsFromString('--no-stress-incremental-marking')
    if (!isDone) return
    observer.disconnect()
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
  // After `setMissingFlags`, only a new context has it.
  const gc = runInNewContext('gc') as (options?: { readonly type: 'minor' }) => void
  const watch = new MarkingWatch()
  // Dead buffers count as used until the next collection of any kind begins.
  const freeBuffers = (): void => {
    // V8 would finish the marking at once, which blocks for half a second with six million objects.
    if (!watch.isMarking) gc({ type: 'minor' })
  }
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
    release: trimAllocator,
    allowGrowth: percent => {
      if (percent === growthPercent || !IS_TESTED_V8) return
      growthPercent = percent
      setFlagsFromString(`--heap-growing-percent=${percent}`)
    },
    stall: ms => {
      Atomics.wait(asleep, 0, 0, ms)
    },
  }
}

/** For a node that `giveHeap` has not restarted: its heap was given, or a process manager holds a channel to it. */
export function setMissingFlags(): void {
  for (const flag of ENGINE_FLAGS) if (!process.execArgv.includes(flag)) setFlagsFromString(flag)
}
