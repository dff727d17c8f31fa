// Takes the outcomes of a worker's jobs to one queue, and repeats them until they have arrived.

import { FoldedIds, type IdSeries, idIn, SERIES_MIN, seriesOfOne } from '../../../base/id-series.ts'
import type { Ms } from '../../../base/types.ts'
import type { ErrorReply } from '../../../machine/replies/reply.ts'
import { ATTEMPT_TEXT_MAX } from '../../../machine/stream/delivery/attempts.ts'
import { BATCH_MAX } from '../../../machine/stream/journal/format.ts'
import { formatId } from '../../../machine/stream/stream-id.ts'
import {
  isFailover,
  isQueueMissing,
  isWrongType,
  RETRY_MS,
  reasonOf,
  type Word,
} from '../commands.ts'
import type { Attempt } from './attempt.ts'
import type { Outcome } from './frames.ts'
import { BULK_JOBS, type QueueLink } from './link.ts'
import type { Renewals } from './renewals.ts'

/** Each nack has a reason of its own, and so takes a command. */
const COMMANDS_MAX = 32
const ACKS_MAX = 1_000
const ACK_BYTES_SOFT_MAX = 256 * 1024
/** No lease has this delivery count, so an ack with it counts only while the job waits for its retry. */
const NO_DELIVERY = '0'
/** Results that have found no room are tried this often, or four times in a shorter lease. */
const ROOM_EVERY_MS: Ms = 1_000
const NO_ID = { ms: 0, seq: 0 }

type Item = {
  readonly attempt: Attempt
  outcome: Outcome
  readonly settled: () => void
  /** Above 1, the jobs that follow `attempt` in its series are done too. */
  readonly count: number
  /** Its result has found no room: in a command with others, or `alone`. From then on it gets commands of its own. */
  refused?: 'with others' | 'alone'
}

export function isAck({ kind }: Outcome): boolean {
  return kind === 'done' || kind === 'doneWithoutResult'
}

function hasResult({ attempt, outcome }: Item): boolean {
  return attempt.keepsResult && isAck(outcome)
}

function lacksRoom(error: ErrorReply): boolean {
  return reasonOf(error) === 'OOM' || reasonOf(error) === 'MISCONF'
}

function bytesOf({ outcome }: Item): number {
  if (outcome.kind === 'released') return 0
  if (outcome.kind === 'parked') return outcome.cells.reduce((sum, { length }) => sum + length, 0)
  if (outcome.kind === 'done') return outcome.result.length
  return outcome.reason.length + (failureOf(outcome)?.length ?? 0)
}

function jobsIn(items: readonly Item[]): number {
  return items.reduce((sum, { count }) => sum + count, 0)
}

/** The machine settles rising IDs in one pass over their blocks. Tenants get their jobs in another order. */
function inOrderOfIds(items: readonly Item[]): Item[] {
  const keyed = items.map(item => ({ item, id: seriesOfOne(item.attempt.entry) ?? NO_ID }))
  keyed.sort(
    (a, b) =>
      a.id.ms - b.id.ms || a.id.seq - b.id.seq || a.item.attempt.serial - b.item.attempt.serial,
  )
  return keyed.map(({ item }) => item)
}

/** Removes as many of `acks` as fit into a command. */
function takeAcks(acks: Item[]): Item[] {
  let count = 0
  let jobs = 0
  let bytes = 0
  for (const item of acks) {
    if (jobs >= ACKS_MAX || bytes >= ACK_BYTES_SOFT_MAX) break
    if (count > 0 && (item.refused ?? acks[0]?.refused) !== undefined) break
    count += 1
    jobs += item.count
    bytes += bytesOf(item)
  }
  return inOrderOfIds(acks.splice(0, count))
}

/** The ID of job number `i` of `item`. */
function entryOf({ attempt: { entry } }: Item, i: number): string {
  return i === 0 ? entry : formatId(idIn(seriesOfOne(entry) as IdSeries, i))
}

/** A seek lets the deliveries of a job count from 1 again, so a lost attempt does not name its own. */
function deliveryOf({ attempt }: Item): string {
  return attempt.isLost ? NO_DELIVERY : attempt.delivery
}

function cellsOf({ outcome }: Item): readonly string[] {
  return outcome.kind === 'parked' ? outcome.cells : []
}

function failureOf(outcome: Outcome): Uint8Array | undefined {
  return outcome.kind === 'failed' || outcome.kind === 'rejected' ? outcome.failure : undefined
}

export class OutcomeSender {
  /** Outcomes that have not arrived yet, and their size. */
  count = 0
  bytes = 0
  /** The part of `bytes` that has found no room. */
  refusedBytes = 0
  readonly #link: QueueLink
  readonly #renewals: Renewals
  #acks: Item[] = []
  /** Acks with results that wait for room. A try costs a log entry, so one of them is tried at a time. */
  readonly #withoutRoom: Item[] = []
  #isAwaitingRoom = false
  readonly #nacks: Item[] = []
  readonly #parks: Item[] = []
  /** An outcome ends the lease, after which no progress is stored. So these wait for their last progress. */
  #behindProgress: Item[] = []
  #inFlight = 0
  /** Large XACKs without a first reply. A read usually shares their log entry, and later acks wait for the next one. */
  #bulksInFlight = 0

