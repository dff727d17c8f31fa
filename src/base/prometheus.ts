// Metrics for Prometheus: text exposition format 0.0.4.

import { getOrMake } from './get-or-make.ts'
import type { Gauge, Histogram, Labels, Metrics, Series } from './metrics.ts'

export const PROMETHEUS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/** The prefix of our series. Process series have none. */
const PREFIX = 'slotcast_'

/** The series of one group share their labels. */
const labelTexts = new WeakMap<Labels, string>()

/** @param showsKeys false: samples with the name of a key are left out */
export function prometheusText(metrics: Metrics, showsKeys = true): string {
  const lines: string[] = []
  writeFamilies(lines, metrics.counters.values(), 'counter', ({ name, labels, value }) =>
    lines.push(`${nameOf(name)}${labelText(labels)} ${number(value)}`),
  )
  for (const gauge of metrics.gauges.values()) writeGauge(lines, gauge)
  for (const series of metrics.allSeries.values()) writeSeries(lines, series, showsKeys)
  writeFamilies(lines, metrics.histograms.values(), 'histogram', one => writeHistogram(lines, one))
  lines.push('')
  return lines.join('\n')
}

/** The format wants all samples of one name together, under one head. */
function writeFamilies<T extends { readonly name: string; readonly help: string }>(
  lines: string[],
  all: Iterable<T>,
  type: string,
  write: (one: T) => void,
): void {
  for (const [name, family] of Map.groupBy(all, one => one.name)) {
    head(lines, name, family[0]?.help ?? '', type)
    for (const one of family) write(one)
  }
}

function writeGauge(lines: string[], gauge: Gauge): void {
  const { name, help, label = 'of' } = gauge
  const value = gauge.read()
  // Prometheus reserves this label for summaries.
  head(lines, name, help, label === 'quantile' ? 'summary' : typeOf(name))
  if (typeof value === 'number') {
    lines.push(`${nameOf(name)} ${number(value)}`)
    return
  }
  const samples = [...value].map(([key, sample]) => [{ [label]: key }, sample] as const)
  writeSamples(lines, name, samples)
}

function writeSeries(lines: string[], { name, help, read }: Series, showsKeys: boolean): void {
  head(lines, name, help, typeOf(name))
  const samples = read()
  writeSamples(
    lines,
    name,
    showsKeys ? samples : [...samples].filter(([labels]) => !hasKey(labels)),
  )
}

function hasKey(labels: Labels): boolean {
  return 'stream' in labels || 'list' in labels
}

/** Writes each set of labels once. Prometheus drops a sample that comes twice. */
function writeSamples(lines: string[], name: string, all: ReturnType<Series['read']>): void {
  const full = nameOf(name)
  const samples = new Map<string, number>()
  for (const [labels, value] of all) samples.set(getOrMake(labelTexts, labels, labelText), value)
  for (const [labels, value] of samples) lines.push(`${full}${labels} ${number(value)}`)
}

/** For Prometheus, a gauge that only rises is a counter. */
function typeOf(name: string): string {
  return name.endsWith('_total') ? 'counter' : 'gauge'
}

function writeHistogram(lines: string[], histogram: Histogram): void {
  const { labels, bounds, buckets } = histogram
  const name = nameOf(histogram.name)
  let total = 0
  for (const [i, count] of buckets.entries()) {
    total += count
    const le = number(bounds[i] ?? Number.POSITIVE_INFINITY)
    lines.push(`${name}_bucket${labelText({ ...labels, le })} ${total}`)
  }
  lines.push(`${name}_sum${labelText(labels)} ${number(histogram.sum)}`)
  lines.push(`${name}_count${labelText(labels)} ${total}`)
}

function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escapeLabel(text)}"`)
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`
}

function head(lines: string[], name: string, help: string, type: string): void {
  const full = nameOf(name)
  lines.push(`# HELP ${full} ${help.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}`)
  lines.push(`# TYPE ${full} ${type}`)
}

function nameOf(name: string): string {
  return /^(process|nodejs)_/.test(name) ? name : PREFIX + name
}

function escapeLabel(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')
}

function number(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf'
  if (value === Number.NEGATIVE_INFINITY) return '-Inf'
  return String(value)
}
