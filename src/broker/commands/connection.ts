// PING, HELLO, AUTH and other commands about the connection itself.

import type { Argv } from '../../base/argv.ts'
import { DATABASE_METADATA } from '../../base/database.ts'
import { limits } from '../../base/limits.ts'
import type { NodeId } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { parseInteger } from '../../machine/integers.ts'
import { parseSelect } from '../../machine/keys/commands/databases.ts'
import {
  array,
  bulk,
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  OK,
  type Reply,
  syntaxError,
  text,
} from '../../machine/replies/reply.ts'
import { Account } from '../acl/account.ts'
import { NO_PASSWORD } from '../acl/user.ts'
import { DEFAULT_USER } from '../acl/users.ts'
import type { BrokerContext } from '../broker-context.ts'
import { withLeader } from '../no-slots/role.ts'
import type { RunCommand } from '../node-command.ts'
import type { ShardsContext } from '../ports.ts'
import { record } from '../record.ts'
import { LEADER_WORD } from '../redis-words.ts'
import { clusterDisabled } from '../refusals.ts'
import { shownLeader } from '../replica-port.ts'
import type { Session } from '../sessions/session.ts'
import type { Behaviours } from './define.ts'
import { checkLogin, type LoginContext } from './login.ts'

type ConnectionContext = ShardsContext &
  LoginContext &
  Pick<BrokerContext, 'users' | 'throttle' | 'pubsub' | 'monitors' | 'noSlots' | 'tracking'>

/** The Redis version that clients see. They choose their commands by it. */
export const REDIS_VERSION = '7.4.0'

const PONG: Reply = { kind: 'simple', text: 'PONG' }
const PONG_BULK = text('pong')
const NO_TEXT = text('')
const tooManyArguments = fail("ERR wrong number of arguments for 'ping' command")
const RESET: Reply = { kind: 'simple', text: 'RESET' }
const badName = fail('ERR Client names cannot contain spaces, newlines or special characters.')
const nameTooLong = fail(`ERR client name is longer than ${limits.clientNameBytesMax} bytes`)
const helloNeedsLogin = fail(
  'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time',
)
const selectNeedsResp = fail(
  `ERR SELECT needs RESP: a gRPC call names its database in the metadata ${DATABASE_METADATA}`,
)
const noPassword = fail(
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?',
)

/** Whether argument `i` has only the characters `!` to `~`, as names must. */
export function isPlain(argv: Argv, i: number): boolean {
  for (let k = argv.from(i); k < argv.to(i); k += 1) {
    const byte = argv.buffer[k] as number
    if (byte < 0x21 || byte > 0x7e) return false
  }
  return true
}

/** Why argument `i` cannot be a client's name, or null. */
function nameFault(argv: Argv, i: number): ErrorReply | null {
  if (argv.length(i) > limits.clientNameBytesMax) return nameTooLong
  return isPlain(argv, i) ? null : badName
}

/** Sets the session's name to argument `i`. */
export function setName(session: Session, argv: Argv, i: number): ErrorReply | null {
  const fault = nameFault(argv, i)
  if (fault === null) session.name = argv.latin1(i)
  return fault
}

const ping: RunCommand<ConnectionContext> = (_context, session, argv) => {
  if (argv.count > 2) return tooManyArguments
  // A RESP2 client with subscriptions expects the shape of a message.
  if (session.protocol === 2 && session.subscribed)
    return array([PONG_BULK, argv.count === 2 ? bulk(Buffer.from(argv.bytes(1))) : NO_TEXT])
  return argv.count === 1 ? PONG : bulk(Buffer.from(argv.bytes(1)))
}

/** Hides everything after AUTH in HELLO: a password may be in the wrong place. */
function afterAuth(args: readonly string[]): (word: number) => boolean {
  const from = args.findIndex((word, i) => i > 0 && word.toUpperCase() === 'AUTH')
  return i => from > 0 && i > from
}

