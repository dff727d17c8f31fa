// The numbered databases of a node without slots. A cluster has only database 0.
//
// In the log, a command for another database than 0 has a mark in front of its wire form:
//
//   '#' | u8 database | command

import type { Argv } from './argv.ts'
import { parseMultibulk } from './multibulk.ts'

/** 0 to DATABASE_COUNT - 1. */
export type Database = number

export const DATABASE_COUNT = 16
export const DATABASE_MARK = 0x23
export const DATABASE_MARK_BYTES = 2

/** The metadata of a gRPC call that names its database. Absent: 0. */
export const DATABASE_METADATA = 'slotcast-database'

export function isDatabase(value: number | bigint): value is Database {
  return value >= 0 && value < DATABASE_COUNT
}

/** Reads the number of a database in decimal digits. @returns null: it is none */
export function databaseOfText(text: string): Database | null {
  return /^\d+$/.test(text) && isDatabase(Number(text)) ? Number(text) : null
}

/** Writes the mark of `database` at `at`, unless it is 0. @returns where the command begins */
export function writeDatabaseMark(bytes: Buffer, at: number, database: Database): number {
  if (database === 0) return at
  bytes[at] = DATABASE_MARK
  bytes[at + 1] = database
  return at + DATABASE_MARK_BYTES
}

/** Parses a command that may have a mark, and sets `argv.database`. @returns as `parseMultibulk` does */
export function parseMarked(argv: Argv, bytes: Buffer, from: number, to: number): number {
  const isMarked = bytes[from] === DATABASE_MARK
  argv.database = isMarked ? (bytes[from + 1] as number) : 0
  return parseMultibulk(argv, bytes, isMarked ? from + DATABASE_MARK_BYTES : from, to)
}

/** Keys are latin1 text, so none has a character from here on. */
const FIRST_PREFIX = 0x100

/** One text for a key and its database. In database 0 it is the key itself. Waits and watches name keys so. */
export function qualifiedKey(database: Database, key: string): string {
  return database === 0 ? key : String.fromCharCode(FIRST_PREFIX + database) + key
}

/** The database of a qualified key. */
export function databaseOf(qualified: string): Database {
  return qualified.charCodeAt(0) > FIRST_PREFIX ? qualified.charCodeAt(0) - FIRST_PREFIX : 0
}

/** A qualified key without its database. */
export function bareKey(qualified: string): string {
  return databaseOf(qualified) === 0 ? qualified : qualified.slice(1)
}
