// Knows whether V8 is marking the heap for a background collection.

import { PerformanceObserver } from 'node:perf_hooks'
import { GCProfiler } from 'node:v8'

/** An observer hears of a collection only some turns later. A profiler's record is complete at every moment. */
export class MarkingWatch {
  readonly #profiler = new GCProfiler()
  #isMarking = false

  constructor() {
    this.#profiler.start()
    // The record would grow without end while nobody asks.
    new PerformanceObserver(() => this.#readRecord()).observe({ entryTypes: ['gc'] })
  }

  get isMarking(): boolean {
    this.#readRecord()
    return this.#isMarking
  }

  #readRecord(): void {
    const { statistics } = this.#profiler.stop()
    this.#profiler.start()
    for (const { gcType } of statistics) {
      if (gcType === 'IncrementalMarking') this.#isMarking = true
      else if (gcType === 'MarkSweepCompact') this.#isMarking = false
    }
  }
}
