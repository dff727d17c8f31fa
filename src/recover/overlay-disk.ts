// A disk that reads another one and keeps all changes in memory.
//
// Opening a data directory repairs it. This disk allows that without changing a stopped node's directory. Only
// files that are written to need memory: the last segment of a log, and damaged segments.

import { type Disk, type DiskDone, DiskError, type DiskFile } from '../storage/disk.ts'

export class OverlayDisk implements Disk {
  readonly #below: Disk
  /** Files that were opened, created or removed, by their present path. Null: removed. */
  readonly #files = new Map<string, OverlayFile | null>()
  readonly #opened: DiskFile[] = []

  constructor(below: Disk) {
    this.#below = below
  }

  makeDirectory(): void {}

  list(path: string): readonly string[] {
    const names = new Set(this.#below.list(path))
    for (const [name, file] of this.#files) {
      const slash = name.lastIndexOf('/')
      if (name.slice(0, slash) !== path) continue
      if (file === null) names.delete(name.slice(slash + 1))
      else names.add(name.slice(slash + 1))
    }
    return [...names].sort()
  }

  exists(path: string): boolean {
    const file = this.#files.get(path)
    return file === undefined ? this.#below.exists(path) : file !== null
  }

  /** Unknown, so that a copy of a data directory counts as much as the original. */
  born(): number {
    return 0
  }

  sizeOf(path: string): number {
    return this.#files.has(path) ? this.open(path, 'read').size() : this.#below.sizeOf(path)
  }

  readFile(path: string): Buffer | null {
    const file = this.#files.get(path)
    return file === undefined ? this.#below.readFile(path) : (file?.read(0, file.size()) ?? null)
  }

  open(path: string, mode: 'read' | 'write' | 'create'): DiskFile {
    // Extents never change, and there may be more of them than a process can keep open.
    if (mode === 'read' && path.endsWith('.ext') && !this.#files.has(path))
      return this.#below.open(path, mode)
    const known = mode === 'create' ? new OverlayFile(null) : this.#files.get(path)
    if (known === null) throw new DiskError(`open ${path}: there is no such file`, false)
    const file = known ?? new OverlayFile(this.#openBelow(path))
    this.#files.set(path, file)
    return file
  }

  remove(path: string): void {
    this.#files.set(path, null)
  }

  removeLater(path: string): void {
    this.remove(path)
  }

  rename(from: string, to: string): void {
    this.open(from, 'read')
    this.#files.set(to, this.#files.get(from) ?? null)
    this.#files.set(from, null)
  }

  noteBirthLater(_path: string, _rest: string, done: () => void): void {
    setImmediate(done)
  }

  syncDirectory(): void {}

  syncDirectoryLater(_path: string, done: DiskDone): void {
    setImmediate(done, null)
  }

  freeFiles(): number {
    return Infinity
  }

  freeBytes(): number {
    return Number.MAX_SAFE_INTEGER
  }

  /** Closes the open files of the disk below. */
  release(): void {
    for (const file of this.#opened) file.close()
  }

  #openBelow(path: string): DiskFile {
    const file = this.#below.open(path, 'read')
    this.#opened.push(file)
    return file
  }
}

/** An open file, shared by all who open it. */
class OverlayFile implements DiskFile {
  readonly #below: DiskFile | null
  /** The contents with spare room at the end, once the file was written to. */
  #bytes: Buffer | null
  #size = 0

  constructor(below: DiskFile | null) {
    this.#below = below
    this.#bytes = below === null ? Buffer.alloc(0) : null
  }

  size(): number {
    return this.#bytes === null ? (this.#below?.size() ?? 0) : this.#size
  }

  born(): number {
    return 0
  }

  read(position: number, length: number, into?: Buffer): Buffer {
    if (this.#bytes === null && this.#below !== null)
      return this.#below.read(position, length, into)
    const end = Math.min(this.#size, position + length)
    return Buffer.from(this.#bytes?.subarray(position, end) ?? [])
  }

  readLater(
    position: number,
    length: number,
    done: (error: DiskError | null, bytes: Buffer) => void,
  ): void {
    setImmediate(() => done(null, this.read(position, length)))
  }

  write(bytes: Uint8Array, position: number): void {
    const end = position + bytes.length
    this.#room(end).set(bytes, position)
    this.#size = Math.max(this.#size, end)
  }

  writeDurably(parts: readonly Uint8Array[], position: number, done: DiskDone): void {
    this.writeLater(Buffer.concat(parts), position, done)
  }

  writeLater(bytes: Uint8Array, position: number, done: DiskDone): void {
    this.write(bytes, position)
    setImmediate(done, null)
  }

  sync(): void {}

  syncLater(done: DiskDone): void {
    setImmediate(done, null)
  }

  truncate(size: number): void {
    this.#room(size).fill(0, size)
    this.#size = size
  }

  /** Does not close the file below: it may be opened again. */
  close(): void {}

  /** Loads the file into memory, with room for `wanted` bytes. */
  #room(wanted: number): Buffer {
    const size = this.size()
    let bytes = this.#bytes ?? this.read(0, size)
    if (bytes.length < wanted) {
      const larger = Buffer.alloc(Math.max(wanted, bytes.length * 2))
      bytes.copy(larger)
      bytes = larger
    }
    this.#bytes = bytes
    this.#size = size
    return bytes
  }
}
