// Where the jobs of a queue have gone, so that an entry still names its job after an arrival, a death or a retry.
// A stream has a trail from SHARED_QUEUES_LEVEL on. It is bounded, and knows what it has forgotten. In snapshots:
//
//   head  := 0, ID `lettersFrom`, for each origin: IDs `lowest`, `highest` and `latest` of its gap
//   steps := 1 + number of the origin, rows
//   retries := 4, rows                 (from FENCE_LEVEL on)
//   reused := 5, ID `reusedUpTo`       (from FENCE_LEVEL on, unless it is 0-0)
//   replays := the parts of replay-ranges.ts   (from JOB_KEYS_LEVEL on)

import type { Reader } from '../../../base/bytes.ts'
import { FENCE_LEVEL, JOB_KEYS_LEVEL, LEVELS, type Level } from '../../../base/level.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import { partsOfRows, readId, readRows, writeId } from '../../encoding/tagged-parts.ts'
import { ID_WORDS, Rows, rowsBytes } from '../rows.ts'
import {
  compareIds,
  earlierId,
  equalIds,
  laterId,
  MAX_ID,
  MIN_ID,
  nextId,
  previousId,
  type StreamId,
} from '../stream-id.ts'
import { RANGES, Replays, UNFINISHED } from './replay-ranges.ts'
import { RETRY_WORDS, Retries } from './retries.ts'

/** The streams that a job can leave, by their numbers in snapshots. */
const ORIGINS = ['queue', 'later', 'dead'] as const
export type Origin = (typeof ORIGINS)[number]

/** The most steps that are kept for each origin. It decides the state, so it changes only with a level. */
export const TRAIL_STEPS_MAX = 1024
/** Each new step drops up to this many of finished jobs, so that a queue that keeps up has few. */
const DROPS_PER_STEP = 2
/** A row has the ID of a job's entry in the queue, and then its ID in the companion stream. */
const COMPANION_ID = ID_WORDS
const WORDS = 2 * ID_WORDS
const OVERHEAD_BYTES = 768
const HEAD = 0
const RETRIES = 4
const REUSED = 5

/** The steps that were forgotten began from `lowest` to `highest`, and none ended after `latest`. */
export type Gap = Readonly<Record<'lowest' | 'highest' | 'latest', StreamId>>
const NO_GAP: Gap = { lowest: MAX_ID, highest: MIN_ID, latest: MIN_ID }

function companionIdIn(rows: Rows): StreamId {
  return { ms: rows.wide(COMPANION_ID), seq: rows.wide(COMPANION_ID + 2) }
}

export class Trail {
  /** The deaths of all dead letters from this ID on are known. Earlier letters have to be searched. */
  lettersFrom: StreamId = MAX_ID
  retries = new Retries()
  replays = new Replays()
  /** A restore has joined two streams that both gave out IDs up to this one, so a dead letter may name a stranger. */
  reusedUpTo: StreamId = MIN_ID
  #steps = { queue: new Rows(WORDS), later: new Rows(WORDS), dead: new Rows(WORDS) }
  #gaps: Record<Origin, Gap> = { queue: NO_GAP, later: NO_GAP, dead: NO_GAP }

  /** Whether a dead letter that has returned to the queue may still be unfinished. */
  get hasRetries(): boolean {
    return this.#steps.dead.size > 0
  }

  /** After a replay, a job may have died twice in one entry. Its retries belong together even if that is gone. */
  get mayHaveTwins(): boolean {
    return this.replays.groups.size > 0
  }

  /** Forgets the retries that a replay no longer needs. @param firstId null: the stream is empty */
  dropRetriesBefore(firstId: StreamId | null): void {
    this.retries.dropBefore(
      firstId && this.mayHaveTwins ? (previousId(firstId) ?? MIN_ID) : firstId,
    )
  }

  /** The entry `entryId` of the queue has become the dead letter `letterId`. */
  noteDeath(entryId: StreamId, letterId: StreamId): void {
    if (equalIds(this.lettersFrom, MAX_ID)) this.lettersFrom = letterId
    this.#add('queue', entryId, letterId)
  }

  /** The entry `from` of a companion has become `entryId`. @param firstId the oldest entry that the queue still has */
  noteArrival(
    origin: 'later' | 'dead',
    from: StreamId,
    entryId: StreamId,
    firstId: StreamId,
  ): void {
    const rows = this.#steps[origin]
    for (let left = DROPS_PER_STEP; left > 0; left -= 1) {
      rows.first()
      if (!rows.valid || compareIds(rows.id(), firstId) >= 0 || this.#mayHaveDied(rows.id())) break
      rows.remove()
    }
    this.#add(origin, entryId, from)
  }

  #mayHaveDied(entryId: StreamId): boolean {
    return this.#steps.queue.seek(entryId) || this.gapAt('queue', entryId) !== null
  }

