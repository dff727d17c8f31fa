// What a restore will do, and what stands in its way. It is counted for each slot, before the slots have their sources.

import { getOrMake } from '../../base/get-or-make.ts'
import { limits } from '../../base/limits.ts'
import { spellKey } from '../../base/readable.ts'
import { slotOfKey } from '../../base/slot.ts'
import { type Ranges, slotsIn } from '../../base/slot-ownership.ts'
import type { Ms, Slot } from '../../base/types.ts'
import { isDeadAt } from '../../machine/keys/key-record.ts'
import type { Value } from '../../machine/keys/value.ts'
import { deadLetterKeysOf } from '../../machine/stream/delivery/companions.ts'
import { NO_LIMIT } from '../../machine/stream/delivery/stream-delivery.ts'
import { bytesToDisk } from '../../machine/stream/extents/resident.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { HALF_MAX } from '../../machine/stream/stream-id.ts'
import { foreseeMerge } from './merge-check.ts'
import type { Placed, Target } from './placement.ts'

const KEPT_NAMED_MAX = 1_000
const OBSTACLES_MAX = 10
/** Blocks of a stream from which its memory is estimated. */
const BLOCK_SAMPLES = 8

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

/** Of keys: their memory, that of the largest one, and what they take on disk beside it. */
type Size = { bytes: number; largest: number; stored: number }

export type Forecast = {
  readonly counts: Counts
  /** By the slots of the target. */
  readonly sizes: Map<Slot, Size>
  /** Of the keys that stay as they are. */
  readonly keptNames: string[]
  /** Why the restore is refused, one sentence each. */
  readonly obstacles: string[]
}

const newForecast = (): Forecast => ({
  counts: { ...NO_COUNTS },
  sizes: new Map(),
  keptNames: [],
  obstacles: [],
})

const spelled = (key: string): string => spellKey(Buffer.from(key, 'latin1'))

/** By the slots of the backup. @param now the time of the target @param hasExtents see `InventoryOptions` */
export async function forecastsOf(
  keys: Iterable<Placed> | AsyncIterable<Placed>,
  target: Target,
  now: Ms,
  hasExtents: boolean,
): Promise<Map<Slot, Forecast>> {
  const forecasts = new Map<Slot, Forecast>()
  let named = 0
  for await (const key of keys) {
    const { record, name } = key
    const forecast = getOrMake(forecasts, record.slot, newForecast)
    const merged = key.fate === 'merged' ? await mergedOf(key, target) : null
    const obstacle = typeof merged === 'string' ? merged : misfit(key, target)
    const fate = merged === 0 ? 'kept' : key.fate
    if (typeof merged === 'number') forecast.counts.mergedEntries += merged
    forecast.counts[fate] += 1
    if (fate === 'kept') {
      named += 1
      if (named <= KEPT_NAMED_MAX) forecast.keptNames.push(spelled(name))
      continue
    }
    if (obstacle !== null && forecast.obstacles.length < OBSTACLES_MAX)
      forecast.obstacles.push(`${spelled(record.key)}: ${obstacle}`)
    const slot = name === record.key ? record.slot : slotOfKey(name)
    const stored = hasExtents ? storedOf(record.value) : 0
    const bytes = name.length + wholeBytesOf(record.value, BLOCK_SAMPLES) - stored
    addSize(forecast, slot, { bytes, largest: bytes, stored })
    if (isDeadAt(record, now)) forecast.counts.expiringKeys += 1
    else if (record.value instanceof Stream && fate !== 'merged')
      countDue(record.value, now, forecast.counts)
  }
  return forecasts
}

/** The sum over the slots that count. */
export function totalOf(
  parts: readonly { readonly found: ReadonlyMap<Slot, Forecast>; readonly ranges: Ranges }[],
): Forecast {
  const total = newForecast()
  for (const { found, ranges } of parts)
    for (const each of slotsIn(ranges).flatMap(slot => found.get(slot) ?? [])) {
      for (const [name, count] of Object.entries(each.counts))
        total.counts[name as keyof Counts] += count
      for (const [slot, size] of each.sizes) addSize(total, slot, size)
      for (const name of each.keptNames) total.keptNames.push(name)
      for (const text of each.obstacles) total.obstacles.push(text)
    }
  total.keptNames.splice(KEPT_NAMED_MAX)
  total.obstacles.splice(OBSTACLES_MAX)
  return total
}

/** In memory and in extents together. */
export function wholeBytesOf(value: Value, samples: number): number {
  return value.memoryBytes(samples) + (value instanceof Stream ? value.storedBytes : 0)
}

/** What the target will move into extents. A stream of delayed entries stays in memory. */
function storedOf(value: Value): number {
  if (!(value instanceof Stream) || value.delivery?.ends.first()?.kind === 'arrives') return 0
  return bytesToDisk(value.bytes)
}

function addSize({ sizes }: Forecast, slot: Slot, { bytes, largest, stored }: Size): void {
  const size = getOrMake(sizes, slot, () => ({ bytes: 0, largest: 0, stored: 0 }))
  size.stored += stored
  size.bytes += bytes
  size.largest = Math.max(size.largest, largest)
}

function misfit({ database, record, name, fate }: Placed, { hasSlots }: Target): string | null {
  if (name.length > limits.keyBytesMax) return 'its new name is too long'
  if (!hasSlots) return null
  if (database !== 0) return `it is in database ${database}, and a cluster with slots has only 0`
  // A renamed stream gets companions of its own.
  if (!(record.value instanceof Stream) || fate === 'renamed') return null
  const foreign = deadLetterKeysOf(name, record.value).find(key => slotOfKey(key) !== record.slot)
  return foreign === undefined ? null : `its dead letters go to ${spelled(foreign)} in another slot`
}

async function mergedOf(key: Placed, target: Target): Promise<number | string> {
  const executor = await target.database(key.database)
  return foreseeMerge(executor, Buffer.from(key.name, 'latin1'), key.record.value as Stream)
}

function countDue(stream: Stream, now: Ms, counts: Counts): void {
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
