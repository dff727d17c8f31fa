// The limits on a node's memory, and which of them is nearest. That one decides about OOM.
//
// Three things can end a node: data beyond `maxmemory`, objects beyond the engine's heap, and a process beyond the
// machine's memory. The last one counts only while there is much data, because freed memory is used again, even if the
// process cannot return it.

import type { ProcessPort } from '../../base/process.ts'
import { inMiB } from '../../base/readable.ts'

/** Part of the engine's heap that objects may use. */
export const HEAP_SHARE_MAX = 0.8
/** Part of the node's memory that the process may use while more than half of `maxmemory` is in use. */
const RESIDENT_SHARE_MAX = 0.9
/** And more than this part of the node's memory: a small node uses half of `maxmemory` with hardly any data. */
const USED_SHARE_MIN = 3 / 8

const TEXTS = {
  data: 'its data limit (maxmemory)',
  heap: 'the limit of its JavaScript heap',
  resident: 'the limit of its resident memory (90% of node.memory_bytes)',
} as const

export type LimitUse = {
  readonly name: keyof typeof TEXTS
  readonly usedBytes: number
  /** 0: there is no limit. */
  readonly limitBytes: number
}

/** Above 1 the limit is exceeded. */
export function shareOf({ usedBytes, limitBytes }: LimitUse): number {
  return limitBytes === 0 ? 0 : usedBytes / limitBytes
}

/** @param dataBytesMax `maxmemory`. 0 turns all limits off */
export function nearestLimit(
  process: ProcessPort,
  dataBytesMax: number,
  heapShare: number = HEAP_SHARE_MAX,
  residentFrom: number = dataBytesMax / 2,
): LimitUse {
  const memory = process.memory()
  const used = memory.heap + memory.buffers
  let nearest: LimitUse = { name: 'data', usedBytes: used, limitBytes: dataBytesMax }
  if (dataBytesMax === 0) return nearest
  const compare = (name: LimitUse['name'], usedBytes: number, limit: number): void => {
    if (usedBytes / limit > shareOf(nearest))
      nearest = { name, usedBytes, limitBytes: Math.floor(limit) }
  }
  compare('heap', memory.heap, process.heapBytesMax * heapShare)
  if (used > Math.max(residentFrom, process.memoryBytes * USED_SHARE_MIN))
    compare('resident', memory.resident, process.memoryBytes * RESIDENT_SHARE_MAX)
  return nearest
}

export function reachedText({ name, usedBytes, limitBytes }: LimitUse): string {
  return `it has reached ${TEXTS[name]}, with ${inMiB(usedBytes, Math.ceil)} of ${inMiB(limitBytes)}`
}
