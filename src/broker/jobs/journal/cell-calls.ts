// Answers the requests of a worker's handlers for steps, sleeps, signals and children.
//
// A request first reads its cell, so a handler that runs again writes nothing for what it has finished. A cell that is
// not complete is opened, which also does what time has made due. If it still is not complete, the job must park.
// Once an attempt has come to all cells of its journal, its further steps need no read.

import type { ErrorCode } from '../../../base/errors.ts'
import { JOURNAL_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../../machine/replies/reply.ts'
import { WORKERS } from '../../../machine/stream/jobs/format.ts'
import { rangeFault } from '../../../machine/stream/jobs/queue-settings.ts'
import { badName, tooManyCells, valueFault } from '../../../machine/stream/journal/errors.ts'
import { CELLS_MAX, NAME_BYTES_MAX } from '../../../machine/stream/journal/format.ts'
import { isTransient, reasonOf, type Word } from '../commands.ts'
import { bytesIn, numberIn, textIn } from '../replies.ts'
import { levelFault } from '../settings.ts'
import type { Attempt, CancelReason, CellUse, CellUses } from '../work/attempt.ts'
import type { LinkHost, QueueLink } from '../work/link.ts'
import {
  type Answer,
  type CellAnswer,
  type CellRequest,
  EMPTY,
  PARK,
  passing,
  permanent,
} from './cell-messages.ts'
import type { CellSender } from './cell-sender.ts'
import { type CellCall, ChildrenCall, childrenFault, timeWord } from './children-call.ts'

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

const attemptOver = fail('ERR this attempt of the job is over, so nothing is recorded for it')
const usedTwice = fail(
  'ERR an attempt has used this name twice. Each step, sleep, signal and set of children needs its own name',
)
const onlyWorkers = fail(`ERR only the group ${WORKERS} has steps, sleeps, signals and children`)
const notAsked = fail('ERR a worker must set takes_cells before it asks for cells')

type CellStream = { readonly link: QueueLink; readonly cells: CellSender }

export interface CellHost extends LinkHost {
  /** Undefined: the worker does not hold that job. */
  heldJob(token: string): { readonly attempt: Attempt; readonly stream: CellStream } | undefined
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

/** @param existingCount the cells that were known when the request was sent. A read counts them all */
function noteReply(
  uses: CellUses,
  name: string,
  items: readonly Reply[],
  existingCount: number,
): void {
  const use = uses.byName.get(name) as CellUse
  if (textIn(items[0]) === 'empty') uses.isCaughtUp ||= numberIn(items[2]) === existingCount
  else if (!use.exists) {
    use.exists = true
    uses.existingCount += 1
  }
}

export class CellCalls {
  /** The size of the requests that have no whole answer yet. */
  bytes = 0
  readonly #host: CellHost

  constructor(host: CellHost) {
    this.#host = host
  }

  take(request: CellRequest): void {
    const host = this.#host
    const { token, call, name } = request
    const held = host.heldJob(token)
    const refusal = held?.attempt.isLeased ? this.#refusalOf(held.attempt, request) : null
    if (!held?.attempt.isLeased || refusal !== null) {
      if (held !== undefined) held.attempt.lacksCell = true
      host.answer({ token, call, answer: refusal ?? passing(attemptOver) })
      return
    }
    const { attempt, stream } = held
    attempt.cells ??= { byName: new Map(), existingCount: 0, isCaughtUp: false }
    const { byName, isCaughtUp } = attempt.cells
    const earlier = byName.get(name)
    const isResult = request.kind === 'result'
    // A repetition shares the answer of the open request, but the answer to a step is none to its result.
    if (earlier?.isOpen === true && (earlier.isResult || !isResult)) return
    const isNewStep = isCaughtUp && earlier === undefined && request.kind === 'step'
    const use = { call, isResult, isOpen: !isNewStep, exists: earlier?.exists === true }
    byName.set(name, use)
    if (isNewStep) host.answer({ token, call, answer: EMPTY })
    else serve(request, this.#callFor(request, attempt, stream, use))
  }

  #callFor(
    request: CellRequest,
    attempt: Attempt,
    { link, cells }: CellStream,
    use: CellUse,
  ): CellCall {
    const host = this.#host
    const { token, call, name } = request
    const uses = attempt.cells as CellUses
    const bytes = bytesOf(request)
    this.bytes += bytes
    const tell = (answer: Answer): void => {
      if (answer.kind === 'error') attempt.lacksCell = true
      host.answer({ token, call, answer })
    }
    const end = (answer: Answer): void => {
      // Several partitions may each find that the lease is over.
      if (!use.isOpen) return
      use.isOpen = false
      this.bytes -= bytes
      tell(answer)
    }
    const kind = request.kind === 'result' ? 'step' : request.kind
    const refused = (reply: Reply): void => end(this.#answerTo(attempt, link, reply))
    const ask = (argument: Word | null, next: (items: readonly Reply[]) => void): void => {
      const { existingCount } = uses
      const done = (reply: Reply): void => {
        const waits = use.isResult && isError(reply) && isTransient(reply)
        if (reply.kind === 'array') {
          noteReply(uses, name, reply.items, existingCount)
          next(reply.items)
        } else if (waits && attempt.isLeased) this.#askLater(link, reply, () => ask(argument, next))
        else refused(reply)
      }
      cells.add({ attempt, name, kind, argument, done })
    }
    return { attempt, link, name, ask, tell, end, refused, host }
  }

  /** A step has run, so its result is never dropped. It waits for memory under its lease. */
  #askLater(link: QueueLink, error: ErrorReply, ask: () => void): void {
    link.warnOf(error)
    link.host.commands.after(FULL_RETRY_MS, () => {
      ask()
      link.host.proceed()
    })
  }

  #refusalOf({ cells }: Attempt, request: CellRequest): Answer | null {
    const calls = cells?.byName
    const { commands, open } = this.#host
    const { name, call } = request
    const early = levelFault(commands.ports.directory.map().level, JOURNAL_LEVEL)
    if (early !== null) return passing(early)
    const used = calls?.get(name)
    const fault =
      (open.takesCells === true ? null : notAsked) ??
      (open.group === WORKERS ? null : onlyWorkers) ??
      (name === '' || Buffer.byteLength(name) > NAME_BYTES_MAX ? badName : null) ??
      (used !== undefined && used.call !== call ? usedTwice : null) ??
      (used === undefined && (calls?.size ?? 0) >= CELLS_MAX ? tooManyCells : null) ??
      argumentFault(request, this.#host)
    return fault && permanent(fault)
  }

  /** @param reply an error, or a number that tells that the lease is over */
  #answerTo(attempt: Attempt, link: QueueLink, reply: Reply): Answer {
    if (!isError(reply)) {
      if (attempt.isLeased) this.#host.cancel(attempt, numberIn(reply) < 0 ? 'removed' : 'lost')
      return passing(attemptOver)
    }
    if (PASSING_REASONS.includes(reasonOf(reply))) return passing(reply)
    if (!isTransient(reply)) return permanent(reply)
    // A job whose cell is not there yet parks only for a moment (machine/stream/journal/parking.ts).
    link.warnOf(reply)
    return PARK
  }
}

function timeFault(what: string, ms: Ms | undefined): ErrorReply | null {
  return rangeFault(what, Math.max(0, ms ?? 0), 0)
}

function argumentFault(request: CellRequest, { commands }: LinkHost): ErrorReply | null {
  if (request.kind === 'result') return valueFault(request.value.length)
  if (request.kind === 'sleep') return timeFault('the time of a sleep in ms', request.ms)
  if (request.kind === 'step') return null
  return (
    timeFault('the timeout in ms', request.timeoutMs) ??
    (request.kind === 'children' ? childrenFault(commands, request) : null)
  )
}

function serve(request: CellRequest, call: CellCall): void {
  if (request.kind === 'children') {
    new ChildrenCall(call, request).start()
    return
  }
  const conclude = ([state, value]: readonly Reply[]): void => {
    const hasValue = textIn(state) === 'done' && request.kind !== 'sleep'
    if (hasValue) call.end({ kind: 'value', value: bytesIn(value) })
    else call.end(textIn(state) === 'waiting' ? PARK : EMPTY)
  }
  // The value is copied, or it would keep its whole frame in memory.
  if (request.kind === 'result') call.ask(Buffer.from(request.value), conclude)
  else if (request.kind === 'step') call.ask(null, conclude)
  else
    call.ask(null, items => {
      const ms = request.kind === 'sleep' ? request.ms : request.timeoutMs
      if (['done', 'timeout'].includes(textIn(items[0]))) conclude(items)
      else call.ask(timeWord(ms), conclude)
    })
}
