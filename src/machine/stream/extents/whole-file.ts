// Reads the checked files of extents without blocking the node, for a backup or a slot move.

import type { ExtentName, FilesRead } from '../../../base/extent.ts'
import type { Extent } from './extent.ts'
import { type ExtentTable, Unreadable } from './extent-table.ts'
import { Fetch } from './fetch.ts'

/** Asks for all of them at once. @returns null: ask again soon. @throws Unreadable, unless `fetch` is urgent */
export function wholeFiles(extents: readonly Extent[], fetch: Fetch): Buffer[] | null {
  if (!fetch.isReady) return null
  fetch.begin()
  const files = extents.map(extent => {
    const table = extent.owner as ExtentTable
    return table.attempt(fetch, () => table.file(extent))
  })
  if (fetch.isLacking) return null
  fetch.release()
  return files as Buffer[]
}

/** @param held one or more of those that `ExtentKeeper.holdRecorded` has returned */
export function readWhole(held: readonly ExtentName[]): FilesRead {
  const extents = held as readonly [Extent, ...Extent[]]
  const fetch = new Fetch((extents[0].owner as ExtentTable).cache, false)
  let files: Buffer[] | null = null
  return {
    poll() {
      try {
        files ??= wholeFiles(extents, fetch)
        return files
      } catch (error) {
        if (!(error instanceof Unreadable)) throw error
        return error.reply.text
      }
    },
    close: () => fetch.release(),
  }
}
