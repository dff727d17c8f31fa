// The real disk, over node:fs. No other file of the lower layers opens anything.
//
// Frequent writes bypass the page cache where the file system allows it (direct-writer.ts). Durable writes
// use a descriptor with O_DSYNC, which needs one trip to the thread pool instead of two. Measured with 4 KiB
// into a segment of zeros, on a virtual machine with two cores: 114 us and 64 us of CPU with the page cache,
// 99 us and 50 us without it.
//
// On macOS O_DSYNC leaves the bytes in the drive's cache. Only F_FULLFSYNC empties that, and Node.js uses it for every
// sync. So there a durable write is a write and a sync.

import * as fs from 'node:fs'
import { open, rename } from 'node:fs/promises'
import { dirname } from 'node:path'
import { fatalOnError } from '../base/faults.ts'
import { DirectWriter, type RawError } from './direct-writer.ts'
import { type Disk, type DiskDone, DiskError, type DiskFile } from './disk.ts'

/** Most buffers in one writev (IOV_MAX of Linux). */
const PARTS_MAX = 1024
const NS_PER_US = 1000n

/**
 * Makes a directory and its parents, like `mkdirSync` with `recursive`. That function never returns if the
 * system refuses a directory with ENOENT although its parent exists, as under /proc.
 *
 * @returns the topmost directory that was made, or undefined if all existed
 */
export function makeDirectories(path: string): string | undefined {
  const above = dirname(path)
  const isAboveThere = above === path || fs.existsSync(above)
  const topmost = isAboveThere ? undefined : makeDirectories(above)
  try {
    fs.mkdirSync(path)
  } catch (error) {
    if (fs.statSync(path, { throwIfNoEntry: false })?.isDirectory()) return topmost
    throw error
  }
  return topmost ?? path
}

/** The size of the file system that has `path`, and how much of it this process may still use. */
export function spaceOf(path: string): { readonly sizeBytes: number; readonly freeBytes: number } {
  const { blocks, bavail, bsize, frsize } = fs.statfsSync(path)
  // `bsize` is the best size for a transfer, 1 MiB on virtiofs. Earlier versions of Node.js have no `frsize`.
  const unit = frsize || bsize
  return { sizeBytes: blocks * unit, freeBytes: bavail * unit }
}

export class NodeDisk implements Disk {
  /** Number of files that removeLater() has renamed. It makes their names unique. */
  #removals = 0

  makeDirectory(path: string): void {
    guard(`make ${path}`, () => {
      const made = makeDirectories(path)
      if (made !== undefined) this.syncDirectory(dirname(made))
    })
  }

  list(path: string): readonly string[] {
    return guard(`list ${path}`, () => {
      if (!fs.existsSync(path)) return []
      return fs.readdirSync(path).sort()
    })
  }

  exists(path: string): boolean {
    return fs.existsSync(path)
  }

  sizeOf(path: string): number {
    return guard(`size of ${path}`, () => fs.statSync(path).size)
  }

  readFile(path: string): Buffer | null {
    return guard(`read ${path}`, () => (fs.existsSync(path) ? fs.readFileSync(path) : null))
  }

  born(directory: string): number {
    return guard(`birth of ${directory}`, () =>
      birthOf(fs.statSync(directory, { bigint: true }), directory),
    )
  }

  open(path: string, mode: 'read' | 'write' | 'create'): DiskFile {
    return guard(`open ${path}`, () => {
      const flags = { read: 'r', write: 'r+', create: 'wx+' }[mode]
      const file = new NodeFile(path, fs.openSync(path, flags))
      // Opens the file by its name once more, so it must happen before the file is renamed.
      if (mode !== 'read') file.prepareWrites()
      return file
    })
  }

  remove(path: string): void {
    guard(`remove ${path}`, () => fs.unlinkSync(path))
  }

  removeLater(path: string): void {
    // Freeing the blocks of 64 MiB takes 10 ms, so the file only gets another name now. The old name may be used again.
    this.#removals += 1
    const gone = `${path}.${this.#removals}.tmp`
    try {
      fs.renameSync(path, gone)
    } catch {
      return
    }
    fs.unlink(gone, () => undefined)
  }

  rename(from: string, to: string): void {
    guard(`rename ${from}`, () => fs.renameSync(from, to))
  }

  noteBirthLater(path: string, rest: string, done: () => void): void {
    const make = async (): Promise<void> => {
      const file = await open(`${path}.tmp`, 'w')
      try {
        await file.write(`${birthOf(await file.stat({ bigint: true }), path)}${rest}`)
      } finally {
        await file.close()
      }
      await rename(`${path}.tmp`, path)
    }
    // Without a new file, copies of the log made in this second are not noticed. That is acceptable.
    make().then(done, done)
  }

  syncDirectory(path: string): void {
    guard(`sync ${path}`, () => {
      const descriptor = fs.openSync(path, 'r')
      try {
        fs.fsyncSync(descriptor)
      } finally {
        fs.closeSync(descriptor)
      }
    })
  }

