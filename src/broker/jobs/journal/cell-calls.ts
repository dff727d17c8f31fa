// Answers the requests of a worker's handlers for steps, sleeps, signals and children.
//
// A request first reads its cell, so a handler that runs again writes nothing for what it has finished. A cell that is
// not complete is opened, which also does what time has made due. If it still is not complete, the job must park.
// Once an attempt has come to all cells of its journal, further steps that follow at once need no read.

import { JOURNAL_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail, type Reply } from '../../../machine/replies/reply.ts'
import { WORKERS } from '../../../machine/stream/jobs/format.ts'
import { rangeFault } from '../../../machine/stream/jobs/queue-settings.ts'
import { badName, tooManyCells, valueFault } from '../../../machine/stream/journal/errors.ts'
import { CELLS_MAX, NAME_BYTES_MAX } from '../../../machine/stream/journal/format.ts'
import { bytesIn, textIn } from '../replies.ts'
import { levelFault } from '../settings.ts'
import type { Attempt } from '../work/attempt.ts'
import type { LinkHost, QueueLink } from '../work/link.ts'
import { attemptOver, CellCall, type CellHost } from './cell-call.ts'
import { type Answer, type CellRequest, EMPTY, PARK, passing, permanent } from './cell-messages.ts'
import { ChildrenCall, childrenFault, timeWord } from './children-call.ts'

/** A lease counts as intact for this share of its length after the shard has confirmed it, but at most so long. */
const FRESH_SHARE = 1 / 8
const FRESH_MS_MAX: Ms = 250

const usedTwice = fail(
  'ERR an attempt has used this name twice. Each step, sleep, signal and set of children needs its own name',
)
const onlyWorkers = fail(`ERR only the group ${WORKERS} has steps, sleeps, signals and children`)
const notAsked = fail('ERR a worker must set takes_cells before it asks for cells')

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
    const { attempt } = held
    attempt.cells ??= { byName: new Map(), existingCount: 0, isCaughtUp: false, confirmedAt: 0 }
    const { byName, isCaughtUp, confirmedAt } = attempt.cells
    const earlier = byName.get(name)
    const isResult = request.kind === 'result'
    // A repetition shares the answer of the open request, but the answer to a step is none to its result.
    if (earlier?.isOpen === true && (earlier.isResult || !isResult)) return
    const isNewStep =
      isCaughtUp &&
      earlier === undefined &&
      request.kind === 'step' &&
      this.#isFresh(confirmedAt, held.stream.link)
    const use = { call, isResult, isOpen: !isNewStep, exists: earlier?.exists === true }
    byName.set(name, use)
    if (isNewStep) host.answer({ token, call, answer: EMPTY })
    else serve(request, new CellCall(this, host, request, held, use))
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

/** A UTF-16 unit takes at most three bytes in UTF-8, so the bytes of a short name need no counting. */
function isName(name: string): boolean {
  return (
    name !== '' && (3 * name.length <= NAME_BYTES_MAX || Buffer.byteLength(name) <= NAME_BYTES_MAX)
  )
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
  // The value is copied, or it would keep its whole frame in memory.
  const sent = request.kind === 'result' ? Buffer.from(request.value) : null
  const conclude = ([state, value]: readonly Reply[]): void => {
    const hasValue = textIn(state) === 'done' && request.kind !== 'sleep'
    if (sent !== null && textIn(state) === 'stored') call.end({ kind: 'value', value: sent })
    else if (hasValue) call.end({ kind: 'value', value: bytesIn(value) })
    else call.end(textIn(state) === 'waiting' ? PARK : EMPTY)
  }
  if (request.kind === 'result' || request.kind === 'step') call.ask(sent, conclude)
  else
    call.ask(null, items => {
      const ms = request.kind === 'sleep' ? request.ms : request.timeoutMs
      if (['done', 'timeout'].includes(textIn(items[0]))) conclude(items)
      else call.ask(timeWord(ms), conclude)
    })
}
