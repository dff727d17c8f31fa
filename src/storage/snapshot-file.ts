// The format of a snapshot file, version 1, and how it is written and read. Little-endian.
//
//   header   8 bytes magic "SLOTSNAP" | u16 version | u16 0 | u32 header bytes
//            u32 shard | u32 node id | u64 index | u64 term | conf (cursor.ts)
//            zeros up to a multiple of 8 less 4 | u32 crc32c of all before
//   frames   u32 length | u32 crc32c of the bytes | u64 offset in the state | bytes, padded to 8
//   trailer  u32 0xffffffff | u32 crc32c of all frame heads | u64 bytes of the state
//
// The file is named <shard>-<index>-<term>.snap, with `.tmp` after it until it is complete. The head of a
// frame has the checksum of its bytes, and the trailer has a checksum of all heads in order. So the trailer
// verifies the whole file. A file without a trailer is not a snapshot.

import { assert } from '../base/assert.ts'
import { crc32c } from '../base/crc32c.ts'
import type { Index, NodeId, ShardId, Term } from '../base/types.ts'
import type { SnapshotMeta } from '../raft/message.ts'
import { ByteCursor, confBytes, padded, putConf, takeConf } from './cursor.ts'
import type { Disk, DiskDone, DiskFile } from './disk.ts'
import { asDiskError, DiskError, removeLeftover } from './disk.ts'

const MAGIC = Buffer.from('SLOTSNAP', 'latin1')
const VERSION = 1
const FIXED_HEADER_BYTES = 40
export const FRAME_HEAD_BYTES = 16
const TRAILER_MARK = 0xffff_ffff
const NAME = /^(\d+)-(\d+)-(\d+)\.snap$/
/** Bytes after which the writer syncs, so that the last sync does not hold up the disk for long. */
const SYNC_BYTES = 8 * 1024 * 1024
/** Bytes to read at a time when a whole file is verified. */
const CHECK_BYTES = 4 * 1024 * 1024

export type SnapshotName = { readonly shard: ShardId; readonly index: Index; readonly term: Term }

export function snapshotName(shard: ShardId, index: Index, term: Term): string {
  return `${shard}-${index}-${term}.snap`
}

export function parseSnapshotName(name: string): SnapshotName | null {
  const parts = NAME.exec(name)
  if (parts === null) return null
  return { shard: Number(parts[1]), index: Number(parts[2]), term: Number(parts[3]) }
}

export function encodeSnapshotHeader(shard: ShardId, nodeId: NodeId, meta: SnapshotMeta): Buffer {
  const bytes = padded(FIXED_HEADER_BYTES + confBytes(meta.conf) + 4)
  const cursor = new ByteCursor(Buffer.alloc(bytes), 0)
  cursor.putBytes(MAGIC)
  cursor.putU16(VERSION)
  cursor.putU16(0)
  cursor.putU32(bytes)
  cursor.putU32(shard)
  cursor.putU32(nodeId)
  cursor.putU64(meta.index)
  cursor.putU64(meta.term)
  putConf(cursor, meta.conf)
  cursor.at = bytes - 4
  cursor.putU32(crc32c(cursor.buffer.subarray(0, bytes - 4)))
  return cursor.buffer
}

/** A part of the state: where its bytes are in the file and in the state, and how many. */
type Frame = { readonly at: number; readonly offset: number; readonly length: number }

/** What a complete and valid file contains. */
export type SnapshotContent = {
  readonly shard: ShardId
  readonly meta: SnapshotMeta
  /** Bytes of the state. */
  readonly size: number
  /** In order, without gaps. */
  readonly frames: readonly Frame[]
}

function readHeader(file: DiskFile): { content: SnapshotContent; bytes: number } | string {
  const fixed = file.read(0, FIXED_HEADER_BYTES)
  if (fixed.length < FIXED_HEADER_BYTES || !fixed.subarray(0, 8).equals(MAGIC)) return 'no header'
  const bytes = fixed.readUInt32LE(12)
  if (bytes < FIXED_HEADER_BYTES || bytes > file.size()) return 'bad header'
  const header = file.read(0, bytes)
  if (crc32c(header.subarray(0, bytes - 4)) !== header.readUInt32LE(bytes - 4)) return 'bad header'
  const cursor = new ByteCursor(header, 8)
  const version = cursor.takeU16()
  if (version !== VERSION) return `format version ${version}`
  cursor.at = 16
  const shard = cursor.takeU32()
  cursor.takeU32()
  const index = cursor.takeU64()
  const term = cursor.takeU64()
  const meta = { index, term, conf: takeConf(cursor) }
  return { content: { shard, meta, size: 0, frames: [] }, bytes }
}

