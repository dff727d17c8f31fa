// Measures a value of a running source, and finds an element that is too large. No command takes the server long.

import { limits } from '../../base/limits.ts'
import { pageSize } from '../verify/compare-value.ts'
import { optional } from './probes.ts'
import { itemsOf, type RespValue } from './reply-parser.ts'
import type { RespClient } from './resp-client.ts'

/** The most that Redis spends on a key or an element besides its bytes, which it may also allocate twice over. */
const OVERHEAD_BYTES = 256
/** LZF, which `list-compress-depth` turns on, shrinks nothing by more. */
const COMPRESSION_MAX = 100
/** For a source that forbids MEMORY USAGE. */
const GUESSED_ELEMENT_BYTES = 4096

/** `exactMax`: up to this length, an exact MEMORY USAGE is quick. It visits lists and streams by blocks. */
const TYPES: Readonly<Record<string, { length: string; exactMax: number; scan?: string }>> = {
  string: { length: 'STRLEN', exactMax: Number.POSITIVE_INFINITY },
  list: { length: 'LLEN', exactMax: 1_000_000 },
  stream: { length: 'XLEN', exactMax: 1_000_000 },
  hash: { length: 'HLEN', exactMax: 50_000, scan: 'HSCAN' },
  set: { length: 'SCARD', exactMax: 50_000, scan: 'SSCAN' },
  zset: { length: 'ZCARD', exactMax: 50_000, scan: 'ZSCAN' },
}

export type ValueSize = {
  readonly key: Buffer
  readonly type: string
  readonly length: number
  /** Its memory in Redis; 0: unknown. */
  readonly bytes: number
  /** The target cannot hold it in less. */
  readonly leastBytes: number
  /** Of a string or element above the limit; 0: there is none. Null: only `readElements` can tell. */
  readonly oversized: number | null
}

export async function measureValue(
  client: RespClient,
  key: Buffer,
  type: string,
  compressesLists: boolean,
): Promise<ValueSize> {
  const { length: command = '', exactMax = 0 } = TYPES[type] ?? {}
  const length = Number(await optional(client.call(command, key)))
  const isExact = length <= exactMax
  const usage = await optional(client.call('MEMORY', 'USAGE', key, 'SAMPLES', isExact ? 0 : 5))
  if (type === 'string') {
    const oversized = length > limits.valueBytesMax ? length : 0
    return { key, type, length, bytes: Number(usage ?? length), leastBytes: length, oversized }
  }
  const bytes = Number(usage)
  const most = bytes * (type === 'list' && compressesLists ? COMPRESSION_MAX : 1)
  const isSmall = isExact && usage !== null && most <= limits.valueBytesMax
  // The memory of a stream includes deleted entries.
  const leastBytes = type === 'stream' ? 0 : Math.max(0, bytes - (length + 1) * OVERHEAD_BYTES) / 2
  return { key, type, length, bytes, leastBytes, oversized: isSmall ? 0 : null }
}

/** @param onPage may throw to stop */
export async function readElements(
  client: RespClient,
  size: ValueSize,
  onPage: () => void,
): Promise<ValueSize> {
  let leastBytes = 0
  for await (const page of pagesOf(client, size)) {
    for (const [i, item] of page.entries()) {
      const isEntry = size.type === 'stream'
      const words = (isEntry ? itemsOf(itemsOf(item)[1]) : [item]) as readonly Buffer[]
      let bytes = 0
      for (const [at, { length }] of words.entries()) {
        if (length > limits.valueBytesMax) return { ...size, oversized: length }
        bytes += length
        // Entries may share the names of their fields, and scores are not kept as text.
        if (isEntry ? at % 2 === 1 : size.type !== 'zset' || i % 2 === 0) leastBytes += length
      }
      if (bytes > limits.commandBytesMax) return { ...size, oversized: bytes }
    }
    onPage()
  }
  return { ...size, bytes: Math.max(size.bytes, leastBytes), leastBytes, oversized: 0 }
}

/** It ends early if the key goes away, and does not chase a list or stream that grows. */
async function* pagesOf(
  client: RespClient,
  { key, type, length, bytes }: ValueSize,
): AsyncGenerator<readonly RespValue[]> {
  const count = pageSize(length, { bytes: bytes || (length + 1) * GUESSED_ELEMENT_BYTES })
  const read = async (command: string, ...args: (string | number)[]) =>
    itemsOf(await optional(client.send([command, key, ...args])))
  const scan = TYPES[type]?.scan
  if (scan !== undefined) {
    let cursor = '0'
    do {
      const [next, items] = await read(scan, cursor, 'COUNT', count)
      cursor = `${next ?? 0}`
      yield itemsOf(items)
    } while (cursor !== '0')
    return
  }
  for (let first = 0, from = '-'; first < length; first += count) {
    const page = await (type === 'list'
      ? read('LRANGE', first, first + count - 1)
      : read('XRANGE', from, '+', 'COUNT', count))
    if (page.length === 0) return
    from = `(${itemsOf(page.at(-1))[0]}`
    yield page
  }
}
