// One group: its consumers, settings and pending entries, and the remedies of api/remedies.ts.

import { Parts } from '../../../api/parts.ts'
import { Remedies } from '../../../api/remedies.ts'
import type { Bytes } from '../../../api/schemas/common.ts'
import type { Consumer, GroupSettings, PendingEntry } from '../../../api/schemas/groups.ts'
import { type Arg, fieldsOf, listOf, numberOf, textOf, type Value } from '../../../api/value.ts'
import { WORKERS } from '../../../machine/stream/jobs/format.ts'
import type { Commands } from './commands.ts'
import { HttpFault, isTooLarge, isUnavailable } from './faults.ts'
import type { ApiCall, Handlers } from './handler.ts'
import { configureQueue, deleteQueue, utf8 } from './jobs.ts'
import { reachable, withParts } from './partitions.ts'
import { Groups } from './queues.ts'
import { argOf, bytesOf, bytesOrNull, decode, numberOrNull, option } from './replies.ts'
import { mayUnder } from './rights.ts'

const CONSUMERS_MAX = 1_000
/** The commands of remedies that change nothing. */
const READS: ReadonlySet<Arg | undefined> = new Set(['XINFO', 'XPENDING', 'XJOB'])

type Change = ApiCall<'setGroupSettings'>['body']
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

/** One row for each consumer of any partition. */
function mergeConsumers(lists: readonly (Consumer[] | null)[]): Consumer[] | null {
  if (lists.includes(null)) return null
  const byName = Map.groupBy(
    lists.flatMap(list => list ?? []),
    ({ name }) => JSON.stringify(name),
  )
  const merged = [...byName.values()].map(rows =>
    rows.reduce((a, b) => ({
      name: a.name,
      pending: a.pending + b.pending,
      idleMs: Math.min(a.idleMs, b.idleMs),
      inactiveMs:
        a.inactiveMs === null ? b.inactiveMs : Math.min(a.inactiveMs, b.inactiveMs ?? Infinity),
    })),
  )
  return merged.sort((a, b) => b.pending - a.pending).slice(0, CONSUMERS_MAX)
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
function optionsOf(change: Change): Arg[] {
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

/** Refuses what partitions cannot have, and stores with the queue what a partition needs if it is made again. */
async function prepareQueue(
  commands: Commands,
  parts: Parts,
  params: Params,
  change: Change,
): Promise<void> {
  for (const name of ['rate', 'maxInFlight', 'prefetch'] as const)
    if (change[name])
      parts.requirePlain(`it cannot have ${name}, since no shard sees all deliveries`)
  if (change.deadLetterKey) parts.requirePlain('each partition has its own dead-letter stream')
  if (change.reset || change.orderBy !== undefined)
    parts.requirePlain('reset and orderBy would end the order of its jobs. Change single settings')
  const { leaseMs, maxDeliveries, backoff, pauseMs = 1 } = change
  const stored = { leaseMs, maxDeliveries, backoff, paused: pauseMs > 0 ? undefined : pauseMs < 0 }
  if (params.group === WORKERS && Object.values(stored).some(value => value !== undefined))
    await configureQueue(commands, params.key, stored)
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
    const [key, group] = namesOf(params)
    const report = commands
      .report(['GROUPS', key, 'GROUP', group])
      .then(reply => decode(Groups, reply).groups[0])
    const details = (parts: Parts) =>
      reachable(parts, part =>
        Promise.all([
          consumersOf(commands, [part.key, group]),
          settingsOf(commands, [part.key, group]),
        ]),
      )
    const [summary, { found, missing }] = await Promise.all([
      report,
      withParts(commands, params.key, details).catch(async error => {
        // Partitions may answer while the shard of their name does not.
        const count = isUnavailable(error) && (await report)?.partitions
        if (!count) throw error
        return details(new Parts(key, count))
      }),
    ])
    const consumerList = mergeConsumers(found.map(([consumers]) => consumers))
    // A group can be resumed while any of its partitions is paused.
    const [, settings = null] = found.find(([, each]) => each?.pauseMs) ?? found[0] ?? []
    if (summary === undefined) throw new HttpFault(404, 'the stream has no such group')
    // The dead letters are in another key, with rights of its own.
    const letters = settings?.deadLetterKey ?? null
    const seesLetters = letters === null || commands.allows(['XRANGE', argOf(letters), '-', '+'])
    const may = mayUnder(commands, '/v1/streams/', key)
    return {
      ...summary,
      consumerList,
      settings,
      missing,
      may: may.filter(id => id !== 'listDeadLetters' || seesLetters),
    }
  },

  async listPending({ commands, params, query: { consumer, minIdle, after, count } }) {
    const owner = consumer === undefined ? [] : [argOf(consumer)]
    const rows = await withParts(commands, params.key, parts =>
      parts.merged(after, async ({ key }, start) => {
        const range = [...option('IDLE', minIdle), start, '+', String(count + 1)]
        const args = ['XPENDING', key, argOf(params.group), ...range, ...owner]
        return listOf(await commands.read(args)).map(pendingOf)
      }),
    )
    const entries = rows.slice(0, count)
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

  deleteGroup: ({ commands, params }) =>
    withParts(commands, params.key, async ({ count }) => {
      if (count > 0) return deleteQueue(commands, params.key, params.group)
      return { deleted: numberOf(await commands.change(['XGROUP', 'DESTROY', ...namesOf(params)])) }
    }),

  async setPosition({ commands, params, body }) {
    if ('time' in body) {
      const request = { queue: utf8(params.key), group: utf8(params.group), time: body.time }
      await commands.changeJobs<null>((jobs, caller, done) => jobs.seek(caller, request, done))
      return {}
    }
    await withParts(commands, params.key, parts =>
      parts.each(({ key }) =>
        commands.change(['XGROUP', 'SETID', key, argOf(params.group), body.id]),
      ),
    )
    return {}
  },

  async setGroupSettings({ commands, params, body }) {
    const options = optionsOf(body)
    if (options.length === 0 && !body.reset) throw new HttpFault(400, 'the body names no setting')
    await withParts(commands, params.key, async parts => {
      if (parts.count > 0) await prepareQueue(commands, parts, params, body)
      // Otherwise the next worker that starts would put its defaults back.
      const pins =
        options.length > 0 && (params.group === WORKERS || parts.count > 0) && commands.hasJobs
      const words = [...(body.reset ? ['RESET'] : []), ...(pins ? ['PIN'] : []), ...options]
      await parts.each(({ key }) =>
        commands.change(['XGROUP', 'CFGSET', key, argOf(params.group), ...words]),
      )
    })
    return {}
  },
} satisfies Partial<Handlers>
