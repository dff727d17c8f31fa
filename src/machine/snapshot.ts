// A machine's state as bytes. It is cut at once, written in slices while it changes, and read back.
//
// It consists of frames (frames.ts):
//
//   HEAD     u8 version, u32 digest, varint index, varint number of the next key, removals,
//            since version 5: varint most entries of a stream block
//   ELECTION varint term, varint time                 (from level 3 on; delivery/election.ts)
//   KEY      varint number, key, u8 type, varint expiry, varint index of its last change
//            (keys in the order of their numbers)
//   PART     a part of the last key's value           (types/part.ts)
//   ...      producer sessions and slot moves         (moves/ownership-frames.ts)
//   END      varint count of keys, u32 CRC-32C of all frames before this one
//
// Version 1 had only streams: its KEY ends with the key. Version 2 had no changes and removals, which
// only matter for a WATCH that is older than the snapshot. Version 3 had no waiting commands of
// producers. Versions up to 5 had no time of a producer's last command, those up to 6 no slots.
//
// Equal states give equal bytes, whatever slice sizes the reader asks for, because parts have a fixed
// size. A value is cut when the writer comes to it or before a command can change it, whichever is
// first, so it is always the value as of the cut. A cut shares immutable data and takes microseconds.

import { assert } from '../base/assert.ts'
import { type Reader, Writer } from '../base/bytes.ts'
import { crc32c } from '../base/crc32c.ts'
import type { Index, Ms } from '../base/types.ts'
import { type Election, NO_ELECTION } from './delivery/election.ts'
import { beginFrame, endFrame, FrameReader, type Frames } from './frames.ts'
import { cutOf, type Guard, type KeyCut, type KeyRecord } from './key-record.ts'
import { Keyspace } from './keyspace.ts'
import { Ownership } from './moves/ownership.ts'
import { cutOwnership, PRODUCER, readOwnership, sessionsRead } from './moves/ownership-frames.ts'
import { Removals } from './removals.ts'
import { readProducer } from './sessions.ts'
import { type Builder, type Cut, PART_BYTES } from './types/part.ts'
import { BLOCK_ENTRIES } from './types/stream.ts'
import { VALUE_TYPES, type Value } from './types/value.ts'
import { builderOf } from './types/value-types.ts'

/** Each state is written in the oldest version that can represent it. This one is for shards that know their slots. */
const VERSION = 7
const VERSION_WITHOUT_SLOTS = 6
const VERSION_WITHOUT_TIMES = 5
const VERSION_WITHOUT_SETTINGS = 4
const VERSION_OF_STREAMS = 1
const VERSION_WITHOUT_CHANGES = 2
const VERSION_WITHOUT_WAITS = 3
const HEAD = 1
const KEY = 2
const PART = 3
const END = 5
const ELECTION = 10

/** The complete state of a machine. */
export type State = {
  readonly keyspace: Keyspace
  readonly ownership: Ownership
  readonly digest: number
  readonly index: Index
  readonly election: Election
}

function versionFor({ ownership, keyspace }: State): number {
  if (ownership.isKnown) return VERSION
  if (ownership.sessions.size > 0) return VERSION_WITHOUT_SLOTS
  return keyspace.blockEntries === BLOCK_ENTRIES ? VERSION_WITHOUT_SETTINGS : VERSION_WITHOUT_TIMES
}

/** Reads the state as of the cut. */
export class SnapshotCut {
  readonly #state: State
  readonly #pages: readonly (readonly KeyRecord[])[]
  readonly #nextNumber: number
  readonly #cutNumber: number
  readonly #removals: Removals
  readonly #blockEntries: number
  /** Keys that were cut early, because they were about to change. */
  readonly #early = new Map<KeyRecord, KeyCut>()
  readonly #guard: Guard = { beforeChange: record => this.#beforeKey(record) }
  /** Page and place within it of the next key to write. */
  #page = 0
  #place = 0
  /** Keys below this number are written, or being written. */
  #begun = 0
  #current: Cut | null = null
  #keys = 0
  readonly #version: number
  readonly #afterKeys: Required<Frames>
  #headWritten = false
  /** null: it is written, or there is none. */
  #election: Election | null
  /** Reused for every slice, so that a large snapshot does not create as much garbage. */
  #writer: Writer | null = null
  #ended = false
  #checksum = 0

  constructor(state: State) {
    this.#state = state
    this.#pages = state.keyspace.pages
    this.#nextNumber = state.keyspace.nextNumber
    this.#removals = state.keyspace.removals.copy()
    this.#blockEntries = state.keyspace.blockEntries
    this.#version = versionFor(state)
    this.#election = state.election.term === 0 ? null : state.election
    this.#afterKeys = cutOwnership(state.ownership)
    this.#cutNumber = state.keyspace.guard(this.#guard)
  }

