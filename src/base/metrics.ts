// Metrics as plain numbers. The code that does the work adds to them; the HTTP server prints them.
//
// Names follow Prometheus: the unit is last, counters end in `_total`. A histogram has fixed
// buckets, so observing a value never allocates.

import { getOrMake } from './get-or-make.ts'

/** Upper bounds in seconds; the last bucket is +Inf. */
const SECONDS_BOUNDS: readonly number[] = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
]

/** Label names and their values. A value may be any text. */
export type Labels = Readonly<Record<string, string>>

export class Counter {
  value = 0
  readonly name: string
  readonly help: string
  readonly labels: Labels
  constructor(name: string, help: string, labels: Labels = {}) {
    this.name = name
    this.help = help
    this.labels = labels
  }
  add(amount = 1): void {
    this.value += amount
  }
}

/** A value that is computed at each scrape. */
export type Gauge = {
  readonly name: string
  readonly help: string
  /** Name of the label, if the metric has one: then there is one sample for each key. */
  readonly label?: string
  read(): number | ReadonlyMap<string, number>
}

/**
 * Samples with several labels, computed at each scrape. They are counters if the name ends in `_total`,
 * otherwise gauges. Of samples with equal labels the last one counts.
 */
export type Series = {
  readonly name: string
  readonly help: string
  read(): readonly (readonly [labels: Labels, value: number])[]
}

export class Histogram {
  readonly name: string
  readonly help: string
  readonly labels: Labels
  readonly bounds = SECONDS_BOUNDS
  readonly buckets: number[]
  sum = 0
  count = 0
  constructor(name: string, help: string, labels: Labels = {}) {
    this.name = name
    this.help = help
    this.labels = labels
    this.buckets = new Array<number>(this.bounds.length + 1).fill(0)
  }
  /** @param times how many observations it stands for */
  observe(value: number, times = 1): void {
    let i = 0
    while (i < this.bounds.length && value > (this.bounds[i] as number)) i += 1
    this.buckets[i] = (this.buckets[i] as number) + times
    this.sum += value * times
    this.count += times
  }
}

/** All metrics of one node. */
export class Metrics {
  readonly counters = new Map<string, Counter>()
  readonly histograms = new Map<string, Histogram>()
  readonly gauges = new Map<string, Gauge>()
  readonly allSeries = new Map<string, Series>()

  /** The counter with this name and these labels. It is kept for ever, so labels must have few values. */
  counter(name: string, help: string, labels?: Labels): Counter {
    return getOrMake(this.counters, keyOf(name, labels), () => new Counter(name, help, labels))
  }

  /** The histogram of seconds with this name and these labels. It is kept for ever, too. */
  histogram(name: string, help: string, labels?: Labels): Histogram {
    return getOrMake(this.histograms, keyOf(name, labels), () => new Histogram(name, help, labels))
  }

  /** The value of the counter or gauge `name`, which has no labels; 0 if there is none. */
  read(name: string): number {
    const value = this.counters.get(name)?.value ?? this.gauges.get(name)?.read()
    return typeof value === 'number' ? value : 0
  }

  gauge(gauge: Gauge): void {
    this.gauges.set(gauge.name, gauge)
  }

  series(series: Series): void {
    this.allSeries.set(series.name, series)
  }
}

function keyOf(name: string, labels: Labels | undefined): string {
  return labels === undefined ? name : name + JSON.stringify(labels)
}
