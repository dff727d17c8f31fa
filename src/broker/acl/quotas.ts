// Limits on what the clients of one user may use of each node (ACL QUOTA).
//
// They are stored behind the rules of the user, as words such as `quota:commands=1000`. ACL LIST does not show them, so
// that its lines can be copied to a Redis, and ACL SETUSER does not change them.

import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { shown } from '../../machine/stream/commands/group-lookup.ts'

/** What they limit, in the words of refusals. */
export const QUOTA_UNITS = {
  connections: 'connections',
  commands: 'commands per second',
  bytes: 'bytes per second',
  memory: 'bytes in queues',
  waits: 'waiting commands',
} as const

export type QuotaName = keyof typeof QUOTA_UNITS
/** 0: no limit. */
export type Quotas = Readonly<Record<QuotaName, number>>

export const QUOTA_NAMES = Object.keys(QUOTA_UNITS) as readonly QuotaName[]
export const NO_QUOTAS: Quotas = { connections: 0, commands: 0, bytes: 0, memory: 0, waits: 0 }

const PREFIX = 'quota:'
const NUMBER = /^\d{1,15}$/

function isName(word: string): word is QuotaName {
  return Object.hasOwn(QUOTA_UNITS, word)
}

export function hasAny(quotas: Quotas): boolean {
  return QUOTA_NAMES.some(name => quotas[name] > 0)
}

/** The quotas after `args`: names and values in turn, as in ACL QUOTA. */
export function changedQuotas(quotas: Quotas, args: readonly string[]): Quotas | ErrorReply {
  const next = { ...quotas }
  for (let i = 0; i < args.length; i += 2) {
    const [given = '', value = ''] = args.slice(i, i + 2)
    const name = given.toLowerCase()
    if (!isName(name))
      return fail(`ERR Unknown quota '${shown(given)}'. Valid quotas: ${QUOTA_NAMES.join(', ')}`)
    if (!NUMBER.test(value)) return fail(`ERR The quota '${name}' must be a number, or 0 for none`)
    next[name] = Number(value)
  }
  return next
}

export function quotaWords(quotas: Quotas): readonly string[] {
  return QUOTA_NAMES.filter(name => quotas[name] > 0).map(
    name => `${PREFIX}${name}=${quotas[name]}`,
  )
}

/** The quotas with a stored word; null: it is another rule. Quotas of other builds have no effect. */
export function withStored(quotas: Quotas, word: string): Quotas | null {
  if (!word.startsWith(PREFIX)) return null
  const [name = '', value = ''] = word.slice(PREFIX.length).split('=')
  return isName(name) && NUMBER.test(value) ? { ...quotas, [name]: Number(value) } : quotas
}
