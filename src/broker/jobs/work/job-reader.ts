// Gets a worker its jobs from one stream, with one command at a time.
//
//   set-up -> replay -> ready
//
// A replay finds the jobs whose delivery was lost on its way, so it follows each read that has failed or was cancelled.

import type { Ms, ShardId } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import type { ErrorReply, Reply } from '../../../machine/replies/reply.ts'
import type { Cancel } from '../../forwarding/port.ts'
import {
  type Done,
  isQueueMissing,
  isTransient,
  isWrongType,
  onSuccess,
  RETRY_MS,
  type Word,
} from '../commands.ts'
import { itemsOf, numberIn, textIn } from '../replies.ts'
import { setUp, workerSetUp } from '../set-up.ts'
import { type Backlog, type BacklogReader, type Backlogs, POLL_MS } from './backlog.ts'
import type { QueueLink } from './link.ts'

const READ_JOBS_MAX = 1_000
/** Many gRPC clients accept at most 4 MiB. */
const READ_BYTES_MAX = String(1024 * 1024)
/** No entry is idle for so long. The reply has the delivery counts all the same. */
const CLAIM_NOTHING = String(Number.MAX_SAFE_INTEGER)
/** Then other workers are faster, or the group holds all its new entries back. */
const EMPTY_READS_MAX = 3
/** A slower read gives its places to other streams. Jobs that it brings later go back if they find none. */
const OVERDUE_MS: Ms = 1_000

export type ReadEntry = {
  readonly entry: string
  /** Not `bulks`: the entry was deleted. */
  readonly fields: Reply | undefined
  readonly delivery: string
  /** That of the queue; 0: none. */
  readonly timeoutMs: Ms
  /** A last attempt, for a worker that has other streams. A stream itself sees to its own jobs. */
  readonly runsAlone: boolean
  /** About how many jobs wait behind it, if the reply tells. */
  readonly left: number | undefined
  /** No worker has given the group its settings. */
  readonly isUnworked: boolean
}

/** The queue of a reader. */
export interface ReaderHost {
  /** Null: the worker has no other stream, so a read may keep its places until a job comes. */
  readonly backlogs: Backlogs | null
  /** Places of the worker that reads have taken. */
  reserved: number
  /** A read from `shard` is overdue, so those of its other partitions would be too. */
  markOverdue(shard: ShardId): void
  /** @returns false: the queue cannot have any, or has them already */
  lookForPartitions(wrongType: ErrorReply): boolean
  /** Makes a missing partition. `done` is not called if the reader is retired instead. */
  recreatePartition(key: Buffer, done: Done<null>): void
}

export class JobReader implements BacklogReader {
  phase: 'set-up' | 'replay' | 'ready' | 'ended'
  /** A command or a pause is under way. */
  isBusy = false
  readonly #link: QueueLink
  readonly #queue: ReaderHost
  readonly #deliver: (entries: readonly ReadEntry[]) => void
  #backlog: Backlog | null = null
  /** Frees the places of the read in flight. */
  #endRead: ((left: number) => void) | null = null
  #cancelWait: Cancel | null = null
  #replayedTo = '0'
  #emptyReads = 0
  #wasUnworked = false
  #isDraining = false

  constructor(
    link: QueueLink,
    queue: ReaderHost,
    phase: JobReader['phase'],
    deliver: (entries: readonly ReadEntry[]) => void,
  ) {
    this.#link = link
    this.#queue = queue
    this.#deliver = deliver
    this.phase = phase
  }

  get isPreparing(): boolean {
    return this.phase === 'set-up' || this.phase === 'replay'
  }

  /** Whether it awaits a reply that should come at once. */
  get isAsking(): boolean {
    return this.isBusy && this.#cancelWait === null
  }

  get mayRead(): boolean {
    return this.phase === 'ready' && !this.isBusy
  }

