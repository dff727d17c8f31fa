// The users that this node knows, from the meta shard's replica here.
//
// Sessions of one user share accounts. A change replaces what an account holds, so it counts for all of its sessions at
// once, and a command of an unrestricted user costs one test of a flag.
//
// A node that was cut off goes on with the users that it knows. So it may let somebody in whose password was removed
// meanwhile. When changes come late, each login is judged anew. Otherwise logins stay, as in Redis.

import type { Logger } from '../../base/log.ts'
import { isLocalClient } from '../../base/loopback.ts'
import { producerOwner } from '../../base/producer-mark.ts'
import type { Sha256 } from '../../base/sha256.ts'
import { isError } from '../../machine/command.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import type { UserRow, UserTable } from '../../topology/user-table.ts'
import type { UserStore } from '../ports.ts'
import { loadingUsers, noLogin } from '../refusals.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import { Account } from './account.ts'
import type { AclCommands } from './acl-commands.ts'
import { Usage } from './usage.ts'
import { CERTIFICATE, defaultUser, NO_PASSWORD, newUser, type User } from './user.ts'
import { userOf } from './user-text.ts'

export const DEFAULT_USER = 'default'
/** No user has a space in its name. */
const NODE_USER = 'slotcast node'

export type UsersPorts = {
  readonly store: UserStore
  readonly commands: AclCommands
  readonly sha256: Sha256
  readonly logger: Logger
  readonly settings: Pick<RuntimeSettings, 'protectedMode' | 'onChange'>
  /** Null: the node serves; otherwise why not. */
  readonly health: () => string | null
}

type Known = {
  readonly row: UserRow
  readonly user: User
  /** By proof: one for each way in which somebody has logged in. */
  readonly accounts: Map<string, Account>
  readonly usage: Usage
  /** The prefix of the ids of the user's producers. */
  readonly owner: string
}

/** A login as one node tells another of it. */
export type Login = {
  readonly name: string
  /** See `Account.proof`. */
  readonly proof: string
  /** The version of the users against which the first node has checked the login. */
  readonly version: number
}

/** A user with what its clients use. */
export type UserUsage = { readonly user: User; readonly usage: Usage }

const NONE: ReadonlySet<Account> = new Set()
/** The default user as long as nobody has changed it. */
const DEFAULT_ROW: UserRow = { name: DEFAULT_USER, rules: '', since: 0 }

export class Users {
  readonly #ports: UsersPorts
  /** The account of all sessions that have not logged in. It is the default user while that needs no password. */
  readonly anybody = new Account(NO_PASSWORD)
  /** Like `anybody`, for clients on other machines, whom protected mode shuts out. */
  readonly #strangers = new Account(NO_PASSWORD)
  /** The account of the commands that nodes send on their own. No client can log in to it. */
  readonly node = new Account(NO_PASSWORD)
  #byName: ReadonlyMap<string, Known> = new Map()
  /** The table that `refresh` has taken; null: this node does not know which users there are. */
  #table: UserTable | null = null
  /** Users that are on, by the hash of a password; null: two have the same. Made when a token comes. */
  #byHash: Map<string, Known | null> | null = null

