// Decides whether a command may run: by the quotas and rights of its user, the state of its session, commands in
// flight, memory, CLIENT PAUSE.
//
// Every command passes `admit` before it is routed, also when it was held and is tried again. The other checks need the
// shard or the kind of the command, and the dispatchers call them in the order of semantics.md 1.

import type { Argv } from '../../base/argv.ts'
import { FIRST_LEVEL, LEVELS, SCRIPTING_LEVEL } from '../../base/level.ts'
import { inMiB } from '../../base/readable.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import type { CommandSpec } from '../../machine/command.ts'
import { outOfMemory } from '../../machine/replies/refusals.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { isEval } from '../../machine/scripts/commands/scripts.ts'
import { notUpgraded } from '../../machine/stream/commands/delivery-options.ts'
import type { Rights } from '../acl/rights.ts'
import type { Throttle } from '../acl/throttle.ts'
import { GARBAGE_SHARE_MAX, usedBytes } from '../memory/memory-limit.ts'
import { oomBecause } from '../memory/oom-replies.ts'
import type { BrokerPorts } from '../ports.ts'
import * as refusals from '../refusals.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import type { Scripts } from '../scripts/scripts.ts'
import type { Session } from '../sessions/session.ts'
import { type Command, mayWait } from './command-index.ts'
import type { Pause } from './pause.ts'
import type { Request } from './request.ts'

/** Up to this many added bytes in flight, the memory in use is not measured. */
const UNCHECKED_BYTES = 1024 * 1024
const COLLECT_EVERY_MS: Ms = 10_000

export class Gate {
  readonly #ports: BrokerPorts
  readonly rights: Rights
  readonly throttle: Throttle
  readonly #pause: Pause
  readonly #settings: RuntimeSettings
  readonly #scripts: Pick<Scripts, 'onlyReads'>
  /** Bytes that unanswered commands add. */
  readonly adding = { bytes: 0 }
  #collectNotBefore: Ms = 0
  /** Commands of all sessions that have no reply yet. */
  inFlight = 0

  constructor(
    ports: BrokerPorts,
    rights: Rights,
    throttle: Throttle,
    pause: Pause,
    settings: RuntimeSettings,
    scripts: Pick<Scripts, 'onlyReads'>,
  ) {
    this.#scripts = scripts
    this.#ports = ports
    this.rights = rights
    this.throttle = throttle
    this.#settings = settings
    this.#pause = pause
  }

  /**
   * The refusal if the user of this client exceeds a quota, has not logged in or lacks a right, or null. Nothing is
   * routed or revealed before.
   */
  admit(request: Request): ErrorReply | null {
    const { session, command, argv } = request
    const { account } = session
    if (account.hasQuotas) {
      const refusal = this.#exceeds(request)
      if (refusal !== null) return refusal
    }
    return account.isUnrestricted ? null : this.rights.refuse(session, command, argv)
  }

