// The audit log: who changed users, settings or the members of the cluster, deleted all keys, closed clients or stopped
// a node, and whose login failed.
//
// Each is one line in the log of the node that was asked, whatever the log level is. Lines have no payloads, no
// passwords, and of an error only its code, because its text may repeat what the client sent.

import type { Argv } from '../base/argv.ts'
import type { Clock } from '../base/clock.ts'
import { getOrMake } from '../base/get-or-make.ts'
import type { Logger } from '../base/log.ts'
import type { Ms } from '../base/types.ts'
import type { CommandInfo } from '../machine/command.ts'
import type { Reply } from '../machine/replies/reply.ts'
import { shown } from '../machine/stream/commands/group-lookup.ts'
import type { ClientProtocol } from '../topology/route.ts'
import { NO_PASSWORD } from './acl/user.ts'
import { TokenBucket } from './dispatch/token-bucket.ts'
import type { ForwardCaller } from './forwarding/port.ts'
import type { Session } from './sessions/session.ts'
import { loggedWords, textsOf } from './stats/slow-log.ts'

/** Lines about what failed: so many for users with a password, and so many for all others. */
const FAILURES_PER_SECOND = 10
/** Lines about what took effect, for each user and command. A flood of one command does not hide another one. */
const CHANGES_PER_SECOND = 100
const NEWS_MS: Ms = 10 * 60_000
/** Rules of ACL SETUSER without a password. A word that is mistyped may be one. */
const SAFE_RULE =
  /^(?:\(?[-+~%&][^<>#!]*|on|off|nopass|reset\w*|all(?:keys|commands|channels)|nocommands|clearselectors|(?:skip-)?sanitize-payload)$/i

/** In place of a name that no user has. */
const UNKNOWN = '(unknown)'

/** Strangers have shown no password. */
type Origin = 'strangers' | 'users'

type AuditRecord = {
  readonly origin: Origin
  readonly line: {
    readonly user: string
    readonly address: string
    readonly door: string
    /** The node that has forwarded the command. */
    readonly via?: string
    readonly command: readonly string[]
  }
}

/** A command that waits for its outcome. */
type Entry = AuditRecord & {
  /** Limits the lines about this command of this user. */
  readonly changes: TokenBucket
}

export class Audit {
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #logger: Logger
  /** One limit for each origin, so that strangers cannot hide what a user tried. */
  readonly #failures: Readonly<Record<Origin, TokenBucket>> = {
    strangers: new TokenBucket(),
    users: new TokenBucket(),
  }
  /** Lines that were left out since the last one. */
  #omitted = 0
  /** The audited commands without a reply, by session and position. */
  readonly #open = new Map<Session, Map<number, Entry>>()
  /** For each user: when `isNews` has last said yes. Monotonic. */
  readonly #news = new WeakMap<object, Map<string, Ms>>()

  constructor(clock: Pick<Clock, 'monotonic'>, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** An audited command of `session` begins. `end` or `left` tells how it ended. */
  begin(session: Session, position: number, command: CommandInfo, argv: Argv): void {
    const entries = this.#open.get(session) ?? new Map<number, Entry>()
    this.#open.set(session, entries.set(position, entryOf(session, command, argv)))
  }

  end(session: Session, position: number, reply: Reply): void {
    const entries = this.#open.get(session)
    const entry = entries?.get(position)
    if (entries === undefined || entry === undefined) return
    entries.delete(position)
    if (entries.size === 0) this.#open.delete(session)
    this.#write(entry, reply)
  }

  /** The client is gone. Its commands may take effect all the same. */
  left(session: Session): void {
    const entries = this.#open.get(session)
    if (entries === undefined) return
    this.#open.delete(session)
    for (const entry of entries.values()) this.#write(entry, null)
  }

  /** Whether the user has not done `what` lately. For work that takes many commands, of which one line tells enough. */
  isNews({ account }: Session, what: string): boolean {
    const times = this.#news.get(account.usage) ?? new Map<string, Ms>()
    const now = this.#clock.monotonic()
    if (now - (times.get(what) ?? Number.NEGATIVE_INFINITY) < NEWS_MS) return false
    this.#news.set(account.usage, times.set(what, now))
    return true
  }

  /** A command ran within EXEC. */
  ran(session: Session, command: CommandInfo, argv: Argv, reply: Reply): void {
    this.#write(entryOf(session, command, argv), reply)
  }

  /** A call on jobs has changed `count` of them, each by a command like `words`. */
  changed({ account, address }: ForwardCaller, words: readonly string[], count: number): void {
    const user = shown(account.user?.name ?? '')
    const command = words.map(word => shown(Buffer.from(word).latin1Slice()))
    const changes = getOrMake(
      account.usage.audited,
      `${words[0]}|${words[1]}`,
      () => new TokenBucket(),
    )
    const line = { user, address, door: 'admin', command }
    this.#log({ origin: 'users', line }, `${count} jobs`, changes, CHANGES_PER_SECOND)
  }

  /**
   * @param user    null: there is none with the name that the client gave. It is not told: it may be a password
   * @param command or the protocol
   */
  wrongLogin(user: string | null, command: string, address: string, server: ClientProtocol): void {
    const name = user === null ? UNKNOWN : shown(user)
    const line = { user: name, address, door: server, command: [command] }
    this.#fail({ origin: 'strangers', line }, 'WRONGPASS')
  }

  #write(entry: Entry, reply: Reply | null): void {
    if (reply?.kind === 'error') this.#fail(entry, reply.text.split(' ', 1)[0] ?? '')
    else if (reply?.kind !== 'integer' || Number(reply.value) > 0)
      this.#log(entry, outcomeOf(reply), entry.changes, CHANGES_PER_SECOND)
    // Otherwise it changed nothing, as a CLIENT KILL that closes nobody.
  }

  #fail(record: AuditRecord, outcome: string): void {
    this.#log(record, outcome, this.#failures[record.origin], FAILURES_PER_SECOND)
  }

  /** @param bucket limits such lines to `perSecond` */
  #log({ line }: AuditRecord, outcome: string, bucket: TokenBucket, perSecond: number): void {
    if (bucket.left(perSecond, this.#clock.monotonic()) < 1) {
      this.#omitted += 1
      return
    }
    bucket.take(1)
    const omitted = this.#omitted
    this.#omitted = 0
    const more = omitted > 0 && { omitted }
    this.#logger.info({ audit: true, ...line, outcome, ...more }, 'audit')
  }
}

/** Hides all that may be a password. In place of a name it is one if the name was forgotten. */
function allButRules(args: readonly string[]): (word: number) => boolean {
  return i => {
    const word = args[i] ?? ''
    return i === 2 ? /^[<>#!]/.test(word) : i > 2 && !SAFE_RULE.test(word)
  }
}

function outcomeOf(reply: Reply | null): string {
  if (reply === null) return 'no reply'
  return reply.kind === 'simple' ? reply.text : 'OK'
}

function entryOf({ account, address, options }: Session, info: CommandInfo, argv: Argv): Entry {
  const hides = info.name === 'acl|setuser' ? allButRules : info.hides
  const command = loggedWords({ hides }, textsOf(argv), argv.count)
  return {
    origin: account.proof === NO_PASSWORD ? 'strangers' : 'users',
    changes: getOrMake(account.usage.audited, info.name, () => new TokenBucket()),
    line: {
      user: shown(account.user?.name ?? ''),
      address,
      door: options.server,
      ...(options.via !== undefined && { via: `n${options.via}` }),
      command: command.map(shown),
    },
  }
}
