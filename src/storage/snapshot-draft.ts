// Writes a snapshot file, and a pack with its new tiles. snapshot-file.ts has their formats.

import { assert } from '../base/assert.ts'
import { crc32c } from '../base/crc32c.ts'
import type { Hole, Tile } from '../base/tile.ts'
import type { NodeId, ShardId } from '../base/types.ts'
import type { SnapshotMeta } from '../raft/message.ts'
import { ByteCursor, padded } from './cursor.ts'
import {
  afterAll,
  asDiskError,
  type Disk,
  type DiskDone,
  type DiskFile,
  removeLeftover,
} from './disk.ts'
import {
  encodeReference,
  encodeSnapshotHeader,
  FRAME_HEAD_BYTES,
  type Frame,
  type Pack,
  type Places,
  packsOf,
  REFERENCE_MARK,
  type SnapshotContent,
  snapshotName,
  TRAILER_MARK,
  VERSION_WITH_REFERENCES,
} from './snapshot-file.ts'

/** Bytes after which a file is synced, so that the last sync does not hold up the disk for long. */
const SYNC_BYTES = 8 * 1024 * 1024

/** What the store tells a draft. */
type Plan = {
  readonly shard: ShardId
  readonly meta: SnapshotMeta
  /** The packs that it may refer to, each for the tiles that begin before a position. */
  readonly oldPacks: ReadonlyMap<Pack, number>
  /** The pack for all other tiles. It has no file yet. */
  readonly newPack: Pack
  readonly places: Places
  /** Runs when the file is durable under its name, or with null when it is removed. */
  ended(content: SnapshotContent | null): void
}

/** Collects the bytes for the next write at the end of a file. */
class Appender {
  file: DiskFile | null = null
  /** The size of the file after that write. */
  end = 0
  /** All writes share this memory, since only one is in flight. */
  #memory: Buffer = Buffer.alloc(0)
  #used = 0
  #unsynced = 0

  get hasBytes(): boolean {
    return this.#used > 0
  }