  /** About how many jobs a read would get now. */
  get available(): number {
    return this.mayRead ? (this.#backlog?.estimate ?? READ_JOBS_MAX) : 0
  }

  /** Takes the next step that needs no room in the worker. It must not be busy. */
  prepare(): void {
    if (this.phase === 'replay') this.#replay()
    else if (this.#isDraining) this.retire()
    else if (this.phase === 'set-up') this.#setUp()
  }

  read(room: number): void {
    const { commands } = this.#link.host
    const { isUpgraded } = commands
    const backlog = this.#backlog
    const count = Math.min(room, READ_JOBS_MAX)
    const options = [...boundsOf(count), ...(isUpgraded ? ['WITHLEASE'] : ['CLAIM', CLAIM_NOTHING])]
    const take = this.#begin(reply => {
      const entries = this.#entriesIn(reply, isUpgraded)
      // Without a count, only an empty read tells that nothing is left.
      this.#endRead?.(entries.at(-1)?.left ?? entries.length)
      this.#emptyReads = backlog !== null && entries.length === 0 ? this.#emptyReads + 1 : 0
      const excess = this.#emptyReads - EMPTY_READS_MAX
      if (excess > 0) this.#rest(Math.min(RETRY_MS, 2 ** excess))
      this.#checkSetUp(entries.at(-1))
      this.#deliver(entries)
    })
    if (backlog === null)
      this.#cancelWait = commands.wait(blocks => this.#words(options, blocks), take)
    else {
      this.#reserve(backlog, count)
      commands.run(this.#words(options, false), take)
    }
  }

  /** Another client may have deleted the stream and made it again between two reads. */
  #checkSetUp(last: ReadEntry | undefined): void {
    if (last === undefined) return
    // A pinned setting can make it look so for good.
    if (last.isUnworked && !this.#wasUnworked && this.#link.partition !== null)
      this.phase = 'set-up'
    this.#wasUnworked = last.isUnworked
  }

  #reserve(backlog: Backlog, count: number): void {
    const { host } = this.#link
    const stop = host.commands.after(OVERDUE_MS, () => {
      this.#queue.markOverdue(this.#link.shard)
      host.proceed()
    })
    this.#queue.reserved += count
    backlog.beginRead(this, count)
    this.#endRead = left => {
      stop()
      this.#endRead = null
      this.#queue.reserved -= count
      backlog.endRead(count, left)
    }
  }

  /** No read takes places until a PEEK has been answered. */
  markOverdue(): void {
    if (this.#endRead === null) this.#backlog?.endRead(0, 0)
    else this.#endRead(0)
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

  drain(): void {
    this.#isDraining = true
    if (this.#cancelWait === null) return
    this.#cancelWait()
    this.#cancelWait = null
    this.isBusy = false
    if (this.phase === 'ready') this.phase = 'replay'
  }

  /** Replies that still come are ignored. */
  retire(): void {
    this.#cancelWait?.()
    this.#leaveBacklog()
    this.phase = 'ended'
  }

  #leaveBacklog(): void {
    this.#endRead?.(0)
    this.#backlog?.leave(this)
    this.#backlog = null
  }

  #setUp(): void {
    const link = this.#link
    const { key } = link
    const { commands, open } = link.host
    const isPartition = link.partition !== null
    const kind = isPartition ? 'partition' : commands.isUpgraded ? 'plain' : 'old'
    const plan = workerSetUp(key, open.group, open.settings, kind)
    const take = this.#begin<string>(warning => {
      if (warning !== '') link.warn(warning)
      this.phase = 'replay'
    })
    setUp(commands, plan, outcome => {
      if (isPartition && this.phase !== 'ended' && isError(outcome) && isQueueMissing(outcome))
        this.#queue.recreatePartition(
          key,
          onSuccess(take, () => setUp(commands, plan, take)),
        )
      else take(outcome)
    })
  }

  #replay(): void {
    const { commands } = this.#link.host
    const { isUpgraded } = commands
    // Taken now: the reply may name entries that are settled before it comes.
    const known = new Map(this.#link.attempts)
    const isLost = ({ entry, delivery }: ReadEntry): boolean =>
      isUpgraded ? known.get(entry)?.delivery !== delivery : !known.has(entry)
    const options = [...boundsOf(READ_JOBS_MAX), 'RESUME', ...(isUpgraded ? ['WITHLEASE'] : [])]
    const take = this.#begin(reply => {
      const entries = this.#entriesIn(reply, isUpgraded)
      this.#replayedTo = entries.at(-1)?.entry ?? '0'
      if (entries.length === 0) this.#getReady()
      this.#deliver(entries.filter(isLost))
    })
    commands.run(this.#words(options, false, this.#replayedTo), take)
  }

  #getReady(): void {
    const { key, host } = this.#link
    this.phase = 'ready'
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

  /** @returns what takes the outcome of the step that begins */
  #begin<T = Reply>(take: (outcome: T) => void): (outcome: T | ErrorReply) => void {
    this.isBusy = true
    return outcome => {
      if (this.phase === 'ended') return
      this.isBusy = false
      this.#cancelWait = null
      if (isError(outcome)) this.#fail(outcome)
      else {
        this.#link.succeeded()
        take(outcome)
      }
      this.#link.host.proceed()
    }
  }

  #fail(error: ErrorReply): void {
    this.#leaveBacklog()
    if (isWrongType(error) && this.#queue.lookForPartitions(error)) return
    const delay = this.#link.failed(error)
    // What a last replay would have found returns when its lease ends.
    if (delay === null || this.#isDraining) {
      this.phase = 'ended'
      return
    }
    this.phase = isQueueMissing(error) || this.phase === 'set-up' ? 'set-up' : 'replay'
    this.#replayedTo = '0'
    // Without memory a replay succeeds and the next read fails again, so the pause would never grow.
    this.#rest(error.text.startsWith('OOM') ? Math.max(delay, POLL_MS) : delay)
  }

  #rest(ms: Ms): void {
    const { host } = this.#link
    this.isBusy = true
    this.#cancelWait = host.commands.after(ms, () => {
      this.isBusy = false
      this.#cancelWait = null
      host.proceed()
    })
  }

  #entriesIn(reply: Reply, withLease: boolean): ReadEntry[] {
    const link = this.#link
    const local = withLease ? null : link.localGroup()
    return itemsOf(itemsOf(reply)[1]).map(item => {
      const [id, fields, third, fourth, timeout, left, alone, ttl] = itemsOf(item)
      const read = {
        entry: textIn(id),
        fields,
        delivery: '',
        timeoutMs: numberIn(timeout),
        runsAlone: numberIn(alone) === 1 && this.#queue.backlogs !== null,
        left: left && numberIn(left),
        isUnworked: ttl !== undefined && numberIn(ttl) === 0,
      }
      if (withLease && third?.kind === 'integer') {
        link.leaseMs = numberIn(fourth)
        read.delivery = String(third.value)
      } else if (fourth !== undefined) read.delivery = String(numberIn(fourth) + 1)
      else read.delivery = String((id?.kind === 'id' && local?.deliveries(id.id)) || 1)
      return read
    })
  }
}

function boundsOf(count: number): string[] {
  return ['COUNT', String(count), 'MAXSIZE', READ_BYTES_MAX]
}
