// The rows that signal or remove a job. They belong to no stream, since only their job's own row tells its partition.
//
// A removal frees an id, so the id cannot make repetitions harmless. Instead, a change is sent only when the earlier
// rows of its job have left the table, and the later ones only when it has left too. So after a crash, a relay can
// repeat only the last thing that was done to a job. Rows count as one job's if they have the same queue and id.
//
// A change may still arrive after another relay has gone on. So the relay first looks the job up, then reads the row
// again, and changes only the job that it has seen. While the row is in the table, no later row has added a job.

import { crc32 } from 'node:zlib'
import { getOrMake } from '../base/get-or-make.ts'
import type { Ms } from '../base/types.ts'
import { UsageError } from '../client/errors.ts'
import type { RetryClock } from '../system/retry.ts'
import { ROWS_MAX } from './cursor.ts'
import type { JobSender } from './job-sender.ts'
import { explain, isRefusal, isRejection, queueText } from './refusals.ts'
import type { RowChange } from './row-job.ts'
import type { Settler } from './settler.ts'
import { type Outcome, verdictOf } from './shipment.ts'
import {
  type Columns,
  type OutboxTable,
  type PartitionNote,
  READ_BYTES,
  type Row,
  type Verdict,
} from './table.ts'
import type { Troubles } from './troubles.ts'

/** With so many changes, the relay reads no newer rows until some have gone. */
const CHANGES_MAX = 100_000
const CALLS_MAX = 1_024
const CALLS_BYTES_MAX = 4 * READ_BYTES
/** A queue whose shard is down must leave calls to other queues, and its repetitions must leave some to new rows. */
const QUEUE_CALLS_MAX = 256
const QUEUE_REPEATS_MAX = 32
const CHANGE_CALLS = 2
const RETRY_MS: Ms = 1_000
const RECHECK_MS: Ms = 100
/** The question for earlier rows passes over the whole backlog, so a pause of so many times its length follows. */
const CHECK_PAUSES = 4
const SLOW_CHECK_MS: Ms = 50
/** Jobs that wait for new changes hold up the next read for so long. */
const PATIENCE_MS: Ms = 200

type Ports = {
  readonly table: OutboxTable
  readonly sender: JobSender
  readonly settler: Settler
  readonly troubles: Troubles
  readonly clock: RetryClock
  readonly hasLock: () => boolean
}

type Change = {
  /** It has no columns, which could be large. */
  readonly row: Row
  readonly job: string
  /** `behind`: an earlier row of its job may still be in the table. */
  state: 'behind' | 'free' | 'sending' | 'settled'
  dueAt: Ms
  /** When its job was added, or 0 if there is none. Null: it has yet to be looked up. */
  addedAt: Ms | null
  /** `isSilent`: no node has refused it. */
  failure: { readonly since: Ms; readonly isSilent: boolean } | null
}

type Call = {
  readonly queue: string
  readonly abort: AbortController
  readonly ended: Promise<void>
  /** The row says that its queue has had partitions. */
  readonly isNoted: boolean
  outcome?: Outcome | Ms
}

export class Changes {
  readonly #ports: Ports
  /** The changes of each job, by their positions. */
  readonly #jobs = new Map<string, Change[]>()
  readonly #calls = new Map<Change, Call>()
  readonly #settled = new Set<Change>()
  readonly #failed = new Set<Change>()
  #size = 0
  #lastPosition = 0n
  #lookAt: Ms = 0
  #checkAt: Ms = 0

  constructor(ports: Ports) {
    this.#ports = ports
  }

  get isFull(): boolean {
    return this.#size >= CHANGES_MAX
  }

