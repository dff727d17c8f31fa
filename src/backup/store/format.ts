// The objects of a backup, and their bytes (docs/internals/backup.md). Golden stores freeze them.
//
//   point := "SLOTBKP", u8 version, u32 length, header as JSON, SHA-256 of all that, sections     (little-endian)

import { hash } from 'node:crypto'
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import type { Level } from '../../base/level.ts'
import type { Mode } from '../../base/mode.ts'
import type { Index, Ms, ShardId, Term } from '../../base/types.ts'

export const FORMAT_VERSION = 1
/** Of the state in one part of a base. A point ends when its entries have as much. */
export const OBJECT_BYTES = 16 * 1024 * 1024

const MAGIC = Buffer.from('SLOTBKP')
const LENGTH_AT = MAGIC.length + 1
const JSON_AT = LENGTH_AT + 4
const HASH_BYTES = 32
const JSON_BYTES_MAX = 4 * 1024 * 1024
const NUMBER_DIGITS = 12
const TIME_DIGITS = 15

/** A snapshot of a shard in the store. */
export type Base = {
  readonly index: Index
  readonly term: Term
  /** When its upload began. The snapshot may be older. */
  readonly time: Ms
  /** Tells apart the uploads of two agents. */
  readonly tag: string
  /** Of the whole state, and of its compressed parts. */
  readonly bytes: number
  readonly storedBytes: number
  readonly sha256: string
}

/** The entries of one shard in one point (replica/backups/log-bytes.ts), compressed. */
export type Section = {
  readonly first: Index
  /** From the end of the header. */
  readonly offset: number
  readonly storedBytes: number
  readonly bytes: number
  /** Of the stored bytes. */
  readonly sha256: string
}

/** How far the store has a shard. */
export type ShardRecord = {
  readonly shard: ShardId
  /** Null: the log is stored from its first entry on. */
  readonly base: Base | null
  /** No earlier point has entries after the base. */
  readonly from: number
  /** Of the entries after the base. */
  readonly logBytes: number
  readonly last: Index
  readonly term: Term
  /** SHA-256 of the last entry; null: only the base has it. */
  readonly lastEntry: string | null
  /** Of the state after the last entry; null: it is not known. */
  readonly digest: number | null
  /** Null: this point has no entries of the shard. */
  readonly section: Section | null
}

export type Header = {
  readonly cluster: string
  readonly number: number
  /** A complete point has every write that was acknowledged before this time. */
  readonly time: Ms
  readonly isComplete: boolean
  readonly level: Level
  readonly mode: Mode
  /** The hash of the header before; null: it was not there. */
  readonly previous: string | null
  /** Why the time since the complete point before cannot be restored; null: it can. */
  readonly gap: string | null
  readonly shards: readonly ShardRecord[]
}

export type Point = Header & {
  readonly hash: string
  /** Where its sections begin. */
  readonly headerBytes: number
}

/** The gap of a point that `--sparse` has left on purpose. */
export const SPARSE = 'the backup is sparse'

export function sha256Of(bytes: Uint8Array): string {
  return hash('sha256', bytes, 'hex')
}

/** Names sort as their numbers do. */
export function numberName(number: number): string {
  return String(number).padStart(NUMBER_DIGITS, '0')
}

export function timeName(time: Ms): string {
  return String(time).padStart(TIME_DIGITS, '0')
}

export function pointName(number: number): string {
  return `points/${numberName(number)}`
}

export function partName(
  shard: ShardId,
  { time, tag, index }: Pick<Base, 'time' | 'tag' | 'index'>,
  part: number,
): string {
  return `bases/${shard}/${timeName(time)}-${tag}-${index}-${part}.zst`
}

export function partNames(shard: ShardId, base: Base): string[] {
  const length = Math.ceil(base.bytes / OBJECT_BYTES)
  return Array.from({ length }, (_, part) => partName(shard, base, part))
}

/** The first point that a restore of `point` reads. */
export function firstNeeded({ shards, number }: Header): number {
  return shards.reduce((least, { from }) => Math.min(least, from), number)
}

export function compress(bytes: Uint8Array): Buffer {
  // The agent often shares its cores with a node. Higher levels take twice the time for a few percent.
  const params = { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 }
  return zstdCompressSync(bytes, { params, chunkSize: 1024 * 1024 })
}

/** Null: `stored` does not hold so many bytes with the right checksum. */
export function decompress(stored: Buffer, bytes: number): Buffer | null {
  try {
    const chunkSize = Math.max(bytes + 1, constants.Z_MIN_CHUNK)
    const found = zstdDecompressSync(stored, { maxOutputLength: bytes, chunkSize })
    return found.length === bytes ? found : null
  } catch {
    return null
  }
}

export function encodeHeader(header: Header): Buffer {
  const json = Buffer.from(JSON.stringify(header))
  const bytes = Buffer.concat([MAGIC, Buffer.of(FORMAT_VERSION, 0, 0, 0, 0), json])
  bytes.writeUInt32LE(json.length, LENGTH_AT)
  return Buffer.concat([bytes, hash('sha256', bytes, 'buffer')])
}

/** The size of the header that `start` begins with. Null: it is none. */
export function headerBytesOf(start: Buffer): number | null {
  if (start.length < JSON_AT || !start.subarray(0, MAGIC.length).equals(MAGIC)) return null
  const length = start.readUInt32LE(LENGTH_AT)
  return length > JSON_BYTES_MAX ? null : JSON_AT + length + HASH_BYTES
}

/** @param bytes as many as `headerBytesOf` says. @returns null: they are damaged; a number: their unknown version */
export function decodeHeader(bytes: Buffer): Point | number | null {
  const end = bytes.length - HASH_BYTES
  const hash = sha256Of(bytes.subarray(0, end))
  if (hash !== bytes.toString('hex', end)) return null
  const version = bytes[MAGIC.length] as number
  if (version !== FORMAT_VERSION) return version
  const header: Header = JSON.parse(bytes.toString('utf8', JSON_AT, end))
  return { ...header, hash, headerBytes: bytes.length }
}