  constructor(ports: UsersPorts) {
    this.#ports = ports
    this.node.become(defaultUser(NODE_USER))
    this.refresh()
    ports.settings.onChange(() => this.#protect())
  }

  /** This node does not know which users there are, so it lets nobody in. */
  get isLoading(): boolean {
    return this.#table === null
  }

  /** What clients get that have not logged in. */
  get refusal(): ErrorReply {
    return this.isLoading ? loadingUsers(this.#ports.health()) : noLogin
  }

  /** The version of the users that this node goes by. */
  get version(): number {
    return this.#table?.version ?? 0
  }

  /** Protected mode, as in Redis: the default user needs no password, so only clients on this machine are served. */
  get isProtected(): boolean {
    return this.anybody.user !== null && this.#ports.settings.protectedMode
  }

  /** The clients that are served without a password. */
  get openTo(): 'nobody' | 'this-machine' | 'everybody' {
    if (this.anybody.user === null) return 'nobody'
    return this.isProtected ? 'this-machine' : 'everybody'
  }

  /** Whether protected mode shuts out the client at `address`, which is `host:port`. */
  isClosedTo(address: string): boolean {
    return this.isProtected && !isLocalClient(address)
  }

  /** What the clients of each user use. */
  get usages(): readonly UserUsage[] {
    return [...this.#byName.values()]
  }

  /** By name. */
  get all(): readonly User[] {
    const users = [...this.#byName.values()].map(({ user }) => user)
    return users.sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  find(name: string): User | null {
    return this.#byName.get(name)?.user ?? null
  }

  /** Whether `account` is that of clients that have not logged in. */
  isNobody(account: Account): boolean {
    return account === this.anybody || account === this.#strangers
  }

  /**
   * The account of a new connection.
   *
   * @param address         of the client: `host:port`
   * @param certificateUser the user that its TLS certificate names, if any
   */
  accountOf(address: string, certificateUser: string | null = null): Account {
    const isLocal = isLocalClient(address)
    const nobody = isLocal ? this.anybody : this.#strangers
    if (this.isLoading || (this.isProtected && !isLocal)) return nobody
    const named = certificateUser === null ? undefined : this.#byName.get(certificateUser)
    if (named?.user.isOn === true) return accountIn(named, CERTIFICATE)
    const open = this.#byName.get(DEFAULT_USER)
    // A password that the default user gets later does not end this session, as in Redis.
    return open === undefined || this.anybody.user === null ? nobody : accountIn(open, NO_PASSWORD)
  }

  /** The account with this name and password, or null. It takes as long whether the user exists or not. */
  withPassword(name: string, password: Uint8Array): Account | null {
    const known = this.#byName.get(name)
    const user = known?.user.isOn === true ? known.user : NOBODY
    const proof = user.proofOf(password, this.#ports.sha256)
    return known === undefined || proof === null ? null : accountIn(known, proof)
  }

  /** The account of the only user that has `token` as a password, or null. */
  withToken(token: Uint8Array): Account | null {
    const hash = this.#ports.sha256(token)
    this.#byHash ??= this.#index()
    const known = this.#byHash.get(hash) ?? null
    return known === null ? null : accountIn(known, hash)
  }

  /**
   * The account of a client that has logged in on another node. If that node has older users, the login is judged anew.
   *
   * @param login its version is not above that of this node
   * @returns null: the user is off or was removed, or the login does not hold any more
   */
  withLogin({ name, proof, version }: Login): Account | null {
    if (name === NODE_USER) return this.node
    const known = this.#byName.get(name)
    if (known === undefined || !known.user.isOn) return null
    const isSame = name === DEFAULT_USER || known.row.since <= version
    const holds = version === this.version || (isSame && known.user.admits(proof))
    return holds ? accountIn(known, proof) : null
  }

  /** Takes what is new in the store. @returns the accounts that changed */
  refresh(): ReadonlySet<Account> {
    const { store } = this.#ports
    const table = store.isKnown() ? store.table() : null
    if (table === this.#table) return NONE
    this.#table = table
    this.#byHash = null
    const changed = new Set([this.anybody, this.#strangers])
    if (table !== null) this.#take(table, store.takeLate(), changed)
    // Without a table nobody is let in. Clients that are in already stay.
    const open = table === null ? null : this.find(DEFAULT_USER)
    this.anybody.become(open?.isOn === true && open.isOpen ? open : null)
    this.#protect()
    return changed
  }

  #protect(): void {
    this.#strangers.become(this.isProtected ? null : this.anybody.user)
  }

  /** @param isLate some changes took effect elsewhere a while ago */
  #take(table: UserTable, isLate: boolean, changed: Set<Account>): void {
    const before = this.#byName
    const byName = new Map<string, Known>()
    const more = table.rows.has(DEFAULT_USER) ? [] : [DEFAULT_ROW]
    for (const row of [...more, ...table.rows.values()]) {
      const known = before.get(row.name)
      const isSame = row.name === DEFAULT_USER || known?.row.since === row.since
      if (known !== undefined && isSame && known.row.rules === row.rules) {
        byName.set(row.name, known)
        continue
      }
      const user = this.#read(row)
      const accounts = (isSame ? known?.accounts : undefined) ?? new Map<string, Account>()
      for (const account of [...accounts.values()]) {
        changed.add(account)
        if (!isLate || user.admits(account.proof)) account.become(user)
        else endIn(accounts, account)
      }
      const usage = (isSame ? known?.usage : undefined) ?? new Usage()
      byName.set(row.name, { row, user, accounts, usage, owner: this.#ownerOf(row.name) })
    }
    for (const [name, { accounts }] of before) {
      if (byName.get(name)?.accounts === accounts) continue
      for (const account of [...accounts.values()]) {
        changed.add(account)
        endIn(accounts, account)
      }
    }
    this.#byName = byName
  }

  /** Equal on all nodes, because a client may repeat a command at another one. */
  #ownerOf(name: string): string {
    if (name === DEFAULT_USER) return ''
    return producerOwner(this.#ports.sha256(Buffer.from(name, 'latin1')))
  }

  /** A user whose rules this build cannot read gets no rights. */
  #read(row: UserRow): User {
    if (row === DEFAULT_ROW) return defaultUser()
    const { name, rules } = row
    const user: User | ErrorReply = userOf(name, rules, this.#ports.commands)
    if (!isError(user)) return user
    this.#ports.logger.error(
      { user: name },
      'the rules of a user cannot be read, so the user is disabled',
    )
    return newUser(name)
  }

  #index(): Map<string, Known | null> {
    const byHash = new Map<string, Known | null>()
    for (const known of this.#byName.values())
      for (const hash of known.user.isOn ? known.user.passwordHashes : [])
        byHash.set(hash, byHash.has(hash) ? null : known)
    return byHash
  }
}

/** The account of those who log in to a user with `proof`. */
function accountIn({ user, accounts, usage, owner }: Known, proof: string): Account {
  let account = accounts.get(proof)
  if (account === undefined) {
    account = new Account(proof, usage, owner)
    account.become(user)
    accounts.set(proof, account)
  }
  return account
}

function endIn(accounts: Map<string, Account>, account: Account): void {
  accounts.delete(account.proof)
  account.end()
}

/** Stands for users that do not exist or are off, so that a login takes as long. It accepts nothing. */
const NOBODY = newUser('')
