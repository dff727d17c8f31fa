// One attempt to copy the slots of a move, at the target's leader: pulls fills from the donor, proposes them, and asks
// for the fence when little is left.

import { moveCommand } from '../../base/move-steps.ts'
import { type Ms, NO_NODE, type NodeId } from '../../base/types.ts'
import type { Move } from '../../topology/slot-map.ts'
import type { MoveMessage } from './message.ts'
import type { MoveContext, MovingShard } from './ports.ts'
import { requesterOf } from './step-proposer.ts'

/** Requests are repeated at this interval. */
const REPEAT_MS: Ms = 40
/** The attempt fails if the donor is silent, or the target has no room, for so long. */
const STALL_MS: Ms = 3_000
/** The fence is asked for when at most so many bytes are left to apply. The bound doubles while more are left. */
const QUIET_BYTES = 64 * 1024
const QUIET_DOUBLES_MS: Ms = 1_000
/** The slots must be whole so long after the fence was first asked for, or within so many slow commits. */
const FENCE_MS: Ms = 500
const FENCE_COMMITS = 20
const PROGRESS_MS: Ms = 250
/** While so many arrived extents wait for the disk, no more are pulled. Newly closed ones queue behind them. */
const UNWRITTEN_MAX = 48
/** That pause ends, because only the next fill shows that a disk is full. */
const PAUSE_MS_MAX: Ms = 1_000

export class CopyAttempt {
  /** Why it cannot go on; null: it can. */
  failure: string | null = null
  /** Another attempt would not help: the source may be fenced, or the target is full. */
  isLast = false
  readonly #context: MoveContext
  readonly #shard: MovingShard
  readonly #move: Move
  readonly #id: { readonly move: number; readonly attempt: number }
  readonly #fenceTimeoutMs: Ms
  /** The node that led the source at the first pull. */
  #donor: NodeId = NO_NODE
  /** Fills that the donor says it has sent, that are proposed, that are applied, and that the last pull called so. */
  readonly #fills = { sent: 0, received: 0, applied: 0, told: -1 }
  /** Bytes of changes at the donor (-1: it still has keys), of proposed fills, and of applied ones. */
  readonly #bytes = { backlog: -1, received: 0, applied: 0 }
  // All times are monotonic. Null: not yet.
  readonly #begunAt: Ms
  #heardAt: Ms
  #progressAt: Ms
  #pulledAt: Ms = 0
  #toldAt: Ms = 0
  #copiedAt: Ms | null = null
  #fence: { readonly firstAt: Ms; readonly lastAt: Ms } | null = null
  #full: { readonly what: string; readonly since: Ms } | null = null

  /** @param begunAt when `arrive` was proposed, which is applied now */
  constructor(context: MoveContext, shard: MovingShard, move: Move, attempt: number, begunAt: Ms) {
    this.#context = context
    this.#shard = shard
    this.#move = move
    this.#id = { move: move.id, attempt }
    this.#begunAt = begunAt
    this.#progressAt = begunAt
    this.#heardAt = context.clock.monotonic()
    this.#fenceTimeoutMs = Math.max(FENCE_MS, Math.ceil(FENCE_COMMITS * (this.#heardAt - begunAt)))
  }

