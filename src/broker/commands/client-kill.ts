// CLIENT KILL: closes the connection with an address, or all connections that match the filters.

import type { Argv } from '../../base/argv.ts'
import { parseInteger } from '../../machine/integers.ts'
import { fail, integer, OK, type Reply, syntaxError } from '../../machine/replies/reply.ts'
import { DEFAULT_USER } from '../acl/users.ts'
import type { BrokerContext } from '../broker-context.ts'
import type { RunCommand } from '../node-command.ts'
import { FOLLOWER_ROLE_WORD, LEADER_WORD } from '../redis-words.ts'
import type { Session } from '../sessions/session.ts'

const KILLED = 'killed by CLIENT KILL'
const noSuchClient = fail('ERR No such client')

/** Redis' client types. Here a client is `normal` or `pubsub`. */
export const CLIENT_TYPES = ['normal', LEADER_WORD, 'replica', FOLLOWER_ROLE_WORD, 'pubsub']

export function typeOf(session: Session): string {
  return session.subscribed ? 'pubsub' : 'normal'
}

type Filter = (session: Session) => boolean

/** Reads one filter of CLIENT KILL: its name at `i` and its value after that. */
function killFilter(context: BrokerContext, argv: Argv, i: number): Filter | Reply {
  const value = argv.latin1(i + 1)
  const number = parseInteger(argv, i + 1)
  switch (argv.upper(i)) {
    case 'ID':
      if (number === null || number < 1) return fail('ERR client-id should be greater than 0')
      return session => session.id === Number(number)
    case 'TYPE':
      if (!CLIENT_TYPES.includes(value.toLowerCase()))
        return fail(`ERR Unknown client type '${value}'`)
      return session => typeOf(session) === value.toLowerCase()
    case 'USER':
      if (context.users.find(value) === null) return fail(`ERR No such user '${value}'`)
      return session => (session.account.user?.name ?? DEFAULT_USER) === value
    case 'ADDR':
      return session => session.address === value
    case 'LADDR':
      return session => session.options.localAddress === value
    case 'MAXAGE': {
      if (number === null) return fail('ERR maxage is not an integer or out of range')
      if (number <= 0) return fail('ERR maxage should be greater than 0')
      const bornBefore = context.ports.clock.monotonic() - Number(number) * 1000
      return session => session.connectedAt <= bornBefore
    }
    default:
      return syntaxError
  }
}

export const kill: RunCommand = (context, session, argv) => {
  if (argv.count === 3) {
    const address = argv.latin1(2)
    for (const other of context.sessions.values()) {
      if (other.address !== address) continue
      killOne(context, session, other)
      return OK
    }
    return noSuchClient
  }
  if (argv.count % 2 !== 0) return syntaxError
  const filters: Filter[] = []
  let skipMe = true
  for (let i = 2; i < argv.count; i += 2) {
    if (argv.is(i, 'SKIPME')) {
      if (!argv.is(i + 1, 'YES') && !argv.is(i + 1, 'NO')) return syntaxError
      skipMe = argv.is(i + 1, 'YES')
      continue
    }
    const filter = killFilter(context, argv, i)
    if (typeof filter !== 'function') return filter
    filters.push(filter)
  }
  let killed = 0
  for (const other of [...context.sessions.values()]) {
    if ((skipMe && other === session) || !filters.every(filter => filter(other))) continue
    killOne(context, session, other)
    killed += 1
  }
  return integer(killed)
}

/** The calling session is closed after its reply. */
function killOne(context: BrokerContext, asking: Session, other: Session): void {
  if (other === asking) asking.closing = KILLED
  else context.kill(other, KILLED)
}
