// The commands about a load as a whole, which any process may send, and their replies.

import type { Database } from '../base/database.ts'
import { clientErrorOf } from '../base/errors.ts'
import { LEVELS, type Level, REDIS_8_LEVEL } from '../base/level.ts'
import { SLOT_COUNT, slotOfKey } from '../base/slot.ts'
import type { Ranges } from '../base/slot-ownership.ts'
import type { Ms, ShardId, Slot } from '../base/types.ts'
import { ReplyError, SlotcastError } from '../client/errors.ts'
import type { ExecuteOptions, Executor } from '../client/executor.ts'
import type { Word } from '../client/session/call.ts'
import type { Pairs, Value } from '../client/session/value.ts'
import type { Position } from '../machine/load/frames.ts'
import type { RefPolicy } from '../machine/stream/groups/references.ts'
import type { JoinFacts } from '../machine/stream/join-plan.ts'
import { half, type StreamId } from '../machine/stream/stream-id.ts'
import type { Gap } from '../machine/stream/tenants/backlog-ledger.ts'
import { attempts, retryClock } from '../system/retry.ts'

/** The load has failed, or the target does not answer. */
export class LoadError extends Error {}

/** The target cannot take the load. Nothing was loaded. */
export class LoadRefused extends Error {}

export type LoadRecord = {
  readonly id: number
  readonly attempt: number
  readonly name: string
  readonly isExclusive: boolean
  readonly state: 'open' | 'ending' | 'aborting' | 'ended' | 'aborted'
  /** Why it is broken; empty: it is not. */
  readonly flaw: string
  /** Unix time at which it began. */
  readonly since: Ms
}

export type TargetShard = {
  readonly id: ShardId
  readonly ranges: Ranges
  /** A key of the shard, by which the client finds its leader. */
  readonly key: string
}

export type TargetStatus = {
  readonly load: LoadRecord | null
  readonly hasSlots: boolean
  /** Those with slots. */
  readonly shards: readonly TargetShard[]
}

export type ShardStatus = {
  readonly shard: ShardId
  readonly load: number
  readonly attempt: number
  readonly phase: string
  readonly flaw: string
  /** All keys of the shard. */
  readonly keys: number
  /** They all are streams that have never had an entry. */
  readonly isBlank: boolean
  /** Of the load: keys that have appeared, keys that were left out because they existed, and bytes. */
  readonly loaded: number
  readonly kept: number
  readonly bytes: number
  readonly positions: ReadonlyMap<string, Position>
}

/** Longer than a node waits for the meta shard and then for the end of a load. */
const CALL_MS: Ms = 10_000
export const PAUSE_MS: Ms = 50
/** Commands about the load are repeated for so long. An election takes much less. */
const RETRIES = { deadlineMs: 30_000, pauseMs: PAUSE_MS }
export const TOO_OLD = `the target is below cluster version ${REDIS_8_LEVEL}, which a load needs`
export const HOW_TO_UPGRADE =
  'upgrade all its nodes, and let the version rise: `slotcast ctl upgrade` shows what is missing'

/** Whether the same call may succeed later. Every command of a load can be repeated. */
export function isPassing(error: unknown): error is SlotcastError {
  return error instanceof SlotcastError && (error.retryable || error.code === 'INDOUBT')
}

export function asLoadError(error: unknown): unknown {
  if (!(error instanceof SlotcastError)) return error
  return new LoadError(error.message.replace(/^ERR /, ''), { cause: error })
}

export function send(
  target: Executor,
  words: readonly Word[],
  key: Word | null,
  deadlineMs: Ms,
  as: ExecuteOptions['as'] = 'text',
): Promise<Value> {
  return target.execute(words, { key, marked: false, deadlineMs, as })
}

/** Sends a command until it is answered. @throws LoadError */
export async function ask(
  target: Executor,
  words: readonly Word[],
  key: Word | null = null,
  as: ExecuteOptions['as'] = 'text',
): Promise<Value> {
  let failure: unknown
  for await (const _ of attempts(retryClock, RETRIES)) {
    try {
      return await send(target, words, key, CALL_MS, as)
    } catch (error) {
      failure = error
      if (!isPassing(error)) break
    }
  }
  throw asLoadError(failure)
}

/** The first number whose digits are a key of each slot, as far as they were needed. */
const keyOfSlot = new Map<Slot, string>()
let nextKey = 0

