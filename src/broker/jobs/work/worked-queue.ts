// One queue of a worker: finds its streams, and follows it when it is deleted or made again.

import { partitionKeyOf } from '../../../base/partitions.ts'
import type { Ms, ShardId } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import type { ErrorReply } from '../../../machine/replies/reply.ts'
import { latin1Of, partitionedFault } from '../../../machine/stream/jobs/queue-settings.ts'
import { type Done, isTransient, onSuccess, reasonOf } from '../commands.ts'
import { declare, queueDeleted, recreatePartition } from '../configuring.ts'
import { CellSender } from '../journal/cell-sender.ts'
import { Layout } from '../layout.ts'
import { explained, isDeleting, Locator } from '../locator.ts'
import type { Announcers } from './announcer.ts'
import type { Attempt, CancelReason, StreamLocation } from './attempt.ts'
import type { Backlogs } from './backlog.ts'
import { JobReader, type ReaderHost, type ReadJobs } from './job-reader.ts'
import { type LinkHost, QueueLink } from './link.ts'
import { Membership } from './membership.ts'
import { OutcomeSender } from './outcome-sender.ts'
import { Renewals } from './renewals.ts'

/** Partitions of one shard that a worker sets up at a time. Many workers may start at once. */
const PREPARING_MAX = 2
/** The worker then goes on without the partitions that have not answered. */
const PATIENCE_MS: Ms = 3_000
/** How often a worker asks for a partitioned queue that was deleted. */
const POLL_MS: Ms = 500

export type WorkedStream = {
  readonly location: StreamLocation
  readonly link: QueueLink
  readonly sender: OutcomeSender
  readonly renewals: Renewals
  readonly cells: CellSender
  reader: JobReader
  /** How many of its jobs the worker holds. Those of a series do not count, since a queue with tenants has none. */
  heldCount: number
}

export interface QueueHost extends LinkHost {
  readonly backlogs: Backlogs
  readonly announcers: Announcers
  /** Those of all queues, and those that only earlier jobs belong to. */
  readonly streams: WorkedStream[]
  deliver(stream: WorkedStream, entries: ReadJobs): void
  cancel(attempt: Attempt, reason: CancelReason): void
  /** The number of partitions of `queue` has changed. */
  relocated(queue: WorkedQueue): void
}

export class WorkedQueue implements ReaderHost {
  /** As far as the worker knows. */
  partitions: number
  /** Empty while they are looked for. */
  streams: readonly WorkedStream[] = []
  /** The stream that was read last. */
  turn = 0
  reserved = 0
  /** Whether it has brought the job of a tenant. */
  hasTenants = false
  readonly membership: Membership
  readonly #host: QueueHost
  readonly #number: number
  /** To the key with its name. */
  readonly #link: QueueLink
  readonly #byLocation = new Map<number, WorkedStream>()
  #isPatient = true
  #isDraining = false
  #isDeleted = false

  constructor(host: QueueHost, number: number, key: Uint8Array | undefined) {
    this.#host = host
    this.#number = number
    this.membership = new Membership(host, host.announcers, error => this.lookForPartitions(error))
    this.#link = new QueueLink(host, host.open.queues[number] as string, key)
    this.partitions = host.open.partitions?.[number] ?? 0
  }

  get backlogs(): Backlogs | null {
    return this.partitions > 0 || this.#host.open.queues.length > 1 ? this.#host.backlogs : null
  }

  get isSetUp(): boolean {
    const count = this.streams.filter(({ reader }) => reader.phase !== 'set-up').length
    return this.#isDeleted || (count > 0 && (count === this.streams.length || !this.#isPatient))
  }

  /** Whether it is about to have jobs that go before those of later queues. */
  get isPreparing(): boolean {
    if (this.streams.length === 0) return !this.#isDeleted && !this.#link.isFailing
    return (
      this.#isPatient &&
      this.streams.some(({ reader, link }) => reader.isPreparing && !link.isFailing)
    )
  }

  get isUnreachable(): boolean {
    const { streams } = this
    return streams.length === 0 ? this.#link.isFailing : streams.every(({ link }) => link.isFailing)
  }

  start(): void {
    const { commands, open } = this.#host
    const guessed = this.#mayHavePartitions && new Locator(commands, this.#link.name).guess()
    if (this.partitions > 0 || (guessed && guessed.partitions > 0))
      this.#locate(null, !open.resumes)
    else this.#use(0)
  }

