// SLOTCAST HISTORY: the last hour of the cluster, of a key or of a group.
//
// All nodes are asked, also for one key: each has the steps in which it has led.

import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import { fail } from '../../machine/replies/reply.ts'
import { type SeriesSource, seriesOf } from './recorder.ts'
import { largest, type PartContext, type Report, sumOf } from './report.ts'
import { HISTORY, type History, type SeriesName } from './reports.ts'
import type { Sliced } from './slices.ts'
import { STEP_MS, STEPS } from './timeline.ts'

/** A step is shown this long after its end, when all nodes have taken their sample. */
const SHOWN_AFTER_MS: Ms = 1_000
const SINCE_MAX: Ms = 1e15 - 1
const VALUE_UNITS = 10

const LATENCIES: readonly SeriesName[] = ['writeP50Ms', 'writeP99Ms']
/** Of these the largest value of any node counts. The others are added up. */
const PEAKS: readonly SeriesName[] = ['oldestPendingMs', ...LATENCIES]

const noKey = fail('NOPERM No permissions to access a key')

/** The steps after `since` of the hour before `now`. */
function stepsOf(since: Ms, now: Ms): number[] {
  const last = Math.floor(now / STEP_MS)
  const first = Math.max(0, last - STEPS + 1, Math.floor(since / STEP_MS) + 1)
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, i) => first + i)
}

function* partOf(source: SeriesSource | null, since: Ms, scene: PartContext): Sliced<History> {
  const timeline = scene.context.queues.recorder.timelineOf(source, scene)
  const steps = stepsOf(since, scene.now).filter(step => timeline.has(step))
  const series = timeline.names.map(name => {
    const isSeen = scene.seesNodes || !LATENCIES.includes(name)
    return [name, steps.map(step => (isSeen ? timeline.get(step, name) : null))]
  })
  if (scene.pace.spend(steps.length * series.length * VALUE_UNITS)) yield
  const times = steps.map(step => step * STEP_MS)
  return { stepMs: STEP_MS, times, series: Object.fromEntries(series), missing: [] }
}

function merge(source: SeriesSource | null, since: Ms, parts: readonly History[], now: Ms) {
  const first = parts.reduce((least, { times }) => Math.min(least, times[0] ?? now), now)
  const times = stepsOf(Math.max(since, first - 1), now - SHOWN_AFTER_MS).map(
    step => step * STEP_MS,
  )
  const places = parts.map(part => new Map(part.times.map((time, i) => [time, i])))
  const series = seriesOf(source).map(name => {
    // Two nodes may have sampled a key while its leader changed.
    const isPeak = source !== null || PEAKS.includes(name)
    const valueAt = (time: Ms): number | null => {
      const values = parts.map((part, i) => part.series[name]?.[places[i]?.get(time) ?? -1] ?? null)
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
  parse(options, { sight, database }) {
    const since = options.number('SINCE', 0, 0, SINCE_MAX)
    const key = options.text('KEY')
    const group = options.text('GROUP')
    if (key === null && group !== null) options.refuse('GROUP needs KEY')
    if (key !== null && key.length > limits.keyBytesMax) options.refuse('the key is too long')
    else if (key !== null && !sight.sees(key)) options.error ??= noKey
    const source = key === null ? null : { database, key, group }
    return {
      isPast: true,
      part: scene => partOf(source, since, scene),
      merge: (parts, missing, now) => ({ ...merge(source, since, parts, now), missing }),
    }
  },
}
