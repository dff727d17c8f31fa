// An entry that was delivered to the application, until it is acknowledged or released.

import { checkWhole } from '../arguments.ts'
import type { Entry, Fields, FieldsOf } from '../entry.ts'
import { UsageError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import { OptionNames } from '../option-names.ts'
import type { Word } from '../session/call.ts'
import type { AppendOptions } from '../typed/append-options.ts'

export type NackMode = 'silent' | 'fail' | 'fatal'

/** `delayMs` and `reason` need a managed group. */
export type NackOptions = {
  /** `fail` counts as a delivery, `silent` does not, `fatal`: the entry cannot be processed. Default: `fail`. */
  readonly mode?: NackMode
  /** The wait before the next delivery, instead of the group's backoff. */
  readonly delayMs?: number
  /** Kept in the entry's history and in its dead letter, up to 256 bytes. */
  readonly reason?: string
}

/** What a consumer can do with a pending entry. */
export type AckAction = 'ack' | 'touch' | `nack-${NackMode}`

/** What a nack says in addition to its mode. */
export type Failure = {
  readonly delayMs?: number | undefined
  readonly reason?: string | undefined
}

/** What a delivery reports to its consumer. */
export interface DeliveryHost {
  /** @returns whether the entry was pending; false also if that is not known */
  settle(delivery: Delivery, action: AckAction, failure?: Failure): Promise<boolean>
  /** The application has finished the entry, so its credit is returned. */
  finished(delivery: Delivery): void
  forward(
    delivery: Delivery,
    key: Word,
    fields: Fields,
    options: AppendOptions,
  ): Promise<string | null>
  reply(delivery: Delivery, fields: Fields, options: CallOptions): Promise<boolean>
}

const NACK_NAMES = new OptionNames<NackOptions>('nack', { mode: true, delayMs: true, reason: true })
const MODES: readonly string[] = ['silent', 'fail', 'fatal']
const REASON_BYTES_MAX = 256

export class Delivery {
  readonly stream: string
  readonly entry: Entry
  /** The entry may have been delivered before, to this consumer or to another. */
  readonly redelivered: boolean
  /** Number of earlier deliveries. Only in a managed group, or with `claimMinIdleMs`. */
  readonly deliveriesBefore: number | null
  /** The trace context that the propagator found in the entry. */
  readonly context: unknown
  readonly #host: DeliveryHost
  /** Made when it is first needed. */
  #lost: AbortController | null = null
  #isFinished = false
  #record: unknown = null

  constructor(
    host: DeliveryHost,
    stream: string,
    entry: Entry,
    before: { readonly redelivered: boolean; readonly deliveries: number | null },
    context: unknown,
  ) {
    this.#host = host
    this.stream = stream
    this.entry = entry
    this.redelivered = before.redelivered
    this.deliveriesBefore = before.deliveries
    this.context = context
  }

  /** Aborts the signal of `delivery`. Only for its consumer. */
  static abort(delivery: Delivery, reason: Error): void {
    delivery.#lost ??= new AbortController()
    delivery.#lost.abort(reason)
  }

  /** Keeps what the consumer knows of `delivery`, which saves it a look-up. Only for that consumer. */
  static attach(delivery: Delivery, record: unknown): void {
    delivery.#record = record
  }

  static recordOf(delivery: Delivery): unknown {
    return delivery.#record
  }

  get id(): string {
    return this.entry.id
  }

  /**
   * Aborted when the consumer no longer has this entry of a managed group: its lease could not be renewed, `maxHoldMs`
   * has passed, or the consumer has stopped. Another consumer may then work on it.
   */
  get signal(): AbortSignal {
    this.#lost ??= new AbortController()
    return this.#lost.signal
  }

  /**
   * Acknowledges the entry, so it is not delivered again. The ack is sent at the end of the turn, and repeated until it
   * has a result. It also counts after the consumer has stopped, while the client is open.
   *
   * @returns whether this ack removed the entry from the pending list: true at most once for each entry
   */
  ack(): Promise<boolean> {
    return this.#end('ack')
  }

  /**
   * Releases the entry to other consumers. A managed group delivers it again after its backoff, or makes it a dead
   * letter at `maxDeliveries`.
   *
   * @returns false: this consumer did not have the entry any more, or that is not known
   * @throws UsageError for an invalid option; the application then still has the entry
   */
  nack(options: NackMode | NackOptions = {}): Promise<boolean> {
    if (typeof options !== 'string') NACK_NAMES.warn(options)
    const {
      mode = 'fail',
      delayMs,
      reason,
    } = typeof options === 'string' ? { mode: options } : options
    if (!MODES.includes(mode))
      throw new UsageError(`the mode of a nack must be silent, fail or fatal, not ${mode}`)
    checkWhole('delayMs', delayMs)
    const short = reason === undefined ? undefined : shortened(String(reason))
    return this.#end(`nack-${mode}`, { delayMs, reason: short })
  }

  /** Makes the entry a dead letter of its managed group at once. @returns as `nack` */
  reject(reason?: string): Promise<boolean> {
    return this.nack(reason === undefined ? 'fatal' : { mode: 'fatal', reason })
  }

  /**
   * Appends an entry to a stream in the same slot and acknowledges this one, in one step. Of several workers that
   * forward the same entry, only the first appends.
   *
   * @returns the new ID; null: the entry was not pending any more, and nothing was appended
   * @throws the errors of `streams.append`, such as ReplyError `CROSSSLOT`; the application then still has the entry
   */
  async forward<F>(
    key: Word,
    fields: FieldsOf<F>,
    options: AppendOptions = {},
  ): Promise<string | null> {
    const id = await this.#host.forward(this, key, fields as Fields, options)
    this.release()
    return id
  }

  /**
   * Answers an entry that `client.request` appended, and then acknowledges it.
   *
   * @returns false: the requester has gone
   * @throws UsageError if the entry is not a request; the application then still has the entry
   */
  async reply<F>(fields: FieldsOf<F>, options: CallOptions = {}): Promise<boolean> {
    const isAwaited = await this.#host.reply(this, fields as Fields, options)
    void this.ack()
    return isAwaited
  }

  /** Resets the idle time of the entry, so that no other consumer claims it yet. `maxHoldMs` counts anew. */
  touch(): Promise<boolean> {
    return this.#host.settle(this, 'touch')
  }

  /** Leaves the entry pending, and returns its credit. Its lease is not renewed any more. */
  release(): void {
    if (this.#isFinished) return
    this.#isFinished = true
    this.#host.finished(this)
  }

  #end(action: AckAction, failure?: Failure): Promise<boolean> {
    const settled = this.#host.settle(this, action, failure)
    this.release()
    return settled
  }
}

/** The node would cut a reason within a character. */
function shortened(reason: string): string {
  const { read } = new TextEncoder().encodeInto(reason, new Uint8Array(REASON_BYTES_MAX))
  return reason.slice(0, read)
}
