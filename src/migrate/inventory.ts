// What a source has: the keys that come along, those that are left out, and those that stand in the way.

import { DATABASE_COUNT } from '../base/database.ts'
import { TABLE_LEVEL } from '../base/level.ts'
import { limits } from '../base/limits.ts'
import { counted, spellBytes, spellKey } from '../base/readable.ts'
import type { Ms } from '../base/types.ts'
import type { AskNodes } from '../load/room.ts'
import type { TargetState } from '../load/target-state.ts'
import { bytesToDisk } from '../machine/stream/extents/resident.ts'
import { queueOfTable } from '../machine/stream/jobs/table/table-key.ts'
import { Needs } from './needs.ts'
import type { Selection } from './selection.ts'
import type { TargetAbilities } from './target-abilities.ts'

/** Keys that are named for each refusal. */
export const KEYS_NAMED_MAX = 10
/** Refusals and warnings that are kept. A forged file may have any number of types and databases. */
const FINDINGS_MAX = 100
const SKIP = 'leave such keys out with --skip-keys PATTERN'

export type Refusal = {
  readonly text: string
  readonly remedy: string
  readonly count: number
  /** The first ones, spelled for a terminal. */
  readonly keys: readonly string[]
}

type Obstacle = {
  readonly text: (keys: string, verb: string) => string
  readonly remedy: string
  readonly keys: string[]
  count: number
}

/** Without abilities, the target has the newest cluster version and allows everything. */
export type InventoryOptions = Partial<TargetAbilities> & {
  readonly selection: Selection
  /** Of the target. */
  readonly hasSlots: boolean
  /** Whether the target moves the old entries of streams to disk. Absent: it does, as a new cluster. */
  readonly hasExtents?: boolean
  /** Keys that expire until then are left out. 0: none is. */
  readonly now: Ms
}

export class Inventory {
  readonly options: InventoryOptions
  /** By the name that TYPE answers. */
  readonly types = new Map<string, { keys: number; bytes: number }>()
  /** Numbers of keys, by the target's database. */
  readonly databases = new Map<number, number>()
  readonly warnings = new Set<string>()
  keys = 0
  expired = 0
  skipped = 0
  /** Keys that `--only-db` leaves out. */
  inOtherDatabases = 0
  libraries = 0
  scripts = 0
  /** What long streams will have on disk, and not in memory. */
  storedBytes = 0
  largest: { readonly key: string; readonly bytes: number } | null = null
  readonly #obstacles = new Map<string, Obstacle>()
  readonly #needs: Needs

  constructor(options: InventoryOptions) {
    this.options = options
    this.#needs = new Needs(options.hasExtents !== false)
  }

  get isRefused(): boolean {
    return this.#obstacles.size > 0
  }

