// The error for data that cannot come along, and the words in which messages speak of keys and sizes.

import { spellName } from '../base/readable.ts'

const KEY_CHARACTERS_MAX = 100
const UNITS = ['KiB', 'MiB', 'GiB', 'TiB']

/** Ends a command with exit code 10. Its message may have several lines. */
export class Refused extends Error {
  override readonly name = 'Refused'
}

export function spellKey(key: Uint8Array): string {
  return spellName(key, KEY_CHARACTERS_MAX)
}

/** `1 key`, `2,000 keys`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${grouped(count)} ${count === 1 ? one : many}`
}

export function grouped(count: number): string {
  return `${count}`.replace(/\B(?=(\d{3})+$)/g, ',')
}

/** `12 bytes`, `40.5 MiB`. */
export function spellBytes(bytes: number): string {
  if (bytes < 1024) return counted(bytes, 'byte')
  const power = Math.min(UNITS.length, Math.floor(Math.log2(bytes) / 10))
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${UNITS[power - 1]}`
}
