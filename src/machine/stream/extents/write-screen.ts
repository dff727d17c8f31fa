// Keeps writes that need a lost block out of the log (docs/internals/extents.md#writes).
//
// An entry cannot be failed once it is there: a replica that is down may have the block, and would apply it. So the
// leader loads what a batch will read before it proposes it, and rehearses the batch where forecasts are not enough.

import type { Argv } from '../../../base/argv.ts'
import type { BatchScreen, ScreenedBatch } from '../../../base/extent.ts'
import { payloadNow } from '../../../base/payload.ts'
import type { Ms } from '../../../base/types.ts'
import { type CommandSpec, isError } from '../../command.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { readsUnforeseen, storedStreamsOf, visitCommands } from './batch-commands.ts'
import type { ExtentTable } from './extent-table.ts'
import { Fetch } from './fetch.ts'
import { Rehearsal, type Rehearsed } from './rehearsal.ts'

/** Two each for the indexes and blocks of a queue and of its table, and one to see that nothing is missing. */
const SCANS_MAX = 5
/** After so many rehearsals of a batch, or with so much loaded for it, the next one is the last. */
const REHEARSALS_MAX = 64
const PINNED_BYTES_MAX = 64 * 1024 * 1024
/** They move a stream, the place at which a group reads it, or its limits. */
const UNSETTLING = new Set([
  'copy',
  'move',
  'rename',
  'renamenx',
  'swapdb',
  'xcfgset',
  'xgroup|cfgset',
  'xgroup|create',
  'xgroup|setid',
  'xjob|define',
  'xjob|join',
])
/** While no damage is known, rehearsals take at most this part of the time, after a burst of BURST_MS. */
const TIME_SHARE = 1 / 50
const BURST_MS: Ms = 200
const NONE: ReadonlyMap<number, ErrorReply> = new Map()

export class WriteScreen implements BatchScreen<ErrorReply> {
  /** Whether so few replicas are up that a damaged block may be lost. */
  hasFewCopies: () => boolean = () => false
  /** It decides only how closely a batch is looked at. */
  monotonic: () => Ms = () => 0
  /** When the rehearsals so far have been made up for. */
  #paidAt: Ms = 0
  readonly #shard: Rehearsed
  readonly #table: ExtentTable
  /** What the batch that waits has asked for; null: none waits. */
  #fetch: Fetch | null = null
  /** Of its rehearsals so far; null: it needs none. */
  #refusals: Map<number, ErrorReply> | null = null
  /** A write that was taken since the last batch needs a block that is not in memory. */
  #isCold = false
  /** It was taken while the batch before it waited. */
  #isNextCold = false
  /** A command that is not applied yet changes what later ones read, so their forecasts say nothing. */
  #isUnsettled = false

  constructor(shard: Rehearsed) {
    this.#shard = shard
    this.#table = shard.ownership.keyspace.shared.extents
  }

  /** Begins to load what `forecast` asks for. */
  prefetch(forecast: () => void): void {
    if (this.#table.orElse<unknown>(forecast, null) !== null) return
    this.#isCold = true
    this.#isNextCold = this.#fetch !== null
  }

  isWaiting(isCaughtUp: boolean): boolean {
    const fetch = this.#fetch
    if (fetch === null) return false
    if (fetch.isLoading || (this.#refusals !== null && !isCaughtUp)) return true
    return !fetch.isReady && fetch.lost === null
  }

  check(batch: ScreenedBatch, isCaughtUp: boolean): ReadonlyMap<number, ErrorReply> | null {
    if (this.isWaiting(isCaughtUp)) return null
    const isWary = this.#table.damaged.size > 0 || (this.hasFewCopies() && this.#hasTime)
    if (this.#fetch === null && !this.#isCold && !isWary) return NONE
    this.#fetch ??= new Fetch(this.#table.cache, true)
    const fetch = this.#fetch
    if (this.#refusals === null) {
      fetch.begin()
      if (this.#scan(batch, fetch, isCaughtUp) && isWary) this.#refusals = new Map()
      else if (fetch.isLacking && fetch.attempts < SCANS_MAX) return null
    }
    const refusals = this.#refusals
    if (refusals !== null) {
      if (this.isWaiting(isCaughtUp)) return null
      const isLast = fetch.attempts > REHEARSALS_MAX || fetch.pinnedBytes > PINNED_BYTES_MAX
      fetch.begin()
      const since = this.monotonic()
      const isDone = new Rehearsal(this.#shard, batch, { fetch, refusals, isLast }).run()
      if (this.#table.damaged.size === 0)
        this.#paidAt = Math.max(this.#paidAt, since) + (this.monotonic() - since) / TIME_SHARE
      if (!isDone) return null
    }
    this.reset()
    return refusals ?? NONE
  }

  get #hasTime(): boolean {
    return (this.#paidAt - this.monotonic()) * TIME_SHARE < BURST_MS
  }

  reset(): void {
    this.#fetch?.release()
    this.#fetch = null
    this.#refusals = null
    this.#isCold = this.#isNextCold
    this.#isNextCold = false
  }

  /** Asks for what the commands would read of the present state. @returns whether they may read more than that */
  #scan({ payload, starts }: ScreenedBatch, fetch: Fetch, isCaughtUp: boolean): boolean {
    const { ownership, env } = this.#shard
    const table = this.#table
    const at = { now: payloadNow(payload), asked: true, taking: { left: env.replyBytesMax() } }
    let isInexact = false
    let readers = 0
    if (isCaughtUp) this.#isUnsettled = false
    const visit = (spec: CommandSpec, argv: Argv): void => {
      const isUnsettled = this.#isUnsettled
      this.#isUnsettled ||= UNSETTLING.has(spec.name)
      if (spec.forecast === undefined && !readsUnforeseen(spec, argv)) return
      isInexact ||= table.damaged.size > 0
      // The trims of appends move slowly, so the blocks that are loaded ahead of them show damage in time.
      if (isInexact || (spec.name.startsWith('xadd') && !this.#isCold)) return
      const keyspace = ownership.keyspace.database(argv.database)
      if (spec.forecast === undefined) {
        isInexact = storedStreamsOf(keyspace, spec, argv).length > 0
        return
      }
      const args = spec.parse?.(argv)
      if (isError(args)) return
      isInexact = isUnsettled
      readers += 1
      table.attempt(fetch, () => spec.forecast?.(keyspace, argv, at, args))
    }
    for (const start of starts) visitCommands(payload, start, visit)
    return isInexact || (!fetch.isEmpty && (readers > 1 || !isCaughtUp))
  }
}
