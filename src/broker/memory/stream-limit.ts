// How many streams with a backlog surely fit into a node, for OOM replies (docs/reference/many-streams.md).

import type { Census } from './data-census.ts'
import { datasetBytes } from './memory-parts.ts'

const KiB = 1024
/** Its newest block, the entries that are too few for a file, and the names of its files. */
const STREAM_BYTES = 48 * KiB
/** What the program takes of the data limit under load, and at most this part of it. */
const PROGRAM = { bytes: 50 * KiB * KiB, share: 1 / 4 }

/** Why a full node's entries stay in memory; null: the number of its streams is not the reason. */
export function tooManyStreams(census: Census, dataBytesMax: number): string | null {
  const room = dataBytesMax - Math.min(PROGRAM.bytes, dataBytesMax * PROGRAM.share)
  const limit = Math.floor(room / STREAM_BYTES)
  if (census.streams <= limit || census.entries + census.delayed < datasetBytes(census) / 2)
    return null
  return `its ${census.streams} streams with a backlog are past its limit of ${limit}, since each keeps its newest entries in memory (docs/reference/many-streams.md)`
}
