// The one export that a node may have: cuts of the shards that it leads, for SYNC or SLOTCAST EXPORT.
//
// Each shard is cut in a read, so its cut has every write that was acknowledged before. A cut keeps the old values of
// keys that change, so an export ends when its client is silent, or when the memory becomes full.

import { Writer } from '../../base/bytes.ts'
import type { Timer } from '../../base/clock.ts'
import type { Ranges } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import type { Frames } from '../../machine/encoding/frames.ts'
import { framesOfNode } from '../../machine/export/export-frames.ts'
import type { ShardCut } from '../../machine/export/shard-cut.ts'
import { type ErrorReply, fail, OK, type Reply } from '../../machine/replies/reply.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import { Unreadable } from '../../machine/stream/extents/extent-table.ts'
import type { Requester } from '../../replica/ports.ts'
import { subtract } from '../../topology/slot-ranges.ts'
import { type Functions, librariesUnknown } from '../functions/functions.ts'
import type { Shard, ShardsContext } from '../ports.ts'

export const SILENT_MS_MAX: Ms = 60_000
const CHECK_MS: Ms = 1_000
/** The pause of a reader for which blocks are being loaded. */
export const LOAD_PAUSE_MS: Ms = 1
/** Each small key takes some microseconds. */
const FRAMES_AT_ONCE_MAX = 8_192

const leaderChanged = fail('TRYAGAIN the leader of a shard has changed, or is too busy')
const isLoading = fail('ERR a load is copying keys into the cluster, so its data is not whole')
const busy = fail(
  'ERR this node serves one export at a time. The other one ends at the latest a minute after its client',
)
const silent = fail(`ERR the client of the export was silent for ${SILENT_MS_MAX / 1000} seconds`)
export const memoryFull = fail('OOM the export has ended, because the memory of the node is full')

export type ExportContext = ShardsContext & {
  readonly exports: { current: NodeExport | null }
  readonly scripts: { readonly functions: Functions }
}

/** The reader of an export. */
export type ExportClient = {
  /** Names the export in later commands; null: it belongs to a connection. */
  readonly id: string | null
  /** Whether slots count that are fenced for a move. The target of the move may have newer writes to them. */
  readonly takesFenced: boolean
  isGone(): boolean
  /** All shards are cut. */
  began(): void
  /** The export has failed, before or after `began`. */
  failed(error: ErrorReply): void
}

export class NodeExport implements Requester<Reply> {
  readonly client: ExportClient
  closed = false
  /** The slots of all cuts. */
  ranges: Ranges = []
  /** Bytes that `next` has returned. */
  offset = 0
  /** Why it was aborted; null: it was not. */
  failure: ErrorReply | null = null
  readonly #context: ExportContext
  readonly #wasFull: boolean
  readonly #cuts: ShardCut[] = []
  /** null: some cuts are awaited. */
  #frames: Frames | null = null
  #awaited = 0
  #heardAt: Ms
  #timer: Timer

  private constructor(context: ExportContext, client: ExportClient) {
    const { clock } = context.ports
    this.client = client
    this.#context = context
    this.#wasFull = context.ports.memoryFull(null)
    this.#heardAt = clock.monotonic()
    this.#timer = clock.after(CHECK_MS, () => this.#check())
  }

  /** Makes the export of this node, to be started by `cut`. One with the same ID ends. */
  static open(context: ExportContext, client: ExportClient): NodeExport | ErrorReply {
    const { current } = context.exports
    if (current !== null) {
      const isRepeated = client.id !== null && client.id === current.client.id
      if (!isRepeated && !current.client.isGone()) return busy
      current.end()
    }
    context.exports.current = new NodeExport(context, client)
    return context.exports.current
  }

  /** Asks for the cuts. The client hears of the outcome, perhaps at once. */
  cut(): void {
    if (this.closed) return
    const shards = this.#context.ledShards()
    const { functions } = this.#context.scripts
    this.#awaited = shards.length + 1
    for (const shard of shards) {
      const run = (now: Ms): Reply => {
        if (shard.machine.load.readRefusal !== null) this.abort(isLoading)
        if (!this.closed) this.#cutShard(shard, now)
        return OK
      }
      if (shard.replica.requests.read(this, 0, { run }, false) !== null) this.fail()
    }
    if (shards.length === 0 || !functions.isEnabled || functions.lease.use()) this.answer()
    else functions.lease.wait(isKnown => (isKnown ? this.answer() : this.abort(librariesUnknown)))
  }

  #cutShard({ replica, machine }: Shard, now: Ms): void {
    const { isKnown, ranges, fence } = machine.ownership
    const { options, directory } = this.#context.ports
    let own = this.client.takesFenced ? ranges : subtract(ranges, fence?.ranges ?? [])
    // A shard that does not know its slots has never moved any.
    if (!isKnown) own = directory.map().shards.get(replica.shard)?.ranges ?? []
    if (options.mode !== 'cluster') own = ALL_SLOTS
    this.#cuts.push(machine.cutKeys(own, now))
    this.ranges = [...this.ranges, ...own]
  }

  /** A shard is cut, or the libraries are known. */
  answer(): void {
    this.#awaited -= 1
    if (this.closed || this.#awaited > 0) return
    const rows = this.#context.scripts.functions.store.table().rows.values()
    const libraries = Array.from(rows, ({ code }) => Buffer.from(code, 'base64'))
    this.#frames = framesOfNode(libraries, this.#cuts)
    this.client.began()
  }

  /** A shard has refused the read. */
  fail(): void {
    this.abort(leaderChanged)
  }

  /** The client is still there. */
  hear(): void {
    this.#heardAt = this.#context.ports.clock.monotonic()
  }

  /**
   * About `bytesMax` bytes of frames, in their own memory; none: there are no more.
   *
   * @returns null: blocks are being loaded, or the export has a `failure` now
   */
  next(bytesMax: number): Buffer | null {
    const writer = new Writer()
    try {
      for (let left = FRAMES_AT_ONCE_MAX; left > 0 && writer.length < bytesMax; left -= 1) {
        const isPrepared = this.#cuts.every(cut => cut.prepare())
        if (!isPrepared && writer.length === 0) return null
        if (!isPrepared || this.#frames?.write(writer) !== true) break
      }
    } catch (error) {
      if (!(error instanceof Unreadable)) throw error
      this.abort(error.reply)
      return null
    }
    this.hear()
    this.offset += writer.length
    return writer.take()
  }

  #check(): void {
    const { ports } = this.#context
    if (this.client.isGone()) this.close()
    else if (ports.clock.monotonic() - this.#heardAt >= SILENT_MS_MAX) this.abort(silent)
    else if (!this.#wasFull && ports.memoryFull(null)) this.abort(memoryFull)
    else this.#timer = ports.clock.after(CHECK_MS, () => this.#check())
  }

  /** The client needs it no longer. */
  end(): void {
    const isAwaited = this.#frames === null
    this.close()
    if (isAwaited) this.client.failed(fail('ERR the export was ended before it began'))
  }

  abort(error: ErrorReply): void {
    if (this.closed) return
    this.failure = error
    this.close()
    this.#context.ports.logger.warn({ reason: error.text }, 'an export has failed')
    this.client.failed(error)
  }

  /** Frees the cuts. */
  close(): void {
    if (this.closed) return
    this.closed = true
    this.#timer.cancel()
    for (const cut of this.#cuts) cut.close()
    this.#context.exports.current = null
  }
}
