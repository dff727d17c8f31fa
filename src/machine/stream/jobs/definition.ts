// What a queue's stream has for groups and settings, after it was configured or a worker has joined it.
//
// Both work out a whole change first, and `applyChange` makes all of it or nothing. So no entry is deleted while a
// group is still missing.

import { KEEPING_LEVEL, type Level } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../command.ts'
import { EVENT } from '../../keys/key-events.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { noteUnannounced } from '../../unannounced-change.ts'
import { deliveryOf } from '../delivery/due-entries.ts'
import { DEFAULT_SETTINGS, type GroupSettings } from '../delivery/group-settings.ts'
import {
  addedBytes,
  type GroupChange,
  manageGroup,
  refusalOf,
  tooManyManaged,
} from '../delivery/managing.ts'
import { groupsChanged } from '../delivery/reschedule.ts'
import { retentionWith } from '../delivery/retention.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { NO_LIMIT, type Retention } from '../delivery/stream-delivery.ts'
import { Group } from '../groups/group.ts'
import { addSkips } from '../lineage.ts'
import type { Stream } from '../stream.ts'
import { MIN_ID } from '../stream-id.ts'
import { configureDefaults } from '../tenants/configuring.ts'
import { JOB_FIELDS, OPTION_BITS, WORKERS } from './format.ts'
import {
  hasOtherUse,
  keepFinishedOf,
  limitsBesideRetention,
  limitsFor,
  maxLengthFor,
} from './keeping.ts'
import {
  CONSUMER_TTL_MS,
  GROUP_OPTIONS,
  type GroupOption,
  latin1Of,
  type QueueSettings,
  WORKER_DEFAULTS,
} from './queue-settings.ts'
import { queueStateOf } from './queue-state.ts'
import { skipsOfNewGroup } from './replay.ts'
import { moveJob } from './transitions.ts'

/** The settings of a group that make up each option, in the order of its numbers. */
const FIELDS = {
  leaseMs: ['lease'],
  maxDeliveries: ['maxDeliveries'],
  backoffMs: ['backoffMin', 'backoffMax'],
  rate: ['rateCount', 'rateMs'],
} as const satisfies Record<GroupOption, readonly (keyof GroupSettings)[]>

/** A node renews the leases of its workers' jobs at least this often (broker/jobs/work/work-session.ts). */
const RENEWAL_MS_MAX: Ms = 3_500

const KEEPS_NONE: Partial<Retention> = { maxLength: 0, policy: 'acked' }
const KEEPS_ALL: Partial<Retention> = { maxLength: NO_LIMIT, policy: 'acked' }

export const undecided = fail(
  'TRYAGAIN it is not known yet whether the worker that gave an option is still running',
)

type Mutable<T> = { -readonly [K in keyof T]: T[K] }
type QueueChange = { readonly groups: GroupChange[]; readonly retention: Partial<Retention> }

/** The leader's word on the other workers, as OPTION_BITS. */
export type RunningOptions = {
  /** A worker that gave these is running. */
  readonly held: number
  /** One may be running, but its call has broken or the leader is new. */
  readonly doubtful: number
}

export type Join = RunningOptions & {
  /** As latin1 text. */
  readonly group: string
  readonly settings: QueueSettings
  /** The worker has joined before, and its call has broken since. */
  readonly resumes: boolean
}

export type Joined = {
  readonly deleted: number
  readonly inherited: QueueSettings
  readonly replaced: QueueSettings
}

function fieldsOf(settings: QueueSettings): Partial<GroupSettings> {
  return Object.fromEntries(
    GROUP_OPTIONS.flatMap(option => {
      const numbers = [settings[option] ?? []].flat()
      return numbers.map((number, i) => [FIELDS[option][i], number])
    }),
  )
}

/** The settings of a group that nobody has given any. */
export const QUEUE_GROUP: GroupSettings = {
  ...DEFAULT_SETTINGS,
  ...fieldsOf(WORKER_DEFAULTS),
  orderBy: JOB_FIELDS.order,
}

