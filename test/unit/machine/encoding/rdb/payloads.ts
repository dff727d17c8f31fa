// Payloads in Redis' dump format, made by hand.

import { crc64 } from '../../../../../src/machine/encoding/rdb/crc64.ts'

/** `parts` in hexadecimal or as bytes, with a version and a valid checksum behind them. */
export function sealed(parts: readonly (string | Buffer)[], version = 9): Buffer {
  const bytes = parts.map(part => (typeof part === 'string' ? hex(part) : part))
  const body = Buffer.concat([...bytes, Buffer.from([version, 0])])
  return Buffer.concat([body, crc64(body)])
}

function hex(text: string): Buffer {
  return Buffer.from(text.replaceAll(' ', ''), 'hex')
}

/** A string of a payload that is a ziplist. Each of `words` is a head and a content. */
export function ziplist(words: readonly string[]): Buffer {
  const entries: Buffer[] = []
  for (const word of words) {
    const length = entries.at(-1)?.length ?? 0
    const before = length < 254 ? [length] : [254, length & 0xff, length >> 8, 0, 0]
    entries.push(Buffer.concat([Buffer.from(before), hex(word)]))
  }
  const bytes = Buffer.concat([hex('80'), Buffer.alloc(14), ...entries, hex('ff')])
  const length = bytes.length - 5
  bytes.writeUInt32BE(length, 1)
  bytes.writeUInt32LE(length, 5)
  bytes.writeUInt32LE(length - 1 - (entries.at(-1)?.length ?? 0), 9)
  bytes.writeUInt16LE(words.length, 13)
  return bytes
}

/** Each form of a word. */
const ZIPLIST = ziplist([
  ...['01 61', 'f1', 'fd', 'fe 80', 'c0 0080', 'f0 010080', 'd0 ffffff7f'],
  ...['e0 0000000000000080', `41 2c ${'62'.repeat(300)}`, `80 00004000 ${'63'.repeat(0x4000)}`],
])

/** Payloads of Redis 6, each with the command that reads it from the key `k`. */
export const ZIPLIST_PAYLOADS: readonly (readonly [Buffer, ...string[]])[] = [
  [sealed(['0d', ZIPLIST]), 'HGET', 'k', '12'],
  [sealed(['0e 02', ZIPLIST, ZIPLIST]), 'LRANGE', 'k', '0', '-1'],
]
