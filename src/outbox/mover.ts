// Moves rows into the cluster, one step at a time, such that no stream's trouble or backlog stops the others.
//
// Each job has the id of its row, so a row that is read again adds no second job. Shipments may end at any time, but
// their results change the state only between two reads. Rows that signal or remove a job go to changes.ts.

import { getOrMake } from '../base/get-or-make.ts'
import type { Ms } from '../base/types.ts'
import { UsageError } from '../client/errors.ts'
import type { RetryClock } from '../system/retry.ts'
import { Changes } from './changes.ts'
import { Cursor, ROWS_MAX } from './cursor.ts'
import type { JobSender } from './job-sender.ts'
import { explain, isRefusal, queueText } from './refusals.ts'
import type { RowJob } from './row-job.ts'
import type { Settler } from './settler.ts'
import { type Sent, type Shipment, verdictOf } from './shipment.ts'
import { type Hold, type Siding, Sidings, type Stream } from './sidings.ts'
import {
  type OutboxTable,
  type PartitionNote,
  type QueueFilter,
  READ_BYTES,
  type Row,
  type Verdict,
} from './table.ts'
import type { Troubles } from './troubles.ts'

/** The next read waits so long for the jobs of the last one. */
const PATIENCE_MS: Ms = 1_000
/** A shipment is given up after this time without an answer. */
const GIVE_UP_MS: Ms = 6_000
const RETRY_MS: Ms = 1_000
/** Slow shipments may hold so much. With one read, that stays below the client's `maxQueued`. */
const SLOW_ROWS_MAX = 2 * ROWS_MAX
const SLOW_BYTES_MAX = 5 * READ_BYTES
/** With so many queues on sidings, the main cursor stops. */
const QUEUES_MAX = 20_000

type Ports = {
  readonly table: OutboxTable
  readonly sender: JobSender
  readonly settler: Settler
  readonly troubles: Troubles
  readonly clock: RetryClock
  /** After a long pause of this process, another relay may have moved its rows, and their ids may be forgotten. */
  readonly hasLock: () => boolean
}

type Trip = {
  readonly stream: Stream
  readonly shipment: Shipment
  readonly bytes: number
  answers: number
  movedAt: Ms
  sent: Sent | null
  /** Whether the relay has given it up for a reason of its own, so that its error says nothing about the cluster. */
  isCutShort: boolean
}

type Group = { readonly stream: Stream; readonly jobs: RowJob[] }

export class Mover {
  readonly #ports: Ports
  readonly #sidings: Sidings
  readonly #changes: Changes
  readonly #main = new Cursor()
  readonly #behind = new Cursor()
  readonly #trips = new Set<Trip>()
  /** The position of a row that the next read of the main cursor must cover. */
  #stray: bigint | null = null
  /** When a row last got its verdict. */
  movedAt: Ms

  constructor(ports: Ports) {
    this.#ports = ports
    this.#sidings = new Sidings(queue => ports.sender.partitionsOf(queue) || 1)
    this.#changes = new Changes(ports)
    this.movedAt = ports.clock.monotonic()
  }