  #add(origin: Origin, entryId: StreamId, companionId: StreamId): void {
    const rows = this.#steps[origin]
    rows.place(entryId)
    rows.setWide(COMPANION_ID, companionId.ms)
    rows.setWide(COMPANION_ID + 2, companionId.seq)
    if (rows.size > TRAIL_STEPS_MAX) this.#forgetOldest(origin)
  }

  #forgetOldest(origin: Origin): void {
    const rows = this.#steps[origin]
    rows.first()
    const [inQueue, inCompanion] = [rows.id(), companionIdIn(rows)]
    const [from, to] = origin === 'queue' ? [inQueue, inCompanion] : [inCompanion, inQueue]
    const { lowest, highest, latest } = this.#gaps[origin]
    this.#gaps[origin] = {
      lowest: earlierId(lowest, from),
      highest: laterId(highest, from),
      latest: laterId(latest, to),
    }
    if (origin === 'queue') this.lettersFrom = laterId(this.lettersFrom, nextId(to) ?? MAX_ID)
    rows.remove()
  }

  /** The ID that the entry `id` of `origin` got in its next stream; null: no such step is known. */
  after(origin: Origin, id: StreamId): StreamId | null {
    const rows = this.#steps[origin]
    if (origin === 'queue') return rows.seek(id) ? companionIdIn(rows) : null
    let found: StreamId | null = null
    // A companion that was deleted may give out an ID again, so the newest step counts.
    for (rows.first(); rows.valid; rows.next())
      if (equalIds(companionIdIn(rows), id)) found = rows.id()
    return found
  }

  /** The known arrivals from a companion, oldest first: the ID there, and that in the queue. */
  *arrivals(origin: 'later' | 'dead'): Generator<[StreamId, StreamId]> {
    const rows = this.#steps[origin]
    for (rows.first(); rows.valid; rows.next()) yield [companionIdIn(rows), rows.id()]
  }

  /** @returns null: no step of the entry `id` was forgotten */
  gapAt(origin: Origin, id: StreamId): Gap | null {
    const gap = this.#gaps[origin]
    return compareIds(gap.lowest, id) <= 0 && compareIds(id, gap.highest) <= 0 ? gap : null
  }

  memoryBytes(): number {
    const { queue, later, dead } = this.#steps
    const steps = rowsBytes(queue.size + later.size + dead.size, WORDS)
    return OVERHEAD_BYTES + steps + this.retries.memoryBytes() + this.replays.memoryBytes()
  }

  copy(): Trail {
    const copy = new Trail()
    copy.lettersFrom = this.lettersFrom
    copy.retries = this.retries.copy()
    copy.replays = this.replays.copy()
    copy.reusedUpTo = this.reusedUpTo
    copy.#gaps = { ...this.#gaps }
    for (const origin of ORIGINS) copy.#steps[origin] = this.#steps[origin].copy()
    return copy
  }

  /** @param level of its reader, which gets no newer parts */
  cut(level: Level = LEVELS.max): Cut {
    return cutOf(this.#parts(level))
  }

  *#parts(level: Level): SnapshotParts {
    const gaps = ORIGINS.map(origin => this.#gaps[origin])
    const head = [this.lettersFrom, ...gaps.flatMap(gap => [gap.lowest, gap.highest, gap.latest])]
    const steps = ORIGINS.map(origin => this.#steps[origin].cut())
    const retries = this.retries.cut()
    const replays = level < JOB_KEYS_LEVEL ? null : this.replays.parts()
    const { reusedUpTo } = this
    const { writer } = yield
    writer.u8(HEAD)
    for (const id of head) writeId(writer, id)
    for (const [i, rows] of steps.entries()) yield* partsOfRows(HEAD + 1 + i, rows)
    if (level < FENCE_LEVEL) return
    yield* partsOfRows(RETRIES, retries)
    if (replays !== null) yield* replays
    if (equalIds(reusedUpTo, MIN_ID)) return
    const last = yield
    last.writer.u8(REUSED)
    writeId(last.writer, reusedUpTo)
  }

  /** Reads one part. @param before the result for the part before @returns what was read so far, or what is wrong */
  static read(reader: Reader, before: Trail | null, level: Level = LEVELS.max): Trail | string {
    const tag = reader.u8()
    if (before === null) return tag === HEAD ? Trail.#readHead(reader) : 'a trail has a head'
    if (tag === RETRIES && level >= FENCE_LEVEL)
      return readRows(reader, RETRY_WORDS, (id, words) => before.retries.adopt(id, words)) ?? before
    if ((tag === RANGES || tag === UNFINISHED) && level >= JOB_KEYS_LEVEL)
      return before.replays.read(tag, reader) ?? before
    if (tag === REUSED && level >= FENCE_LEVEL) {
      before.reusedUpTo = readId(reader)
      return before
    }
    const origin = ORIGINS[tag - HEAD - 1]
    if (origin === undefined) return 'the steps of a trail have an origin'
    const rows = before.#steps[origin]
    const flaw = readRows(reader, WORDS, (id, words) => {
      rows.place(id)
      for (const [i, word] of words.entries()) rows.setWord(COMPANION_ID + i, word)
      return rows.size > TRAIL_STEPS_MAX ? 'a trail is within its limit' : null
    })
    return flaw ?? before
  }

  static #readHead(reader: Reader): Trail {
    const trail = new Trail()
    trail.lettersFrom = readId(reader)
    for (const origin of ORIGINS)
      trail.#gaps[origin] = {
        lowest: readId(reader),
        highest: readId(reader),
        latest: readId(reader),
      }
    return trail
  }
}