  /** Adds `length` bytes, which the caller must fill at once. */
  extend(length: number): ByteCursor {
    const at = this.#used
    this.#used += length
    this.end += length
    if (this.#memory.length < this.#used) {
      const larger = Buffer.allocUnsafeSlow(Math.max(this.#used, 2 * this.#memory.length))
      this.#memory.copy(larger, 0, 0, at)
      this.#memory = larger
    }
    return new ByteCursor(this.#memory, at)
  }

  write(done: DiskDone): void {
    const bytes = this.#memory.subarray(0, this.#used)
    this.#used = 0
    this.#unsynced += bytes.length
    this.file?.writeLater(bytes, this.end - bytes.length, error => {
      if (error !== null || this.#unsynced < SYNC_BYTES) return done(error)
      this.#unsynced = 0
      this.file?.syncLater(done)
    })
  }

  close(): void {
    this.file?.close()
    this.file = null
  }
}

/** A snapshot that is being written. One call at a time: wait for its callback. */
export class SnapshotDraft {
  readonly meta: SnapshotMeta
  /** Bytes of the state so far. */
  size = 0
  /** Those of them that are not in packs. */
  ownBytes = 0
  readonly #disk: Disk
  readonly #directory: string
  readonly #path: string
  readonly #nodeId: NodeId
  readonly #plan: Plan
  readonly #own = new Appender()
  readonly #pack = new Appender()
  readonly #frames: Frame[] = []
  /** Checksum of the frame heads so far. */
  #checksum = 0
  /** `busy`: a write is in flight. `over`: the file has its name, or is removed. */
  #state: 'idle' | 'busy' | 'over' = 'idle'

  constructor(disk: Disk, directory: string, nodeId: NodeId, plan: Plan) {
    const { shard, meta } = plan
    this.meta = meta
    this.#disk = disk
    this.#directory = directory
    this.#path = `${directory}/${snapshotName(shard, meta.index, meta.term)}`
    this.#nodeId = nodeId
    this.#plan = plan
    if (disk.exists(this.#temporary)) disk.remove(this.#temporary)
    this.#own.file = disk.open(this.#temporary, 'create')
    const header = encodeSnapshotHeader(shard, nodeId, meta)
    this.#own.file.write(header, 0)
    this.#own.end = header.length
  }

  /** The bytes of the state that no earlier pack has. */
  get writtenBytes(): number {
    return this.ownBytes + this.#pack.end
  }

  /** Adds the next bytes of the state, and writes them. They are copied before this returns. */
  append(bytes: Uint8Array, done: DiskDone): void {
    this.add(bytes, [])
    this.flush(done)
  }

  /** Copies the next bytes of the state, which `flush` or `commit` will write. */
  add(bytes: Uint8Array, holes: readonly Hole[]): void {
    assert(this.#state === 'idle', 'bytes are added to a snapshot between its writes')
    let from = 0
    for (const { at, tile } of holes) {
      if (at > from) this.#addBytes(bytes.subarray(from, at))
      this.#addTile(tile)
      from = at + tile.bytes.length
    }
    if (from === 0 || from < bytes.length) this.#addBytes(bytes.subarray(from))
  }

  flush(done: DiskDone): void {
    const hasTiles = this.#pack.hasBytes
    this.#run(done, end => {
      if (hasTiles) this.#pack.file ??= this.#disk.open(this.#plan.newPack.path, 'create')
      const next = afterAll(hasTiles ? 2 : 1, end)
      this.#own.write(next)
      if (hasTiles) this.#pack.write(next)
    })
  }

  /** Completes the file, syncs it and gives it its name. The caller then records it in the log (snapshot-store.ts). */
  commit(done: DiskDone): void {
    const cursor = this.#own.extend(FRAME_HEAD_BYTES)
    cursor.putU32(TRAILER_MARK)
    cursor.putU32(this.#checksum)
    cursor.putU64(this.size)
    this.flush(error => {
      if (error !== null) return done(error)
      this.#sync(error => (error === null ? this.#name(done) : done(error)))
    })
  }

  /** Removes the files. The callback of a call in flight does not run. */
  abort(): void {
    if (this.#state === 'over') return
    this.#state = 'over'
    this.#own.close()
    this.#pack.close()
    removeLeftover(this.#disk, this.#temporary)
    if (this.#pack.end > 0) removeLeftover(this.#disk, this.#plan.newPack.path)
    this.#plan.ended(null)
  }

  get #temporary(): string {
    return `${this.#path}.tmp`
  }

  #addBytes(bytes: Uint8Array): void {
    const { length } = bytes
    const at = this.#own.end + FRAME_HEAD_BYTES
    const checksum = this.#putFrame(length, bytes)
    this.#frames.push({ pack: null, at, offset: this.size, length, checksum })
    this.size += length
    this.ownBytes += length
  }

  #addTile(tile: Tile): void {
    const { oldPacks, newPack, places } = this.#plan
    const { bytes, checksum } = tile
    const place = places.get(tile)
    const isStored =
      place?.checksum === checksum && place.at < (oldPacks.get(place.pack as Pack) ?? 0)
    const { pack, at } = isStored ? place : { pack: newPack, at: this.#pack.end }
    const frame = { pack, at, offset: this.size, length: bytes.length, checksum }
    if (!isStored) this.#pack.extend(bytes.length).putBytes(bytes)
    places.set(tile, frame)
    this.#putFrame(REFERENCE_MARK, encodeReference(frame))
    this.#frames.push(frame)
    this.size += bytes.length
  }

  /** @returns the checksum of `bytes` */
  #putFrame(mark: number, bytes: Uint8Array): number {
    const checksum = crc32c(bytes)
    const cursor = this.#own.extend(FRAME_HEAD_BYTES + padded(bytes.length))
    const from = cursor.at
    cursor.putU32(mark)
    cursor.putU32(checksum)
    cursor.putU64(this.size)
    this.#checksum = crc32c(cursor.buffer.subarray(from, cursor.at), this.#checksum)
    cursor.putBytes(bytes)
    cursor.pad()
    return checksum
  }

  /** Makes the file durable, and the new pack with its name. */
  #sync(done: DiskDone): void {
    const { shard, meta } = this.#plan
    const [own, pack] = [this.#own.file as DiskFile, this.#pack.file]
    this.#run(done, end => {
      // The version is known only now.
      if (this.ownBytes < this.size)
        own.write(encodeSnapshotHeader(shard, this.#nodeId, meta, VERSION_WITH_REFERENCES), 0)
      if (pack === null) return own.syncLater(end)
      const next = afterAll(3, end)
      own.syncLater(next)
      pack.syncLater(next)
      this.#disk.syncDirectoryLater(this.#directory, next)
    })
  }

  #name(done: DiskDone): void {
    const { shard, meta, newPack } = this.#plan
    this.#own.close()
    this.#pack.close()
    try {
      this.#disk.rename(this.#temporary, this.#path)
    } catch (error) {
      done(asDiskError(error))
      return
    }
    this.#state = 'over'
    newPack.bytes = this.#pack.end
    const frames = this.#frames
    // After a failure, a start may still find the file. So the store holds its packs until then.
    this.#disk.syncDirectoryLater(this.#directory, error => {
      if (error === null)
        this.#plan.ended({ shard, meta, size: this.size, frames, packs: packsOf(frames) })
      done(error)
    })
  }

  /** Begins operations on the files, which call `end`. */
  #run(done: DiskDone, begin: (end: DiskDone) => void): void {
    assert(this.#state === 'idle', `a write to a snapshot file that is ${this.#state}`)
    this.#state = 'busy'
    const end: DiskDone = error => {
      if (this.#state === 'over') return
      this.#state = 'idle'
      done(error)
    }
    try {
      begin(end)
    } catch (error) {
      end(asDiskError(error))
    }
  }
}