  /** How many queues have rows that wait after a failure. */
  get heldQueues(): number {
    const held = this.#held().map(({ stream }) => stream.queueHash)
    return new Set([...held, ...this.#changes.failingQueues]).size
  }

  /** How many queues are on sidings. Each of them lengthens every read. */
  get sidings(): number {
    return this.#sidings.queues
  }

  /** Whether rows have waited for `ms` without a refusal, so that another relay might fare better. */
  isCutOffFor(ms: Ms): boolean {
    const since = this.#ports.clock.monotonic() - ms
    const holds = this.#held().map(holdOf)
    const isSilent = holds.some(hold => hold.isSilent && hold.since <= since)
    return this.movedAt <= since && (isSilent || this.#changes.isSilentSince(since))
  }

  /** @returns whether more rows are known to wait @throws DatabaseFailure */
  async step(): Promise<boolean> {
    const { settler } = this.#ports
    try {
      await this.#collect()
      await settler.retry()
      if (settler.isFull) return false
      await this.#tryHeld()
      const mayRead = this.#sidings.queues < QUEUES_MAX
      if (mayRead) await this.#readMain()
      const hasMore = (await this.#readBehind()) || (mayRead && !this.#main.isCaughtUp)
      return (await this.#advanceChanges(false)) || (hasMore && !this.#changes.isFull)
    } catch (error) {
      this.#rewind()
      throw error
    }
  }

  /**
   * Ends all shipments, because this relay has lost its lock or stops.
   *
   * @param forgets another relay works, so the troubles of streams are no longer this one's
   */
  async halt(forgets: boolean): Promise<void> {
    this.#rewind()
    for (const trip of this.#trips) cutShort(trip)
    await Promise.all([...this.#trips].map(({ shipment }) => shipment.sent))
    await this.#changes.halt(forgets)
    await this.#collect()
    await this.#ports.settler.retry()
    if (!forgets) return
    this.#sidings.clear()
    this.#ports.troubles.end('streams')
  }

  /** Finds rows that no cursor would, such as one whose `error` was cleared. @throws DatabaseFailure */
  async findStrays(): Promise<void> {
    const { table, settler } = this.#ports
    const known = [...settler.rows, ...this.#changes.rows]
    const first = await table.firstWaiting(this.#sidings.clearFilter, known)
    if (first !== null) this.#stray = first
  }

  #rewind(): void {
    this.#main.rewind()
    this.#behind.rewind()
  }

  #held(): readonly Siding[] {
    return this.#sidings.all().filter(({ hold }) => hold !== null)
  }

  async #advanceChanges(isAwaited: boolean): Promise<boolean> {
    const hasMoved = await this.#changes.advance(isAwaited)
    if (hasMoved) this.movedAt = this.#ports.clock.monotonic()
    return hasMoved
  }

  async #read(cursor: Cursor, filter: QueueFilter): Promise<readonly Row[]> {
    const rows = await this.#ports.table.read(cursor, filter)
    const end = rows.findIndex(row => !this.#changes.admits(row))
    if (end < 0) return rows
    cursor.include(BigInt((rows[end] as Row).position))
    return rows.slice(0, end)
  }

  async #readMain(): Promise<void> {
    const sidings = this.#sidings
    if (this.#stray !== null) this.#main.include(this.#stray)
    this.#stray = null
    const rows = await this.#read(this.#main, sidings.mainFilter)
    const streams = await this.#send(rows, stream => sidings.get(stream) === undefined)
    if (this.#main.isCaughtUp) return
    // The queue that fills most of a read has a backlog, behind which the rows of other queues should not wait.
    const middle = rows[rows.length >> 1]?.queueHash
    const stream = streams.find(({ queueHash }) => queueHash === middle)
    if (
      stream === undefined ||
      2 * rows.filter(row => row.queueHash === middle).length < rows.length
    )
      return
    sidings.setBehind(stream)
    this.#behind.join(this.#main)
  }

  /** @returns whether there is more to read */
  async #readBehind(): Promise<boolean> {
    const sidings = this.#sidings
    const filter = sidings.behindFilter
    if (filter.hashes.length === 0) return false
    const rows = await this.#read(this.#behind, filter)
    await this.#send(rows, stream => sidings.get(stream)?.state === 'behind')
    if (!this.#behind.isCaughtUp) return true
    // The main cursor's snapshot is the older one, so it finds all rows that have come since.
    sidings.release()
    return true
  }

  /** Sends the first row of each held stream again, without waiting for the outcome. */
  async #tryHeld(): Promise<void> {
    const { table, clock, hasLock } = this.#ports
    const dueAt = clock.monotonic() - RETRY_MS
    const waiting = this.#held().filter(it => it.state === 'held' && holdOf(it).triedAt <= dueAt)
    const room = this.#room()
    let bytes = 0
    const due = waiting
      .sort((a, b) => holdOf(a).triedAt - holdOf(b).triedAt)
      .filter((siding, i) => {
        const fits = i < Math.min(room.rows, ROWS_MAX) && bytes < Math.min(room.bytes, READ_BYTES)
        bytes += holdOf(siding).row.bytes
        return fits
      })
    const rows = await table.fetch(due.map(siding => holdOf(siding).row))
    if (!hasLock()) return
    const jobs = new Map(this.#jobsOf(rows, []).map(job => [job.row.position, job]))
    const isBehindIdle = due.length > 0 && this.#sidings.behindFilter.hashes.length === 0
    for (const { stream, hold } of due) {
      const job = jobs.get((hold as Hold).row.position)
      // Somebody may have deleted or changed the row.
      if (job === undefined || keyOf(this.#sidings.streamOf(job)) !== keyOf(stream))
        this.#setBehind(stream)
      else if (this.#changes.blocks(job.row)) {
        // The change may wait for a row of this stream that has committed late. Looking must not rewind other streams.
        if (isBehindIdle) this.#setBehind(stream)
        else this.#hold(stream, job.row, null)
      } else {
        this.#sidings.set(stream, 'sending', hold)
        this.#ship(stream, [job])
      }
    }
  }

  /** @returns the streams of all the rows */
  async #send(
    rows: readonly Row[],
    takes: (stream: Stream) => boolean,
  ): Promise<readonly Stream[]> {
    const { clock, hasLock } = this.#ports
    const maySend = hasLock()
    if (!maySend) this.#rewind()
    if (rows.length === 0 || !maySend) return []
    const rejected: Verdict[] = []
    const groups = new Map<string, Group>()
    for (const job of this.#jobsOf(rows, rejected)) {
      const stream = this.#sidings.streamOf(job)
      getOrMake(groups, keyOf(stream), () => ({ stream, jobs: [] })).jobs.push(job)
    }
    const taken = [...groups.values()].filter(({ stream }) => takes(stream))
    const endsAt = clock.monotonic() + PATIENCE_MS
    let left = await this.#sendUnblocked(taken, rejected)
    while (left.length > 0 && (await this.#advanceChanges(true)) && hasLock()) {
      left = await this.#sendUnblocked(left, [])
      if (clock.monotonic() >= endsAt) break
    }
    for (const { stream, jobs } of left) this.#hold(stream, (jobs[0] as RowJob).row, null)
    return [...groups.values()].map(({ stream }) => stream)
  }

  /** Sends each group up to its first job that waits for a change. @returns the rest, unless its stream is slow */
  async #sendUnblocked(
    groups: readonly Group[],
    rejected: readonly Verdict[],
  ): Promise<readonly Group[]> {
    const { settler, clock } = this.#ports
    const trips: Trip[] = []
    const left: Group[] = []
    for (const { stream, jobs } of groups) {
      const end = jobs.findIndex(({ row }) => this.#changes.blocks(row))
      if (end >= 0) left.push({ stream, jobs: jobs.slice(end) })
      if (end !== 0) trips.push(this.#ship(stream, end < 0 ? jobs : jobs.slice(0, end)))
    }
    const impatience = new AbortController()
    await Promise.race([
      Promise.all(trips.map(({ shipment }) => shipment.sent)),
      clock.sleep(PATIENCE_MS, impatience.signal),
    ])
    impatience.abort()
    const done = trips.filter(({ sent }) => sent?.stop === null)
    for (const trip of done) this.#trips.delete(trip)
    for (const trip of trips) if (this.#trips.has(trip)) this.#sidings.set(trip.stream, 'sending')
    if (done.length > 0) this.movedAt = clock.monotonic()
    await settler.settle([...rejected, ...done.flatMap(({ sent }) => (sent as Sent).verdicts)])
    this.#makeRoom()
    return left.filter(({ stream }) => this.#sidings.get(stream)?.state !== 'sending')
  }

  /** Notes the changes among the rows, and returns the jobs. @param rejected gets the rows that are not valid */
  #jobsOf(rows: readonly Row[], rejected: Verdict[]): readonly RowJob[] {
    const { sender, settler } = this.#ports
    const jobs: RowJob[] = []
    for (const row of rows) {
      if (settler.has(row)) continue
      try {
        const found = sender.jobOf(row)
        if ('change' in found) this.#changes.note(row)
        else jobs.push(found)
      } catch (error) {
        if (!(error instanceof UsageError)) throw error
        rejected.push(verdictOf(row, error.message))
      }
    }
    return jobs
  }

  #ship(stream: Stream, jobs: readonly RowJob[]): Trip {
    const { sender, clock } = this.#ports
    const shipment = sender.ship(jobs)
    const bytes = jobs.reduce((sum, { row }) => sum + row.bytes, 0)
    const trip: Trip = {
      stream,
      shipment,
      bytes,
      answers: 0,
      movedAt: clock.monotonic(),
      sent: null,
      isCutShort: false,
    }
    void shipment.sent.then(sent => {
      trip.sent = sent
    })
    this.#trips.add(trip)
    return trip
  }

  #room(): { rows: number; bytes: number } {
    const room = { rows: SLOW_ROWS_MAX, bytes: SLOW_BYTES_MAX }
    for (const { shipment, bytes } of this.#trips) {
      room.rows -= shipment.jobs.length
      room.bytes -= bytes
    }
    return room
  }

  /** The newest shipments are given up, so that the oldest can always finish. */
  #makeRoom(): void {
    const room = this.#room()
    for (const trip of [...this.#trips].slice(1).reverse()) {
      if (room.rows >= 0 && room.bytes >= 0) return
      cutShort(trip)
      room.rows += trip.shipment.jobs.length
      room.bytes += trip.bytes
    }
  }

  /** Takes the results of the slow shipments that have ended, and gives up those that do not move. */
  async #collect(): Promise<void> {
    const { table, sender, settler, troubles, clock } = this.#ports
    const now = clock.monotonic()
    const verdicts: (readonly Verdict[])[] = []
    const notes: PartitionNote[] = []
    for (const trip of this.#trips) {
      const { shipment, sent, stream } = trip
      if (shipment.answers > trip.answers) trip.movedAt = now
      trip.answers = shipment.answers
      if (sent === null) {
        if (now - trip.movedAt >= GIVE_UP_MS) shipment.giveUp()
        continue
      }
      this.#trips.delete(trip)
      verdicts.push(sent.verdicts)
      if (sent.verdicts.length > 0) this.movedAt = now
      if (sent.stop === null) {
        this.#setBehind(stream)
        continue
      }
      const { job, cause } = sent.stop
      const partitions = sender.partitionsOf(stream.queue)
      if (partitions > 0 && job.hadPartitions === undefined) notes.push({ ...job.row, partitions })
      this.#hold(stream, job.row, trip.isCutShort ? null : cause)
    }
    if (this.#held().length === 0) troubles.end('streams', 'the cluster works again')
    await settler.settle(verdicts.flat())
    await table.notePartitions(notes)
  }

  #setBehind(stream: Stream): void {
    this.#sidings.set(stream, 'behind')
    this.#behind.rewind()
  }

  /** @param cause null: the stream only waits for its turn */
  #hold(stream: Stream, row: Row, cause: Error | null): void {
    const { troubles, clock } = this.#ports
    const triedAt = clock.monotonic()
    const last = this.#sidings.get(stream)?.hold
    const since = last?.since ?? triedAt
    const isSilent = cause === null ? last?.isSilent === true : !isRefusal(cause)
    this.#sidings.set(stream, 'held', { row: { ...row, columns: '' }, isSilent, since, triedAt })
    if (this.#sidings.recount(stream)) {
      this.#behind.rewind()
      return
    }
    if (cause === null) return
    const queue = queueText(stream.queue)
    const place = stream.count === 1 ? queue : `partition ${stream.index} of ${queue}`
    troubles.begin('streams', `rows of ${place} wait for the cluster: ${explain(cause)}`)
  }
}

function cutShort(trip: Trip): void {
  trip.isCutShort ||= trip.sent === null
  trip.shipment.giveUp()
}

function holdOf({ hold }: Siding): Hold {
  return hold as Hold
}

function keyOf({ queueHash, index }: Stream): string {
  return index === 0 ? queueHash : `${queueHash} ${index}`
}
