// Decides what becomes of each key in the target, which may have a key of that name.

import { Refused } from '../../base/errors.ts'
import {
  JOIN_LEVEL,
  JOURNAL_LEVEL,
  OWN_KEYS_LEVEL,
  PARTITIONS_LEVEL,
  TABLE_LEVEL,
  TENANTS_LEVEL,
} from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { counted, spellKey } from '../../base/readable.ts'
import { slotOfKey } from '../../base/slot.ts'
import type { Executor } from '../../client/executor.ts'
import { ask, streamFacts } from '../../load/target.ts'
import { ownerOf } from '../../machine/load/carried-journals.ts'
import type { IfExists } from '../../machine/load/frames.ts'
import {
  companionOf,
  deadLetterKeysOf,
  laterKeyOf,
} from '../../machine/stream/delivery/companions.ts'
import { cellsKeyOf, tableKeyOf } from '../../machine/stream/jobs/table/table-key.ts'
import { type JoinFacts, planJoin } from '../../machine/stream/join-plan.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { compareIds, equalIds, MIN_ID } from '../../machine/stream/stream-id.ts'
import { activeTenantsOf } from '../../machine/stream/tenants/configuring.ts'
import { backlogNameOf } from '../../machine/stream/tenants/names.ts'
import type { LiveQueue } from './live-queues.ts'
import { foreseeMerge, obstacleText, passedGroups } from './merge-check.ts'
import { judgeBacklog, placeAll, type WithQueue } from './past-backlogs.ts'
import { hasJournals, isCellTable } from './past-journals.ts'
import { isList, type PastKey, type PastQueue, queuePartOf } from './past-keys.ts'
import { isTable, lackedBy, type Table } from './past-tables.ts'
import type { Conflict, Placed, Target } from './placed.ts'

export const QUESTIONS_AT_ONCE = 256
const NO_JOINS = `below cluster version ${JOIN_LEVEL}, a stream that exists gets no jobs back. --replace restores it, and drops its newer entries`
const IS_DAMAGED =
  'the live queue or one of its tables has entries that are damaged on every running replica. Repair or drop those first, or use --replace'
const NO_RENAME =
  "a partitioned queue cannot be renamed, since its keys follow from its name. Leave out --rename, or copy only its partitions with --keys 'NAME:*'"
const NOT_REPLACED =
  'a restore that goes on replaces no partitioned queue, which may have new jobs by now. To replace it, run the command once more'
const TWO_WAYS = '--rename puts the old value beside it, and --replace overwrites it'
const IS_OLDER =
  'the live stream began before that of the backup, so the old entries cannot go in front. Let its jobs finish, delete it and restore again'
const NO_TABLES = `a table of job ids needs cluster version ${TABLE_LEVEL}. Until you have upgraded the target and restored again, these ids can be added a second time, and their jobs are not found by them`
const NO_TENANTS = `a queue with tenants needs cluster version ${TENANTS_LEVEL}. Upgrade the target, and restore again`
const NO_JOURNALS = `jobs with steps, sleeps, signals or children need cluster version ${JOURNAL_LEVEL}. Upgrade the target, and restore again`
const NO_OWN_KEYS = `needs cluster version ${OWN_KEYS_LEVEL} for its ordering keys or its paused tenants. Upgrade the target, and restore again`
const TABLE_IS_OLDER =
  'the live table of job ids began before that of the backup, so the old ids cannot go in front. Let the jobs of its queue finish, delete the queue and restore again'

/** For the load. A client may make a key after it was asked for, so only the shard decides. */
export function ifExistsOf(
  { fate, parent, queue, record, backlog, name }: Placed,
  { hasJoins }: Target,
  conflict: Conflict,
): IfExists {
  // A queue that was not there to be replaced may have new jobs by now.
  const mayBeQueue = queue !== null || (hasJoins && record.value instanceof Stream)
  if (conflict === 'replace' && mayBeQueue && fate !== 'replaced') return 'join'
  const mayBeTrimmed = parent === null || backlog !== undefined
  if (conflict === 'replace' || (conflict === 'merge' && mayBeTrimmed)) return conflict
  // The copy of a queue may have drained its backlog since an earlier restore.
  const feedsQueue = backlog !== undefined && backlogNameOf(name) !== null
  return hasJoins && (fate !== 'renamed' || feedsQueue) ? 'join' : 'keep'
}

