// Spaces out the reads of history while the cluster has other clients (docs/internals/extents.md#replays).
//
// A read waits before it runs, so no lease runs and no reply is kept meanwhile. The pause that follows it is reckoned
// from an estimate, and corrected by its reply.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Counter } from '../../base/metrics.ts'
import type { Ms } from '../../base/types.ts'
import { isError, type Replay } from '../../machine/command.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { lengthOf } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import type { Request } from '../dispatch/request.ts'
import type { BrokerPorts, Shard } from '../ports.ts'
import { closedBefore } from '../refusals.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import type { Intake } from '../sessions/intake.ts'
import { ReplyPermits } from '../sessions/reply-permits.ts'
import type { PacedRead, Session } from '../sessions/session.ts'
import { CatchUp } from './catch-up.ts'
import { OtherClients } from './other-clients.ts'

const KiB = 1024
/** No read waits longer. Some clients give up after two seconds. */
export const WAIT_MS_MAX: Ms = 1_500
/** What a read costs beside its reply. */
const READ_BYTES = 8 * KiB
/** A larger read holds up whoever meets it, so it must be rare: its pause grows with the square of its size. */
const LARGE_BYTES = 512 * KiB
/** After a read its queue rests for this many times its duration. A round is dear however few entries it has. */
const REST_FACTOR = 2
const REST_MS_MAX: Ms = 20
/** A queue may make up for this much lost time, so small reads share a round after a rest. */
const SLACK_MS: Ms = 8
/** The interval at which waiting reads look at their producers and at the other clients. */
const REVIEW_MS: Ms = 10

type Read = PacedRead & {
  readonly replay: Replay
  /** Its group, or else its client. */
  readonly reader: string
  readonly since: Ms
}

class ReadQueue {
  readonly waiting = new Map<Read, Request>()
  /** When the last read began, and when its pause ends. */
  lastAt: Ms = 0
  nextAt: Ms = 0
  restsUntil: Ms = 0

  get freeAt(): Ms {
    return Math.max(this.nextAt, this.restsUntil)
  }

  /** When the first read may run. Many get shorter pauses, or they would reach their limit together. */
  get dueAt(): Ms {
    const [first] = this.waiting.keys()
    if (first === undefined) return Number.POSITIVE_INFINITY
    const spread = this.lastAt + WAIT_MS_MAX / this.waiting.size
    return Math.min(this.freeAt, spread, first.since + WAIT_MS_MAX)
  }
}

export class ReplayPacer {
  readonly others: OtherClients
  readonly #clock: Clock
  readonly #settings: Pick<RuntimeSettings, 'replayBytesPerSecond' | 'unreadMax'>
  readonly #permits: ReplyPermits
  readonly #wake: (session: Session) => void
  readonly #waited: Counter
  readonly #catchUp = new CatchUp()
  /** Small reads do not wait for the long pauses of large ones. */
  readonly #small = new ReadQueue()
  readonly #large = new ReadQueue()
  #reviewAt: Ms = 0
  #timer: Timer | null = null
  #timerAt: Ms = 0

