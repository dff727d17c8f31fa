// An open RDB file with a known header. A path that has something else gets a message that says what to do.

import { closeSync, fstatSync, openSync, readdirSync, readSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { OperationalError, Refused } from '../../base/errors.ts'
import { VALKEY_VERSION } from '../../machine/encoding/rdb/types.ts'

export const HEADER_BYTES = 9
const HEADER = /^(?:REDIS(?<redis>\d{4})|VALKEY(?<valkey>\d{3}))/
/** That of Redis 8.10. */
const REDIS_VERSION_MAX = 15
/** A tar archive has its mark within these. */
const START_BYTES = 512

export const HOW_TO_SAVE =
  'start Redis on it if none runs, and fetch a file with `redis-cli --rdb dump.rdb`'

/** By the first bytes, as latin1: what the file is, and what to do. */
const OTHER_FORMATS: readonly (readonly [start: string | RegExp, text: string])[] = [
  ['\x1f\x8b', 'is compressed: unpack it with `gunzip`'],
  ['\x28\xb5\x2f\xfd', 'is compressed: unpack it with `unzstd`'],
  ['\xfd7zXZ', 'is compressed: unpack it with `unxz`'],
  ['\x04\x22\x4d\x18', 'is compressed: unpack it with `unlz4`'],
  ['BZh', 'is compressed: unpack it with `bunzip2`'],
  ['PK\x03\x04', 'is an archive: unpack it with `unzip`'],
  [/^.{257}ustar/s, 'is an archive: unpack it with `tar -xf`'],
  [/^(\*\d+\r\n|#TS:)/, `is an append-only file, which has commands: ${HOW_TO_SAVE}`],
  [/^file \S+ seq \d/, `is the manifest of an append-only directory: ${HOW_TO_SAVE}`],
  [
    /^(\xff\xfe|\xef\xbb\xbf)R/,
    'was saved as text, which has changed its bytes: copy it as binary',
  ],
  [/^.+(REDIS0\d{3}|VALKEY\d{3})/s, 'has other output before its header: fetch it again'],
]

export class RdbFile {
  readonly path: string
  readonly size: number
  /** Equal for two paths of one file. */
  readonly identity: string
  /** Such as `REDIS0011`. */
  readonly header: string
  /** Chooses the table of types. For a newer file it is the newest that is known. */
  readonly version: number
  readonly isValkey: boolean
  /** Whether the file may have types and opcodes that are not known. */
  readonly isNewer: boolean
  readonly #descriptor: number

  /** @throws Refused if it is not an RDB file, OperationalError if it cannot be read */
  static open(path: string): RdbFile {
    let descriptor: number | undefined
    try {
      // Opening a pipe would wait for its writer.
      const stats = statSync(path === '-' ? '/dev/null' : path)
      if (stats.isDirectory()) throw new Refused(`${path} ${whatDirectoryIs(path)}`)
      if (!stats.isFile())
        throw new Refused(
          `${path} is a pipe or a device, and a file is read twice, first to check it: save it to a file`,
        )
      descriptor = openSync(path, 'r')
      return new RdbFile(path, descriptor)
    } catch (error) {
      if (descriptor !== undefined) closeSync(descriptor)
      throw unreadable(path, error)
    }
  }

  private constructor(path: string, descriptor: number) {
    const { size, dev, ino } = fstatSync(descriptor, { bigint: true })
    this.path = path
    this.size = Number(size)
    this.identity = `${dev}:${ino}`
    this.#descriptor = descriptor
    const start = this.bytesAt(0, START_BYTES).latin1Slice()
    const { redis, valkey } = HEADER.exec(start)?.groups ?? {}
    const version = Number(redis ?? valkey)
    if (!(version > 0)) throw new Refused(`${path} ${whatFileIs(start)}`)
    this.header = start.slice(0, HEADER_BYTES)
    this.isValkey = valkey !== undefined
    this.version = this.isValkey ? VALKEY_VERSION : Math.min(version, REDIS_VERSION_MAX)
    this.isNewer = version > this.version
  }

  /** At most `count` bytes: fewer at the end of the file. */
  bytesAt(offset: number, count: number): Buffer {
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(count, this.size - offset)))
    this.fill(bytes, offset)
    return bytes
  }

  /** @throws OperationalError */
  fill(target: Buffer, offset: number): void {
    try {
      for (let at = 0; at < target.length;) {
        const count = readSync(this.#descriptor, target, at, target.length - at, offset + at)
        if (count === 0) throw new Error('it has become shorter while it was read')
        at += count
      }
    } catch (error) {
      throw unreadable(this.path, error)
    }
  }

  close(): void {
    closeSync(this.#descriptor)
  }
}

function whatFileIs(start: string): string {
  if (start === '') return 'is empty: its copy or download has probably failed'
  if (/^(REDIS\d{0,3}|VALKEY\d{0,2})$/.test(start) || 'REDIS'.startsWith(start))
    return `ends at offset ${start.length}, within its header: copy it again`
  const known = OTHER_FORMATS.find(([mark]) =>
    typeof mark === 'string' ? start.startsWith(mark) : mark.test(start),
  )
  return known?.[1] ?? 'is not an RDB file: it does not begin with REDIS or VALKEY and a version'
}

function whatDirectoryIs(path: string): string {
  const names = readdirSync(path)
  if (names.some(name => name.endsWith('.manifest')))
    return `is an append-only directory, whose newest writes are commands: ${HOW_TO_SAVE}`
  const file = names.find(name => name.endsWith('.rdb'))
  if (file === undefined) return 'is a directory without RDB files'
  return `is a directory: name the files, such as ${join(path, file)}`
}

function unreadable(path: string, error: unknown): unknown {
  if (error instanceof Refused || error instanceof OperationalError) return error
  const { code, message } = error as NodeJS.ErrnoException
  const known =
    code === 'ENOENT' ? 'there is no such file' : code === 'EACCES' && 'permission denied'
  const hint = path.includes('://') ? '; a running server is named with --from' : ''
  return new OperationalError('CONFIG', `${path}: ${known || message}${hint}`, error)
}
