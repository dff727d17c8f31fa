// The format of a snapshot file, and how it is checked and read. snapshot-draft.ts writes it. Little-endian.
//
//   header    8 bytes magic "SLOTSNAP" | u16 version | u16 0 | u32 header bytes
//             u32 shard | u32 node id | u64 index | u64 term | conf (cursor.ts)
//             zeros up to a multiple of 8 less 4 | u32 crc32c of all before
//   frames    u32 length | u32 crc32c of the bytes | u64 offset in the state | bytes, padded to 8
//   reference a frame with 0xfffffffe in place of its length, and these 24 bytes:
//             u64 number of a pack | u64 position in it | u32 length | u32 crc32c of the bytes there
//   trailer   u32 0xffffffff | u32 crc32c of all frame heads | u64 bytes of the state
//
// The file is named <shard>-<index>-<term>.snap, with `.tmp` after it until it is complete. The head of a
// frame has the checksum of its bytes, and the trailer has a checksum of all heads in order. So the trailer
// verifies the whole file. A file without a trailer is not a snapshot.
//
// A file has version 2 if it has references, and otherwise version 1. A *pack* is a file <shard>-<number>.pack,
// which has nothing but the bytes of tiles (base/tile.ts).

import { crc32c } from '../base/crc32c.ts'
import type { Tile } from '../base/tile.ts'
import type { Index, NodeId, ShardId, Term } from '../base/types.ts'
import type { SnapshotMeta } from '../raft/message.ts'
import { ByteCursor, confBytes, padded, putConf, takeConf } from './cursor.ts'
import { afterAll, type Disk, type DiskDone, DiskError, type DiskFile } from './disk.ts'

const MAGIC = Buffer.from('SLOTSNAP', 'latin1')
const VERSION = 1
export const VERSION_WITH_REFERENCES = 2
const FIXED_HEADER_BYTES = 40
export const FRAME_HEAD_BYTES = 16
export const TRAILER_MARK = 0xffff_ffff
export const REFERENCE_MARK = 0xffff_fffe
const REFERENCE_BYTES = 24
const NAME = /^(\d+)-(\d+)-(\d+)\.snap$/
const PACK_NAME = /^(\d+)-(\d+)\.pack$/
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

export function packName(shard: ShardId, number: number): string {
  return `${shard}-${number}.pack`
}

export function parsePackName(name: string): { shard: ShardId; number: number } | null {
  const parts = PACK_NAME.exec(name)
  return parts === null ? null : { shard: Number(parts[1]), number: Number(parts[2]) }
}