export function optionIn(settings: GroupSettings, option: GroupOption): QueueSettings {
  const numbers = FIELDS[option].map(field => settings[field])
  return { [option]: numbers.length === 1 ? numbers[0] : numbers }
}

function agreeOn(option: GroupOption, a: GroupSettings, b: GroupSettings): boolean {
  return FIELDS[option].every(field => a[field] === b[field])
}

/** Whether configuring the queue has set this option of `workers`. */
export function isConfigured(stream: Stream, option: GroupOption): boolean {
  return stream.queue?.isPinned(FIELDS[option][0]) === true
}

function settingsOf(stream: Stream, name: string): GroupSettings | undefined {
  return stream.groups.get(name)?.management?.settings
}

function groupChange(
  stream: Stream,
  name: string,
  settings: GroupSettings,
  paused?: boolean,
): GroupChange {
  const group = stream.groups.get(name) ?? new Group(MIN_ID, null)
  return { name, group, settings, given: {}, pause: paused === undefined ? null : -Number(paused) }
}

/** A running worker learns of a shorter lease only by its next renewal, so its jobs must not be taken before that. */
function spareRunningJobs(step: DeliveryStep, { group, settings }: GroupChange): void {
  const [before, lease] = [group.management?.settings.lease ?? 0, settings?.lease ?? 0]
  if (lease === 0 || lease >= before) return
  const renewedBy = step.at.now + RENEWAL_MS_MAX
  for (const { id, time } of group.order.leases(0, renewedBy - lease, limits.deliveryTasksMax)) {
    const since = Math.min(time + before, renewedBy) - lease
    const owner = group.pending.seek(id) ? group.ownerHere() : null
    if (owner === null || since <= time) continue
    moveJob(step, { kind: 'renewal', group, entryId: id, time: since })
    group.claim(id, owner, since, null)
  }
}

/** @param step its stream may be a new one that has no key yet @returns how many entries were deleted at once */
function applyChange(step: DeliveryStep, change: QueueChange): number | ErrorReply {
  const { state, key, stream, at } = step
  const retention = retentionWith(stream, key, change.retention, at.now)
  if (isError(retention)) return retention
  const unmanaged = change.groups.filter(({ group }) => group.management === null)
  if (stream.groups.managed.length + unmanaged.length > limits.managedGroupsMax)
    return tooManyManaged
  const refusal =
    change.groups.map(each => refusalOf(step, each)).find(each => each !== null) ??
    state.shared.growth.tryTake(unmanaged.reduce((sum, each) => sum + addedBytes(each), 0))
  if (refusal !== null) return refusal
  const { length } = stream
  if (!state.has(key)) state.put(key, stream)
  for (const each of change.groups) {
    if (!stream.groups.has(each.name)) {
      stream.groups.add(each.name, each.group)
      addSkips(stream, each.name, MIN_ID, skipsOfNewGroup(step, each.name, MIN_ID))
      state.notify(EVENT.STREAM, 'xgroup-create', key)
    }
    if (each.name === WORKERS && each.group.management === null) stream.queue?.unpinGroup()
    spareRunningJobs(step, each)
    manageGroup(step, each)
  }
  if (Object.keys(change.retention).length > 0) deliveryOf(stream).retention = retention
  state.queues?.change(key)
  groupsChanged(step)
  noteUnannounced(state, key)
  return length - stream.length
}

/**
 * Stores settings that the defaults of workers leave alone, and creates the groups.
 *
 * @param isPartition a new partition deletes finished jobs. A plain stream may have another use, so only a worker does
 * @returns how many entries were deleted at once
 */
