// Gets a worker its jobs from one stream, with one command at a time.
//
//   set-up  joins the stream's group, and applies the worker's settings
//   resume  reads the worker's pending entries, to find the jobs whose delivery was lost on its way
//   ready   reads new jobs whenever the scheduler has capacity for them
//   ended   does nothing more
//
// A read that has failed or was cancelled may have leased jobs, so a resume follows it.

import { assert } from '../../../base/assert.ts'
import type { Ms, ShardId } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import { type ErrorReply, NULL, type Reply } from '../../../machine/replies/reply.ts'
import type { BlockSlice } from '../../../machine/stream/block.ts'
import { byOrigin } from '../../../machine/stream/commands/origin-marks.ts'
import {
  entriesOf,
  partsOf,
  type SliceReply,
} from '../../../machine/stream/commands/sliced-reply.ts'
import type { Cancel } from '../../forwarding/port.ts'
import type { ManagedGroup } from '../../managed-group.ts'
import {
  type Done,
  isQueueMissing,
  isTransient,
  isWrongType,
  onSuccess,
  RETRY_MS,
  reasonOf,
  type Word,
} from '../commands.ts'
import { itemsOf, numberIn, textIn } from '../replies.ts'
import { type Backlog, type BacklogReader, type Backlogs, POLL_MS } from './backlog.ts'
import type { QueueLink } from './link.ts'
import type { Membership } from './membership.ts'
import { resliced } from './reslicing.ts'

const READ_JOBS_MAX = 1_000
/** Many gRPC clients accept at most 4 MiB. */
const READ_BYTES_MAX = String(1024 * 1024)
/** No entry is idle for so long. The reply has the delivery counts all the same. */
const CLAIM_NOTHING = String(Number.MAX_SAFE_INTEGER)
/** The reader backs off after this many empty reads: other workers got the jobs, or the group withholds them. */
const EMPTY_READS_MAX = 3
/** A slower read gives up its reservation. The jobs that it brings later go back if the worker is full by then. */
const OVERDUE_MS: Ms = 1_000

export type ReaderPhase = 'set-up' | 'resume' | 'ready' | 'ended'

/** Ends a read's reservation. @param left how many jobs the read has left in the stream */
type Release = (left: number) => void

type State =
  /** No command is under way, so the next step may begin. */
  | { readonly phase: ReaderPhase; readonly step: 'idle' }
  /** A command is under way, and its reply should come at once. A read may have reserved capacity. */
  | { readonly phase: ReaderPhase; readonly step: 'asking'; readonly release?: Release }
  /** A blocking read or a pause is under way. */
  | { readonly phase: ReaderPhase; readonly step: 'waiting'; readonly cancel: Cancel }

/** The phases that may follow each one. A failure leads to `set-up` if the queue is missing, and else to `resume`. */
const TRANSITIONS: Readonly<Record<ReaderPhase, readonly ReaderPhase[]>> = {
  'set-up': ['set-up', 'resume', 'ended'],
  resume: ['set-up', 'resume', 'ready', 'ended'],
  ready: ['set-up', 'resume', 'ready', 'ended'],
  ended: ['ended'],
}

export type ReadEntry = {
  readonly entry: string
  /** Not `bulks`: the entry was deleted. */
  readonly fields: Reply | undefined
  readonly delivery: string
  /** The time limit for a job without its own; 0: none. */
  readonly timeoutMs: Ms
  /** It is a last attempt, and the worker has other streams. Within one stream, the group keeps other jobs away. */
  readonly runsAlone: boolean
  /** About how many jobs wait behind it, if the reply tells. */
  readonly left: number | undefined
  /** No worker has given the group its settings. */
  readonly isUnworked: boolean
  readonly hasJournal: boolean
  /** The pattern of its origin (machine/stream/jobs/origins.ts). */
  readonly origin: string
  /** Its journal has errors that a handler has caught. */
  readonly hasErrors: boolean
}

/** New entries that the reply has in one piece. Its facts are those of the last one. */
export type ReadSlice = Omit<
  ReadEntry,
  'entry' | 'fields' | 'delivery' | 'hasJournal' | 'hasErrors'
> & {
  readonly slice: BlockSlice
  entries(): ReadEntry[]
}

export type ReadJobs = readonly (ReadEntry | ReadSlice)[]

