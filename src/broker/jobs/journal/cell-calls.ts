// Answers the requests of a worker's handlers for steps, sleeps, signals and children.
//
// A request first reads its cell, so a handler that runs again writes nothing for what it has finished. A cell that is
// not complete is opened, which also does what time has made due. If it still is not complete, the job must park
// (branches.ts).
// Once an attempt has come to all cells of its journal, further steps that follow at once need no read.

import { JOURNAL_LEVEL, RECAP_LEVEL, STEP_ERRORS_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail, type Reply } from '../../../machine/replies/reply.ts'
import { WORKERS } from '../../../machine/stream/jobs/format.ts'
import { rangeFault } from '../../../machine/stream/jobs/queue-settings.ts'
import { badName, tooManyCells, valueFault } from '../../../machine/stream/journal/errors.ts'
import { CELLS_MAX } from '../../../machine/stream/journal/format.ts'
import { bytesIn, NO_BYTES, textIn } from '../replies.ts'
import { levelFault } from '../settings.ts'
import type { Attempt, CellUse, CellUses } from '../work/attempt.ts'
import type { Outcome } from '../work/frames.ts'
import type { LinkHost, QueueLink } from '../work/link.ts'
import { Branches } from './branches.ts'
import {
  errorsFault,
  hasErrors,
  hasTriedNothing,
  outlastedBy,
  storeErrors,
  warnOfKeptError,
} from './caught-errors.ts'
import { attemptOver, bytesOf, CellCall, type CellHost, type HeldJob } from './cell-call.ts'
import {
  type Answer,
  type CellRequest,
  EMPTY,
  type Errors,
  endingWord,
  isName,
  type LateBranch,
  passing,
  permanent,
  type RecappedCell,
  type RecapRequest,
} from './cell-messages.ts'
import { ChildrenCall, childrenFault, timeWord } from './children-call.ts'
import { Recap } from './recap.ts'

/** A lease counts as intact for this share of its length after the shard has confirmed it, but at most so long. */
const FRESH_SHARE = 1 / 8
const FRESH_MS_MAX: Ms = 250
const LATE_MS_MAX: Ms = 3_600_000
const HELD_BYTES_MAX = 1_024
/** Approximate memory of an ending that is being stored, beside its text. */
const ENDING_BYTES = 512

const RELEASED: Outcome = { kind: 'released', delayMs: 0 }
/** No request has this number, so a second use of the name is refused. */
const RECAPPED: CellUse = { call: -1, isResult: false, isOpen: false, exists: true }

const usedTwice = fail(
  'ERR an attempt has used this name twice. Each step, sleep, signal and set of children needs its own name',
)
const onlyWorkers = fail(`ERR only the group ${WORKERS} has steps, sleeps, signals and children`)
const notAsked = fail('ERR a worker must set takes_cells before it asks for cells')

export class CellCalls {
  /** The size of the requests that have no whole answer yet. */
  bytes = 0
  readonly #host: CellHost
  #outcomeCount = 0

  constructor(host: CellHost) {
    this.#host = host
  }

  /** How many outcomes wait until their errors are stored. */
  get outcomeCount(): number {
    return this.#outcomeCount
  }

  take(request: CellRequest | RecapRequest): void {
    const held = this.#host.heldJob(request.token)
    noteRecapped(held, request.recapped)
    if (request.kind === 'recap') this.#recap(request, held)
    else this.#takeCall(request, held)
  }

