// The logins of the Sentinel port.
//
// The cluster's users may use it with their rights, because many clients send one login to Sentinels and data nodes.
// The port can also have a password of its own, or need none. Neither gives any access to the other ports.

import { assert } from '../../base/assert.ts'
import type { Sha256 } from '../../base/sha256.ts'
import { isError } from '../../machine/command.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { Account } from '../acl/account.ts'
import type { AclCommands } from '../acl/acl-commands.ts'
import { applied } from '../acl/draft.ts'
import { type Credentials, type Logins, wrongPassword } from '../acl/logins.ts'
import { defaultUser, NO_PASSWORD } from '../acl/user.ts'
import { DEFAULT_USER, type Users } from '../acl/users.ts'
import type { SentinelAccess } from '../ports.ts'
import type { SessionOptions } from '../sessions/session-options.ts'

/** Clients without any login may find the leader, but neither move it nor see or disturb other clients. */
const OPEN_RULES = ['-sentinel|failover', '-client|kill', '-client|list']

type Parts = {
  readonly users: Users
  readonly logins: Logins
  readonly aclCommands: AclCommands
  readonly ports: { readonly sha256: Sha256 }
}

export class SentinelLogin {
  readonly #users: Users
  readonly #logins: Logins
  readonly #sha256: Sha256
  readonly hasPassword: boolean
  /** Of those who have shown the port's password, or need none. */
  readonly #own = new Account(NO_PASSWORD)
  /** Of those who have not shown it yet. */
  readonly #nobody = new Account(NO_PASSWORD)

  constructor(
    { users, logins, aclCommands, ports: { sha256 } }: Parts,
    { password, isOpen }: SentinelAccess,
  ) {
    this.#users = users
    this.#logins = logins
    this.#sha256 = sha256
    this.hasPassword = password !== null
    if (password === null && !isOpen) return
    const rules = password === null ? OPEN_RULES : [`>${Buffer.from(password).toString('latin1')}`]
    const user = applied(defaultUser(), rules, { commands: aclCommands, sha256 })
    assert(!isError(user), () => 'the password of the Sentinel port is too long')
    this.#own.become(user)
  }

  /** The account of a new connection. */
  accountOf({ address, certificateUser }: SessionOptions): Account {
    // Only a certificate proves anything before the first command.
    const usual = this.#users.accountOf(address, certificateUser)
    if (usual.proof !== NO_PASSWORD) return usual
    if (this.hasPassword) return this.#nobody
    const needsOwn = usual.user === null && !this.#users.isClosedTo(address)
    return needsOwn && this.#own.user !== null ? this.#own : usual
  }

  /** As `Logins.find`. */
  find(credentials: Credentials): Account | ErrorReply {
    if (!this.hasPassword) return this.#logins.find(credentials)
    const isDefault = 'name' in credentials && credentials.name === DEFAULT_USER
    if (isDefault && this.#own.user?.proofOf(credentials.password, this.#sha256)) return this.#own
    const found = this.#logins.find(credentials)
    // A user with `nopass` accepts every password, which would make that of the port useless.
    return found instanceof Account && found.proof === NO_PASSWORD ? wrongPassword : found
  }
}