/** @param conflict null: the target is empty */
export function placed(
  keys: Iterable<PastKey>,
  target: Target,
  conflict: Conflict | null,
): Iterable<Placed> | AsyncIterable<Placed> {
  if (conflict === null) return allRestored(keys, target)
  return placeAll(keys, QUESTIONS_AT_ONCE, async key => {
    const misfit = misfitOf(key, target)
    return misfit ?? checked(await place(key, target, conflict), target)
  })
}

/** Places the keys that reshape.ts has made. The live queue has their form, and keeps all that it has. */
export function placedBeside(keys: Iterable<PastKey>, target: Target): AsyncIterable<Placed> {
  return placeAll(keys, QUESTIONS_AT_ONCE, async key => ({
    ...checked(await placeKey(key, target, 'keep'), target),
    isListed: true,
  }))
}

function* allRestored(keys: Iterable<PastKey>, target: Target): Generator<Placed> {
  const meetsBlank = target.keys > 0
  for (const key of keys)
    yield misfitOf(key, target) ?? checked({ ...fated(key, 'restored'), meetsBlank }, target)
}

function fated(key: PastKey, fate: Placed['fate'], name = key.record.key): Placed {
  const { database, record, parent, queue, backlog, journals } = key
  return { database, record, parent, queue, backlog, journals, name, fate }
}

function omitted(key: PastKey, why: string, name = key.record.key): Placed {
  return { ...fated(key, 'omitted'), omission: { database: key.database, name, why } }
}

function needsOwnKeys(value: PastKey['record']['value']): boolean {
  if (!(value instanceof Stream)) return false
  const hasWide = value.groups.managed.some(([, { management }]) => management?.lanes?.hasWide)
  return hasWide || value.queue?.tenants?.pausesAll === true
}

/** @returns null: the target can have such a key */
function misfitOf(key: PastKey, { hasSlots, level }: Target): Placed | null {
  const { database, queue, backlog, record } = key
  if (queue?.isWhole === true && level < PARTITIONS_LEVEL) {
    const why = `a partitioned queue needs cluster version ${PARTITIONS_LEVEL}. Upgrade the target, and restore again`
    return omitted(key, why, queue.name)
  }
  const takesTurns = record.value instanceof Stream && activeTenantsOf(record.value) !== null
  if (level < TENANTS_LEVEL && (takesTurns || backlog?.hasQueue === true))
    return omitted(key, NO_TENANTS, queue?.name ?? backlog?.queue)
  const needsCells = hasJournals(record.value) || key.journals !== undefined || isCellTable(record)
  if (level < JOURNAL_LEVEL && needsCells) return omitted(key, NO_JOURNALS, queue?.name)
  if (level < TABLE_LEVEL && isTable(key.record.value)) return omitted(key, NO_TABLES)
  // Without its stream the ids of such a queue would name no jobs, so it cannot just be left out.
  if (level < OWN_KEYS_LEVEL && needsOwnKeys(record.value))
    throw new Refused(`the queue ${spellKey(Buffer.from(record.key, 'latin1'))} ${NO_OWN_KEYS}`)
  if (!hasSlots || database === 0) return null
  const why = `it is in database ${database}, and a cluster with slots has only 0. Restore it into a cluster without slots`
  return omitted(key, why, queue?.name)
}

/** Omits a key that would break the load. */
function checked(key: Placed, { hasSlots }: Target): Placed {
  const { record, name, fate } = key
  if (fate === 'kept' || fate === 'omitted' || fate === 'reshaped') return key
  if (name.length > limits.keyBytesMax)
    return omitted(key, 'its new name is too long. Give --rename a shorter one')
  // A renamed stream gets companions of its own.
  if (!hasSlots || !(record.value instanceof Stream) || fate === 'renamed') return key
  const foreign = deadLetterKeysOf(name, record.value).find(dead => slotOfKey(dead) !== record.slot)
  if (foreign === undefined) return key
  const dead = spellKey(Buffer.from(foreign, 'latin1'))
  const why = `its dead letters go to ${dead} in another slot. Restore it into a cluster without slots`
  return omitted(key, why)
}

