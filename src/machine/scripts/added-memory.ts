// The memory that the writes and messages of one run take, with what its undo keeps. All replicas count the same.

import type { Argv } from '../../base/argv.ts'
import type { Database } from '../../base/database.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { AnyValue } from '../keys/value-types.ts'
import { keysOf } from '../keys-of.ts'
import type { Meter } from '../lua/port.ts'
import type { ResolvedCommand } from './resolved-command.ts'

/** So many short writes count by their words alone. To look at their keys would slow down every short run. */
const ROUGH_WRITES = 100
const ROUGH_BYTES_MAX = 4096
/** Approximate memory of a key beside its name and its value, and of what an undo keeps of one. */
const KEY_BYTES = 96
const SAVED_KEY_BYTES = 256
/** An undo shares the blocks of a larger collection. */
const SAVED_VALUE_BYTES_MAX = 1024

/** A key before a write. */
type Before = { readonly key: string; readonly bytes: number; readonly isOld: boolean }

export class AddedMemory {
  readonly bytesMax: number
  bytes = 0
  #writes = 0
  /** By database: keys from this number on belong to the run, so their memory is free once they shrink. */
  #firstNumbers: Map<Database, number> | null = null

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /** Stops the run if it has too much then. */
  add(bytes: number, meter: Meter): void {
    this.bytes = Math.max(0, this.bytes + bytes)
    if (this.bytes > this.bytesMax) meter.exceedMemory()
  }

  /** To be called before a write. @returns what `after` needs; null: it is counted already */
  before(
    callee: ResolvedCommand,
    argv: Argv,
    keyspace: Keyspace,
    meter: Meter,
  ): readonly Before[] | null {
    const bytes = argv.end - argv.start
    this.#writes += 1
    const isRough = this.#writes <= ROUGH_WRITES && bytes <= ROUGH_BYTES_MAX && !callee.expands
    if (isRough) {
      this.add(bytes, meter)
      return null
    }
    // The size of a stream is an estimate that visits all of its consumers.
    if (callee.isOfStreams) this.add(callee.streamBytes(bytes), meter)
    this.#firstNumbers ??= new Map()
    const first = this.#firstNumbers.get(keyspace.number) ?? keyspace.nextNumber
    this.#firstNumbers.set(keyspace.number, first)
    const words = callee.soleKey > 0 ? [callee.soleKey] : keysOf(callee.spec, argv)
    return words.map(word => {
      const key = argv.key(word)
      const record = keyspace.recordOf(key)
      const value = (record?.value ?? null) as AnyValue | null
      const size = bytesOf(key, value)
      const isOld = record !== null && record.number < first
      if (isOld && record.changed !== keyspace.shared.index) {
        const kept = value?.type === 'string' ? size : Math.min(size, SAVED_VALUE_BYTES_MAX)
        this.add(SAVED_KEY_BYTES + kept, meter)
      }
      return { key, bytes: size, isOld }
    })
  }

  /** @param least bytes that the write has copied, perhaps to another database */
  after(keys: readonly Before[], least: number, keyspace: Keyspace, meter: Meter): void {
    let grown = 0
    for (const { key, bytes, isOld } of keys) {
      const now = bytesOf(key, keyspace.inspect(key))
      // A removed key keeps its row, and its name among the touched keys, until the run has ended.
      const more = Math.max(now, bytes === 0 ? 0 : KEY_BYTES + key.length) - bytes
      grown += isOld ? Math.max(0, more) : more
    }
    if (least > 0) grown = Math.max(grown, least)
    meter.add(Math.max(0, grown))
    this.add(grown, meter)
  }
}

/** Of a stream only the empty one counts. */
function bytesOf(key: string, value: AnyValue | null): number {
  if (value === null) return 0
  const own = value.type === 'stream' ? SAVED_VALUE_BYTES_MAX : value.memoryBytes()
  return KEY_BYTES + key.length + own
}
