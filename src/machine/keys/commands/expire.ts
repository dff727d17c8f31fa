// The expiry of keys: EXPIRE, TTL, their variants, and PERSIST.

import type { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import type { CommandSpec } from '../../command.ts'
import { command, firstKey } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import { type ErrorReply, fail, integer, notInteger, ONE, ZERO } from '../../replies/reply.ts'
import { shown } from '../../stream/commands/group-lookup.ts'
import { idKeyIn } from '../../stream/jobs/table/id-keys.ts'
import { EVENT } from '../key-events.ts'
import type { Keyspace } from '../keyspace.ts'
import { deleteKey } from './deletion.ts'
import { expiryAt, invalidExpireTime, type Lifetime } from './lifetime.ts'

const nxWithOthers = fail('ERR NX and XX, GT or LT options at the same time are not compatible')
const gtWithLt = fail('ERR GT and LT options at the same time are not compatible')
const NO_KEY = integer(-2)
const NO_EXPIRY = integer(-1)

type Conditions = {
  readonly nx: boolean
  readonly xx: boolean
  readonly gt: boolean
  readonly lt: boolean
}

const FIRST_OPTION = 3

function parseConditions(argv: Argv): Conditions | ErrorReply {
  const given = { nx: false, xx: false, gt: false, lt: false }
  for (let i = FIRST_OPTION; i < argv.count; i += 1) {
    if (argv.is(i, 'NX')) given.nx = true
    else if (argv.is(i, 'XX')) given.xx = true
    else if (argv.is(i, 'GT')) given.gt = true
    else if (argv.is(i, 'LT')) given.lt = true
    else return fail(`ERR Unsupported option ${shown(argv.latin1(i))}`)
  }
  if (given.nx && (given.xx || given.gt || given.lt)) return nxWithOthers
  return given.gt && given.lt ? gtWithLt : given
}

/** @param current 0: the key never expires, which is later than any time */
function isAllowed(when: Conditions, current: Ms, wanted: Ms): boolean {
  if (when.nx) return current === 0
  if (when.xx && current === 0) return false
  if (when.gt && (current === 0 || wanted <= current)) return false
  return !(when.lt && current !== 0 && wanted >= current)
}

/** Sets the expiry of `key`, which must exist. Deletes the key if the time has passed. */
export function expireKey(state: Keyspace, key: string, expiry: Ms): void {
  if (expiry <= state.shared.expiryNow) {
    deleteKey(state, key)
    return
  }
  state.setExpiry(key, expiry)
  state.notify(EVENT.GENERIC, 'expire', key)
}

/** Removes the expiry of `key`. @returns false: there is no such key, or it had no expiry */
export function persistKey(state: Keyspace, key: string): boolean {
  if (state.expiry(key) === 0) return false
  state.setExpiry(key, 0)
  state.notify(EVENT.GENERIC, 'persist', key)
  return true
}

function expireCommand(name: string, lifetime: Lifetime): CommandSpec {
  const invalid = invalidExpireTime(name)
  return command(name, {
    parse(argv) {
      const when = parseConditions(argv)
      if ('kind' in when) return when
      const value = parseInteger(argv, 2)
      return value === null ? notInteger : { key: argv.latin1(1), value, when }
    },
    apply(state, { key, value, when }, at) {
      const expiry = expiryAt(value, lifetime, at.now)
      if (expiry === null) return invalid
      if (!state.has(key) || !isAllowed(when, state.expiry(key), expiry)) return ZERO
      expireKey(state, key, expiry)
      return ONE
    },
  })
}

/** Milliseconds as seconds, as TTL and EXPIRETIME round them. */
function toSeconds(ms: Ms): number {
  return Math.floor((ms + 500) / 1000)
}

/** @param answer gets the expiry of a key that has one */
function expiryQuery(name: string, answer: (expiry: Ms, now: Ms) => number): CommandSpec<string> {
  return command(name, {
    parse: firstKey,
    query(state, key, at) {
      const expiry = state.noteRead(key) ? state.expiry(key) : idKeyIn(state, key)?.expiry
      if (expiry === undefined) return NO_KEY
      return expiry === 0 ? NO_EXPIRY : integer(answer(expiry, at.now))
    },
  })
}

export const expireCommands: readonly CommandSpec[] = [
  expireCommand('expire', 'EX'),
  expireCommand('pexpire', 'PX'),
  expireCommand('expireat', 'EXAT'),
  expireCommand('pexpireat', 'PXAT'),
  command('persist', {
    parse: firstKey,
    apply: (state, key) => (persistKey(state, key) ? ONE : ZERO),
  }),
  // During a load a key outlives its expiry.
  expiryQuery('ttl', (expiry, now) => toSeconds(Math.max(0, expiry - now))),
  expiryQuery('pttl', (expiry, now) => Math.max(0, expiry - now)),
  expiryQuery('expiretime', toSeconds),
  expiryQuery('pexpiretime', expiry => expiry),
]
