// A machine's state as bytes. It is cut at once, written in slices while it changes, and read back.
//
// It consists of frames (frames.ts):
//
//   HEAD     u8 version, u32 digest, varint index, varint number of the next key, removals,
//            since version 5: varint most entries of a stream block
//   ELECTION varint term, varint time                 (from level 3 on; delivery/election.ts)
//   TIME     f64 the last answer to TIME in a script  (from level 6 on; time-reply.ts)
//   KEY      varint number, key, u8 type, varint expiry, varint index of its last change
//            (keys in the order of their numbers)
//   PART     a part of the last key's value           (machine/encoding/part.ts)
//   DATABASE u8 number, varint number of its next key, removals, varint index of its last SWAPDB
//            (from level 5 on; the keys that follow belong to it, those before the first to database 0)
//   REMOVED  the recent removals of that database     (from level 6 on; removals.ts)
//   SCRIPT   a script of the shard                    (scripts/script-table.ts)
//   STOPPED  a script that was stopped lately         (from level 10 on; scripts/stopped-scripts.ts)
//   ...      producer sessions and slot moves         (moves/ownership-frames.ts)
//   ...      a load                                   (from level 8 on; load/load-frames.ts)
//   END      varint count of keys, u32 CRC-32C of all frames before this one
//
// Version 1 had only streams: its KEY ends with the key. Version 2 had no changes and removals, which
// only matter for a WATCH that is older than the snapshot. Version 3 had no waiting commands of
// producers. Versions up to 5 had no time of a producer's last command, those up to 6 no slots.
//
// Equal states give equal bytes, whatever slice sizes the reader asks for, because parts have a fixed
// size. keys-cut.ts writes the keys.

import { assert } from '../base/assert.ts'
import { type Reader, Writer } from '../base/bytes.ts'
import { crc32c, joinCrc32c } from '../base/crc32c.ts'
import type { Hole, Tile } from '../base/tile.ts'
import type { Index, Ms } from '../base/types.ts'
import {
  allFrames,
  beginFrame,
  endFrame,
  FrameReader,
  type Frames,
  framesOf,
} from './encoding/frames.ts'
import { type Builder, PART_BYTES } from './encoding/part.ts'
import { KEY, KeysCut, PART } from './keys/keys-cut.ts'
import { Keyspace } from './keys/keyspace.ts'
import { Removals } from './keys/removals.ts'
import { VALUE_TYPES, type Value } from './keys/value.ts'
import { builderOf } from './keys/value-types.ts'
import { cutLoad, isLoadFrame, readLoad } from './load/load-frames.ts'
import { LoadState } from './load/shard-load.ts'
import { Ownership } from './moves/ownership.ts'
import { cutOwnership, PRODUCER, readOwnership, sessionsRead } from './moves/ownership-frames.ts'
import { readProducer } from './producers/sessions.ts'
import { SCRIPT_FRAME, ScriptTable } from './scripts/script-table.ts'
import { STOPPED_FRAME } from './scripts/stopped-scripts.ts'
import { type Election, NO_ELECTION } from './stream/delivery/election.ts'
import type { Extent } from './stream/extents/extent.ts'
import { ExtentTable } from './stream/extents/extent-table.ts'
import { extentsOf } from './stream/extents/named.ts'
import { BLOCK_ENTRIES, type Stream } from './stream/stream.ts'

/** Each state is written in the oldest version that can represent it. This one is for shards that know their slots. */
const VERSION = 7
const VERSION_WITHOUT_SLOTS = 6
const VERSION_WITHOUT_TIMES = 5
const VERSION_WITHOUT_SETTINGS = 4
const VERSION_OF_STREAMS = 1
const VERSION_WITHOUT_CHANGES = 2
const VERSION_WITHOUT_WAITS = 3
const HEAD = 1
export const END = 5
const ELECTION = 10
const DATABASE = 11
const REMOVED = 13
const TIME = 14

