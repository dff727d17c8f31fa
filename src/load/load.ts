// The client of a load (docs/internals/load.md): spreads keys and writes over the feeds of the target's shards.
//
// Adding is synchronous and copies. The caller bounds the memory by awaiting `drain` whenever `isFull`.

import { createHash } from 'node:crypto'
import { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import type { Database } from '../base/database.ts'
import { NOT_UPGRADED } from '../base/error-texts.ts'
import { LEVELS } from '../base/level.ts'
import { SLOT_COUNT, slotOf } from '../base/slot.ts'
import type { Ms } from '../base/types.ts'
import type { Executor } from '../client/executor.ts'
import type { ValueType } from '../machine/keys/value.ts'
import { keysOf, soleKey } from '../machine/keys-of.ts'
import { type IfExists, type KeyKind, type Position, typeOfParts } from '../machine/load/frames.ts'
import { writeSpecOf } from '../machine/load/put.ts'
import { PART_BLOCKS } from '../machine/stream/stream-cut.ts'
import { attempts, retryClock } from '../system/retry.ts'
import { Feed, type FeedHost } from './feed.ts'
import type { Scope } from './frame-writer.ts'
import {
  abortLoad,
  ask,
  askLoad,
  endLoad,
  HOW_TO_UPGRADE,
  inspectTarget,
  isRefusal,
  LoadError,
  type LoadRecord,
  LoadRefused,
  PAUSE_MS,
  type ShardStatus,
  shardStatus,
  type TargetShard,
  type TargetStatus,
  TOO_OLD,
} from './target.ts'

export { abortLoad, endLoad, inspectTarget, LoadError, LoadRefused }

export type LoadOptions = {
  /** 1 to 128 visible ASCII characters. An open load with this name is resumed. */
  readonly name: string
  /** Default: true. */
  readonly isExclusive?: boolean
  /** Streams that have never had an entry do not hinder an exclusive load. It needs JOIN_LEVEL. */
  readonly takesBlank?: boolean
  /** Is told why the load waits, and null when it goes on. */
  readonly onWait?: (why: string | null) => void
}

/** A command as its words, or as an Argv that holds it in wire form. */
export type Write = { readonly database: Database } & (
  | { readonly words: readonly (Buffer | string)[] }
  | { readonly argv: Argv }
)

/** Where something ends in the replication stream of `source`. */
export type Mark = Position & { readonly source: string }

const PUT_BYTES = 512 * 1024
/** For the frames that all feeds gather, and again for the PUTs that are not applied. */
const BUFFERED_BYTES_MAX = 16 * 1024 * 1024
/** The work of a key or a write beside its words, in the units of `Feed.work`. */
const KEY_WORK = 6
/** Bytes that a write such as SETRANGE adds beyond its words, for one unit of work. Memory is checked once a PUT. */
const ADDED_BYTES_PER_WORK = 8 * 1024
/** Bytes of a part for one unit of work, if its elements are as small as they get. Those of blocks are only skimmed. */
const ELEMENT_BYTES_PER_WORK = 16
const BLOCK_BYTES_PER_WORK = 128
const BEGIN_MS: Ms = 30_000

export class Load implements FeedHost {
  readonly target: Executor
  readonly id: number
  readonly attempt: number
  readonly hasSlots: boolean
  readonly positions = new Map<string, Position>()
  /** Of the PUTs of this attempt. */
  appliedBytes = 0
  readonly #feeds: readonly Feed[]
  readonly #feedOfSlot = new Array<Feed>(SLOT_COUNT)
  readonly #onWait: LoadOptions['onWait']
  readonly #waits = new Map<Feed, string>()
  #queuedBytes = 0
  #hasBacklog = false
  /** The feed of the open key. */
  #open: Feed | null = null
  /** Its type, if it comes in parts. */
  #openType: ValueType | undefined
  #failure: unknown = null

  private constructor(
    target: Executor,
    { load, hasSlots, shards }: TargetStatus & { readonly load: LoadRecord },
    states: readonly ShardStatus[],
    onWait: LoadOptions['onWait'],
  ) {
    const bytesMax = Math.min(PUT_BYTES, BUFFERED_BYTES_MAX / shards.length)
    this.target = target
    this.id = load.id
    this.attempt = load.attempt
    this.hasSlots = hasSlots
    this.#onWait = onWait
    this.#feeds = shards.map(
      (shard, i) => new Feed(this, shard, (states[i] as ShardStatus).positions, bytesMax),
    )
    for (const feed of this.#feeds)
      for (const { first, last } of feed.shard.ranges) this.#feedOfSlot.fill(feed, first, last + 1)
  }

  /** Begins a load, or takes up the open one of this name. @throws LoadRefused, LoadError */
  static async begin(target: Executor, options: LoadOptions): Promise<Load> {
    const { name, isExclusive = true, onWait } = options
    const before = await inspectTarget(target)
    // The shards check this too, but only after the empty ones have begun to refuse their clients.
    const isEmpty = before.keys === 0 || (before.isBlank && options.takesBlank === true)
    if (isExclusive && !isEmpty && before.load?.state !== 'open')
      throw new LoadRefused(`the target must be empty, and it has ${before.keys} keys`)
    const words = isExclusive ? ['BEGIN', name] : ['BEGIN', name, 'SHARED']
    const status = await askLoad(target, words).catch((error: unknown) => {
      throw isRefusal(error) ? refusalOf(error.message) : error
    })
    const load = status.load as LoadRecord
    const states = await Promise.all(status.shards.map(shard => begun(target, load, shard)))
    return new Load(target, { ...status, load }, states, onWait)
  }

  get isResumed(): boolean {
    return this.attempt > 1
  }

  beginKey(
    database: Database,
    key: Buffer,
    kind: KeyKind,
    expiry: Ms,
    ifExists: IfExists = 'fail',
  ): void {
    assert(this.#open === null, 'one key is open at a time')
    const feed = this.#feedOf(key, 0, key.length)
    feed.frames.key(database, key, kind, expiry, ifExists)
    feed.work += KEY_WORK
    this.#open = feed
    this.#openType = typeOfParts(kind)
  }

  word(bytes: Uint8Array, from = 0, to: number = bytes.length): true {
    const feed = this.#open as Feed
    feed.frames.word(bytes, from, to)
    feed.work += 1
    feed.sealIfFull()
    return true
  }

  part(bytes: Uint8Array): true {
    const feed = this.#open as Feed
    let at = 0
    for (; bytes.length - at > PUT_BYTES; at += PUT_BYTES) {
      feed.frames.piece(bytes.subarray(at, at + PUT_BYTES))
      void feed.seal()
    }
    feed.frames.part(bytes.subarray(at))
    feed.work += workOfPart(this.#openType, bytes)
    feed.sealIfFull()
    return true
  }

  /**
   * @param mark the shard of the key gets this position together with it
   * @param endsPut the key may take the shard much longer than its size tells
   */
  endKey(mark?: Mark, endsPut = false): void {
    const feed = this.#open as Feed
    if (mark !== undefined) this.positions.set(mark.source, mark)
    this.#closeKey(true)
    if (endsPut) void feed.seal()
  }

  /** Whether the shard of `key` has `mark` already, from this attempt or an earlier one. */
  hasPassed(key: Buffer, mark: Mark): boolean {
    return hasPassed(this.#feedOf(key, 0, key.length), mark)
  }

  /** The open key, if there is one, does not appear. */
  dropKey(): void {
    if (this.#open !== null) this.#closeKey(false)
  }

  /**
   * Adds commands that each shard applies together. An error reply to one of them breaks the load.
   *
   * @param mark shards that have this position already leave them out, and the others get it with them
   * @throws LoadError if one of them is no write
   */
  write(writes: readonly Write[], mark?: Mark): void {
    const touched = new Set<Feed>()
    for (const write of writes) {
      const argv = 'argv' in write ? write.argv : Argv.from(write.words)
      const spec = writeSpecOf(argv)
      if (typeof spec === 'string') throw new LoadError(spec)
      const word = soleKey(spec) || keysOf(spec, argv)[0]
      const added = spec.expands?.(argv, LEVELS.max) ?? 0
      const feeds =
        word === undefined
          ? this.#feeds
          : [this.#feedOf(argv.buffer, argv.from(word), argv.to(word))]
      for (const feed of feeds) {
        if (hasPassed(feed, mark)) continue
        feed.frames.write(write.database, argv.buffer.subarray(argv.start, argv.end))
        feed.work += KEY_WORK + argv.count + added / ADDED_BYTES_PER_WORK
        touched.add(feed)
      }
    }
    if (mark !== undefined) this.positions.set(mark.source, mark)
    for (const feed of touched) feed.sealIfFull()
  }

  /** Removes keys. It may be repeated, so its `mark` need not go with it. @param mark as for `write` */
  async clear(scope: Scope, mark?: Mark): Promise<void> {
    const empty = async (feed: Feed): Promise<void> => {
      // A PUT of its own is taken by a target that is full.
      void feed.seal()
      for (let removed = -1; removed !== 0; this.#check()) {
        feed.frames.clear(scope)
        removed = await feed.seal()
      }
    }
    await Promise.all(this.#feeds.filter(feed => !hasPassed(feed, mark)).map(empty))
  }

  /** Like SCRIPT LOAD, in all shards. */
  script(text: Buffer): void {
    const sha = createHash('sha1').update(text).digest('hex')
    for (const feed of this.#feeds) {
      feed.frames.script(sha, text)
      feed.sealIfFull()
    }
  }

  /** Libraries belong to the meta shard, so they take no PUT, and an abort leaves them. */
  async library(code: Buffer): Promise<void> {
    await ask(this.target, ['FUNCTION', 'LOAD', 'REPLACE', code])
  }

  /** Whether clients of an exclusive load may read, from the frames so far on. */
  serveReads(servesReads: boolean): Promise<void> {
    for (const feed of this.#feeds) feed.frames.serve(servesReads)
    return this.flush()
  }

  /** What each shard has applied of `source`. */
  positionsOf(source: string): readonly (Position | undefined)[] {
    return this.#feeds.map(feed => feed.applied.get(source))
  }

  /** The sources of which any shard has a position. */
  get sources(): ReadonlySet<string> {
    return new Set(this.#feeds.flatMap(feed => [...feed.sealed.keys()]))
  }

  /** All shards drop their position in `source`. */
  forget(source: string): Promise<void> {
    this.positions.delete(source)
    for (const feed of this.#feeds) {
      feed.sealed.delete(source)
      feed.frames.offset(source, null)
    }
    return this.flush()
  }

  get isFull(): boolean {
    return this.#hasBacklog || this.isStopped
  }

  /** Waits until more may be added. @throws LoadError */
  async drain(): Promise<void> {
    for (this.#check(); this.#hasBacklog; this.#check()) {
      const put = this.#backlog()
      this.#hasBacklog = put !== undefined
      await put
    }
  }

  /**
   * Sends what was added to the shards that have nothing in flight, without waiting for a full PUT.
   *
   * @param withPositions also to those for which there are only new positions
   */
  push(withPositions: boolean): void {
    this.#check()
    for (const feed of this.#feeds)
      if (feed.isIdle && (withPositions || feed.frames.length > 0)) void feed.seal()
  }

  /** Waits until all that was added is applied. @throws LoadError */
  async flush(): Promise<void> {
    await Promise.all(this.#feeds.map(feed => feed.seal()))
    this.#check()
  }

  status(): Promise<readonly ShardStatus[]> {
    return Promise.all(this.#feeds.map(({ shard }) => shardStatus(this.target, shard)))
  }

  async end(): Promise<void> {
    await this.flush()
    this.close()
    await endLoad(this.target, this.id)
  }

  abort(): Promise<void> {
    this.close()
    return abortLoad(this.target, this.id)
  }

  /** Sends nothing more. The load stays open. */
  close(): void {
    this.failed(new LoadError(`this process has left load ${this.id}`))
  }

  // ── called by the feeds ─────────────────────────────────────────────────────

  get isStopped(): boolean {
    return this.#failure !== null
  }

  queued(bytes: number): void {
    this.#queuedBytes += bytes
    // `drain` finds out, since the new PUT is not in its feed's list yet.
    this.#hasBacklog = true
  }

  applied(bytes: number): void {
    this.#queuedBytes -= bytes
    this.appliedBytes += bytes
  }

  waits(feed: Feed, why: string | null): void {
    const [before = null] = this.#waits.values()
    if (why === null) this.#waits.delete(feed)
    else this.#waits.set(feed, why)
    const [now = null] = this.#waits.values()
    if (now !== before) this.#onWait?.(now)
  }

  failed(error: unknown): void {
    this.#failure ??= error
  }

  #backlog(): Promise<unknown> | undefined {
    const isOver = this.#queuedBytes > BUFFERED_BYTES_MAX
    for (const feed of this.#feeds) {
      const put = isOver ? feed.oldest : feed.backlog
      if (put !== undefined) return put
    }
    return undefined
  }

  #check(): void {
    if (this.#failure !== null) throw this.#failure
  }

  #feedOf(bytes: Buffer, from: number, to: number): Feed {
    return this.#feedOfSlot[this.hasSlots ? slotOf(bytes, from, to) : 0] as Feed
  }

  #closeKey(appears: boolean): void {
    const feed = this.#open as Feed
    this.#open = null
    feed.frames.endKey(appears)
    feed.sealIfCold()
    feed.sealIfFull()
  }
}

function workOfPart(type: ValueType | undefined, part: Uint8Array): number {
  if (type === 'string') return 1
  const hasBlocks = type === 'stream' && part[0] === PART_BLOCKS
  return 1 + part.length / (hasBlocks ? BLOCK_BYTES_PER_WORK : ELEMENT_BYTES_PER_WORK)
}

function hasPassed(feed: Feed, mark: Mark | undefined): boolean {
  return mark !== undefined && mark.offset <= (feed.sealed.get(mark.source)?.offset ?? -1)
}

function refusalOf(text: string): LoadRefused {
  const old = `${TOO_OLD}. To continue, ${HOW_TO_UPGRADE}`
  return new LoadRefused(NOT_UPGRADED.matches(text) ? old : `the target refuses the load: ${text}`)
}

/** Waits until the shard has begun the attempt. From then on no earlier PUT can change its positions. */
async function begun(target: Executor, load: LoadRecord, shard: TargetShard): Promise<ShardStatus> {
  for await (const _ of attempts(retryClock, { deadlineMs: BEGIN_MS, pauseMs: PAUSE_MS })) {
    const state = await shardStatus(target, shard)
    if (state.load < load.id) continue
    if (state.flaw !== '' || state.phase === 'ended' || state.load > load.id) {
      const flaw = state.flaw && `shard ${shard.id}: ${state.flaw}`
      const why = flaw || (await askLoad(target, ['STATUS'])).load?.flaw || 'it was ended at once'
      throw refusalOf(why)
    }
    if (state.attempt >= load.attempt) return state
  }
  throw new LoadError(`shard ${shard.id} of the target has not begun load ${load.id}`)
}
