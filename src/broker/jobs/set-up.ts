// The commands that give one stream the groups and settings of a queue.

import type { ErrorReply, Reply } from '../../machine/replies/reply.ts'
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
/** Each run of a worker is a new consumer, so the group must forget old ones. */
const FIXED_DEFAULTS = ['ORDERBY', JOB_FIELDS.order, 'CONSUMERTTL', '3600000']

export type SetUp = {
  readonly key: string | Buffer
  readonly isPartition: boolean
  readonly group: string
  readonly settings: QueueSettings
  /** Whether the given settings stay when a worker starts without them. False: a worker starts. */
  readonly pins: boolean
  /** Whether the group's other settings get their defaults. */
  readonly hasDefaults: boolean
}

function groupWords(
  { settings, pins, hasDefaults }: Pick<SetUp, 'settings' | 'pins' | 'hasDefaults'>,
  isUpgraded: boolean,
): string[] {
  const given = settings.paused === undefined ? [] : ['PAUSE', settings.paused ? '-1' : '0']
  const defaults = [...FIXED_DEFAULTS]
  for (const [name, option, usual] of GROUP_SETTINGS) {
    const words = settings[name] === undefined ? defaults : given
    for (const word of [option, settings[name] ?? usual].flat()) words.push(String(word))
  }
  if (pins) given.unshift('PIN')
  if (isUpgraded) defaults.unshift('DEFAULTS')
  return hasDefaults ? [...given, ...defaults] : given
}

/** The default deletes finished entries. Configure leaves it to workers, since a stream may have had another use. */
function streamWords({ settings, pins, isPartition }: SetUp, isUpgraded: boolean): string[] {
  const { keepFinished, timeoutMs, retentionMs } = settings
  const isGiven = (keepFinished ?? retentionMs) !== undefined
  const kept = keepFinished ?? (retentionMs ? NO_LIMIT : 0)
  const words = pins && !isGiven && !isPartition ? [] : ['MAXLEN', String(kept), 'ACKED']
  if (!isUpgraded) return words
  if (retentionMs !== undefined) words.push('MAXAGE', String(retentionMs || NO_LIMIT))
  if (timeoutMs !== undefined) words.push('JOBTIMEOUT', String(timeoutMs))
  if (pins || !isGiven) words.push(isGiven ? 'PIN' : 'DEFAULTS')
  return [...words, 'WITHDELETED']
}

/** Only `configure` makes a partition and its `workers`, so that no worker gets ahead of the other groups. */
function creationOf({ key, group, isPartition, pins }: SetUp): Word[][] {
  if (pins || !isPartition) return [['XGROUP', 'CREATE', key, group, '0', 'MKSTREAM']]
  if (group === WORKERS) return []
  return [
    ['XGROUP', 'CFGSET', key, WORKERS, 'DEFAULTS'],
    ['XGROUP', 'CREATE', key, group, '0'],
  ]
}

function faultIn(reply: Reply): ErrorReply | null {
  return reply.kind === 'error' && !reply.text.startsWith('BUSYGROUP') ? reply : null
}

/** Creates a group with the defaults of workers. @param at the words after its name @param done false: it exists */
export function addGroup(
  commands: JobCommands,
  key: Word,
  group: string,
  at: readonly string[],
  done: Done<boolean>,
): void {
  const defaults = groupWords({ settings: {}, pins: false, hasDefaults: true }, true)
  commands.persist(['XGROUP', 'CREATE', key, group, ...at], reply => {
    if (reply.kind === 'error') done(faultIn(reply) ?? false)
    else
      commands.persist(['XGROUP', 'CFGSET', key, group, ...defaults], set =>
        done(faultIn(set) ?? true),
      )
  })
}

/** @param done gets a warning, which may be empty */
export function setUp(commands: JobCommands, plan: SetUp, done: Done<string>): void {
  const { key, group, hasDefaults } = plan
  const { isUpgraded } = commands
  const isPartition = plan.isPartition && hasDefaults
  const step = ([words = [], ...rest]: readonly Word[][]): void =>
    commands.persist(words, reply => {
      const fault = faultIn(reply)
      if (fault !== null) done(fault)
      else if (rest.length > 0) step(rest)
      else done(numberIn(reply) > 0 ? noteDeletion(commands, plan) : '')
    })
  // Further groups come first, or the acks of `workers` would delete their jobs.
  const addGroups = ([next, ...rest]: readonly string[]): void => {
    if (next !== undefined)
      addGroup(commands, key, next, ['0', 'MKSTREAM'], made =>
        typeof made === 'boolean' ? addGroups(rest) : done(made),
      )
    else
      step([
        ...creationOf(plan),
        ['XGROUP', 'CFGSET', key, group, ...groupWords(plan, isUpgraded)],
        ['XCFGSET', key, ...streamWords({ ...plan, isPartition }, isUpgraded)],
      ])
  }
  addGroups(plan.settings.groups?.filter(name => name !== WORKERS) ?? [])
}

function noteDeletion({ ports, caller }: JobCommands, { key, settings }: SetUp): string {
  const kept = settings.keepFinished ?? 0
  ports.logger.warn(
    { queue: String(key), kept, client: caller.address },
    'new settings delete finished jobs',
  )
  return `finished jobs are being deleted, because this worker keeps ${kept}. Configure the queue to keep more`
}