/** The complete state of a machine. */
export type State = {
  readonly keyspace: Keyspace
  readonly ownership: Ownership
  readonly scripts: ScriptTable
  readonly load: Readonly<LoadState>
  readonly digest: number
  readonly index: Index
  readonly election: Election
}

function versionFor({ ownership, keyspace }: State): number {
  if (ownership.isKnown) return VERSION
  if (ownership.sessions.size > 0) return VERSION_WITHOUT_SLOTS
  return keyspace.shared.blockEntries === BLOCK_ENTRIES
    ? VERSION_WITHOUT_SETTINGS
    : VERSION_WITHOUT_TIMES
}

/** One frame, whose payload is written at once. */
function frame(type: number, write: (writer: Writer) => void): Frames {
  const writer = new Writer()
  write(writer)
  return framesOf(type, [writer.view(0, writer.length)])
}

function headOf(state: State): Frames {
  const { keyspace, digest, index } = state
  const version = versionFor(state)
  return frame(HEAD, writer => {
    writer.u8(version)
    writer.u32(digest)
    writer.varint(index)
    writer.varint(keyspace.nextNumber)
    keyspace.history.removals.writeBuckets(writer)
    if (version > VERSION_WITHOUT_SETTINGS) writer.varint(keyspace.shared.blockEntries)
  })
}

function electionOf({ term, at, stall }: Election): Frames[] {
  if (term === 0) return []
  return [
    frame(ELECTION, writer => {
      writer.varint(term)
      writer.varint(at)
      for (const ms of stall ? [stall.from, stall.until] : []) writer.varint(ms)
    }),
  ]
}

function readElection(reader: Reader): Election {
  const election = { term: reader.count(), at: reader.count() }
  if (reader.left === 0) return election
  return { ...election, stall: { from: reader.count(), until: reader.count() } }
}

function scriptTimeOf({ shared: { scriptTime } }: Keyspace): Frames[] {
  return scriptTime === 0 ? [] : [frame(TIME, writer => writer.f64(scriptTime))]
}

/** The frame before the keys of a database. One that was only read has none, because other replicas lack it. */
function databaseHeadOf({ number, nextNumber, history }: Keyspace): Frames[] {
  if (history.swapped === 0 && (number === 0 || nextNumber === 1)) return []
  return [
    frame(DATABASE, writer => {
      writer.u8(number)
      writer.varint(nextNumber)
      history.removals.writeBuckets(writer)
      writer.varint(history.swapped)
    }),
  ]
}

function recentRemovalsOf({ history: { removals } }: Keyspace): Frames[] {
  return removals.hasRecent ? [frame(REMOVED, writer => removals.writeRecent(writer))] : []
}

/** Reads the state as of the cut. */
export class SnapshotCut {
  /** Those that it names. Their bytes are not part of it. */
  readonly extents: readonly Extent[]
  readonly #keys: KeysCut[] = []
  /** All before END. */
  readonly #frames: Required<Frames>
  /** Reused for every slice, so that a large snapshot does not create as much garbage. */
  #writer: Writer | null = null
  #ended = false
  #checksum = 0

  constructor(state: State) {
    this.extents = extentsOf(state.ownership, state.load)
    const parts = [headOf(state), ...electionOf(state.election), ...scriptTimeOf(state.keyspace)]
    for (const keyspace of state.keyspace.databases) {
      const keys = new KeysCut(keyspace)
      this.#keys.push(keys)
      parts.push(allFrames([...databaseHeadOf(keyspace), ...recentRemovalsOf(keyspace), keys]))
    }
    parts.push(state.scripts.cut(), state.scripts.stopped.cut())
    parts.push(cutOwnership(state.ownership), cutLoad(state.load))
    this.#frames = allFrames(parts)
  }

