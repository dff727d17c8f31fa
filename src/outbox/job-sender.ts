// The relay's side of the cluster.
//
// Its client stays open through an outage, because the client remembers which queues have partitions. A new one
// would make a plain queue in place of a partitioned one that is waiting for its restore.

import { status } from '@grpc/grpc-js'
import type { Ms } from '../base/types.ts'
import { type AddingParts, addingParts, type Client } from '../client/client.ts'
import { ReplyError, SlotcastError, UsageError } from '../client/errors.ts'
import { sendChange } from '../client/jobs/job-change.ts'
import type { Destination } from '../client/jobs/new-job.ts'
import { jobOf, type QueueOptions, type RowChange, type RowJob } from './row-job.ts'
import { type Isolation, locateFormer, type Outcome, Shipment } from './shipment.ts'
import type { Row } from './table.ts'

/** The ids must outlast the relay's own retries, and the takeover by another relay. */
export const REMEMBER_MS_MIN: Ms = 60_000
/** A smaller row fits into a message however `cluster.grpc.message_bytes_max` is set. */
const FITTING_BYTES = 60 * 1024
const ALONE_MS: Ms = 5_000
const CHANGE_MS: Ms = 6_000
const PING_MS: Ms = 3_000
/** The application has committed a value that its job never sees, so the row stays with one of these reasons. */
const UNHEARD = {
  duplicate: 'the job already has this signal, with another value',
  late: 'the signal is late: the wait for it has timed out',
}

export class JobSender {
  readonly #connect: () => Promise<Client>
  readonly #rememberIdsMs: Ms | undefined
  #connecting: Promise<Client> | null = null
  #client: Client | null = null
  /** Most rows have the same queue as the row before them. */
  #destination: Destination | null = null
  /** A larger row is sent alone. This falls when a message was too large, and rises with each row that has fitted. */
  #fittingBytes = Infinity
  #lastAlone: Promise<unknown> = Promise.resolve()

  /** @param rememberIdsMs null: the broker's default applies */
  constructor(connect: () => Promise<Client>, rememberIdsMs: Ms | null) {
    this.#connect = connect
    this.#rememberIdsMs = rememberIdsMs ?? undefined
  }

  /** The methods that concern jobs need this to have succeeded once. @throws OperationalError */
  async connect(): Promise<void> {
    this.#connecting ??= this.#connect().catch((error: unknown) => {
      this.#connecting = null
      throw error
    })
    this.#client = await this.#connecting
  }

  async close(): Promise<void> {
    await this.#connecting?.then(
      client => client.close({ flushMs: 0 }),
      () => {},
    )
  }

  /**
   * Replaces the client if only a new one gets through, as after a change of its password or certificate.
   *
   * @returns why no node answers, or null if one does
   */
  async ping(): Promise<Error | null> {
    const old = this.#client as Client
    const failure = await ping(old)
    const fresh = failure && (await this.#connect().catch(() => null))
    if (fresh === null) return failure
    const isReplaced = (await ping(old)) !== null
    if (isReplaced) {
      this.#client = fresh
      this.#connecting = Promise.resolve(fresh)
    }
    await (isReplaced ? old : fresh).close({ flushMs: 0 })
    return null
  }

  /** How many partitions a queue is known to have. 0: none. */
  partitionsOf(queue: string): number {
    return partsOf(this.#client).locator.keysOf(queue).length
  }

  /** @throws UsageError */
  jobOf(row: Row): RowJob | RowChange {
    return jobOf(row, this.#destinationOf)
  }

  ship(jobs: readonly RowJob[]): Shipment {
    const shipment = new Shipment(partsOf(this.#client), jobs, this.#isolation)
    void shipment.sent.then(({ stop }) => {
      if (stop !== null && isOversized(stop.cause)) this.#fittingBytes = FITTING_BYTES
    })
    return shipment
  }

  /** Signals or removes a job. A job that is unknown counts as removed. See `sendChange` for the times. */
  async change(
    { row, change, hadPartitions }: RowChange,
    abort: AbortSignal,
    addedAt: Ms | null,
  ): Promise<Outcome | Ms> {
    const [parts, call] = [partsOf(this.#client), { signal: abort, deadlineMs: CHANGE_MS }]
    const had = this.partitionsOf(change.queue) || hadPartitions
    // A partitioned queue that was lost knows no job, but its restore brings them back.
    const failIfLost = async (): Promise<void> => {
      if (had !== undefined) await locateFormer(parts.locator, change.queue, had, call)
    }
    try {
      const outcome = await sendChange(parts, change, addedAt, call).catch(async error => {
        if (error instanceof ReplyError && error.reason === 'NO_SUCH_JOB') await failIfLost()
        throw error
      })
      if (typeof outcome === 'number') return outcome
      if (outcome === 'unknown') await failIfLost()
      return outcome === 'accepted' || outcome === 'unknown'
        ? null
        : new UsageError(UNHEARD[outcome])
    } catch (error) {
      if (!(error instanceof SlotcastError)) throw error
      return row.bytes > FITTING_BYTES && isOversized(error) ? new UsageError(error.message) : error
    }
  }

  readonly #destinationOf = (name: string, options: QueueOptions): Destination => {
    const { rememberIdsMs = this.#rememberIdsMs, partitions } = options
    const last = this.#destination
    if (last?.name === name && last.rememberIdsMs === rememberIdsMs && partitions === undefined)
      return last
    // The handle checks the name and the options.
    this.#client?.queue(name, options as object)
    this.#destination = {
      name,
      partitions: undefined,
      schema: null,
      rememberIdsMs: rememberIdsMs && Math.max(rememberIdsMs, REMEMBER_MS_MIN),
      propagator: null,
      hasMiddleware: false,
    }
    return this.#destination
  }

  /** A node ends the whole call for a message that is too large, so only a row that is sent alone can be blamed. */
  readonly #isolation: Isolation = rowJob => {
    if (rowJob.row.bytes <= this.#fittingBytes) return null
    return signal => {
      const outcome = this.#lastAlone.then(() => this.#addAlone(rowJob, signal))
      this.#lastAlone = outcome
      return outcome
    }
  }

  async #addAlone({ row, job }: RowJob, signal: AbortSignal): Promise<Outcome> {
    let client: Client | undefined
    try {
      signal.throwIfAborted()
      client = await this.#connect()
      const { partitioner } = partsOf(client)
      const outcome = await new Promise<object>(settle => {
        partitioner.add(job, { deadlineMs: ALONE_MS }, { settle })
      })
      if (outcome instanceof Error)
        return isOversized(outcome) ? new UsageError(outcome.message) : outcome
      this.#fittingBytes = Math.max(this.#fittingBytes, row.bytes)
      return null
    } catch (error) {
      return error as Error
    } finally {
      await client?.close({ flushMs: 0 })
    }
  }
}

function ping(client: Client): Promise<Error | null> {
  return client.execute(['PING'], { deadlineMs: PING_MS }).then(
    () => null,
    error => {
      if (!(error instanceof ReplyError)) return new Error('no node answers')
      return error.code === 'NOPERM' ? null : error
    },
  )
}

function partsOf(client: Client | null): AddingParts {
  return addingParts.get(client as Client) as AddingParts
}

function isOversized({ cause }: Error): boolean {
  return (cause as { readonly code?: unknown } | undefined)?.code === status.RESOURCE_EXHAUSTED
}
