// Finds the jobs of a queue that run unusually long. Their workers renew the leases, so they never become overdue.

import type { Ms } from '../../base/types.ts'
import { findValue, wordAt } from '../../machine/stream/delivery/notes.ts'
import type { Consumer, Group } from '../../machine/stream/groups/group.ts'
import { JOB_FIELDS, WORKERS } from '../../machine/stream/jobs/format.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import type { StreamId } from '../../machine/stream/stream-id.ts'

/** A job may take so many times as long as the slow ones before it. */
export const SLOW_FACTOR = 3
/** It may take so many thresholds while no job is known to have finished. */
const FIRST_FACTOR = 10
/** Entries that one survey reads for their time limits. Further jobs count as having the last one's. */
const READS_MAX = 16

/** A part of one survey. */
export class LongJobs {
  count = 0
  longest: { readonly id: StreamId; readonly consumer: string; readonly since: Ms } | null = null
  /** When the next job has run too long. */
  dueAt: Ms = Number.POSITIVE_INFINITY
  readonly #stream: Stream
  readonly #group: Group
  readonly #now: Ms
  readonly #stuckAfter: Ms
  #reads = 0
  #limit: Ms = 0

  constructor(stream: Stream, group: Group, now: Ms, stuckAfter: Ms) {
    this.#stream = stream
    this.#group = group
    this.#now = now
    this.#stuckAfter = stuckAfter
  }

  /** Looks at the job under the group's cursor. */
  note({ name: consumer }: Consumer): void {
    const group = this.#group
    const id = group.pending.id()
    const since = this.#stream.queue?.renewals.startedAt(group, id)
    // Without a renewal its lease is the limit.
    if (since === undefined || since === group.timeHere()) return
    const usual =
      group.slowJobMs < 0 ? FIRST_FACTOR * this.#stuckAfter : SLOW_FACTOR * group.slowJobMs
    if (!this.#hasPassed(since + Math.max(this.#stuckAfter, usual))) return
    if (!this.#hasPassed(since + this.#timeLimitOf(id) + this.#stuckAfter)) return
    this.count += 1
    if (this.longest === null || since < this.longest.since) this.longest = { id, consumer, since }
  }

  #hasPassed(time: Ms): boolean {
    if (time > this.#now) this.dueAt = Math.min(this.dueAt, time)
    return time <= this.#now
  }

  /** 0: it has none. */
  #timeLimitOf(id: StreamId): Ms {
    if (this.#reads === READS_MAX) return this.#limit
    this.#reads += 1
    const stream = this.#stream
    const entry = stream.orElse(() => stream.get(id), null)
    const at = entry === null ? -1 : findValue(entry, JOB_FIELDS.timeout)
    const own = entry === null || at < 0 ? 0 : Number(wordAt(entry, at))
    this.#limit = own > 0 ? own : (stream.queue?.timeoutOf(WORKERS) ?? 0)
    return this.#limit
  }
}