  syncDirectoryLater(path: string, onEnd: DiskDone): void {
    const done = fatalOnError(onEnd)
    fs.open(path, 'r', (error, descriptor) => {
      if (error !== null) {
        done(failure(`sync ${path}`, error))
        return
      }
      fs.fsync(descriptor, error => {
        fs.closeSync(descriptor)
        done(error === null ? null : failure(`sync ${path}`, error))
      })
    })
  }

  freeFiles(path: string): number {
    const { files, ffree } = guard(`inodes of ${path}`, () => fs.statfsSync(path))
    return files === 0 ? Infinity : ffree
  }

  freeBytes(path: string): number {
    return guard(`space of ${path}`, () => spaceOf(path).freeBytes)
  }
}

/** A descriptor for one kind of write. `direct` is null if the page cache is used. */
type WriteDescriptor = { readonly descriptor: number; readonly direct: DirectWriter | null }

class NodeFile implements DiskFile {
  readonly #path: string
  readonly #descriptor: number
  /** The descriptor for durable writes. Null also where O_DSYNC does not make them durable. */
  #durable: WriteDescriptor | null = null
  /** The descriptor for writes that are synced later. */
  #later: WriteDescriptor | null = null
  /**
   * Operations in flight. The descriptors are closed after the last one: the system gives their numbers to other files.
   */
  #inFlight = 0
  #isClosing = false

  constructor(path: string, descriptor: number) {
    this.#path = path
    this.#descriptor = descriptor
  }

  prepareWrites(): void {
    if (process.platform !== 'darwin') this.#durable = this.#openForWrites(fs.constants.O_DSYNC)
    this.#later = this.#openForWrites(0)
  }