  /** @param wake lets a session try its held command again */
  constructor(
    ports: BrokerPorts,
    settings: RuntimeSettings,
    intake: Intake,
    wake: (session: Session) => void,
  ) {
    this.#permits = new ReplyPermits(ports.clock, intake, wake)
    this.others = new OtherClients(ports)
    this.#clock = ports.clock
    this.#settings = settings
    this.#wake = wake
    this.#waited = ports.metrics.counter(
      'replay_waited_seconds_total',
      'Time for which reads of old entries have given way to other clients',
    )
  }

  /** Sees each command that is about to go to `shard`. @returns whether it has to wait */
  holds(request: Request, shard: Shard): boolean {
    const { session, command, position } = request
    if (request.isRetry && this.#permits.knows(request)) return this.#permits.holds(request, 0)
    const known = session.pacedReads?.get(position)
    if (known !== undefined) {
      // A session tries its held command again after each reply.
      const waits = known.isWaiting && !request.isSetAside
      if (waits) request.hold()
      return waits || this.#lacksMemory(request, known.replay.bytes)
    }
    const replay = command.spec.replays === undefined ? null : replayOf(request, shard)
    if (replay === null) {
      this.others.note(request)
      return false
    }
    session.replayedAt = this.#clock.monotonic()
    // One that has waited for a slot move cannot hold back the writes behind it.
    if (request.isSetAside) return false
    if (this.#settings.replayBytesPerSecond > 0 && this.others.areAnywhere)
      return this.#pace(request, replay) || this.#lacksMemory(request, replay.bytes)
    // Only a paced read is shortened.
    const bytes =
      replay.bytesMax === undefined ? replay.bytes : (replay.streams[0]?.runs.bytes ?? 0)
    return this.#lacksMemory(request, bytes)
  }

  #lacksMemory(request: Request, replyBytes: number): boolean {
    return this.#permits.holds(request, Math.min(replyBytes, this.#settings.unreadMax / 2))
  }

  #pace(request: Request, replay: Replay): boolean {
    const { session, command, position } = request
    const now = this.#clock.monotonic()
    const queue = replay.bytes > LARGE_BYTES ? this.#large : this.#small
    const reader = replay.group ?? session.address
    const end = (): void => void queue.waiting.delete(read)
    const read: Read = {
      replay,
      reader,
      since: now,
      bytesMax: replay.bytesMax,
      isWaiting: false,
      end,
    }
    session.pacedReads ??= new Map()
    session.pacedReads.set(position, read)
    if (this.#catchesUp(read, now)) return false
    if (queue.waiting.size === 0 && queue.freeAt <= now) {
      this.#charge(queue, read, now)
      return false
    }
    // Writes keep their order in every session.
    if (session.ordered || command.writes) request.hold()
    else request.setAside()
    read.isWaiting = true
    queue.waiting.set(read, request)
    this.#setTimer()
    return true
  }

  /** Charges `read` to what the producers have appended. @returns false: that is used up */
  #catchesUp(read: Read, now: Ms): boolean {
    const { streams, entries } = read.replay
    if (!this.#catchUp.allows(streams, read.reader, now)) return false
    this.#catchUp.take(streams, read.reader, entries, now)
    read.end = reply =>
      this.#catchUp.take(streams, read.reader, entriesIn(reply) - entries, this.#clock.monotonic())
    return true
  }

  #charge(queue: ReadQueue, read: Read, now: Ms): void {
    const pause = this.#pauseFor(read.replay.bytes)
    queue.lastAt = now
    queue.nextAt = Math.min(Math.max(queue.nextAt, now - SLACK_MS), now) + pause
    read.end = reply => {
      const end = this.#clock.monotonic()
      queue.restsUntil = end + Math.min(REST_FACTOR * (end - now), REST_MS_MAX)
      queue.nextAt += this.#pauseFor(reply === null ? 0 : replyBytes(reply)) - pause
      this.#setTimer()
    }
  }

  #pauseFor(bytes: number): Ms {
    const cost = READ_BYTES + bytes * Math.max(1, bytes / LARGE_BYTES)
    return Math.min(WAIT_MS_MAX, (1_000 * cost) / this.#settings.replayBytesPerSecond)
  }

  #setTimer(): void {
    const now = this.#clock.monotonic()
    const left = Math.min(this.#small.dueAt, this.#large.dueAt) - now
    if (left === Number.POSITIVE_INFINITY) return
    const delay = Math.max(1, Math.min(Math.ceil(left), REVIEW_MS))
    if (this.#timer !== null && this.#timerAt <= now + delay) return
    this.#timer?.cancel()
    this.#timerAt = now + delay
    this.#timer = this.#clock.after(delay, () => this.#onTimer())
  }

  #onTimer(): void {
    const now = this.#clock.monotonic()
    this.#timer = null
    const isReview = now >= this.#reviewAt
    if (isReview) this.#reviewAt = now + REVIEW_MS
    const isAlone = !this.others.areAnywhere
    for (const queue of [this.#small, this.#large]) {
      for (const [read, request] of queue.waiting) {
        // Reads that are set aside ask for no memory, so they must not all begin at once.
        const isFree =
          (isAlone && !request.isSetAside) || request.session.closed || this.#catchesUp(read, now)
        const isDue = !isFree && queue.dueAt <= now
        if (isDue) this.#charge(queue, read, now)
        if (isFree || isDue) {
          queue.waiting.delete(read)
          this.#release(read, request, now)
        } else if (!isReview) break
      }
    }
    this.#setTimer()
  }

  #release(read: Read, request: Request, now: Ms): void {
    const { session } = request
    read.isWaiting = false
    this.#waited.add((now - read.since) / 1_000)
    if (session.closed) return
    session.replayedAt = now
    if (session.held === request) this.#wake(session)
    // A held write may have been set aside for a slot move since, which then dispatches it.
    if (!request.isSetAside || request.command.writes) return
    if (session.closing === null) request.retry()
    else request.refuse(closedBefore)
  }
}

/** What the command would read of extents if it were paced. */
function replayOf({ command: { spec }, argv }: Request, { machine }: Shard): Replay | null {
  if (!machine.keyspace.shared.extents.mayDefer) return null
  const state = machine.keyspace.database(argv.database)
  const args = spec.parse?.(argv)
  return isError(args) ? null : (spec.replays?.(state, args) ?? null)
}

/** Of a list of entries, or of such lists by their keys. */
function entriesIn(reply: Reply | null): number {
  if (reply?.kind === 'pairs') return reply.items.reduce((sum, item) => sum + entriesIn(item), 0)
  return reply ? lengthOf(reply) : 0
}
