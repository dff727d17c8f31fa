// One request of a handler for a cell, from its arrival until its whole answer.

import type { ErrorCode } from '../../../base/errors.ts'
import { STEP_ERRORS_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import { fail, type Reply } from '../../../machine/replies/reply.ts'
import { ALONE, type Order } from '../../../machine/stream/journal/cell.ts'
import {
  type CellKind,
  type Ending,
  SHORT_VALUE_BYTES,
} from '../../../machine/stream/journal/format.ts'
import { isTransient, reasonOf, type Word } from '../commands.ts'
import { bytesIn, itemsOf, NO_BYTES, numberIn, textIn } from '../replies.ts'
import type { Attempt, CancelReason, CellUse, CellUses } from '../work/attempt.ts'
import type { LinkHost, QueueLink } from '../work/link.ts'
import type { Turn } from './branches.ts'
import { type OrderHost, UNORDERED } from './call-order.ts'
import {
  type Answer,
  type CellAnswer,
  type CellRequest,
  endingWord,
  fatal,
  PARK,
  passing,
  permanent,
} from './cell-messages.ts'
import type { CellCommand, CellSender } from './cell-sender.ts'

/** A result that finds no memory is sent again after this time. */
export const FULL_RETRY_MS: Ms = 250
/** Approximate memory of a request, and of a child, beside its data. */
const REQUEST_BYTES = 512
const ALONE_WORD = endingWord(ALONE, NO_BYTES)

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
export type HeldJob = { readonly attempt: Attempt; readonly stream: CellStream }

export interface CellHost extends LinkHost, OrderHost {
  /** Undefined: the worker does not hold that job. */
  heldJob(token: string): HeldJob | undefined
  /** For a job that the worker may no longer hold. Undefined: it does not read that stream. */
  formerJob(token: string): HeldJob | undefined
  cancel(attempt: Attempt, reason: CancelReason): void
  answer(answer: CellAnswer): void
  /** Calls `resume` once the worker has taken the answers so far. */
  whenDrained(resume: () => void): void
}

export function bytesOf(request: CellRequest): number {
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
  kind: CellKind | Ending
  argument: Word | null = null
  readonly #cellKind: CellKind
  /** Null: each answer goes out at once. */
  readonly #givenTurn: Turn | null
  readonly #open: { bytes: number }
  readonly #sender: CellSender
  readonly #use: CellUse
  readonly #token: string
  #bytes: number
  #next: ((items: readonly Reply[]) => void) | null = null
  /** The cells that were known when the command was sent. A read counts them all. */
  #knownCount = 0
  #sentAt: Ms = 0
  #isFirstRead: boolean

  /** @param open counts the size of the requests that have no whole answer yet */
  constructor(
    open: { bytes: number },
    host: CellHost,
    request: CellRequest,
    held: HeldJob,
    use: CellUse,
    turn: Turn | null,
  ) {
    this.host = host
    this.attempt = held.attempt
    this.link = held.stream.link
    this.name = request.name
    this.#cellKind = request.kind === 'result' || request.kind === 'failed' ? 'step' : request.kind
    this.kind = this.#cellKind
    this.#givenTurn = turn
    this.#isFirstRead = !use.isResult
    this.#open = open
    this.#sender = held.stream.cells
    this.#use = use
    this.#token = request.token
    this.#bytes = bytesOf(request)
    open.bytes += this.#bytes
  }

  /** Reads the cell, or with an argument opens it. After a refusal `next` is not called. */
  ask(
    argument: Word | null,
    next: (items: readonly Reply[]) => void,
    kind: CellKind | Ending = this.#cellKind,
  ): void {
    this.kind = kind
    this.argument = argument
    this.#next = next
    this.#send()
  }

  /** A step's result may overtake a repeated request for that step, which then no longer stands for the call. */
  get #turn(): Turn | null {
    return this.attempt.cells?.byName.get(this.name) === this.#use ? this.#givenTurn : null
  }

  get knowsEndings(): boolean {
    return this.host.commands.ports.directory.map().level >= STEP_ERRORS_LEVEL
  }

  /** Whether its answer may have to wait for other calls. */
  get hasCompany(): boolean {
    return (this.#turn?.call.scope.openCount ?? 0) > 1
  }

  /** The step has no result yet, so its function runs. */
  run(answer: Answer): void {
    this.#close(answer)
    this.#turn?.branches.noteRunning(this.#turn.call)
  }

  /** Calls `next` when the function's result or error may end the call. It gets the order to store, if any. */
  afterFunction(next: (order: Order | null) => void): void {
    const takeTurn = (order: Order | null): void =>
      next(this.knowsEndings ? (order ?? UNORDERED) : null)
    const at = this.host.commands.ports.clock.now()
    if (this.#turn === null) next(null)
    else this.#turn.branches.complete(this.#turn.call, { order: null, at, isWait: false, takeTurn })
  }

  /** Calls `next` when the complete cell with these items may end the call. */
  inTurn(items: readonly Reply[], next: () => void): void {
    const turn = this.#turn
    this.#shed()
    if (turn === null) {
      next()
      return
    }
    const [at, , , , rank, after] = itemsOf(items.at(-1))
    const isWait = this.#cellKind !== 'step'
    const valueBytes = bytesIn(items[1]).length
    const stored = after && { rank: numberIn(rank), after: textIn(after) }
    turn.branches.complete(turn.call, {
      order: stored ?? (isWait ? null : UNORDERED),
      at: at ? numberIn(at) : this.host.commands.ports.clock.now(),
      isWait,
      takeTurn: order => {
        if (order === ALONE && this.knowsEndings) this.#notePassed(valueBytes)
        if (order === null || order === ALONE || !this.knowsEndings) next()
        else this.ask(endingWord(order, NO_BYTES), next, 'ordered')
      },
    })
  }

  /**
   * The wait has ended alone. Noting that writes its value again, which a full disk may refuse. So a large one has its
   * own command, and only in a job that has recaps.
   */
  #notePassed(valueBytes: number): void {
    const { attempt, link, name } = this
    const { commands, open } = link.host
    const { passed, recap } = attempt.cells as CellUses
    const cell = [attempt.entry, attempt.delivery, name, 'ordered']
    const argument = endingWord(ALONE, Buffer.from(String(valueBytes)))
    if (valueBytes <= SHORT_VALUE_BYTES) passed.push(name)
    else if (recap !== null)
      commands.run(['XJOB', 'OPEN', link.key, open.worker, ...cell, argument], () => {})
  }

  /** The wait is not over. @param look asks for its cell again */
  wait(look: () => void): void {
    const turn = this.#turn
    this.#shed()
    if (turn === null) this.end(PARK)
    else turn.branches.wait(turn.call, { within: turn.within, look, park: () => this.end(PARK) })
  }

  /** The data of the request is no longer needed. */
  #shed(): void {
    const bytes = Math.min(this.#bytes, REQUEST_BYTES)
    this.#open.bytes -= this.#bytes - bytes
    this.#bytes = bytes
  }

  #send(): void {
    const { attempt } = this
    const { existingCount, passed } = attempt.cells as CellUses
    for (const name of this.argument === null ? [] : passed.splice(0))
      this.#sender.add({ attempt, name, kind: 'ordered', argument: ALONE_WORD, done: () => {} })
    this.#knownCount = existingCount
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
    const isEmpty = textIn(items[0]) === 'empty'
    if (this.#isFirstRead) this.#noteRead(isEmpty, isEmpty ? items[2] : itemsOf(items.at(-1))[1])
    if (this.#cellKind === 'step' && textIn(items[0]) === 'failed')
      uses.errors.set(this.name, numberIn(itemsOf(items.at(-1))[2]) === 1)
    uses.branches?.noteLinger(numberIn(itemsOf(items.at(-1))[3]))
    if (isEmpty) uses.isCaughtUp ||= numberIn(items[2]) === this.#knownCount
    else if (!use.exists) {
      use.exists = true
      uses.existingCount += 1
    }
  }

  #noteRead(isEmpty: boolean, count: Reply | undefined): void {
    const turn = this.#turn
    this.#isFirstRead = false
    turn?.branches.order.noteRead(!isEmpty, count ? numberIn(count) : null)
    if (isEmpty && this.#cellKind !== 'step') turn?.branches.noteOpening(turn.call)
  }

  /** Sends a part of the answer. */
  tell(answer: Answer): void {
    if (answer.kind === 'error') this.attempt.lacksCell = true
    this.host.answer({ token: this.#token, call: this.#use.call, answer })
  }

  end(answer: Answer): void {
    const turn = this.#turn
    // Several partitions may each find that the lease is over.
    if (!this.#use.isOpen || turn?.call.send) return
    if (turn === null) this.#close(answer)
    else turn.branches.end(turn.call, () => this.#close(answer), answer.kind === 'park')
  }

  #close(answer: Answer): void {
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
    if (!isTransient(reply)) return reasonOf(reply) === 'NOPERM' ? fatal(reply) : permanent(reply)
    // A job whose cell is not there yet parks only for a moment (machine/stream/journal/parking.ts).
    this.link.warnOf(reply)
    return PARK
  }
}
