// The donor's side of a move: makes the fills (fill-format.ts) from the slots' extents, a cut, and later changes.

import { Argv } from '../../base/argv.ts'
import { Writer } from '../../base/bytes.ts'
import { crc32c } from '../../base/crc32c.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { slotOfKey } from '../../base/slot.ts'
import {
  type Fence,
  rangesOfSlots,
  type SlotExport,
  slotsIn,
  writeRanges,
} from '../../base/slot-ownership.ts'
import type { Index, Ms, Slot } from '../../base/types.ts'
import type { Wait } from '../../base/wait.ts'
import type { ApplyContext, CommandSpec } from '../command.ts'
import { allFrames, type Frames, framesOf } from '../encoding/frames.ts'
import { activeExpireCommand, expireDueKeys } from '../keys/commands/active-expire.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { cutBudget, ProducersCut } from '../producers/producers-cut.ts'
import {
  PRODUCER_KEPT_MS,
  type ProducerSessions,
  type ProducerState,
} from '../producers/sessions.ts'
import type { Reply } from '../replies/reply.ts'
import { noteOutcome, noteWrite } from './changes.ts'
import { slotOfCommand } from './command-slot.ts'
import { ExtentCopy } from './extent-copy.ts'
import { CHECKSUM_BYTES, FILL_HEAD_BYTES, FRAME, firstChecksum } from './fill-format.ts'
import { SlotCut } from './slot-cut.ts'

const MiB = 1024 * 1024
const FILL_BYTES = 128 * 1024
/** Keys or changes in one fill. Each takes the target some microseconds. */
export const FILL_ITEMS_MAX = 500
export const BACKLOG_BYTES_MAX = 64 * MiB
/** The producers seen or merged last move even if they seem silent, because the cluster's time may have jumped. */
export const SILENT_PRODUCERS_MAX = 256

/** What an export needs of its machine. */
export interface ExportSource {
  readonly keyspace: Keyspace
  readonly fence: Fence | null
  /** The export that gets the changes. It sets this to null when it ends. */
  exporter: Exporter | null
  sessionsOf(slot: Slot): ProducerSessions
}

/** The last applied entry, and its time. */
type Moment = { readonly index: Index; readonly now: Ms }

export class Exporter implements SlotExport {
  readonly move: number
  readonly slots: ReadonlySet<Slot>
  isDone = false
  failure: string | null = null
  readonly #source: ExportSource
  readonly #firstChecksum: number
  #checksum: number
  readonly #moment: () => Moment | null
  /** null: the keys are cut. */
  #extents: ExtentCopy | null
  /** null: it has not begun, or all of it is written. */
  #cut: Required<Frames> | null = null
  /** Frames that are ready for the next fills. */
  #ready: Buffer = Buffer.alloc(0)
  /** Noted changes, about a fill in each buffer, and their bytes. */
  #changes: Buffer[] = []
  #changesBytes = 0
  /** The changes after those, and their number. */
  readonly #newest = new Writer()
  #newestCount = 0

  /** @param moment prepares the state for a cut; null: an entry is applied in part */
  constructor(source: ExportSource, { move, ranges }: Fence, moment: () => Moment | null) {
    this.#source = source
    this.#moment = moment
    this.move = move
    this.slots = new Set(slotsIn(ranges))
    this.#firstChecksum = firstChecksum({ move, ranges: rangesOfSlots(this.slots) })
    this.#checksum = this.#firstChecksum
    this.#extents = new ExtentCopy(source.keyspace, this.slots)
    this.#endRound(this.#extents)
  }

  /** Begins the next round of extents. If there is none it cuts the keys, so they name only sent extents. */
  #endRound(extents: ExtentCopy): void {
    const moment = this.#moment()
    if (moment === null || extents.beginRound()) return
    extents.close()
    this.#extents = null
    const { index, now } = moment
    const begin = new Writer()
    begin.varint(index)
    const keys = new SlotCut(this.#source.keyspace, this.slots)
    this.#cut = allFrames([framesOf(FRAME.BEGIN, [begin.take()]), ...this.#cutLedgers(now), keys])
  }

  /** Slots that share their sessions here share a ledger at the target. */
  #cutLedgers(now: Ms): Frames[] {
    const groups = new Map<ProducerSessions, Set<Slot>>()
    for (const slot of this.slots)
      getOrMake(groups, this.#source.sessionsOf(slot), () => new Set<Slot>()).add(slot)
    const mayRepeat = ({ lastSeenAt, waiting }: ProducerState, i: number, all: ProducerState[]) =>
      now - lastSeenAt < PRODUCER_KEPT_MS ||
      waiting.size > 0 ||
      all.length - i <= SILENT_PRODUCERS_MAX
    return [...groups].flatMap(([sessions, slots]) => {
      const head = new Writer()
      writeRanges(head, rangesOfSlots(slots))
      // With a budget even the silent ones move, since the target must give them their tombstones.
      const producers =
        sessions.budget > 0 ? sessions.producers() : sessions.producers().filter(mayRepeat)
      return [
        framesOf(FRAME.LEDGER, [head.take()]),
        new ProducersCut(FRAME.PRODUCER, sessions, slots, producers),
        cutBudget(FRAME.BUDGET, sessions),
        sessions.tombstones.cut(FRAME.TOMBSTONES, slots),
      ]
    })
  }