  streamAt({ index, count }: Omit<StreamLocation, 'queue'>): WorkedStream {
    const host = this.#host
    const id = count * count + index
    const known = this.#byLocation.get(id)
    if (known !== undefined) return known
    const { name } = this.#link
    const key = count > 0 && partitionKeyOf({ queue: latin1Of(name), index, count })
    const link = key ? new QueueLink(host, name, Buffer.from(key, 'latin1'), index) : this.#link
    const renewals = new Renewals(link, (attempt, reason) => host.cancel(attempt, reason))
    const stream = {
      link,
      location: { queue: this.#number, index, count },
      sender: new OutcomeSender(link, renewals),
      renewals,
      cells: new CellSender(link),
      reader: new JobReader(link, this, 'ended', () => {}),
      heldCount: 0,
    }
    this.#byLocation.set(id, stream)
    host.streams.push(stream)
    return stream
  }

  prepare(): void {
    let busy: number[] | null = null
    for (const { reader, sender, link } of this.streams) {
      // A resume could not tell a job that is being released from its next delivery.
      if (reader.isBusy || (reader.phase === 'resume' && sender.count > 0)) continue
      if (this.#isDraining) reader.prepare()
      else if (reader.isPreparing) {
        const { shard } = link
        busy ??= this.streams.flatMap(each =>
          each.reader.isPreparing && each.reader.isAsking ? each.link.shard : [],
        )
        if (busy.filter(each => each === shard).length >= PREPARING_MAX) continue
        busy.push(shard)
        reader.prepare()
      }
    }
  }

  drain(): void {
    this.#isDraining = true
    for (const { reader } of this.streams) reader.drain()
  }

  /** Ends the work for good. Unless the worker has drained, its call has broken and it may come back. */
  close(): void {
    this.membership.leave(!this.#isDraining)
    this.#isDraining = true
    this.#retire()
  }

  #retire(): void {
    this.membership.leave(false)
    for (const { reader } of this.streams) reader.retire()
    this.streams = []
  }

  markOverdue(shard: ShardId): void {
    for (const { reader, link } of this.streams) if (link.shard === shard) reader.markOverdue()
  }

  lookForPartitions(wrongType: ErrorReply): boolean {
    if (this.partitions > 0 || !this.#mayHavePartitions) return false
    this.#retire()
    this.#locate(wrongType, false)
    return true
  }

  recreatePartition(key: Buffer, done: Done<null>): void {
    const { streams } = this
    const take = onSuccess<Layout | null>(done, layout => {
      if (streams !== this.streams) return
      if (layout?.partitions === this.partitions) done(null)
      else this.#follow(layout)
    })
    recreatePartition(this.#host.commands, this.#link.name, key.toString(), take)
  }

  get #mayHavePartitions(): boolean {
    const { key, name } = this.#link
    return this.#host.commands.knowsPartitions && key.equals(Buffer.from(name))
  }

  /** @param wrongType what has led here, if anything */
  #locate(wrongType: ErrorReply | null, creates: boolean): void {
    const { commands } = this.#host
    const { name } = this.#link
    const take: Done<Layout | null> = found => {
      const isGuess = wrongType === null && this.partitions === 0
      if (!isError(found)) {
        if (wrongType === null || found?.partitions !== 0) return this.#follow(found)
        this.#host.giveUp(wrongType)
      } else if (isGuess && !isTransient(found)) this.#use(0)
      else if (creates && reasonOf(found) === 'QUEUE_IS_PLAIN') this.#workOnPlain(found)
      else {
        const delay = this.#link.failed(wrongType === null ? found : explained(wrongType, found))
        if (delay !== null) commands.after(delay, () => this.#locate(wrongType, creates))
      }
      this.#host.proceed()
    }
    if (creates && this.partitions > 0) declare(commands, name, this.partitions, take)
    else new Locator(commands, name).lookUp(take, this.partitions)
  }

  /** A producer that knows only the name has come first, as after a disaster. Its jobs would otherwise never run. */
  #workOnPlain({ text }: ErrorReply): void {
    this.#link.warn(`${text} (the worker runs its jobs without partitions)`)
    this.#follow(new Layout(this.#link.name))
  }

  #follow(layout: Layout | null): void {
    const host = this.#host
    const partitions = layout?.partitions ?? this.partitions
    const fault = partitions > 0 ? partitionedFault(host.open.settings) : null
    this.#retire()
    this.#link.succeeded()
    if (fault !== null) host.giveUp(fault)
    else if (partitions !== this.partitions) {
      this.partitions = partitions
      host.relocated(this)
    }
    if (layout === null ? partitions > 0 : isDeleting(layout)) {
      this.#isDeleted = true
      this.#link.warnOf(queueDeleted)
      host.commands.after(POLL_MS, () => this.#locate(null, false))
    } else this.#use(partitions)
    host.proceed()
  }

  #use(count: number): void {
    if (this.#isDraining) return
    const host = this.#host
    const { commands, open } = host
    const phase = open.resumes && !this.#isDeleted ? 'resume' : 'set-up'
    this.#isDeleted = false
    this.streams = Array.from({ length: count || 1 }, (_, index) => {
      const stream = this.streamAt({ index, count })
      stream.reader = new JobReader(stream.link, this, phase, entries =>
        host.deliver(stream, entries),
      )
      return stream
    })
    this.membership.enter(
      this.streams.map(({ link }) => link),
      phase === 'resume',
    )
    if (count === 0) return
    this.turn = commands.ports.random.below(count)
    commands.after(PATIENCE_MS, () => {
      this.#isPatient = false
      host.proceed()
    })
  }
}