  /** See `SnapshotReader.next`. */
  next(bytesMax: number, holes: Hole[] | null = null): Uint8Array | null {
    if (this.#ended) return null
    this.#writer ??= new Writer(bytesMax + PART_BYTES)
    const writer = this.#writer
    writer.clear()
    writer.holes = holes
    for (let summed = 0; !this.#ended && writer.length < bytesMax;) {
      let from = writer.length
      if (!this.#frames.write(writer)) this.#writeEnd(writer)
      for (; holes !== null && summed < holes.length; summed += 1) {
        const { at, tile } = holes[summed] as Hole
        const before = crc32c(writer.view(from, at), this.#checksum)
        this.#checksum = joinCrc32c(before, tile.checksum, tile.bytes.length)
        from = at + tile.bytes.length
      }
      this.#checksum = crc32c(writer.view(from, writer.length), this.#checksum)
    }
    return writer.view(0, writer.length)
  }

  close(): void {
    this.#ended = true
    this.#frames.close()
  }

  #writeEnd(writer: Writer): void {
    const from = beginFrame(writer, END)
    writer.varint(this.#keys.reduce((sum, { count }) => sum + count, 0))
    writer.u32(this.#checksum)
    endFrame(writer, from)
    this.close()
  }
}

type KeyHead = {
  readonly key: string
  readonly number: number
  readonly expiry: Ms
  readonly changed: Index
  readonly builder: Builder<Value>
  readonly isStream: boolean
}

/** Restores a state from the bytes of a snapshot, which come in chunks of any size. */
export class SnapshotBuilder {
  /** See `SnapshotWriter.lastTile`. */
  lastTile: Tile | null = null
  readonly #install: (state: State) => void
  readonly #keyspace = new Keyspace()
  readonly #ownership = new Ownership(this.#keyspace)
  readonly #scripts = new ScriptTable()
  readonly #load = new LoadState()
  #digest = 0
  #index: Index = 0
  #election = NO_ELECTION
  /** The database of the keys that follow, and the number of its next key. */
  #database = this.#keyspace
  #nextNumber = 0
  readonly #frames = new FrameReader()
  #version = VERSION
  #key: KeyHead | null = null
  #keys = 0
  /** After `skim`: the extents of the keys that were dropped. */
  #skimmed: Set<Extent> | null = null
  #checksum = 0
  #ended = false

  /** @param install gets the complete state @param extents of the machine that gets it */
  constructor(install: (state: State) => void, extents = new ExtentTable()) {
    this.#install = install
    this.#keyspace.shared.extents = extents
  }

  /** The extents that the state names, once all of it is written. */
  get extents(): readonly Extent[] {
    const kept = extentsOf(this.#ownership, this.#load)
    return this.#skimmed === null ? kept : [...new Set([...this.#skimmed, ...kept])]
  }

  /** Drops the keys so far, and keeps no further ones. It still checks the bytes and lists the extents. */
  skim(): void {
    this.#skimmed = new Set(this.extents)
    for (const { table } of this.#keyspace.databases) table.clear()
    if (this.#key?.isStream === false) this.#key = null
  }

  write(chunk: Uint8Array): void {
    this.lastTile = null
    this.#frames.read(chunk, (type, reader, frame) => {
      this.#readFrame(type, reader)
      this.#checksum = crc32c(frame, this.#checksum)
      this.lastTile = reader.filled
    })
    if (!this.#frames.isBetweenFrames) this.lastTile = null
  }

  #readFrame(type: number, reader: Reader): void {
    assert(!this.#ended, 'nothing follows the end of a snapshot')
    if (type === PART) {
      if (this.#key === null && this.#skimmed !== null) return
      assert(this.#key !== null, 'a part has a key')
      const flaw = this.#key.builder.read(reader, this.#keyspace.shared.extents)
      assert(flaw === null, () => `a snapshot has valid values: ${flaw}`)
      return
    }
    this.#endKey()
    if (type === HEAD) this.#readHead(reader)
    else if (type === ELECTION) this.#election = readElection(reader)
    else if (type === TIME) this.#keyspace.shared.scriptTime = reader.f64()
    else if (type === DATABASE) this.#readDatabase(reader)
    else if (type === REMOVED) this.#database.history.removals.readRecent(reader)
    else if (type === KEY) this.#readKey(reader)
    else if (type === SCRIPT_FRAME) this.#scripts.read(reader)
    else if (type === STOPPED_FRAME) this.#scripts.stopped.read(reader)
    else if (type === PRODUCER) this.#readProducer(reader)
    else if (type === END) this.#readEnd(reader)
    else if (isLoadFrame(type)) readLoad(this.#load, type, reader, this.#keyspace.shared.extents)
    else readOwnership(this.#ownership, type, reader)
    assert(reader.left === 0, 'a frame has no extra bytes')
  }

  #readHead(reader: Reader): void {
    this.#version = reader.u8()
    assert(
      this.#version >= VERSION_OF_STREAMS && this.#version <= VERSION,
      `snapshot version ${this.#version} is unknown`,
    )
    this.#digest = reader.u32()
    this.#index = reader.count()
    this.#nextNumber = reader.count()
    if (this.#version > VERSION_WITHOUT_CHANGES)
      this.#keyspace.history.removals = Removals.readBuckets(reader)
    if (this.#version > VERSION_WITHOUT_SETTINGS)
      this.#keyspace.shared.blockEntries = reader.count()
  }

  #readDatabase(reader: Reader): void {
    const next = this.#keyspace.database(reader.u8())
    if (next !== this.#database) this.#database.skipTo(this.#nextNumber)
    this.#database = next
    this.#nextNumber = reader.count()
    this.#database.history.removals = Removals.readBuckets(reader)
    this.#database.history.swapped = reader.count()
  }

  #readProducer(reader: Reader): void {
    const hasWaiting = this.#version > VERSION_WITHOUT_WAITS
    const hasTime = this.#version > VERSION_WITHOUT_TIMES
    const hasSlots = this.#version > VERSION_WITHOUT_SLOTS
    sessionsRead(this.#ownership).adopt(readProducer(reader, hasWaiting, hasTime, hasSlots))
  }

  #readKey(reader: Reader): void {
    const number = reader.count()
    const key = reader.latin1()
    const type = this.#version === VERSION_OF_STREAMS ? 0 : reader.u8()
    const expiry = this.#version === VERSION_OF_STREAMS ? 0 : reader.count()
    const changed = this.#version > VERSION_WITHOUT_CHANGES ? reader.count() : 0
    const builder = builderOf(type)
    assert(builder !== null, `value type ${type} is unknown`)
    const isStream = VALUE_TYPES[type] === 'stream'
    if (isStream || this.#skimmed === null)
      this.#key = { key, number, expiry, changed, builder, isStream }
    this.#keys += 1
  }

  #endKey(): void {
    if (this.#key === null) return
    const { key, number, expiry, changed, builder } = this.#key
    const value = builder.finish()
    assert(typeof value !== 'string', () => `a snapshot has valid values: ${value}`)
    if (this.#skimmed === null) {
      this.#database.pack()
      this.#database.adopt(key, value, number, expiry, changed)
    } else for (const { extent } of (value as Stream).runs.stored()) this.#skimmed.add(extent)
    this.#key = null
  }

  #readEnd(reader: Reader): void {
    assert(reader.count() === this.#keys, 'a snapshot has all its keys')
    assert(reader.u32() === this.#checksum, 'the checksum of a snapshot is right')
    this.#database.skipTo(this.#nextNumber)
    this.#ended = true
  }

  /** Replaces the machine's state. */
  finish(): void {
    assert(this.#ended, 'a snapshot has an end')
    assert(this.#skimmed === null, 'a state that is installed has its keys')
    this.#install({
      keyspace: this.#keyspace,
      ownership: this.#ownership,
      scripts: this.#scripts,
      load: this.#load,
      digest: this.#digest,
      index: this.#index,
      election: this.#election,
    })
  }
}
