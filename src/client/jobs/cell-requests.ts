// The requests of one attempt for cells, from when they are made until the handler has their answers.

import { limits } from '../../base/limits.ts'
import {
  type CellAnswer,
  CellRequest,
  type ChildOutcome,
  type ChildOutcomes,
} from '../../gen/slotcast/v1/work.ts'
import { UnrecoverableError } from '../errors.ts'
import { PAGE_CALL, type Recap } from './recap.ts'

/** More than the token, the tags and the lengths of a request take in a frame. */
const OVERHEAD_BYTES = 1024
const NAME_TAG_BYTES = 3
/** Requests wait so long for the next recorded call, which a changed handler may never make. */
const HOLD_MS = 50

export type OpenRequest = {
  readonly request: CellRequest
  /** Its size in a frame, or a little more. */
  bytes: number
  /** By `performance.now()`. */
  readonly askedAt: number
  /** The outcomes of children that have come so far. */
  readonly outcomes: ChildOutcome[]
  readonly resolve: (answer: CellAnswer) => void
  readonly reject: (error: unknown) => void
}

export class CellRequests {
  readonly #changed: () => void
  /** The requests without a whole answer, by the numbers of their calls. */
  readonly #open = new Map<number, OpenRequest>()
  /** The open requests that the present call of Work has not sent. */
  #unsent: OpenRequest[] = []
  /** The answers that wait until the handler has done all that an earlier one lets it do at once. */
  readonly #answered: (readonly [OpenRequest, CellAnswer])[] = []
  #isPausing = false
  readonly #recap: Recap | null
  readonly #previousOf: (call: number) => string
  /** The open requests that the recap may answer, or that wait for its end. */
  readonly #held = new Set<OpenRequest>()
  #isAdvancing = false
  #holdTimer: NodeJS.Timeout | undefined

  /** @param changed there is a request to send @param recap null: the job has none */
  constructor(changed: () => void, recap: Recap | null, previousOf: (call: number) => string) {
    this.#changed = changed
    this.#recap = recap
    this.#previousOf = previousOf
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0
  }

  /** When the oldest request without a whole answer was made. Infinity: there is none. */
  get waitsSince(): number {
    return this.#open.values().next().value?.askedAt ?? Infinity
  }

  takeUnsent(): readonly Pick<OpenRequest, 'request' | 'bytes'>[] {
    return this.#unsent.splice(0)
  }

