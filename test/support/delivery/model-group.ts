// A consumer group of the model: arrays that are searched and sorted anew for each question.

import { compareIds } from './answers.ts'

const ELECTION_GRACE_MS = 10_000
const FAILURES_KEPT = 8

export const DEFAULTS = {
  lease: 0,
  maxdeliveries: 0,
  backoff: [1000, 60_000],
  deadletter: '',
  orderby: '',
  filter: ['', ''],
  maxinflight: 0,
  prefetch: 0,
  rate: [0, 0],
}

export type Failure = readonly [consumer: string, at: number, reason: string]

/** An entry that the group has come to, with its value of the ORDERBY field. */
export type Keyed = { readonly id: string; readonly key: string | null }

export type Row = Keyed & {
  /** null: it has failed or was given back. */
  owner: string | null
  /** With an owner: when it was delivered. Without: when it may be delivered again, 0 for at once. */
  time: number
  /** Among those that are ready at once. */
  place: number
  count: number
  failures: Failure[]
  /** Its count at the last failure. */
  failedCount?: number
}

export class ModelGroup {
  readonly name: string
  settings = { ...DEFAULTS }
  lastId: string
  pending: Row[] = []
  /** Entries that ORDERBY has passed over, by ID. */
  held: Keyed[] = []
  pausedUntil = 0
  /** When all deliveries so far are paid for, at the group's rate. */
  paidUntil = 0
  /** The latest time of a read at that rate. */
  readAt = 0
  #places = 0

  constructor(name: string, lastId: string) {
    this.name = name
    this.lastId = lastId
  }

  get rows(): Row[] {
    return this.pending.toSorted((a, b) => compareIds(a.id, b.id))
  }

  get leased(): Row[] {
    return this.rows.filter(row => row.owner !== null)
  }

  row(id: string): Row | undefined {
    return this.pending.find(row => row.id === id)
  }

  /** Failed entries that may be delivered, in their order. */
  ready(now: number): Row[] {
    return this.rows
      .filter(row => row.owner === null && row.time <= now)
      .sort((a, b) => a.time - b.time || a.place - b.place)
  }

  /** Held entries whose turn has come. */
  get next(): Keyed[] {
    return this.held.filter(
      (one, i) => ![...this.pending, ...this.held.slice(0, i)].some(({ key }) => key === one.key),
    )
  }

  isBusy(key: string | null): boolean {
    return key !== null && [...this.pending, ...this.held].some(one => one.key === key)
  }

  needs(id: string): boolean {
    return [...this.pending, ...this.held].some(one => one.id === id)
  }

  /** @returns whether the entry was pending */
  settle(id: string): boolean {
    const row = this.row(id)
    this.pending = this.pending.filter(other => other !== row)
    return row !== undefined
  }

  release(row: Row, from: number, waitMs: number): void {
    this.#places += 1
    row.owner = null
    row.time = waitMs === 0 ? 0 : from + waitMs
    row.place = waitMs === 0 ? this.#places : 0
  }

  note(row: Row, failure: Failure): void {
    row.failures = [...row.failures, failure].slice(-FAILURES_KEPT)
    row.failedCount = row.count
  }

  /** Whether delivery number `count` of a row is made alone. */
  isAlone(row: Row, count: number): boolean {
    const { lease, maxdeliveries } = this.settings
    const isLast = lease > 0 && maxdeliveries > 0 && count >= maxdeliveries
    return isLast && row.failures.some(([, , reason]) => reason === 'lease')
  }

  /** Whether `consumer` gets nothing, because of its own last attempt or of one that is first in line. */
  mustFinish(consumer: string, now: number): boolean {
    const isOver = ({ count, failedCount }: Row) =>
      count >= this.settings.maxdeliveries && count === failedCount
    const work = this.leased.find(row => row.owner === consumer && !isOver(row))
    const [next] = this.ready(now)
    if (work === undefined) return false
    return (
      this.isAlone(work, work.count) || (next !== undefined && this.isAlone(next, next.count + 1))
    )
  }

  backoff({ count }: Row): number {
    const [min = 0, max = 0] = this.settings.backoff
    return Math.min(max, min * 2 ** Math.max(0, count - 1))
  }

  /** When the lease of a row ends. */
  leaseEnd({ time }: Row, electedAt: number): number {
    const { lease } = this.settings
    if (lease === 0) return Number.POSITIVE_INFINITY
    const graceEnd = time < electedAt ? electedAt + ELECTION_GRACE_MS : 0
    return Math.max(time + lease, graceEnd, this.pausedUntil)
  }

  /** Rows whose lease has ended, the oldest first. */
  lapsed(now: number, electedAt: number): Row[] {
    return this.leased
      .filter(row => this.leaseEnd(row, electedAt) <= now)
      .sort((a, b) => this.leaseEnd(a, electedAt) - this.leaseEnd(b, electedAt) || a.time - b.time)
  }

  /** How many entries the limits leave for `consumer`. */
  allowance(consumer: string, now: number): number {
    const { maxinflight, prefetch, rate } = this.settings
    const [n = 0, ms = 0] = rate
    const { leased } = this
    if (now < this.pausedUntil) return 0
    return Math.min(
      maxinflight > 0 ? maxinflight - leased.length : Infinity,
      prefetch > 0 ? prefetch - leased.filter(row => row.owner === consumer).length : Infinity,
      n > 0 ? Math.floor((ms - this.#owed(now)) / (ms / n)) : Infinity,
    )
  }

  /** Ms until all deliveries are paid for. A clock that goes back adds none. */
  #owed(now: number): number {
    return Math.max(0, this.paidUntil - Math.max(now, this.readAt))
  }

  pay(count: number, now: number): void {
    const [n = 0, ms = 0] = this.settings.rate
    if (n === 0) return
    this.readAt = Math.max(now, this.readAt)
    this.paidUntil = Math.max(this.paidUntil, this.readAt) + (count * ms) / n
  }
}
