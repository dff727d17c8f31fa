// The settings of a group: as arguments of XGROUP CFGSET, and as XINFO SETTINGS returns them. Times are in ms.

import { checkNames, checkWhole } from '../arguments.ts'
import { itemsOf, namedOf, optionalOf, textOf } from '../entry.ts'
import { UsageError } from '../errors.ts'
import type { Word } from '../session/call.ts'
import type { Value } from '../session/value.ts'

export type GroupSettings = {
  /** How long a consumer may keep an entry without renewing. 0: for ever. */
  readonly leaseMs?: number
  /** An entry that fails at this delivery or a later one becomes a dead letter. 0: no limit. */
  readonly maxDeliveries?: number
  /** The wait after the first failure, which doubles with each further one, and the longest wait. */
  readonly backoffMs?: readonly [min: number, max: number]
  /** The stream for dead letters, in the same slot. null: `{key}:dead:group`. */
  readonly deadLetter?: string | null
  /** Entries with equal values of this field are processed one after the other. null: no order. */
  readonly orderBy?: string | null
  /** Only entries whose field matches the glob pattern are delivered. null: all. */
  readonly filter?: { readonly field: string; readonly pattern: string } | null
  /** Most entries leased to all consumers together. 0: no limit. */
  readonly maxInFlight?: number
  /** Most entries leased to one consumer. 0: no limit. */
  readonly prefetch?: number
  /** On average `count` deliveries in `perMs`, with bursts of `count`. null: no limit. */
  readonly rate?: { readonly count: number; readonly perMs: number } | null
  /** Delivers nothing for this long from now on. `Infinity`: until it is set to 0. */
  readonly pauseMs?: number
  /** Forgets consumers that have nothing pending and were silent for this long. 0: never. */
  readonly consumerTtlMs?: number
  /** Remembers who finished the last so many entries, for `streams.entry`. */
  readonly history?: number
}

export type GroupDescription = {
  /** `deadLetter` is the key in effect, and `pauseMs` is the time that is left. */
  readonly settings: Required<GroupSettings>
  /** The group has settings. */
  readonly managed: boolean
  readonly paused: boolean
  /** Entries that failed or were held, and can be delivered now. New entries are not counted. */
  readonly ready: number
  /** Entries that wait for their retry. */
  readonly waiting: number
  /** Entries that consumers have. */
  readonly leased: number
  /** Entries that wait for an earlier one with the same value of `orderBy`. */
  readonly held: number
  /** The length of the dead-letter stream. */
  readonly dead: number
  /** The age of the oldest entry that the group has not finished, by its ID. null: there is none. */
  readonly oldestMs: number | null
  /** The time until a lease, a wait or a pause ends. null: none is running. */
  readonly nextMs: number | null
}

const NUMBERS = [
  ['leaseMs', 'LEASE'],
  ['maxDeliveries', 'MAXDELIVERIES'],
  ['maxInFlight', 'MAXINFLIGHT'],
  ['prefetch', 'PREFETCH'],
  ['consumerTtlMs', 'CONSUMERTTL'],
  ['history', 'HISTORY'],
] as const
const OTHERS = ['backoffMs', 'deadLetter', 'orderBy', 'filter', 'rate', 'pauseMs']
const NAMES = [...NUMBERS.map(([name]) => name), ...OTHERS]
const UNTIL_TOLD = -1

/** The arguments of XGROUP CFGSET after the group. @throws UsageError */
export function groupSettingWords(settings: GroupSettings, reset: boolean): Word[] {
  checkNames(settings, NAMES)
  const args: (Word | Word[])[] = reset ? ['RESET'] : []
  for (const [name, word] of NUMBERS) {
    const value = settings[name]
    if (value !== undefined) args.push(word, whole(name, value))
  }
  const { backoffMs, deadLetter, orderBy, filter, rate, pauseMs } = settings
  if (backoffMs !== undefined)
    args.push('BACKOFF', whole('backoffMs[0]', backoffMs[0]), whole('backoffMs[1]', backoffMs[1]))
  if (deadLetter !== undefined) args.push('DEADLETTER', deadLetter ?? '')
  if (orderBy !== undefined) args.push('ORDERBY', orderBy ?? '')
  if (filter !== undefined) args.push('FILTER', filterWords(filter))
  if (rate !== undefined) args.push('RATE', rateWords(rate))
  if (pauseMs !== undefined)
    args.push('PAUSE', pauseMs === Infinity ? UNTIL_TOLD : whole('pauseMs', pauseMs))
  if (args.length === 0) throw new UsageError('no setting is given')
  return args.flat()
}

function filterWords(filter: Required<GroupSettings>['filter']): Word[] {
  return filter === null ? ['', ''] : [filter.field, filter.pattern]
}

function rateWords(rate: Required<GroupSettings>['rate']): Word[] {
  return rate === null ? [0, 0] : [whole('rate.count', rate.count), whole('rate.perMs', rate.perMs)]
}

function whole(name: string, value: number): number {
  checkWhole(name, value ?? Number.NaN)
  return value
}

/** @param value the answer of `XINFO SETTINGS key group` */
export function groupDescriptionOf(value: Value): GroupDescription {
  const named = namedOf(value)
  const number = (name: string): number => Number(named.get(name))
  const pair = (name: string) => (named.get(name) === null ? null : itemsOf(named.get(name)))
  const [backoff, filter, rate] = [pair('backoff'), pair('filter'), pair('rate')]
  return {
    settings: {
      leaseMs: number('lease'),
      maxDeliveries: number('maxdeliveries'),
      backoffMs: [Number(backoff?.[0]), Number(backoff?.[1])],
      deadLetter: textOf(named.get('deadletter')),
      orderBy: textOf(named.get('orderby')),
      filter: filter ? { field: String(filter[0]), pattern: String(filter[1]) } : null,
      maxInFlight: number('maxinflight'),
      prefetch: number('prefetch'),
      rate: rate ? { count: Number(rate[0]), perMs: Number(rate[1]) } : null,
      pauseMs: optionalOf(named.get('pause')) ?? Infinity,
      consumerTtlMs: number('consumerttl'),
      history: number('history'),
    },
    managed: number('managed') === 1,
    paused: number('paused') === 1,
    ready: number('ready'),
    waiting: number('waiting'),
    leased: number('leased'),
    held: number('held'),
    dead: number('dead'),
    oldestMs: optionalOf(named.get('oldest-ms')),
    nextMs: optionalOf(named.get('next-ms')),
  }
}
