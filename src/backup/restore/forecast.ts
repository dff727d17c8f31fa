// What a restore will do, and what stands in its way. It is counted for each slot, before the slots have their sources.

import { getOrMake } from '../../base/get-or-make.ts'
import { PARTITIONS_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { spellKey } from '../../base/readable.ts'
import { slotOfKey } from '../../base/slot.ts'
import { type Ranges, slotsIn } from '../../base/slot-ownership.ts'
import type { Ms, Slot } from '../../base/types.ts'
import { addSize, type Size } from '../../load/room.ts'
import { isDeadAt, type KeyRecord } from '../../machine/keys/key-record.ts'
import { packer } from '../../machine/keys/packed-value.ts'
import type { Value } from '../../machine/keys/value.ts'
import { mayClose } from '../../machine/stream/delivery/closable.ts'
import { deadLetterKeysOf } from '../../machine/stream/delivery/companions.ts'
import { NO_LIMIT } from '../../machine/stream/delivery/stream-delivery.ts'
import { mostBytesToDisk } from '../../machine/stream/extents/resident.ts'
import { isBlank } from '../../machine/stream/join-plan.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { HALF_MAX } from '../../machine/stream/stream-id.ts'
import { isList, queueIdOf } from './past-keys.ts'
import type { Placed, Target } from './placement.ts'

const KEPT_NAMED_MAX = 1_000
const OBSTACLES_MAX = 10
/** The row of a small key, and its place in the index (machine/keys/key-page.ts). */
const PACKED_KEY_BYTES = 48
const WAS_DELETING =
  'the queue was being deleted at that time, so it is not restored. `slotcast backup find` with --command DEL and an early enough --since prints a restore from before that'
const NO_LIST =
  "partitions come without their list, so no worker gets their jobs. Give --keys the queue's name, and a time at which it existed"

export const NO_COUNTS = {
  /** Keys, by their fate. */
  restored: 0,
  kept: 0,
  renamed: 0,
  replaced: 0,
  merged: 0,
  mergedEntries: 0,
  /** What happens at once when the cluster is open: keys, leases, and entries of streams. */
  expiringKeys: 0,
  endingLeases: 0,
  arrivingEntries: 0,
  expiringEntries: 0,
  trimmedEntries: 0,
}

export type Counts = typeof NO_COUNTS

export type Forecast = {
  readonly counts: Counts
  /** By the slots of the target. */
  readonly sizes: Map<Slot, Size>
  /** Of the keys that stay as they are. */
  readonly keptNames: string[]
  /** How many of the restored keys are streams that have never had an entry, in the backup and in the target. */
  blanks: number
  /** How many streams come back under their own names, where no live one is overwritten. */
  lostStreams: number
  /** Why the restore is refused, one sentence each. */
  readonly obstacles: string[]
  readonly warnings: string[]
}

/** Of the keys that one slot has of one partitioned queue, or of none. Only all shards together tell its state. */
type Share = Forecast & {
  readonly queue: string
  isDeleting: boolean
  /** The queue has its list after the restore. */
  isListed: boolean
}

/** By the slots of the backup, and by `queueIdOf`. */
type Shares = Map<Slot, Map<string, Share>>

export type ForecastTerms = {
  /** The time of the target. */
  readonly now: Ms
  /** 0: it has no extents. Undefined: it does not tell their size. */
  readonly extentBytes: number | undefined
  /** Whether a stream that cannot get its entries back is an obstacle, and not just left out. */
  readonly mustMerge: boolean
  /** Whether a value is sent as commands (rebuild.ts). */
  readonly isRebuilt: (value: Value) => boolean
}

const newForecast = (): Forecast => ({
  counts: { ...NO_COUNTS },
  sizes: new Map(),
  keptNames: [],
  blanks: 0,
  lostStreams: 0,
  obstacles: [],
  warnings: [],
})

const spelled = (key: string): string => spellKey(Buffer.from(key, 'latin1'))

export async function forecastsOf(
  keys: Iterable<Placed> | AsyncIterable<Placed>,
  target: Target,
  terms: ForecastTerms,
): Promise<Shares> {
  const forecasts: Shares = new Map()
  let named = 0
  for await (const key of keys) {
    const { record, name, fate } = key
    const forecast = shareOf(forecasts, key)
    const note = (texts: string[], text: string | null | undefined): void => {
      if (text && texts.length < OBSTACLES_MAX) texts.push(`${spelled(record.key)}: ${text}`)
    }
    note(terms.mustMerge ? forecast.obstacles : forecast.warnings, key.obstacle)
    note(forecast.warnings, key.warning)
    note(forecast.obstacles, key.refusal)
    if (fate === 'kept' && lacksNothing(key)) continue
    forecast.counts.mergedEntries += key.entries ?? 0
    forecast.counts[fate] += 1
    if (fate === 'kept') {
      named += 1
      if (named <= KEPT_NAMED_MAX) forecast.keptNames.push(spelled(name))
      continue
    }
    if (key.meetsBlank === true && isBlank(record.value)) forecast.blanks += 1
    if (record.value instanceof Stream && (fate === 'restored' || fate === 'merged'))
      forecast.lostStreams += 1
    note(forecast.obstacles, misfit(key, target))
    addSize(
      forecast.sizes,
      name === record.key ? record.slot : slotOfKey(name),
      sizeOf(key, target, terms),
    )
    if (fate !== 'merged') countDue(record, terms.now, forecast.counts)
  }
  return forecasts
}

function shareOf(shares: Shares, key: Placed): Share {
  const ofSlot = getOrMake(shares, key.record.slot, () => new Map<string, Share>())
  const share = getOrMake(ofSlot, queueIdOf(key), () => ({
    ...newForecast(),
    queue: key.queue?.name ?? '',
    isDeleting: false,
    isListed: key.queue === null,
  }))
  share.isDeleting ||= key.queue?.isDeleting === true
  share.isListed ||= key.isListed === true || isList(key)
  return share
}

/** The ids and records of jobs outlive a deleted stream, and clients make a list and its partitions again. */
function lacksNothing({ parent, queue, record: { value } }: Placed): boolean {
  return value instanceof Stream ? queue !== null && isBlank(value) : (parent ?? queue) !== null
}

/**
 * The sum over the slots that count. `deleted` has the queues that were being deleted, by `queueIdOf`.
 *
 * @param wantsAll these are left out, and are no obstacle
 */
export function totalOf(
  parts: readonly { readonly found: Shares; readonly ranges: Ranges }[],
  wantsAll: boolean,
): Forecast & { readonly deleted: ReadonlySet<string> } {
  const total = { ...newForecast(), deleted: new Set<string>() }
  const all = parts.flatMap(({ found, ranges }) =>
    slotsIn(ranges).flatMap(slot => [...(found.get(slot) ?? [])]),
  )
  for (const [id, own] of Map.groupBy(all, ([id]) => id)) {
    const shares = own.map(([, share]) => share)
    const queue = spelled(shares[0]?.queue ?? '')
    if (shares.some(share => share.isDeleting)) {
      total.deleted.add(id)
      const texts = wantsAll ? total.warnings : total.obstacles
      texts.unshift(`${queue}: ${WAS_DELETING}`)
      continue
    }
    if (!shares.some(share => share.isListed) && shares.some(share => share.lostStreams > 0))
      total.warnings.push(`${queue}: ${NO_LIST}`)
    for (const each of shares) add(total, each)
  }
  total.keptNames.splice(KEPT_NAMED_MAX)
  total.obstacles.splice(OBSTACLES_MAX)
  total.warnings.splice(OBSTACLES_MAX)
  return total
}

function add(total: Forecast, each: Forecast): void {
  for (const [name, count] of Object.entries(each.counts))
    total.counts[name as keyof Counts] += count
  for (const [slot, size] of each.sizes) addSize(total.sizes, slot, size)
  for (const name of each.keptNames) total.keptNames.push(name)
  total.blanks += each.blanks
  total.lostStreams += each.lostStreams
  for (const text of each.warnings) total.warnings.push(text)
  for (const text of each.obstacles) total.obstacles.push(text)
}

/** In memory and in extents together. */
export function wholeBytesOf(value: Value, samples: number): number {
  return value.memoryBytes(samples) + (value instanceof Stream ? value.storedBytes : 0)
}

/** A shard keeps a value twice while it arrives, but for the entries of a stream. */
function sizeOf(
  { name, record: { value } }: Placed,
  { level }: Target,
  terms: ForecastTerms,
): Size {
  if (packer.take(value))
    return { bytes: PACKED_KEY_BYTES + name.length + packer.size, passing: 0, stored: 0 }
  const whole = name.length + wholeBytesOf(value, Number.POSITIVE_INFINITY)
  if (!(value instanceof Stream))
    return { bytes: whole, passing: terms.isRebuilt(value) ? 0 : whole, stored: 0 }
  const { tail } = value.runs
  const stays = value.length === 0 || !mayClose(value, level)
  // The last block stays in memory.
  const sealed = value.bytes - tail.bytes + tail.sealedBytes
  const stored = stays ? 0 : mostBytesToDisk(sealed, terms.extentBytes)
  const entries = wholeBytesOf(Stream.of(value, value.runs, [], null), Number.POSITIVE_INFINITY)
  const freed = stored === 0 ? 0 : Math.floor((entries * stored) / value.bytes)
  // Rows arrive without their indexes.
  return { bytes: whole - freed, passing: Math.ceil((whole - entries) / 4), stored }
}

function misfit(
  { database, record, name, fate, queue }: Placed,
  { hasSlots, level }: Target,
): string | null {
  if (queue?.name === name && level < PARTITIONS_LEVEL)
    return `a partitioned queue needs cluster version ${PARTITIONS_LEVEL}`
  if (name.length > limits.keyBytesMax) return 'its new name is too long'
  if (!hasSlots) return null
  if (database !== 0) return `it is in database ${database}, and a cluster with slots has only 0`
  // A renamed stream gets companions of its own.
  if (!(record.value instanceof Stream) || fate === 'renamed') return null
  const foreign = deadLetterKeysOf(name, record.value).find(key => slotOfKey(key) !== record.slot)
  return foreign === undefined ? null : `its dead letters go to ${spelled(foreign)} in another slot`
}

function countDue(record: KeyRecord, now: Ms, counts: Counts): void {
  const stream = record.value
  if (isDeadAt(record, now)) counts.expiringKeys += 1
  if (isDeadAt(record, now) || !(stream instanceof Stream)) return
  for (const [, { management, order }] of stream.groups.managed) {
    const lease = management?.settings.lease ?? 0
    if (lease > 0) counts.endingLeases += order.leases(0, now - lease, Infinity).length
  }
  if (stream.delivery === null) return
  const { ends, retention } = stream.delivery
  counts.arrivingEntries += ends.countUntil(now, 'arrives')
  counts.expiringEntries += ends.countUntil(now, 'expires')
  const ms = now - retention.maxAge - 1
  if (retention.maxAge !== NO_LIMIT && ms >= 0)
    counts.trimmedEntries += stream.length - stream.countAfter({ ms, seq: HALF_MAX })
}
