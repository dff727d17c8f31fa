// Logins and rights, for doors whose clients log in with each request.

import { Argv } from '../../base/argv.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import type { CommandIndex } from '../dispatch/command-index.ts'
import { protectedMode } from '../refusals.ts'
import type { Account } from './account.ts'
import { READS, WRITES } from './acl-commands.ts'
import { type Credentials, type LoginSource, type Logins, wrongPassword } from './logins.ts'
import type { Rights } from './rights.ts'
import type { Throttle } from './throttle.ts'
import type { User } from './user.ts'
import { DEFAULT_USER, type Users } from './users.ts'

/** A client that logs in with a request. */
export type RequestLogin = LoginSource & {
  /** Null: it shows none. */
  readonly credentials: Credentials | null
  /** The user that its TLS certificate names, or null. */
  readonly certificateUser: string | null
}

type Args = readonly (string | Uint8Array)[]

export class RequestAuth {
  readonly #users: Users
  readonly #logins: Logins
  readonly #rights: Rights
  readonly #throttle: Throttle
  readonly #index: CommandIndex

  constructor(
    users: Users,
    logins: Logins,
    rights: Rights,
    throttle: Throttle,
    index: CommandIndex,
  ) {
    this.#users = users
    this.#logins = logins
    this.#rights = rights
    this.#throttle = throttle
    this.#index = index
  }

  /** The node does not know its users yet, and lets nobody in. */
  get isLoading(): boolean {
    return this.#users.isLoading
  }

  /** Null: the node does not know its users yet. */
  get defaultUser(): User | null {
    return this.isLoading ? null : this.#users.find(DEFAULT_USER)
  }

  /** The clients that are served without a password. */
  get openTo(): Users['openTo'] {
    return this.#users.openTo
  }

  /**
   * Finds the account of a client.
   *
   * A wrong login costs time. It is tried again then, because another node may have changed the password a moment ago.
   *
   * @param late gets what is found in the end, if it is not found at once
   * @returns the account or the refusal; null: `late` gets it
   */
  identify(
    visitor: RequestLogin,
    late: (found: Account | ErrorReply) => void,
  ): Account | ErrorReply | null {
    const { credentials, address, certificateUser } = visitor
    if (credentials === null) {
      const account = this.#users.accountOf(address, certificateUser)
      if (account.user !== null) return account
      return this.#users.isClosedTo(address) ? protectedMode : this.#users.refusal
    }
    if (this.#users.isClosedTo(address)) return protectedMode
    const found = this.#logins.find(credentials)
    if (found !== wrongPassword) return found
    this.#logins.delay(() => late(this.#logins.check(credentials, visitor)))
    return null
  }

  /** Counts the command `args` among those of the user. @returns why a quota does not allow it, or null */
  exceeds(account: Account, args: readonly string[]): ErrorReply | null {
    if (!account.hasQuotas) return null
    const argv = Argv.from(args)
    return this.#throttle.refuseRequest(account, argv.end - argv.start)
  }

  /** Why `account` may not run the command `args`, or null. For what a door answers without the broker. */
  refusal(account: Account, args: Args, client: string): ErrorReply | null {
    if (account.isUnrestricted) return null
    const argv = Argv.from(args)
    const command = this.#index.find(argv)
    return 'kind' in command
      ? command
      : this.#rights.refuseAccount(account, command.acl, argv, client)
  }

  /** Whether `account` may run the command `args`. Unlike `refusal`, a no is not noted in ACL LOG. */
  allows(account: Account, args: Args): boolean {
    const argv = Argv.from(args)
    const command = this.#index.find(argv)
    return !('kind' in command) && this.#rights.allow(account, command.acl, argv)
  }

  /** Whether `account` has key patterns, and none that lets it read all keys. */
  isConfined({ user }: Account): boolean {
    const all = user === null ? [] : [user.root, ...user.selectors].map(({ keys }) => keys)
    const patterns = all.flatMap(({ list }) => list)
    const readsAll =
      all.some(({ isAll }) => isAll) ||
      patterns.some(({ pattern, access }) => pattern.text === '*' && (access & READS) !== 0)
    return patterns.length > 0 && !readsAll
  }

  /** Whether `account` may run the command `args` with some key in place of the one that it writes. */
  allowsSomeKey({ user }: Account, args: Args): boolean {
    const argv = Argv.from(args)
    const command = this.#index.find(argv)
    if (user === null || 'kind' in command) return false
    return [user.root, ...user.selectors].some(
      ({ commands, keys }) =>
        commands.allow(command.acl, argv) &&
        (keys.isAll || keys.list.some(({ access }) => (access & WRITES) !== 0)),
    )
  }
}
