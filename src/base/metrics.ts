// Metrics as plain numbers. The code that does the work adds to them; the HTTP door prints them.
//
// Names follow Prometheus: the unit is last, counters end in `_total`. A histogram has fixed
// buckets, so observing a value never allocates.

import { getOrMake } from './get-or-make.ts'

/** Upper bounds in seconds; the last bucket is +Inf. */
const SECONDS_BOUNDS: readonly number[] = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5,
]

export class Counter {
  value = 0
  readonly name: string
  readonly help: string
  constructor(name: string, help: string) {
    this.name = name
    this.help = help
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

/** A gauge with several labels. Of samples with equal labels the last one counts. */
export type Series = {
  readonly name: string
  readonly help: string
  read(): readonly (readonly [labels: Readonly<Record<string, string>>, value: number])[]
}

export class Histogram {
  readonly name: string
  readonly help: string
  readonly bounds: readonly number[]
  readonly buckets: number[]
  sum = 0
  count = 0
  constructor(name: string, help: string, bounds: readonly number[] = SECONDS_BOUNDS) {
    this.name = name
    this.help = help
    this.bounds = bounds
    this.buckets = new Array<number>(bounds.length + 1).fill(0)
  }
  observe(value: number): void {
    let i = 0
    while (i < this.bounds.length && value > (this.bounds[i] as number)) i += 1
    this.buckets[i] = (this.buckets[i] as number) + 1
    this.sum += value
    this.count += 1
  }
}

/** All metrics of one node. */
export class Metrics {
  readonly counters = new Map<string, Counter>()
  readonly histograms = new Map<string, Histogram>()
  readonly gauges = new Map<string, Gauge>()
  readonly allSeries = new Map<string, Series>()

  counter(name: string, help: string): Counter {
    return getOrMake(this.counters, name, () => new Counter(name, help))
  }

  histogram(name: string, help: string): Histogram {
    return getOrMake(this.histograms, name, () => new Histogram(name, help))
  }

  gauge(gauge: Gauge): void {
    this.gauges.set(gauge.name, gauge)
  }

  series(series: Series): void {
    this.allSeries.set(series.name, series)
  }
}