/** The queue of a reader. */
export interface ReaderHost {
  readonly membership: Membership
  /** Null: the worker has no other stream, so a read may block until a job comes. */
  readonly backlogs: Backlogs | null
  /** The capacity of the worker that reads in flight have taken. It is never below zero. */
  reserved: number
  readonly hasTenants: boolean
  /** A read from `shard` is overdue, so reads of the shard's other partitions would be too. */
  markOverdue(shard: ShardId): void
  /** @returns false: the queue cannot have any, or has them already */
  lookForPartitions(wrongType: ErrorReply): boolean
  /** Makes a missing partition. `done` is not called if the reader is retired instead. */
  recreatePartition(key: Buffer, done: Done<null>): void
}

export class JobReader implements BacklogReader {
  readonly #link: QueueLink
  readonly #queue: ReaderHost
  readonly #deliver: (entries: ReadJobs) => void
  #state: State
  #backlog: Backlog | null = null
  /** The last entry that the current resume has read. */
  #resumedTo = '0'
  #emptyReads = 0
  #reserved = 0
  #wasUnworked = false

  constructor(
    link: QueueLink,
    queue: ReaderHost,
    phase: ReaderPhase,
    deliver: (entries: ReadJobs) => void,
  ) {
    this.#link = link
    this.#queue = queue
    this.#deliver = deliver
    this.#state = { phase, step: 'idle' }
  }

  get phase(): ReaderPhase {
    return this.#state.phase
  }

  /** Whether a command or a pause is under way. */
  get isBusy(): boolean {
    return this.#state.step !== 'idle'
  }

  get isPreparing(): boolean {
    return this.phase === 'set-up' || this.phase === 'resume'
  }

  /** Whether it awaits a reply that should come at once. */
  get isAsking(): boolean {
    return this.#state.step === 'asking'
  }

  get mayRead(): boolean {
    return this.phase === 'ready' && !this.isBusy
  }

  /** About how many jobs a read would get now. */
  get available(): number {
    return this.mayRead ? (this.#backlog?.estimate ?? READ_JOBS_MAX) : 0
  }

  /** The capacity that its read has taken. It is 0 once that read is overdue. */
  get reserved(): number {
    return this.#reserved
  }

  /** About how many jobs wait behind those that are being read. */
  get estimate(): number {
    return this.#backlog?.estimate ?? 0
  }

  /** Takes the next step that needs no capacity of the worker. The reader must not be busy. */
  prepare(): void {
    if (this.phase === 'resume') this.#resume()
    else if (this.#link.host.isDraining) this.retire()
    else if (this.phase === 'set-up') this.#setUp()
  }

  read(capacity: number): void {
    assert(this.mayRead && capacity > 0, 'a read needs an idle reader and free capacity')
    const { commands } = this.#link.host
    const { isUpgraded } = commands
    const backlog = this.#backlog
    this.#link.hasRead = true
    const count = Math.min(capacity, READ_JOBS_MAX)
    const options = [...boundsOf(count), ...(isUpgraded ? ['WITHLEASE'] : ['CLAIM', CLAIM_NOTHING])]
    const isPromised = this.estimate > 0 || !this.#queue.hasTenants
    const take = this.#begin((reply, release) => {
      const entries = isUpgraded ? this.#jobsIn(reply) : this.#entriesIn(reply, false)
      // Without a count, only an empty read tells that nothing is left.
      release?.(entries.at(-1)?.left ?? countOf(entries))
      // A reply that has the key but no job tells that the read has lined jobs up for their turns.
      const isFutile = backlog !== null && entries.length === 0 && itemsOf(reply).length === 0
      this.#emptyReads = isFutile ? this.#emptyReads + Number(isPromised) : 0
      const excess = this.#emptyReads - EMPTY_READS_MAX
      if (excess > 0) this.#rest(Math.min(RETRY_MS, 2 ** excess))
      this.#checkSetUp(entries.at(-1))
      this.#deliver(entries)
    })
    if (backlog === null) this.#wait(commands.wait(blocks => this.#words(options, blocks), take))
    else {
      this.#state = { phase: 'ready', step: 'asking', release: this.#reserve(backlog, count) }
      commands.run(this.#words(options, false), take)
    }
  }

  /** Another client may have deleted the stream and made it again between two reads. */
  #checkSetUp(last: ReadEntry | ReadSlice | undefined): void {
    if (last === undefined) return
    // A pinned setting can make a group look unworked for good.
    if (last.isUnworked && !this.#wasUnworked && this.#link.partition !== null)
      this.#enter('set-up')
    this.#wasUnworked = last.isUnworked
  }

  #reserve(backlog: Backlog, count: number): Release {
    const { host } = this.#link
    const queue = this.#queue
    const stop = host.commands.after(OVERDUE_MS, () => {
      queue.markOverdue(this.#link.shard)
      host.proceed()
    })
    queue.reserved += count
    this.#reserved = count
    backlog.beginRead(this, count)
    return left => {
      stop()
      queue.reserved -= count
      this.#reserved = 0
      assert(queue.reserved >= 0, 'a reservation is released once')
      backlog.endRead(count, left)
    }
  }

  /** No read of this stream reserves capacity until a PEEK has been answered. */
  markOverdue(): void {
    const state = this.#state
    if (state.step === 'asking' && state.release !== undefined) {
      this.#state = { phase: state.phase, step: 'asking' }
      state.release(0)
    } else this.#backlog?.endRead(0, 0)
  }

  offer(): void {
    if (this.mayRead) this.#link.host.offer()
  }

  /** After a failover nothing is in doubt, so the backlog alone tries again. */
  peekFailed(error: ErrorReply | null): void {
    if (error === null) this.#link.succeeded()
    else if (isTransient(error)) this.#link.failed(error)
    else if (this.mayRead) {
      this.#fail(error)
      this.#link.host.proceed()
    }
  }

  /** Ends a blocking read or a pause, since the worker takes no more jobs. */
  drain(): void {
    if (this.#state.step === 'waiting') this.#enter(this.phase === 'ready' ? 'resume' : this.phase)
  }

  /** Replies that still come are ignored. */
  retire(): void {
    this.#enter('ended')
    this.#leaveBacklog()
  }

  /** Gives up the step that is under way, and becomes idle in `phase`. */
  #enter(phase: ReaderPhase): void {
    const state = this.#state
    assert(TRANSITIONS[state.phase].includes(phase), () => `${phase} cannot follow ${state.phase}`)
    this.#state = { phase, step: 'idle' }
    if (state.step === 'waiting') state.cancel()
    else if (state.step === 'asking') state.release?.(0)
  }

  #wait(cancel: Cancel): void {
    this.#state = { phase: this.phase, step: 'waiting', cancel }
  }

