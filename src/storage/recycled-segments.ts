// Segments that the log no longer needs, kept to be used again.
//
// Their blocks are allocated and their pages are in the page cache. With 300,000 XADD/s on three nodes of one
// machine, new pages took a third of all CPU time.
//
// Before a segment is used again, it gets a name that a start removes, and its directory is synced. Otherwise
// a crash could bring the old name back with new content, which would look like corruption (raft.md 4.1).

import { asDiskError, type Disk } from './disk.ts'
import { segmentName } from './segment.ts'

/** Most segments to keep: about as many as one snapshot makes unnecessary. */
const KEPT_MAX = 6

export class RecycledSegments {
  readonly #disk: Disk
  readonly #directory: string
  /** Size of the segments that are kept. Others are removed. */
  readonly #segmentBytes: number
  /** Paths of the segments that may be used again, oldest first. */
  readonly #kept: string[] = []
  /** Number of segments whose new names are not durable yet. */
  #leaving = 0
  /** Whether segments are kept at all. False while the disk is nearly full. */
  #holds = true

  /** Whether a segment may be used again with its old records in it, which saves writing it twice. */
  readonly mayKeepRecords: () => boolean

  constructor(disk: Disk, directory: string, segmentBytes: number, mayKeepRecords: () => boolean) {
    this.mayKeepRecords = mayKeepRecords
    this.#disk = disk
    this.#directory = directory
    this.#segmentBytes = segmentBytes
  }

  /**
   * Takes segments that the log no longer needs, oldest first, and keeps or removes them. Their files must be closed.
   */
  retire(segments: readonly { readonly number: number; readonly allocated: number }[]): void {
    const leaving: string[] = []
    for (const { number, allocated } of segments) {
      const path = `${this.#directory}/${segmentName(number)}`
      const hasPlace = this.#kept.length + this.#leaving + leaving.length < KEPT_MAX
      if (!hasPlace || allocated !== this.#segmentBytes) {
        this.#disk.removeLater(path)
        continue
      }
      try {
        this.#disk.rename(path, `${path}.tmp`)
        leaving.push(`${path}.tmp`)
      } catch (error) {
        // It keeps its name. The next start removes it.
        asDiskError(error)
      }
    }
    this.#leaving += leaving.length
    // Nothing waits for this sync. If a crash undoes a removal, the next start repeats it.
    this.#disk.syncDirectoryLater(this.#directory, error => {
      this.#leaving -= leaving.length
      if (error === null && this.#holds) for (const path of leaving) this.#kept.push(path)
      else for (const path of leaving) this.#disk.removeLater(path)
    })
  }

  /**
   * Removes a segment from the kept ones. Its old content is still in it. @returns its path, or null if there is none
   */
  take(): string | null {
    return this.#kept.shift() ?? null
  }

  /** @param holds false: removes the kept segments, and all that come from now on */
  hold(holds: boolean): void {
    this.#holds = holds
    if (!holds) for (const path of this.#kept.splice(0)) this.#disk.removeLater(path)
  }
}
