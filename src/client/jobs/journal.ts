// The steps and waits of one attempt (docs/steps.md), as calls for cells. The broker has the rules that it can have.

import { AsyncLocalStorage } from 'node:async_hooks'
import type { CellAnswer, CellRequest, LateBranch, ParkedJob } from '../../gen/slotcast/v1/work.ts'
import { durationOf } from '../consume/duration.ts'
import { ProtocolError, ReplyError, UnrecoverableError } from '../errors.ts'
import { CellCall, type CellKind, ObservedPromise, type Scope } from './cell-call.ts'
import { beginsStep, CellRequests } from './cell-requests.ts'
import { Recap } from './recap.ts'
import { restoreError } from './recorded-error.ts'
import { type CallError, StepErrors } from './step-errors.ts'
import { isThrown, propertyOf, walkCauses } from './thrown.ts'

/** Code that has outlasted a wait gets more time than a late call, since it may be slower in the next run. */
const OUTLASTING_MS = 1_000

const ANY_MESSAGE = 'All promises were rejected'

/** The steps whose functions are running here, outermost first. */
const enclosing = new AsyncLocalStorage<{ journal: Journal; steps: readonly CellCall[] }>()

type Question = NonNullable<CellRequest['kind']>
export type Answer = Exclude<
  NonNullable<CellAnswer['answer']>,
  { $case: 'error' | 'park' | 'thrown' }
>
/** Sends one request of a call. It throws unless the handler can go on. */
export type Ask = (question: Question) => Promise<Answer>
export type Thrown = { readonly error: unknown }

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

function comesFromParked(error: unknown): boolean {
  let isFound = false
  walkCauses(error, each => {
    isFound ||= isThrown(each, Parked)
    return !isFound
  })
  return isFound
}

export class Journal {
  readonly requests: CellRequests
  readonly errors = new StepErrors()
  /** Null: the job has none. */
  readonly recap: Recap | null
  /** The link takes it, and sends it. */
  late: LateBranch | null = null
  readonly #token: string
  readonly #changed: () => void
  /** The names of the cells that have got the answer `park`. */
  readonly #parkedFor: string[] = []
  /** Those calls, and whether each was awaited by then. */
  readonly #parkedCalls: { readonly call: CellCall; readonly wasObserved: boolean }[] = []
  readonly #outermost: Scope = { last: '', endedCount: 0 }
  /** The calls that have not ended, by their numbers. The promises never reject. */
  readonly #running = new Map<number, readonly [CellCall, Promise<unknown>]>()
  /** The calls that have failed, whether or not the handler has noticed. */
  readonly #failed: CallError[] = []
  /** The errors that end the attempt. */
  readonly #thrown: unknown[] = []
  /** A call that has failed beside others in this turn, if none has begun since. */
  #justFailed: CallError | null = null
  #calls = 0
  #hasEnded = false
  /** A step has ended after the job began to park. */
  #runsAgain = false
  /** When the handler got its first `Parked`, by `performance.now()`. */
  #parkedAt = 0
  /** A call in the turn of a `Parked` comes from code that has caught it. */
  #isInParkingTurn = false
  #mayBeLate = true
  #closedBy: Error | null = null
  /** It ends the attempt even if the handler catches it. */
  #fatal: Thrown | null = null

  /** @param changed there is a request to send */
  constructor(token: string, changed: () => void, hasRecap = false) {
    this.#token = token
    this.#changed = changed
    this.recap = hasRecap ? new Recap(token) : null
    const previousOf = (call: number): string => this.#running.get(call)?.[0].previous ?? ''
    this.requests = new CellRequests(changed, this.recap, previousOf)
  }

  get isParked(): boolean {
    return this.#parkedFor.length > 0 && this.#thrown.length === 0
  }

