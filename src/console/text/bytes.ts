// Names and values, which may be any bytes: in addresses, and as text that is safe to show.

import { BASE64_MARK, segmentOf } from '../../api/address.ts'
import { nameText, valueText } from '../../api/display.ts'
import type { Bytes } from '../../api/schemas/common.ts'

const HEX_COLUMNS = 16

export function bytesOf(value: Bytes): Uint8Array {
  if (typeof value === 'string') return new TextEncoder().encode(value)
  return Uint8Array.from(atob(value.base64), character => character.charCodeAt(0))
}

export function base64Of(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''))
}

/** The reverse of `segmentOf`. @throws if the segment is malformed */
export function nameOf(segment: string): Bytes {
  if (!segment.startsWith(BASE64_MARK)) return decodeURIComponent(segment)
  const base64 = segment.slice(BASE64_MARK.length).replaceAll('-', '+').replaceAll('_', '/')
  const bytes = bytesOf({ base64 })
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return { base64: base64Of(bytes) }
  }
}

export function isSame(one: Bytes | null, other: Bytes | null): boolean {
  return one !== null && other !== null && segmentOf(one) === segmentOf(other)
}

const hex = (byte: number): string => byte.toString(16).padStart(2, '0')
const isPrintable = (byte: number): boolean => byte >= 0x20 && byte < 0x7f

/**
 * Text in which each character can be seen, and none changes the others: `\n`, `\u202e`.
 *
 * @param kept characters that stay as they are, such as line ends
 */
export function visible(value: Bytes, kept = ''): string {
  return valueText(typeof value === 'string' ? value : bytesOf(value), kept)
}

/** A name as findings and `slotcast ctl` spell it, cut after `max` characters. */
export function shortName(name: Bytes, max?: number): string {
  return nameText(bytesOf(name), max)
}

/** A value as `visible` shows it, on one line of at most `max` characters and an ellipsis. */
export function short(value: Bytes, max = 80): string {
  const start =
    typeof value === 'string'
      ? value.slice(0, max + 1)
      : { base64: value.base64.slice(0, 4 * (max + 1)) }
  const text = visible(start)
  return text.length > max ? `${text.slice(0, max).toWellFormed()}…` : text
}

/** Lines of offset, bytes and characters, as `hexdump -C` prints them. */
export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += HEX_COLUMNS) {
    const row = Array.from(bytes.subarray(at, at + HEX_COLUMNS))
    const digits = row.map(hex).join(' ')
    const text = row.map(byte => (isPrintable(byte) ? String.fromCharCode(byte) : '.')).join('')
    lines.push(`${at.toString(16).padStart(6, '0')}  ${digits.padEnd(3 * HEX_COLUMNS)} ${text}`)
  }
  return lines.join('\n')
}