  get isCopied(): boolean {
    return this.#extents === null && this.#cut === null && this.failure === null
  }

  get isChasing(): boolean {
    return this.#extents !== null && this.#extents.rounds > 1
  }

  get backlog(): number {
    return this.#changesBytes + this.#newest.length + (this.isCopied ? this.#ready.length : 0)
  }

  /** To be called before any write runs. */
  beforeWrite(spec: CommandSpec, argv: Argv, at: ApplyContext): void {
    if (this.#extents !== null) return
    if (spec === expireDueKeys) this.#beforeExpiry(argv, at)
    else if (this.slots.has(slotOfCommand(spec, argv))) this.#noteWrite(argv, at)
  }

  /** The keys of this command have any slots, and it spares those that are fenced. */
  #beforeExpiry(argv: Argv, at: ApplyContext): void {
    const keys: string[] = []
    for (let i = 1; i < argv.count; i += 1) {
      const key = argv.latin1(i)
      const slot = slotOfKey(key)
      if (this.slots.has(slot) && this.#source.keyspace.states.of(slot) === 'owned') keys.push(key)
    }
    if (keys.length === 0) return
    const ours = new Argv()
    activeExpireCommand(ours, keys)
    this.#noteWrite(ours, at)
  }

  #noteWrite(argv: Argv, at: ApplyContext): void {
    noteWrite(this.#newest, argv, at, this.#source.keyspace.shared)
    this.#noted()
  }

  /** To be called with any outcome that is kept for a producer. */
  afterOutcome(producer: ProducerState, sequence: number, slot: Slot, outcome: Reply | Wait): void {
    if (this.#extents !== null || !this.slots.has(slot)) return
    noteOutcome(this.#newest, producer, sequence, slot, outcome)
    this.#noted()
  }

  #noted(): void {
    this.#newestCount += 1
    if (this.backlog > BACKLOG_BYTES_MAX)
      this.fail(`more than ${BACKLOG_BYTES_MAX / MiB} MiB of changes wait for the copy`)
    else if (this.#newestCount >= FILL_ITEMS_MAX || this.#newest.length >= FILL_BYTES) this.#seal()
  }

  #seal(): void {
    if (this.#newestCount === 0) return
    this.#changesBytes += this.#newest.length
    this.#changes.push(Buffer.from(this.#newest.view(0, this.#newest.length)))
    this.#newest.clear()
    this.#newestCount = 0
  }

  /** A fill has about `bytesMax` bytes, and at most twice as many. */
  next(bytesMax = FILL_BYTES): Buffer | null {
    if (this.isDone || this.failure !== null) return null
    if (this.#ready.length === 0 && this.#extents !== null) this.#readExtent(this.#extents)
    if (this.#ready.length === 0) this.#readCut(bytesMax)
    if (this.#ready.length === 0) this.#readChanges()
    const fits = FILL_HEAD_BYTES + this.#ready.length <= 2 * bytesMax
    const bytes = fits ? this.#ready : this.#ready.subarray(0, bytesMax)
    this.#ready = this.#ready.subarray(bytes.length)
    const isLast = this.isCopied && this.backlog === 0 && this.#isFenced()
    if (bytes.length === 0 && !isLast) return null
    const fill = Buffer.allocUnsafeSlow(FILL_HEAD_BYTES + bytes.length)
    fill[CHECKSUM_BYTES] = isLast ? 1 : 0
    fill.set(bytes, FILL_HEAD_BYTES)
    this.#checksum = crc32c(fill.subarray(CHECKSUM_BYTES), this.#checksum)
    fill.writeUInt32LE(this.#checksum)
    this.isDone = isLast
    if (isLast) this.close()
    return fill
  }

  #isFenced(): boolean {
    const { fence } = this.#source
    return fence?.move === this.move && firstChecksum(fence) === this.#firstChecksum
  }

  #readExtent(extents: ExtentCopy): void {
    if (extents.isRoundOver) this.#endRound(extents)
    this.#ready = extents.next() ?? this.#ready
    if (extents.failure !== null) this.fail(extents.failure)
  }

  #readCut(bytesMax: number): void {
    if (this.#cut === null) return
    const writer = new Writer()
    for (let left = FILL_ITEMS_MAX; left > 0 && writer.length < bytesMax; left -= 1) {
      if (this.#cut.write(writer)) continue
      this.#cut.close()
      this.#cut = null
      break
    }
    this.#ready = writer.take()
  }

  #readChanges(): void {
    if (this.#changes.length === 0) this.#seal()
    this.#ready = this.#changes.shift() ?? this.#ready
    this.#changesBytes -= this.#ready.length
  }

  close(): void {
    this.fail('the export was closed')
  }

  /** Ends the export, and releases its memory. */
  fail(why: string): void {
    if (!this.isDone) this.failure ??= why
    if (this.#source.exporter === this) this.#source.exporter = null
    this.#extents?.close()
    this.#cut?.close()
    this.#cut = null
    this.#ready = Buffer.alloc(0)
    this.#changes = []
    this.#changesBytes = 0
    this.#newest.take()
  }
}