function keyIn(slot: Slot): string {
  for (; !keyOfSlot.has(slot) && keyOfSlot.size < SLOT_COUNT; nextKey += 1) {
    const key = String(nextKey)
    if (!keyOfSlot.has(slotOfKey(key))) keyOfSlot.set(slotOfKey(key), key)
  }
  return keyOfSlot.get(slot) as string
}

function fieldsOf(value: Value | undefined) {
  const pairs = value as Pairs
  return {
    value: (name: string) => pairs.get(name) ?? null,
    text: (name: string) => String(pairs.get(name)),
    number: (name: string) => Number(pairs.get(name)),
    list: (name: string) => pairs.get(name) as readonly Value[],
  }
}

function recordOf(value: Value): LoadRecord | null {
  if (value === null) return null
  const { text, number } = fieldsOf(value)
  return {
    id: number('id'),
    attempt: number('attempt'),
    name: text('name'),
    isExclusive: number('exclusive') === 1,
    state: text('state') as LoadRecord['state'],
    flaw: text('flaw'),
    since: number('since'),
  }
}

function shardsOf(value: Value): TargetShard[] {
  const { number, list } = fieldsOf(value)
  const ends = list('slots').map(Number)
  const ranges = ends.flatMap((first, i) =>
    i % 2 === 0 ? { first, last: Number(ends[i + 1]) } : [],
  )
  return ranges[0] === undefined
    ? []
    : [{ id: number('shard'), ranges, key: keyIn(ranges[0].first) }]
}

/** Sends BEGIN, STATUS, END or ABORT, which all have the same reply. */
export async function askLoad(target: Executor, words: readonly Word[]): Promise<TargetStatus> {
  const { value, number, list } = fieldsOf(await ask(target, ['SLOTCAST', 'LOAD', ...words]))
  return {
    load: recordOf(value('load')),
    hasSlots: number('has_slots') === 1,
    shards: list('shards').flatMap(shardsOf),
  }
}

export async function shardStatus(target: Executor, shard: TargetShard): Promise<ShardStatus> {
  const reply = await ask(target, ['SLOTCAST', 'LOAD', 'STATUS', shard.id], shard.key)
  const { text, number, list } = fieldsOf(reply)
  const positions = list('offsets')
    .map(fieldsOf)
    .map(({ text, number }) => {
      const position = {
        replid: text('replid'),
        offset: number('offset'),
        database: number('database'),
      }
      return [text('source'), position] as const
    })
  return {
    shard: shard.id,
    load: number('load'),
    attempt: number('attempt'),
    phase: text('phase'),
    flaw: text('flaw'),
    keys: number('keys'),
    isBlank: number('blank') === 1,
    loaded: number('loaded'),
    kept: number('kept'),
    bytes: number('bytes'),
    positions: new Map(positions),
  }
}

export function idOf(value: Value | undefined): StreamId {
  const [ms = '', seq = ''] = String(value).split('-')
  return { ms: half(BigInt(ms)), seq: half(BigInt(seq)) }
}

function askAbout(
  subject: 'STREAM' | 'GAPS',
  target: Executor,
  { shards, hasSlots }: TargetStatus,
  database: Database,
  key: string,
): Promise<Value> {
  const slot = hasSlots ? slotOfKey(key) : 0
  const shard = shards.find(({ ranges }) =>
    ranges.some(({ first, last }) => first <= slot && slot <= last),
  )
  if (shard === undefined) throw new LoadError(`no shard of the target has slot ${slot}`)
  const words = ['SLOTCAST', 'LOAD', subject, shard.id, database, Buffer.from(key, 'latin1')]
  return ask(target, words, shard.key)
}

/** From TENANTS_LEVEL on. @returns the IDs that a backlog has lost; null: it has no queue that could tell */
export async function backlogGaps(
  target: Executor,
  status: TargetStatus,
  database: Database,
  key: string,
): Promise<Gap[] | null> {
  const gaps = (await askAbout('GAPS', target, status, database, key)) as readonly Value[] | null
  return (
    gaps?.map(fieldsOf).map(({ value, number }) => ({
      after: idOf(value('after')),
      last: idOf(value('last')),
      isTrim: number('trim') === 1,
    })) ?? null
  )
}

