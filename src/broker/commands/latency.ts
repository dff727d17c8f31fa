// LATENCY: slow events, and histograms of how long commands took.

import { array, fail, integer, type Reply, text } from '../../machine/replies/reply.ts'
import type { RunCommand } from '../node-command.ts'
import { record } from '../record.ts'
import type { CommandStats } from '../stats/command-stats.ts'
import type { LatencySeries } from '../stats/latency-monitor.ts'
import { container } from './define.ts'

const GRAPH_COLUMNS_MAX = 80
const GRAPH_ROWS = 4

const disabled =
  "I'm sorry, Dave, I can't do that. Latency monitoring is disabled in this Redis instance. You may use \"CONFIG SET latency-monitor-threshold <milliseconds>.\" in order to enable it. If we weren't in a deep space mission I'd suggest to take a look at https://redis.io/topics/latency-monitor.\n"
const healthy =
  'Dave, no latency spike was observed during the lifetime of this Redis instance, not in the slightest bit. I honestly think you ought to sit down calmly, take a stress pill, and think things over.\n'

const latest: RunCommand = context => {
  return array(
    [...context.meter.monitor.series].map(([event, { samples, worst }]) => {
      const last = samples.at(-1)
      return array([
        text(event),
        integer(last?.at ?? 0),
        integer(last?.latency ?? 0),
        integer(worst),
      ])
    }),
  )
}

const history: RunCommand = (context, _session, argv) => {
  const series = context.meter.monitor.series.get(argv.latin1(2))
  return array(
    (series?.samples ?? []).map(({ at, latency }) => array([integer(at), integer(latency)])),
  )
}

const reset: RunCommand = (context, _session, argv) => {
  const events: string[] = []
  for (let i = 2; i < argv.count; i += 1) events.push(argv.latin1(i))
  return integer(context.meter.monitor.reset(events))
}

/** Mean and mean deviation in ms, and the mean time between spikes in seconds. */
function analysed({ samples }: LatencySeries, now: number) {
  const mean = samples.reduce((sum, { latency }) => sum + latency, 0) / samples.length
  const spread = samples.reduce((sum, { latency }) => sum + Math.abs(latency - mean), 0)
  const span = Math.max(1, Math.floor(now / 1000) - (samples[0]?.at ?? 0))
  return { mean, deviation: spread / samples.length, period: span / samples.length }
}

const doctor: RunCommand = context => {
  const { meter, settings, ports } = context
  const now = ports.clock.now()
  const spikes = [...meter.monitor.series].map(([event, series], i) => {
    const { mean, deviation, period } = analysed(series, now)
    return `${i + 1}. ${event}: ${series.samples.length} latency spikes (average ${Math.round(mean)}ms, mean deviation ${Math.round(deviation)}ms, period ${period.toFixed(2)} sec). Worst all time event ${series.worst}ms.\n`
  })
  if (spikes.length === 0)
    return { kind: 'verbatim', text: settings.latencyThreshold === 0 ? disabled : healthy }
  const advice = [
    'Check your Slow Log to understand what are the commands you are running which are too slow to execute. Please check https://redis.io/commands/slowlog for more information.',
    'Commands that read or remove many elements at once block all others meanwhile. Use fewer at a time (COUNT, LIMIT).',
  ]
  return {
    kind: 'verbatim',
    text: `Dave, I have observed latency spikes in this Redis instance. You don't mind talking about it, do you Dave?\n\n${spikes.join('')}\nI have a few advices for you:\n\n${advice.map(line => `- ${line}\n`).join('')}`,
  }
}

/** Seconds as a short text: `12s`, `3m`. */
function ago(seconds: number): string {
  if (seconds < 60) return `${seconds}s`
  if (seconds < 3600) return `${Math.floor(seconds / 60)}m`
  return seconds < 86_400 ? `${Math.floor(seconds / 3600)}h` : `${Math.floor(seconds / 86_400)}d`
}

/** An ASCII chart: one column for each sample, with its age below from top to bottom. */
const graph: RunCommand = (context, _session, argv) => {
  const event = argv.latin1(2)
  const series = context.meter.monitor.series.get(event)
  if (series === undefined) return fail(`ERR No samples available for event '${event}'`)
  const shown = series.samples.slice(-GRAPH_COLUMNS_MAX)
  const latencies = shown.map(({ latency }) => latency)
  const high = latencies.reduce((most, latency) => Math.max(most, latency), 0)
  const low = latencies.reduce((least, latency) => Math.min(least, latency), high)
  const now = Math.floor(context.ports.clock.now() / 1000)
  const heights = latencies.map(latency =>
    high === low ? 0 : Math.round(((latency - low) / (high - low)) * (GRAPH_ROWS - 1)),
  )
  const labels = shown.map(({ at }) => ago(now - at))
  const rows: string[] = []
  for (let row = GRAPH_ROWS - 1; row >= 0; row -= 1)
    rows.push(
      heights
        .map(height => (height === row ? (row === 0 ? '_' : '#') : height > row ? '|' : ' '))
        .join(''),
    )
  const depth = labels.reduce((most, label) => Math.max(most, label.length), 0)
  for (let row = 0; row < depth; row += 1)
    rows.push(labels.map(label => label.charAt(row) || ' ').join(''))
  const head = `${event} - high ${high} ms, low ${low} ms (all time high ${series.worst} ms)\n${'-'.repeat(GRAPH_COLUMNS_MAX)}\n`
  return { kind: 'verbatim', text: `${head}${rows.map(row => `${row}\n`).join('')}` }
}

function histogramOf(stats: CommandStats): readonly Reply[] {
  const { latency } = stats
  if (latency === null) return []
  const buckets = latency.cumulative().flatMap(([bound, calls]) => [integer(bound), integer(calls)])
  return [
    text(stats.name),
    record({
      calls: latency.count,
      histogram_usec: { kind: 'map', items: buckets },
    }),
  ]
}

/** The name of a container selects all its subcommands. */
const histogram: RunCommand = (context, _session, argv) => {
  const all = context.meter.stats.all()
  if (argv.count === 2) return { kind: 'map', items: all.flatMap(histogramOf) }
  const names = new Set<string>()
  for (let i = 2; i < argv.count; i += 1) names.add(argv.latin1(i).toLowerCase())
  const chosen = [...names].flatMap(name =>
    all.filter(stats => stats.name === name || stats.name.startsWith(`${name}|`)),
  )
  return { kind: 'map', items: chosen.flatMap(histogramOf) }
}

export const LATENCY_COMMAND = container('latency', {
  doctor,
  graph,
  history,
  latest,
  reset,
  histogram,
})
