// The requests of one attempt for cells, from when they are made until the handler has their answers.

import { limits } from '../../base/limits.ts'
import {
  type CellAnswer,
  CellRequest,
  type ChildOutcome,
  type ChildOutcomes,
} from '../../gen/slotcast/v1/work.ts'
import { UnrecoverableError } from '../errors.ts'

/** More than the token, the tags and the lengths of a request take in a frame. */
const OVERHEAD_BYTES = 1024

export type OpenRequest = {
  readonly request: CellRequest
  /** Its size in a frame, or a little more. */
  readonly bytes: number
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

  /** @param changed there is a request to send */
  constructor(changed: () => void) {
    this.#changed = changed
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

  /** A new call of Work needs all requests that have no whole answer. @returns them */
  repeat(): CellRequest[] {
    this.#unsent = [...this.#open.values()]
    return this.#unsent.map(({ request }) => request)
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
      this.#unsent.push(open)
      this.#changed()
    })
  }

  /** @param isAtOnce the answer comes from a test, whose timers may be fake */
  take(given: CellAnswer, isAtOnce = false): void {
    const { call, answer } = given
    const open = this.#open.get(call)
    if (open === undefined) return
    if (answer?.$case === 'children' && !gather(open.outcomes, answer.value)) return
    this.#open.delete(call)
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