  get rows(): readonly Row[] {
    return [...this.#jobs.values()].flatMap(line => line.map(({ row }) => row))
  }

  /** The hashes of the queues for which the cluster has not taken a change. */
  get failingQueues(): readonly string[] {
    return [...this.#failed].map(({ row }) => row.queueHash)
  }

  /** Whether a change has been failing since that time without a refusal from a node. */
  isSilentSince(since: Ms): boolean {
    return [...this.#failed].some(({ failure }) => failure?.isSilent && failure.since <= since)
  }

  /** Whether there is room to read the row. Older rows always have some, since the known changes may wait for them. */
  admits({ position }: Row): boolean {
    return !this.isFull || BigInt(position) <= this.#lastPosition
  }

  /** A row may be noted any number of times. */
  note(row: Row): void {
    const job = keyOf(row)
    const line = getOrMake(this.#jobs, job, (): Change[] => [])
    const position = BigInt(row.position)
    const index = line.findLastIndex(it => BigInt(it.row.position) <= position)
    const known = line[index]?.row
    if (known?.position === row.position && known.insertedAt === row.insertedAt) return
    const own = { ...row, columns: '' }
    line.splice(index + 1, 0, {
      row: own,
      job,
      state: 'behind',
      dueAt: 0,
      addedAt: null,
      failure: null,
    })
    if (this.#size === 0 || position > this.#lastPosition) this.#lastPosition = position
    this.#size += 1
    this.#lookAt = 0
  }

  /** Whether the row has to wait for an earlier change of its job. */
  blocks(row: Row): boolean {
    const first = this.#size === 0 ? undefined : this.#jobs.get(keyOf(row))?.[0]
    return first !== undefined && BigInt(first.row.position) < BigInt(row.position)
  }

  /**
   * Settles the changes that have an answer, and sends those whose turn it is.
   *
   * @param isAwaited rows wait for changes, so it waits briefly for the answers
   * @returns whether a change has gone
   * @throws DatabaseFailure
   */
  async advance(isAwaited: boolean): Promise<boolean> {
    if (this.#size === 0) return false
    const { clock } = this.#ports
    const size = this.#size
    await this.#collect()
    if (!isAwaited && clock.monotonic() < this.#lookAt) return this.#size < size
    this.#lookAt = clock.monotonic() + RECHECK_MS
    await this.#check(isAwaited)
    for (let calls = CHANGE_CALLS; calls > 0; calls -= 1) {
      const fresh = await this.#send()
      if (!isAwaited || fresh.length === 0) break
      const impatience = new AbortController()
      await Promise.race([Promise.all(fresh), clock.sleep(PATIENCE_MS, impatience.signal)])
      impatience.abort()
      await this.#collect()
      if (!this.#firstOfJobs('free', Infinity).some(({ addedAt }) => addedAt !== null)) break
    }
    return this.#size < size
  }

  /** Ends all calls. @param forgets another relay works */
  async halt(forgets: boolean): Promise<void> {
    for (const { abort } of this.#calls.values()) abort.abort()
    await Promise.all([...this.#calls.values()].map(({ ended }) => ended))
    await this.#collect()
    if (!forgets) return
    // The settler still remembers its rows, so no read would note those again.
    for (const change of [...this.#jobs.values()].flat())
      if (change.state !== 'settled') this.#forget(change)
  }

  /** New changes come first, and then those that have been due for longest. */
  #firstOfJobs(state: Change['state'], dueBy: Ms): Change[] {
    const found: Change[] = []
    for (const [first] of this.#jobs.values())
      if (first?.state === state && first.dueAt <= dueBy) found.push(first)
    return found.sort((a, b) => a.dueAt - b.dueAt)
  }

  async #check(isAwaited: boolean): Promise<void> {
    const { table, clock } = this.#ports
    const now = clock.monotonic()
    if (now < this.#checkAt) return
    const asked = this.#firstOfJobs('behind', now + (isAwaited ? RECHECK_MS : 0)).slice(0, ROWS_MAX)
    if (asked.length === 0) return
    const behind = await table.behindOthers(asked.map(({ row }) => row))
    const costMs = clock.monotonic() - now
    if (costMs > SLOW_CHECK_MS) this.#checkAt = clock.monotonic() + CHECK_PAUSES * costMs
    for (const change of asked) {
      if (behind.has(change.row.position)) change.dueAt = now + RECHECK_MS
      else change.state = 'free'
    }
  }

  /** @returns the ends of the calls that are no repetitions */
  async #send(): Promise<Promise<void>[]> {
    const { table, hasLock } = this.#ports
    const due = this.#due()
    const rows = await table.fetch(due.map(({ row }) => row))
    if (!hasLock()) return []
    const isCut = rows.reduce((sum, { bytes }) => sum + bytes, 0) >= READ_BYTES
    const byPosition = new Map(rows.map(row => [row.position, row]))
    const fresh: Promise<void>[] = []
    for (const change of due) {
      const row = byPosition.get(change.row.position)
      if (row === undefined && isCut) continue
      const current = row && this.#changeIn(row)
      // Somebody may have deleted or changed the row. What is left of it is found as a stray.
      if (!current || keyOf(current.row) !== change.job) this.#forget(change)
      else {
        const { ended } = this.#call(change, current)
        if (change.failure === null) fresh.push(ended)
      }
    }
    return fresh
  }

  #due(): readonly Change[] {
    const counts = new Map<string, number>()
    const room = { calls: CALLS_MAX, bytes: CALLS_BYTES_MAX }
    const take = ({ row }: Change): void => {
      counts.set(row.queueHash, (counts.get(row.queueHash) ?? 0) + 1)
      room.calls -= 1
      room.bytes -= row.bytes
    }
    for (const change of this.#calls.keys()) take(change)
    room.bytes = Math.min(room.bytes, READ_BYTES)
    return this.#firstOfJobs('free', Infinity).filter(change => {
      const most = change.failure === null ? QUEUE_CALLS_MAX : QUEUE_REPEATS_MAX
      const fits =
        room.calls > 0 && room.bytes > 0 && (counts.get(change.row.queueHash) ?? 0) < most
      if (fits) take(change)
      return fits
    })
  }

  #changeIn(row: Row): RowChange | null {
    try {
      const found = this.#ports.sender.jobOf(row)
      return 'change' in found ? found : null
    } catch (error) {
      if (!(error instanceof UsageError)) throw error
      return null
    }
  }

  #call(change: Change, current: RowChange): Call {
    const abort = new AbortController()
    const ended = this.#ports.sender.change(current, abort.signal, change.addedAt).then(outcome => {
      call.outcome = outcome
    })
    const isNoted = current.hadPartitions !== undefined
    const call: Call = { queue: current.change.queue, abort, ended, isNoted }
    change.state = 'sending'
    this.#calls.set(change, call)
    return call
  }

  async #collect(): Promise<void> {
    const { table, sender, settler, troubles, clock } = this.#ports
    const verdicts: Verdict[] = []
    const notes: PartitionNote[] = []
    for (const [change, { queue, abort, isNoted, outcome }] of this.#calls) {
      if (outcome === undefined) continue
      this.#calls.delete(change)
      this.#lookAt = 0
      change.addedAt = typeof outcome === 'number' ? outcome : null
      if (typeof outcome === 'number') {
        change.state = 'free'
        continue
      }
      if (outcome === null || isRejection(outcome)) {
        change.state = 'settled'
        this.#settled.add(change)
        this.#failed.delete(change)
        verdicts.push(verdictOf(change.row, outcome?.message ?? null))
        continue
      }
      // An earlier row can come back meanwhile, when the database fails over.
      change.state = 'behind'
      if (abort.signal.aborted) continue
      change.dueAt = clock.monotonic() + RETRY_MS
      const since = change.failure?.since ?? clock.monotonic()
      change.failure = { since, isSilent: !isRefusal(outcome) }
      this.#failed.add(change)
      const partitions = sender.partitionsOf(queue)
      if (partitions > 0 && !isNoted) notes.push({ ...change.row, partitions })
      const rows = `signals or removals of ${queueText(queue)}`
      troubles.begin('changes', `${rows} wait for the cluster: ${explain(outcome)}`)
    }
    await settler.settle(verdicts)
    if (notes.length > 0) await table.notePartitions(notes)
    for (const change of this.#settled) if (!settler.has(change.row)) this.#forget(change)
  }

  #forget(change: Change): void {
    const line = this.#jobs.get(change.job) as Change[]
    line.splice(line.indexOf(change), 1)
    if (line.length === 0) this.#jobs.delete(change.job)
    this.#settled.delete(change)
    this.#failed.delete(change)
    if (this.#failed.size === 0) this.#ports.troubles.end('changes', 'signals and removals go on')
    this.#size -= 1
    this.#lookAt = 0
  }
}

/** An id may be long. Two jobs with one key only wait for each other needlessly. */
function keyOf({ queueHash, columns }: Row): string {
  return `${queueHash} ${crc32((columns as Columns).id)}`
}
