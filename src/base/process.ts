// The port for facts about the process and its machine.

import type { Ms } from './types.ts'

/** Bytes. */
export type ProcessMemory = {
  /** Resident memory, with code and stacks. */
  readonly resident: number
  /** Objects in the JavaScript heap, including garbage that has not been collected. */
  readonly heap: number
  /** Memory reserved for that heap. */
  readonly heapReserved: number
  /** Buffers outside of the heap, which hold nearly all data. */
  readonly buffers: number
}

/** Seconds since the start. */
export type ProcessCpu = { readonly user: number; readonly system: number }

/** The last lines of the log, the configuration as JSON without its secrets, and the metrics for Prometheus. */
export type ProcessReport = 'log' | 'config' | 'metrics'

export interface ProcessPort {
  readonly pid: number
  /** `Linux 6.1.0 x86_64`. */
  readonly os: string
  readonly executable: string
  /** Version of Node.js: `v24.1.0`. */
  readonly engine: string
  /** Memory of the machine, in bytes. */
  readonly machineBytes: number
  /** The part of it that this node may use in total, in bytes. */
  readonly memoryBytes: number
  /** Size of the JavaScript heap, in bytes, at which the process ends. */
  readonly heapBytesMax: number
  /** Bytes of data that fit into both. 0: unknown. */
  readonly dataBytesMax: number
  memory(): ProcessMemory
  cpu(): ProcessCpu
  /** Collects garbage at once. Blocks the process: 300 ms for 100 MB of objects. */
  collect(): void
  /** Soon collects young objects and their buffers, unless a background collection is under way. */
  collectYoung(): void
  /** Collects garbage in the background, which takes seconds, and then calls `done`. */
  collectSoon(done: () => void): void
  /** Gives freed buffers back to the system. Blocks the process. @returns null, or why it cannot */
  release(): string | null
  /** By how many percent used memory may grow between two collections. 0: the engine chooses. */
  allowGrowth(percent: number): void
  /** Blocks the whole process. */
  stall(ms: Ms): void
  /** Text for a bug report. Absent: the node has no process of its own. */
  report?(part: ProcessReport): string
}
