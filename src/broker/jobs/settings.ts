// The settings of a queue, and the commands that set it up.

import { NOT_UPGRADED } from '../../base/error-texts.ts'
import { JOBS_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { companionOf } from '../../machine/stream/delivery/companions.ts'
import {
  conflictOf,
  DEFAULT_SETTINGS,
  NUMBER_MAX,
} from '../../machine/stream/delivery/group-settings.ts'
import { NO_LIMIT, RETAINED_MAX } from '../../machine/stream/delivery/stream-delivery.ts'
import { JOB_FIELDS, WORKERS } from '../../machine/stream/jobs/format.ts'
import type { JobCommands, Word } from './commands.ts'
import { numberIn } from './replies.ts'

export const LEASE_MS_DEFAULT: Ms = 30_000

/** See `QueueSettings` in job.proto. */
export type QueueSettings = {
  readonly leaseMs?: Ms | undefined
  readonly maxDeliveries?: number | undefined
  readonly backoffMs?: readonly [min: Ms, max: Ms] | undefined
  readonly rate?: readonly [count: number, perMs: Ms] | undefined
  readonly keepFinished?: number | undefined
  readonly timeoutMs?: Ms | undefined
  readonly paused?: boolean | undefined
}

/** With their options of XGROUP CFGSET, and their defaults. */
const GROUP_SETTINGS = [
  ['leaseMs', 'LEASE', LEASE_MS_DEFAULT],
  ['maxDeliveries', 'MAXDELIVERIES', 5],
  ['backoffMs', 'BACKOFF', [1_000, 60_000]],
  ['rate', 'RATE', [0, 0]],
] as const
/** Each run of a worker is a new consumer, so the group must forget old ones. */
const FIXED_DEFAULTS = ['ORDERBY', JOB_FIELDS.order, 'CONSUMERTTL', '3600000']

export const needsUpgrade = fail(
  `${NOT_UPGRADED.text()}: this needs cluster version ${JOBS_LEVEL}. See \`slotcast ctl upgrade\``,
)
const badName = fail(
  'ERR the name of a queue must not be empty or over 64 KiB, and may have a } only with a hash tag',
)

export function latin1Of(text: string): string {
  return Buffer.from(text).latin1Slice()
}

export function nameFault(queue: string): ErrorReply | null {
  const isValid =
    queue.length <= limits.keyBytesMax && companionOf(latin1Of(queue), `dead:${WORKERS}`) !== null
  return isValid ? null : badName
}

export function rangeFault(
  name: string,
  value: number | undefined,
  min: number,
  max: number = limits.durationMsMax,
): ErrorReply | null {
  const fits = value === undefined || (Number.isInteger(value) && value >= min && value <= max)
  return fits ? null : fail(`ERR ${name} must be a whole number from ${min} to ${max}`)
}

/** Checked beforehand, because it takes several commands to set them. */
export function settingsFault(settings: QueueSettings): ErrorReply | null {
  const { backoffMs: [backoffMin, backoffMax] = [0, 0], rate: [rateCount, rateMs] = [0, 0] } =
    settings
  const conflict = conflictOf({ ...DEFAULT_SETTINGS, backoffMin, backoffMax, rateCount, rateMs })
  return (
    rangeFault('the lease in ms', settings.leaseMs, 1) ??
    rangeFault('the limit of deliveries', settings.maxDeliveries, 0, NUMBER_MAX.maxDeliveries) ??
    rangeFault('the backoff in ms', backoffMin, 0) ??
    rangeFault('the backoff in ms', backoffMax, 0) ??
    rangeFault('the count of the rate', rateCount, 0, NUMBER_MAX.rateCount) ??
    rangeFault('the period of the rate in ms', rateMs, 0, NUMBER_MAX.rateMs) ??
    rangeFault('the number of kept jobs', settings.keepFinished, NO_LIMIT, RETAINED_MAX) ??
    rangeFault('the time limit in ms', settings.timeoutMs, 0) ??
    (conflict === null ? null : fail(`ERR ${conflict}`))
  )
}

export type SetUp = {
  readonly queue: string | Buffer
  readonly group: string
  readonly settings: QueueSettings
  /** Whether the given settings stay when a worker starts without them. */
  readonly pins: boolean
  /** Whether the group's other settings get their defaults. */
  readonly hasDefaults: boolean
}

function groupWords({ settings, pins, hasDefaults }: SetUp, isUpgraded: boolean): string[] {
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

/** Only a worker sets the default, which deletes finished entries. */
function streamWords(
  { settings: { keepFinished, timeoutMs }, pins }: SetUp,
  isUpgraded: boolean,
): string[] {
  const words =
    pins && keepFinished === undefined ? [] : ['MAXLEN', String(keepFinished ?? 0), 'ACKED']
  if (!isUpgraded) return words
  if (timeoutMs !== undefined) words.push('JOBTIMEOUT', String(timeoutMs))
  if (pins || keepFinished === undefined) words.push(pins ? 'PIN' : 'DEFAULTS')
  return [...words, 'WITHDELETED']
}

/** Creates and configures a queue. @param done gets the error, or a warning, which may be empty */
export function setUp(
  commands: JobCommands,
  plan: SetUp,
  done: (outcome: ErrorReply | string) => void,
): void {
  const { queue, group } = plan
  const { isUpgraded } = commands
  const step = ([words = [], ...rest]: readonly Word[][]): void =>
    commands.persist(words, reply => {
      if (reply.kind === 'error' && !reply.text.startsWith('BUSYGROUP')) done(reply)
      else if (rest.length > 0) step(rest)
      else done(numberIn(reply) > 0 ? noteDeletion(commands, plan) : '')
    })
  step([
    ['XGROUP', 'CREATE', queue, group, '0', 'MKSTREAM'],
    ['XGROUP', 'CFGSET', queue, group, ...groupWords(plan, isUpgraded)],
    ['XCFGSET', queue, ...streamWords(plan, isUpgraded)],
  ])
}

function noteDeletion({ ports, caller }: JobCommands, { queue, settings }: SetUp): string {
  const kept = settings.keepFinished ?? 0
  ports.logger.warn(
    { queue: String(queue), kept, client: caller.address },
    'new settings delete finished jobs',
  )
  return `finished jobs are being deleted, because this worker keeps ${kept}. Configure the queue to keep more`
}