  /** The names for the outcome of an attempt that has failed. */
  get rethrown(): string[] {
    return this.errors.recordedNamesOf(this.#thrown.flatMap(error => this.errors.behind(error)))
  }

  takeParked(): ParkedJob {
    return { cells: this.#parkedFor, caught: this.errors.takeCaught(), runsAgain: this.#runsAgain }
  }

  /** Runs one call of the handler. */
  call<T>(name: string, kind: CellKind, run: (ask: Ask, call: CellCall) => Promise<T>): Promise<T> {
    const around = enclosing.getStore()
    this.#calls += 1
    this.#justFailed = null
    const within = around?.journal === this ? around.steps : []
    const call = new CellCall(this.#calls, name, kind, within, this.#outermost)
    const [awaited] = this.#parkedFor
    if (awaited !== undefined) this.#noteLate(awaited, 0)
    const result =
      awaited === undefined
        ? run(question => this.#ask(call, question), call)
        : Promise.reject(this.#park(call, awaited))
    const ended = result.then(
      () => this.#running.delete(call.number),
      error => {
        this.#running.delete(call.number)
        if (!comesFromParked(error)) this.#noteFailure({ call, error })
      },
    )
    this.#running.set(call.number, [call, ended])
    return ObservedPromise.of(call, result)
  }

  #noteFailure(failure: CallError): void {
    const { previous, within } = failure.call
    this.#failed.push(failure)
    if (previous === '' && this.#running.size <= within.length) return
    this.#justFailed = failure
    process.nextTick(() => {
      this.#justFailed = null
    })
  }

  /**
   * Code that throws as soon as it gets an error has not gone on past it, although the call of another branch records
   * it.
   *
   * @param step null: the handler has thrown
   */
  #noteThrown(thrown: unknown, step: CellCall | null): void {
    const failure = this.#justFailed
    if (!failure?.call.isObserved || this.#parkedFor.length > 0) return
    if (step === null || failure.call.within.includes(step))
      this.errors.noteReplaced(failure.error, thrown)
  }

  /**
   * A function that ends well after `Parked` may never have seen it, because the wait had lost a race or was not
   * awaited yet. It then gets another run like a late branch, or the job would wait for what nobody needs.
   *
   * @param step null: the handler has ended
   */
  #noteOutlasting(thrown: Thrown | null, step: CellCall | null): void {
    if (this.#parkedFor.length === 0 || this.#runsAgain) return
    if (thrown !== null && comesFromParked(thrown.error)) return
    const parked = this.#parkedCalls.filter(
      ({ call }) => step === null || call.within.includes(step),
    )
    const isIgnored = parked.every(
      ({ call, wasObserved }) => call.previous !== '' || (thrown !== null && !wasObserved),
    )
    if (parked.length > 0 && isIgnored) this.#noteLate(this.#parkedFor[0] as string, OUTLASTING_MS)
  }

  #noteLate(cell: string, marginMs: number): void {
    if (this.#isInParkingTurn || !this.#mayBeLate) return
    this.#mayBeLate = false
    const after = durationOf(Math.ceil(performance.now() - this.#parkedAt) + marginMs)
    this.late = { token: this.#token, cell, after }
    this.#changed()
  }

  #park({ within }: CellCall, name: string): Parked {
    for (const step of within) step.parkedFor ??= name
    return new Parked(name)
  }

  /** Runs the function of a step, and then `store` with its result. */
  async runStep<T>(
    step: CellCall,
    work: () => unknown,
    store: (result: unknown) => Promise<T>,
  ): Promise<T> {
    try {
      const stored = await store(await this.#inside(step, work))
      this.#noteEndOf(step)
      return stored
    } catch (error) {
      if (this.#closedBy !== null || comesFromParked(error)) throw error
      this.#noteThrown(error, step)
      await this.#ask(step, { $case: 'step', value: true }, true)
      this.#noteEndOf(step)
      this.errors.noteNew(step, error)
      throw error
    }
  }

  #noteEndOf(step: CellCall): void {
    this.errors.dropInside(step)
    this.#runsAgain ||= this.#parkedFor.length > 0
  }

  /** A step parks with any call inside it, or a function that catches `Parked` would store its fallback for good. */
  async #inside(step: CellCall, work: () => unknown): Promise<unknown> {
    const throwIfParked = (): void => {
      if (step.parkedFor !== null) throw new Parked(step.parkedFor)
    }
    const isForgotten = (call: CellCall): boolean => !call.isObserved && call.within.includes(step)
    try {
      const result = await enclosing.run({ journal: this, steps: [...step.within, step] }, work)
      this.#noteOutlasting(null, step)
      // No later run would make these calls again, so their errors fail this step.
      if (this.#calls > step.number) await this.#awaitAll(isForgotten)
      const unseen = this.#failed.find(({ call }) => isForgotten(call))
      if (unseen === undefined) return result
      for (const { call } of this.#failed) call.isObserved ||= isForgotten(call)
      throw unseen.error
    } catch (error) {
      this.#noteOutlasting({ error }, step)
      throw error
    } finally {
      throwIfParked()
    }
  }

  async #awaitAll(matters: (call: CellCall) => boolean): Promise<void> {
    for (;;) {
      const open = [...this.#running.values()].filter(([call]) => matters(call))
      if (open.length === 0) return
      await Promise.all(open.map(([, ended]) => ended))
    }
  }

  /**
   * Waits for the calls that still matter once the handler has ended.
   *
   * @param thrown null: the handler has returned
   * @returns the error with which the attempt fails; null: it parks, or is done
   */
  async settle(thrown: Thrown | null): Promise<Thrown | null> {
    // Middleware lets this be called again.
    const isFirst = !this.#hasEnded
    this.#hasEnded = true
    if (isFirst && thrown !== null) this.#noteThrown(thrown.error, null)
    const fails = thrown !== null && (!this.isParked || this.#isFailure(thrown.error))
    if (isFirst && !fails && !this.#running.values().some(([{ kind }]) => kind === 'step'))
      this.#noteOutlasting(thrown, null)
    const losers = new Set(
      this.#running
        .values()
        .filter(([call]) => call.previous !== '')
        .map(([call]) => call),
    )
    const matters = (call: CellCall): boolean =>
      call.kind === 'step' || (!fails && (call.kind === 'children' || !losers.has(call)))
    await this.#awaitAll(matters)
    for (const [call] of this.#running.values()) call.isAbandoned = true
    const unseen = this.#failed.find(({ call }) => !call.isObserved) ?? null
    const failure = this.#fatal ?? (fails ? thrown : unseen)
    if (failure !== null) this.#thrown.push(failure.error)
    return failure
  }

  /** Whether an error ends the attempt although a wait has parked. `Promise.any` would have gone on waiting. */
  #isFailure(error: unknown): boolean {
    const isOfAny = propertyOf(error, 'message') === ANY_MESSAGE && comesFromParked(error)
    return !isOfAny && this.errors.behind(error).length > 0
  }

  /** Ends the open requests, and all later ones. */
  close(error: Error): void {
    this.#closedBy ??= error
    this.requests.fail(error)
  }

  #closeFor(error: Error): Error {
    this.#fatal ??= { error }
    this.close(error)
    return error
  }

  async #ask(call: CellCall, kind: Question, failed = false): Promise<Answer> {
    if (this.#closedBy !== null) throw this.#closedBy
    const { name, previous } = call
    const caught = call.hasAsked || !this.errors.hasPending ? [] : this.errors.takeCaught()
    call.hasAsked = true
    const within = call.within.map(({ number }) => number)
    const request = {
      token: this.#token,
      call: call.number,
      name,
      kind,
      failed,
      caught,
      within,
      previous,
      recapped: [],
    }
    const { answer, permanent, endsAttempt } = await this.requests.ask(request)
    if (answer === undefined) throw new ProtocolError(`the answer for ${name} is empty`)
    if (answer.$case === 'error') {
      const cause = new ReplyError(answer.value.text, false, answer.value.reason)
      const text = `${cause.message} (in ${JSON.stringify(name)})`
      const error = permanent ? new UnrecoverableError(text, { cause }) : cause
      throw endsAttempt ? this.#closeFor(error) : error
    }
    if (answer.$case === 'park') {
      // A job that parks must still name all its waits.
      if (call.isAbandoned && this.#parkedFor.length === 0) throw new Parked(name)
      this.#parkedCalls.push({ call, wasObserved: call.isObserved })
      if (this.#parkedFor.push(name) === 1) this.#parkedAt = performance.now()
      this.#isInParkingTurn = true
      // A tick that a promise's reaction asks for runs once no reaction is left.
      process.nextTick(() => {
        this.#isInParkingTurn = false
      })
      throw this.#park(call, name)
    }
    if (answer.$case !== 'empty' || !beginsStep(request)) call.noteEnd()
    if (answer.$case === 'thrown') throw this.#recordedError(call, answer.value)
    return answer
  }

  #recordedError(call: CellCall, bytes: Buffer): unknown {
    const error = restoreError(call.name, bytes, reason => {
      throw this.#closeFor(reason)
    })
    this.errors.noteRecorded(call, error)
    return error
  }
}
