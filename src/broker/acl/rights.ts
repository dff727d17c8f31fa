// Whether a client may run a command, for clients that may not run everything.

import type { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import type { Counter, Metrics } from '../../base/metrics.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { lostRights, notInsideMulti, protectedMode } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { Account } from './account.ts'
import type { AclCommand } from './acl-commands.ts'
import type { AclLog, AclLogEvent } from './acl-log.ts'
import { type AclDenial, aclDenial, denialReply } from './denial.ts'
import type { User } from './user.ts'
import type { Users } from './users.ts'

/** What is asked of a command (`Command` in command-index.ts). */
type Asked = {
  readonly needsNoLogin: boolean
  readonly noMulti: boolean
  readonly acl: AclCommand
}

export class Rights {
  readonly #users: Users
  readonly #log: AclLog
  readonly #clock: Pick<Clock, 'now'>
  readonly #describe: (session: Session) => string
  readonly #denied: Readonly<Record<AclLogEvent['reason'], Counter | null>>

  /** @param describe the line of CLIENT LIST */
  constructor(
    clock: Pick<Clock, 'now'>,
    metrics: Metrics,
    users: Users,
    log: AclLog,
    describe: (session: Session) => string,
  ) {
    this.#users = users
    this.#log = log
    this.#clock = clock
    this.#describe = describe
    this.#denied = {
      auth: null,
      command: metrics.counter('acl_denied_command_total', 'Commands that a user may not run'),
      key: metrics.counter('acl_denied_key_total', 'Commands with keys that a user may not use'),
      channel: metrics.counter(
        'acl_denied_channel_total',
        'Commands with channels that a user may not use',
      ),
    }
  }

  /** The refusal of a command that `session` sends, or null. The order is that of semantics.md 1. */
  refuse(session: Session, command: Asked, argv: Argv): ErrorReply | null {
    const { user } = session.account
    if (user === null && this.#users.isClosedTo(session.address)) return protectedMode
    if (user === null && !command.needsNoLogin) return this.#users.refusal
    if (command.noMulti && session.transaction !== null) return notInsideMulti
    const denial = user === null ? null : aclDenial(user, command.acl, argv)
    if (user === null || denial === null) return null
    const context = session.transaction === null ? 'toplevel' : 'multi'
    this.#note(denial, context, user, () => this.#describe(session))
    return denialReply(user, denial)
  }

  /**
   * The same for a command that was admitted when it was queued. The rights have changed since.
   *
   * @param isPart it shares the bound for the work with all others of its kind. `refuse` was just asked for EXEC
   */
  refuseQueued(session: Session, command: Asked, argv: Argv, isPart: boolean): ErrorReply | null {
    const { user } = session.account
    if (user === null) return this.#users.refusal
    const denial = aclDenial(user, command.acl, argv, isPart)
    if (denial === null) return null
    this.#note(denial, 'multi', user, () => this.#describe(session))
    return lostRights(denial.kind)
  }

  /** The same for a client without a session. */
  refuseAccount(
    account: Account,
    command: AclCommand,
    argv: Argv,
    client: string,
  ): ErrorReply | null {
    const { user } = account
    if (user === null) return this.#users.refusal
    const denial = aclDenial(user, command, argv)
    if (denial === null) return null
    this.#note(denial, 'toplevel', user, () => client)
    return denialReply(user, denial)
  }

  /** The same as a question: a no is neither counted nor noted. */
  allow({ user }: Account, command: AclCommand, argv: Argv): boolean {
    return user !== null && aclDenial(user, command, argv) === null
  }

  /** Notes the refusal of a command that a script has called. Replicas do not know its client. */
  noteOfScript(denial: AclDenial, name: string): void {
    this.#note(denial, 'lua', { name }, () => `user=${name} cmd=eval`)
  }

  #note(
    { kind, object }: AclDenial,
    context: AclLogEvent['context'],
    { name: username }: Pick<User, 'name'>,
    client: () => string,
  ): void {
    if (kind === 'effort') return
    this.#denied[kind]?.add()
    this.#log.add({ reason: kind, context, object, username }, this.#clock.now(), client)
  }
}