/** Reads all arguments of HELLO before it changes the session, so that an error changes nothing. */
const hello: RunCommand<ConnectionContext> = (context, session, argv, position) => {
  let protocol: 2 | 3 = session.protocol
  if (argv.count > 1) {
    const asked = parseInteger(argv, 1)
    if (asked === null) return fail('ERR Protocol version is not an integer or out of range')
    if (asked !== 2 && asked !== 3) return fail('NOPROTO unsupported protocol version')
    protocol = asked
  }
  let nameAt = 0
  let loginAt = 0
  for (let i = 2; i < argv.count; i += 1) {
    const left = argv.count - 1 - i
    if (argv.is(i, 'AUTH') && left >= 2) {
      loginAt = i + 1
      i += 2
    } else if (argv.is(i, 'SETNAME') && left >= 1) {
      nameAt = i + 1
      const fault = nameFault(argv, nameAt)
      if (fault !== null) return fault
      i += 1
    } else {
      return fail(`ERR Syntax error in HELLO option '${argv.latin1(i)}'`)
    }
  }
  if (loginAt > 0) {
    const [name, password] = [argv.latin1(loginAt), argv.bytes(loginAt + 1)]
    const found = checkLogin(context, session, name, password, 'HELLO', position)
    if (!(found instanceof Account)) return found
    const refusal = context.throttle.enter(session, found)
    if (refusal !== null) return refusal
  }
  if (session.account.user === null)
    return context.users.isLoading ? context.users.refusal : helloNeedsLogin
  session.protocol = protocol
  if (nameAt > 0) setName(session, argv, nameAt)
  const known = { server: 'redis', version: REDIS_VERSION, proto: protocol, id: session.id }
  if (session.options.isSentinel)
    return record({ ...known, mode: 'sentinel', modules: EMPTY_ARRAY })
  const { noSlots, ports } = context
  const greeting = (leader: NodeId): Reply =>
    record({
      ...known,
      mode: ports.options.mode === 'cluster' ? 'cluster' : 'standalone',
      role: leader === ports.self ? LEADER_WORD : 'replica',
      modules: EMPTY_ARRAY,
    })
  return noSlots === null
    ? greeting(shownLeader(context, session))
    : withLeader(noSlots.view, session, position, greeting)
}

const auth: RunCommand<ConnectionContext> = (context, session, argv, position) => {
  if (argv.count > 3) return syntaxError
  const isOpen = context.users.find(DEFAULT_USER)?.isOpen && !context.sentinelLogin?.hasPassword
  if (argv.count === 2 && isOpen) return noPassword
  const name = argv.count === 2 ? DEFAULT_USER : argv.latin1(1)
  const password = argv.bytes(argv.count - 1)
  const found = checkLogin(context, session, name, password, 'AUTH', position)
  if (!(found instanceof Account)) return found
  return context.throttle.enter(session, found) ?? OK
}

const select: RunCommand<ConnectionContext> = (context, session, argv) => {
  const database = parseSelect(argv, context.ports.options.mode === 'cluster')
  if (isError(database)) return database
  // The gRPC and HTTP servers run the commands of a client in several sessions.
  const isResp = session.options.server === 'resp' || session.options.isPipeline === true
  if (!isResp && database !== session.database) return selectNeedsResp
  session.database = database
  return OK
}

const reset: RunCommand<ConnectionContext> = (context, session) => {
  if (session.subscriptions !== null) context.pubsub.subscriptions.leave(session.subscriptions)
  context.monitors.remove(session)
  context.tracking.stop(session)
  session.protocol = 2
  session.database = session.options.server === 'resp' ? 0 : session.database
  session.name = ''
  session.readonly = false
  session.noEvict = false
  session.noTouch = false
  session.silence = 'none'
  if (session.account.proof !== NO_PASSWORD) session.commandsBefore = session.commandCount
  const { address, certificateUser } = session.options
  session.become(context.users.accountOf(address, certificateUser))
  if (session.account.hasQuotas) context.throttle.connected(session)
  session.dropTransaction()
  return RESET
}

/** A command that changes the session in a cluster. Standalone nodes refuse it. */
function inCluster(change: (session: Session) => void): RunCommand<ConnectionContext> {
  return ({ ports }, session) => {
    if (ports.options.mode === 'standalone') return clusterDisabled
    change(session)
    return OK
  }
}

/** What QUIT and RESET share. */
const ENDS_SESSION = { barrier: true, immediate: true, whileSubscribed: true } as const

export const CONNECTION_COMMANDS: Behaviours<ConnectionContext> = {
  ping: { whileSubscribed: true, run: ping },
  echo: (_context, _session, argv) => bulk(Buffer.from(argv.bytes(1))),
  hello: { barrier: true, hides: afterAuth, run: hello },
  // A script that waits at a follower runs with the rights that the session has then.
  auth: { barrier: true, hides: () => i => i > 0, run: auth },
  select,
  quit: {
    ...ENDS_SESSION,
    run(_context, session) {
      session.closing = 'the client quit'
      return OK
    },
  },
  reset: { ...ENDS_SESSION, run: reset },
  readonly: inCluster(session => {
    session.readonly = true
  }),
  readwrite: inCluster(session => {
    session.readonly = false
  }),
  // ASK redirects do not exist here, because a slot moves in one step. So there is nothing to allow.
  asking: inCluster(() => {}),
}
