// RDB files that no server writes: made byte by byte, for tests of `slotcast migrate`.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { crc64 } from '../../src/machine/encoding/rdb/crc64.ts'

export const GOLDEN_RDB = join(import.meta.dirname, '../golden/rdb')

/** A number is one byte, a string is a string of RDB, and a Buffer stays as it is. */
export type Piece = number | string | Buffer | readonly Piece[]

export function rdbLength(value: number): Buffer {
  if (value < 0x40) return Buffer.of(value)
  const bytes = Buffer.alloc(9, 0x81)
  bytes.writeBigUInt64BE(BigInt(value), 1)
  return bytes
}

export function rdbBytes(piece: Piece): Buffer {
  if (typeof piece === 'number') return Buffer.of(piece)
  if (typeof piece === 'string')
    return rdbBytes([rdbLength(piece.length), Buffer.from(piece, 'latin1')])
  return Buffer.isBuffer(piece) ? piece : Buffer.concat(piece.map(rdbBytes))
}

export function withChecksum(body: Buffer): Buffer {
  return Buffer.concat([body, crc64(body)])
}

export function rdbFile(items: Piece, header = 'REDIS0011'): Buffer {
  return withChecksum(rdbBytes([Buffer.from(header), items, 0xff]))
}

/** Keys of the type string. */
export function strings(keys: readonly string[]): Piece {
  return keys.map(key => [0, key, 'value'])
}

/** A directory that is removed when the process ends. */
export class Scratch {
  readonly path = mkdtempSync(join(tmpdir(), 'slotcast-migrate-'))

  constructor() {
    process.once('exit', () => rmSync(this.path, { recursive: true, force: true }))
  }

  /** @returns the file's path */
  write(name: string, bytes: Buffer | string): string {
    writeFileSync(join(this.path, name), bytes)
    return join(this.path, name)
  }
}