async function place(key: PastKey, target: Target, conflict: Conflict): Promise<Placed> {
  if (key.queue !== null) return placeInQueue(key, key.queue, target, conflict)
  const form = typeof conflict === 'string' ? queuePartOf(key)?.form : undefined
  if (form === undefined) return placeKey(key, target, conflict)
  // One answer serves all companions. A target may have millions of streams, so theirs are not kept.
  const count =
    key.parent === null
      ? await target.queues.countIn(form.database, form.name)
      : (await target.queues.known(form.database, form.name)).count
  if (!count) return placeKey(key, target, conflict)
  const { obstacle } = await target.queues.known(form.database, form.name)
  return obstacle === null ? fated(key, 'reshaped') : omitted(key, obstacle, form.name)
}

async function placeInQueue(
  key: PastKey,
  { name, count, isWhole }: PastQueue,
  target: Target,
  conflict: Conflict,
): Promise<Placed> {
  if (isWhole && typeof conflict !== 'string') return omitted(key, NO_RENAME, name)
  const live = await target.queues.known(key.database, name)
  if (isWhole && live.obstacle !== null) return omitted(key, live.obstacle, name)
  if (hasOtherForm(live, count) && queuePartOf(key) !== null) return fated(key, 'reshaped')
  const first = await target.queues.atCheck(key.database, name)
  const isListed = first.isListed && first.count === count
  // What a lost queue has by now are new jobs. An earlier attempt may have found it lost.
  const isSpared = conflict === 'replace' && (!isListed || target.load?.state === 'open')
  const lacksOnlyList =
    isWhole && conflict !== 'replace' && !first.isListed && first.count === count
  const one = {
    ...(await placeKey(key, target, isSpared ? 'keep' : conflict)),
    isListed,
    lacksOnlyList,
  }
  return isList(key) && isSpared && isListed ? { ...one, warning: NOT_REPLACED } : one
}

export function hasOtherForm(live: LiveQueue, count: number): boolean {
  return live.count !== null && live.count !== count
}

/** The shard searches a live queue with tenants, and may read cells. A block that no replica has would stop it. */
async function placeKey(key: WithQueue, target: Target, conflict: Conflict): Promise<Placed> {
  const one = await placeUnchecked(key, target, conflict)
  const { database, record, backlog } = key
  const hasTenants = record.value instanceof Stream && activeTenantsOf(record.value) !== null
  const own = hasTenants || hasJournals(record.value) ? record.key : null
  const queue =
    backlog?.queue ?? own ?? (key.journals ? ownerOf(record.value as Stream, key.journals) : null)
  const joins = target.level >= TENANTS_LEVEL && (one.fate === 'merged' || one.fate === 'restored')
  if (queue === null || !joins || key.placedQueue?.fate === 'replaced') return one
  const live = await streamFacts(await target.database(database), target, database, queue)
  return live?.isDamaged === true ? omitted(key, IS_DAMAGED, queue) : one
}

async function placeUnchecked(key: WithQueue, target: Target, conflict: Conflict): Promise<Placed> {
  if (key.backlog !== undefined && target.level >= TENANTS_LEVEL) {
    const copy = typeof conflict === 'string' ? '' : renamed(key, conflict.rename)
    const verdict = await judgeBacklog(key, target, conflict, copy)
    if (verdict !== null) return { ...fated(key, verdict.fate), ...verdict }
  }
  const executor = await target.database(key.database)
  const typeOf = async (name: string): Promise<string> => {
    const bytes = Buffer.from(name, 'latin1')
    return String(await ask(executor, ['TYPE', bytes], bytes))
  }
  const { parent, record, absentStreams = [] } = key
  // Jobs in a stream that nothing replaces stay, and so must their ids.
  for (const name of conflict === 'replace' ? absentStreams : [])
    if ((await streamFacts(executor, target, key.database, name))?.length)
      return placeKey(key, target, 'keep')
  if (typeof conflict !== 'string' && parent !== null && isTable(record.value)) {
    // The table goes where its jobs go, whether or not the live queue has one. They may all be delayed.
    const jobs = (absentStreams.includes(parent) && laterKeyOf(parent)) || parent
    const live = await streamFacts(executor, target, key.database, jobs)
    const isFree = live === null ? (await typeOf(jobs)) === 'none' : live.isBlank
    if (isFree) return placeKey(key, target, 'keep')
    const name = renamed(key, conflict.rename)
    return fated(key, (await typeOf(name)) === 'none' ? 'renamed' : 'kept', name)
  }
  const type = await typeOf(key.record.key)
  if (type === 'none') return fated(key, 'restored')
  if (type === 'list' && conflict === 'replace' && key.queue === null) {
    // The partitions would lose their list.
    const count = await target.queues.countIn(key.database, key.record.key)
    const why = `the name is taken by a queue with ${counted(count, 'partition')}. Delete that, or use --rename`
    if (count > 0) return omitted(key, why)
  }
  const isAsked = type === 'stream' && target.hasJoins
  const live = isAsked ? await streamFacts(executor, target, key.database, key.record.key) : null
  if (live?.isBlank === true) return { ...fated(key, 'restored'), meetsBlank: true }
  if (conflict === 'replace') return fated(key, 'replaced')
  if (typeof conflict === 'string') {
    if (type !== key.record.value.type)
      return omitted(key, `the name is taken by a ${type}. ${TWO_WAYS}`)
    if (type !== 'stream') return fated(key, 'kept')
    if (live !== null && isTable(record.value)) return placeTable(key, executor, live, target.isOwn)
    // Entries leave a companion when they arrive or are redriven, and must not come back.
    return placeStream(
      key,
      executor,
      live,
      conflict === 'merge' && key.parent === null,
      target.isOwn,
    )
  }
  const name = renamed(key, conflict.rename)
  return fated(key, (await typeOf(name)) === 'none' ? 'renamed' : 'kept', name)
}