/** From JOIN_LEVEL on. @param key as latin1 text @returns null: it is no stream */
export async function streamFacts(
  target: Executor,
  status: TargetStatus,
  database: Database,
  key: string,
): Promise<(JoinFacts & { readonly isDamaged: boolean }) | null> {
  const reply = await askAbout('STREAM', target, status, database, key)
  if (reply === null) return null
  const { value, text, number } = fieldsOf(reply)
  return {
    length: number('length'),
    bytes: number('bytes'),
    groupCount: number('groups'),
    // Earlier builds have no tenants, and do not tell.
    configuredCount: number('configured_tenants') || 0,
    isDamaged: number('damaged') === 1,
    isBlank: number('blank') === 1,
    isWhole: number('whole') === 1,
    isTimed: number('timed') === 1,
    origin: idOf(value('origin')),
    firstId: idOf(value('first_id')),
    lastId: idOf(value('last_id')),
    trimmedTo: idOf(value('trimmed_to')),
    retention: {
      maxLength: number('maxlen'),
      maxAge: number('maxage'),
      maxBytes: number('maxbytes'),
      policy: text('policy') as RefPolicy,
      deadLetter: '',
    },
  }
}

/** Changes nothing. `load` is the newest one, which may have ended. */
export async function inspectTarget(
  target: Executor,
): Promise<TargetStatus & { keys: number; isBlank: boolean }> {
  const status = await askLoad(target, ['STATUS']).catch((error: unknown) => {
    const isOld =
      error instanceof LoadError &&
      clientErrorOf(`ERR ${error.message}`).reason === 'UNKNOWN_SUBCOMMAND'
    throw isOld ? new LoadRefused(`${TOO_OLD}. To continue, ${HOW_TO_UPGRADE}`) : error
  })
  const shards = await Promise.all(status.shards.map(shard => shardStatus(target, shard)))
  return {
    ...status,
    keys: shards.reduce((sum, { keys }) => sum + keys, 0),
    isBlank: shards.every(({ isBlank }) => isBlank),
  }
}

/** Nodes that know loads may still keep to an earlier cluster version. False if the user may not ask. */
export async function isTooOld(target: Executor): Promise<boolean> {
  return (await levelOf(target)) < REDIS_8_LEVEL
}

/** The cluster version; the newest one if the user may not ask. */
export async function levelOf(target: Executor): Promise<Level> {
  const reply = await ask(target, ['SLOTCAST', 'LEVEL']).catch((error: unknown) => {
    if (error instanceof LoadError && error.cause instanceof ReplyError) return null
    throw error
  })
  return reply === null ? LEVELS.max : fieldsOf(reply).number('level')
}

/** Whether the cluster has answered with a refusal, as opposed to not at all. */
export function isRefusal(error: unknown): error is LoadError {
  return (
    error instanceof LoadError && error.cause instanceof ReplyError && error.cause.code === 'ERR'
  )
}

/**
 * The entry of a schedule among the delayed jobs of `queue`. Both names are latin1 text.
 *
 * @returns null: there is none
 */
export async function scheduleEntry(
  target: Executor,
  queue: string,
  name: string,
): Promise<StreamId | null> {
  const key = Buffer.from(queue, 'latin1')
  const words = ['XJOB', 'GET', key, 'SCHEDULE', Buffer.from(name, 'latin1')]
  const reply = await ask(target, words, key).catch((error: unknown) => {
    // A key of another type has no schedules.
    const cause = error instanceof LoadError ? error.cause : null
    if (cause instanceof ReplyError && cause.code === 'WRONGTYPE') return null
    throw error
  })
  return reply === null ? null : idOf(fieldsOf(reply).text('entry').replace('later:', ''))
}

async function finish(target: Executor, word: 'END' | 'ABORT', id: number): Promise<void> {
  let state = ''
  for await (const _ of attempts(retryClock, RETRIES)) {
    const { load } = await askLoad(target, [word, id])
    if (load?.id !== id || load.state === 'ended' || load.state === 'aborted') return
    state = load.state
  }
  throw new LoadError(`load ${id} is still ${state}: a shard of the target does not answer`)
}

/** Opens the target to its clients. Returns when all shards have. */
export function endLoad(target: Executor, id: number): Promise<void> {
  return finish(target, 'END', id)
}

/** Removes all keys if the load is exclusive. Returns when all shards have. */
export function abortLoad(target: Executor, id: number): Promise<void> {
  return finish(target, 'ABORT', id)
}
