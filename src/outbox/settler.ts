// Deletes the rows whose jobs are stored, and marks the rejected ones.
//
// A row that another transaction has locked cannot be changed. It is remembered instead, so that it neither holds up
// other rows nor is sent again.

import type { Counter } from '../base/metrics.ts'
import type { Ms } from '../base/types.ts'
import type { RetryClock } from '../system/retry.ts'
import { ROWS_MAX } from './cursor.ts'
import { DatabaseFailure } from './database-failure.ts'
import type { OutboxTable, RowKey, Verdict } from './table.ts'
import type { Troubles } from './troubles.ts'

/** So many rows take about 50 MiB. The relay reads no more until some have gone. */
const LEFT_MAX = 250_000
const RETRY_MS: Ms = 1_000

type Ports = {
  readonly table: OutboxTable
  readonly troubles: Troubles
  readonly jobs: Counter
  readonly clock: RetryClock
  readonly say: (text: string) => void
}

export class Settler {
  readonly #ports: Ports
  /** By position. The rows that were tried last are at the end. */
  readonly #left = new Map<string, Verdict>()
  /** It shrinks after an error, until the row that causes the error is alone. */
  #count = ROWS_MAX
  #retryAt: Ms = 0

  constructor(ports: Ports) {
    this.#ports = ports
  }

  /** How many rows are left in the table with their verdict. */
  get size(): number {
    return this.#left.size
  }

  get isFull(): boolean {
    return this.#left.size >= LEFT_MAX
  }

  get rows(): readonly RowKey[] {
    return [...this.#left.values()]
  }

  has({ position, insertedAt }: RowKey): boolean {
    return this.#left.size > 0 && this.#left.get(position)?.insertedAt === insertedAt
  }

  async settle(verdicts: readonly Verdict[]): Promise<void> {
    if (verdicts.length === 0) return
    const rejected = verdicts.filter(({ reason }) => reason !== null)
    const [first] = rejected
    const others = rejected.length > 1 ? `, as the first of ${rejected.length}` : ''
    if (first !== undefined)
      this.#ports.say(`rejected the row at position ${first.position}${others}: ${first.reason}`)
    // The cause is found, and told, by the next attempt.
    const isDone = (await this.#attempt(verdicts, false)) === 0
    if (!isDone) this.#retryAt = 0
  }

  /** Tries some of the rows that are left, if it is time for that. */
  async retry(): Promise<void> {
    const { table, troubles, clock } = this.#ports
    if (this.#left.size === 0 || clock.monotonic() < this.#retryAt) return
    const verdicts: Verdict[] = []
    for (const verdict of this.#left.values()) if (verdicts.push(verdict) >= this.#count) break
    const outcome = await this.#attempt(verdicts, true)
    const isFailure = outcome instanceof DatabaseFailure
    const isNarrowing = isFailure && outcome.concernsStatement && verdicts.length > 1
    if (isNarrowing) this.#count = Math.ceil(verdicts.length / 2)
    else if (!isFailure) this.#count = Math.min(2 * this.#count, ROWS_MAX)
    const isMoving = isNarrowing || (!isFailure && outcome < verdicts.length)
    this.#retryAt = clock.monotonic() + (isMoving ? 0 : RETRY_MS)
    if (this.#left.size === 0) troubles.end('settling', 'the rows that had to stay have gone')
    if (outcome === 0 || isMoving) return
    // The other queries tell of a database that is down, but not of an error that only these statements get.
    if (
      isFailure &&
      !outcome.concernsStatement &&
      (outcome.isOutage || troubles.lastingMs() !== null)
    )
      return
    const first = verdicts[0] as Verdict
    const locker = isFailure ? null : await table.lockerOf(first).catch(() => null)
    const why = isFailure
      ? outcome.message
      : `another transaction${locker === null ? '' : `, of backend ${locker},`} has locked them`
    const effect = this.isFull ? 'All rows wait' : 'Other rows go on'
    troubles.begin('settling', `rows that are done stay in the table: ${why}. ${effect}`, isFailure)
  }

  /** @returns how many of the rows are left, or why all are */
  async #attempt(
    verdicts: readonly Verdict[],
    skipsLocks: boolean,
  ): Promise<number | DatabaseFailure> {
    const outcome = await this.#ports.table.settle(verdicts, skipsLocks).catch((error: unknown) => {
      if (!(error instanceof DatabaseFailure)) throw error
      return error
    })
    const isFailure = outcome instanceof DatabaseFailure
    for (const verdict of verdicts) {
      if (skipsLocks) this.#left.delete(verdict.position)
      if (isFailure || outcome.has(verdict.position)) this.#left.set(verdict.position, verdict)
      else if (verdict.reason === null) this.#ports.jobs.add()
    }
    return isFailure ? outcome : outcome.size
  }
}