  constructor(link: QueueLink, renewals: Renewals) {
    this.#link = link
    this.#renewals = renewals
  }

  /** @param settled is called once nothing more can be done about it */
  add(attempt: Attempt, outcome: Outcome, settled: () => void, count = 1): void {
    const item = { attempt, outcome, settled, count }
    this.count += count
    this.bytes += bytesOf(item)
    this.#enqueue(item)
  }

  #enqueue(item: Item): void {
    if (item.attempt.progress !== null) this.#behindProgress.push(item)
    else if (isAck(item.outcome)) this.#acks.push(item)
    else (item.outcome.kind === 'parked' ? this.#parks : this.#nacks).push(item)
  }

  flush(): void {
    const waiting = this.#behindProgress
    if (waiting.length > 0) this.#behindProgress = []
    for (const item of waiting) this.#enqueue(item)
    const sendsAcks = this.#bulksInFlight === 0
    while (this.#inFlight < COMMANDS_MAX) {
      const hasAcks = sendsAcks && this.#acks.length > 0
      if (!hasAcks && this.#nacks.length + this.#parks.length === 0) return
      const items = hasAcks ? takeAcks(this.#acks) : this.#takeOthers()
      this.#inFlight += 1
      this.#send(items, hasAcks && jobsIn(items) >= BULK_JOBS)
    }
  }

  /** One nack, or as many parked jobs as fit into a command. */
  #takeOthers(): Item[] {
    let left = BATCH_MAX
    const end = this.#parks.findIndex(item => {
      left -= cellsOf(item).length
      return left < 0
    })
    const parks = this.#parks.splice(0, end < 0 ? this.#parks.length : end)
    return parks.length > 0 ? parks : this.#nacks.splice(0, 1)
  }

  /** One XACK names one delivery. The acks of other deliveries than the first item's wait for the next command. */
  #ofOneDelivery(items: readonly Item[]): readonly Item[] {
    const delivery = deliveryOf(items[0] as Item)
    const fits = (item: Item): boolean => deliveryOf(item) === delivery
    if (items.every(fits) || !this.#link.host.commands.knowsFence) return items
    this.#acks = items.filter(item => !fits(item)).concat(this.#acks)
    return items.filter(fits)
  }

  #send(taken: readonly Item[], isBulk = false): void {
    const items = isAck((taken[0] as Item).outcome) ? this.#ofOneDelivery(taken) : taken
    const link = this.#link
    const { commands } = link.host
    const { attempt, outcome } = items[0] as Item
    // A release does not count, so its repetition could pass for one of the next attempt.
    const own = isAck(outcome)
      ? items
      : items.filter(item => link.attempts.get(item.attempt.entry) === item.attempt)
    if (own.length === 0) {
      commands.soon(() => this.#settle(items))
      return
    }
    if (isBulk) this.#bulksInFlight += 1
    commands.run(this.#wordsOf(own), reply => {
      if (isBulk) this.#bulksInFlight -= 1
      if (reply.kind !== 'error') {
        link.succeeded()
        const hasRoomAgain = items[0]?.refused === 'alone'
        if (hasRoomAgain) this.#acks = this.#acks.concat(this.#withoutRoom.splice(0))
      } else if (lacksRoom(reply) && items.some(hasResult)) {
        this.#putOff(items, reply)
        return
      } else if (reasonOf(reply) === 'OOM' && failureOf(outcome) !== undefined) {
        // The node collects its garbage after such a refusal, so the failure gets another chance without its stack.
        this.#dropStacks(items)
        commands.after(RETRY_MS, () => this.#send(items))
        return
      }
      const delay =
        reply.kind === 'error' && !this.#drops(reply, attempt, outcome) ? link.failed(reply) : null
      if (delay === null) this.#settle(items)
      else {
        if (reply.kind === 'error' && !isFailover(reply)) this.#dropStacks(items)
        commands.after(delay, () => this.#send(items))
        if (isBulk) link.host.proceed()
      }
    })
  }

  /** The results among `items` have found no room together. A small one may find it alone, and so drain the node. */
  #putOff(items: readonly Item[], error: ErrorReply): void {
    this.#inFlight -= 1
    this.#link.warnOf(error)
    const fresh = items.filter(item => hasResult(item) && item.refused === undefined)
    for (const item of fresh) this.refusedBytes += bytesOf(item)
    for (const item of items) {
      if (hasResult(item)) item.refused = items.length === 1 ? 'alone' : 'with others'
      if (item.refused === 'alone') this.#withoutRoom.push(item)
      else this.#acks.push(item)
    }
    // The call may have stopped reading for these bytes, and its heartbeats renew the other leases.
    if (fresh.length > 0) this.#link.host.ping()
    if (!this.#isAwaitingRoom) this.#awaitRoom()
    this.#link.host.proceed()
  }

  #awaitRoom(): void {
    const { host, leaseMs } = this.#link
    this.#isAwaitingRoom = this.#withoutRoom.length > 0
    if (!this.#isAwaitingRoom) return
    for (const { attempt } of this.#withoutRoom) {
      attempt.awaitsRoom = !attempt.isLost
      this.#renewals.add(attempt)
    }
    host.commands.after(Math.min(ROOM_EVERY_MS, leaseMs / 4 || ROOM_EVERY_MS), () => {
      const tried = takeAcks(this.#withoutRoom)
      this.#acks = this.#acks.concat(tried)
      for (const { attempt } of tried) this.#renewals.add(attempt)
      this.#awaitRoom()
      host.proceed()
    })
  }

  /** A quota or an overloaded node has refused them, and their size must not make that happen again. */
  #dropStacks(items: readonly Item[]): void {
    for (const item of items) {
      const { outcome } = item
      if (outcome.kind !== 'failed' && outcome.kind !== 'rejected') continue
      this.bytes -= outcome.failure?.length ?? 0
      item.outcome = { kind: outcome.kind, reason: outcome.reason }
    }
  }

  /**
   * The worker must go on draining a node that has no memory for a dead letter. It must also outlast a job whose plain
   * queue has given way to a list of partitions, and one that has lost a cell.
   */
  #drops(error: ErrorReply, { entry }: Attempt, { kind }: Outcome): boolean {
    if (isWrongType(error)) {
      this.#link.warn(`the outcome of job ${entry} is dropped: ${error.text}`)
      return true
    }
    const lacksCell = kind === 'parked' && reasonOf(error) === 'DATALOSS'
    if (reasonOf(error) !== 'OOM' && !lacksCell) return isQueueMissing(error)
    this.#link.warn(`job ${entry} fails only when its lease ends: ${error.text}`)
    return true
  }

  #settle(items: readonly Item[]): void {
    const { attempts, host } = this.#link
    this.#inFlight -= 1
    for (const item of items) {
      const { attempt } = item
      attempt.awaitsRoom = false
      this.count -= item.count
      this.bytes -= bytesOf(item)
      if (item.refused !== undefined) this.refusedBytes -= bytesOf(item)
      if (attempts.get(attempt.entry) === attempt) attempts.delete(attempt.entry)
      item.settled()
    }
    host.proceed()
  }

  #wordsOf(items: readonly Item[]): Word[] {
    const { attempt, outcome } = items[0] as Item
    if (isAck(outcome)) return this.#ackWords(items)
    if (outcome.kind !== 'parked') return this.#nackWords(attempt, outcome)
    const { key, host } = this.#link
    const words: Word[] = ['XJOB', 'PARK', key, host.open.worker]
    for (const item of items) {
      const cells = cellsOf(item)
      words.push(item.attempt.entry, item.attempt.delivery, String(cells.length))
      for (const name of cells) words.push(name)
    }
    return words
  }

  #ackWords(items: readonly Item[]): Word[] {
    const { key, host } = this.#link
    const words: Word[] = ['XACK', key, host.open.group]
    if (host.commands.knowsFence)
      words.push('OWNER', host.open.worker, 'DELIVERY', deliveryOf(items[0] as Item))
    // The level that this node knows may be old. Libraries add jobs that keep a result only from JOBS_LEVEL on.
    const hasResults = items.some(({ attempt }) => attempt.keepsResult)
    if (!hasResults && host.commands.knowsSeries && jobsIn(items) >= SERIES_MIN) {
      const folded = new FoldedIds()
      for (const { attempt, count } of items) folded.add(attempt.entry, count)
      words.push('SERIES')
      for (const [i, id] of folded.ids.entries()) words.push(id, String(folded.counts[i]))
      return words
    }
    if (hasResults) words.push('RESULTS')
    for (const item of items) {
      const { outcome } = item
      for (let i = 0; i < item.count; i += 1) {
        words.push(entryOf(item, i))
        if (!hasResults) continue
        if (outcome.kind === 'done') words.push('VALUE', outcome.result)
        else words.push('ERROR', reasonTextOf(outcome) || 'its worker has sent none')
      }
    }
    return words
  }

  #nackWords({ entry, delivery }: Attempt, outcome: Outcome): Word[] {
    const { key, host } = this.#link
    const { group, worker } = host.open
    const mode =
      outcome.kind === 'released' ? 'SILENT' : outcome.kind === 'failed' ? 'FAIL' : 'FATAL'
    const words: Word[] = ['XNACK', key, group, mode, 'IDS', '1', entry, 'OWNER', worker]
    if (host.commands.isUpgraded) words.push('DELIVERY', delivery)
    if (outcome.kind === 'released') words.push('DELAY', String(outcome.delayMs))
    else if (reasonTextOf(outcome) !== '') words.push('REASON', reasonTextOf(outcome))
    const failure = failureOf(outcome)
    if (failure !== undefined && host.commands.sharesQueues) words.push('FAILURE', failure)
    return words
  }
}

/** The machine would cut it within a character. */
function reasonTextOf(outcome: Outcome): string {
  if (!('reason' in outcome)) return ''
  const bytes = Buffer.allocUnsafe(ATTEMPT_TEXT_MAX)
  return bytes.toString('utf8', 0, bytes.write(outcome.reason))
}
