// The clients that have sent MONITOR. They are shown each command when this node runs it or hands it to its shard.

import type { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import type { Database } from '../../base/database.ts'
import type { CommandInfo } from '../../machine/command.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { Account } from '../acl/account.ts'
import type { User } from '../acl/user.ts'
import type { Session } from '../sessions/session.ts'
import type { Transaction } from '../transactions/transaction.ts'
import { lineStart, quoted, quotedWords } from './monitor-line.ts'

/** Each monitor gets a copy of every line. */
export const MONITORS_MAX = 16
/** The lines of one transaction are made in one go, which takes a few ms for so many characters. */
const TRANSACTION_CHARACTERS_MAX = 256 * 1024

/** Stands in place of a client. */
const SCRIPT = { address: 'lua' }

export type MonitorsPorts = {
  readonly clock: Pick<Clock, 'now'>
  /** Whether `account` may run the command `args`. */
  allows(account: Account, args: readonly string[]): boolean
  /** Closes a session after the replies that it has got. */
  kill(session: Session, reason: string): void
  /** Lets the doors write soon. */
  flush(): void
}

export class Monitors {
  /** Ask it before `show`, so that a command costs nothing more without monitors. */
  isWatched = false
  readonly #ports: MonitorsPorts
  /** With the user whose right was checked last. */
  readonly #sessions = new Map<Session, User | null>()

  constructor(ports: MonitorsPorts) {
    this.#ports = ports
  }

  /** @returns false: there are too many */
  add(session: Session): boolean {
    if (this.#sessions.size >= MONITORS_MAX) return false
    this.#sessions.set(session, session.account.user)
    session.isMonitor = true
    this.isWatched = true
    return true
  }

  remove(session: Session): void {
    this.#sessions.delete(session)
    session.isMonitor = false
    this.isWatched = this.#sessions.size > 0
  }

  /** Closes the monitors whose user has lost the right, or that have logged in as another user without it. */
  closeRevoked(): void {
    for (const [session, judged] of this.#sessions) {
      const { account } = session
      if (account.user === judged) continue
      if (this.#ports.allows(account, ['MONITOR'])) this.#sessions.set(session, account.user)
      else {
        this.remove(session)
        this.#ports.kill(session, 'its user lost the permission to monitor')
      }
    }
  }

  /** Shows a command of `client`. As in Redis, commands of operators are not shown. */
  show(client: Session, command: CommandInfo, argv: Argv): void {
    // SELECT is shown with the database that it has selected.
    const { database } = command.name === 'select' ? client : argv
    if (isShown(command)) this.#send(client, database, quotedWords(command, argv))
  }

  /** Shows a command that a script has called. */
  showOfScript(command: CommandInfo, argv: Argv): void {
    this.#send(SCRIPT, argv.database, quotedWords(command, argv))
  }

  /** Shows the commands that EXEC runs. */
  showQueued(client: Session, transaction: Transaction): void {
    let room = TRANSACTION_CHARACTERS_MAX
    let left = transaction.steps.length
    transaction.forAll((command, argv) => {
      left -= 1
      if (!isShown(command)) return true
      room -= this.#send(client, argv.database, quotedWords(command, argv))
      return room > 0
    })
    if (room <= 0 && left > 0)
      this.#send(client, client.database, quoted(`... (${left} more commands)`))
  }

  /** @returns the characters of the line */
  #send(client: Pick<Session, 'address'>, database: Database, words: string): number {
    const text = lineStart(this.#ports.clock.now(), database, client.address) + words
    const line: Reply = { kind: 'simple', text }
    this.closeRevoked()
    for (const session of this.#sessions.keys())
      if (session.closing === null) session.withClient(door => door.push?.(line))
    this.#ports.flush()
    return text.length
  }
}

function isShown({ flags }: CommandInfo): boolean {
  return !flags.includes('admin')
}
