// A storage on a fake disk, which a test drives step by step.

import { Metrics } from '../../../src/base/metrics.ts'
import type { Random } from '../../../src/base/random.ts'
import type { ShardId } from '../../../src/base/types.ts'
import type { ConfState, Entry, HardState, SnapshotMeta } from '../../../src/raft/message.ts'
import type { DiskError } from '../../../src/storage/disk.ts'
import type { StorageOptions } from '../../../src/storage/open-storage.ts'
import type { ShardLog } from '../../../src/storage/shard-log.ts'
import { type ShardWrite, Storage } from '../../../src/storage/storage.ts'
import { FakeDisk } from '../../sim/fake-disk.ts'
import { LogLines } from '../../support/logger.ts'

export const CONF: ConfState = {
  voters: [1, 2, 3],
  votersOutgoing: [],
  learners: [4],
  learnersNext: [],
  autoLeave: false,
}

/** A small generator with a seed (mulberry32). */
export function seeded(seed: number): Random {
  let state = seed >>> 0
  const next = (): number => {
    state = (state + 0x6d2b79f5) >>> 0
    let t = state
    t = Math.imul(t ^ (t >>> 15), t | 1)
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61)
    return (t ^ (t >>> 14)) >>> 0
  }
  return {
    below: bound => next() % bound,
    bytes: count => Uint8Array.from({ length: count }, () => next() & 0xff),
  }
}

/** Callbacks in a queue, in place of the event loop. */
export class Loop {
  readonly random: Random
  /** Whether callbacks may run in any order, as operations of a disk end in any order. */
  anyOrder = false
  #queue: (() => void)[] = []

  constructor(seed: number) {
    this.random = seeded(seed)
  }

  soon(callback: () => void): void {
    const end = this.#queue.length
    this.#queue.splice(this.anyOrder ? this.random.below(end + 1) : end, 0, callback)
  }

  after(_ms: number, callback: () => void): void {
    this.soon(callback)
  }

  /** Runs callbacks until none is left. */
  run(): void {
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) next()
  }

  /** Runs one callback. @returns false if there was none */
  step(): boolean {
    const next = this.#queue.shift()
    next?.()
    return next !== undefined
  }

  clear(): void {
    this.#queue = []
  }
}

export class Rig {
  readonly loop: Loop
  disk: FakeDisk
  logger = new LogLines()
  metrics = new Metrics()
  alive = new Set<number>()
  options: StorageOptions
  #storage: Storage | null = null

  constructor(options: Partial<StorageOptions> = {}, seed = 1) {
    this.loop = new Loop(seed)
    this.disk = new FakeDisk(this.loop)
    this.options = {
      directory: '/n1',
      nodeId: 1,
      cluster: 'test',
      segmentBytes: 4096,
      cacheBytesPerShard: 1 << 20,
      reserveBytes: 0,
      random: this.loop.random,
      processes: {
        pid: 100,
        record: pid => (this.alive.has(pid) ? `process ${pid}` : null),
        lock: () => ({ failure: null, release: () => undefined }),
      },
      ...options,
    }
  }

  get storage(): Storage {
    if (this.#storage === null) throw new Error('not open')
    return this.#storage
  }

  open(): Storage {
    this.logger = new LogLines()
    this.metrics = new Metrics()
    this.#storage = Storage.open(this.disk.view(), this.options, this.logger, this.metrics)
    return this.#storage
  }

  /** Simulates a power failure and a new start. */
  crash(): Storage {
    this.loop.clear()
    this.disk.crash()
    return this.open()
  }

  /** Simulates `kill -9` and a new start. The page cache survives. */
  restart(): Storage {
    this.loop.clear()
    this.disk.kill()
    return this.open()
  }

  /** Writes a batch and waits until it is durable. */
  write(...batch: ShardWrite[]): void {
    const error = this.tryWrite(...batch)
    if (error !== null) throw error
  }

  tryWrite(...batch: ShardWrite[]): DiskError | null {
    let result: DiskError | null | undefined
    this.storage.write(batch, error => {
      result = error
    })
    this.loop.run()
    if (result === undefined) throw new Error('the write never ended')
    return result
  }

  /** Makes a snapshot file of `state`, and records it in the log. */
  snapshot(
    shard: ShardId,
    index: number,
    state: Uint8Array,
    hardState: HardState | null = null,
  ): void {
    const term = this.storage.shard(shard).term(index)
    const meta: SnapshotMeta = { index, term: typeof term === 'number' ? term : 1, conf: CONF }
    this.file(shard, meta, state)
    this.write({ shard, hardState, entries: [], snapshot: meta })
  }

  /** Makes a snapshot file without a record in the log. */
  file(shard: ShardId, meta: SnapshotMeta, state: Uint8Array): void {
    const file = this.storage.snapshots.create(shard, meta)
    let error: DiskError | null | undefined
    file.append(state, failure => {
      if (failure !== null) throw failure
      file.commit(result => {
        error = result
      })
    })
    this.loop.run()
    if (error !== null) throw error ?? new Error('the snapshot never ended')
  }

  /** Path of a segment with content: the last one, or the one `back` before it. */
  segment(back = 0): string {
    const paths = this.disk.paths().filter(path => path.endsWith('.wal'))
    const used = paths.filter(path =>
      this.disk
        .bytes(path)
        .subarray(0, 80)
        .some(byte => byte !== 0),
    )
    const path = used.at(-1 - back)
    if (path === undefined) throw new Error('no such segment')
    return path
  }
}

export function entry(
  index: number,
  term: number,
  data: string | Uint8Array = `e${index}.${term}`,
): Entry {
  const bytes = Buffer.from(data)
  const exact = new Uint8Array(bytes.length)
  exact.set(bytes)
  return { index, term, kind: 'normal', data: exact }
}

export function entries(first: number, count: number, term: number, size = 0): Entry[] {
  return Array.from({ length: count }, (_, i) =>
    size === 0 ? entry(first + i, term) : entry(first + i, term, Buffer.alloc(size, first + i)),
  )
}

export function append(
  shard: ShardId,
  list: readonly Entry[],
  hardState: HardState | null = null,
): ShardWrite {
  return { shard, hardState, entries: list, snapshot: null }
}

/** The entries of a log as text: index.term, and the data or why it is not in memory. */
export function contentOf(log: ShardLog): string[] {
  const content: string[] = []
  for (let index = log.firstIndex(); index <= log.lastIndex(); index += 1) {
    const found = log.entries(index, index + 1, 1e9)
    const data =
      typeof found === 'string' ? found : Buffer.from(found[0]?.data ?? []).toString('latin1')
    content.push(`${index}.${log.term(index)}:${data}`)
  }
  return content
}