  /** The refusal if the command exceeds a quota, or null. Each command is counted once. */
  #exceeds(request: Request): ErrorReply | null {
    const { session, command, argv } = request
    const isQueued = session.transaction !== null
    // The commands that EXEC runs were counted when they were queued.
    if (isQueued && command.nodeCommand?.shardWork === 'exec') return null
    if (command.needsNoLogin && this.throttle.mayLogIn(session)) return null
    const isWait = !isQueued && mayWait(command, argv)
    // Others may have begun to wait while it was held.
    if (request.isCounted) return isWait ? this.throttle.refuseWait(session) : null
    const refusal = this.throttle.refuse(session, argv, isWait, command.givesUp, request.position)
    request.isCounted = refusal === null
    return refusal
  }

  /** The refusal if the state of the session does not allow the command, or null. */
  barred({ session, command }: Request): ErrorReply | null {
    if (session.isMonitor && usesKeyspace(command)) return refusals.monitoring
    // A RESP2 client with subscriptions cannot tell replies from messages.
    const isBarred =
      session.subscribed && session.protocol === 2 && command.nodeCommand?.whileSubscribed !== true
    return isBarred ? refusals.subscribed(command.spec.name) : null
  }

  /** The refusal if a node of the cluster may not know the command, or null. */
  tooNew({ command: { spec }, argv }: Request): ErrorReply | null {
    if (spec.level === undefined && argv.database === 0) return null
    const { level } = this.#ports.directory.map()
    if (level >= LEVELS.max) return null
    const needed = argv.database === 0 ? FIRST_LEVEL : SCRIPTING_LEVEL
    return Math.max(needed, spec.level?.(argv) ?? needed) > level ? notUpgraded : null
  }

  /** The error if the command needs more than one database and this is a cluster, or null. */
  needsDatabases({ command: { spec }, argv }: Request): ErrorReply | null {
    return spec.withSlots !== undefined && this.#ports.options.mode === 'cluster'
      ? spec.withSlots(argv)
      : null
  }

  /** See `CommandFunctions.prepared`. @returns `argv` itself if nothing changes */
  prepared(spec: CommandSpec, parsed: unknown, argv: Argv): Argv | ErrorReply {
    const { calendar, clock } = this.#ports
    if (spec.prepared === undefined || calendar === undefined) return argv
    return spec.prepared(parsed, argv, calendar, clock) ?? argv
  }

  /** The refusal if too many commands are in flight on this node, or null. */
  overload(request: Request): ErrorReply | null {
    const isFull = this.inFlight > this.#ports.options.nodeInFlightMax && !request.isRetry
    return isFull ? refusals.overloaded : null
  }

  /**
   * The refusal if memory is full and the command adds data, or null.
   *
   * @param shard the shard that it would add to; null: not known yet, or none
   */
  memory(grows: boolean, shard: ShardId | null): ErrorReply | null {
    if (!grows || !this.#ports.memoryFull(shard)) return null
    return this.#ports.oomReplies?.refusal(shard) ?? outOfMemory
  }

  /** Like `memory`, between MULTI and EXEC. A large transaction takes memory itself, whatever its commands do. */
  queuing(
    { command, argv }: Request,
    { memoryBytes }: { readonly memoryBytes: number },
  ): ErrorReply | null {
    const bytes = memoryBytes + argv.end - argv.start
    return this.memory(
      command.grows ||
        (this.#ports.memoryFull(null) && bytes > UNCHECKED_BYTES && !this.hasRoom(bytes)),
      null,
    )
  }

  /**
   * Checks a command that adds much more memory than it has bytes: a copy or a transaction. Gigabytes of them could be
   * in flight before the memory in use is measured again.
   *
   * @returns why the command at `position` may not add `bytes`, or null
   */
  adds(session: Session, position: number, bytes: number): ErrorReply | null {
    if (!this.hasRoom(bytes)) {
      this.#collect()
      return oomBecause(
        `It may add ${inMiB(bytes, Math.ceil)}, which would take n${this.#ports.self} beyond its data limit (maxmemory) of ${inMiB(this.#settings.memoryBytesMax)}.`,
      )
    }
    if (bytes > 0) session.adds(position, bytes)
    return null
  }

  /** Part of the memory in use may be garbage. Collects it, so that a retry can succeed. */
  #collect(): void {
    const now = this.#ports.clock.monotonic()
    if (now < this.#collectNotBefore) return
    this.#collectNotBefore = now + COLLECT_EVERY_MS
    this.#ports.process.collectSoon(() => {})
  }

  /** Whether there is memory for `bytes` more, beside what unanswered commands add. */
  hasRoom(bytes: number): boolean {
    const { memoryBytesMax } = this.#settings
    const more = this.adding.bytes + bytes
    if (memoryBytesMax === 0 || more <= UNCHECKED_BYTES) return true
    return usedBytes(this.#ports.process) + more <= memoryBytesMax * (1 + GARBAGE_SHARE_MAX)
  }

  /** CLIENT PAUSE: holds the request until the pause ends, if the pause concerns it. @returns whether it does */
  isPaused(request: Request): boolean {
    const { scope } = this.#pause
    if (scope === 'none' || (scope === 'write' && !this.#isWrite(request))) return false
    // It came before the pause, like a command in flight.
    if (request.isSetAside) return false
    request.hold()
    this.#pause.add(request.session)
    return true
  }

  #isWrite({ command: { spec, nodeCommand }, session: { transaction }, argv }: Request): boolean {
    if (nodeCommand?.shardWork !== 'exec')
      return this.#changes(spec, argv) || spec.publishes === true
    if (transaction?.hasScripts !== true) return transaction?.writes === true
    let changes = false
    transaction.forShard((each, words) => {
      changes = this.#changes(each, words)
      return !changes
    })
    return changes
  }

  #changes(spec: CommandSpec, argv: Argv): boolean {
    return isEval(spec) ? !this.#scripts.onlyReads(spec, argv) : spec.apply !== undefined
  }
}

/** Whether a monitor may not send the command: its reply would come between the lines of MONITOR, in no order. */
function usesKeyspace({ writes, spec }: Command): boolean {
  return writes || spec.flags.includes('readonly') || spec.publishes === true
}
