// One group: its consumers, settings and pending entries, and the remedies of api/remedies.ts.

import { Remedies } from '../../../api/remedies.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Consumer, GroupSettings, PendingEntry } from '../../../api/schemas/groups.ts'
import { type Arg, fieldsOf, listOf, numberOf, textOf, type Value } from '../../../api/value.ts'
import { WORKERS } from '../../../machine/stream/jobs/format.ts'
import type { Commands } from './commands.ts'
import { HttpFault, isTooLarge } from './faults.ts'
import type { ApiCall, Handlers } from './handler.ts'
import { Groups } from './queues.ts'
import { argOf, bytesOf, bytesOrNull, decode, numberOrNull, option } from './replies.ts'
import { mayUnder } from './rights.ts'

const CONSUMERS_MAX = 1_000
/** The commands of remedies that change nothing. */
const READS: ReadonlySet<Arg | undefined> = new Set(['XINFO', 'XPENDING'])

type Params = { readonly key: Bytes; readonly group: Bytes }
type Names = readonly [key: Arg, group: Arg]

function namesOf({ key, group }: Params): Names {
  return [argOf(key), argOf(group)]
}

function remediesOf(commands: Commands, { key, group }: Params): Remedies {
  const run = (args: readonly Arg[]): Promise<Value> =>
    READS.has(args[0]) ? commands.read(args) : commands.change(args)
  return new Remedies(run, argOf(key), argOf(group))
}

async function consumersOf(commands: Commands, names: Names): Promise<Consumer[] | null> {
  const args = ['XINFO', 'CONSUMERS', ...names]
  if (!commands.allows(args)) return null
  const reply = await commands.read(args).catch(error => {
    if (!isTooLarge(error)) throw error
    return null
  })
  if (reply === null) return null
  return listOf(reply)
    .map(fieldsOf)
    .sort((a, b) => numberOf(b.get('pending')) - numberOf(a.get('pending')))
    .slice(0, CONSUMERS_MAX)
    .map(fields => ({
      name: bytesOf(fields.get('name')),
      pending: numberOf(fields.get('pending')),
      idleMs: numberOf(fields.get('idle')),
      inactiveMs: numberOrNull(fields.get('inactive')),
    }))
}

async function settingsOf(commands: Commands, names: Names): Promise<GroupSettings | null> {
  const args = ['XINFO', 'SETTINGS', ...names]
  if (!commands.allows(args)) return null
  const fields = fieldsOf(await commands.read(args))
  const number = (name: string): number => numberOf(fields.get(name))
  const [minMs, maxMs] = listOf(fields.get('backoff'))
  const [field, pattern] = listOf(fields.get('filter'))
  const [count, perMs] = listOf(fields.get('rate'))
  return {
    leaseMs: number('lease'),
    maxDeliveries: number('maxdeliveries'),
    backoff: { minMs: numberOf(minMs), maxMs: numberOf(maxMs) },
    deadLetterKey: bytesOrNull(fields.get('deadletter')),
    orderBy: bytesOrNull(fields.get('orderby')),
    filter: field === undefined ? null : { field: bytesOf(field), pattern: bytesOf(pattern) },
    maxInFlight: number('maxinflight'),
    prefetch: number('prefetch'),
    rate: count === undefined ? null : { count: numberOf(count), perMs: numberOf(perMs) },
    pauseMs: number('pause'),
    consumerTtlMs: number('consumerttl'),
    history: number('history'),
  }
}