  #beforeKey(record: KeyRecord): void {
    if (record.number < this.#begun || record.number >= this.#nextNumber) return
    if (!this.#early.has(record)) this.#early.set(record, cutOf(record))
  }

  /** The next `bytesMax` bytes or slightly more; null: the end. The next call overwrites them. */
  next(bytesMax: number): Uint8Array | null {
    if (this.#ended) return null
    this.#writer ??= new Writer(bytesMax + PART_BYTES)
    const writer = this.#writer
    writer.clear()
    while (!this.#ended && writer.length < bytesMax) this.#writeFrame(writer)
    return writer.view(0, writer.length)
  }

  close(): void {
    this.#ended = true
    this.#current?.close?.()
    for (const { cut } of this.#early.values()) cut.close?.()
    this.#early.clear()
    this.#afterKeys.close()
    this.#state.keyspace.unguard(this.#guard)
  }

  #writeFrame(writer: Writer): void {
    const from = writer.length
    const type = this.#nextType()
    if (type !== END || !this.#afterKeys.write(writer)) {
      beginFrame(writer, type)
      this.#writePayload(writer, type)
      endFrame(writer, from)
    }
    this.#checksum = crc32c(writer.view(from, writer.length), this.#checksum)
  }

  #nextType(): number {
    if (!this.#headWritten) return HEAD
    if (this.#election !== null) return ELECTION
    if (this.#current !== null) return PART
    // Keys that were dead before the cut are not part of this state.
    for (let record = this.#here(); record !== null; record = this.#here()) {
      if (record.died === 0 || record.died > this.#cutNumber) return KEY
      this.#place += 1
    }
    this.#begun = this.#nextNumber
    return END
  }

  /** The next key, or null at the end. The last page may contain keys that were added after the cut. */
  #here(): KeyRecord | null {
    for (; this.#page < this.#pages.length; this.#page += 1, this.#place = 0) {
      const record = this.#pages[this.#page]?.[this.#place]
      if (record !== undefined) return record.number < this.#nextNumber ? record : null
    }
    return null
  }

  #writePayload(writer: Writer, type: number): void {
    if (type === HEAD) this.#writeHead(writer)
    else if (type === ELECTION) this.#writeElection(writer, this.#election as Election)
    else if (type === KEY) this.#writeKey(writer, this.#here() as KeyRecord)
    else if (type === PART) this.#writePart(writer)
    else this.#writeEnd(writer)
  }

  #writeHead(writer: Writer): void {
    const version = this.#version
    writer.u8(version)
    writer.u32(this.#state.digest)
    writer.varint(this.#state.index)
    writer.varint(this.#nextNumber)
    this.#removals.write(writer)
    if (version > VERSION_WITHOUT_SETTINGS) writer.varint(this.#blockEntries)
    this.#headWritten = true
  }

  #writeElection(writer: Writer, { term, at }: Election): void {
    writer.varint(term)
    writer.varint(at)
    this.#election = null
  }

  #writeKey(writer: Writer, record: KeyRecord): void {
    writer.varint(record.number)
    writer.latin1(record.key)
    const { type, expiry, changed, cut } = this.#early.get(record) ?? cutOf(record)
    writer.u8(VALUE_TYPES.indexOf(type))
    writer.varint(expiry)
    writer.varint(changed)
    this.#current = cut
    this.#early.delete(record)
    this.#place += 1
    this.#begun = record.number + 1
    this.#keys += 1
  }

  #writePart(writer: Writer): void {
    if (this.#current?.write(writer, PART_BYTES) === true) this.#current = null
  }

  #writeEnd(writer: Writer): void {
    writer.varint(this.#keys)
    writer.u32(this.#checksum)
    this.close()
  }
}

type KeyHead = {
  readonly key: string
  readonly number: number
  readonly expiry: Ms
  readonly changed: Index
  readonly builder: Builder<Value>
}

/** Restores a state from the bytes of a snapshot, which come in chunks of any size. */
export class SnapshotBuilder {
  readonly #install: (state: State) => void
  readonly #keyspace = new Keyspace()
  readonly #ownership = new Ownership(this.#keyspace)
  #digest = 0
  #index: Index = 0
  #election = NO_ELECTION
  #nextNumber = 0
  readonly #frames = new FrameReader()
  #version = VERSION
  #key: KeyHead | null = null
  #keys = 0
  #checksum = 0
  #ended = false

  /** @param install gets the complete state */
  constructor(install: (state: State) => void) {
    this.#install = install
  }

  write(chunk: Uint8Array): void {
    this.#frames.read(chunk, (type, reader, frame) => {
      this.#readFrame(type, reader)
      this.#checksum = crc32c(frame, this.#checksum)
    })
  }

  #readFrame(type: number, reader: Reader): void {
    assert(!this.#ended, 'nothing follows the end of a snapshot')
    if (type === PART) {
      assert(this.#key !== null, 'a part has a key')
      const flaw = this.#key.builder.read(reader)
      assert(flaw === null, () => `a snapshot has valid values: ${flaw}`)
      return
    }
    this.#endKey()
    if (type === HEAD) this.#readHead(reader)
    else if (type === ELECTION) this.#election = { term: reader.count(), at: reader.count() }
    else if (type === KEY) this.#readKey(reader)
    else if (type === PRODUCER) this.#readProducer(reader)
    else if (type === END) this.#readEnd(reader)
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
    if (this.#version > VERSION_WITHOUT_CHANGES) this.#keyspace.removals = Removals.read(reader)
    if (this.#version > VERSION_WITHOUT_SETTINGS) this.#keyspace.blockEntries = reader.count()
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
    this.#key = { key, number, expiry, changed, builder }
    this.#keys += 1
  }

  #endKey(): void {
    if (this.#key === null) return
    const { key, number, expiry, changed, builder } = this.#key
    const value = builder.finish()
    assert(typeof value !== 'string', () => `a snapshot has valid values: ${value}`)
    this.#keyspace.adopt(key, value, number, expiry, changed)
    this.#key = null
  }

  #readEnd(reader: Reader): void {
    assert(reader.count() === this.#keys, 'a snapshot has all its keys')
    assert(reader.u32() === this.#checksum, 'the checksum of a snapshot is right')
    this.#keyspace.skipTo(this.#nextNumber)
    this.#ended = true
  }

  /** Replaces the machine's state. */
  finish(): void {
    assert(this.#ended, 'a snapshot has an end')
    this.#install({
      keyspace: this.#keyspace,
      ownership: this.#ownership,
      digest: this.#digest,
      index: this.#index,
      election: this.#election,
    })
  }
}
