// Reads the checked file of an extent without blocking the node, for a backup.

import type { ExtentName, FileRead } from '../../../base/extent.ts'
import type { Extent } from './extent.ts'
import { type ExtentTable, Unreadable } from './extent-table.ts'
import { Fetch } from './fetch.ts'

/** @param held one of those that `ExtentKeeper.holdRecorded` has returned */
export function readWhole(held: ExtentName): FileRead {
  const extent = held as Extent
  const table = extent.owner as ExtentTable
  const fetch = new Fetch(table.cache, false)
  let file: Buffer | undefined
  return {
    poll() {
      if (file !== undefined || !fetch.isReady) return file ?? null
      fetch.begin()
      try {
        file = table.attempt(fetch, () => table.file(extent))
      } catch (error) {
        if (!(error instanceof Unreadable)) throw error
        return error.reply.text
      }
      if (file !== undefined) fetch.release()
      return file ?? null
    },
    close: () => fetch.release(),
  }
}