/** Reads and verifies a whole file. @returns its content, or what is wrong with it */
export function checkSnapshotFile(file: DiskFile): SnapshotContent | string {
  const header = readHeader(file)
  if (typeof header === 'string') return header
  const fileBytes = file.size()
  const frames: Frame[] = []
  let checksum = 0
  let size = 0
  let at = header.bytes
  let window: Buffer = Buffer.alloc(0)
  let windowAt = 0
  const take = (from: number, length: number): Buffer => {
    if (from < windowAt || from + length > windowAt + window.length) {
      window = file.read(from, Math.max(length, CHECK_BYTES))
      windowAt = from
    }
    return window.subarray(from - windowAt, from - windowAt + length)
  }
  for (;;) {
    const head = take(at, FRAME_HEAD_BYTES)
    if (head.length < FRAME_HEAD_BYTES) return `cut short at ${at}`
    const length = head.readUInt32LE(0)
    if (length === TRAILER_MARK) {
      const isWhole =
        head.readUInt32LE(4) === checksum && new ByteCursor(head, 8).takeU64() === size
      if (!isWhole) return 'the trailer does not fit'
      return { ...header.content, size, frames }
    }
    if (length > fileBytes - at - FRAME_HEAD_BYTES) return `bad frame at ${at}`
    checksum = crc32c(head, checksum)
    const frameChecksum = head.readUInt32LE(4)
    const bytes = take(at + FRAME_HEAD_BYTES, padded(length))
    const isGood =
      bytes.length === padded(length) &&
      crc32c(bytes.subarray(0, length)) === frameChecksum &&
      bytes.subarray(length).every(byte => byte === 0)
    if (!isGood) return `bad frame at ${at}`
    frames.push({ at: at + FRAME_HEAD_BYTES, offset: size, length })
    size += length
    at += FRAME_HEAD_BYTES + padded(length)
  }
}

/** A snapshot that is being written. One call at a time: wait for its callback. */
export class SnapshotWriterFile {
  readonly meta: SnapshotMeta
  readonly #disk: Disk
  readonly #directory: string
  readonly #name: string
  readonly #file: DiskFile
  /** Runs when the file is durable under its name. */
  readonly #committed: (content: SnapshotContent) => void
  readonly #frames: Frame[] = []
  /** Memory for one write. */
  #scratch: Buffer = Buffer.alloc(0)
  readonly #shard: ShardId
  /** Offset in the file where the next frame begins. */
  #at: number
  /** Bytes of the state so far. */
  #size = 0
  /** Bytes written since the last sync. */
  #unsynced = 0
  /** Checksum of the frame heads so far. */
  #checksum = 0
  /** `busy`: a write is in flight. `over`: the file was committed or aborted. */
  #state: 'idle' | 'busy' | 'over' = 'idle'