export function configureQueue(
  step: DeliveryStep,
  settings: QueueSettings,
  isPartition: boolean,
): number | ErrorReply {
  const { stream } = step
  const { timeoutMs, paused, maxRunning, tenants } = settings
  const given = fieldsOf(settings)
  const groups = [...new Set(settings.groups?.map(latin1Of))]
    .filter(name => name !== WORKERS && settingsOf(stream, name) === undefined)
    .map(name => groupChange(stream, name, QUEUE_GROUP))
  const workers = { ...(settingsOf(stream, WORKERS) ?? QUEUE_GROUP), ...given }
  if (maxRunning !== undefined) workers.maxInFlight = maxRunning
  groups.push(groupChange(stream, WORKERS, workers, paused))
  const kept = limitsFor(stream, settings, step.at.level)
  const retention = kept ?? (isPartition ? KEEPS_NONE : {})
  const deleted = applyChange(step, { groups, retention })
  if (isError(deleted)) return deleted
  for (const field of [...Object.keys(given), ...(kept === null ? [] : ['maxLength'])])
    queueStateOf(stream).pin(field)
  if (settings.keepFinished !== undefined && step.at.level >= KEEPING_LEVEL)
    queueStateOf(stream).forgetGiven(OPTION_BITS.keepFinished)
  if (timeoutMs !== undefined) queueStateOf(stream).storeTimeout(timeoutMs)
  if (tenants !== undefined) configureDefaults(step, tenants)
  return deleted
}

/** Gives the worker's group its settings, and creates `workers`, whose jobs must outlast other groups' acks. */
export function joinQueue(step: DeliveryStep, join: Join): Joined | ErrorReply {
  const { stream } = step
  const joining = new Joining(stream, join)
  const settings = joining.groupSettings()
  const retention = joining.retention(step.at.level)
  const timeout = joining.timeout()
  if (joining.isUndecided) return undecided
  const paused = joining.starts ? join.settings.paused : undefined
  const groups = [groupChange(stream, join.group, settings, paused)]
  if (join.group !== WORKERS && !stream.groups.has(WORKERS))
    groups.push(groupChange(stream, WORKERS, QUEUE_GROUP))
  const deleted = applyChange(step, { groups, retention })
  if (isError(deleted)) return deleted
  const queue = queueStateOf(stream)
  const isChosen = join.settings.keepFinished !== undefined || retention === KEEPS_ALL
  if (isChosen && 'maxLength' in retention) queue.pin('maxLength')
  queue.setOptions(join.group, { given: joining.given, timeout })
  return { deleted, inherited: joining.inherited, replaced: joining.replaced }
}

/**
 * Decides each option for one worker. It changes nothing.
 *
 * A worker that starts applies what it gives, and resets what it omits. One that resumes applies only what has fallen
 * back to its default, so it never undoes a later change.
 */
class Joining {
  readonly starts: boolean
  /** The options that the worker omits, and that keep a value which another worker has given. */
  readonly inherited: Mutable<QueueSettings> = {}
  /** The values that others have given, and that this worker's differing ones replace. */
  readonly replaced: Mutable<QueueSettings> = {}
  /** See `GroupOptions.given`. */
  given: number
  /** The worker would reset an option whose worker may be running. */
  isUndecided = false
  readonly #stream: Stream
  readonly #join: Join
  readonly #current: GroupSettings | undefined
  readonly #ownTimeout: number | null
  /** Whether any worker has joined the group before. Other consumers give no options. */
  readonly #isWorked: boolean

  constructor(stream: Stream, join: Join) {
    const current = settingsOf(stream, join.group)
    const options = current && stream.queue?.optionsOf(join.group)
    this.#stream = stream
    this.#join = join
    this.#current = current
    this.#ownTimeout = options?.timeout ?? null
    this.#isWorked = options !== undefined || (current?.consumerTtl ?? 0) > 0
    this.starts = !join.resumes || !this.#isWorked
    this.given = options?.given ?? 0
  }

