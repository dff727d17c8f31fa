// CLIENT: lists and closes connections, names them, and ends waits.

import { limits } from '../../base/limits.ts'
import { parseInteger, parseTimeoutMs } from '../../machine/integers.ts'
import {
  fail,
  integer,
  NULL,
  notInteger,
  OK,
  ONE,
  type Reply,
  syntaxError,
  text,
  ZERO,
} from '../../machine/replies/reply.ts'
import { badSubcommand } from '../../machine/stream/commands/group-lookup.ts'
import type { RunCommand } from '../node-command.ts'
import { unblockedByClient } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import { CLIENT_TYPES, type ClientCommandContext, kill, typeOf } from './client-kill.ts'
import { clientLine } from './client-line.ts'
import { TRACKING_SUBCOMMANDS, type TrackingContext } from './client-tracking.ts'
import { isPlain, setName } from './connection.ts'
import { container } from './define.ts'

const invalidId = fail('ERR Invalid client ID')

function lines(context: ClientCommandContext, sessions: readonly Session[]): Reply {
  return {
    kind: 'verbatim',
    text: sessions.map(session => `${clientLine(context, session)}\n`).join(''),
  }
}

const list: RunCommand<ClientCommandContext> = (context, _session, argv) => {
  const chosen = [...context.sessions.values()]
  if (argv.count === 2) return lines(context, chosen)
  if (argv.is(2, 'TYPE') && argv.count === 4) {
    const type = argv.latin1(3).toLowerCase()
    if (!CLIENT_TYPES.includes(type)) return fail(`ERR Unknown client type '${argv.latin1(3)}'`)
    return lines(
      context,
      chosen.filter(session => typeOf(session) === type),
    )
  }
  if (!argv.is(2, 'ID') || argv.count < 4) return syntaxError
  const asked = new Set<Session>()
  for (let i = 3; i < argv.count; i += 1) {
    const id = parseInteger(argv, i)
    if (id === null) return invalidId
    const session = context.sessions.get(Number(id))
    if (session !== undefined) asked.add(session)
  }
  return lines(context, [...asked])
}

const setInfo: RunCommand<ClientCommandContext> = (_context, session, argv) => {
  const isName = argv.is(2, 'LIB-NAME')
  if (!isName && !argv.is(2, 'LIB-VER')) return fail(`ERR Unrecognized option '${argv.latin1(2)}'`)
  if (!isPlain(argv, 3))
    return fail(`ERR ${argv.latin1(2)} cannot contain spaces, newlines or special characters.`)
  if (argv.length(3) > limits.clientNameBytesMax)
    return fail(`ERR ${argv.latin1(2)} is longer than ${limits.clientNameBytesMax} bytes`)
  if (isName) session.libName = argv.latin1(3)
  else session.libVersion = argv.latin1(3)
  return OK
}

/** Ends what `session` waits for. @returns whether it waited */
function endWaits(session: Session, withError: boolean): boolean {
  let ended = false
  for (const [position, ender] of session.waits.entries()) {
    if (ender === null) continue
    if (withError) session.unblockErrors.set(position, unblockedByClient)
    if (ender.unblock(session, position)) ended = true
    else session.unblockErrors.delete(position)
  }
  return ended
}

const unblock: RunCommand<ClientCommandContext> = (context, _session, argv) => {
  if (argv.count > 4) return badSubcommand('CLIENT', argv.latin1(1))
  const withError = argv.count === 4 && argv.is(3, 'ERROR')
  if (argv.count === 4 && !withError && !argv.is(3, 'TIMEOUT'))
    return fail('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR')
  const id = parseInteger(argv, 2)
  if (id === null) return notInteger
  const session = context.sessions.get(Number(id))
  return session !== undefined && endWaits(session, withError) ? ONE : ZERO
}

const reply: RunCommand<ClientCommandContext> = (_context, session, argv) => {
  if (argv.is(2, 'ON')) {
    session.silence = 'none'
    return OK
  }
  if (argv.is(2, 'OFF')) session.silence = 'all'
  else if (argv.is(2, 'SKIP')) session.silence = session.silence === 'all' ? 'all' : 'next'
  else return syntaxError
  return null
}

/** An ON/OFF option of the session. */
function toggle(option: 'noEvict' | 'noTouch'): RunCommand<ClientCommandContext> {
  return (_context, session, argv) => {
    if (!argv.is(2, 'ON') && !argv.is(2, 'OFF')) return syntaxError
    session[option] = argv.is(2, 'ON')
    return OK
  }
}

const pause: RunCommand<ClientCommandContext> = (context, _session, argv) => {
  const all = argv.count === 3 || argv.is(3, 'ALL')
  if (argv.count > 4) return badSubcommand('CLIENT', argv.latin1(1))
  if (!all && !argv.is(3, 'WRITE')) return fail('ERR CLIENT PAUSE mode must be WRITE or ALL')
  const timeout = parseTimeoutMs(argv, 2)
  if (typeof timeout !== 'number') return timeout
  context.pause.begin(timeout, all)
  return OK
}

export const CLIENT_COMMAND = container<ClientCommandContext & TrackingContext>('client', {
  id: (_context, session) => integer(session.id),
  setname: (_context, session, argv) => setName(session, argv, 2) ?? OK,
  getname: (_context, session) => (session.name === '' ? NULL : text(session.name)),
  setinfo: setInfo,
  info: (context, session) => lines(context, [session]),
  list,
  kill: { argsMax: limits.costlyWordsMax, auditedFrom: 3, run: kill },
  unblock,
  reply: { barrier: true, alwaysReplies: true, run: reply },
  'no-evict': toggle('noEvict'),
  'no-touch': toggle('noTouch'),
  ...TRACKING_SUBCOMMANDS,
  pause,
  unpause: context => {
    context.pause.end()
    return OK
  },
})