/** @param live null: the target has no joins */
async function placeStream(
  key: PastKey,
  executor: Executor,
  live: JoinFacts | null,
  undoesTrim: boolean,
  isOwn: boolean,
): Promise<Placed> {
  const name = Buffer.from(key.record.key, 'latin1')
  const old = key.record.value as Stream
  const [kept, merged] = [fated(key, 'kept'), fated(key, 'merged')]
  const plan = live && planJoin(live, old, undoesTrim, Date.now())
  if (plan !== null)
    return 'why' in plan
      ? omitted(key, obstacleText(name, plan))
      : { ...merged, entries: (plan.isAnew ? old : plan.front).length, isTrimmed: !plan.isAnew }
  // Only the shard can tell whether the delayed jobs of a queue without entries have lost their journals.
  if (live !== null && old.entriesAdded === 0 && old.queue?.journals?.size)
    return { ...merged, entries: 0 }
  if (!isOwn && live !== null && old.length > 0 && beganBefore(live, old))
    return omitted(key, IS_OLDER)
  if (!undoesTrim) return live === null ? { ...kept, warning: NO_JOINS } : kept
  // Such a queue lacks only what its groups have finished.
  const isIntact = live?.retention.policy === 'acked' && !equalIds(live.origin, MIN_ID)
  const entries = await foreseeMerge(executor, name, old)
  if (typeof entries === 'string') return isIntact ? kept : omitted(key, entries)
  return entries === 0
    ? kept
    : { ...merged, entries, isTrimmed: true, warning: await passedGroups(executor, name, old) }
}

async function placeTable(
  key: PastKey,
  executor: Executor,
  live: JoinFacts,
  isOwn: boolean,
): Promise<Placed> {
  const { record } = key
  const old = record.value as Table
  const value = await lackedBy(executor, Buffer.from(record.key, 'latin1'), live, old)
  if (value === null) return fated(key, 'kept')
  // Its records would hide those of live jobs. No two journals have the same cells.
  const isOlder = !isCellTable(record) && live.firstId.ms < Number(old.firstId().ms) - 1
  if (!isOwn && value === old && isOlder) return omitted(key, TABLE_IS_OLDER)
  return fated({ ...key, record: { ...record, value } }, 'merged')
}

function beganBefore({ origin }: JoinFacts, old: Stream): boolean {
  return !equalIds(origin, MIN_ID) && compareIds(origin, old.lineage.origin) < 0
}

/** A companion gets the name that it would have beside its renamed stream. */
function renamed({ record: { key }, parent }: PastKey, pattern: string): string {
  const rename = (name: string): string => pattern.replaceAll('%k', () => name)
  const prefix = parent === null ? null : companionOf(parent, '')
  if (parent === null || prefix === null || !key.startsWith(prefix)) return rename(key)
  const keyOf = [tableKeyOf, cellsKeyOf].find(each => each(parent) === key)
  if (keyOf !== undefined) return keyOf(rename(parent)) ?? rename(key)
  return companionOf(rename(parent), key.slice(prefix.length)) ?? rename(key)
}
