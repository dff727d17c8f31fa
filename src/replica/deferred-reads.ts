// Reads that wait for blocks from the disk. All other reads and writes go on meanwhile.
//
// A read that runs again is still linearizable: its index was confirmed after it arrived, and the state only moves on.

import type { PendingFetch } from '../base/extent.ts'
import type { Ms } from '../base/types.ts'
import type { FailureReason, Requester } from './ports.ts'
import type { PendingRead } from './reads.ts'

export type DeferredRead<R> = PendingRead<R> & {
  readonly now: Ms
  /** It reads a follower's copy. */
  readonly isStale: boolean
  /** Null: it has not been tried, because it follows another one. */
  fetch: PendingFetch | null
}

export class DeferredReads<R> {
  size = 0
  /** The later reads of an ordered requester stand behind the first, or they could see an older state than it does. */
  readonly #lines = new Map<object, DeferredRead<R>[]>()

  get hasReady(): boolean {
    if (this.size === 0) return false
    for (const line of this.#lines.values()) if (isReady(line)) return true
    return false
  }

  holdsUp(requester: Requester<R>): boolean {
    return this.size > 0 && this.#lines.has(requester)
  }

  add(read: DeferredRead<R>): void {
    const key = read.requester.ordered === true ? read.requester : read
    const line = this.#lines.get(key)
    if (line === undefined) this.#lines.set(key, [read])
    else line.push(read)
    this.size += 1
  }

  /**
   * @param run tries a read. It returns false if the read has a new `fetch`
   * @returns false: the time was over before all had run that could
   */
  serve(run: (read: DeferredRead<R>) => boolean, hasTime: () => boolean): boolean {
    for (const [key, line] of this.#lines) {
      while (isReady(line) && run(line[0] as DeferredRead<R>)) {
        // An answer may have stopped the replica.
        if (this.#lines.get(key) !== line) return true
        line.shift()
        this.size -= 1
        if (line.length === 0) this.#lines.delete(key)
        if (!hasTime()) return false
      }
    }
    return true
  }

  failAll(why: FailureReason): void {
    const reads = [...this.#lines.values()].flat()
    this.#lines.clear()
    this.size = 0
    for (const { requester, tag, fetch } of reads) {
      fetch?.release()
      requester.fail(tag, why)
    }
  }
}

function isReady<R>([first]: readonly DeferredRead<R>[]): boolean {
  return first !== undefined && (first.fetch?.isReady !== false || first.requester.closed)
}
