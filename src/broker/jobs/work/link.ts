// What the parts of a worker's session share for one stream: a queue, or a partition.

import { slotOf } from '../../../base/slot.ts'
import { TurnoverMap } from '../../../base/turnover-map.ts'
import type { Ms, ShardId, Slot } from '../../../base/types.ts'
import type { ErrorReply } from '../../../machine/replies/reply.ts'
import { latin1Of, WORKER_DEFAULTS } from '../../../machine/stream/jobs/queue-settings.ts'
import { MIN_ID, type StreamId } from '../../../machine/stream/stream-id.ts'
import type { ManagedGroup } from '../../managed-group.ts'
import { isFailover, isQueueMissing, isTransient, type JobCommands, RETRY_MS } from '../commands.ts'
import type { Attempt } from './attempt.ts'
import type { WorkOpen } from './frames.ts'

const RETRY_MS_MAX: Ms = 2_000
/** A failover that takes longer is worth a warning. */
const QUIET_MS: Ms = 5_000

/** From this many jobs in one command on, it pays to let the next read and the next acks share a log entry. */
export const BULK_JOBS = 64

export interface LinkHost {
  readonly commands: JobCommands
  readonly open: WorkOpen
  /** The worker takes no more jobs. */
  readonly isDraining: boolean
  /** The worker has had no call before, so it has no pending entries of its own yet. */
  readonly isFirstCall: boolean
  /** Another worker uses the same consumer, so a pending entry may be a job that runs there. */
  readonly isNameShared: boolean
  /** The minute of the last warning of each kind. */
  readonly warned: Map<string, number>
  warn(text: string): void
  /** Asks the worker for its running jobs. A call that has stopped reading then considers to go on. */
  ping(): void
  noteSharedName(): void
  /** Gives each job of a series an attempt of its own, so that a link's `attempts` has all its jobs. */
  dissolveSeries(): void
  /** A stream may have jobs. */
  offer(): void
  /** No retry can help. */
  giveUp(error: ErrorReply): void
  /** No leader has been reached for a while. */
  stalled(error: ErrorReply): void
  /** Something has changed that may let the session go on. */
  proceed(): void
}

export class QueueLink {
  readonly host: LinkHost
  readonly name: string
  readonly key: Buffer
  readonly partition: number | null
  /** The group's lease, as a reply has last told it; 0: leases do not end. */
  leaseMs: Ms
  /** The latest attempt of each entry that the worker runs, or whose outcome is on its way. */
  readonly attempts = new TurnoverMap<string, Attempt>()
  /** For a worker that takes series: no job that it has of this stream is after this entry. */
  newestHeld: StreamId = MIN_ID
  /** This call has asked the stream for new jobs. */
  hasRead = false
  /** When the failures began, in monotonic time; null: the last command has succeeded. */
  #failingSince: Ms | null = null
  readonly #slot: Slot

  constructor(
    host: LinkHost,
    name: string,
    key: Uint8Array | string = name,
    partition: number | null = null,
  ) {
    this.partition = partition
    this.host = host
    this.name = name
    this.key = Buffer.from(key)
    this.#slot = slotOf(this.key)
    this.leaseMs = host.open.settings.leaseMs ?? WORKER_DEFAULTS.leaseMs
  }

  get shard(): ShardId {
    return this.host.commands.ports.ownerOf(this.#slot)
  }

  get isFailing(): boolean {
    return this.#failingSince !== null
  }

  /** Below JOBS_LEVEL no reply tells the lease, so this node's replica is asked, if it has one. */
  localGroup(): ManagedGroup | null {
    const { commands, open } = this.host
    const group = commands.ports.managedGroup(
      this.key.latin1Slice(),
      latin1Of(open.group),
      commands.caller.database,
    )
    this.leaseMs = group?.leaseMs ?? this.leaseMs
    return group
  }

  warn(text: string): void {
    this.host.warn(`queue ${this.name}: ${text}`)
  }

  succeeded(): void {
    this.#failingSince = null
  }

  /** @returns when to try again; null: never */
  failed(error: ErrorReply): Ms | null {
    if (!isTransient(error) && !isQueueMissing(error)) {
      this.host.giveUp(error)
      return null
    }
    const now = this.host.commands.ports.clock.monotonic()
    this.#failingSince ??= now
    const lasted = now - this.#failingSince
    if (lasted >= QUIET_MS || !(isFailover(error) || isQueueMissing(error))) this.warnOf(error)
    if (lasted >= QUIET_MS && isFailover(error)) this.host.stalled(error)
    return Math.min(RETRY_MS + lasted / 8, RETRY_MS_MAX)
  }

  /** Warns once a minute for each queue and kind of error. */
  warnOf({ text }: ErrorReply): void {
    const { commands, warned } = this.host
    const minute = Math.floor(commands.ports.clock.monotonic() / 60_000)
    const kind = `${text.split(' ', 1)} ${this.name}`
    if (minute !== warned.get(kind)) this.warn(`${text} (still trying)`)
    warned.set(kind, minute)
  }
}