  constructor(
    disk: Disk,
    directory: string,
    shard: ShardId,
    nodeId: NodeId,
    meta: SnapshotMeta,
    committed: (content: SnapshotContent) => void,
  ) {
    this.meta = meta
    this.#disk = disk
    this.#directory = directory
    this.#shard = shard
    this.#name = snapshotName(shard, meta.index, meta.term)
    this.#committed = committed
    if (disk.exists(this.#temporary)) disk.remove(this.#temporary)
    this.#file = disk.open(this.#temporary, 'create')
    const header = encodeSnapshotHeader(shard, nodeId, meta)
    this.#file.write(header, 0)
    this.#at = header.length
  }

  /** Appends the next bytes of the state, in so many frames. They are copied before this returns. */
  append(bytes: Uint8Array, done: DiskDone, frames = 1): void {
    const share = Math.ceil(bytes.length / frames)
    const memory = this.#frame(frames * (FRAME_HEAD_BYTES + padded(share)))
    let from = 0
    for (let i = 0; i < frames && (i === 0 || i * share < bytes.length); i += 1) {
      const part = bytes.subarray(i * share, (i + 1) * share)
      const { length } = part
      const frame = memory.subarray(from, from + FRAME_HEAD_BYTES + padded(length))
      const cursor = new ByteCursor(frame, 0)
      cursor.putU32(length)
      cursor.putU32(crc32c(part))
      cursor.putU64(this.#size)
      cursor.putBytes(part)
      cursor.pad()
      this.#checksum = crc32c(frame.subarray(0, FRAME_HEAD_BYTES), this.#checksum)
      this.#frames.push({ at: this.#at + from + FRAME_HEAD_BYTES, offset: this.#size, length })
      this.#size += length
      from += frame.length
    }
    this.#put(memory.subarray(0, from), done)
  }

  /** Completes the file, syncs it and gives it its name. The caller then records it in the log (snapshot-store.ts). */
  commit(done: DiskDone): void {
    const cursor = new ByteCursor(Buffer.alloc(FRAME_HEAD_BYTES), 0)
    cursor.putU32(TRAILER_MARK)
    cursor.putU32(this.#checksum)
    cursor.putU64(this.#size)
    this.#unsynced = SYNC_BYTES
    this.#put(cursor.buffer, error => {
      if (error !== null) {
        done(error)
        return
      }
      if (this.#state === 'over') return
      this.#state = 'over'
      this.#file.close()
      try {
        this.#disk.rename(this.#temporary, `${this.#directory}/${this.#name}`)
      } catch (failure) {
        return done(asDiskError(failure))
      }
      this.#disk.syncDirectoryLater(this.#directory, failure => {
        if (failure === null) this.#committed(this.#content())
        done(failure)
      })
    })
  }

  /** Removes the file. The callback of a call in flight does not run. */
  abort(): void {
    if (this.#state === 'over') return
    this.#state = 'over'
    this.#file.close()
    removeLeftover(this.#disk, this.#temporary)
  }

  /** Memory for the frames of a write. All writes share it, since only one is in flight. */
  #frame(bytes: number): Buffer {
    if (this.#scratch.length < bytes) this.#scratch = Buffer.allocUnsafeSlow(bytes)
    return this.#scratch.subarray(0, bytes)
  }

  #content(): SnapshotContent {
    return { shard: this.#shard, meta: this.meta, size: this.#size, frames: this.#frames }
  }

  get #temporary(): string {
    return `${this.#directory}/${this.#name}.tmp`
  }

  #put(bytes: Uint8Array, done: DiskDone): void {
    assert(this.#state === 'idle', `a write to a snapshot file that is ${this.#state}`)
    this.#state = 'busy'
    const settle: DiskDone = error => {
      if (this.#state === 'over') return
      this.#state = 'idle'
      done(error)
    }
    this.#file.writeLater(bytes, this.#at, error => {
      if (this.#state === 'over') return
      this.#at += bytes.length
      this.#unsynced += bytes.length
      if (error !== null || this.#unsynced < SYNC_BYTES) return settle(error)
      this.#unsynced = 0
      this.#file.syncLater(settle)
    })
  }
}

/** Reads a snapshot. Each frame is verified again. */
export class SnapshotFile {
  readonly meta: SnapshotMeta
  /** Bytes of the state. */
  readonly size: number
  readonly #file: DiskFile
  readonly #frames: readonly Frame[]

  constructor(file: DiskFile, content: SnapshotContent) {
    this.#file = file
    this.#frames = content.frames
    this.meta = content.meta
    this.size = content.size
  }

  /** Reads `length` bytes of the state from `offset` on, fewer at its end. */
  read(
    offset: number,
    length: number,
    done: (error: DiskError | null, bytes: Buffer) => void,
  ): void {
    const end = Math.min(this.size, offset + length)
    let from = this.#frameAt(offset)
    const first = this.#frames[from]
    if (first === undefined || end <= offset) {
      this.#file.readLater(0, 0, done)
      return
    }
    let to = from
    while (to < this.#frames.length && (this.#frames[to] as Frame).offset < end) to += 1
    const last = this.#frames[to - 1] as Frame
    const start = first.at - FRAME_HEAD_BYTES
    this.#file.readLater(start, last.at + last.length - start, (error, bytes) => {
      if (error !== null) {
        done(error, bytes)
        return
      }
      const state: Buffer[] = []
      for (; from < to; from += 1) {
        const frame = this.#frames[from] as Frame
        const at = frame.at - start
        const part = bytes.subarray(at, at + frame.length)
        const head = bytes.subarray(at - FRAME_HEAD_BYTES, at)
        if (part.length < frame.length || head.readUInt32LE(4) !== crc32c(part)) {
          return done(
            new DiskError(`snapshot ${this.meta.index}: bad frame at ${frame.at}`, false),
            part,
          )
        }
        state.push(
          part.subarray(
            Math.max(0, offset - frame.offset),
            Math.min(frame.length, end - frame.offset),
          ),
        )
      }
      done(null, state.length === 1 ? (state[0] as Buffer) : Buffer.concat(state))
    })
  }

  /** Reads the whole state synchronously, frame by frame. For a start, when the node serves nobody. */
  readAll(visit: (bytes: Buffer) => void): void {
    for (const frame of this.#frames) {
      const bytes = this.#file.read(frame.at - FRAME_HEAD_BYTES, FRAME_HEAD_BYTES + frame.length)
      const state = bytes.subarray(FRAME_HEAD_BYTES)
      if (state.length < frame.length || bytes.readUInt32LE(4) !== crc32c(state)) {
        throw new DiskError(`snapshot ${this.meta.index}: bad frame at ${frame.at}`, false)
      }
      visit(state)
    }
  }

  close(): void {
    this.#file.close()
  }

  /** Position in the list of the frame that contains `offset`. */
  #frameAt(offset: number): number {
    let low = 0
    let high = this.#frames.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const frame = this.#frames[middle] as Frame
      if (frame.offset + frame.length <= offset) low = middle + 1
      else high = middle
    }
    return low
  }
}