  size(): number {
    return guard(`size of ${this.#path}`, () => fs.fstatSync(this.#descriptor).size)
  }

  born(): number {
    return guard(`birth of ${this.#path}`, () =>
      birthOf(fs.fstatSync(this.#descriptor, { bigint: true }), this.#path),
    )
  }

  read(position: number, length: number, into?: Buffer): Buffer {
    return guard(`read ${this.#path}`, () => {
      const fits = into !== undefined && into.length >= length
      const wanted = fits ? length : Math.max(0, Math.min(length, this.size() - position))
      const bytes = into !== undefined && into.length >= wanted ? into : Buffer.allocUnsafe(wanted)
      let at = 0
      while (at < wanted) {
        const count = fs.readSync(this.#descriptor, bytes, at, wanted - at, position + at)
        if (count === 0) break
        at += count
      }
      return bytes.subarray(0, at)
    })
  }

  readLater(
    position: number,
    length: number,
    onEnd: (error: DiskError | null, bytes: Buffer) => void,
  ): void {
    const done = fatalOnError(onEnd)
    const bytes = Buffer.allocUnsafeSlow(length)
    this.#inFlight += 1
    const go = (at: number): void => {
      fs.read(this.#descriptor, bytes, at, length - at, position + at, (error, count) => {
        if (error === null && count > 0 && at + count < length) {
          go(at + count)
          return
        }
        this.#land()
        if (error !== null) done(failure(`read ${this.#path}`, error), bytes.subarray(0, 0))
        else done(null, bytes.subarray(0, at + count))
      })
    }
    go(0)
  }

  write(bytes: Uint8Array, position: number): void {
    guard(`write ${this.#path}`, () => {
      let at = 0
      while (at < bytes.length) {
        at += fs.writeSync(this.#descriptor, bytes, at, bytes.length - at, position + at)
      }
    })
  }

  writeDurably(parts: readonly Uint8Array[], position: number, done: DiskDone): void {
    if (this.#durable !== null) {
      this.#writeBy(this.#durable, parts, position, done)
      return
    }
    // Keeps the descriptors open between the two steps.
    const end: DiskDone = error => {
      this.#land()
      done(error)
    }
    this.#writeBy(this.#later, parts, position, error => {
      if (error === null) this.syncLater(end)
      else end(error)
    })
    this.#inFlight += 1
  }

  writeLater(bytes: Uint8Array, position: number, done: DiskDone): void {
    this.#writeBy(this.#later, [bytes], position, done)
  }

  sync(): void {
    guard(`sync ${this.#path}`, () => fs.fsyncSync(this.#descriptor))
  }

  syncLater(onEnd: DiskDone): void {
    const done = fatalOnError(onEnd)
    this.#inFlight += 1
    fs.fdatasync(this.#descriptor, error => {
      this.#land()
      done(error === null ? null : failure(`sync ${this.#path}`, error))
    })
  }

  truncate(size: number): void {
    guard(`truncate ${this.#path}`, () => fs.ftruncateSync(this.#descriptor, size))
  }

  close(): void {
    if (this.#isClosing) return
    this.#isClosing = true
    if (this.#inFlight === 0) this.#end()
  }

  #openForWrites(flags: number): WriteDescriptor {
    const { O_RDWR, O_DIRECT } = fs.constants
    // Some systems do not have O_DIRECT, and some file systems refuse it.
    if (O_DIRECT !== undefined) {
      try {
        const descriptor = fs.openSync(this.#path, O_RDWR | flags | O_DIRECT)
        return { descriptor, direct: this.#directWriter(descriptor) }
      } catch (error) {
        if (!isRefusal(error as RawError)) throw error
      }
    }
    return { descriptor: fs.openSync(this.#path, O_RDWR | flags), direct: null }
  }

  #directWriter(descriptor: number): DirectWriter {
    return new DirectWriter({
      write: (bytes, position, done) =>
        fs.write(descriptor, bytes, 0, bytes.length, position, (error, count) =>
          done(error, count),
        ),
      read: (position, length) => this.read(position, length),
    })
  }

  #writeBy(
    target: WriteDescriptor | null,
    parts: readonly Uint8Array[],
    position: number,
    onEnd: DiskDone,
  ): void {
    const done = fatalOnError(onEnd)
    if (target === null) throw new DiskError(`${this.#path} is open for reading`, false)
    const { descriptor, direct } = target
    this.#inFlight += 1
    const end = (error: RawError | null): void => {
      this.#land()
      done(error === null ? null : failure(`write ${this.#path}`, error))
    }
    if (direct === null) {
      writeParts(descriptor, parts, position, end)
      return
    }
    direct.write(parts, position, error => {
      if (error === null || !isRefusal(error)) {
        end(error)
        return
      }
      // Some file systems accept O_DIRECT when the file is opened, and refuse the write.
      writeParts(this.#plain(target), parts, position, end)
    })
  }

  /** Replaces a direct descriptor by one that uses the page cache. */
  #plain(target: WriteDescriptor): number {
    const { O_RDWR, O_DSYNC } = fs.constants
    const path = `/proc/self/fd/${target.descriptor}`
    const descriptor = fs.openSync(path, target === this.#durable ? O_RDWR | O_DSYNC : O_RDWR)
    fs.closeSync(target.descriptor)
    const plain: WriteDescriptor = { descriptor, direct: null }
    if (target === this.#durable) this.#durable = plain
    else this.#later = plain
    return descriptor
  }

  #land(): void {
    this.#inFlight -= 1
    if (this.#isClosing && this.#inFlight === 0) this.#end()
  }

  #end(): void {
    fs.closeSync(this.#descriptor)
    if (this.#durable !== null) fs.closeSync(this.#durable.descriptor)
    if (this.#later !== null) fs.closeSync(this.#later.descriptor)
  }
}

/**
 * When a file was made, in us since 1970. 0: not known.
 *
 * A system that does not know may give the time of the last change instead: Linux where `statx` is missing or filtered,
 * and macOS on some file systems. Every restart would then look like a copy (identity.ts).
 */
function birthOf({ birthtimeNs, ctimeNs }: fs.BigIntStats, path: string): number {
  const isReal = birthtimeNs > 0n && (birthtimeNs !== ctimeNs || keepsBirths(dirname(path)))
  return isReal ? Number(birthtimeNs / NS_PER_US) : 0
}

/**
 * Whether `directory`, or one above it on the same file system, has kept its creation time through a change. A probe
 * that writes would not work on a full or read-only disk.
 */
function keepsBirths(directory: string): boolean {
  let device: bigint | null = null
  for (let path = fs.realpathSync.native(directory); ; path = dirname(path)) {
    const { dev, birthtimeNs, ctimeNs } = fs.statSync(path, { bigint: true })
    device ??= dev
    if (dev !== device) return false
    if (birthtimeNs !== ctimeNs) return true
    if (path === dirname(path)) return false
  }
}

/** Whether the file system or the disk refuses direct writes. */
function isRefusal(error: RawError): boolean {
  return error.code === 'EINVAL' || error.code === 'ENOTSUP'
}

/** Writes all parts. One system call may write less, then another one follows. */
function writeParts(
  descriptor: number,
  parts: readonly Uint8Array[],
  position: number,
  done: (error: RawError | null) => void,
): void {
  fs.writev(descriptor, parts.slice(0, PARTS_MAX), position, (error, count) => {
    const left = error === null ? behind(parts, count) : []
    if (left.length > 0) writeParts(descriptor, left, position + count, done)
    else done(error)
  })
}

/** What is left of `parts` after the first `count` bytes. */
function behind(parts: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let skipped = 0
  for (const [i, part] of parts.entries()) {
    if (skipped + part.length > count) {
      return [part.subarray(count - skipped), ...parts.slice(i + 1)]
    }
    skipped += part.length
  }
  return []
}

function guard<T>(what: string, action: () => T): T {
  try {
    return action()
  } catch (error) {
    throw error instanceof DiskError ? error : failure(what, error)
  }
}

function failure(what: string, error: unknown): DiskError {
  const { code, message } = error as RawError
  return new DiskError(`${what}: ${message}`, code === 'ENOSPC' || code === 'EDQUOT', error)
}
