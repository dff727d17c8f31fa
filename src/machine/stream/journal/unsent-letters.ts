// The letters of a queue that have not arrived yet. Their texts are records in its table of cells (letters.ts).
//
// A letter's *key* is an ID: its route and the second from which it is due, and then a serial number. So the leader
// finds the letters for one slot without a look at those for a shard that is down. In snapshots:
//
//   serial  := 0, the last serial number
//   letters := 1, rows

import type { Reader } from '../../../base/bytes.ts'
import type { Ms, Slot } from '../../../base/types.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import { partsOfRows, readRows } from '../../encoding/tagged-parts.ts'
import { ID_WORDS, Rows, rowsBytes } from '../rows.ts'
import type { StreamId } from '../stream-id.ts'

/** Twice the slot to which its letters go, plus 1 if they recall children. Others report to parents. */
export type Route = number

const [SERIAL, LETTERS] = [0, 1]
const SECONDS = 2 ** 33
/** Serial numbers rise with the time, so that a queue that is made anew does not repeat them. */
const SERIALS_PER_MS = 1_024

export function routeOf(slot: Slot, isRecall: boolean): Route {
  return 2 * slot + Number(isRecall)
}

export function isRecall(route: Route): boolean {
  return route % 2 === 1
}

export function slotOfRoute(route: Route): Slot {
  return route >>> 1
}

export class UnsentLetters {
  #rows = new Rows(ID_WORDS)
  #serial = 0

  get size(): number {
    return this.#rows.size
  }

  /** @param dueAt 0: at once @returns its key */
  add(route: Route, dueAt: Ms, now: Ms): StreamId {
    const serial = Math.max(this.#serial + 1, now * SERIALS_PER_MS)
    this.#serial = Math.min(serial, Number.MAX_SAFE_INTEGER)
    const key = { ms: route * SECONDS + (Math.ceil(dueAt / 1_000) % SECONDS), seq: this.#serial }
    this.#rows.place(key)
    return key
  }

  /** Adds a letter of a backup, whose record has this key. @returns false: the key is taken */
  adopt(key: StreamId): boolean {
    if (typeof key.seq === 'number') this.#serial = Math.max(this.#serial, key.seq)
    return this.#rows.place(key)
  }

  *all(): Generator<StreamId> {
    const rows = this.#rows.copy()
    for (rows.first(); rows.valid; rows.next()) yield rows.id()
  }

  has(key: StreamId): boolean {
    return this.#rows.seek(key)
  }

  remove(key: StreamId): boolean {
    const isThere = this.#rows.seek(key)
    if (isThere) this.#rows.remove()
    return isThere
  }

  /** The first letters of `route` that are due. */
  due(route: Route, now: Ms, count: number): StreamId[] {
    const rows = this.#rows
    const last = route * SECONDS + Math.floor(now / 1_000)
    const keys: StreamId[] = []
    rows.seek({ ms: route * SECONDS, seq: 0 })
    for (; rows.valid && keys.length < count && rows.id().ms <= last; rows.next())
      keys.push(rows.id())
    return keys
  }

  dueRoutes(now: Ms): Route[] {
    const rows = this.#rows
    const routes: Route[] = []
    for (rows.first(); rows.valid;) {
      const { ms } = rows.id()
      // Only a forged row has a larger number.
      if (typeof ms !== 'number') break
      const route = Math.floor(ms / SECONDS)
      if (ms % SECONDS <= now / 1_000) routes.push(route)
      rows.seek({ ms: (route + 1) * SECONDS, seq: 0 })
    }
    return routes
  }

  /** Whether a report that was written before `time` has not arrived yet. */
  hasReportFrom(time: Ms, now: Ms): boolean {
    const isOld = ({ seq }: StreamId): boolean => seq < time * SERIALS_PER_MS
    return this.dueRoutes(now).some(
      route => !isRecall(route) && this.due(route, now, 1).some(isOld),
    )
  }

  memoryBytes(): number {
    return rowsBytes(this.size, ID_WORDS)
  }

  copy(): UnsentLetters {
    const copy = new UnsentLetters()
    copy.#rows = this.#rows.copy()
    copy.#serial = this.#serial
    return copy
  }

  cut(): Cut {
    return cutOf(this.#parts())
  }

  *#parts(): SnapshotParts {
    const [serial, rows] = [this.#serial, this.#rows.cut()]
    const { writer } = yield
    writer.u8(SERIAL)
    writer.varint(serial)
    yield* partsOfRows(LETTERS, rows)
  }

  /** Reads one part. @returns what is wrong with it, or null */
  read(reader: Reader): string | null {
    const tag = reader.u8()
    if (tag === LETTERS)
      return readRows(reader, ID_WORDS, key =>
        this.#rows.place(key) ? null : 'a letter has one row',
      )
    this.#serial = reader.count()
    return tag === SERIAL ? null : `part ${tag} of the letters is unknown here`
  }
}