  #leaveBacklog(): void {
    this.#backlog?.leave(this)
    this.#backlog = null
  }

  #setUp(): void {
    const link = this.#link
    const queue = this.#queue
    const take = this.#begin<null>(() => this.#enter('resume'))
    queue.membership.join(link, error => {
      if (link.partition !== null && this.phase !== 'ended' && error && isQueueMissing(error))
        queue.recreatePartition(
          link.key,
          onSuccess(take, () => queue.membership.join(link, take)),
        )
      else take(error)
    })
  }

  #resume(): void {
    const { commands } = this.#link.host
    const { isUpgraded } = commands
    this.#link.host.dissolveSeries()
    // The copy is taken now, because the reply may name entries that are settled before it comes.
    const known = new Map(this.#link.attempts)
    const isLost = ({ entry, delivery }: ReadEntry): boolean =>
      isUpgraded ? known.get(entry)?.delivery !== delivery : !known.has(entry)
    const options = [...boundsOf(READ_JOBS_MAX), 'RESUME', ...(isUpgraded ? ['WITHLEASE'] : [])]
    const take = this.#begin(reply => {
      const entries = this.#entriesIn(reply, isUpgraded)
      this.#resumedTo = entries.at(-1)?.entry ?? '0'
      if (entries.length === 0) this.#getReady()
      this.#deliver(this.#own(entries.filter(isLost)))
    })
    commands.run(this.#words(options, false, this.#resumedTo), take)
  }

  /**
   * Leaves out what another worker of the same name may hold. If that one has crashed, its leases end, and the attempts
   * count. Without leases nothing else would bring the jobs back.
   */
  #own(pending: readonly ReadEntry[]): readonly ReadEntry[] {
    const { host, hasRead, leaseMs } = this.#link
    if (pending.length > 0 && host.isFirstCall && !hasRead) host.noteSharedName()
    return host.isNameShared && leaseMs > 0 ? [] : pending
  }

  #getReady(): void {
    const { key, host } = this.#link
    this.#enter('ready')
    this.#backlog ??= this.#queue.backlogs?.open(host.commands, key, host.open.group) ?? null
    this.#backlog?.join(this)
  }

  #words(options: readonly string[], blocks: boolean, after = '>'): Word[] {
    const { key, host } = this.#link
    const { group, worker } = host.open
    return [
      'XREADGROUP',
      'GROUP',
      group,
      worker,
      ...options,
      ...(blocks ? ['BLOCK', '0'] : []),
      'STREAMS',
      key,
      after,
    ]
  }

  /** Begins a command. @returns the callback for its outcome, which passes a success on to `take` */
  #begin<T = Reply>(
    take: (outcome: T, release?: Release) => void,
  ): (outcome: T | ErrorReply) => void {
    assert(!this.isBusy, 'a reader has one command at a time')
    this.#state = { phase: this.phase, step: 'asking' }
    return outcome => {
      const state = this.#state
      if (state.phase === 'ended') return
      if (isError(outcome)) this.#fail(outcome)
      else {
        this.#state = { phase: state.phase, step: 'idle' }
        this.#link.succeeded()
        take(outcome, state.step === 'asking' ? state.release : undefined)
      }
      this.#link.host.proceed()
    }
  }

  #fail(error: ErrorReply): void {
    this.#enter(isQueueMissing(error) || this.phase === 'set-up' ? 'set-up' : 'resume')
    this.#leaveBacklog()
    this.#resumedTo = '0'
    if (isWrongType(error) && this.#queue.lookForPartitions(error)) return
    const delay = this.#link.failed(error)
    // The jobs that a last resume would have found return when their leases end.
    if (delay === null || this.#link.host.isDraining || this.phase === 'ended') this.retire()
    // Without memory a resume succeeds and the next read fails again, so the pause would never grow.
    else this.#rest(reasonOf(error) === 'OOM' ? Math.max(delay, POLL_MS) : delay)
  }

  #rest(ms: Ms): void {
    const { host } = this.#link
    const cancel = host.commands.after(ms, () => {
      this.#enter(this.phase)
      host.proceed()
    })
    this.#wait(cancel)
  }

  #entriesIn(reply: Reply, withLease: boolean): ReadEntry[] {
    const local = withLease ? null : this.#link.localGroup()
    return byOrigin(itemsOf(itemsOf(reply)[1]), this.#link.key).flatMap(({ origin, parts }) =>
      parts.map(part => this.#entryOf(itemsOf(part as Reply), origin, withLease, local)),
    )
  }

  /** For a reply with leases. */
  #jobsIn(reply: Reply): ReadJobs {
    const { key, host } = this.#link
    const jobs: (ReadEntry | ReadSlice)[] = []
    for (const { origin, parts } of byOrigin(partsOf(itemsOf(reply)[1]), key))
      for (const part of host.open.takesSeries ? resliced(parts) : parts)
        jobs.push(
          part.kind === 'slice'
            ? this.#sliceOf(part, origin)
            : this.#entryOf(itemsOf(part), origin, true, null),
        )
    return jobs
  }

  #sliceOf(part: SliceReply, origin: string): ReadSlice {
    const { timeoutMs, runsAlone, left, isUnworked } = this.#entryOf(
      [NULL, NULL, ...part.lastNumbers],
      origin,
      true,
      null,
    )
    const entries = (): ReadEntry[] =>
      entriesOf(part).map(item => this.#entryOf(itemsOf(item), origin, true, null))
    return { origin, timeoutMs, runsAlone, left, isUnworked, slice: part.slice, entries }
  }

  #entryOf(
    items: readonly Reply[],
    origin: string,
    withLease: boolean,
    local: ManagedGroup | null,
  ): ReadEntry {
    const [id, fields, third, fourth, timeout, left, alone, ttl, journal] = items
    const read = {
      entry: textIn(id),
      fields,
      origin,
      delivery: '',
      timeoutMs: numberIn(timeout),
      runsAlone: numberIn(alone) === 1 && this.#queue.backlogs !== null,
      left: left && numberIn(left),
      isUnworked: ttl !== undefined && numberIn(ttl) === 0,
      hasJournal: journal !== undefined,
      hasErrors: numberIn(journal) === 2,
    }
    if (withLease && third?.kind === 'integer') {
      this.#link.leaseMs = numberIn(fourth)
      read.delivery = String(third.value)
    } else if (fourth !== undefined) read.delivery = String(numberIn(fourth) + 1)
    else read.delivery = String((id?.kind === 'id' && local?.deliveries(id.id)) || 1)
    return read
  }
}

export function countOf(jobs: ReadJobs): number {
  return jobs.reduce((sum, each) => sum + ('slice' in each ? each.slice.count : 1), 0)
}

function boundsOf(count: number): string[] {
  return ['COUNT', String(count), 'MAXSIZE', READ_BYTES_MAX]
}