  /** A new call of Work needs all requests that have no whole answer, and which calls have ended beside them. */
  repeat(): void {
    this.#unsent = [...this.#open.values()].filter(open => !this.#held.has(open))
    for (const { request } of this.#unsent) request.previous = this.#previousOf(request.call)
  }

  ask(request: CellRequest): Promise<CellAnswer> {
    return new Promise((resolve, reject) => {
      const bytes = bytesOf(request)
      // The node would end the call for a larger frame, and every new call would repeat it.
      if (bytes > limits.commandBytesMax)
        throw new UnrecoverableError(
          `the request for ${JSON.stringify(request.name.slice(0, 256))} has ${bytes} bytes, and the limit of a frame is ${limits.commandBytesMax}`,
        )
      const open = { request, bytes, askedAt: performance.now(), outcomes: [], resolve, reject }
      this.#open.set(request.call, open)
      if (this.#recap === null || request.call === PAGE_CALL) this.#send(open)
      else {
        this.#held.add(open)
        this.#advanceSoon()
      }
    })
  }

  #send(open: OpenRequest): void {
    const { request } = open
    this.#recap?.release(request)
    for (const name of request.recapped) open.bytes += NAME_TAG_BYTES + Buffer.byteLength(name)
    this.#unsent.push(open)
    this.#changed()
  }

  /** An answer of the recap comes in a later turn, like one of the node, so the handler has begun all that it can. */
  #advanceSoon(): void {
    if (this.#isAdvancing || this.#held.size === 0) return
    this.#isAdvancing = true
    setImmediate(() => {
      this.#isAdvancing = false
      this.#advance(this.#recap as Recap)
    })
  }

  #advance(recap: Recap): void {
    const held = [...this.#held]
    if (held.length === 0 || this.#open.has(PAGE_CALL)) return
    // Only the node can order the calls that it knows.
    const needsNode =
      held.length < this.#open.size || held.some(({ request }) => recap.hasNewError(request))
    if (this.#answered.length > 0) this.#advanceSoon()
    else if (needsNode) this.#release()
    else if (!recap.isListed) this.#askForPage(recap, '')
    else if (held.some(open => this.#serve(recap, open))) this.#stopHolding()
    else if (recap.isUnderWay || held.some(({ request }) => recap.has(request)))
      this.#holdTimer ??= setTimeout(() => this.#release(), HOLD_MS)
    else this.#release()
  }

  /** @returns false: the recap has nothing for this request now */
  #serve(recap: Recap, open: OpenRequest): boolean {
    const cell = recap.nextFor(open.request)
    if (cell === null) return false
    if (cell.answer === undefined) this.#askForPage(recap, cell.name)
    else {
      recap.use(cell)
      this.#held.delete(open)
      this.take({ ...cell.answer, call: open.request.call })
      this.#advanceSoon()
    }
    return true
  }

  #askForPage(recap: Recap, name: string): void {
    // A failure ends the held requests too.
    this.ask(recap.pageRequest(name)).catch(() => {})
  }

  #stopHolding(): void {
    clearTimeout(this.#holdTimer)
    this.#holdTimer = undefined
  }

  #release(): void {
    const held = [...this.#held]
    this.#stopHolding()
    this.#held.clear()
    for (const open of held) {
      open.request.previous = this.#previousOf(open.request.call)
      this.#send(open)
    }
  }

  /** @param isAtOnce the answer comes from a test, whose timers may be fake */
  take(given: CellAnswer, isAtOnce = false): void {
    const { call, answer } = given
    const open = this.#open.get(call)
    if (open === undefined) return
    if (answer?.$case === 'children' && !gather(open.outcomes, answer.value)) return
    this.#open.delete(call)
    if (call === PAGE_CALL) {
      this.#recap?.takePage(answer?.$case === 'recap' ? answer.value.cells : [])
      this.#advanceSoon()
      return
    }
    if (answer?.$case === 'children') answer.value.outcomes = open.outcomes
    if (isAtOnce || (answer?.$case === 'empty' && beginsStep(open.request))) open.resolve(given)
    else if (this.#answered.push([open, given]) === 1 && !this.#isPausing) this.#handOver()
  }

  /** Promises that settle in one turn may win a race in any order, so each answer gets a turn of its own. */
  readonly #handOver = (): void => {
    const [open, answer] = this.#answered.shift() ?? []
    this.#isPausing = answer !== undefined && this.#open.size + this.#answered.length > 0
    if (this.#isPausing) setImmediate(this.#handOver)
    if (answer !== undefined) open?.resolve(answer)
  }

  /** Ends the open requests. */
  fail(error: unknown): void {
    for (const [{ reject }] of this.#answered.splice(0)) reject(error)
    for (const { reject } of this.#open.values()) reject(error)
    this.#open.clear()
    this.#held.clear()
    this.#stopHolding()
    this.#unsent = []
  }
}

/** Whether the answer `empty` lets a function run, and so does not end the call. */
export function beginsStep({ kind, failed }: CellRequest): boolean {
  return kind?.$case === 'step' && !failed
}

/** A new call of Work begins at 0 again. @returns whether the part is the last */
function gather(all: ChildOutcome[], { first, outcomes, more }: ChildOutcomes): boolean {
  all.length = Math.min(all.length, first)
  for (const outcome of outcomes) all.push(outcome)
  return !more
}

function bytesOf(request: CellRequest): number {
  const { name, kind, caught } = request
  if (kind?.$case === 'children' || caught.length > 0)
    return OVERHEAD_BYTES + CellRequest.encode(request).finish().length
  const valueBytes = kind?.$case === 'result' ? kind.value.length : 0
  return OVERHEAD_BYTES + Buffer.byteLength(name) + valueBytes
}
