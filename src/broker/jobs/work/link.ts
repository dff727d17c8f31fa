// What the parts of a worker's session share for one of its queues.

import type { Ms } from '../../../base/types.ts'
import type { ErrorReply } from '../../../machine/replies/reply.ts'
import type { ManagedGroup } from '../../managed-group.ts'
import { isFailover, isTransient, type JobCommands, RETRY_MS } from '../commands.ts'
import { LEASE_MS_DEFAULT, latin1Of } from '../settings.ts'
import type { Attempt } from './attempt.ts'
import type { WorkOpen } from './frames.ts'

const RETRY_MS_MAX: Ms = 2_000
/** A failover that takes longer is worth a warning. */
const QUIET_MS: Ms = 5_000
/** The queue was deleted, or another worker is making it again. */
const UNSET =
  /^(?:NOGROUP|ERR no such key|ERR The XGROUP subcommand requires the key|ERR .* a group with settings$|ERR Unrecognized XCLAIM option 'OWNED')/

export interface LinkHost {
  readonly commands: JobCommands
  readonly open: WorkOpen
  warn(text: string): void
  /** No retry can help. */
  giveUp(error: ErrorReply): void
  /** No leader has been reached for a while. */
  stalled(error: ErrorReply): void
  /** Something has changed that may let the session go on. */
  proceed(): void
}

export function isUnset({ text }: ErrorReply): boolean {
  return UNSET.test(text)
}

export class QueueLink {
  readonly host: LinkHost
  readonly name: string
  readonly key: Buffer
  /** As last heard; 0: leases do not end. */
  leaseMs: Ms
  /** The latest attempt of each entry that the worker runs, or whose outcome is on its way. */
  readonly attempts = new Map<string, Attempt>()
  /** Monotonic; null: the last command has succeeded. */
  #failingSince: Ms | null = null
  #warned = ''

  constructor(host: LinkHost, name: string, key: Uint8Array | string = name) {
    this.host = host
    this.name = name
    this.key = Buffer.from(key)
    this.leaseMs = host.open.settings.leaseMs ?? LEASE_MS_DEFAULT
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
    if (!isTransient(error) && !isUnset(error)) {
      this.host.giveUp(error)
      return null
    }
    const now = this.host.commands.ports.clock.monotonic()
    this.#failingSince ??= now
    const lasted = now - this.#failingSince
    if (lasted >= QUIET_MS || !(isFailover(error) || isUnset(error))) this.#warnOf(error, now)
    if (lasted >= QUIET_MS && isFailover(error)) this.host.stalled(error)
    return Math.min(RETRY_MS + lasted / 8, RETRY_MS_MAX)
  }

  /** Once a minute for each kind of error. */
  #warnOf({ text }: ErrorReply, now: Ms): void {
    const mark = `${text.split(' ', 1)} ${Math.floor(now / 60_000)}`
    if (mark !== this.#warned) this.warn(`${text} (still trying)`)
    this.#warned = mark
  }
}
