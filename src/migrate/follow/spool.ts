// What a primary has sent and the target has not taken yet, in files of the work directory.
//
// Redis drops a replica that reads too slowly, so the socket is never paused. No later run reads these files: what
// counts is the offset in the target.

import { closeSync, mkdirSync, openSync, readSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { OperationalError } from '../../base/errors.ts'
import { spellBytes } from '../../base/readable.ts'

const FOLDER = 'spool'
/** The stream's files are removed as they are read, in steps of about this size. */
const SEGMENT_BYTES = 16 * 1024 * 1024

export function removeSpool(workDir: string): void {
  rmSync(join(workDir, FOLDER), { recursive: true, force: true })
}

/** The folder of all spools of one run, and their common bound. */
export class SpoolFolder {
  readonly #path: string
  readonly #bytesMax: number
  #files = 0
  bytes = 0

  /** Removes what an earlier run has left. */
  constructor(workDir: string, bytesMax: number) {
    this.#path = join(workDir, FOLDER)
    this.#bytesMax = bytesMax
    removeSpool(workDir)
    onDisk(() => mkdirSync(this.#path, { mode: 0o700 }))
  }

  nextPath(suffix: string): string {
    this.#files += 1
    return join(this.#path, `${this.#files}.${suffix}`)
  }

  /** @throws OperationalError DISK */
  take(bytes: number): void {
    if (this.bytes + bytes > this.#bytesMax)
      throw new OperationalError(
        'DISK',
        `the spool is full: more than ${spellBytes(this.#bytesMax)} of the source wait for the target; raise --spool-bytes`,
      )
    this.bytes += bytes
  }
}

export class SpoolFile {
  readonly path: string
  size = 0
  readonly #folder: SpoolFolder
  /** Null: it is removed. */
  #descriptor: number | null

  constructor(folder: SpoolFolder, suffix: string) {
    this.#folder = folder
    this.path = folder.nextPath(suffix)
    this.#descriptor = onDisk(() => openSync(this.path, 'w+', 0o600))
  }

  /** @throws OperationalError DISK */
  append(bytes: Buffer): void {
    const descriptor = this.#descriptor as number
    this.#folder.take(bytes.length)
    const from = this.size
    this.size += bytes.length
    for (let at = 0; at < bytes.length;)
      at += onDisk(() => writeSync(descriptor, bytes, at, bytes.length - at, from + at))
  }

  read(from: number, bytesMax: number): Buffer {
    const bytes = Buffer.allocUnsafe(Math.min(bytesMax, this.size - from))
    const count = onDisk(() => readSync(this.#descriptor as number, bytes, 0, bytes.length, from))
    if (count < bytes.length) throw new OperationalError('DISK', `${this.path} has become shorter`)
    return bytes
  }

  remove(): void {
    if (this.#descriptor === null) return
    closeSync(this.#descriptor)
    this.#descriptor = null
    this.#folder.bytes -= this.size
    rmSync(this.path, { force: true })
  }
}

/** A queue of bytes. */
export class Spool {
  readonly #folder: SpoolFolder
  readonly #segments: SpoolFile[] = []
  /** In the first segment. */
  #readAt = 0

  constructor(folder: SpoolFolder) {
    this.#folder = folder
  }

  append(bytes: Buffer): void {
    if ((this.#segments.at(-1)?.size ?? SEGMENT_BYTES) >= SEGMENT_BYTES)
      this.#segments.push(new SpoolFile(this.#folder, 'stream'))
    this.#segments.at(-1)?.append(bytes)
  }

  /** Takes the next bytes, which have their own memory. @returns null: there are none */
  read(bytesMax: number): Buffer | null {
    const [first] = this.#segments
    if (first === undefined || this.#readAt === first.size) return null
    const bytes = first.read(this.#readAt, bytesMax)
    this.#readAt += bytes.length
    // A small bound must not be used up by bytes that were read.
    if (this.#readAt === first.size && first.size >= bytesMax) {
      this.#segments.shift()?.remove()
      this.#readAt = 0
    }
    return bytes
  }

  remove(): void {
    for (const segment of this.#segments.splice(0)) segment.remove()
  }
}

function onDisk<T>(work: () => T): T {
  try {
    return work()
  } catch (error) {
    throw new OperationalError('DISK', `the work directory: ${(error as Error).message}`, error)
  }
}
