// Brings the streams of an entry's next commands into the CPU's cache. It changes nothing.
//
// From a key's name to the end of its stream there are some fifteen objects. With many streams each is a cache miss,
// and a command waits for one after the other. A short loop that takes the same step for many keys lets the CPU wait
// for all of them at once.

import { Argv, cacheKey } from '../../base/argv.ts'
import { parseMarked } from '../../base/database.ts'
import { AGAIN_MARK, PRODUCER_MARK, readProducerMark } from '../../base/payload.ts'
import type { KeyRecord } from '../keys/key-record.ts'
import type { KeyStore } from '../keys/key-store.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Block } from './block.ts'
import type { Stream } from './stream.ts'

/** Fewer streams stay in the cache anyway. */
const KEYS_MIN = 2048
/** Commands that are looked at together. */
const WINDOW = { min: 4, max: 64 } as const
/** A longer command costs more than its misses do, and is not parsed twice. */
const COMMAND_BYTES_MAX = 4096
const LOWER_X = 0x78
const CASE_BIT = 0x20
const CACHE_LINE_BYTES = 64
const NO_BYTES = Buffer.alloc(0)

const argv = new Argv()
/** Takes what was read, or the compiler would drop the reads. */
const sink = new Int32Array(1)

/**
 * @param from where the next command begins
 * @param left commands that the entry has from there on
 * @returns after how many commands to call it again
 */
export function prefetchStreams(
  keyspace: Keyspace,
  payload: Buffer,
  from: number,
  left: number,
): number {
  const { store } = keyspace
  if (left < WINDOW.min || store.size < KEYS_MIN) return left
  const hashes = hashesOf(store, payload, from, Math.min(left, WINDOW.max))
  argv.buffer = NO_BYTES
  if (hashes.length >= WINDOW.min) touch(store.likelyRecords(hashes))
  return WINDOW.max
}

/** Of the keys of stream commands. It gives up where most commands are others, or repeat a key. */
function hashesOf(store: KeyStore, payload: Buffer, from: number, count: number): number[] {
  const hashes: number[] = []
  for (let i = 0, at = from; i < count && i <= 2 * hashes.length + 1; i += 1) {
    if (payload[at] === PRODUCER_MARK) at = readProducerMark(payload, at).end
    if (payload[at] === AGAIN_MARK) at += 1
    at = parseMarked(argv, payload, at, Math.min(payload.length, at + COMMAND_BYTES_MAX))
    if (at <= 0) break
    if (argv.count < 2 || ((payload[argv.from(0)] as number) | CASE_BIT) !== LOWER_X) continue
    const hash = store.hashOf(payload, argv.from(1), argv.to(1))
    if (hash !== hashes.at(-1)) hashes.push(hash)
  }
  return hashes
}

function touch(records: readonly KeyRecord[]): void {
  let sum = 0
  const streams: Stream[] = []
  for (const { key, value, changed } of records) {
    sum ^= key.length ^ changed
    if (value.type === 'stream') streams.push(value as Stream)
  }
  for (const { lastId, length, writes, runs } of streams)
    sum ^= (lastId.ms === 0 ? 0 : length) ^ (writes?.total ?? 0) ^ runs.tail.head
  const blocks: Block[] = []
  for (const { runs } of streams) {
    const block = runs.tail.last()
    if (block !== null) blocks.push(block)
  }
  for (const { bytes, lastMs } of blocks) sum ^= lastMs === 0 ? 0 : bytes.length
  for (const { bytes, end } of blocks) {
    const beyond = Math.min(end + CACHE_LINE_BYTES, bytes.length - 1)
    sum ^= (bytes[0] as number) ^ (bytes[end - 1] as number) ^ (bytes[beyond] as number)
  }
  sink[0] = sum
  for (const { key } of records) cacheKey(key)
}