/** The options of XGROUP CFGSET after RESET. */
function optionsOf(change: ApiCall<'setGroupSettings'>['body']): Arg[] {
  const { backoff, filter, rate, deadLetterKey, orderBy } = change
  return [
    option('LEASE', change.leaseMs),
    option('MAXDELIVERIES', change.maxDeliveries),
    backoff === undefined ? [] : ['BACKOFF', String(backoff.minMs), String(backoff.maxMs)],
    option('DEADLETTER', deadLetterKey === null ? '' : deadLetterKey),
    option('ORDERBY', orderBy === null ? '' : orderBy),
    filter === undefined
      ? []
      : ['FILTER', argOf(filter?.field ?? ''), argOf(filter?.pattern ?? '')],
    option('MAXINFLIGHT', change.maxInFlight),
    option('PREFETCH', change.prefetch),
    rate === undefined ? [] : ['RATE', String(rate?.count ?? 0), String(rate?.perMs ?? 0)],
    option('PAUSE', change.pauseMs),
    option('CONSUMERTTL', change.consumerTtlMs),
    option('HISTORY', change.history),
  ].flat()
}

/** A row of XPENDING. */
function pendingOf(row: Value): PendingEntry {
  const [id, consumer, idle, deliveries] = listOf(row)
  const idleMs = numberOrNull(idle)
  return {
    id: textOf(id),
    consumer: idleMs === null ? null : bytesOf(consumer),
    idleMs,
    deliveries: numberOf(deliveries),
  }
}

export const groupHandlers = {
  async getGroup({ commands, params }) {
    const names = namesOf(params)
    const [key, group] = names
    const [reply, consumerList, settings] = await Promise.all([
      commands.report(['GROUPS', key, 'GROUP', group]),
      consumersOf(commands, names),
      settingsOf(commands, names),
    ])
    const [summary] = decode(Groups, reply).groups
    if (summary === undefined) throw new HttpFault(404, 'the stream has no such group')
    // The dead letters are in another key, with rights of its own.
    const letters = settings?.deadLetterKey ?? null
    const seesLetters = letters === null || commands.allows(['XRANGE', argOf(letters), '-', '+'])
    const may = mayUnder(commands, '/v1/streams/', key)
    return {
      ...summary,
      consumerList,
      settings,
      may: may.filter(id => id !== 'listDeadLetters' || seesLetters),
    }
  },

  async listPending({ commands, params, query: { consumer, minIdle, after, count } }) {
    const range = [after === undefined ? '-' : `(${after}`, '+', String(count + 1)]
    const owner = consumer === undefined ? [] : [argOf(consumer)]
    const args = ['XPENDING', ...namesOf(params), ...option('IDLE', minIdle), ...range, ...owner]
    const rows = listOf(await commands.read(args))
    const entries = rows.slice(0, count).map(pendingOf)
    return { entries, next: rows.length > count ? (entries.at(-1)?.id ?? null) : null }
  },

  claimEntries: ({ commands, params, body }) =>
    remediesOf(commands, params).claim(
      argOf(body.consumer),
      'ids' in body ? { ids: body.ids } : { from: argOf(body.from) },
    ),

  releaseEntries: ({ commands, params, body }) =>
    remediesOf(commands, params).release('ids' in body ? body : { consumer: argOf(body.consumer) }),

  deadLetterEntries: ({ commands, params, body }) =>
    remediesOf(commands, params).setAside(body.ids, body.reason),

  redriveDeadLetters: ({ commands, params, body }) =>
    remediesOf(commands, params).redrive(body.count),

  deleteConsumer: ({ commands, params, query }) =>
    remediesOf(commands, params).deleteConsumer(argOf(params.consumer), query.force),

  async deleteGroup({ commands, params }) {
    return { deleted: numberOf(await commands.change(['XGROUP', 'DESTROY', ...namesOf(params)])) }
  },

  async setPosition({ commands, params, body }) {
    await commands.change(['XGROUP', 'SETID', ...namesOf(params), body.id])
    return {}
  },

  async setGroupSettings({ commands, params, body }) {
    const options = optionsOf(body)
    // Otherwise the next worker that starts would put its defaults back.
    if (options.length > 0 && params.group === WORKERS && commands.hasJobs) options.unshift('PIN')
    if (body.reset === true) options.unshift('RESET')
    if (options.length === 0) throw new HttpFault(400, 'the body names no setting')
    await commands.change(['XGROUP', 'CFGSET', ...namesOf(params), ...options])
    return {}
  },
} satisfies Partial<Handlers>
