// Names, ages, counts and sizes as people read them. Findings, the tools and the console spell them alike.

/** Controls, invisible formats such as a change of direction, and line separators. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu
/** Matches an empty name, and characters that would blur where one ends: in a sentence, a table or `name=value`. */
const NEEDS_QUOTES = /^$|[\s"'\\=\p{Cc}\p{Cf}]/u
const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
}
/** UTF-8 needs at most this many bytes for a character. */
const CHARACTER_BYTES = 4
/** Larger units begin at two: `74 s` says more than `1 min`. */
const AGE_UNITS: readonly (readonly [unit: string, ms: number, fromMs: number])[] = [
  ['days', 86_400_000, 2 * 86_400_000],
  ['h', 3_600_000, 2 * 3_600_000],
  ['min', 60_000, 2 * 60_000],
  ['s', 1_000, 1_000],
]

const hex = (code: number, digits: number): string => code.toString(16).padStart(digits, '0')

/**
 * Writes hidden characters as JSON's escapes, so that none can steer a terminal or reorder text.
 *
 * @param kept characters that stay as they are, such as line ends
 */
export function escapeHidden(text: string, kept = ''): string {
  return text.replace(HIDDEN, found => {
    if (kept.includes(found)) return found
    const units = found.split('').map(unit => `\\u${hex(unit.charCodeAt(0), 4)}`)
    return SHORT_ESCAPES[found] ?? units.join('')
  })
}

/** Bytes that are not UTF-8: printable ASCII as it is, and others as `\xff`. */
export function escapeBytes(bytes: Uint8Array): string {
  return Array.from(bytes, byte => byteText(byte)).join('')
}

function byteText(byte: number): string {
  return byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : `\\x${hex(byte, 2)}`
}

/**
 * A simple name as it is, and any other in quotes and with escapes: `orders`, `"a\nb"`, `"\xff\x00"`.
 *
 * @param max characters; a longer name is cut, and followed by an ellipsis
 */
export function spellName(name: Uint8Array, max: number): string {
  const start = name.subarray(0, (max + 1) * CHARACTER_BYTES)
  const text = decoded(start, start.length < name.length)
  const characters =
    text === null ? Array.from(start, byte => String.fromCharCode(byte)) : [...text]
  const kept = characters.slice(0, max).join('')
  const more = characters.length > max ? '…' : ''
  if (text !== null && !NEEDS_QUOTES.test(kept)) return kept + more
  const inner = kept.replace(/["\\]/g, '\\$&')
  const escaped =
    text === null ? inner.replace(/./gs, byte => byteText(byte.charCodeAt(0))) : escapeHidden(inner)
  return `"${escaped}"${more}`
}

/** @param isCut the bytes may end within a character. @returns null: they are not UTF-8 */
function decoded(bytes: Uint8Array, isCut: boolean): string | null {
  try {
    const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
    return decoder.decode(bytes, { stream: isCut })
  } catch {
    return null
  }
}

/** How long something has lasted, in whole units: `74 s`, `11 min`. */
export function spellAge(ms: number): string {
  const [unit, size] = AGE_UNITS.find(([, , fromMs]) => ms >= fromMs) ?? ['ms', 1]
  return `${Math.max(0, Math.floor(ms / size))} ${unit}`
}

const KEY_CHARACTERS_MAX = 100
const BYTE_UNITS = ['KiB', 'MiB', 'GiB', 'TiB']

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
  return bytes < 1024 ? counted(bytes, 'byte') : bytesText(bytes).replace('.0 ', ' ')
}

/** For columns, in which the points line up: `12 B`, `40.0 MiB`. */
export function bytesText(bytes: number | bigint): string {
  const unit = BYTE_UNITS.findLastIndex((_, i) => bytes >= 1024 ** (i + 1))
  if (unit < 0) return `${bytes} B`
  return `${(Number(bytes) / 1024 ** (unit + 1)).toFixed(1)} ${BYTE_UNITS[unit]}`
}

/** For two sizes that the reader compares: `2048 MiB`. */
export function inMiB(bytes: number, round: (mib: number) => number = Math.round): string {
  return `${round(bytes / 2 ** 20)} MiB`
}
