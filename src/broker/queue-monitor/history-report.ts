// SLOTCAST HISTORY: the last hour of the cluster, of a key or of a group.
//
// All nodes are asked, also for one key: each has the steps in which it has led.

import { limits } from '../../base/limits.ts'
import { PARTITIONS_MAX, partitionKeysOf } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'
import { fail } from '../../machine/replies/reply.ts'
import { type SeriesSource, seriesOf } from './recorder.ts'
import { largest, type PartContext, type Report, sumOf } from './report.ts'
import { HISTORY, type History, type Samples, type SeriesName } from './reports.ts'
import type { Sliced } from './slices.ts'
import { STEP_MS, STEPS } from './timeline.ts'

/** A step is shown this long after its end, when all nodes have taken their sample. */
const SHOWN_AFTER_MS: Ms = 1_000
const SINCE_MAX: Ms = 1e15 - 1
const VALUE_UNITS = 10

const LATENCIES: readonly SeriesName[] = ['writeP50Ms', 'writeP99Ms']
/** Series in which the largest value of any node counts. Other series are added up. */
const PEAKS: readonly SeriesName[] = ['oldestPendingMs', ...LATENCIES]

const noKey = fail('NOPERM No permissions to access a key')

/** The steps after `since` of the hour before `now`. */
function stepsOf(since: Ms, now: Ms): number[] {
  const last = Math.floor(now / STEP_MS)
  const first = Math.max(0, last - STEPS + 1, Math.floor(since / STEP_MS) + 1)
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => first + i)
}

function* partOf(
  source: SeriesSource | null,
  since: Ms,
  partContext: PartContext,
): Sliced<History> {
  const timeline = partContext.context.queues.recorder.timelineOf(source, partContext)
  const seesSums = partitionKeysOf(source?.key ?? '', timeline.partitions).every(
    partContext.visibility.sees,
  )
  const steps = stepsOf(since, partContext.now).filter(
    step => timeline.has(step) && (seesSums || timeline.get(step, 'coverage') === null),
  )
  const series = timeline.names.map(name => {
    const isSeen = partContext.seesNodes || !LATENCIES.includes(name)
    return [name, steps.map(step => (isSeen ? timeline.get(step, name) : null))]
  })
  if (partContext.slicer.spend(steps.length * series.length * VALUE_UNITS)) yield
  const times = steps.map(step => step * STEP_MS)
  return { stepMs: STEP_MS, times, series: Object.fromEntries(series), missing: [] }
}

/** The sum over the partitions of a queue; null: one is missing, or two nodes have sampled it. */
function wholeOf(values: Samples, coverage: Samples): number | null {
  const shares = values.filter((_, i) => coverage[i] !== null)
  const isWhole = Math.abs(sumOf(coverage, Number) - 100) < 100 / PARTITIONS_MAX / 2
  return isWhole && !shares.includes(null) ? sumOf(shares, Number) : null
}

function merge(source: SeriesSource | null, since: Ms, parts: readonly History[], now: Ms) {
  const first = parts.reduce((least, { times }) => Math.min(least, times[0] ?? now), now)
  const times = stepsOf(Math.max(since, first - 1), now - SHOWN_AFTER_MS).map(
    step => step * STEP_MS,
  )
  const places = parts.map(part => new Map(part.times.map((time, i) => [time, i])))
  const valuesAt = (name: SeriesName, time: Ms): Samples =>
    parts.map((part, i) => part.series[name]?.[places[i]?.get(time) ?? -1] ?? null)
  const series = seriesOf(source).map(name => {
    // Two nodes may have sampled a key while its leader changed.
    const isPeak = source !== null || PEAKS.includes(name)
    const valueAt = (time: Ms): number | null => {
      const values = valuesAt(name, time)
      const coverage = valuesAt('coverage', time)
      if (largest(coverage) !== null) return wholeOf(values, coverage)
      const peak = largest(values)
      return isPeak || peak === null ? peak : sumOf(values, value => value ?? 0)
    }
    return [name, times.map(valueAt)]
  })
  return { stepMs: STEP_MS, times, series: Object.fromEntries(series) }
}

export const HISTORY_REPORT: Report<History> = {
  name: 'history',
  first: 2,
  optionNames: ['SINCE', 'KEY', 'GROUP'],
  shape: HISTORY,
  parse(options, { visibility, database }) {
    const since = options.number('SINCE', 0, 0, SINCE_MAX)
    const key = options.text('KEY')
    const group = options.text('GROUP')
    if (key === null && group !== null) options.refuse('GROUP needs KEY')
    if (key !== null && key.length > limits.keyBytesMax) options.refuse('the key is too long')
    else if (key !== null && !visibility.sees(key)) options.error ??= noKey
    const source = key === null ? null : { database, key, group }
    return {
      isPast: true,
      part: partContext => partOf(source, since, partContext),
      merge: (parts, missing, now) => ({ ...merge(source, since, parts, now), missing }),
    }
  },
}