  #recap({ token, call, name }: RecapRequest, held: HeldJob | undefined): void {
    const host = this.#host
    const answer = (cells: RecappedCell[]): void =>
      host.answer({ token, call, answer: { kind: 'recap', cells } })
    const isServed =
      host.open.group === WORKERS && host.commands.ports.directory.map().level >= RECAP_LEVEL
    if (!held?.attempt.isLeased || !isServed) {
      answer([])
      return
    }
    const { attempt, stream } = held
    const uses = this.#usesOf(attempt)
    const job = [stream.link.key, host.open.worker, attempt.entry, attempt.delivery]
    uses.recap ??= new Recap(host.commands, job)
    const { recap } = uses
    if (recap.isBusy) return
    recap.isBusy = true
    stream.cells.addRecap(end =>
      recap.read(name, cells => {
        recap.isBusy = false
        // The node may read no complete cell itself, and must still know that recorded calls are to come.
        uses.branches?.order.noteRead(false, recap.storedCount)
        answer(cells)
        end()
      }),
    )
  }

  #takeCall(request: CellRequest, held: HeldJob | undefined): void {
    const isPlain = !hasErrors(request) && !held?.attempt.cells?.behindErrors.length
    if (isPlain || !held?.attempt.isLeased) this.#serve(request, held, null)
    else
      this.#afterErrors(held, request, bytesOf(request), refusal =>
        this.#serve(request, held, refusal),
      )
  }

  noteLate({ token, cell: name, afterMs }: LateBranch): void {
    const { commands, open } = this.#host
    const job = open.group === WORKERS && isName(name) ? this.#host.formerJob(token) : undefined
    if (job === undefined || commands.ports.directory.map().level < STEP_ERRORS_LEVEL) return
    const rank = Math.min(Math.max(0, Math.ceil(afterMs)), LATE_MS_MAX)
    const argument = endingWord({ rank, after: '' }, NO_BYTES)
    const done = (): void => {
      this.bytes -= ENDING_BYTES
    }
    this.bytes += ENDING_BYTES
    job.stream.cells.add({ attempt: job.attempt, name, kind: 'late', argument, done })
  }

  /** Calls `finish` with what the outcome comes to, once its errors are stored. @returns false: there are none */
  delays(token: string, outcome: Outcome, finish: (outcome: Outcome) => void): boolean {
    const isFailure = outcome.kind === 'failed' || outcome.kind === 'rejected'
    const asksForRetry = isFailure || (outcome.kind === 'released' && outcome.delayMs > 0)
    const held = asksForRetry || hasErrors(outcome) ? this.#host.heldJob(token) : undefined
    if (!held?.attempt.isLeased || this.#host.open.group !== WORKERS) return false
    const uses = held.attempt.cells
    noteRecapped(held, outcome.recapped)
    if (asksForRetry) warnOfKeptError(held, outcome)
    const errors = { ...outcome, outlasted: isFailure ? outlastedBy(uses, outcome) : [] }
    if (!hasErrors(errors)) return false
    const counted = this.#countedAs(outcome, uses)
    this.#outcomeCount += 1
    this.#afterErrors(held, errors, 0, refusal => {
      this.#outcomeCount -= 1
      finish(refusal === null ? counted : { kind: 'failed', reason: refusal.text })
    })
    return true
  }

  #countedAs(outcome: Outcome, uses: CellUses | null): Outcome {
    if (outcome.kind === 'failed') return hasTriedNothing(uses, outcome) ? RELEASED : outcome
    const [lost] = outcome.kind === 'released' ? (outcome.caught ?? []) : []
    if (!lost?.error.length || this.#host.commands.ports.directory.map().level >= STEP_ERRORS_LEVEL)
      return outcome
    // Without its error the next run would do the same, and the job would never use up its attempts.
    return {
      kind: 'failed',
      reason: `the step ${JSON.stringify(lost.name)} has failed beside a wait`,
    }
  }

  #afterErrors(
    held: HeldJob,
    errors: Errors,
    ownBytes: number,
    next: (refusal: ErrorReply | null) => void,
  ): void {
    const { behindErrors } = this.#usesOf(held.attempt)
    const { caught = [], rethrown = [] } = errors
    const bytes =
      caught.reduce((sum, { error }) => sum + error.length, ownBytes) +
      ENDING_BYTES * (1 + caught.length + rethrown.length)
    const end = (refusal: ErrorReply | null): void => {
      this.bytes -= bytes
      behindErrors.shift()
      next(refusal)
      // A call from here would nest as deeply as the list is long.
      if (behindErrors.length > 0) this.#host.commands.soon(() => this.#resume(behindErrors))
    }
    this.bytes += bytes
    behindErrors.push(() => {
      const fault = errorsFault(errors)
      if (fault === null && this.#host.open.group === WORKERS) storeErrors(held, errors, end)
      else end(fault)
    })
    if (behindErrors.length === 1) behindErrors[0]?.()
  }

  #resume(behindErrors: readonly (() => void)[]): void {
    behindErrors[0]?.()
    this.#host.proceed()
  }

  #usesOf(attempt: Attempt): CellUses {
    const host = this.#host
    attempt.cells ??= {
      ...{ byName: new Map(), existingCount: 0, isCaughtUp: false, confirmedAt: 0 },
      branches: host.open.takesStepErrors ? new Branches(host, attempt) : null,
      errors: new Map(),
      hasFailedStep: false,
      behindErrors: [],
      passed: [],
      recap: null,
    }
    return attempt.cells
  }

  /** @param unstored why the errors before the request could not be stored */
  #serve(request: CellRequest, held: HeldJob | undefined, unstored: ErrorReply | null): void {
    const host = this.#host
    const { token, call, name, within = [], previous = '' } = request
    const refusal = held?.attempt.isLeased
      ? unstored
        ? passing(unstored)
        : this.#refusalOf(held.attempt, request)
      : null
    if (!held?.attempt.isLeased || refusal !== null) {
      if (held !== undefined) held.attempt.lacksCell = true
      host.answer({ token, call, answer: refusal ?? passing(attemptOver) })
      return
    }
    const uses = this.#usesOf(held.attempt)
    const { byName, isCaughtUp, confirmedAt, branches } = uses
    uses.hasFailedStep ||= request.kind === 'failed'
    const earlier = byName.get(name)
    const isResult = request.kind === 'result' || request.kind === 'failed'
    // A repetition shares the answer of the open request, but the answer to a step is none to its result.
    if (earlier?.isOpen === true && (earlier.isResult || !isResult)) return
    const isNewStep =
      isCaughtUp &&
      earlier === undefined &&
      request.kind === 'step' &&
      this.#isFresh(confirmedAt, held.stream.link)
    const use = { call, isResult, isOpen: true, exists: earlier?.exists === true }
    byName.set(name, use)
    const turn = branches?.begin(name, call, within, isName(previous) ? previous : '') ?? null
    const served = new CellCall(this, host, request, held, use, turn)
    if (isNewStep) served.run(EMPTY)
    else serve(request, served)
  }

  /** After a longer pause the lease may have ended unnoticed, and another attempt may have stored the step. */
  #isFresh(confirmedAt: Ms, { leaseMs }: QueueLink): boolean {
    const age = this.#host.commands.ports.clock.monotonic() - confirmedAt
    return age < Math.min(FRESH_MS_MAX, leaseMs * FRESH_SHARE)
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
      (used === undefined && !isName(name) ? badName : null) ??
      (used !== undefined && used.call !== call ? usedTwice : null) ??
      (used === undefined && (calls?.size ?? 0) >= CELLS_MAX ? tooManyCells : null) ??
      argumentFault(request, this.#host)
    return fault && permanent(fault)
  }
}

