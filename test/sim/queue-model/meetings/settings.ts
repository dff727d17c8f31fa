// The settings that the model has given to its queue, and what follows from them.

import type { Feature } from './features.ts'

export type Limits = { concurrency?: number; pausedUntil?: number }

/** The model and the node do not read their clocks at the same moment. */
const SLACK_MS = 30

export class Settings {
  partitions = 0
  mayHavePartitions = false
  hasGroup = false
  paused = false
  maxRunning = 0
  retentionMs = 0
  keepFinished = 0
  /** `configure` has given `keepFinished` with or after the retention, so both limits apply. */
  cutsRetention = false
  /** Until a job has had a tenant, the limits of tenants do not apply. */
  hasTenants = false
  defaults: Limits = {}
  readonly tenants = new Map<string, Limits>()

  /** The times at which a pause ends. */
  get deadlines(): number[] {
    return [...this.tenants.values()].map(({ pausedUntil = 0 }) => pausedUntil)
  }

  /** A pause for a time leaves no trace when it is over. */
  limitsOf(tenant: string | null, now: number): { concurrency: number; isPaused: boolean } {
    if (tenant === null || !this.hasTenants) return { concurrency: 0, isPaused: false }
    const { concurrency = this.defaults.concurrency ?? 0, pausedUntil = 0 } =
      this.tenants.get(tenant) ?? {}
    return { concurrency, isPaused: Math.max(pausedUntil, this.defaults.pausedUntil ?? 0) > now }
  }

  /** Why no further job of `tenant` may start while jobs of these tenants run; null: one may. */
  obstacle(tenant: string | null, running: readonly string[], now: number): string | null {
    const { concurrency, isPaused } = this.limitsOf(tenant, now + SLACK_MS)
    if (this.paused || isPaused) return 'a pause'
    if (this.maxRunning > 0 && running.length >= this.maxRunning) return 'maxRunning'
    const own = running.filter(each => each === tenant).length
    return concurrency > 0 && own >= concurrency ? 'the concurrency of its tenant' : null
  }

  /** What forbids the deletion of a finished job that leaves `length` entries; null: nothing does. */
  promiseToKeep(length: number): string | null {
    if (this.retentionMs > 0 && !this.cutsRetention) return 'the retention'
    return length < this.keepFinished ? 'keepFinished' : null
  }

  featuresFor(tenant: string, now: number): Feature[] {
    const { concurrency, isPaused } = this.limitsOf(tenant, now)
    const applies = {
      limit: concurrency > 0 || this.maxRunning > 0,
      pause: isPaused || this.paused,
      partitions: this.partitions > 0,
      groups: this.hasGroup,
      retention: this.retentionMs > 0,
      keepFinished: this.keepFinished > 0,
    }
    return (Object.keys(applies) as (keyof typeof applies)[]).filter(name => applies[name])
  }
}
