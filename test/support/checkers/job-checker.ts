// Checks what workers of a managed group did with jobs: none is lost or done twice, and leases and order hold.
//
// A job is a stream entry with a value `v` that no other has, maybe a key `k`, and maybe `at`, before which it must
// not arrive. A worker finishes it by `XADD … ACK` with the fields `v`, `k`, `id` (of the job) and `by` (a token of
// that command). Times are ms of one clock that does not go back.

import { compareIds, type Entry, msOf } from '../delivery/answers.ts'
import type { Outcome } from './history.ts'

type Span = { readonly t0: number; readonly t1: number }

export class JobHistory {
  readonly adds: { readonly value: string; readonly outcome: Outcome }[] = []
  /** Entries that were read with CLAIM, so that they have their numbers of deliveries. */
  readonly deliveries: (Span & { readonly job: Entry })[] = []
  /** Only those that succeeded. */
  readonly renewals: (Span & { readonly id: string })[] = []
  /** All that were sent. */
  readonly nacks: { readonly id: string; readonly mode: string; readonly t0: number }[] = []
  /** `fail`: answered nil at the only attempt. */
  readonly finishes: (Span & { job: Entry; token: string; outcome: Outcome })[] = []
}

/** What the streams have in the end. */
export type JobEnding = {
  readonly results: readonly Entry[]
  readonly dead: readonly Entry[]
  /** Jobs that are neither finished nor dead. */
  readonly left: readonly Entry[]
  /** Jobs whose TTL has ended. A worker that had one may have finished it all the same. */
  readonly expired?: readonly Entry[]
  /** What another group of the stream has received. */
  readonly audited?: readonly Entry[]
}

export type JobRules = {
  /** The least time that a lease takes; 0: clocks jump. */
  readonly leaseMs: number
  /** 0: no limit. */
  readonly maxDeliveries: number
  /** Whether the group has `ORDERBY k`. */
  readonly isOrdered: boolean
}

/** @returns what is wrong, each line beginning with the name of its rule */
export function checkJobs(history: JobHistory, ending: JobEnding, rules: JobRules): string[] {
  return [
    ...conservation(history, ending),
    ...results(history, ending),
    ...deadLetters(history, ending, rules),
    ...leases(history, rules),
    ...(rules.isOrdered ? order(history, ending) : []),
  ]
}

function byValue(entries: readonly Entry[]): Map<string, Entry[]> {
  return Map.groupBy(entries, entry => entry.field('v'))
}

function* conservation({ adds, deliveries }: JobHistory, ending: JobEnding): Generator<string> {
  const places = byValue([...ending.results, ...ending.dead, ...ending.left])
  const expired = byValue(ending.expired ?? [])
  const audited = byValue(ending.audited ?? [])
  const left = byValue(ending.left)
  const added = new Map(adds.map(({ value, outcome }) => [value, outcome]))
  for (const [value, outcome] of added) {
    if (outcome !== 'ok') continue
    if (!places.has(value) && !expired.has(value)) yield `lost: ${value}`
    else if (ending.audited && !audited.has(value) && !left.has(value) && !expired.has(value))
      yield `not-audited: the other group never got ${value}`
  }
  for (const [value, all] of [...places, ...expired, ...audited]) {
    if (all.length > 1) yield `twice: ${value} as ${all.map(({ id }) => id).join(' and ')}`
    if ((added.get(value) ?? 'fail') === 'fail') yield `invented: ${value}`
  }
  for (const { job } of deliveries)
    if (msOf(job.id) < Number(job.field('at')))
      yield `early-arrival: ${job.id} is for ${job.field('at')}`
}

function* results({ finishes }: JobHistory, ending: JobEnding): Generator<string> {
  const tokens = new Set(ending.results.map(result => result.field('by')))
  for (const { job, token, outcome } of finishes) {
    if (outcome === 'ok' && !tokens.has(token)) yield `lost-result: ${token} of ${job.id}`
    if (outcome === 'fail' && tokens.has(token)) yield `refused-result: ${token} of ${job.id}`
  }
}

function* deadLetters(
  { nacks }: JobHistory,
  { dead }: JobEnding,
  { maxDeliveries }: JobRules,
): Generator<string> {
  const rejected = new Set(nacks.filter(({ mode }) => mode === 'FATAL').map(({ id }) => id))
  for (const { field } of dead) {
    const isAtLimit = maxDeliveries > 0 && Number(field('@deliveries')) >= maxDeliveries
    if (!isAtLimit && !rejected.has(field('@id')))
      yield `dead-too-soon: ${field('@id')} after ${field('@deliveries')} deliveries`
  }
}

/** Without a nack, an entry comes again only after its lease, and each time with another count. */
function* leases(history: JobHistory, { leaseMs, maxDeliveries }: JobRules): Generator<string> {
  const nacks = Map.groupBy(history.nacks, ({ id }) => id)
  const renewals = Map.groupBy(history.renewals, ({ id }) => id)
  for (const [id, all] of Map.groupBy(history.deliveries, ({ job }) => job.id)) {
    for (const [i, later] of all.entries()) {
      const { before } = later.job
      if (maxDeliveries > 0 && before >= maxDeliveries)
        yield `over-limit: ${id} came after ${before} deliveries`
      if (nacks.get(id)?.some(({ t0 }) => t0 <= later.t1)) continue
      if (all.slice(0, i).some(({ job }) => job.before === before))
        yield `same-delivery: ${id} came twice after ${before} deliveries`
      const earlier = [
        ...all.filter(({ job }) => job.before < before),
        ...(renewals.get(id) ?? []).filter(({ t1 }) => t1 < later.t0),
      ]
      for (const { t0 } of earlier)
        if (later.t1 < t0 + leaseMs) yield `lease-broken: ${id} of ${t0} came again at ${later.t1}`
    }
  }
}

/** Once a job was delivered, no earlier one of its key is delivered or finished. */
function* order({ deliveries, finishes }: JobHistory, ending: JobEnding): Generator<string> {
  const work = [...deliveries, ...finishes.filter(({ outcome }) => outcome === 'ok')]
  for (const [key, all] of Map.groupBy(work, ({ job }) => job.field('k'))) {
    if (key === '') continue
    const jobs = [...Map.groupBy(all, ({ job }) => job.id)].sort(([a], [b]) => compareIds(b, a))
    let laterAt = Number.POSITIVE_INFINITY
    for (const [id, spans] of jobs) {
      if (spans.some(({ t0 }) => t0 > laterAt)) yield `overtaken: ${id} of ${key} at ${laterAt}`
      for (const { t1 } of spans) laterAt = Math.min(laterAt, t1)
    }
  }
  for (const [key, all] of Map.groupBy(ending.results, result => result.field('k'))) {
    const ids = all.map(result => result.field('id'))
    if (key !== '' && String(ids) !== String(ids.toSorted(compareIds)))
      yield `results-out-of-order: ${key} has ${ids.join(' ')}`
  }
}
