// Finds the location of a key by its name: a hash table with linear probing, outside the heap.
//
// A cell has the hash and the location of a key, and no name. The hash has a secret (key-settings.ts), so clients
// cannot choose keys that collide. The table has 256 parts that grow and shrink one by one. With a hundred million
// keys, one such step moves 400,000 cells.

import { assert } from '../../base/assert.ts'
import { halfSip, halfSipOfText } from '../encoding/half-sip.ts'
import { type Location, NOWHERE } from './key-record.ts'
import { keySettings } from './key-settings.ts'

const PARTS = 256
/** The highest bits of a hash choose the part, and the lowest the cell. */
const PART_SHIFT = 24
/** A cell is two words: the hash, and the location plus one. An empty cell has 0 as its second word. */
const WORDS = 2
const CELLS_MIN = 8
const LOAD_MAX = 0.8
const LOAD_MIN = 0.2

/** Knows the name of the key at each location. */
type Names = { hasKeyAt(location: Location, key: string): boolean }

function insert(cells: Int32Array, hash: number, stored: number): void {
  const mask = cells.length - 1
  let at = (hash << 1) & mask
  while (cells[at + 1] !== 0) at = (at + WORDS) & mask
  cells[at] = hash
  cells[at + 1] = stored
}

function resized(old: Int32Array, words: number): Int32Array {
  const cells = new Int32Array(words)
  for (let at = 0; at < old.length; at += WORDS)
    if (old[at + 1] !== 0) insert(cells, old[at] as number, old[at + 1] as number)
  return cells
}

export class KeyIndex {
  /** Number of keys. */
  size = 0
  readonly #names: Names
  readonly #secret0 = keySettings.secret0
  readonly #secret1 = keySettings.secret1
  readonly #parts = new Array<Int32Array | null>(PARTS).fill(null)
  readonly #counts = new Array<number>(PARTS).fill(0)

  constructor(names: Names) {
    this.#names = names
  }

  /** The hash of `key` (latin1), as a signed number of 32 bits. */
  hashOf(key: string): number {
    return halfSipOfText(this.#secret0, this.#secret1, key)
  }

  hashOfBytes(bytes: Buffer, from: number, to: number): number {
    return halfSip(this.#secret0, this.#secret1, bytes, from, to) | 0
  }

  /** The location of `key`, which has `hash`, or NOWHERE. @param key null: any with that hash */
  find(hash: number, key: string | null): Location {
    const cells = this.#parts[hash >>> PART_SHIFT] as Int32Array | null
    if (cells === null) return NOWHERE
    const mask = cells.length - 1
    for (let at = (hash << 1) & mask; ; at = (at + WORDS) & mask) {
      const location = (cells[at + 1] as number) - 1
      if (location === NOWHERE) return NOWHERE
      if (cells[at] === hash && (key === null || this.#names.hasKeyAt(location, key)))
        return location
    }
  }

  /** Adds a key that is not here. */
  add(hash: number, location: Location): void {
    const part = hash >>> PART_SHIFT
    const count = (this.#counts[part] as number) + 1
    let cells = this.#parts[part] ?? new Int32Array(CELLS_MIN * WORDS)
    if (count * WORDS > cells.length * LOAD_MAX) cells = resized(cells, cells.length * 2)
    insert(cells, hash, location + 1)
    this.#parts[part] = cells
    this.#counts[part] = count
    this.size += 1
  }

  /** The key with `hash` has got another location. */
  move(hash: number, from: Location, to: Location): void {
    const cells = this.#parts[hash >>> PART_SHIFT] as Int32Array
    cells[cellOf(cells, hash, from) + 1] = to + 1
  }

  /** Removes the key with `hash` at `location`. It must be here. */
  remove(hash: number, location: Location): void {
    const part = hash >>> PART_SHIFT
    const cells = this.#parts[part] as Int32Array
    const mask = cells.length - 1
    let gap = cellOf(cells, hash, location)
    // A later cell fills the gap if a search for it would pass the gap (Knuth's algorithm R).
    for (let at = (gap + WORDS) & mask; cells[at + 1] !== 0; at = (at + WORDS) & mask) {
      const home = (cells[at] as number) << 1
      if (((at - home) & mask) < ((at - gap) & mask)) continue
      cells[gap] = cells[at] as number
      cells[gap + 1] = cells[at + 1] as number
      gap = at
    }
    cells[gap + 1] = 0
    const count = (this.#counts[part] as number) - 1
    this.#counts[part] = count
    this.size -= 1
    if (cells.length > CELLS_MIN * WORDS && count * WORDS < cells.length * LOAD_MIN)
      this.#parts[part] = resized(cells, cells.length / 2)
  }
}

function cellOf(cells: Int32Array, hash: number, location: Location): number {
  const mask = cells.length - 1
  let at = (hash << 1) & mask
  for (; cells[at + 1] !== location + 1; at = (at + WORDS) & mask)
    assert(cells[at + 1] !== 0, 'a key is in the index')
  return at
}
