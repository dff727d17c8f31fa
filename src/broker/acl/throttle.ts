// Refuses what exceeds the quotas of a user, and reads no more from the client for a while.
//
// Without that pause, a flood of refused commands would take as much of the node as one that is served.

import type { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import { limits } from '../../base/limits.ts'
import type { Metrics } from '../../base/metrics.ts'
import type { Ms } from '../../base/types.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'
import type { Session } from '../sessions/session.ts'
import type { Account } from './account.ts'
import { NO_QUOTAS, QUOTA_NAMES, QUOTA_UNITS, type QuotaName } from './quotas.ts'
import type { Usage } from './usage.ts'
import { NO_PASSWORD } from './user.ts'
import type { Users, UserUsage } from './users.ts'

/** The shortest time after which a client is told to try again. It bounds how often it is refused. */
const RETRY_MS_MIN: Ms = 100
/** A client is not kept waiting for longer, even if it has to wait longer before it is served. */
const PAUSE_MS_MAX: Ms = 1_000
/** How often the memory of users with such a quota is measured. */
const MEASURE_MS: Ms = 100
/** Messages have no sender to refuse. Above this multiple of the quota, the client with the most is cut off. */
const CUT_FACTOR = 2
/** After this time above the quota the client with the most is cut off, lest it stop the others by not reading. */
const OVER_MS_MAX: Ms = 10_000
/** The buffer in which a command has arrived is at most so many times its size. */
const INPUT_FACTOR = 4
/** So many commands of a connection, or after its logout, may log in, whatever others do that need no password. */
const LOGIN_COMMANDS = 4
const TOO_MANY = 'its user has too many connections'
/** Users with a metric of their own: those with the most refusals. */
const SHOWN_USERS_MAX = 100

export type ThrottlePorts = {
  readonly clock: Clock
  readonly metrics: Metrics
  readonly users: Users
  readonly sessions: ReadonlyMap<number, Session>
  /** The session takes no other command for so long. */
  pause(session: Session, ms: Ms): void
  /** Ends a session at once. */
  cut(session: Session, reason: string): void
}

export class Throttle {
  readonly #ports: ThrottlePorts
  /** By quota. Users that were removed count, too. */
  readonly #refused: Record<QuotaName, number> = { ...NO_QUOTAS }
  #isMeasuring = false

  constructor(ports: ThrottlePorts) {
    this.#ports = ports
    const { metrics, users } = ports
    metrics.gauge({
      name: 'quota_refused_total',
      help: 'Commands and connections that a quota refused, by quota',
      label: 'quota',
      read: () => new Map(Object.entries(this.#refused)),
    })
    metrics.gauge({
      name: 'quota_user_refused_total',
      help: `The same by user, for the ${SHOWN_USERS_MAX} users with the most`,
      label: 'user',
      read: () => mostRefused(users),
    })
    this.usersChanged()
  }

  /** Measures memory from now on if a user has such a quota. Its clients may be silent, and only get messages. */
  usersChanged(): void {
    if (!this.#isMeasuring && this.#limited.length > 0) this.#measureSoon()
  }

  /** The users with a quota on memory. */
  get #limited(): readonly UserUsage[] {
    return this.#ports.users.usages.filter(({ user }) => user.quotas.memory > 0)
  }

  /**
   * Counts a command, or refuses it.
   *
   * @param mayWait it may wait for other clients
   * @param givesUp it runs all the same, and only the next command has to wait
   * @param position its place in the session
   */
  refuse(
    session: Session,
    argv: Argv,
    mayWait: boolean,
    givesUp = false,
    position = -1,
  ): ErrorReply | null {
    const { user, usage } = session.account
    if (user === null) return null
    if (session.isSurplus) {
      if (isFull({ user, usage })) return this.#close(session, { user, usage })
      session.setSurplus(false)
    }
    let held = usage.memory
    if (user.quotas.memory > 0 && held > user.quotas.memory) {
      // A command that was measured while it arrived must not be refused for its own bytes, on every attempt.
      const input = Math.min(session.inputBytes, INPUT_FACTOR * (argv.end - argv.start))
      held += bytesOf(session) - session.measuredBytes - session.chargeAt(position) - input
      if (held <= user.quotas.memory) usage.overSince = null
    }
    const name = usage.exceeded(user.quotas, mayWait, this.#ports.clock.monotonic(), held)
    if (name !== null && !givesUp) return this.#pause(session, { user, usage }, name)
    if (name !== null && session.ordered) this.#ports.pause(session, RETRY_MS_MIN)
    usage.take(user.quotas, argv.end - argv.start)
    return null
  }

  /** The refusal of a command that was counted, then held, and may wait for others now, or null. */
  refuseWait(session: Session): ErrorReply | null {
    const { user, usage } = session.account
    if (user === null || !usage.hasAllWaits(user.quotas)) return null
    return this.#pause(session, { user, usage }, 'waits')
  }

  /** Counts a command of `bytes` that a server answers without a session, or refuses it. */
  refuseRequest({ user, usage }: Account, bytes: number): ErrorReply | null {
    if (user === null) return null
    const name = usage.exceeded(user.quotas, false, this.#ports.clock.monotonic())
    if (name !== null) return this.#refusal({ user, usage }, name)
    usage.take(user.quotas, bytes)
    return null
  }

  /** Whether a client that has not logged in may do so, although others without a login have used up the quotas. */
  mayLogIn({ account, commandCount, commandsBefore }: Session): boolean {
    return account.proof === NO_PASSWORD && commandCount - commandsBefore <= LOGIN_COMMANDS
  }

  #pause(session: Session, used: UserUsage, name: QuotaName): ErrorReply {
    const refusal = this.#refusal(used, name)
    if (session.ordered) this.#ports.pause(session, Math.min(refusal.retryMs ?? 0, PAUSE_MS_MAX))
    return refusal
  }

  #close(session: Session, used: UserUsage): ErrorReply {
    session.closing = TOO_MANY
    return this.#refusal(used, 'connections')
  }

  /** `session` acts for `account` from now on, unless its user has too many connections. Then it is closed. */
  enter(session: Session, account: Account): ErrorReply | null {
    const { user, usage } = account
    const isNew = usage !== session.account.usage || session.isSurplus
    if (user !== null && isNew && session.options.server === 'resp' && isFull({ user, usage }))
      return this.#close(session, { user, usage })
    session.become(account)
    return null
  }

  /**
   * `session` has a user without a login. If that user has too many connections, this one may still log in as another
   * one. Any other command closes it.
   */
  connected(session: Session): void {
    const { user, usage } = session.account
    if (user === null || session.options.server !== 'resp') return
    session.setSurplus(true)
    if (!isFull({ user, usage })) session.setSurplus(false)
  }

  #refusal({ user, usage }: UserUsage, name: QuotaName): ErrorReply {
    this.#count(usage, name)
    const recovery = usage.recovery(user.quotas, name, this.#ports.clock.monotonic())
    const retryMs = Math.max(RETRY_MS_MIN, Math.ceil(recovery))
    const quota = `${user.quotas[name]} ${QUOTA_UNITS[name]}`
    const reply = fail(
      `TRYAGAIN the quota of user '${shown(user.name)}' on this node is ${quota}, try again in ${retryMs} ms`,
    )
    return { ...reply, retryMs }
  }

  #count(usage: Usage, name: QuotaName): void {
    usage.refused[name] += 1
    this.#refused[name] += 1
  }

  #measureSoon(): void {
    this.#isMeasuring = true
    this.#ports.clock.after(MEASURE_MS, () => {
      this.#isMeasuring = false
      this.measure()
      for (const one of this.#limited) this.#cutLargest(one)
      this.usersChanged()
    })
  }

  /** Finds out how much memory the clients of each user take. */
  measure(): void {
    const { users, sessions } = this.#ports
    for (const { usage } of users.usages) usage.memory = 0
    for (const { account } of sessions.values()) account.usage.memory = 0
    for (const session of sessions.values()) {
      session.measuredBytes = bytesOf(session)
      session.account.usage.memory += session.measuredBytes
    }
  }

  /** Commands that run do not count: a cut would free nothing sooner, and would hide their outcome from the client. */
  #cutLargest({ user, usage }: UserUsage): void {
    const { memory } = usage
    const most = user.quotas.memory
    const sessions = memory > most ? [...this.#ports.sessions.values()] : []
    const own = sessions.filter(session => session.account.usage === usage)
    const stuck = own.reduce((sum, session) => sum + stuckBytesOf(session), 0)
    const now = this.#ports.clock.monotonic()
    usage.overSince = stuck > most ? (usage.overSince ?? now) : null
    if (usage.overSince === null) return
    // One command of any size may be on its way in, for a while.
    const sender = now - usage.overSince < OVER_MS_MAX ? largestBy(own, arrivingBytesOf) : null
    const spared = sender === null ? 0 : arrivingBytesOf(sender)
    if (sender !== null && stuck - spared <= most * CUT_FACTOR) return
    const largest = largestBy(own, each => stuckBytesOf(each) - (each === sender ? spared : 0))
    if (largest === null) return
    this.#count(usage, 'memory')
    this.#ports.cut(largest, `its user has ${memory} bytes in queues, its quota is ${most}`)
  }
}

