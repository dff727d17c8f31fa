// This process: its memory, CPU time and limits, and the settings of V8's garbage collector.

import { machine as osMachine, type as osType, release, totalmem } from 'node:os'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import type { ProcessPort } from '../base/process.ts'
import { dataBytesOf, ENGINE_FLAGS, heapLimit, IS_TESTED_V8 } from '../config/memory-plan.ts'
import { trimAllocator } from './allocator.ts'
import { GarbageCollector } from './garbage-collector.ts'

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
 * The port for facts about this process and its machine.
 *
 * @param memoryBytes the part of the machine's memory that the node may use
 */
export function makeProcessPort(memoryBytes: number): ProcessPort {
  const collector = new GarbageCollector()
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
    collect: () => collector.collect(),
    collectYoung: () => collector.collectYoung(),
    collectSoon: done => collector.collectSoon(done),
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
