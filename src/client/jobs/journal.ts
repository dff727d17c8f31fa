// The steps and waits of one attempt (docs/steps.md), as requests for cells. The broker has all their rules.

import { AsyncLocalStorage } from 'node:async_hooks'
import { limits } from '../../base/limits.ts'
import {
  type CellAnswer,
  CellRequest,
  type ChildOutcome,
  type ChildOutcomes,
} from '../../gen/slotcast/v1/work.ts'
import { ProtocolError, ReplyError, UnrecoverableError } from '../errors.ts'

/** More than the token, the tags and the lengths of a request take in a frame. */
const OVERHEAD_BYTES = 1024

/** Each step whose function is running here collects the names that the calls inside it may park for. */
const enclosingSteps = new AsyncLocalStorage<readonly Set<string>[]>()

type Question = NonNullable<CellRequest['kind']>
export type Answer = Exclude<NonNullable<CellAnswer['answer']>, { $case: 'error' }>
/** Sends one request of a call. It throws unless the handler can go on. */
export type Ask = (question: Question) => Promise<Answer>

type OpenRequest = {
  readonly request: CellRequest
  /** Its size in a frame, or a little more. */
  readonly bytes: number
  /** By `performance.now()`. */
  readonly askedAt: number
  /** The outcomes of children that have come so far. */
  readonly outcomes: ChildOutcome[]
  readonly resolve: (answer: Answer) => void
  readonly reject: (error: unknown) => void
}

/**
 * The error with which `sleep`, `waitFor` and `children` stop a handler whose job has to wait. It is not a failure, and
 * the job is parked even if the handler catches it.
 */
export class Parked extends Error {
  override readonly name = 'Parked'

  constructor(cell: string) {
    super(`the job waits for ${JSON.stringify(cell)}, and its handler will run again`)
  }
}

export class Journal {
  /** The names of the cells that have got the answer `park`. */
  readonly parkedFor: string[] = []
  readonly #token: string
  readonly #changed: () => void
  /** The open requests, by the numbers of their calls. */
  readonly #open = new Map<number, OpenRequest>()
  /** The open requests that the present call of Work has not sent. */
  #unsent: OpenRequest[] = []
  /** The calls that have not ended. These promises never reject. */
  readonly #running = new Set<Promise<unknown>>()
  #calls = 0
  #closedBy: Error | null = null

  /** @param changed there is a request to send */
  constructor(token: string, changed: () => void) {
    this.#token = token
    this.#changed = changed
  }

  get isParked(): boolean {
    return this.parkedFor.length > 0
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

  /** A new call of Work needs all requests that have no whole answer. */
  repeat(): void {
    this.#unsent = [...this.#open.values()]
  }

  /** Runs one call of the handler. Its error is never unhandled, since a handler may not get to await it. */
  call<T>(name: string, run: (ask: Ask, journal: Journal) => Promise<T>): Promise<T> {
    this.#calls += 1
    const request = {
      token: this.#token,
      call: this.#calls,
      name,
      failed: false,
      caught: [],
      within: [],
      previous: '',
    }
    const [awaited] = this.parkedFor
    for (const names of enclosingSteps.getStore() ?? []) names.add(awaited ?? name)
    const result =
      awaited === undefined
        ? run(kind => this.#ask({ ...request, kind }), this)
        : Promise.reject(new Parked(awaited))
    const forget = (): boolean => this.#running.delete(ended)
    const ended: Promise<unknown> = result.then(forget, forget)
    this.#running.add(ended)
    return result
  }

  /** A step parks with any call inside it, or a function that catches `Parked` would store its fallback for good. */
  async insideStep(work: () => unknown): Promise<unknown> {
    const names = new Set<string>()
    const result = await enclosingSteps.run([...(enclosingSteps.getStore() ?? []), names], work)
    const awaited = this.parkedFor.find(name => names.has(name))
    if (awaited !== undefined) throw new Parked(awaited)
    return result
  }

  /** Waits until all calls have ended. @returns whether the job must park */
  async settle(): Promise<boolean> {
    while (this.#running.size > 0) await Promise.all(this.#running)
    return this.isParked
  }

  take({ call, answer, permanent }: CellAnswer): void {
    const open = this.#open.get(call)
    if (open === undefined) return
    if (answer?.$case === 'children' && !gather(open.outcomes, answer.value)) return
    this.#open.delete(call)
    const { name } = open.request
    if (answer === undefined) open.reject(new ProtocolError(`the answer for ${name} is empty`))
    else if (answer.$case === 'error') {
      const cause = new ReplyError(answer.value.text, false, answer.value.reason)
      const text = `${cause.message} (in ${JSON.stringify(name)})`
      open.reject(permanent ? new UnrecoverableError(text, { cause }) : cause)
    } else if (answer.$case === 'park') {
      this.parkedFor.push(name)
      open.reject(new Parked(name))
    } else if (answer.$case !== 'children') open.resolve(answer)
    else open.resolve({ ...answer, value: { ...answer.value, outcomes: open.outcomes } })
  }

  /** Ends the open requests. */
  fail(error: Error): void {
    for (const { reject } of this.#open.values()) reject(error)
    this.#open.clear()
    this.#unsent = []
  }

  /** Ends the open requests, and all later ones. */
  close(error: Error): void {
    this.#closedBy ??= error
    this.fail(error)
  }

  #ask(request: CellRequest): Promise<Answer> {
    return new Promise((resolve, reject) => {
      if (this.#closedBy !== null) throw this.#closedBy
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
}

/** A new call of Work begins at 0 again. @returns whether the part is the last */
function gather(all: ChildOutcome[], { first, outcomes, more }: ChildOutcomes): boolean {
  all.length = Math.min(all.length, first)
  for (const outcome of outcomes) all.push(outcome)
  return !more
}

function bytesOf(request: CellRequest): number {
  const { name, kind } = request
  if (kind?.$case === 'children')
    return OVERHEAD_BYTES + CellRequest.encode(request).finish().length
  const valueBytes = kind?.$case === 'result' ? kind.value.length : 0
  return OVERHEAD_BYTES + Buffer.byteLength(name) + valueBytes
}
