// The commands that give one stream the groups and settings of a queue.

import type { Reply } from '../../machine/replies/reply.ts'
import { NO_LIMIT } from '../../machine/stream/delivery/stream-delivery.ts'
import { JOB_FIELDS, WORKERS } from '../../machine/stream/jobs/format.ts'
import type { Done, JobCommands, Word } from './commands.ts'
import { numberIn } from './replies.ts'
import { LEASE_MS_DEFAULT, type QueueSettings } from './settings.ts'

/** With their options of XGROUP CFGSET, and their defaults. */
const GROUP_SETTINGS = [
  ['leaseMs', 'LEASE', LEASE_MS_DEFAULT],
  ['maxDeliveries', 'MAXDELIVERIES', 5],
  ['backoffMs', 'BACKOFF', [1_000, 60_000]],
  ['rate', 'RATE', [0, 0]],
] as const
/** Each run of a worker is a new consumer, so the group must forget old ones. Only workers set it (work/job-reader.ts). */
const CONSUMER_TTL = ['CONSUMERTTL', '3600000']

type Key = string | Buffer

/** Commands that are safe to repeat. */
export type SetUp = {
  readonly key: Key
  readonly settings: QueueSettings
  readonly steps: readonly Word[][]
}

/** Options of XGROUP CFGSET: for the given settings, and the defaults of the others. */
function groupWords(settings: QueueSettings): { given: string[]; defaults: string[] } {
  const given = settings.paused === undefined ? [] : ['PAUSE', settings.paused ? '-1' : '0']
  const defaults: string[] = ['ORDERBY', JOB_FIELDS.order]
  for (const [name, option, usual] of GROUP_SETTINGS) {
    const words = settings[name] === undefined ? defaults : given
    for (const word of [option, settings[name] ?? usual].flat()) words.push(String(word))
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
export function manageStep(key: Key, group: string): Word[] {
  return ['XGROUP', 'CFGSET', key, group, 'NX', ...groupWords({}).defaults]
}

/** Further groups come first, or the acks of `workers` would delete their jobs. */
function groupSteps(key: Key, { groups = [] }: QueueSettings): Word[][] {
  const create = (group: string): Word[] => ['XGROUP', 'CREATE', key, group, '0', 'MKSTREAM']
  const further = groups.filter(group => group !== WORKERS)
  return [...further.flatMap(group => [create(group), manageStep(key, group)]), create(WORKERS)]
}

/** A partition is complete once `workers` has settings. Whoever makes it after that changes nothing. */
export function partitionSetUp(key: Key, settings: QueueSettings): SetUp {
  const { given, defaults } = groupWords(settings)
  const steps = [
    ...groupSteps(key, settings),
    ['XCFGSET', key, 'NX', ...streamWords(settings, true, true)],
    ['XGROUP', 'CFGSET', key, WORKERS, 'NX', 'PIN', ...given, 'DEFAULTS', ...defaults],
  ]
  return { key, settings, steps }
}

/** Deleting finished entries is left to workers, since a stream may have had another use. */
export function pinningSetUp(key: Key, settings: QueueSettings, isNew: boolean): SetUp {
  const { given, defaults } = groupWords(settings)
  const steps = [
    ...groupSteps(key, settings),
    [
      'XGROUP',
      'CFGSET',
      key,
      WORKERS,
      'PIN',
      ...given,
      ...(isNew ? ['DEFAULTS', ...defaults] : []),
    ],
    ['XCFGSET', key, ...streamWords(settings, true, false)],
  ]
  return { key, settings, steps }
}

/** It fails in a partition that is not complete. `old` is a plain queue below JOBS_LEVEL. */
export function workerSetUp(
  key: Key,
  group: string,
  settings: QueueSettings,
  kind: 'old' | 'plain' | 'partition',
): SetUp {
  const { given, defaults } = groupWords(settings)
  const create = ['XGROUP', 'CREATE', key, group, '0']
  const set = [
    'XGROUP',
    'CFGSET',
    key,
    group,
    ...given,
    ...(kind === 'old' ? [] : ['DEFAULTS']),
    ...defaults,
    ...CONSUMER_TTL,
  ]
  const retention =
    kind === 'old'
      ? ['MAXLEN', String(settings.keepFinished ?? 0), 'ACKED']
      : streamWords(settings, false, true)
  const steps: Word[][] = []
  if (kind !== 'partition') steps.push([...create, 'MKSTREAM'], set)
  else if (group === WORKERS) steps.push([...set, 'XX'])
  else steps.push(['XGROUP', 'CFGSET', key, WORKERS, 'XX'], create, set)
  return { key, settings, steps: [...steps, ['XCFGSET', key, ...retention]] }
}

export function isBusyGroup(reply: Reply): boolean {
  return reply.kind === 'error' && reply.text.startsWith('BUSYGROUP')
}

/** @param done gets a warning, which may be empty */
export function setUp(commands: JobCommands, plan: SetUp, done: Done<string>): void {
  const step = ([words = [], ...rest]: readonly Word[][]): void =>
    commands.persist(words, reply => {
      if (reply.kind === 'error' && !isBusyGroup(reply)) done(reply)
      else if (rest.length > 0) step(rest)
      else done(numberIn(reply) > 0 ? noteDeletion(commands, plan) : '')
    })
  step(plan.steps)
}

function noteDeletion({ ports, caller }: JobCommands, { key, settings }: SetUp): string {
  const kept = settings.keepFinished ?? 0
  ports.logger.warn(
    { queue: String(key), kept, client: caller.address },
    'new settings delete finished jobs',
  )
  return `finished jobs are being deleted, because this worker keeps ${kept}. Configure the queue to keep more`
}
