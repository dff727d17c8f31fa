// The port for the disk. node-disk.ts implements it for the product, the simulator with faults.
//
// Operations at a start, and rare ones, are synchronous. The others take a callback, which never runs before the call
// returns. Errors are DiskError. After a failed sync, nothing may be written to that file any more (raft.md 4.3).

import { OperationalError } from '../base/errors.ts'

/** A failed disk operation. `full`: there is no space left. */
export class DiskError extends Error {
  override readonly name = 'DiskError'
  readonly full: boolean

  constructor(message: string, full: boolean, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.full = full
  }
}

/** For a catch around disk operations: returns a DiskError, and throws anything else again. */
export function asDiskError(error: unknown): DiskError {
  if (error instanceof DiskError) return error
  throw error
}

/** For a catch around the use of `directory` at a start. Throws what is neither a DiskError nor operational. */
export function asOperationalError(error: unknown, directory: string): OperationalError {
  if (error instanceof OperationalError) return error
  const { full, message } = asDiskError(error)
  return new OperationalError(full ? 'DISK_FULL' : 'DISK', `${directory}: ${message}`, error)
}

/** Removes a file that nothing refers to. If that fails, the next start tries again. */
export function removeLeftover(disk: Disk, path: string): void {
  try {
    disk.remove(path)
  } catch (error) {
    asDiskError(error)
  }
}

/** Replaces a small file in one step, durably. @throws DiskError */
export function replaceFile(disk: Disk, directory: string, name: string, text: string): void {
  const temporary = `${directory}/${name}.tmp`
  removeLeftover(disk, temporary)
  const file = disk.open(temporary, 'create')
  try {
    file.write(Buffer.from(text), 0)
    file.sync()
  } finally {
    file.close()
  }
  disk.rename(temporary, `${directory}/${name}`)
  disk.syncDirectory(directory)
}

/** Null: the operation succeeded. */
export type DiskDone = (error: DiskError | null) => void

/** The callback for `count` operations in flight. After the last one, `done` gets the first error. */
export function afterAll(count: number, done: DiskDone): DiskDone {
  let left = count
  let first: DiskError | null = null
  return error => {
    first ??= error
    left -= 1
    if (left === 0) done(first)
  }
}

export interface DiskFile {
  size(): number
  /**
   * When the file was made, in us since 1970. 0: the file system does not tell. Writing and renaming do not
   * change it, so a copy has another one.
   */
  born(): number
  /**
   * Reads up to `length` bytes, fewer at the end of the file. The result is a view of `into`, if that is
   * large enough. That saves allocating memory, which costs more than reading.
   */
  read(position: number, length: number, into?: Buffer): Buffer
  readLater(
    position: number,
    length: number,
    done: (error: DiskError | null, bytes: Buffer) => void,
  ): void
  write(bytes: Uint8Array, position: number): void
  /**
   * Writes `parts` one after the other from `position` on, durably. Do not change them before `done`. The
   * bytes after them, up to the next multiple of 4 KiB, may become zeros, even beyond the end of the file.
   */
  writeDurably(parts: readonly Uint8Array[], position: number, done: DiskDone): void
  /** Like `writeDurably`, but the bytes are durable only after a sync. */
  writeLater(bytes: Uint8Array, position: number, done: DiskDone): void
  sync(): void
  syncLater(done: DiskDone): void
  truncate(size: number): void
  close(): void
}

export interface Disk {
  makeDirectory(path: string): void
  /** Names in a directory, sorted. Empty if the directory does not exist. */
  list(path: string): readonly string[]
  exists(path: string): boolean
  /** Of a file, without opening it. */
  sizeOf(path: string): number
  /** When a directory was made, in us since 1970. 0: the file system does not tell. */
  born(directory: string): number
  /** The content of a small file. Null if it does not exist. */
  readFile(path: string): Buffer | null
  /** `create` fails if the file exists. */
  open(path: string, mode: 'read' | 'write' | 'create'): DiskFile
  remove(path: string): void
  /**
   * Removes a file that nothing refers to. Its name is free at once, its space later. If that fails, the next
   * start removes the file.
   */
  removeLater(path: string): void
  rename(from: string, to: string): void
  /**
   * Replaces the file at `path` by a new one with its own creation time, in digits, followed by `rest`. Not
   * synced. If that fails, the old file stays.
   */
  noteBirthLater(path: string, rest: string, done: () => void): void
  /** Makes created, removed and renamed files of a directory durable. */
  syncDirectory(path: string): void
  syncDirectoryLater(path: string, done: DiskDone): void
  /** Free space on the disk that holds `path`. */
  freeBytes(path: string): number
  /** How many more files that disk can hold: its free inodes. Infinity: it has no such limit. */
  freeFiles(path: string): number
}
