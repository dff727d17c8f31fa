// Sets a stream up by the commands that clusters below SHARED_QUEUES_LEVEL know. Each command is safe to repeat.

import { NO_LIMIT } from '../../machine/stream/delivery/stream-delivery.ts'
import { JOB_FIELDS, WORKERS } from '../../machine/stream/jobs/format.ts'
import {
  CONSUMER_TTL_MS,
  GROUP_OPTIONS,
  type QueueSettings,
  WORKER_DEFAULTS,
} from '../../machine/stream/jobs/queue-settings.ts'
import type { Word } from './commands.ts'

/** The option of XGROUP CFGSET for each setting. */
const OPTIONS = {
  leaseMs: 'LEASE',
  maxDeliveries: 'MAXDELIVERIES',
  backoffMs: 'BACKOFF',
  rate: 'RATE',
} as const

/** Options of XGROUP CFGSET: for the given settings, and the defaults of the others. */
function groupWords(settings: QueueSettings): { given: string[]; defaults: string[] } {
  const given = settings.paused === undefined ? [] : ['PAUSE', settings.paused ? '-1' : '0']
  const defaults: string[] = ['ORDERBY', JOB_FIELDS.order]
  for (const name of GROUP_OPTIONS) {
    const words = settings[name] === undefined ? defaults : given
    for (const word of [OPTIONS[name], settings[name] ?? WORKER_DEFAULTS[name]].flat())
      words.push(String(word))
  }
  return { given, defaults }
}

/** Options of XCFGSET. @param hasDefault without a given limit, finished entries are deleted */
function streamWords(settings: QueueSettings, pins: boolean, hasDefault: boolean): string[] {
  const { keepFinished, timeoutMs, retentionMs } = settings
  const isGiven = (keepFinished ?? retentionMs) !== undefined
  const kept = keepFinished ?? (retentionMs ? NO_LIMIT : 0)
  const words = isGiven || hasDefault ? ['MAXLEN', String(kept), 'ACKED'] : []
  if (retentionMs !== undefined) words.push('MAXAGE', String(retentionMs || NO_LIMIT))
  if (timeoutMs !== undefined) words.push('JOBTIMEOUT', String(timeoutMs))
  if (pins || !isGiven) words.push(isGiven ? 'PIN' : 'DEFAULTS')
  return [...words, 'WITHDELETED']
}

/** Gives a further group the defaults of workers, unless it has settings. */
export function manageStep(key: Word, group: string): Word[] {
  return ['XGROUP', 'CFGSET', key, group, 'NX', ...groupWords({}).defaults]
}

function createStep(key: Word, group: string): Word[] {
  return ['XGROUP', 'CREATE', key, group, '0', 'MKSTREAM']
}

/** Further groups come first, or the acks of `workers` would delete their jobs. */
function groupSteps(key: Word, { groups = [] }: QueueSettings): Word[][] {
  const further = groups.filter(group => group !== WORKERS)
  return [
    ...further.flatMap(group => [createStep(key, group), manageStep(key, group)]),
    createStep(key, WORKERS),
  ]
}

/** A partition is complete once `workers` has settings. Whoever makes it after that changes nothing. */
export function partitionSteps(key: Word, settings: QueueSettings): Word[][] {
  const { given, defaults } = groupWords(settings)
  return [
    ...groupSteps(key, settings),
    ['XCFGSET', key, 'NX', ...streamWords(settings, true, true)],
    ['XGROUP', 'CFGSET', key, WORKERS, 'NX', 'PIN', ...given, 'DEFAULTS', ...defaults],
  ]
}

/** Deleting finished entries is left to workers, since a stream may have had another use. */
export function configureSteps(key: Word, settings: QueueSettings, isNew: boolean): Word[][] {
  const { given, defaults } = groupWords(settings)
  const others = isNew ? ['DEFAULTS', ...defaults] : []
  return [
    ...groupSteps(key, settings),
    ['XGROUP', 'CFGSET', key, WORKERS, 'PIN', ...given, ...others],
    ['XCFGSET', key, ...streamWords(settings, true, false)],
  ]
}

/** They fail in a partition that is not complete. `old` is a plain queue below JOBS_LEVEL. */
export function workerSteps(
  key: Word,
  group: string,
  settings: QueueSettings,
  kind: 'old' | 'plain' | 'partition',
): Word[][] {
  const { given, defaults } = groupWords(settings)
  const set = [
    ...['XGROUP', 'CFGSET', key, group, ...given],
    ...(kind === 'old' ? [] : ['DEFAULTS']),
    ...[...defaults, 'CONSUMERTTL', String(CONSUMER_TTL_MS)],
  ]
  const retention =
    kind === 'old'
      ? ['MAXLEN', String(settings.keepFinished ?? 0), 'ACKED']
      : streamWords(settings, false, true)
  const steps: Word[][] = []
  if (kind !== 'partition') steps.push(createStep(key, group), set)
  else if (group === WORKERS) steps.push([...set, 'XX'])
  else
    steps.push(['XGROUP', 'CFGSET', key, WORKERS, 'XX'], ['XGROUP', 'CREATE', key, group, '0'], set)
  // `workers` must exist before the retention lets the acks of another group delete its jobs.
  if (kind !== 'partition' && group !== WORKERS) steps.push(createStep(key, WORKERS))
  return [...steps, ['XCFGSET', key, ...retention]]
}