/** Whether the user may have no other connection. */
function isFull({ user, usage }: UserUsage): boolean {
  const most = user.quotas.connections
  return most > 0 && usage.connections >= most
}

function bytesOf({ received, unread }: Session): number {
  return received.bytes + unread.bytes
}

function stuckBytesOf(session: Session): number {
  return bytesOf(session) - session.runningBytes
}

/** The input behind a command that waits for other clients piles up, so it is not on its way. */
function arrivingBytesOf(session: Session): number {
  return session.waitsForOthers ? 0 : Math.min(session.inputBytes, limits.commandBytesMax)
}

function largestBy(
  sessions: readonly Session[],
  sizeOf: (session: Session) => number,
): Session | null {
  let largest: Session | null = null
  for (const session of sessions)
    if (largest === null || sizeOf(session) > sizeOf(largest)) largest = session
  return largest
}

function mostRefused(users: Users): ReadonlyMap<string, number> {
  const counts = users.usages.map(({ user, usage }) => {
    const refused = QUOTA_NAMES.reduce((total, name) => total + usage.refused[name], 0)
    return [shown(user.name), refused] as const
  })
  const refusedOnce = counts.filter(([, refused]) => refused > 0)
  return new Map(refusedOnce.sort((a, b) => b[1] - a[1]).slice(0, SHOWN_USERS_MAX))
}
