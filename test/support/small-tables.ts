// Makes tables of ids collide, split, roll over and sweep with a few records. It applies to all machines of the process.

import { tileLimits } from '../../src/base/tile.ts'
import { generationLimits } from '../../src/machine/stream/jobs/table/generation.ts'
import { rowLimits } from '../../src/machine/stream/jobs/table/hash-rows.ts'
import { blockLimits } from '../../src/machine/stream/jobs/table/job-table.ts'
import { sweepLimits } from '../../src/machine/stream/jobs/table/sweep.ts'
import { packLimits } from '../../src/storage/snapshot-store.ts'

const ALL = [blockLimits, generationLimits, packLimits, tileLimits, rowLimits, sweepLimits]
const USUAL = ALL.map(limits => ({ ...limits }))

/** @returns what undoes it */
export function useSmallTables({
  hashes = 64,
  records = 256,
  blockRecords = 128,
} = {}): () => void {
  Object.assign(generationLimits, { hashes, records })
  blockLimits.records = blockRecords
  Object.assign(rowLimits, { changesMin: 4, bucketRows: 8 })
  tileLimits.bytesMin = 16
  Object.assign(packLimits, { uses: 6, stepBytes: 64 })
  Object.assign(sweepLimits, { stepRecords: 16, garbageMin: 8 })
  return () => {
    for (const [i, limits] of ALL.entries()) Object.assign(limits, USUAL[i])
  }
}
