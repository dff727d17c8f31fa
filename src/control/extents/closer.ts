// Decides for one shard, while this node leads it, which blocks leave memory, and proposes the commands for that.
//
// The rule is this node's own and may change at any time, because replicas only follow the log.

import type { Argv } from '../../base/argv.ts'
import type { Level } from '../../base/level.ts'
import { slotOfKey } from '../../base/slot.ts'
import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { loadCommand } from '../../machine/load/steps.ts'
import {
  hasDelayed,
  leavesSoon,
  mayClose,
  type Stretch,
  stretchesOf,
} from '../../machine/stream/delivery/closable.ts'
import {
  closableBytes,
  closeCommand,
  hasSettled,
  rewriteCommand,
} from '../../machine/stream/extents/closing.ts'
import type { ExtentTable } from '../../machine/stream/extents/extent-table.ts'
import { leastTailBytes, SMALL_PARTS } from '../../machine/stream/extents/resident.ts'
import type { StoredRun } from '../../machine/stream/extents/stored-run.ts'
import { classOf } from '../../machine/stream/extents/tail-sizes.ts'
import type { Runs } from '../../machine/stream/runs.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { activeTenantsOf } from '../../machine/stream/tenants/configuring.ts'
import type { MovingShard } from '../moves/ports.ts'
import { requesterOf } from '../moves/step-proposer.ts'
import { Bursts } from './bursts.ts'
import type { ExtentPorts } from './ports.ts'

const ID_BYTES = 8
/** Full extents that the commands in flight may make. Each takes every replica a few milliseconds. */
const ROUND_EXTENTS_MAX = 2
/** However small they are, so many files count as a full extent. */
export const FILES_PER_EXTENT = 32
/** Streams that one look visits. So many extents count as one. */
const LOOKS_MAX = 1_000
const EXTENTS_PER_LOOK = 16
/** Streams that one survey measures. */
const MEASURES_MAX = 8_192
/** The pause between two passes over the extents of the streams that have changed. */
const PASS_MS: Ms = 500
/** An extent is rewritten when less than this part of its entries is left, and none has gone for a while. */
const SPARSE_SHARE = 1 / 4
const SPARSE_REST_MS: Ms = 2_000
/** Delayed entries arrive faster from memory, so while it is plentiful a stream keeps so many extents' worth. */
const DELAYED_EXTENTS_MAX = 64
/** A queue with tenants reads its jobs out of order, so while memory is plentiful it keeps so many extents' worth. */
const TENANT_EXTENTS_MAX = 16

type Found = { readonly keyspace: Keyspace; readonly key: string }
type Closing = (id: string, bytes: number) => Argv

/** What the memory of the shard's nodes asks for (memory-pressure.ts). */
type Demand = {
  /** Of the largest tails. */
  bytes: number
  isShort: boolean
  /** No more small files may be made. */
  lacksFiles: boolean
}

export class Closer {
  demand: Demand = { bytes: 0, isShort: false, lacksFiles: false }
  readonly #ports: ExtentPorts
  readonly #shard: MovingShard
  readonly #extentBytes: number
  readonly #leastBytes: number
  readonly #onRoundEnd: () => void
  readonly #bursts = new Bursts()
  /** Commands without an answer. */
  #open = 0
  /** What this round may still do. */
  #budget = { bytes: 0, looks: 0 }
  /** Monotonic. */
  #passAt: Ms = 0
  #pass: Iterator<Found> | null = null
  /** The slots that were visible at the last survey, and the cluster's level. */
  #visible: unknown = null
  #level: Level = 0
  /** Since when sparse extents have had their number of entries. */
  readonly #rests = new WeakMap<StoredRun, { readonly length: number; readonly since: Ms }>()

  constructor(ports: ExtentPorts, shard: MovingShard, extentBytes: number, onRoundEnd: () => void) {
    this.#ports = ports
    this.#shard = shard
    this.#extentBytes = extentBytes
    this.#leastBytes = leastTailBytes(extentBytes)
    this.#onRoundEnd = onRoundEnd
  }

  get isLeader(): boolean {
    return this.#shard.replica.isLeader
  }

  get table(): ExtentTable {
    return this.#shard.machine.extents
  }

