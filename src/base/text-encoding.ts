// The one decoder for text files that people write: settings, passwords, secrets, certificates and input lines.
//
// It reads UTF-8, UTF-16 and UTF-32. A legacy code page cannot be recognised, so it is not guessed: bytes that are not
// UTF-8 become U+FFFD, and the reader decides whether that matters.

export type Encoding = 'UTF-8' | 'UTF-16LE' | 'UTF-16BE' | 'UTF-32LE' | 'UTF-32BE'

/** Stands for bytes that are not valid in the encoding. */
export const UNDECODABLE = '\ufffd'
/** Bytes that `encodingOf` looks at. */
const SAMPLE_BYTES = 512
const HIGH_BYTE_MAX = 0x06
const NEWLINE = 0x0a

/** The mark of UTF-32LE begins with that of UTF-16LE, so it comes first. */
const MARKS: readonly (readonly [hex: string, Encoding])[] = [
  ['fffe0000', 'UTF-32LE'],
  ['0000feff', 'UTF-32BE'],
  ['fffe', 'UTF-16LE'],
  ['feff', 'UTF-16BE'],
  ['efbbbf', 'UTF-8'],
]

/** The encoding that a byte order mark at the start of `bytes` names. Null: there is no mark. */
export function markedEncodingOf(bytes: Buffer): Encoding | null {
  const start = bytes.toString('hex', 0, 4)
  return MARKS.find(([mark]) => start.startsWith(mark))?.[1] ?? null
}

/**
 * Without a mark, UTF-16 shows in bytes that no other text has: the high byte of Latin, Greek, Cyrillic, Hebrew and
 * Arabic letters, and the zero in a line end.
 */
export function encodingOf(bytes: Buffer): Encoding {
  const marked = markedEncodingOf(bytes)
  if (marked !== null) return marked
  const units = Math.min(bytes.length, SAMPLE_BYTES) >> 1
  let [even, odd] = [0, 0]
  let byLineEnd: Encoding | null = null
  for (let at = 0; at < 2 * units; at += 2) {
    if (bytes.readUInt8(at) <= HIGH_BYTE_MAX) even += 1
    if (bytes.readUInt8(at + 1) <= HIGH_BYTE_MAX) odd += 1
    if (bytes.readUInt16LE(at) === NEWLINE) byLineEnd ??= 'UTF-16LE'
    if (bytes.readUInt16BE(at) === NEWLINE) byLineEnd ??= 'UTF-16BE'
  }
  if (odd > units / 4 && odd > 4 * even) return 'UTF-16LE'
  if (even > units / 4 && even > 4 * odd) return 'UTF-16BE'
  return byLineEnd ?? 'UTF-8'
}

/** The text of a file, without a byte order mark, and with `\n` for each kind of line end. */
export function decodeText(bytes: Buffer): string {
  return decode(bytes, encodingOf(bytes))
    .replace(/^\ufeff+/, '')
    .replace(/\r\n?/g, '\n')
}

/** A PEM file as OpenSSL needs it: plain bytes, and no blanks around the lines. */
export function decodePem(bytes: Buffer): Buffer {
  const lines = decodeText(bytes).split('\n')
  return Buffer.from(lines.map(line => line.trim()).join('\n'))
}

/** Bytes of one code unit. */
export function unitBytesOf(encoding: Encoding): number {
  return encoding === 'UTF-8' ? 1 : encoding.startsWith('UTF-16') ? 2 : 4
}

/** Keeps marks and line ends. */
export function decode(bytes: Buffer, encoding: Encoding): string {
  if (encoding === 'UTF-8') return bytes.toString()
  const size = unitBytesOf(encoding)
  const units = Buffer.from(bytes.subarray(0, bytes.length - (bytes.length % size)))
  // A tool that knows nothing of the encoding may have appended a line end.
  const rest = bytes.toString('latin1', units.length).trim() === '' ? '' : UNDECODABLE
  if (encoding === 'UTF-16BE') units.swap16()
  if (encoding === 'UTF-32BE') units.swap32()
  if (size === 2) return units.toString('utf16le') + rest
  let text = ''
  for (let at = 0; at < units.length; at += 4) {
    const point = units.readUInt32LE(at)
    text += point > 0x10ffff ? UNDECODABLE : String.fromCodePoint(point)
  }
  return text + rest
}
