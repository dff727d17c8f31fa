// The children with ordering keys in a tenant's backlog. They may close a circle there (circles.ts).

import { getOrMake } from '../../base/get-or-make.ts'
import { hashOfKey } from '../../machine/stream/delivery/lane-hash.ts'
import type { EntryFields } from '../../machine/stream/delivery/notes.ts'
import { JOB_FIELDS } from '../../machine/stream/jobs/format.ts'
import type { Stream, StreamEntry } from '../../machine/stream/stream.ts'
import { compareIds, MIN_ID, type StreamId } from '../../machine/stream/stream-id.ts'

/** The search of a backlog begins anew at so many pairs of a key and a parent, once its front has moved. */
const PAIRS_MAX = 40_000
/** The parents that are kept for one key. */
const PARENTS_MAX = 64
const PAGE_ENTRIES = 256
const PAGE_BYTES = 1024 * 1024
/** So much is asked of the disk at once, since a report waits for it only once. */
const READ_AHEAD = 50_000
const READ_AHEAD_BYTES = 8 * PAGE_BYTES

/** A short name for the ordering key of `job` within its tenant; null: it has none. */
export function orderKeyOf(job: EntryFields): string | null {
  const lane = hashOfKey([0, 0], job, JOB_FIELDS.order, '')
  return lane && `${lane.hash} ${lane.rest}`
}

const byBacklog = new WeakMap<Stream, BacklogChildren>()

/** It lasts from one report to the next, so each entry is read once. */
export class BacklogChildren {
  readonly #backlog: Stream
  readonly #setBacks: number
  readonly #front: StreamId
  #searchedTo: StreamId = MIN_ID
  /** By key and parent, the last child, since the jobs of a key leave in their order. */
  readonly #byOrder = new Map<string, Map<string, StreamId>>()
  #pairs = 0

  private constructor(backlog: Stream) {
    this.#backlog = backlog
    this.#setBacks = backlog.setBacks
    this.#front = backlog.firstId()
  }

  static of(backlog: Stream): BacklogChildren {
    let children = byBacklog.get(backlog)
    if (children === undefined || children.#isOutdated) {
      children = new BacklogChildren(backlog)
      byBacklog.set(backlog, children)
    }
    return children
  }

  get #isOutdated(): boolean {
    const moved = compareIds(this.#backlog.firstId(), this.#front)
    const hasOlderJobs = moved < 0 || this.#backlog.setBacks !== this.#setBacks
    return hasOlderJobs || (moved > 0 && this.#pairs >= PAIRS_MAX)
  }

  /** Reads the next entries. @returns how many; null: they are being loaded from disk */
  readOn(parentOf: (entry: StreamEntry) => string | null): number | null {
    if (this.#pairs >= PAIRS_MAX) return 0
    const backlog = this.#backlog
    let [count, bytes] = [0, 0]
    const read = backlog.orElse<number | null>(() => {
      backlog.after(this.#searchedTo, cursor => {
        const id = { ms: cursor.ms, seq: cursor.seq }
        const entry = { id, bytes: cursor.bytes, bounds: cursor.bounds() }
        const parent = parentOf(entry)
        const order = parent === null ? null : orderKeyOf(entry)
        if (parent !== null && order !== null) this.#note(order, parent, id)
        this.#searchedTo = id
        count += 1
        bytes += cursor.wordBytes
        return count < PAGE_ENTRIES && bytes < PAGE_BYTES
      })
      return count
    }, null)
    if (read === null)
      backlog.foresee({ from: this.#searchedTo, count: READ_AHEAD, bytesMax: READ_AHEAD_BYTES })
    return read
  }

  #note(order: string, parent: string, id: StreamId): void {
    const parents = getOrMake(this.#byOrder, order, () => new Map<string, StreamId>())
    if (!parents.delete(parent)) this.#pairs += 1
    parents.set(parent, id)
    if (parents.size <= PARENTS_MAX) return
    parents.delete(parents.keys().next().value as string)
    this.#pairs -= 1
  }

  /** The parents that still have a child with this key in the backlog. */
  parentsBehind(order: string): string[] {
    const backlog = this.#backlog
    return [...(this.#byOrder.get(order) ?? [])]
      .filter(([, id]) => backlog.orElse(() => backlog.has(id), false))
      .map(([parent]) => parent)
  }
}