  receive(from: NodeId, message: MoveMessage): void {
    if (from !== this.#donor || message.attempt !== this.#id.attempt || this.failure !== null)
      return
    this.#heardAt = this.#context.clock.monotonic()
    if (message.kind === 'failed') this.failure = String(message.bytes)
    else if (message.kind === 'fill') this.#propose(message)
    else if (message.kind === 'status' && message.sent >= this.#fills.sent) {
      this.#fills.sent = message.sent
      this.#bytes.backlog = message.backlog
    }
  }

  reconcile(now: Ms): void {
    if (this.#donor === NO_NODE) {
      if (this.#shard.machine.ownership.importing?.phase === 'sweeping') return
      this.#donor = this.#context.leaderOf(this.#move.from)
      this.#heardAt = now
      if (this.#donor === NO_NODE) return
    }
    this.failure ??= this.#findFailure(now)
    if (this.failure !== null) return
    this.#pull(now)
    this.#askForFence(now)
    this.#sendProgress(now)
  }

  /** A fill that is not proposed counts as lost, and is pulled again. */
  #propose({ number, bytes }: MoveMessage<'fill'>): void {
    if (number !== this.#fills.received + 1 || bytes === undefined) return
    const { requests } = this.#shard.replica
    const { length } = bytes
    const requester = requesterOf(isTaken => {
      if (!isTaken) this.failure ??= 'the target did not take a part of the copy'
      this.#fills.applied = number
      this.#bytes.applied += length
    })
    const refusal = this.#context.isMemoryFull(this.#move.to)
      ? 'memory-full'
      : requests.propose(
          requester,
          0,
          moveCommand({ kind: 'fill', ...this.#id, number, bytes }),
          null,
          true,
        )
    if (refusal !== null) {
      this.#full ??= { what: FULL[refusal] ?? 'log', since: this.#heardAt }
      return
    }
    this.#full = null
    this.#fills.received = number
    this.#bytes.received += length
    if (this.#fence !== null) requests.sealNow()
  }

  #findFailure(now: Ms): string | null {
    const { self, isUp } = this.#context
    if (this.#shard.machine.ownership.importing?.phase === 'broken')
      return 'the copy at the target became invalid'
    if (this.#full !== null && now - this.#full.since > STALL_MS) {
      this.isLast = true
      return `the ${this.#full.what} of shard ${this.#move.to} is full`
    }
    if (this.#fence !== null && now - this.#fence.firstAt > this.#fenceTimeoutMs)
      return `the last changes did not arrive within ${this.#fenceTimeoutMs} ms`
    const silence = now - this.#heardAt
    const isDown = this.#donor !== self && !isUp(this.#donor)
    return silence > (isDown ? FENCE_MS : STALL_MS)
      ? `the donor n${this.#donor} does not answer`
      : null
  }

  #pull(now: Ms): void {
    const { sent, received, told } = this.#fills
    const applied = this.#awaitsDisk(now) ? told : this.#fills.applied
    const isDue = now - this.#pulledAt >= REPEAT_MS
    if (applied === told && !isDue) return
    if (applied !== told) this.#toldAt = now
    this.#fills.told = applied
    this.#pulledAt = now
    // A status comes after its fills. The next one shows whether they were lost again.
    const again = isDue && sent > received ? 1 : 0
    if (again === 1) {
      this.#fills.sent = received
      this.#bytes.backlog = -1
    }
    this.#context.send(this.#donor, {
      kind: 'pull',
      ...this.#id,
      shard: this.#move.from,
      received,
      applied,
      again,
    })
  }

  #awaitsDisk(now: Ms): boolean {
    if (this.#bytes.backlog >= 0 || now - this.#toldAt >= PAUSE_MS_MAX) return false
    return Boolean(this.#shard.machine.ownership.importing?.extents.at(-UNWRITTEN_MAX)?.image)
  }

  #askForFence(now: Ms): void {
    if (this.#fence === null ? !this.#isQuiet(now) : now - this.#fence.lastAt < REPEAT_MS) return
    this.#fence = { firstAt: this.#fence?.firstAt ?? now, lastAt: now }
    this.isLast = true
    const { from: shard } = this.#move
    this.#context.send(this.#context.leaderOf(shard), {
      kind: 'fence',
      ...this.#id,
      shard,
      timeoutMs: this.#fenceTimeoutMs,
    })
  }

  #isQuiet(now: Ms): boolean {
    const { backlog, received, applied } = this.#bytes
    if (backlog < 0 || this.#fills.sent > this.#fills.received) return false
    this.#copiedAt ??= now
    return (
      backlog + received - applied <= QUIET_BYTES * 2 ** ((now - this.#copiedAt) / QUIET_DOUBLES_MS)
    )
  }

  #sendProgress(now: Ms): void {
    if (now - this.#progressAt < PROGRESS_MS) return
    this.#progressAt = now
    const copied = this.#bytes.applied
    const perSecond = Math.round((copied * 1000) / (now - this.#begunAt))
    for (const node of this.#context.map().nodes.keys())
      this.#context.send(node, { kind: 'progress', ...this.#id, copied, perSecond })
  }
}

/** What is full, by the refusal of a fill. */
const FULL: Readonly<Record<string, string>> = {
  'memory-full': 'memory',
  'disk-full': 'disk',
  'peer-disk-full': 'disk',
}