export function encodeSnapshotHeader(
  shard: ShardId,
  nodeId: NodeId,
  meta: SnapshotMeta,
  version: number = VERSION,
): Buffer {
  const bytes = padded(FIXED_HEADER_BYTES + confBytes(meta.conf) + 4)
  const cursor = new ByteCursor(Buffer.alloc(bytes), 0)
  cursor.putBytes(MAGIC)
  cursor.putU16(version)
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

/** A pack that the store knows. */
export type Pack = {
  readonly number: number
  readonly path: string
  bytes: number
  /** How many snapshots have referred to it since it was written, or verified by a start. */
  uses: number
  /** Whether a read of it has failed. */
  isSuspect: boolean
}

/** A part of the state: where its bytes are in their file and in the state, and how many. */
export type Frame = {
  /** Null: the bytes are in the snapshot's own file. */
  readonly pack: Pack | null
  readonly at: number
  readonly offset: number
  readonly length: number
  readonly checksum: number
}

/** Where each tile was last written or read. */
export type Places = WeakMap<Tile, Frame>

/** What a complete and valid file contains. */
export type SnapshotContent = {
  readonly shard: ShardId
  readonly meta: SnapshotMeta
  /** Bytes of the state. */
  readonly size: number
  /** In order, without gaps. */
  readonly frames: readonly Frame[]
  /** The packs that it refers to, and how many bytes of the state each has. */
  readonly packs: ReadonlyMap<Pack, number>
}

function readHeader(
  file: DiskFile,
): { shard: ShardId; meta: SnapshotMeta; bytes: number } | string {
  const fixed = file.read(0, FIXED_HEADER_BYTES)
  if (fixed.length < FIXED_HEADER_BYTES || !fixed.subarray(0, 8).equals(MAGIC)) return 'no header'
  const bytes = fixed.readUInt32LE(12)
  if (bytes < FIXED_HEADER_BYTES || bytes > file.size()) return 'bad header'
  const header = file.read(0, bytes)
  if (crc32c(header.subarray(0, bytes - 4)) !== header.readUInt32LE(bytes - 4)) return 'bad header'
  const cursor = new ByteCursor(header, 8)
  const version = cursor.takeU16()
  if (version !== VERSION && version !== VERSION_WITH_REFERENCES) return `format version ${version}`
  cursor.at = 16
  const shard = cursor.takeU32()
  cursor.takeU32()
  const index = cursor.takeU64()
  const term = cursor.takeU64()
  const meta = { index, term, conf: takeConf(cursor) }
  return { shard, meta, bytes }
}

/** See `SnapshotContent.packs`. */
export function packsOf(frames: readonly Frame[]): Map<Pack, number> {
  const packs = new Map<Pack, number>()
  for (const { pack, length } of frames)
    if (pack !== null) packs.set(pack, (packs.get(pack) ?? 0) + length)
  return packs
}

/**
 * Reads and verifies a whole file, without its packs.
 *
 * @param packs those of the file's shard, by number
 * @returns its content, or what is wrong with it
 */
export function checkSnapshotFile(
  file: DiskFile,
  packs: ReadonlyMap<number, Pack>,
): SnapshotContent | string {
  const header = readHeader(file)
  if (typeof header === 'string') return header
  const { shard, meta } = header
  const fileBytes = file.size()
  const take = windowOn(file)
  const frames: Frame[] = []
  let headsChecksum = 0
  let size = 0
  for (let at = header.bytes; ;) {
    const head = take(at, FRAME_HEAD_BYTES)
    if (head.length < FRAME_HEAD_BYTES) return `cut short at ${at}`
    const [mark, checksum] = [head.readUInt32LE(0), head.readUInt32LE(4)]
    if (mark === TRAILER_MARK) {
      const isWhole = checksum === headsChecksum && new ByteCursor(head, 8).takeU64() === size
      if (!isWhole) return 'the trailer does not fit'
      return { shard, meta, size, frames, packs: packsOf(frames) }
    }
    const length = mark === REFERENCE_MARK ? REFERENCE_BYTES : mark
    if (length > fileBytes - at - FRAME_HEAD_BYTES) return `bad frame at ${at}`
    headsChecksum = crc32c(head, headsChecksum)
    const bytes = take(at + FRAME_HEAD_BYTES, padded(length))
    const isGood =
      bytes.length === padded(length) &&
      crc32c(bytes.subarray(0, length)) === checksum &&
      bytes.subarray(length).every(byte => byte === 0)
    if (!isGood) return `bad frame at ${at}`
    const frame =
      mark === REFERENCE_MARK
        ? readReference(bytes, size, packs)
        : { pack: null, at: at + FRAME_HEAD_BYTES, offset: size, length, checksum }
    if (typeof frame === 'number') return `${packName(shard, frame)} is missing`
    frames.push(frame)
    size += frame.length
    at += FRAME_HEAD_BYTES + padded(length)
  }
}

/** Gives ranges of a file in ascending order, with few reads. Each is valid until the next call. */
function windowOn(file: DiskFile): (from: number, length: number) => Buffer {
  const memory = Buffer.allocUnsafeSlow(Math.min(CHECK_BYTES, file.size()))
  let window: Buffer = Buffer.alloc(0)
  let windowAt = 0
  return (from, length) => {
    if (from + length > windowAt + window.length) {
      window = file.read(from, Math.max(length, CHECK_BYTES), memory)
      windowAt = from
    }
    return window.subarray(from - windowAt, from - windowAt + length)
  }
}

export function encodeReference({ pack, at, length, checksum }: Frame): Buffer {
  const cursor = new ByteCursor(Buffer.allocUnsafe(REFERENCE_BYTES), 0)
  cursor.putU64((pack as Pack).number)
  cursor.putU64(at)
  cursor.putU32(length)
  cursor.putU32(checksum)
  return cursor.buffer
}

/** @returns the frame, or the number of its pack if that is missing */
function readReference(
  bytes: Buffer,
  offset: number,
  packs: ReadonlyMap<number, Pack>,
): Frame | number {
  const cursor = new ByteCursor(bytes, 0)
  const number = cursor.takeU64()
  const pack = packs.get(number)
  if (pack === undefined) return number
  return {
    pack,
    at: cursor.takeU64(),
    offset,
    length: cursor.takeU32(),
    checksum: cursor.takeU32(),
  }
}

/** Takes the bytes of a state, which are valid during the call. See `SnapshotWriter`. */
type StateSink = { write(bytes: Buffer): void; readonly lastTile?: Tile | null }

/** Reads a snapshot. Each frame is verified again. */
export class SnapshotFile {
  readonly meta: SnapshotMeta
  /** Bytes of the state. */
  readonly size: number
  /** The packs, and the snapshot's own file under null. */
  readonly #files = new Map<Pack | null, DiskFile>()
  readonly #frames: readonly Frame[]
  readonly #places: Places

  /** Opens all files at once, so that they can still be read after their removal. @throws DiskError */
  constructor(disk: Disk, path: string, content: SnapshotContent, places: Places) {
    this.#frames = content.frames
    this.#places = places
    this.meta = content.meta
    this.size = content.size
    try {
      for (const pack of [null, ...content.packs.keys()])
        this.#files.set(pack, disk.open(pack?.path ?? path, 'read'))
    } catch (error) {
      this.close()
      throw error
    }
  }

  /** Reads `length` bytes of the state from `offset` on, fewer at its end. */
  read(
    offset: number,
    length: number,
    done: (error: DiskError | null, bytes: Buffer) => void,
  ): void {
    const end = Math.min(this.size, offset + length)
    if (end <= offset) {
      this.#fileOf(null).readLater(0, 0, done)
      return
    }
    const frames = this.#frames.slice(this.#frameAt(offset), this.#frameAt(end - 1) + 1)
    // The frames in the snapshot's own file are close together, so one read gets them all.
    const own = frames.filter(({ pack }) => pack === null)
    const runs = frames.filter(({ pack }) => pack !== null).map(frame => [frame])
    if (own.length > 0) runs.push(own)
    const found = new Map<Frame, Buffer>()
    const next = afterAll(runs.length, error => {
      if (error !== null) return done(error, Buffer.alloc(0))
      const state = frames.map(frame =>
        (found.get(frame) as Buffer).subarray(
          Math.max(0, offset - frame.offset),
          end - frame.offset,
        ),
      )
      done(null, state.length === 1 ? (state[0] as Buffer) : Buffer.concat(state))
    })
    for (const run of runs) this.#readRun(run, found, next)
  }

  /**
   * Reads the whole state synchronously. For a start, when the node serves nobody. The next snapshot can then refer to
   * the tiles that were read.
   */
  readAll(sink: StateSink): void {
    let memory = Buffer.alloc(0)
    let used = 0
    for (const [i, frame] of this.#frames.entries()) {
      if (memory.length < used + frame.length)
        memory = Buffer.concat([memory.subarray(0, used)], 2 * (used + frame.length))
      this.#readFrame(frame, memory.subarray(used))
      used += frame.length
      // A tile goes with the bytes before it, which the sink would otherwise have to join with it.
      if (frame.pack === null && this.#frames[i + 1]?.pack) continue
      sink.write(memory.subarray(0, used))
      used = 0
      const tile = sink.lastTile
      if (frame.pack !== null && tile?.bytes.length === frame.length) this.#places.set(tile, frame)
    }
  }

  /** Verifies the bytes that the snapshot has in packs. @throws DiskError */
  checkPacks(): void {
    let memory = Buffer.alloc(0)
    for (const frame of this.#frames) {
      if (frame.pack === null) continue
      if (memory.length < frame.length) memory = Buffer.allocUnsafeSlow(frame.length)
      this.#readFrame(frame, memory)
    }
  }

  close(): void {
    for (const file of this.#files.values()) file.close()
  }

  #fileOf(pack: Pack | null): DiskFile {
    return this.#files.get(pack) as DiskFile
  }

  /** Reads frames of one file into `found`. */
  #readRun(run: readonly Frame[], found: Map<Frame, Buffer>, done: DiskDone): void {
    const { at, pack } = run[0] as Frame
    const last = run.at(-1) as Frame
    this.#fileOf(pack).readLater(at, last.at + last.length - at, (failure, bytes) => {
      let error = failure
      for (const frame of run) {
        const part = bytes.subarray(frame.at - at, frame.at - at + frame.length)
        error ??= this.#damageOf(frame, part)
        found.set(frame, part)
      }
      if (error !== null && pack !== null) pack.isSuspect = true
      done(error)
    })
  }

  #readFrame(frame: Frame, into: Buffer): void {
    const bytes = this.#fileOf(frame.pack).read(frame.at, frame.length, into)
    const error = this.#damageOf(frame, bytes)
    if (error !== null) throw error
    if (bytes.buffer !== into.buffer || bytes.byteOffset !== into.byteOffset) into.set(bytes)
  }

  #damageOf({ at, length, checksum, pack }: Frame, bytes: Buffer): DiskError | null {
    if (bytes.length === length && crc32c(bytes) === checksum) return null
    const where = pack === null ? '' : ` of ${pack.path}`
    return new DiskError(`snapshot ${this.meta.index}: bad frame at ${at}${where}`, false)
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
