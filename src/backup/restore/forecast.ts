// What a restore will do, and what stands in its way. It is counted for each slot, before the slots have their sources.

import { getOrMake } from '../../base/get-or-make.ts'
import { spellKey } from '../../base/readable.ts'
import { slotOfKey } from '../../base/slot.ts'
import { type Ranges, slotsIn } from '../../base/slot-ownership.ts'
import type { Ms, Slot } from '../../base/types.ts'
import { addSize, type Size } from '../../load/room.ts'
import { isDeadAt, type KeyRecord } from '../../machine/keys/key-record.ts'
import { packer } from '../../machine/keys/packed-value.ts'
import type { Value } from '../../machine/keys/value.ts'
import { mayClose } from '../../machine/stream/delivery/closable.ts'
import { NO_LIMIT } from '../../machine/stream/delivery/stream-delivery.ts'
import { mostBytesToDisk } from '../../machine/stream/extents/resident.ts'
import { isBlank } from '../../machine/stream/join-plan.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { HALF_MAX } from '../../machine/stream/stream-id.ts'
import { detached, idOfForm, isHead, isList, type QueueForm, queuePartOf } from './past-keys.ts'
import { hasEntries, isTable } from './past-tables.ts'
import type { Omission, Placed, Target } from './placed.ts'

const KEPT_NAMED_MAX = 1_000
const OMISSIONS_MAX = 10_000
const WARNINGS_MAX = 10
/** A key of this size is counted apart, so that it can be left out if the target has no room. */
const LARGE_BYTES_MIN = 1024 * 1024
/** The row of a small key, and its place in the index (machine/keys/key-page.ts). */
const PACKED_KEY_BYTES = 48
/** The objects of a key that the tool holds while it reshapes its queue. */
const HELD_KEY_BYTES = 512

export const NO_COUNTS = {
  /** Keys, by their fate. */
  restored: 0,
  kept: 0,
  renamed: 0,
  replaced: 0,
  merged: 0,
  omitted: 0,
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
  /** The keys and queues that cannot be restored, by their database and name. */
  readonly omissions: Map<string, Omission>
  readonly warnings: string[]
}

/**
 * Keys that are restored or left out together: a partitioned queue, a queue that is reshaped, or a large key. The unit
 * with the empty id has all other keys.
 */
export type Unit = Forecast & {
  readonly id: string
  /** The queue as the backup has it. A large key has the count 0. */
  readonly form: QueueForm
  /** Copies of the list and the settings of a partitioned queue. */
  readonly heads: Placed[]
  isDeleting: boolean
  /** The queue has its list after the restore, or needs none. */
  isListed: boolean
  /** The memory that the tool needs for the keys that are reshaped. */
  reshapedBytes: number
}

/** By the slots of the backup, and by id. Only all shards together tell the state of a unit. */
type Shares = Map<Slot, Map<string, Unit>>

export type ForecastTerms = {
  /** The time of the target. */
  readonly now: Ms
  /** 0: it has no extents. Undefined: it does not tell their size. */
  readonly extentBytes: number | undefined
  /** Whether a value is sent as commands (rebuild.ts). */
  readonly isRebuilt: (value: Value) => boolean
}

const newForecast = (): Forecast => ({
  counts: { ...NO_COUNTS },
  sizes: new Map(),
  keptNames: [],
  blanks: 0,
  lostStreams: 0,
  omissions: new Map(),
  warnings: [],
})

export const spelled = (key: string): string => spellKey(Buffer.from(key, 'latin1'))

export async function forecastsOf(
  keys: Iterable<Placed> | AsyncIterable<Placed>,
  target: Target,
  terms: ForecastTerms,
): Promise<Shares> {
  const forecasts: Shares = new Map()
  let [named, omissions] = [0, 0]
  const keptQueues = new Set<string>()
  for await (const key of keys) {
    const { record, name, fate, omission } = key
    const forecast = shareOf(forecasts, key)
    if (key.warning && forecast.warnings.length < WARNINGS_MAX)
      forecast.warnings.push(`${spelled(record.key)}: ${key.warning}`)
    if (fate === 'reshaped') {
      forecast.reshapedBytes += heldBytesOf(record.value)
      continue
    }
    if (fate === 'kept' && lacksNothing(key)) continue
    forecast.counts.mergedEntries += key.entries ?? 0
    forecast.counts[fate] += 1
    if (omission !== undefined) {
      if (omissions < OMISSIONS_MAX && addOmission(forecast, omission)) omissions += 1
      continue
    }
    if (fate === 'kept') {
      if (record.value instanceof Stream && record.value.queue?.tenants)
        keptQueues.add(`${key.database} ${name}`)
      named += 1
      if (named <= KEPT_NAMED_MAX) forecast.keptNames.push(spelled(name))
      continue
    }
    // A queue that gets a backlog back is not left out, although its own stream stays as it is.
    if (key.backlog !== undefined && keptQueues.delete(`${key.database} ${key.backlog.queue}`))
      forgetKept(forecast, spelled(key.backlog.queue))
    if (isHead(key)) forecast.heads.push(detached(key))
    if (key.meetsBlank === true && isBlank(record.value)) forecast.blanks += 1
    if (hasEntries(record.value) && (fate === 'restored' || fate === 'merged'))
      forecast.lostStreams += 1
    addSize(
      forecast.sizes,
      name === record.key ? record.slot : slotOfKey(name),
      sizeOf(key, target, terms),
    )
    if (fate !== 'merged') countDue(record, terms.now, forecast.counts)
  }
  return forecasts
}

