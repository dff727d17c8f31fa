// Asks V8 for collections, and keeps those of young objects away from a background collection.
//
// V8 cannot collect young objects while it marks the heap. It would finish the marking at once, which blocks for half a
// second with six million objects. Node.js reports the start of a marking only just before the next immediates, so only
// the first of those knows whether one is under way.

import { constants, type PerformanceEntry, PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** A heap up to this size does not wait to be first, because an unreported marking takes only a moment to finish. */
const SMALL_HEAP_BYTES = 48 * 1024 * 1024
/** Iterations of the event loop after which a collection is left out, because other immediates were always ahead. */
const ATTEMPTS_MAX = 64

type GcEntry = PerformanceEntry & { readonly detail?: { readonly kind?: number } }
/** An undocumented field names the immediate ahead of this one. Without that field, every immediate counts as first. */
type QueuedImmediate = NodeJS.Immediate & { readonly _idlePrev?: object | null }

export class GarbageCollector {
  /** After `setMissingFlags`, only a new context has it. Reading an object of options could start a marking. */
  readonly #gc: (isYoung?: true) => void = runInNewContext('gc')
  readonly #observer = new PerformanceObserver(list => this.#note(list.getEntries()))
  readonly #waitingForFull: (() => void)[] = []
  readonly #waitingForYoung: (() => void)[] = []
  #isMarking = false

  constructor() {
    this.#observer.observe({ entryTypes: ['gc'] })
  }

  collect(): void {
    this.#gc()
    // Dead buffers count as used until the next collection of any kind begins.
    this.#gc(true)
  }

  /** V8 has no call that starts a background collection, but it starts one when a flag of its own tests is set. */
  collectSoon(done: () => void): void {
    this.#note(this.#observer.takeRecords())
    this.#waitingForFull.push(done)
    if (!this.#isMarking) setFlagsFromString('--stress-incremental-marking')
  }

  /** Calls `done` after the collection, and also if it was left out. */
  collectYoung(done: () => void = () => {}): void {
    if (this.#waitingForYoung.push(done) === 1) this.#scheduleYoung(ATTEMPTS_MAX)
  }

  #scheduleYoung(attempts: number): void {
    const immediate: QueuedImmediate = setImmediate(() => {
      if (isFirst || getHeapStatistics().used_heap_size <= SMALL_HEAP_BYTES) {
        this.#note(this.#observer.takeRecords())
        // A marking that was asked for can begin at any moment.
        if (!this.#isMarking && this.#waitingForFull.length === 0) this.#gc(true)
      } else if (attempts > 1) return this.#scheduleYoung(attempts - 1)
      for (const done of this.#waitingForYoung.splice(0)) done()
    })
    const isFirst = !immediate._idlePrev
  }

  #note(entries: readonly GcEntry[]): void {
    for (const { detail } of entries) {
      const hasEnded = detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR
      if (!hasEnded && detail?.kind !== constants.NODE_PERFORMANCE_GC_INCREMENTAL) continue
      this.#isMarking = !hasEnded
      if (this.#waitingForFull.length === 0) continue
      // As soon as marking has begun, or a second collection would follow this one at once.
      setFlagsFromString('--no-stress-incremental-marking')
      if (hasEnded) for (const done of this.#waitingForFull.splice(0)) this.collectYoung(done)
    }
  }
}
