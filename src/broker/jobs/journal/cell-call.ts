// One request of a handler for a cell, from its arrival until its whole answer.

import type { ErrorCode } from '../../../base/errors.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import { fail, type Reply } from '../../../machine/replies/reply.ts'
import type { CellKind } from '../../../machine/stream/journal/format.ts'
import { isTransient, reasonOf, type Word } from '../commands.ts'
import { numberIn, textIn } from '../replies.ts'
import type { Attempt, CancelReason, CellUse, CellUses } from '../work/attempt.ts'
import type { LinkHost, QueueLink } from '../work/link.ts'
import {
  type Answer,
  type CellAnswer,
  type CellRequest,
  PARK,
  passing,
  permanent,
} from './cell-messages.ts'
import type { CellCommand, CellSender } from './cell-sender.ts'

/** A result that finds no memory is sent again after this time. */
const FULL_RETRY_MS: Ms = 250
/** Approximate memory of a request, and of a child, beside its data. */
const REQUEST_BYTES = 512

/** Repeating the command would not help, but a later attempt of the job may succeed. */
const PASSING_REASONS: readonly ErrorCode[] = [
  'DATALOSS',
  'NOAUTH',
  'QUEUE_DELETED',
  'QUEUE_BEING_DELETED',
]

export const attemptOver = fail(
  'ERR this attempt of the job is over, so nothing is recorded for it',
)

type CellStream = { readonly link: QueueLink; readonly cells: CellSender }
type HeldJob = { readonly attempt: Attempt; readonly stream: CellStream }

export interface CellHost extends LinkHost {
  /** Undefined: the worker does not hold that job. */
  heldJob(token: string): HeldJob | undefined
  cancel(attempt: Attempt, reason: CancelReason): void
  answer(answer: CellAnswer): void
  /** Calls `resume` once the worker has taken the answers so far. */
  whenDrained(resume: () => void): void
}

function bytesOf(request: CellRequest): number {
  if (request.kind === 'result') return REQUEST_BYTES + request.value.length
  if (request.kind !== 'children') return REQUEST_BYTES
  return request.jobs.reduce((sum, { data }) => sum + REQUEST_BYTES + data.length, REQUEST_BYTES)
}

/** It has one command under way at a time, and is that command's entry in its sender. */
export class CellCall implements CellCommand {
  readonly host: CellHost
  readonly attempt: Attempt
  readonly link: QueueLink
  readonly name: string
  readonly kind: CellKind
  argument: Word | null = null
  readonly #open: { bytes: number }
  readonly #sender: CellSender
  readonly #use: CellUse
  readonly #token: string
  readonly #bytes: number
  #next: ((items: readonly Reply[]) => void) | null = null
  /** The cells that were known when the command was sent. A read counts them all. */
  #knownCount = 0
  #sentAt: Ms = 0

  /** @param open counts the size of the requests that have no whole answer yet */
  constructor(
    open: { bytes: number },
    host: CellHost,
    request: CellRequest,
    held: HeldJob,
    use: CellUse,
  ) {
    this.host = host
    this.attempt = held.attempt
    this.link = held.stream.link
    this.name = request.name
    this.kind = request.kind === 'result' ? 'step' : request.kind
    this.#open = open
    this.#sender = held.stream.cells
    this.#use = use
    this.#token = request.token
    this.#bytes = bytesOf(request)
    open.bytes += this.#bytes
  }

  /** Reads the cell, or with an argument opens it. After a refusal `next` is not called. */
  ask(argument: Word | null, next: (items: readonly Reply[]) => void): void {
    this.argument = argument
    this.#next = next
    this.#send()
  }

  #send(): void {
    this.#knownCount = (this.attempt.cells as CellUses).existingCount
    this.#sentAt = this.host.commands.ports.clock.monotonic()
    this.#sender.add(this)
  }

  done(reply: Reply): void {
    const { link, attempt } = this
    if (reply.kind === 'array') {
      this.#noteCell(reply.items)
      this.#next?.(reply.items)
    } else if (this.#use.isResult && isError(reply) && isTransient(reply) && attempt.isLeased) {
      // A step has run, so its result is never dropped. It waits for memory under its lease.
      link.warnOf(reply)
      link.host.commands.after(FULL_RETRY_MS, () => {
        this.#send()
        link.host.proceed()
      })
    } else this.refused(reply)
  }

  #noteCell(items: readonly Reply[]): void {
    const uses = this.attempt.cells as CellUses
    const use = uses.byName.get(this.name) as CellUse
    uses.confirmedAt = Math.max(uses.confirmedAt, this.#sentAt)
    if (textIn(items[0]) === 'empty') uses.isCaughtUp ||= numberIn(items[2]) === this.#knownCount
    else if (!use.exists) {
      use.exists = true
      uses.existingCount += 1
    }
  }

  /** Sends a part of the answer. */
  tell(answer: Answer): void {
    if (answer.kind === 'error') this.attempt.lacksCell = true
    this.host.answer({ token: this.#token, call: this.#use.call, answer })
  }

  end(answer: Answer): void {
    // Several partitions may each find that the lease is over.
    if (!this.#use.isOpen) return
    this.#use.isOpen = false
    this.#open.bytes -= this.#bytes
    this.tell(answer)
  }

  /** Ends the call. @param reply an error, or a number that tells that the lease is over */
  refused(reply: Reply): void {
    this.end(this.#answerTo(reply))
  }

  #answerTo(reply: Reply): Answer {
    const { attempt } = this
    if (!isError(reply)) {
      if (attempt.isLeased) this.host.cancel(attempt, numberIn(reply) < 0 ? 'removed' : 'lost')
      return passing(attemptOver)
    }
    if (PASSING_REASONS.includes(reasonOf(reply))) return passing(reply)
    if (!isTransient(reply)) return permanent(reply)
    // A job whose cell is not there yet parks only for a moment (machine/stream/journal/parking.ts).
    this.link.warnOf(reply)
    return PARK
  }
}
