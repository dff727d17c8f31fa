// What a change of users means for clients that are connected, as in Redis.
//
//   the user was removed        the connection is closed. Also if this node learns late that the login does not hold
//   a subscription is lost      the connection is closed
//   a waiting command is lost   it ends with NOPERM
//
// Everything else is asked at the next command.

import { Argv } from '../../base/argv.ts'
import type { Command, CommandIndex } from '../dispatch/command-index.ts'
import type { Session } from '../sessions/session.ts'
import type { Account } from './account.ts'
import { mayListen } from './denial.ts'
import type { Rights } from './rights.ts'

export type AclRevokerPorts = {
  readonly sessions: ReadonlyMap<number, Session>
  readonly index: CommandIndex
  readonly rights: Rights
  /** Closes a session after the replies that it has got. */
  kill(session: Session, reason: string): void
}

export class AclRevoker {
  readonly #ports: AclRevokerPorts
  #changed = new Set<Account>()
  /** Sessions whose commands began to wait after a change that could not judge them yet. */
  #late: Session[] = []

  constructor(ports: AclRevokerPorts) {
    this.#ports = ports
  }

  /** Sessions of these accounts are judged at the end of the turn, after the reply to the change. */
  changed(accounts: ReadonlySet<Account>): void {
    for (const account of accounts) this.#changed.add(account)
  }

  #judgeAll(): void {
    const accounts = this.#changed
    this.#changed = new Set()
    for (const session of [...this.#ports.sessions.values()]) {
      const { account } = session
      if (!accounts.has(account) || account.isUnrestricted) continue
      if (account.isRemoved) this.#ports.kill(session, 'its user or password was removed')
      else if (hasLostChannel(session)) {
        this.#ports.kill(session, 'its user lost access to these channels')
      } else {
        this.#judgeWaits(session)
        // Commands that are in the log now may begin to wait later.
        session.isJudgedLate = session.unanswered > 0
      }
    }
  }

  /** A command of `session` begins to wait after a change of its rights. */
  waitsLate(session: Session): void {
    this.#late.push(session)
  }

  /** The end of a turn. @returns whether users have changed */
  flush(): boolean {
    const isChanged = this.#changed.size > 0
    if (isChanged) this.#judgeAll()
    if (this.#late.length > 0) this.#judgeLate()
    return isChanged
  }

  #judgeLate(): void {
    const late = this.#late
    this.#late = []
    for (const session of late) {
      if (session.closed) continue
      this.#judgeWaits(session)
      session.isJudgedLate = session.unanswered > session.blocked.size
    }
  }

  #judgeWaits(session: Session): void {
    for (const [position, ender] of session.waits.entries()) {
      const waiting = ender?.waitOf?.(session, position) ?? null
      const spec = session.waiting.get(position)
      if (ender === null || waiting === null || spec === undefined) continue
      const command = this.#ports.index.of(spec)
      const argv = waiting.argv ?? readOf(command, waiting.keys)
      const refusal = this.#ports.rights.refuse(session, command, argv)
      if (refusal === null) continue
      session.unblockErrors.set(position, refusal)
      ender.unblock(session, position)
    }
  }
}

/** The only read that waits is XREAD. */
function readOf({ spec }: Command, keys: readonly string[]): Argv {
  const args = keys.map(key => Buffer.from(key, 'latin1'))
  return Argv.from([spec.name, 'STREAMS', ...args, ...keys.map(() => '$')])
}

function hasLostChannel({ subscriptions, account }: Session): boolean {
  const { user } = account
  if (subscriptions === null || subscriptions.total === 0) return false
  if (user === null) return true
  const { channels, shardChannels, patterns } = subscriptions
  for (const { name } of channels) if (!mayListen(user, name, false)) return true
  for (const { name } of shardChannels) if (!mayListen(user, name, false)) return true
  for (const { name } of patterns) if (!mayListen(user, name, true)) return true
  return false
}