  get refusals(): Refusal[] {
    return [...this.#obstacles.values()].map(({ text, remedy, count, keys }) => ({
      text: text(counted(count, 'key'), count === 1 ? 'has' : 'have'),
      remedy,
      count,
      keys,
    }))
  }

  /** Whether the key is meant to come along. Nothing is counted. */
  wants(key: Buffer, expiry: Ms): boolean {
    const { now, selection } = this.options
    return (expiry === 0 || expiry > now) && !selection.skips(key)
  }

  /** Counts a key that is left out or refused. @returns whether its value has to be looked at */
  admits(database: number, key: Buffer, expiry: Ms): boolean {
    const { selection, hasSlots } = this.options
    if (!selection.includes(database)) {
      this.inOtherDatabases += 1
      return false
    }
    if (!this.wants(key, expiry)) {
      if (selection.skips(key)) this.skipped += 1
      else this.expired += 1
      return false
    }
    const target = selection.databaseOf(database)
    if (target >= (hasSlots ? 1 : DATABASE_COUNT)) this.#refuseDatabase(database, target, key)
    else if (key.length > limits.keyBytesMax) {
      const limit = spellBytes(limits.keyBytesMax)
      const named = `${spellKey(key)} (${spellBytes(key.length)})`
      this.refuse('name', named, (keys, has) => `${keys} ${has} a name above ${limit}`, SKIP)
    } else return true
    return false
  }

  /** Counts a key that comes along. @param wholeBytes the memory of all of it, and `leastBytes` a lower bound */
  add(database: number, key: Buffer, type: string, wholeBytes: number, leastBytes: number): void {
    const { level = TABLE_LEVEL } = this.options
    if (level < TABLE_LEVEL && type === 'stream' && queueOfTable(key.latin1Slice()) !== null) {
      const text: Obstacle['text'] = (keys, has) =>
        `${keys} ${has} a table of job ids or steps, which needs cluster version ${TABLE_LEVEL}`
      this.refuse('table', spellKey(key), text, `upgrade the target, or ${SKIP}`)
    }
    this.#needs.add(key, type === 'stream', wholeBytes, leastBytes)
    const stored =
      type === 'stream' && this.options.hasExtents !== false ? bytesToDisk(wholeBytes) : 0
    const bytes = wholeBytes - stored
    this.storedBytes += stored
    const target = this.options.selection.databaseOf(database)
    const sum = this.types.get(type)
    if (sum === undefined) this.types.set(type, { keys: 1, bytes })
    else {
      sum.keys += 1
      sum.bytes += bytes
    }
    this.databases.set(target, (this.databases.get(target) ?? 0) + 1)
    this.keys += 1
    if (bytes > (this.largest?.bytes ?? 0)) this.largest = { key: spellKey(key), bytes }
  }

  refuseType(key: Buffer, type: string): void {
    const text: Obstacle['text'] = (keys, has) =>
      `${keys} ${has} the type ${type}, which Slotcast lacks`
    this.refuse(`type ${type}`, spellKey(key), text, SKIP)
  }

  /** @param bytes of the string, or of one element */
  refuseOversized(key: Buffer, bytes: number): void {
    const limit = spellBytes(limits.valueBytesMax)
    const text: Obstacle['text'] = (keys, has) =>
      `${keys} ${has} a string or an element above the limit of ${limit}`
    this.refuse('size', `${spellKey(key)} (${spellBytes(bytes)})`, text, SKIP)
  }

  /** Adds a key to the refusal `id`. */
  refuse(id: string, named: string, text: Obstacle['text'], remedy: string): void {
    if (!this.#obstacles.has(id) && this.#obstacles.size < FINDINGS_MAX)
      this.#obstacles.set(id, { text, remedy, keys: [], count: 0 })
    const obstacle = this.#obstacles.get(id)
    if (obstacle === undefined) return
    obstacle.count += 1
    if (obstacle.keys.length < KEYS_NAMED_MAX && named !== '') obstacle.keys.push(named)
  }

  warn(text: string): void {
    if (this.warnings.size < FINDINGS_MAX) this.warnings.add(text)
  }

  /** Call it after the last key. */
  warnOfEmptyDatabases(): void {
    const { selection } = this.options
    for (const database of selection.only)
      if (!this.isRefused && !this.databases.has(selection.databaseOf(database)))
        this.warn(`--only-db names database ${database}, from which no key is migrated`)
  }

  /** Call it after the last key. A target with keys cannot tell what will be free. @returns the new warnings */
  async checkRoom(target: TargetState, askNodes: AskNodes | undefined): Promise<string[]> {
    if (askNodes === undefined || target.keys > 0 || this.keys === 0) return []
    const { shortages, warnings } = await this.#needs.fit(target, askNodes)
    for (const text of warnings) this.warn(text)
    for (const text of shortages)
      this.refuse(
        'room',
        text,
        () => 'the data cannot fit the target, even by the lowest estimate',
        'use larger nodes (docs/sizing.md), or leave keys out with --skip-keys or --only-db',
      )
    return warnings
  }

  #refuseDatabase(database: number, target: number, key: Buffer): void {
    const { hasSlots, selection } = this.options
    const has = hasSlots
      ? 'a cluster with slots has only 0'
      : `Slotcast has 0 to ${DATABASE_COUNT - 1}`
    const other = hasSlots && target < DATABASE_COUNT ? ', or a cluster without slots' : ''
    const text = (keys: string): string => `database ${database} has ${keys}: ${has}`
    this.refuse(
      `database ${database}`,
      spellKey(key),
      text,
      `use --db ${database}:0${other}${selection.only.has(database) ? '' : ', or choose databases with --only-db'}`,
    )
  }
}

/** Refusals as lines for a terminal. */
export function spellRefusals(refusals: readonly Refusal[]): string {
  return refusals
    .flatMap(({ text, remedy, count, keys }) => [
      text,
      ...keys.map(key => `    ${key}`),
      ...(keys.length > 0 && count > keys.length ? [`    and ${count - keys.length} more`] : []),
      `  To continue, ${remedy}.`,
    ])
    .join('\n')
}
