// CONFIG: shows and changes parameters. Changes last until the process ends.

import { Argv } from '../../base/argv.ts'
import { limits } from '../../base/limits.ts'
import { isError } from '../../machine/command.ts'
import { Glob, patternTooLong } from '../../machine/glob.ts'
import { fail, OK, type Reply, syntaxError, text } from '../../machine/replies/reply.ts'
import type { Requester } from '../../replica/ports.ts'
import { DEFAULT_USER } from '../acl/users.ts'
import { type BrokerContext, newServerStats } from '../broker-context.ts'
import { FanOutReply, merge } from '../dispatch/fan-out-reply.ts'
import { LATER, NO_POSITION, type RunCommand } from '../node-command.ts'
import { overloaded, readOnlyReplica } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import { editUsers, ruleEdit } from './acl.ts'
import { type Changes, CONFIG_ROWS } from './config-rows.ts'
import { container } from './define.ts'

const WILDCARDS = /[*?[]/

const get: RunCommand = (context, _session, argv) => {
  const items: Reply[] = []
  const patterns: { readonly asked: string; readonly glob: Glob }[] = []
  for (let i = 2; i < argv.count; i += 1) {
    const asked = argv.latin1(i)
    if (asked.length > limits.patternBytesMax) return patternTooLong
    patterns.push({ asked, glob: new Glob(asked, true) })
  }
  for (const { name, show } of CONFIG_ROWS.values()) {
    for (const { asked, glob } of patterns) {
      if (!glob.matches(name)) continue
      // A name without wildcards is returned as the client wrote it.
      items.push(text(WILDCARDS.test(asked) ? name : asked), text(show(context)))
      break
    }
  }
  return { kind: 'map', items }
}

/** Parameters that hold secrets. */
const SECRET = new Set(['requirepass'])

/** Hides all but the names and values of known parameters: a client that mistypes a name may send a password. */
function allButParameters(args: readonly string[]): (word: number) => boolean {
  return i => {
    if (i < 2) return false
    const name = (args[i - (i % 2)] ?? '').toLowerCase()
    return !CONFIG_ROWS.has(name) || (i % 2 === 1 && SECRET.has(name))
  }
}

/** Changes all parameters or none: all values are read first. */
const set: RunCommand = (context, session, argv, position) => {
  if (argv.count % 2 !== 0) return syntaxError
  const { settings } = context
  const changes: Changes = {}
  const orders: (readonly string[])[] = []
  let rules: readonly string[] | null = null
  const seen = new Set<string>()
  for (let i = 2; i < argv.count; i += 2) {
    const asked = argv.latin1(i)
    const row = CONFIG_ROWS.get(asked.toLowerCase())
    if (row === undefined)
      return fail(`ERR Unknown option or number of arguments for CONFIG SET - '${asked}'`)
    const failed = (why: string) =>
      fail(`ERR CONFIG SET failed (possibly related to argument '${asked}') - ${why}`)
    if (seen.has(row.name)) return failed('duplicate parameter')
    seen.add(row.name)
    const value = argv.latin1(i + 1)
    if (row.order !== undefined) {
      const args = row.order(value)
      if (typeof args === 'string') return failed(args)
      orders.push(args)
      continue
    }
    if (row.rules !== undefined) {
      const wanted = row.rules(value)
      if (typeof wanted === 'string') return failed(wanted)
      rules = wanted
      continue
    }
    if (row.read === undefined) {
      if (value !== row.show(context)) return failed("can't set immutable config")
      continue
    }
    const change = row.read(value, { ...settings, ...changes })
    if (typeof change === 'string') return failed(change)
    Object.assign(changes, change)
  }
  const apply = (): Reply | typeof LATER => {
    Object.assign(settings, changes)
    if (Object.keys(changes).length > 0) settings.changed()
    return orders.length === 0 ? OK : order(context, session, position, orders)
  }
  if (rules === null) return apply()
  const edit = ruleEdit(context, DEFAULT_USER, rules)
  return editUsers(context, session, position, 'config|set', edit, reply =>
    isError(reply) ? reply : apply(),
  )
}

/** Proposes `orders` to every shard that this node leads. */
function order(
  context: BrokerContext,
  session: Session,
  position: number,
  orders: readonly (readonly string[])[],
): Reply | typeof LATER {
  const led = context.ledShards()
  if (led.length === 0)
    return context.noSlots === null || orders.length === 0 ? OK : readOnlyReplica
  const inTransaction = position === NO_POSITION
  const requester = inTransaction
    ? NOBODY
    : new FanOutReply(session, position, led.length * orders.length, replies =>
        merge('ok', replies),
      )
  if (!inTransaction) session.markWait(position, null)
  for (const args of orders)
    for (const { replica } of led)
      if (replica.requests.propose(requester, 0, Argv.from(args), null, false) !== null)
        requester.answer(0, overloaded)
  return inTransaction ? OK : LATER
}

/** Within a transaction, the reply is sent before the shards have applied the commands. */
const NOBODY: Requester<Reply> = { closed: false, answer: () => {}, fail: () => {} }

const resetStat: RunCommand = context => {
  const { tally, meter, errorCounts } = context
  Object.assign(tally, newServerStats())
  // INFO adds the bytes of open connections. Those before the reset do not count.
  for (const { bytesIn, bytesOut } of context.sessions.values()) {
    tally.bytesIn -= bytesIn
    tally.bytesOut -= bytesOut
  }
  meter.stats.reset()
  errorCounts.reset()
  for (const table of context.scripts.texts.tables) table.evicted = 0
  context.peak.bytes = 0
  return OK
}

export const CONFIG_COMMAND = container('config', {
  get: { argsMax: limits.costlyWordsMax, run: get },
  set: { barrier: true, hides: allButParameters, argsMax: limits.costlyWordsMax, run: set },
  resetstat: resetStat,
  rewrite: () => fail('ERR The server is running without a config file'),
})
