// What a stream has as a queue of jobs, from JOBS_LEVEL on. In snapshots:
//
//   head     := 0, time limit, pinned settings, count of finished jobs
//   renewals := 1, rows
//   groups   := 2, list of: name, given options, time limit + 1      (from SHARED_QUEUES_LEVEL on)
//   removed  := 3, rows                                              (from SHARED_QUEUES_LEVEL on)
//   done     := 4, list of the jobs of latest-done.ts                (from SHARED_QUEUES_LEVEL on)
//   tenants  := 5, a part of tenants/queue-tenants.ts                (from TENANTS_LEVEL on)
//   journals := 6, a part of journal/journals.ts                     (from JOURNAL_LEVEL on)
//   letters  := 7, a part of journal/unsent-letters.ts               (from JOURNAL_LEVEL on)
//   load     := 8, its number, unless that is 0                      (from JOURNAL_LEVEL on)

import type { Reader } from '../../../base/bytes.ts'
import {
  JOURNAL_LEVEL,
  LEVELS,
  type Level,
  SHARED_QUEUES_LEVEL,
  TENANTS_LEVEL,
} from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import {
  partsOfCut,
  partsOfList,
  partsOfRows,
  readList,
  readRows,
} from '../../encoding/tagged-parts.ts'
import { ATTEMPT_TEXT_MAX } from '../delivery/attempts.ts'
import { RENEWAL_WORDS, Renewals } from '../delivery/renewals.ts'
import type { Groups } from '../groups/groups.ts'
import { Journals } from '../journal/journals.ts'
import { UnsentLetters } from '../journal/unsent-letters.ts'
import { ID_WORDS, Rows, rowsBytes } from '../rows.ts'
import type { StreamId } from '../stream-id.ts'
import { QueueTenants } from '../tenants/queue-tenants.ts'
import { ALL_OPTIONS, WORKERS } from './format.ts'
import { LatestDone } from './latest-done.ts'

/** The settings of the group for which workers have defaults. */
export const WORKER_SETTINGS = [
  'lease',
  'maxDeliveries',
  'backoffMin',
  'backoffMax',
  'rateCount',
  'rateMs',
  'consumerTtl',
  'orderBy',
] as const
/** As in snapshots. Values that are only valid together share a bit. */
const PIN_BITS: Readonly<Record<string, number>> = {
  ...{ lease: 1, maxDeliveries: 2, backoffMin: 4, backoffMax: 4, rateCount: 8, rateMs: 8 },
  ...{ consumerTtl: 16, orderBy: 32, maxLength: 64 },
}
const PINNED_MAX = 127

const OVERHEAD_BYTES = 192

const HEAD = 0
const RENEWALS = 1
const GROUPS = 2
const REMOVED = 3
const DONE = 4
const TENANTS = 5
const JOURNALS = 6
const LETTERS = 7
const LOAD = 8
const GROUP_BYTES = 128

/** What the workers of one group have given. */
export type GroupOptions = {
  /** The OPTION_BITS of the options that a worker has given since they were last reset. */
  readonly given: number
  /** The group's own time limit; 0: it has none; null: that of the queue applies. */
  readonly timeout: Ms | null
}

const NO_GROUPS: ReadonlyMap<string, GroupOptions> = new Map()

export class QueueState {
  /** The time limit for jobs and groups that have none of their own; 0: none. */
  timeout: Ms = 0
  doneCount = 0
  /** The jobs that were removed while a further group ran them (removal.ts). */
  removed = new Rows(ID_WORDS)
  latestDone = new LatestDone()
  /** Null: it has had neither a job of a tenant nor limits for them. */
  tenants: QueueTenants | null = null
  /** Null: no job has had a journal. */
  journals: Journals | null = null
  letters: UnsentLetters | null = null
  /** The shared load that has last brought journals or letters; 0: none has. */
  load = 0
  #pinned = 0
  /** When the running jobs of `workers` have started. */
  renewals = new Renewals()

  /** The managed groups that a worker has joined. A change makes a new map, so cuts and copies can share it. */
  #groups: ReadonlyMap<string, GroupOptions> = NO_GROUPS

