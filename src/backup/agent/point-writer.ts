// Gathers the entries of a round, and writes them as the points after the newest one.

import type { Level } from '../../base/level.ts'
import type { Mode } from '../../base/mode.ts'
import type { Index, Ms, ShardId } from '../../base/types.ts'
import { entryEnd } from '../../replica/backups/log-bytes.ts'
import type { Catalog } from '../store/catalog.ts'
import {
  type Base,
  compress,
  decodeHeader,
  encodeHeader,
  type Point,
  pointName,
  type ShardRecord,
  sha256Of,
} from '../store/format.ts'

/** Another agent has written the point. */
export class Overtaken extends Error {}

/** The newest point. Null: there is none, or its header is damaged. */
export type Head = { readonly number: number; readonly point: Point | null }

export type RoundFacts = { readonly time: Ms; readonly level: Level; readonly mode: Mode }

export class PointWriter {
  head: Head
  /** What the store will have with the next point. */
  readonly records: Map<ShardId, ShardRecord>
  /** Of the entries that no point has yet. */
  bytes = 0
  /** Whether the next point would have more than a later time. */
  hasNews = false
  gap: string | null = null
  readonly #catalog: Catalog
  readonly #pending = new Map<ShardId, { readonly first: Index; readonly pieces: Buffer[] }>()

  constructor(catalog: Catalog, head: Head) {
    this.#catalog = catalog
    this.head = head
    this.records = new Map(head.point?.shards.map(record => [record.shard, record]))
  }

  /** The stored log of `shard` begins anew, after `base`. */
  restart(shard: ShardId, base: Base | null): void {
    this.#pending.delete(shard)
    this.records.set(shard, {
      shard,
      base,
      from: this.head.number + 1,
      logBytes: 0,
      last: base?.index ?? 0,
      term: base?.term ?? 0,
      lastEntry: null,
      digest: null,
      section: null,
    })
    this.hasNews = true
  }

  change(shard: ShardId, fields: Partial<ShardRecord>): void {
    this.records.set(shard, { ...(this.records.get(shard) as ShardRecord), ...fields })
  }

  /** @param entries whole ones, which follow the last one */
  append(shard: ShardId, entries: Buffer): void {
    if (entries.length === 0) return
    const { last, logBytes } = this.records.get(shard) as ShardRecord
    let count = 1
    let at = 0
    for (; entryEnd(entries, at) < entries.length; at = entryEnd(entries, at)) count += 1
    const pending = this.#pending.get(shard) ?? { first: last + 1, pieces: [] }
    pending.pieces.push(entries)
    this.#pending.set(shard, pending)
    this.bytes += entries.length
    this.hasNews = true
    this.change(shard, {
      last: last + count,
      term: Number(entries.readBigUInt64LE(at)),
      lastEntry: sha256Of(entries.subarray(at)),
      logBytes: logBytes + entries.length,
      digest: null,
    })
  }

  /** @throws Overtaken, StoreError */
  async write({ time, level, mode }: RoundFacts, isComplete: boolean): Promise<Point> {
    const number = this.head.number + 1
    const sections: Buffer[] = []
    let offset = 0
    const shards = [...this.records.values()].map((record): ShardRecord => {
      const from = record.last > (record.base?.index ?? 0) ? record.from : number
      const pending = this.#pending.get(record.shard)
      if (pending === undefined) return { ...record, from, section: null }
      const entries = Buffer.concat(pending.pieces)
      const stored = compress(entries)
      const sizes = { offset, storedBytes: stored.length, bytes: entries.length }
      sections.push(stored)
      offset += stored.length
      return {
        ...record,
        from,
        section: { first: pending.first, ...sizes, sha256: sha256Of(stored) },
      }
    })
    const header = encodeHeader({
      cluster: this.#catalog.cluster,
      number,
      time,
      isComplete,
      level,
      mode,
      previous: this.head.point?.hash ?? null,
      gap: this.gap,
      shards: shards.sort((a, b) => a.shard - b.shard),
    })
    const bytes = Buffer.concat([header, ...sections])
    if ((await this.#catalog.create(pointName(number), bytes)) === 'exists') throw new Overtaken()
    const point = decodeHeader(header) as Point
    this.head = { number, point }
    for (const record of shards) this.records.set(record.shard, record)
    this.#pending.clear()
    this.bytes = 0
    this.hasNews = false
    this.gap = null
    return point
  }
}
