// One call of `step`, `sleep`, `waitFor` or `children`, and the promise that the handler gets for it.

export type CellKind = 'step' | 'sleep' | 'signal' | 'children'

/** The calls that one step's function makes, or those outside of all steps. */
export type Scope = { last: string; endedCount: number }

export class CellCall {
  readonly number: number
  readonly name: string
  readonly kind: CellKind
  /** The steps around it, outermost first. */
  readonly within: readonly CellCall[]
  /** Those of its own function. */
  readonly inner: Scope = { last: '', endedCount: 0 }
  /** The handler has awaited its promise, or has attached something to it. */
  isObserved = false
  hasAsked = false
  /** The handler has ended without it, so it cannot park the job any more. */
  isAbandoned = false
  /** The name of a cell for which a call inside it has parked. */
  parkedFor: string | null = null
  readonly #scope: Scope
  readonly #began: number
  #previous: string | null = null

  constructor(
    number: number,
    name: string,
    kind: CellKind,
    within: readonly CellCall[],
    outermost: Scope,
  ) {
    this.number = number
    this.name = name
    this.kind = kind
    this.within = within
    this.#scope = within.at(-1)?.inner ?? outermost
    this.#began = this.#scope.endedCount
  }

  /** The name of the last call that has ended while this one was open, if any. */
  get previous(): string {
    return this.#previous ?? (this.#scope.endedCount > this.#began ? this.#scope.last : '')
  }

  noteEnd(): void {
    this.#previous = this.previous
    this.#scope.last = this.name
    this.#scope.endedCount += 1
  }
}

/** `await` calls `then` only for a subclass. That is how a promise which nobody awaits is found. */
export class ObservedPromise<T> extends Promise<T> {
  #call: CellCall | null = null

  static override get [Symbol.species](): PromiseConstructor {
    return Promise
  }

  /** Its error is never unhandled, since a handler may not get to await it. */
  static of<T>(call: CellCall, result: Promise<T>): Promise<T> {
    const promise = new ObservedPromise<T>((resolve, reject) => result.then(resolve, reject))
    promise.catch(() => {})
    promise.#call = call
    return promise
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (this.#call !== null) this.#call.isObserved = true
    return super.then(fulfilled, rejected)
  }
}
