// Gathers the appends of one turn into batches, with a lane for each stream, and gives each caller its own outcome.
//
// The dispatcher sends a batch like any other call, until it has an answer or its last caller has left. Deadlines and
// signals belong to the appends.

import { performance } from 'node:perf_hooks'
import { isAscii } from '../../base/ascii.ts'
import { LEVELS, TABLE_LEVEL } from '../../base/level.ts'
import { wrongAppend } from '../arguments.ts'
import { AbortedError, ClosedError, ReplyError, type SlotcastError } from '../errors.ts'
import { Call, NO_SLOT, unproven, type Word } from '../session/call.ts'
import { Deadlines } from '../session/deadlines.ts'
import { atEndOfTurn, endTurnWith } from '../session/end-of-turn.ts'
import type { Value } from '../session/value.ts'
import { Append, type Appender, type AppendLimits, type Effect, type Receiver } from './append.ts'
import type { Batch } from './batch.ts'
import { Lane, UNKNOWN_VERSION } from './lane.ts'

/** What the lanes need of the dispatcher. */
export interface LaneHost {
  /** Calls without a result, including the appends. */
  readonly open: number
  readonly cache: { readonly clusterVersion: number }
  /** Makes the client ready for another call. @returns why it takes none */
  accept(signal: AbortSignal | null): SlotcastError | null
  /** Numbers a call, and sends it. */
  admit(call: Call): void
  fail(call: Call, error: Error): void
  /** The error of a call whose deadline has passed, and which was not done. */
  lateError(slot: number, last: Error | null): Error
}

export class Lanes implements Appender {
  clusterVersion = UNKNOWN_VERSION
  /** Appends without a result. */
  open = 0
  readonly #host: LaneHost
  readonly #deadlineMs: number
  readonly #lanes = new Map<string, Lane>()
  readonly #deadlines = new Deadlines<Append>(append => this.expire(append))
  #due: Lane[] = []
  /** No key of a lane is longer. */
  #keyLengthMax = 0
  /** When the reply came that is being distributed. */
  #answeredAt = 0

  constructor(host: LaneHost, deadlineMs: number) {
    this.#host = host
    this.#deadlineMs = deadlineMs
  }

  append(
    key: Word,
    head: readonly Word[],
    fields: readonly Word[],
    { deadlineMs, signal, progress }: AppendLimits,
    receiver: Receiver,
    order?: string,
  ): Append | null {
    const refusal = wrongAppend(key, head, fields) ?? this.#host.accept(signal ?? null)
    if (refusal !== null) {
      receiver.failed(refusal)
      return null
    }
    const lane = this.#laneOf(key)
    const append = new Append(lane.name, head, fields, receiver)
    this.#schedule(lane, this.#host.open === 0)
    if (signal) this.#watch(append, signal)
    append.order = order
    append.lifetime = deadlineMs ?? this.#deadlineMs
    append.progress = progress ?? null
    this.#deadlines.add(append, performance.now())
    this.open += 1
    lane.waiting.push(append)
    // A later command on a stream that it acknowledges must not overtake it.
    if (head.length > 1 && head.includes('ACK')) this.#send(lane)
    return append
  }

  withdraw(append: Append, error: Error): boolean {
    if (append.isSettled || doubtOf(append) !== null) return false
    this.#leave(append, error)
    return true
  }

