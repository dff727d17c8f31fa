// The memory of a simulated node: a fixed amount, and if wanted the entries that its streams keep in memory.

import type { ProcessPort } from '../../src/base/process.ts'
import { Machine } from '../../src/machine/machine.ts'
import type { Node } from '../../src/node/node.ts'
import { idleProcess } from '../support/idle-process.ts'

export type MemoryKnobs = {
  /** The data limit. */
  readonly bytesMax: number
  readonly otherBytes: number
  /** False: the node never gets full. */
  readonly countsEntries: boolean
}

/** Of the streams with more than one block. */
export function residentBytes(node: Node | null): number {
  let bytes = 0
  for (const { machine } of node?.replicas() ?? [])
    for (const keyspace of machine instanceof Machine ? machine.databases : [])
      for (const key of keyspace.table.longStreams.all) {
        const stream = keyspace.inspect(key)
        if (stream?.type === 'stream') bytes += stream.bytes - stream.storedBytes
      }
  return bytes
}

export function processWith(knobs: MemoryKnobs | undefined, node: () => Node | null): ProcessPort {
  if (knobs === undefined) return idleProcess
  const used = (): number => knobs.otherBytes + (knobs.countsEntries ? residentBytes(node()) : 0)
  return { ...idleProcess, memory: () => ({ ...idleProcess.memory(), buffers: used() }) }
}
