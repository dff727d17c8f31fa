// The donor of one attempt: sends the keys of the slots at its pace, and then their changes as they are applied.
//
// It only reads what its replica has applied, so it goes on when the replica does not lead any more.

import type { SlotExport } from '../../base/slot-ownership.ts'
import type { Ms, NodeId } from '../../base/types.ts'
import type { CopyThrottle } from './copy-throttle.ts'
import { isDecided } from './judge.ts'
import type { MoveMessage } from './message.ts'
import type { MoveContext, MovingShard } from './ports.ts'

type Fill = { readonly number: number; readonly bytes: Buffer; readonly at: Ms }

/** Fills on their way at a time: of keys, and of changes, which are often small. */
const KEYS_WINDOW = 4
const CHANGES_WINDOW = 16
const WINDOW_BYTES = 1024 * 1024
/** With more bytes of changes waiting, the copy does not rest for clients. It would never catch up. */
const URGENT_BYTES = 8 * 1024 * 1024
/** The donor frees its memory when the target is silent for so long. */
const SILENCE_MS: Ms = 10_000

export class Donor {
  readonly id: { readonly move: number; readonly attempt: number }
  readonly #context: MoveContext
  readonly #shard: MovingShard
  readonly #throttle: CopyThrottle
  readonly #target: NodeId
  /** Null until the map has the move and the replica owns its slots. */
  #export: SlotExport | null = null
  /** Fills that the target has not applied, in order. */
  #open: Fill[] = []
  #sent = 0
  /** When the target last pulled. Monotonic. */
  #pulledAt: Ms = 0
  #owesStatus = false
  #failure: string | null = null

  constructor(
    context: MoveContext,
    shard: MovingShard,
    throttle: CopyThrottle,
    target: NodeId,
    { move, attempt }: MoveMessage,
  ) {
    this.id = { move, attempt }
    this.#context = context
    this.#shard = shard
    this.#throttle = throttle
    this.#target = target
  }

  pulled({ received, applied, again }: MoveMessage<'pull'>): void {
    const now = this.#context.clock.monotonic()
    this.#pulledAt = now
    this.#owesStatus = true
    if (received > this.#sent) this.#failure = 'the donor has lost its copy'
    const last = this.#open.findLast(({ number }) => number <= applied)
    if (last !== undefined && this.#yields) this.#throttle.rest(now - last.at, now)
    this.#open = this.#open.filter(({ number }) => number > applied)
    if (again === 1) for (const fill of this.#open) if (fill.number > received) this.#send(fill)
  }

  /** Whether nobody needs it any more. */
  isOver(now: Ms): boolean {
    const { map, shards } = this.#context
    const isHosted = shards.get(this.#shard.replica.shard) === this.#shard
    return !isHosted || isDecided(map(), this.id.move) || now - this.#pulledAt > SILENCE_MS
  }

  reconcile(now: Ms): void {
    if (this.#export === null && this.#failure === null) this.#begin()
    const copy = this.#export
    this.#failure ??= copy?.failure ?? null
    if (copy !== null && this.#failure === null) this.#sendMore(copy, now)
    if (!this.#owesStatus) return
    this.#owesStatus = false
    const backlog = copy?.isCopied === true ? copy.backlog : -1
    this.#context.send(
      this.#target,
      this.#failure === null
        ? { kind: 'status', ...this.id, sent: this.#sent, backlog }
        : { kind: 'failed', ...this.id, bytes: Buffer.from(this.#failure) },
    )
  }

  close(): void {
    this.#export?.close()
  }

  #begin(): void {
    const { machine, replica } = this.#shard
    const move = this.#context.map().moves.get(this.id.move)
    // The export would apply the rest of the entry at once, which may be a long script.
    if (move?.from !== replica.shard || replica.isApplying) return
    if (machine.ownership.lastMove >= move.id)
      this.#failure = 'the source was fenced for an earlier attempt'
    else if (!replica.isLeader) this.#failure = 'the leader of the source changed'
    else this.#export = machine.exportSlots(move.id, move.ranges)
  }

  #sendMore(copy: SlotExport, now: Ms): void {
    while (!copy.isDone && this.#hasRoom(copy)) {
      const isThrottled = !copy.isCopied && !copy.isChasing
      if (isThrottled && !this.#throttle.allows(now)) return
      const bytes = copy.next()
      if (bytes === null) return
      if (isThrottled) this.#throttle.sent(bytes.length, now)
      this.#sent += 1
      this.#owesStatus = true
      const fill = { number: this.#sent, bytes, at: now }
      this.#open.push(fill)
      this.#send(fill)
    }
  }

  #hasRoom(copy: SlotExport): boolean {
    const open = this.#open
    if (open.length === 0) return true
    if (open.reduce((sum, { bytes }) => sum + bytes.length, 0) >= WINDOW_BYTES) return false
    return copy.isCopied ? open.length < CHANGES_WINDOW : open.length < KEYS_WINDOW && !this.#yields
  }

  /** Whether it sends one fill at a time and rests after each, so that clients keep their throughput. */
  get #yields(): boolean {
    const copy = this.#export
    if (copy === null || copy.isCopied || copy.isChasing) return false
    return copy.backlog < URGENT_BYTES && this.#throttle.isBusy
  }

  #send({ number, bytes }: Fill): void {
    const { send, metrics } = this.#context
    metrics
      .counter('move_sent_bytes_total', 'Bytes of moving slots that this node has sent.')
      .add(bytes.length)
    send(this.#target, { kind: 'fill', ...this.id, number, bytes })
  }
}