  /** Undefined: no worker has joined the group from SHARED_QUEUES_LEVEL on. */
  optionsOf(group: string): GroupOptions | undefined {
    return this.#groups.get(group)
  }

  setOptions(group: string, options: GroupOptions): void {
    this.#groups = new Map(this.#groups).set(group, options)
  }

  forgetGroup(group: string): void {
    if (this.#groups.has(group))
      this.#groups = new Map([...this.#groups].filter(([name]) => name !== group))
  }

  /** Whether a worker of any group has given the option with this bit. */
  wasGiven(bit: number): boolean {
    return [...this.#groups.values()].some(({ given }) => (given & bit) !== 0)
  }

  /** Configuring the queue has replaced the value of the option with this bit. */
  forgetGiven(bit: number): void {
    for (const [name, options] of this.#groups)
      if (options.given & bit) this.setOptions(name, { ...options, given: options.given & ~bit })
  }

  timeoutOf(group: string): Ms {
    return this.#groups.get(group)?.timeout ?? this.timeout
  }

  /** Configuring a queue replaces what the workers of `workers` have given, as it does for their other options. */
  storeTimeout(timeout: Ms): void {
    const options = this.#groups.get(WORKERS)
    this.timeout = timeout
    if (options !== undefined) this.setOptions(WORKERS, { ...options, timeout: null })
  }

  /** The part that DUMP writes: the settings, without counts and running jobs. Null: all are defaults. */
  definition({ managed }: Groups): QueueState | null {
    const groups = managed.flatMap(([name]) => {
      const options = this.#groups.get(name)
      return options?.given ? [[name, options] as const] : []
    })
    if (this.timeout === 0 && this.#pinned === 0 && groups.length === 0 && this.tenants === null)
      return null
    const copy = new QueueState()
    copy.tenants = this.tenants?.definition() ?? null
    copy.timeout = this.timeout
    copy.#pinned = this.#pinned
    copy.#groups = new Map(groups)
    return copy
  }

  /** Whether a worker's default leaves this setting alone. */
  isPinned(setting: string): boolean {
    return (this.#pinned & bitOf(setting)) !== 0
  }

  pin(setting: string): void {
    this.#pinned |= bitOf(setting)
  }

  unpinGroup(): void {
    for (const setting of WORKER_SETTINGS) this.#pinned &= ~bitOf(setting)
  }

  isRemoved(id: StreamId): boolean {
    return this.removed.seek(id) || this.renewals.isRemoved(id)
  }

  countDone(count: number): void {
    this.doneCount = Math.min(this.doneCount + count, Number.MAX_SAFE_INTEGER)
  }

  noteDone(id: StreamId): void {
    this.countDone(1)
    this.renewals.forget(id)
  }

  memoryBytes(): number {
    const rows =
      this.renewals.memoryBytes() +
      rowsBytes(this.removed.size, ID_WORDS) +
      (this.tenants?.memoryBytes() ?? 0) +
      (this.journals?.memoryBytes() ?? 0) +
      (this.letters?.memoryBytes() ?? 0)
    return OVERHEAD_BYTES + rows + this.#groups.size * GROUP_BYTES + this.latestDone.memoryBytes()
  }

  copy(): QueueState {
    const copy = new QueueState()
    copy.timeout = this.timeout
    copy.doneCount = this.doneCount
    copy.latestDone = this.latestDone.copy()
    copy.tenants = this.tenants?.copy() ?? null
    copy.journals = this.journals?.copy() ?? null
    copy.letters = this.letters?.copy() ?? null
    copy.load = this.load
    copy.removed = this.removed.copy()
    copy.#pinned = this.#pinned
    copy.renewals = this.renewals.copy()
    copy.#groups = this.#groups
    return copy
  }

  /** @param level of its reader, which gets no newer parts */
  cut(level: Level = LEVELS.max): Cut {
    return cutOf(this.#parts(level))
  }

  *#parts(level: Level): SnapshotParts {
    const removed = this.removed.cut()
    const head = [this.timeout, this.#pinned, this.doneCount]
    const rows = this.renewals.cut()
    const groups = [...this.#groups]
    const done = this.latestDone.copy()
    const tenants = level < TENANTS_LEVEL ? undefined : this.tenants?.cut()
    const journals = level >= JOURNAL_LEVEL && this.journals?.size ? this.journals.cut() : undefined
    const letters = level < JOURNAL_LEVEL ? undefined : this.letters?.cut()
    const load = level < JOURNAL_LEVEL ? 0 : this.load
    const { writer } = yield
    writer.u8(HEAD)
    for (const value of head) writer.varint(value)
    yield* partsOfRows(RENEWALS, rows)
    if (level < SHARED_QUEUES_LEVEL) return
    yield* partsOfList(GROUPS, groups, (out, [name, { given, timeout }]) => {
      out.latin1(name)
      out.varint(given)
      out.varint(timeout === null ? 0 : timeout + 1)
    })
    yield* partsOfRows(REMOVED, removed)
    yield* partsOfList(DONE, done.items(), LatestDone.write)
    if (tenants !== undefined) yield* partsOfCut(TENANTS, tenants)
    if (journals !== undefined) yield* partsOfCut(JOURNALS, journals)
    if (letters !== undefined) yield* partsOfCut(LETTERS, letters)
    if (load === 0) return
    const last = yield
    last.writer.u8(LOAD)
    last.writer.varint(load)
  }

  /**
   * Reads one part.
   *
   * @param before   the result for the part before
   * @param isShared the parts of SHARED_QUEUES_LEVEL are known
   * @returns what was read so far, or what is wrong
   */
  static read(
    reader: Reader,
    before: QueueState | null,
    isShared = true,
    knowsTenants = true,
  ): QueueState | string {
    const tag = reader.u8()
    if (knowsTenants && before !== null && tag === TENANTS)
      return before.#readTenants(reader) ?? before
    if (knowsTenants && before !== null && tag === JOURNALS) {
      before.journals ??= new Journals()
      return before.journals.read(reader) ?? before
    }
    if (knowsTenants && before !== null && tag === LETTERS) {
      before.letters ??= new UnsentLetters()
      return before.letters.read(reader) ?? before
    }
    if (knowsTenants && before !== null && tag === LOAD) {
      before.load = reader.count()
      return before
    }
    if (isShared && before !== null && tag === GROUPS) return before.#readGroups(reader) ?? before
    if (isShared && before !== null && tag === REMOVED)
      return readRows(reader, ID_WORDS, id => before.#adoptRemoved(id)) ?? before
    if (isShared && before !== null && tag === DONE)
      return readList(reader, () => before.latestDone.read(reader)) ?? before
    if (tag !== (before === null ? HEAD : RENEWALS)) return 'a queue begins with its head'
    if (before !== null)
      return (
        readRows(reader, RENEWAL_WORDS, (id, words) => before.renewals.adopt(id, words)) ?? before
      )
    const queue = new QueueState()
    queue.timeout = reader.count()
    queue.#pinned = reader.count()
    queue.doneCount = reader.count()
    const fits = queue.timeout <= limits.durationMsMax && queue.#pinned <= PINNED_MAX
    return fits ? queue : 'the settings of a queue are in their limits'
  }

  #readTenants(reader: Reader): string | null {
    const tenants = QueueTenants.read(reader, this.tenants)
    if (typeof tenants === 'string') return tenants
    this.tenants = tenants
    return null
  }

  #readGroups(reader: Reader): string | null {
    const groups = new Map(this.#groups)
    this.#groups = groups
    return readList(reader, () => {
      const [name, given, timeout] = [reader.latin1(), reader.count(), reader.count() - 1]
      groups.set(name, { given, timeout: timeout < 0 ? null : timeout })
      const fits =
        name.length <= ATTEMPT_TEXT_MAX && given <= ALL_OPTIONS && timeout <= limits.durationMsMax
      return fits ? null : 'the options of a group are in their limits'
    })
  }

  #adoptRemoved(id: StreamId): string | null {
    return this.removed.place(id) ? null : 'a job is removed once'
  }
}

function bitOf(setting: string): number {
  return PIN_BITS[setting] ?? 0
}

export function queueStateOf(stream: { queue: QueueState | null }): QueueState {
  stream.queue ??= new QueueState()
  return stream.queue
}