/** Notes all that the node would know if it had answered these calls itself. */
function noteRecapped(held: HeldJob | undefined, names: readonly string[] = []): void {
  const uses = held?.attempt.cells
  if (!uses?.recap) return
  for (const name of names) {
    const cell = uses.recap.takeUsed(name)
    if (cell === undefined || uses.byName.has(name)) continue
    uses.byName.set(name, RECAPPED)
    uses.existingCount += 1
    if (cell.kind === 'step' && cell.isCaught) uses.errors.set(name, cell.isOutlasted)
    uses.branches?.noteLinger(cell.lingerMs)
    uses.branches?.order.noteRecapped(name, cell.rank, cell.isAlone)
  }
}

function timeFault(what: string, ms: Ms | undefined): ErrorReply | null {
  return rangeFault(what, Math.max(0, ms ?? 0), 0)
}

function argumentFault(request: CellRequest, { commands }: LinkHost): ErrorReply | null {
  if (request.kind === 'result') return valueFault(request.value.length)
  if (request.kind === 'sleep') return timeFault('the time of a sleep in ms', request.ms)
  if (request.kind === 'step' || request.kind === 'failed') return null
  return (
    timeFault('the timeout in ms', request.timeoutMs) ??
    (request.kind === 'children' ? childrenFault(commands, request) : null)
  )
}

function serve(request: CellRequest, call: CellCall): void {
  if (request.kind === 'children') new ChildrenCall(call, request).start()
  else if (request.kind === 'step') readStep(call)
  else if (request.kind === 'failed') call.afterFunction(() => call.end(EMPTY))
  // The value is copied, or it would keep its whole frame in memory.
  else if (request.kind === 'result') storeResult(call, Buffer.from(request.value))
  else serveWait(call, request.kind, request.kind === 'sleep' ? request.ms : request.timeoutMs)
}

function answerOf([state, value]: readonly Reply[]): Answer {
  const kind = textIn(state) === 'done' ? 'value' : textIn(state) === 'failed' ? 'thrown' : null
  return kind === null ? EMPTY : { kind, value: bytesIn(value) }
}

/** Ends the call for a step or a signal that is complete. A large value does not wait in memory, but is read again. */
function conclude(call: CellCall, items: readonly Reply[]): void {
  if (call.hasCompany && bytesIn(items[1]).length > HELD_BYTES_MAX)
    call.inTurn(items, () => call.ask(null, again => call.end(answerOf(again))))
  else endInTurn(call, items, answerOf(items))
}

function endInTurn(call: CellCall, items: readonly Reply[], answer: Answer): void {
  call.inTurn(items, () => call.end(answer))
}

function readStep(call: CellCall): void {
  call.ask(null, items => (textIn(items[0]) === 'empty' ? call.run(EMPTY) : conclude(call, items)))
}

function storeResult(call: CellCall, value: Buffer): void {
  const end = (items: readonly Reply[]): void =>
    call.end(textIn(items[0]) === 'stored' ? { kind: 'value', value } : answerOf(items))
  call.afterFunction(order =>
    order === null ? call.ask(value, end) : call.ask(endingWord(order, value), end, 'result'),
  )
}

function serveWait(call: CellCall, kind: 'sleep' | 'signal', ms: Ms | undefined): void {
  const open = (): void => call.ask(timeWord(ms), take)
  const take = (items: readonly Reply[]): void => {
    // Only a write finds that a time is over.
    if (textIn(items[0]) === 'waiting')
      call.wait(ms === undefined ? () => call.ask(null, take) : open)
    else if (textIn(items[0]) === 'empty') open()
    else if (kind === 'sleep') endInTurn(call, items, EMPTY)
    else conclude(call, items)
  }
  call.ask(null, items => (textIn(items[0]) === 'waiting' ? open() : take(items)))
}