function forgetKept({ counts, keptNames }: Forecast, name: string): void {
  counts.kept -= 1
  if (keptNames.includes(name)) keptNames.splice(keptNames.indexOf(name), 1)
}

/** @returns false: it has that name already, or too many */
export function addOmission(
  { omissions }: Pick<Forecast, 'omissions'>,
  omission: Omission,
): boolean {
  const id = `${omission.database} ${omission.name}`
  const isNew = !omissions.has(id) && omissions.size < OMISSIONS_MAX
  if (isNew) omissions.set(id, omission)
  return isNew
}

/** @returns null: the key is in the unit of all others */
export function unitFormOf(key: Placed): QueueForm | null {
  const { database, record, queue, fate } = key
  // Settings without a list say nothing of a plain queue that has their name by now.
  if (queue !== null)
    return { database, name: queue.count > 0 ? queue.name : record.key, count: queue.count }
  if (fate === 'reshaped') return queuePartOf(key)?.form ?? null
  const isLarge = wholeBytesOf(record.value, Number.POSITIVE_INFINITY) >= LARGE_BYTES_MIN
  return isLarge ? { database, name: record.key, count: 0 } : null
}

function newUnit(form: QueueForm | null): Unit {
  return {
    ...newForecast(),
    id: form === null ? '' : idOfForm(form),
    form: form ?? { database: 0, name: '', count: 0 },
    heads: [],
    isDeleting: false,
    isListed: false,
    reshapedBytes: 0,
  }
}

function shareOf(shares: Shares, key: Placed): Unit {
  const ofSlot = getOrMake(shares, key.record.slot, () => new Map<string, Unit>())
  const form = unitFormOf(key)
  const share = getOrMake(ofSlot, form === null ? '' : idOfForm(form), () => newUnit(form))
  share.isDeleting ||= key.queue?.isDeleting === true
  share.isListed ||= key.queue === null || key.isListed === true || isList(key)
  return share
}

/** The ids, records and backlogs of jobs outlive a deleted stream, and clients make a list and its partitions again. */
function lacksNothing({
  parent,
  queue,
  backlog,
  lacksOnlyList,
  record: { value },
}: Placed): boolean {
  if (lacksOnlyList === true || isTable(value) || (backlog?.hasQueue && parent !== null))
    return true
  return value instanceof Stream ? queue !== null && isBlank(value) : (parent ?? queue) !== null
}

/** Sums each unit over the slots that count. */
export function unitsOf(
  parts: readonly { readonly found: Shares; readonly ranges: Ranges }[],
): Unit[] {
  const units = new Map<string, Unit>()
  for (const { found, ranges } of parts)
    for (const slot of slotsIn(ranges))
      for (const [id, share] of found.get(slot) ?? []) {
        const unit = getOrMake(units, id, () => newUnit(id === '' ? null : share.form))
        addTo(unit, share)
        for (const head of share.heads) unit.heads.push(head)
        unit.isDeleting ||= share.isDeleting
        unit.isListed ||= share.isListed
        unit.reshapedBytes += share.reshapedBytes
      }
  return [...units.values()]
}

export function totalOf(forecasts: readonly Forecast[]): Forecast {
  const total = newForecast()
  for (const each of forecasts) addTo(total, each)
  total.keptNames.splice(KEPT_NAMED_MAX)
  total.warnings.splice(WARNINGS_MAX)
  return total
}

export function addTo(total: Forecast, each: Forecast): void {
  for (const [name, count] of Object.entries(each.counts))
    total.counts[name as keyof Counts] += count
  for (const [slot, size] of each.sizes) addSize(total.sizes, slot, size)
  for (const name of each.keptNames) total.keptNames.push(name)
  total.blanks += each.blanks
  total.lostStreams += each.lostStreams
  for (const text of each.warnings) total.warnings.push(text)
  for (const omission of each.omissions.values()) addOmission(total, omission)
}

/** How many keys are sent. */
export function keysIn({ counts }: Pick<Forecast, 'counts'>): number {
  return counts.restored + counts.renamed + counts.replaced + counts.merged
}

/** In memory and on disk together. */
export function bytesIn({ sizes }: Forecast): number {
  return [...sizes.values()].reduce((sum, { bytes, stored }) => sum + bytes + stored, 0)
}

/** The memory that the tool needs for a key while it reshapes its queue. */
export function heldBytesOf(value: Value): number {
  return HELD_KEY_BYTES + wholeBytesOf(value, Number.POSITIVE_INFINITY)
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
