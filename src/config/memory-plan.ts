// Derives the size of V8's heap and the limit for data from the machine's memory.
//
// V8 fixes the size of its heap at the start of the process. So a node that was started without the flag replaces
// itself (execve) with the same program and the flag.

import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { cgroupMemory } from './cgroup.ts'

/** Share of the node's memory for the heap. The rest is for code, buffers, and fragmentation. */
const HEAP_SHARE = 0.8
/** Share of the heap for live data. The rest is garbage of one cycle. Data gets 60% of the memory, as in RabbitMQ. */
const DATA_SHARE = 0.75
const MiB = 1024 * 1024
const HEAP_MIB_MIN = 256
/** Memory for code, stacks and the C library. It covers the resident memory of an empty node. */
const FIXED_BYTES = 128 * MiB
/** A smaller node would have too little by that rule. It gets this share, within bounds (decision 50). */
const SMALL_NODE_BYTES = 384 * MiB
const SMALL_DATA = { share: 7 / 16, min: 80 * MiB, max: 160 * MiB }

/** V8's flags come and go, and an unknown one ends the start. So only this version is tuned. */
export const IS_TESTED_V8: boolean = process.versions.v8.startsWith('14.6.')

/**
 * Size of V8's young generation, in MiB: half of the default, which fits the CPU's caches better, while less would
 * need more collections. With 50 connections and 16 XADDs per pipeline, all nodes together spent 5.7 us per
 * command with 2, and 5.2 us with 8 and with 16.
 */
const YOUNG_MIB = 8
const TUNING_FLAGS = [
  // Otherwise every 64 MiB of new buffers start a full collection: five per second at 120,000 XADD/s.
  '--external-memory-accounted-in-global-limit',
  // Once a batch of replies has survived, later ones would begin old, and keep their buffers until a full collection.
  '--no-allocation-site-pretenuring',
  // Few young objects survive, so waking helper threads and waiting for them costs more than they save.
  '--no-parallel-scavenge',
  // Much code runs once for each batch, and each of its rare branches would put the compiler off by 500 calls.
  '--invocation-count-for-maglev=200',
  '--minimum-invocations-after-ic-update=20',
]
/** The flags of a node that do not shape its heap. */
export const ENGINE_FLAGS: readonly string[] = [
  '--expose-gc',
  ...(IS_TESTED_V8 ? TUNING_FLAGS : []),
]
const HEAP_FLAG = /--max[-_](old[-_]space|heap)[-_]size/

/** Bytes of the machine or, if that is less, of the container or slice that this process is in. */
export function machineMemory(): number {
  // Without a limit the system reports 0 or a number above the total memory.
  const limit = process.constrainedMemory()
  return Math.min(limit || Infinity, cgroupMemory(), totalmem())
}

/**
 * Default limit for a node's data, in bytes.
 *
 * @param memory    bytes of the machine's memory that the node may use
 * @param heapLimit bytes at which V8 ends the process
 */
export function dataBytesOf(memory: number, heapLimit: number): number {
  const room = Math.min((memory - FIXED_BYTES) * HEAP_SHARE, heapLimit)
  const ofSmall = Math.min(memory * SMALL_DATA.share, SMALL_DATA.max)
  return Math.floor(Math.max(SMALL_DATA.min, ofSmall, room * DATA_SHARE))
}

/**
 * Node.js' flags for the heap of a node, or of a tool that holds as much.
 *
 * @param memory    bytes of the machine's memory that it may use
 * @param dataBytes configured limit for data. Null or 0: derived from the memory
 */
export function heapFlagsFor(memory: number, dataBytes: number | null): readonly string[] {
  const heap = Math.max(memory * HEAP_SHARE, (dataBytes ?? 0) / DATA_SHARE)
  const heapMiB = Math.max(HEAP_MIB_MIN, Math.ceil(heap / MiB))
  const youngMiB = memory < SMALL_NODE_BYTES ? YOUNG_MIB / 2 : YOUNG_MIB
  return [`--max-semi-space-size=${youngMiB}`, `--max-old-space-size=${heapMiB}`]
}

/** All of Node.js' flags for a node. The parameters are those of `heapFlagsFor`. */
export function flagsFor(memory: number, dataBytes: number | null): readonly string[] {
  return [...ENGINE_FLAGS, ...heapFlagsFor(memory, dataBytes)]
}

/**
 * Variables for the process of a node. They make glibc return large buffers to the system, and share its free memory
 * among threads. That costs CPU time, so only small nodes get them.
 */
export function allocatorFor(memory: number): Readonly<Record<string, string>> {
  return memory < SMALL_NODE_BYTES
    ? { MALLOC_MMAP_THRESHOLD_: '131072', MALLOC_ARENA_MAX: '1' }
    : {}
}

/** Restarts this process with `flags`, unless the size of its heap was given. Process id and output stay the same. */
export function giveHeap(
  flags: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): void {
  const given = `${process.execArgv.join(' ')} ${process.env['NODE_OPTIONS'] ?? ''}`
  // An IPC channel would not survive. Windows has no execve.
  if (HEAP_FLAG.test(given) || process.channel !== undefined || !process.execve) return
  const args = [...process.execArgv, ...flags, ...process.argv.slice(1)]
  process.execve(process.execPath, [process.execPath, ...args], { ...variables, ...process.env })
}

export function heapLimit(): number {
  return getHeapStatistics().heap_size_limit
}