  /** Measures the streams that have changed, also on a follower. @returns whether a look may find work */
  survey(): boolean {
    const { databases, load } = this.#shard.machine
    const visible = databases[0]?.states.visible
    const level = this.#shard.machine.clusterLevel()
    let left = MEASURES_MAX
    let hasNews = false
    for (const keyspace of databases) {
      const { all, changed, tails, unchecked } = keyspace.table.longStreams
      if (visible !== this.#visible || level !== this.#level)
        for (const key of all) changed.add(key)
      for (const key of changed) {
        if (left === 0) break
        left -= 1
        changed.delete(key)
        const stream = closableAt({ keyspace, key }, level)
        // Most appends seal no block.
        if (tails.set(key, stream === null ? 0 : closableBytes(stream, this.#leastBytes)))
          hasNews = true
        if (stream !== null && stream.runs.size > 1) unchecked.add(key)
      }
    }
    this.#visible = visible
    this.#level = level
    if (!this.isLeader) this.#pass = null
    return hasNews || this.#pass !== null || load.state.open !== null
  }

  /** The bytes of the tails that may be closed, by the class of their size. */
  bytesByClass(): Map<number, number> {
    const least = this.demand.lacksFiles ? classOf(this.#extentBytes / SMALL_PARTS) : 0
    const sums = new Map<number, number>()
    for (const { table } of this.#shard.machine.databases)
      for (const [number, { bytes }] of table.longStreams.tails.classes)
        if (number >= least) sums.set(number, bytes + (sums.get(number) ?? 0))
    return sums
  }

  /** Proposes the next round, unless one is under way. */
  look(now: Ms): void {
    if (this.#open > 0) return
    const { load } = this.#shard.machine
    this.#budget = { bytes: this.#extentBytes * ROUND_EXTENTS_MAX, looks: LOOKS_MAX }
    const arriving = load.state.open?.runs ?? null
    if (arriving !== null)
      this.#closeFull(arriving, null, this.#keptBytes, (id, number) =>
        loadCommand({ kind: 'close', load: load.state.id, number, pieces: [Buffer.from(id)] }),
      )
    for (const found of this.#largest()) this.#closeTail(found, now)
    this.#goOnWithPass(now)
  }

  get #isSpent(): boolean {
    return this.#budget.bytes <= 0 || this.#budget.looks <= 0
  }

  /** With enough memory a stream keeps one to two extents' worth, for readers that are a little behind. */
  get #keptBytes(): number {
    return this.demand.isShort ? 0 : this.#extentBytes
  }

  /** The streams with a full extent to spare, and as many of the next largest as memory asks for. */
  *#largest(): Generator<Found> {
    const full = classOf(this.#keptBytes + this.#extentBytes)
    for (const number of [...this.bytesByClass().keys()].sort((a, b) => b - a))
      for (const keyspace of this.#shard.machine.databases)
        for (const key of keyspace.table.longStreams.tails.classes.get(number)?.keys ?? []) {
          if (this.#isSpent || (number < full && this.demand.bytes <= 0)) return
          yield { keyspace, key }
        }
  }

  #visit(found: Found): Stream | null {
    this.#budget.looks -= 1
    return this.#shard.replica.requests.slots.serves(slotOfKey(found.key))
      ? closableAt(found, this.#level)
      : null
  }

  #closeTail(found: Found, now: Ms): void {
    const stream = this.#visit(found)
    if (stream === null) return
    const { memoryOf, self } = this.#ports
    const isDue = this.demand.bytes > 0
    const isRoomy = !isDue && !this.demand.isShort
    if (isRoomy && this.#bursts.spares(stream, now, memoryOf(self).bytesMax)) return
    const fits = stream.bytes < this.#extentBytes * residentExtentsOf(stream)
    if (isRoomy && fits && stream.storedBytes === 0) return
    // Acks would read the newest records of a table of ids back, and the cache would keep far more than this.
    const kept = stream.jobIndex === null || isDue ? this.#keptBytes : this.#extentBytes
    if (this.#closeFull(stream.runs, stretchesOf(stream), kept, closing(found)) || !isDue) return
    const bytes = Math.min(closableBytes(stream, this.#leastBytes), this.#extentBytes)
    if (bytes > 0) this.#close(closing(found), bytes)
  }

  /** @returns whether there is anything to close without need */
  #closeFull(
    runs: Runs,
    stretches: readonly Stretch[] | null,
    kept: number,
    commandOf: Closing,
  ): boolean {
    const full = this.#extentBytes
    const sealed = stretches === null ? runs.tail.sealedBytes : (stretches.at(-1)?.bytes ?? 0)
    const inTail = Math.max(0, Math.floor((sealed - kept) / full))
    const count = inTail + Number(hasSettled(runs, full, stretches))
    for (let left = count; left > 0 && this.#budget.bytes > 0; left -= 1)
      this.#close(commandOf, full)
    return count > 0
  }

  #close(commandOf: Closing, bytes: number): void {
    this.#propose(commandOf(Buffer.from(this.#ports.random.bytes(ID_BYTES)).toString('hex'), bytes))
    this.#budget.bytes -= Math.max(bytes, this.#extentBytes / FILES_PER_EXTENT)
    this.demand.bytes -= bytes
  }

  #goOnWithPass(now: Ms): void {
    if (now >= this.#passAt) this.#pass ??= uncheckedOf(this.#shard.machine.databases)
    while (this.#pass !== null && !this.#isSpent) {
      const next = this.#pass.next()
      if (next.done === true) {
        this.#pass = null
        this.#passAt = now + PASS_MS
      } else if (this.#check(next.value, now))
        next.value.keyspace.table.longStreams.unchecked.delete(next.value.key)
    }
  }

  /** Rewrites sparse extents, and closes what that has left. @returns whether nothing is to do until it changes */
  #check(found: Found, now: Ms): boolean {
    const stream = this.#visit(found)
    if (stream === null) return closableAt(found, this.#level) === null
    const { runs } = stream
    const small = this.#extentBytes / SMALL_PARTS
    let isDone = !hasSettled(runs, this.#extentBytes, stretchesOf(stream))
    if (!isDone) this.#close(closing(found), this.#extentBytes)
    this.#budget.looks -= runs.size / EXTENTS_PER_LOOK
    for (const run of runs.stored()) {
      if (run.length >= run.extent.entries * SPARSE_SHARE) continue
      // Each of many slow queues has one, or with delays many, and their rests would fill the memory.
      if (run.extent.size < small && (run === runs.at(0) || hasDelayed(stream))) continue
      isDone = false
      if (!this.#hasRested(run, now) || this.#budget.bytes <= 0) continue
      if (leavesSoon(stream, run, this.#ports.clock.now())) continue
      const command = inDatabase(found, rewriteCommand(found.key, run.extent.name))
      // So a lost block is found before the command is in the log.
      this.#shard.machine.prefetchOwn(command, this.#ports.clock.now())
      this.#propose(command)
      this.#budget.bytes -= Math.max(run.extent.size, small)
    }
    return isDone
  }

  #hasRested(run: StoredRun, now: Ms): boolean {
    const { length, extent } = run
    if (extent.flaws !== null) return false
    const rest = this.#rests.get(run)
    if (rest?.length === length) return now - rest.since >= SPARSE_REST_MS
    this.#rests.set(run, { length, since: now })
    return false
  }

  #propose(command: Argv): void {
    const requester = requesterOf(isApplied => {
      this.#open -= 1
      if (isApplied && this.#open === 0) this.#onRoundEnd()
    })
    const { requests } = this.#shard.replica
    if (requests.propose(requester, 0, command, null, false) === null) this.#open += 1
  }
}

function closableAt({ keyspace, key }: Found, level: Level): Stream | null {
  const record = keyspace.recordOf(key)
  // The hidden keys of a move must stay as their source has them.
  if (record === null || keyspace.states.hides(record.slot)) return null
  const { value } = record
  return value instanceof Stream && mayClose(value, level) ? value : null
}

function residentExtentsOf(stream: Stream): number {
  if (hasDelayed(stream)) return DELAYED_EXTENTS_MAX
  return activeTenantsOf(stream) === null ? 0 : TENANT_EXTENTS_MAX
}

function inDatabase({ keyspace }: Found, argv: Argv): Argv {
  return Object.assign(argv, { database: keyspace.number })
}

function closing(found: Found): Closing {
  return (id, bytes) => inDatabase(found, closeCommand(found.key, id, bytes))
}

function* uncheckedOf(databases: readonly Keyspace[]): Generator<Found> {
  for (const keyspace of databases)
    for (const key of [...keyspace.table.longStreams.unchecked]) yield { keyspace, key }
}
