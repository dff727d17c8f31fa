// Adds the jobs of some rows to the cluster, and reports which are stored, which never can be, and why others wait.
//
// The client keeps jobs in order for as long as it gives none of them up. If one job reached its deadline, a later one
// could be stored without it. So several jobs have no deadline that matters, and are given up together by closing the
// client.

import { status } from '@grpc/grpc-js'
import { OperationalError } from '../base/errors.ts'
import { getOrMake } from '../base/get-or-make.ts'
import { limits } from '../base/limits.ts'
import type { Ms } from '../base/types.ts'
import type { Client } from '../client/client.ts'
import { RefusedError, ReplyError, SlotcastError, UsageError } from '../client/errors.ts'
import { JsonText } from '../client/jobs/payload.ts'
import type { Queue } from '../client/jobs/queue.ts'
import type { Rejection, Row } from './table.ts'

const GIVE_UP_MS: Ms = 10_000
/** A lone job can be overtaken by none, and the error of its deadline names the cause. */
const LONE_DEADLINE_MS: Ms = GIVE_UP_MS / 2
const FAR_DEADLINE_MS: Ms = 24 * 60 * 60_000
const LATEST_AT: Ms = Date.UTC(10_000, 0)
/** A smaller row fits into a message however `cluster.grpc.message_bytes_max` is set. */
const FITTING_BYTES = 60 * 1024
/** These reasons concern one row or one queue. Any other error concerns the cluster, and the row waits. */
const REJECTING = [
  'ERR',
  'WRONGTYPE',
  'NOPERM',
  'DATALOSS',
  'QUEUE_DELETED',
  'QUEUE_BEING_DELETED',
  'ID_NOT_HIGHER',
]

export type Sent = {
  readonly stored: readonly Row[]
  readonly rejected: readonly Rejection[]
  /** Why the other rows have to be sent again. Null: there are none. */
  readonly failure: Error | null
}

export class JobSender {
  readonly #connect: () => Promise<Client>
  readonly #rememberIdsMs: Ms | null
  #client: Promise<Client> | null = null

  /** @param rememberIdsMs null: the broker's default applies */
  constructor(connect: () => Promise<Client>, rememberIdsMs: Ms | null) {
    this.#connect = connect
    this.#rememberIdsMs = rememberIdsMs
  }

  /** @throws OperationalError */
  connect(): Promise<Client> {
    this.#client ??= this.#connect().catch((error: unknown) => {
      this.#client = null
      throw error
    })
    return this.#client
  }

  async close(): Promise<void> {
    const client = this.#client
    this.#client = null
    await client?.then(
      connected => connected.close({ flushMs: 0 }),
      () => {},
    )
  }

  /** @throws OperationalError if no node can be reached */
  async send(rows: readonly Row[]): Promise<Sent> {
    const client = await this.connect()
    const queues = new Map<string, Queue>()
    const options = this.#rememberIdsMs === null ? {} : { rememberIdsMs: this.#rememberIdsMs }
    const queueOf = (name: string): Queue =>
      getOrMake(queues, name, () => client.queue(name, options))
    const deadlineMs = rows.length === 1 ? LONE_DEADLINE_MS : FAR_DEADLINE_MS
    let isGivenUp = false
    const timer = setTimeout(() => {
      isGivenUp = true
      void this.close()
    }, GIVE_UP_MS)
    const outcomes = await Promise.allSettled(rows.map(row => add(row, queueOf, deadlineMs)))
    clearTimeout(timer)
    const stored: Row[] = []
    const rejected: Rejection[] = []
    let failure: Error | null = null
    for (const [i, outcome] of outcomes.entries()) {
      const row = rows[i] as Row
      if (outcome.status === 'fulfilled') stored.push(row)
      else if (!(outcome.reason instanceof SlotcastError)) throw outcome.reason
      else if (
        isRejection(outcome.reason) ||
        (rows.length === 1 && isOversized(row, outcome.reason))
      )
        rejected.push({ row, reason: outcome.reason.message })
      else {
        const why = isGivenUp ? `no answer within ${GIVE_UP_MS} ms` : outcome.reason.message
        failure ??= new OperationalError('PEER', `the cluster: ${why}`, outcome.reason)
      }
    }
    return { stored, rejected, failure }
  }
}

async function add(
  { job, bytes }: Row,
  queueOf: (name: string) => Queue,
  deadlineMs: Ms,
): Promise<unknown> {
  if (job === null)
    throw new UsageError(`the row has ${bytes} bytes, and the limit is ${limits.valueBytesMax}`)
  const { queue, json, id, order, at } = job
  if (at !== null && at > LATEST_AT) throw new UsageError('run_at is too far in the future')
  // Many frameworks write an empty text where they mean none.
  const options = { id, deadlineMs, ...(order && { order }), ...(at !== null && { at }) }
  return await queueOf(queue).add(new JsonText(json), options)
}

function isRejection(error: SlotcastError): boolean {
  if (error instanceof UsageError) return true
  if (!(error instanceof ReplyError) || error instanceof RefusedError) return false
  return !error.retryable && REJECTING.includes(error.reason)
}

/** A node ends the whole call for a message that is too large, so only a row that was sent alone can be blamed. */
function isOversized({ bytes }: Row, { cause }: SlotcastError): boolean {
  const code = (cause as { readonly code?: unknown } | undefined)?.code
  return bytes > FITTING_BYTES && code === status.RESOURCE_EXHAUSTED
}
