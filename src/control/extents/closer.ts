// Decides for one shard, while this node leads it, which blocks leave memory, and proposes the commands for that.
//
// The rule is this node's own and may change at any time, because replicas only follow the log.

import type { Argv } from '../../base/argv.ts'
import { slotOfKey } from '../../base/slot.ts'
import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { loadCommand } from '../../machine/load/steps.ts'
import { hasDelayed } from '../../machine/stream/delivery/closable.ts'
import { closeCommand, rewriteCommand, settledRun } from '../../machine/stream/extents/closing.ts'
import { SHORT_PARTS } from '../../machine/stream/extents/resident.ts'
import type { StoredRun } from '../../machine/stream/extents/stored-run.ts'
import type { Runs } from '../../machine/stream/runs.ts'
import type { MovingShard } from '../moves/ports.ts'
import { requesterOf } from '../moves/step-proposer.ts'
import { Bursts } from './bursts.ts'
import type { ExtentPorts } from './ports.ts'

const ID_BYTES = 8
/** Full extents that the commands in flight may make. Each takes every replica a few milliseconds. */
const ROUND_EXTENTS_MAX = 2
/** Streams and extents that one look visits. */
const LOOKS_MAX = 1_000
const LOOK_MS: Ms = 10
/** The pause between two passes over all long streams. */
const PASS_MS: Ms = 500
/** An extent is rewritten when less than this part of its entries is left, and none has gone for a while. */
const SPARSE_SHARE = 1 / 4
const SPARSE_REST_MS: Ms = 2_000

type Found = { readonly keyspace: Keyspace; readonly key: string }

export class Closer {
  readonly #ports: ExtentPorts
  readonly #shard: MovingShard
  readonly #extentBytes: number
  readonly #bursts = new Bursts()
  /** Commands without an answer. */
  #open = 0
  /** What this round may still do. */
  #budget = { bytes: 0, looks: 0 }
  /** Monotonic. */
  #lookAt: Ms = 0
  #passAt: Ms = 0
  #pass: Iterator<Found> | null = null
  /** Since when sparse extents have had their number of entries. */
  readonly #rests = new WeakMap<StoredRun, { readonly length: number; readonly since: Ms }>()

  constructor(ports: ExtentPorts, shard: MovingShard, extentBytes: number) {
    this.#ports = ports
    this.#shard = shard
    this.#extentBytes = extentBytes
  }

  isDue(now: Ms): boolean {
    return this.#open === 0 && now >= this.#lookAt
  }

  /** Proposes the next round. */
  look(now: Ms): void {
    const { databases, load } = this.#shard.machine
    this.#lookAt = now + LOOK_MS
    this.#budget = { bytes: this.#extentBytes * ROUND_EXTENTS_MAX, looks: LOOKS_MAX }
    const arriving = load.state.open?.runs ?? null
    if (arriving !== null)
      this.#close(arriving, (id, number) =>
        loadCommand({ kind: 'close', load: load.state.id, number, pieces: [Buffer.from(id)] }),
      )
    for (const keyspace of databases) {
      const { grown } = keyspace.table.longStreams
      for (const key of grown) {
        if (this.#isSpent) break
        grown.delete(key)
        this.#visit({ keyspace, key }, null)
      }
    }
    this.#goOnWithPass(now)
  }

  get #isSpent(): boolean {
    return this.#budget.bytes <= 0 || this.#budget.looks <= 0
  }

  get #isShort(): boolean {
    const { memory, isMemoryFull } = this.#ports
    return memory().usedShare > 1 / 2 || isMemoryFull(this.#shard.replica.shard)
  }

  /** The pass finds what no write shows: sparse extents, and streams that fit until memory became short. */
  #goOnWithPass(now: Ms): void {
    if (now >= this.#passAt) this.#pass ??= longStreamsOf(this.#shard.machine.databases)
    while (this.#pass !== null && !this.#isSpent) {
      const next = this.#pass.next()
      if (next.done !== true) this.#visit(next.value, now)
      else {
        this.#pass = null
        this.#passAt = now + PASS_MS
      }
    }
  }

  /** @param now null: its extents are not looked at */
  #visit({ keyspace, key }: Found, now: Ms | null): void {
    const stream = keyspace.inspect(key)
    this.#budget.looks -= 1
    if (stream?.type !== 'stream' || hasDelayed(stream)) return
    // The hidden keys of a move must stay as their source has them.
    if (!this.#shard.replica.requests.slots.serves(slotOfKey(key))) return
    const inDatabase = (argv: Argv): Argv => Object.assign(argv, { database: keyspace.number })
    const { clock, memory } = this.#ports
    if (!this.#isShort && this.#bursts.spares(stream, clock.monotonic(), memory().bytesMax)) return
    this.#close(stream.runs, (id, bytes) => inDatabase(closeCommand(key, id, bytes)))
    if (now === null) return
    this.#budget.looks -= stream.runs.size / SHORT_PARTS
    for (const run of stream.runs.stored()) {
      if (!this.#isSparse(run, now)) continue
      if (this.#budget.bytes > 0) this.#propose(inDatabase(rewriteCommand(key, run.extent.name)))
      else this.#lookAt = 0
      this.#budget.bytes -= run.bytes + this.#extentBytes / SHORT_PARTS
    }
  }

  /** With enough memory a stream keeps one to two extents' worth, for readers that are a little behind. */
  #close(runs: Runs, commandOf: (id: string, bytes: number) => Argv): void {
    const full = this.#extentBytes
    if (runs.bytes - runs.storedBytes < full / SHORT_PARTS && runs.size === 1) return
    const { random } = this.#ports
    const isShort = this.#isShort
    const small = Math.ceil(Math.min(Math.max(runs.bytes, full) / SHORT_PARTS, full))
    const bytes = isShort ? small : full
    const inTail = Math.floor(runs.tail.sealedBytes / bytes) - Number(!isShort)
    const count = Math.max(0, inTail) + Number(settledRun(runs, bytes) >= 0)
    for (let left = count; left > 0 && this.#budget.bytes > 0; left -= 1) {
      this.#propose(commandOf(Buffer.from(random.bytes(ID_BYTES)).toString('hex'), bytes))
      this.#budget.bytes -= bytes
    }
  }

  #isSparse(run: StoredRun, now: Ms): boolean {
    const { length, extent } = run
    if (length >= extent.entries * SPARSE_SHARE || extent.flaws !== null) return false
    const rest = this.#rests.get(run)
    if (rest?.length === length) return now - rest.since >= SPARSE_REST_MS
    this.#rests.set(run, { length, since: now })
    return false
  }

  #propose(command: Argv): void {
    const requester = requesterOf(isApplied => {
      this.#open -= 1
      if (isApplied) this.#lookAt = 0
    })
    const { requests } = this.#shard.replica
    if (requests.propose(requester, 0, command, null, false) === null) this.#open += 1
  }
}

function* longStreamsOf(databases: readonly Keyspace[]): Generator<Found> {
  for (const keyspace of databases)
    for (const key of keyspace.table.longStreams.all) yield { keyspace, key }
}
