// Runs the commands of one call on queues, as its caller, at whichever node leads them.

import { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import type { Database } from '../../base/database.ts'
import { clientErrorOf, type ErrorCode } from '../../base/errors.ts'
import type { Faults } from '../../base/faults.ts'
import {
  FENCE_LEVEL,
  JOBS_LEVEL,
  PARTITIONS_LEVEL,
  SERIES_LEVEL,
  SHARED_QUEUES_LEVEL,
} from '../../base/level.ts'
import { META_SHARD, type Ms, NO_NODE, type ShardId, type Slot } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import type { Value } from '../../machine/keys/value.ts'
import { type ErrorReply, internalError, type Reply } from '../../machine/replies/reply.ts'
import { noKey } from '../acl/denial.ts'
import { COMMANDS_MAX } from '../forwarding/bounds.ts'
import type { Forwarder } from '../forwarding/forwarder.ts'
import { LEADER_TIMEOUT_MS } from '../forwarding/leader-retry.ts'
import type { Cancel, ForwardCaller } from '../forwarding/port.ts'
import type { ManagedGroup } from '../managed-group.ts'
import type { BrokerPorts } from '../ports.ts'
import type { KnownLayout } from './layout.ts'

/** Waits that a node forwards. The rest is room for acks, here and at a leader that several nodes ask. */
const FORWARDED_WAITS_MAX = COMMANDS_MAX / 4
/** A wait that finds no room asks again after this time. */
const POLL_MS: Ms = 1_000
/** These pass when the operator has upgraded all nodes. */
const UPGRADE_REASONS: readonly ErrorCode[] = ['NOT_UPGRADED', 'OLDER_BUILD']
const FAILOVER_REASONS: readonly ErrorCode[] = [
  ...(['CLUSTERDOWN', 'MASTERDOWN', 'UNBLOCKED', 'TRYAGAIN'] as const),
  ...(['INDOUBT', 'REPLY_FORGOTTEN'] as const),
]
const MISSING_REASONS: readonly ErrorCode[] = [
  'NOGROUP',
  'NO_SUCH_KEY',
  'NO_SUCH_STREAM',
  'GROUP_WITHOUT_SETTINGS',
]
export const RETRY_MS: Ms = 100
/** How long a unary call tries to get through. It outlasts an election after a hung leader. */
const PERSIST_MS: Ms = 8_000

export type JobCaller = ForwardCaller & { readonly database: Database }
export type Word = string | Uint8Array
/** Is called once, never within the call, and not after a cancel. */
export type Done<T> = (outcome: T | ErrorReply) => void

export type JobPorts = Pick<BrokerPorts, 'self' | 'directory' | 'logger' | 'random' | 'health'> & {
  readonly clock: Clock
  readonly faults: Faults
  readonly forwarder: Forwarder
  /** Stands for this node, when it acts on its own. */
  readonly node: Omit<JobCaller, 'database'>
  readonly layouts: Map<string, KnownLayout>
  readonly forwardedWaits: Set<object>
  /** Reads in flight that search partitions for a job. */
  readonly searching: { count: number }
  /** What this node's replica has, if it has one. It may lag. */
  localValue(key: string, database: Database): Value | null
  /** Why the caller may not run a command. It asks no shard. */
  denial(caller: JobCaller, words: readonly Word[]): ErrorReply | null
  /** Whether the caller may run a command. Unlike a denial, a no is not noted in ACL LOG. */
  allows(caller: JobCaller, words: readonly Word[]): boolean
  /** Writes one line to the audit log for the `count` commands that `words` stand for. */
  audit(caller: JobCaller, words: readonly string[], count: number): void
  ownerOf(slot: Slot): ShardId
  managedGroup(key: string, group: string, database: Database): ManagedGroup | null
}

export function reasonOf({ text }: ErrorReply): ErrorCode {
  return clientErrorOf(text).reason
}

/** Whether the same command may succeed later. */
export function isTransient({ text }: ErrorReply): boolean {
  const { retry, reason } = clientErrorOf(text)
  return retry !== 'useless' || UPGRADE_REASONS.includes(reason)
}

/** Whether the error comes from a change of the leader, or from the way to it. */
export function isFailover(error: ErrorReply): boolean {
  return FAILOVER_REASONS.includes(reasonOf(error))
}

/** Whether the stream or its group is missing: the queue was deleted, or another worker is making it again. */
export function isQueueMissing(error: ErrorReply): boolean {
  return MISSING_REASONS.includes(reasonOf(error))
}

/** Whether the user may run the command, but not on this key. A leader's denial arrives as text. */
export function isKeyDenial({ text }: ErrorReply): boolean {
  return text === noKey.text
}

export function isWrongType(
  outcome: unknown,
): outcome is ErrorReply & { text: `WRONGTYPE${string}` } {
  return isError(outcome) && reasonOf(outcome) === 'WRONGTYPE'
}

/** Passes an error to `fail`, and anything else to `next`. */
export function onSuccess<T>(fail: Done<never>, next: (value: T) => void): Done<T> {
  return outcome => (isError(outcome) ? fail(outcome) : next(outcome))
}

/** No callback runs within the method that took it, or after `close`. */
export class JobCommands {
  readonly ports: JobPorts
  readonly caller: JobCaller
  readonly #onBug: (error: ErrorReply) => void
  readonly #open = new Set<Cancel>()
  #isClosed = false

  /** @param onBug ends the call after a callback has thrown */
  constructor(ports: JobPorts, caller: JobCaller, onBug: (error: ErrorReply) => void) {
    this.ports = ports
    this.caller = caller
    this.#onBug = onBug
  }

  get isUpgraded(): boolean {
    return this.ports.directory.map().level >= JOBS_LEVEL
  }

  get knowsPartitions(): boolean {
    return this.ports.directory.map().level >= PARTITIONS_LEVEL
  }

  get sharesQueues(): boolean {
    return this.ports.directory.map().level >= SHARED_QUEUES_LEVEL
  }

  get knowsSeries(): boolean {
    return this.ports.directory.map().level >= SERIES_LEVEL
  }

  get knowsFence(): boolean {
    return this.ports.directory.map().level >= FENCE_LEVEL
  }

  get hasUniqueSchedules(): boolean {
    return this.ports.directory.map().level >= FENCE_LEVEL
  }

  argvOf(words: readonly Word[]): Argv {
    const argv = Argv.from(words)
    argv.database = this.caller.database
    return argv
  }

  run(words: readonly Word[], done: Done<Reply>, caller = this.caller): Cancel {
    const argv = this.argvOf(words)
    return this.track(end => this.ports.forwarder.atLeader(caller, argv, end), done)
  }

  /** A node that knows no leader of the map either may be cut off. Its caller should soon ask another. */
  mayRetry(since: Ms): boolean {
    const { clock, directory } = this.ports
    const isAlone = directory.leaderOf(META_SHARD) === NO_NODE
    return clock.monotonic() - since < (isAlone ? LEADER_TIMEOUT_MS : PERSIST_MS)
  }

  /** For a command that is safe to repeat. */
  persist(words: readonly Word[], done: Done<Reply>, since = this.ports.clock.monotonic()): void {
    this.#persist(this.caller, words, done, since)
  }

  /** Like `persist`, but it needs no right. It must do only what the caller's rights imply. */
  persistAsNode(words: readonly Word[], done: Done<Reply>): void {
    const { node, clock } = this.ports
    this.#persist({ ...node, database: this.caller.database }, words, done, clock.monotonic())
  }

  #persist(caller: JobCaller, words: readonly Word[], done: Done<Reply>, since: Ms): void {
    const take = (reply: Reply): void => {
      if (reply.kind === 'error' && isFailover(reply) && this.mayRetry(since))
        this.after(RETRY_MS, () => this.#persist(caller, words, done, since))
      else done(reply)
    }
    this.run(words, take, caller)
  }

  /** Runs a command that may block. Without room it runs in its other form, and finding nothing takes a while. */
  wait(wordsOf: (blocks: boolean) => readonly Word[], done: Done<Reply>): Cancel {
    const { forwarder, forwardedWaits: waits, self } = this.ports
    const argv = this.argvOf(wordsOf(true))
    const isForwarded = forwarder.leaderOf(argv) !== self
    if (isForwarded && waits.size >= FORWARDED_WAITS_MAX) {
      let cancel = this.run(wordsOf(false), reply => {
        cancel = this.after(reply.kind === 'null-array' ? POLL_MS : 0, () => done(reply))
      })
      return () => cancel()
    }
    if (isForwarded) waits.add(argv)
    return this.track(end => {
      const cancel = forwarder.atLeader(this.caller, argv, end)
      return () => {
        waits.delete(argv)
        cancel()
      }
    }, done)
  }

  after(delay: Ms, done: () => void): Cancel {
    return this.track<void>(end => {
      const timer = this.ports.clock.after(delay, end)
      return () => timer.cancel()
    }, done)
  }

  soon(done: () => void): void {
    this.ports.clock.soon(() => this.#guard(done, undefined))
  }

  /** @param begin must not call `end` at once. What it returns is called in any case, also after the end */
  track<T>(begin: (end: (value: T) => void) => Cancel, done: (value: T) => void): Cancel {
    const cancel = (): void => {
      if (this.#open.delete(cancel)) release()
    }
    const release = begin(value => {
      if (!this.#open.has(cancel)) return
      cancel()
      this.#guard(done, value)
    })
    this.#open.add(cancel)
    if (this.#isClosed) cancel()
    return cancel
  }

  #guard<T>(done: (value: T) => void, value: T): void {
    try {
      if (!this.#isClosed) done(value)
    } catch (error) {
      this.ports.faults.survive(error, 'a call on jobs')
      this.#onBug(internalError)
    }
  }

  close(): void {
    this.#isClosed = true
    for (const cancel of this.#open) cancel()
  }
}