  /**
   * Sends the appends to the keys of another command ahead of it. Any of its words may be a key.
   *
   * @returns true: some have to wait, and the command is admitted after them
   */
  holds(call: Call): boolean {
    if (this.#lanes.size === 0) return false
    if (call.slot === NO_SLOT) this.#sendDue()
    for (let i = 1; i < call.args.length; i += 1) {
      const word = call.args[i] as Word
      if (((word as string).length ?? 0) > this.#keyLengthMax) continue
      const lane = this.#lanes.get(nameOf(word))
      if (lane === undefined) continue
      this.#send(lane)
      if (lane.waiting.length === 0 || lane.slot !== call.slot) continue
      lane.waiting.push(call)
      return true
    }
    return false
  }

  /** Whether a node can still tell a higher version that this library knows. */
  get needsVersion(): boolean {
    return this.clusterVersion < LEVELS.max
  }

  get hasTable(): boolean {
    return Math.max(this.clusterVersion, this.#host.cache.clusterVersion) >= TABLE_LEVEL
  }

  onVersion(version: number): void {
    if (version <= this.clusterVersion) return
    this.clusterVersion = version
    for (const lane of this.#lanes.values()) this.#schedule(lane)
  }

  /** Fails what waits in the lanes. The dispatcher, which is closed, fails the batches. */
  close(): void {
    for (const lane of this.#lanes.values())
      for (const each of lane.waiting.drain()) {
        if (each instanceof Call) this.#host.fail(each, new ClosedError())
        else this.#settle(each, new ClosedError())
      }
  }

  #laneOf(key: Word): Lane {
    // Most keys are their own names, which saves a look at each character.
    const known = this.#lanes.get(key as string)
    if (known !== undefined && known.key === key) return known
    const name = nameOf(key)
    let lane = this.#lanes.get(name)
    if (lane === undefined) {
      lane = new Lane(name, key, this)
      this.#lanes.set(name, lane)
      this.#keyLengthMax = Math.max(this.#keyLengthMax, name.length)
    }
    return lane
  }

  /** @param wasIdle no reply can come in this turn, so no caller is about to append because of one */
  #schedule(lane: Lane, wasIdle = false): void {
    if (lane.isDue) return
    lane.isDue = true
    if (this.#due.push(lane) > 1) return
    if (wasIdle) endTurnWith(this.#sendDue)
    else atEndOfTurn(this.#sendDue, true)
  }

  readonly #sendDue = (): void => {
    const due = this.#due
    this.#due = []
    for (const lane of due) {
      lane.isDue = false
      this.#send(lane)
    }
  }

  #send(lane: Lane): void {
    for (let next = lane.take(this.clusterVersion); next; next = lane.take(this.clusterVersion))
      this.#host.admit(next instanceof Call ? next : this.#callOf(lane, next))
    this.#dropIfIdle(lane)
  }

  #callOf(lane: Lane, batch: Batch): Call {
    const { call } = batch
    call.resolve = reply => this.#answered(lane, batch, reply)
    call.reject = error => {
      for (const append of batch.appends) this.#settle(append, error)
      this.#remove(lane, batch, false)
      if (error instanceof ReplyError && error.code === 'WRONGTYPE') this.#missName(lane, error)
    }
    return call
  }

  #answered(lane: Lane, batch: Batch, reply: Value): void {
    this.#answeredAt = performance.now()
    lane.storedAt = this.#answeredAt
    const isMissing = reply === null && needsStream(batch.appends[0] as Append)
    const { appends } = batch
    batch.distribute(reply, this.#settle)
    this.#remove(lane, batch, true)
    for (const { chunk } of appends) chunk.release()
    if (isMissing) this.#missStream(lane)
  }

  /**
   * The jobs that have found no partition will be added again. Later ones get the same answer without being sent, since
   * they would be stored first if another client made the partition meanwhile.
   */
  #missStream(lane: Lane): void {
    const later: (readonly (Append | Call)[])[] = []
    for (let batch = lane.oldest; batch !== null; batch = batch.later)
      if (!batch.call.isSent && !batch.call.isDoubtful) later.push(batch.appends)
    later.push(lane.waiting.toArray())
    for (const each of later.flat())
      if (each instanceof Append && !each.isSettled && needsStream(each)) this.#leave(each, null)
  }

  /** The name may be that of a partitioned queue. The jobs that wait would each need a round trip to learn that. */
  #missName(lane: Lane, error: ReplyError): void {
    for (const each of lane.waiting.toArray()) {
      // Another command may change the key.
      if (each instanceof Call) return
      if (each.receiver.isJob && !each.isSettled) this.#leave(each, error)
    }
  }

  #remove(lane: Lane, batch: Batch, isAnswered: boolean): void {
    // The window of the shard may keep the call for much longer.
    batch.appends = []
    lane.remove(batch, isAnswered)
    if (lane.waiting.length > 0) this.#schedule(lane)
    else this.#dropIfIdle(lane)
  }

  #dropIfIdle(lane: Lane): void {
    if (lane.isIdle && this.#lanes.get(lane.name) === lane) this.#lanes.delete(lane.name)
  }

  #watch(append: Append, signal: AbortSignal): void {
    const abort = (): void =>
      this.#leave(append, doubtOf(append) ?? new AbortedError(signal.reason))
    signal.addEventListener('abort', abort, { once: true })
    append.unwatch = () => signal.removeEventListener('abort', abort)
  }

  expire(append: Append): void {
    if (append.isSettled) return
    const { call, progress } = append
    const lane = this.#lanes.get(append.laneName) as Lane
    if (progress !== null) {
      append.givenMs ??= append.lifetime
      append.calledAt ??= append.deadlineAt - append.lifetime
      const now = performance.now()
      const since = Math.max(append.calledAt, progress.at, lane.storedAt)
      // A quota admits a batch whole, and lets the next one wait for all of its entries.
      const leftMs = since + append.givenMs + (lane.oldest?.call.delayMs ?? 0) - now
      if (leftMs > 0) {
        this.#deadlines.remove(append)
        append.lifetime = Math.ceil(leftMs)
        this.#deadlines.add(append, now)
        return
      }
    }
    const last = lane.lastError ?? call?.lastError ?? null
    this.#leave(append, doubtOf(append) ?? this.#host.lateError(lane.slot, last))
  }

  /** The caller of `append` waits no longer. */
  #leave(append: Append, outcome: Error | null): void {
    const { call } = append
    this.#settle(append, outcome)
    if (call === null) this.#schedule(this.#lanes.get(append.laneName) as Lane)
    else if (call.batch?.callers === 0) this.#host.fail(call, outcome ?? new AbortedError())
  }

  readonly #settle = (append: Append, outcome: string | null | Error, effect: Effect = 'added') => {
    if (append.isSettled) return
    append.isSettled = true
    this.open -= 1
    this.#deadlines.remove(append)
    append.unwatch?.()
    if (append.call?.batch) append.call.batch.callers -= 1
    if (outcome !== null && typeof outcome !== 'string') append.receiver.failed(outcome)
    else {
      if (append.progress !== null) append.progress.at = this.#answeredAt
      append.receiver.stored(outcome, effect)
    }
  }
}

function needsStream({ head }: Append): boolean {
  return head[0] === 'NOMKSTREAM'
}

function doubtOf({ call }: Append): Error | null {
  return call === null ? null : unproven(call)
}

/** Text and bytes that are the same key have the same name. */
function nameOf(key: Word): string {
  if (typeof key === 'object') return Buffer.from(key).toString('latin1')
  const text = String(key)
  return isAscii(text) ? text : Buffer.from(text).toString('latin1')
}