  groupSettings(): GroupSettings {
    const stream = this.#stream
    const { group, settings: own, held, doubtful } = this.#join
    const current = this.#current ?? QUEUE_GROUP
    const hasPins = group === WORKERS && this.#current !== undefined
    const wanted = { ...QUEUE_GROUP, ...fieldsOf(own) }
    const settings: Mutable<GroupSettings> = { ...current }
    for (const option of GROUP_OPTIONS) {
      const bit = OPTION_BITS[option]
      const isPinned = hasPins && isConfigured(stream, option)
      const isHeld = this.#isWorked && (held & bit) !== 0
      const isDefault = agreeOn(option, current, QUEUE_GROUP)
      if (own[option] !== undefined) {
        const wasReset = isDefault && !isPinned && (this.given & bit) === 0
        this.given |= bit
        if (!this.starts && !wasReset) continue
        if (this.starts && (isHeld || isPinned) && !agreeOn(option, current, wanted))
          Object.assign(this.replaced, optionIn(current, option))
      } else if (!this.starts) continue
      else if (isHeld) {
        if (!isDefault) Object.assign(this.inherited, optionIn(current, option))
        continue
      } else if (isPinned) continue
      else {
        this.isUndecided ||= this.#isWorked && !isDefault && (doubtful & bit) !== 0
        this.given &= ~bit
      }
      for (const field of FIELDS[option]) settings[field] = wanted[field]
    }
    if (!this.starts) return settings
    if (!(hasPins && stream.queue?.isPinned('orderBy'))) settings.orderBy = JOB_FIELDS.order
    if (!(hasPins && stream.queue?.isPinned('consumerTtl'))) settings.consumerTtl = CONSUMER_TTL_MS
    return settings
  }

  /** All groups share the stream's entries, so a `keepFinished` that was given stays until it is given again. */
  retention(level: Level): Partial<Retention> {
    const { queue, delivery } = this.#stream
    const { settings, held, doubtful } = this.#join
    const { keepFinished } = settings
    const bit = OPTION_BITS.keepFinished
    const isPinned = queue?.isPinned('maxLength') === true
    const maxAge = delivery?.retention.maxAge ?? NO_LIMIT
    if (level >= KEEPING_LEVEL && maxAge !== NO_LIMIT) {
      const given = this.starts ? keepFinished : undefined
      const change = limitsBesideRetention(this.#stream, given, level)
      if (change !== null && given !== undefined) this.given |= bit
      return change ?? {}
    }
    /** Null: nobody has told the stream to delete finished entries. */
    const kept =
      delivery?.retention.policy === 'acked' ? keepFinishedOf(delivery.retention, level) : null
    if (keepFinished !== undefined) {
      const isUnrecorded = !isPinned && (kept === 0 || kept === keepFinished)
      if (!this.starts && !isUnrecorded) return {}
      if (isPinned && kept !== null && kept !== keepFinished) this.replaced.keepFinished = kept
      this.given |= bit
      return { maxLength: maxLengthFor(keepFinished, maxAge, level), policy: 'acked' }
    }
    if (!this.starts) return {}
    if (isPinned || (kept !== null && (held & bit) !== 0)) {
      const isOfWorker = !isPinned || queue.wasGiven(bit)
      if (kept && isOfWorker) this.inherited.keepFinished = kept
      return {}
    }
    if (level >= KEEPING_LEVEL) {
      if (kept !== null || delivery?.hasLimit) return {}
      if (!hasOtherUse(this.#stream, this.#join.group)) return KEEPS_NONE
      this.inherited.keepFinished = NO_LIMIT
      return KEEPS_ALL
    }
    this.isUndecided ||= Boolean(kept) && (doubtful & bit) !== 0
    return KEEPS_NONE
  }

  /** The group's own time limit. Omitting it has never reset it. */
  timeout(): number | null {
    const { timeoutMs } = this.#join.settings
    const [bit, own] = [OPTION_BITS.timeoutMs, this.#ownTimeout]
    if (timeoutMs === undefined) {
      if (this.starts && own !== null && own !== this.#stream.queue?.timeout)
        this.inherited.timeoutMs = own
      return own
    }
    const applies = this.starts || (this.given & bit) === 0
    const before = own ?? (this.#stream.queue?.timeout || null)
    if (this.starts && before !== null && before !== timeoutMs) this.replaced.timeoutMs = before
    this.given |= bit
    return applies ? timeoutMs : own
  }
}
