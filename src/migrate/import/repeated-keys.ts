// Finds keys that would arrive twice, from two files or two databases, in a fixed amount of memory.
//
// The files of a cluster have different slots, so most keys need no look. The others are compared by a hash of 64 bits.
// If they are too many for one table, the files are read once for each share of the hashes.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { DATABASE_COUNT } from '../../base/database.ts'
import { hash128, hashWords } from '../../base/hash128.ts'
import { spellKey } from '../../base/readable.ts'
import { SLOT_COUNT, slotOf } from '../../base/slot.ts'
import type { Inventory } from '../inventory.ts'
import type { RdbFile } from '../rdb/file.ts'
import { RdbScanner } from '../rdb/scanner.ts'
import { TURN_BYTES } from './load-file.ts'

/** Their table takes 64 MiB. */
const PASS_KEYS_MAX = 4_000_000
const TABLE_LOAD = 0.72
/** A row of the table: two words of the hash, and the origin. */
const ROW = 3
const SHARED = -1
/** With so many slots in use, a gap of GAP_SLOTS does not come by chance. */
const SPREAD_SLOTS = 600
const GAP_SLOTS = 1000

type Origin = { readonly file: RdbFile; readonly database: number }

export class RepeatedKeys {
  readonly #inventory: Inventory
  readonly #passKeysMax: number
  /** The first has the number 1. */
  readonly #origins: Origin[] = []
  /** For each slot of each database of the target: the number of its only origin, SHARED, or 0. */
  readonly #owners = new Int32Array(DATABASE_COUNT * SLOT_COUNT)
  readonly #counts = new Float64Array(DATABASE_COUNT * SLOT_COUNT)
  #keys = 0

  constructor(inventory: Inventory, passKeysMax = PASS_KEYS_MAX) {
    this.#inventory = inventory
    this.#passKeysMax = passKeysMax
  }

  /** Call it for each key of each file, before `find`. */
  note(file: RdbFile, database: number, key: Buffer): void {
    const cell = this.#cellOf(database, key)
    if (cell < 0) return
    this.#keys += 1
    const origin = this.#originOf(file, database)
    const owner = this.#owners[cell]
    this.#owners[cell] = owner === 0 || owner === origin ? origin : SHARED
    this.#counts[cell] = (this.#counts[cell] as number) + 1
  }

  /** The widest range of slots without keys, if keys are spread over the others. It hints at a missing file. */
  gap(): readonly [first: number, last: number] | null {
    if (this.#keys < SPREAD_SLOTS) return null
    const used = [...this.#owners.subarray(0, SLOT_COUNT).keys()].filter(i => this.#owners[i] !== 0)
    let widest: readonly [number, number] = [0, 0]
    for (const [i, slot] of [...used, SLOT_COUNT].entries()) {
      const first = (used[i - 1] ?? -1) + 1
      if (slot - 1 - first > widest[1] - widest[0]) widest = [first, slot - 1]
    }
    return used.length >= SPREAD_SLOTS && widest[1] - widest[0] >= GAP_SLOTS ? widest : null
  }

  /** Adds the repeated keys to the inventory's refusals. @param onProgress gets the share that is done */
  async find(files: readonly RdbFile[], onProgress: (done: number) => void): Promise<void> {
    // Only a damaged file repeats its own keys, which is worth one pass and no more.
    const takesAll = this.#keys <= this.#passKeysMax
    const isSuspect = (cell: number): boolean => takesAll || this.#owners[cell] === SHARED
    const suspects = takesAll
      ? this.#keys
      : this.#counts.reduce((sum, count, cell) => sum + (isSuspect(cell) ? count : 0), 0)
    const passes = Math.ceil(suspects / this.#passKeysMax)
    if (passes === 0) return
    const table = new Uint32Array(ROW * Math.ceil(suspects / passes / TABLE_LOAD + 1024))
    const bytes = passes * files.reduce((total, file) => total + file.size, 0)
    let done = 0
    for (let pass = 0; pass < passes; pass += 1) {
      table.fill(0)
      for (const file of files) {
        const look = (database: number, key: Buffer): void => {
          const cell = this.#cellOf(database, key)
          if (cell < 0 || !isSuspect(cell)) return
          hashWords.fill(cell)
          hash128(key, 0, key.length, true)
          if ((hashWords[3] as number) % passes === pass) this.#enter(table, file, database, key)
        }
        await this.#eachKey(file, look, offset => onProgress((done + offset) / bytes))
        done += file.size
      }
    }
  }

  async #eachKey(
    file: RdbFile,
    look: (database: number, key: Buffer) => void,
    onProgress: (offset: number) => void,
  ): Promise<void> {
    const scanner = new RdbScanner(file, false)
    let turnAt = TURN_BYTES
    for (let item = scanner.next(); item !== null; item = scanner.next()) {
      if (item.kind === 'key' && this.#inventory.wants(item.key, item.expiry))
        look(item.database, item.key)
      if (scanner.offset < turnAt) continue
      turnAt = scanner.offset + TURN_BYTES
      onProgress(scanner.offset)
      await nextTurn()
    }
  }

  /** Enters the hash in `hashWords`. */
  #enter(table: Uint32Array, file: RdbFile, database: number, key: Buffer): void {
    const rows = table.length / ROW
    let row = (hashWords[2] as number) % rows
    for (let left = rows; left > 0; left -= 1, row = (row + 1) % rows) {
      const at = row * ROW
      const earlier = this.#origins[(table[at + 2] as number) - 1]
      if (earlier === undefined) {
        table[at] = hashWords[0] as number
        table[at + 1] = hashWords[1] as number
        table[at + 2] = this.#originOf(file, database)
        return
      }
      if (table[at] === hashWords[0] && table[at + 1] === hashWords[1]) {
        this.#refuse(key, earlier, { file, database })
        return
      }
    }
  }

  #refuse(key: Buffer, earlier: Origin, later: Origin): void {
    const [first, second] = [earlier, later].map(
      ({ file, database }) => `${file.path}${database === 0 ? '' : ` (database ${database})`}`,
    )
    const remedy =
      earlier.file !== later.file
        ? 'name one file for each primary and none of a replica, or leave the keys out with --skip-keys. If slots were moving, save the files again'
        : 'leave the keys out with --skip-keys, or keep the databases apart'
    const text = (keys: string, has: string): string =>
      `${keys} of ${second} ${has} the same name in ${first}`
    this.#inventory.refuse(`repeated ${first} ${second}`, spellKey(key), text, remedy)
  }

  /** -1: the database does not come along. */
  #cellOf(database: number, key: Buffer): number {
    const { selection } = this.#inventory.options
    const target = selection.databaseOf(database)
    return selection.includes(database) && target < DATABASE_COUNT
      ? target * SLOT_COUNT + slotOf(key)
      : -1
  }

  #originOf(file: RdbFile, database: number): number {
    const last = this.#origins.at(-1)
    if (last?.file === file && last.database === database) return this.#origins.length
    const found = this.#origins.findIndex(each => each.file === file && each.database === database)
    return found < 0 ? this.#origins.push({ file, database }) : found + 1
  }
}
