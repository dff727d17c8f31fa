// One client that has turned tracking on: its options, and what the node keeps for it.

import type { Argv } from '../../base/argv.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { Account } from '../acl/account.ts'
import type { User } from '../acl/user.ts'
import { ALL_KEYS, type KeyVisibility, visibilityIn } from '../queue-monitor/key-visibility.ts'
import { Invalidations, type Recipient } from './invalidations.ts'

/** Which keys a client is told about: those it reads, all or by choice, or those with its prefixes. */
export type TrackingMode = 'reads' | 'optin' | 'optout' | 'bcast'

export type TrackingOptions = {
  readonly mode: TrackingMode
  /** The id of the client that gets the messages; 0: this one. */
  readonly redirect: number
  /** NOLOOP: the client's own writes cause no message. */
  readonly skipsOwn: boolean
}

type TrackedSession = Recipient & { readonly account: Account; readonly transaction: object | null }

/** A read whose reply has not left yet (open-reads.ts). */
export interface TrackedRead {
  readonly tracker: Tracker
  readonly keys: ReadonlySet<string>
  /** The keys that have changed since the reply may have been made; null: none. */
  changed: Set<string> | null
  /** @param isFresh the reply was made just now from this node's state, so it has all changes so far */
  answered(reply: Reply, isFresh: boolean): void
  /** The reply has been given to the client's connection. */
  sent(): void
}

export class Tracker {
  readonly session: TrackedSession
  options: TrackingOptions
  /** Its keys in `TrackedKeys`. */
  readonly keys = new Set<string>()
  /** Its prefixes in `PrefixTable`. */
  readonly prefixes = new Set<string>()
  /** Its reads in `OpenReads`, by position. */
  readonly reads = new Map<number, TrackedRead>()
  readonly unsent = new Invalidations()
  /** CLIENT CACHING has made an exception of the next command or transaction. */
  isExcepted = false
  /** A message has found the client of `redirect` gone. */
  isRedirectBroken = false
  /** The keys that a broadcast may name. */
  visibility: KeyVisibility = ALL_KEYS
  /** Whose rights `visibility` shows; undefined: nobody was asked yet. */
  #user: User | null | undefined
  /** The last command was none of CLIENT. */
  #isExceptionUsed = false

  constructor(session: TrackedSession, options: TrackingOptions) {
    this.session = session
    this.options = options
  }

  get isBroadcast(): boolean {
    return this.options.mode === 'bcast'
  }

  /** Whether the client may cache what its current command reads. */
  get isCaching(): boolean {
    const { mode } = this.options
    if (mode === 'optin') return this.isExcepted
    return mode !== 'optout' || !this.isExcepted
  }

  /** The client has sent another command. A held one is dispatched several times, so this is not done there. */
  begin(argv: Argv): void {
    if (this.#isExceptionUsed && this.session.transaction === null) this.isExcepted = false
    this.#isExceptionUsed = argv.count === 0 || !argv.is(0, 'CLIENT')
  }

  /** Follows the rights of the session's user. @returns whether it sees other keys than before */
  reviewRights(): boolean {
    const { user } = this.session.account
    if (user === this.#user) return false
    const { id } = this.visibility
    this.#user = user
    this.visibility = visibilityIn(user === null ? [] : [user.root, ...user.selectors])
    return this.visibility.id !== id
  }
}
