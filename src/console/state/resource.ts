// What a component shows of the API. It is read again while the tab is visible, and kept if that fails.

import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { addressOf } from '../../api/address.ts'
import type { Params, Query, Result } from '../../api/operations.ts'
import type { OperationId } from '../../api/routes.ts'
import { asRequestError, call, type RequestError } from './request.ts'
import { Store } from './store.ts'
import { isVisible } from './tabs.ts'

export type Resource<T> = {
  /** Null until the first answer, and when the node says that it is gone or forbidden. */
  readonly data: T | null
  /** Why the last request failed, if it did. */
  readonly error: RequestError | null
}

type Reading<T> = {
  /** The pause between two requests; null: only `refreshAll` and errors cause another. */
  readonly everyMs?: number | null
  readonly load: (previous: T | null, signal: AbortSignal) => Promise<T>
}

type Options<Id extends OperationId> = Partial<Reading<Result<Id>>> & {
  readonly query?: Query<Id>
  /** A change of this value causes a request, as soon as the last one has ended. */
  readonly version?: number
}

const EVERY_MS = 3_000
const RETRY_MS = 2_000
const NOTHING = { data: null, error: null }

const refreshes = new Store(0)

/** Reads everything again that is shown, as after a change. */
export function refreshAll(): void {
  refreshes.set(refreshes.value + 1)
}

export function useResource<Id extends OperationId>(
  id: Id,
  params: Params<Id>,
  options: Options<Id> = {},
): Resource<Result<Id>> {
  type T = Result<Id>
  const { query, version } = options
  const address = addressOf(id, params, query)
  const [state, setState] = useState<Resource<T> & { address?: string }>(NOTHING)
  const reading: Reading<T> = {
    load: (_, signal) => call(id, params, { signal, ...(query && { query }) }),
    ...options,
  }
  const latest = useRef(reading)
  latest.current = reading
  const reader = useRef<Reader<T> | null>(null)
  useLayoutEffect(() => {
    const show = (resource: Resource<T>) => setState({ ...resource, address })
    const own = new Reader(() => latest.current, show)
    reader.current = own
    return () => own.end()
  }, [address])
  useLayoutEffect(() => reader.current?.read(), [address, version])
  return state.address === address ? state : NOTHING
}

/** Has one request under way at most. */
class Reader<T> {
  readonly #reading: () => Reading<T>
  readonly #show: (resource: Resource<T>) => void
  readonly #ended = new AbortController()
  readonly #subscriptions = [refreshes, isVisible].map(store => store.subscribe(() => this.read()))
  #data: T | null = null
  #timer = 0
  #isReading = false
  #isDue = false

  constructor(reading: () => Reading<T>, show: (resource: Resource<T>) => void) {
    this.#reading = reading
    this.#show = show
  }

  read(): void {
    clearTimeout(this.#timer)
    if (!isVisible.value || this.#ended.signal.aborted) return
    this.#isDue = this.#isReading
    if (!this.#isReading) void this.#request()
  }

  end(): void {
    this.#ended.abort()
    clearTimeout(this.#timer)
    for (const unsubscribe of this.#subscriptions) unsubscribe()
  }

  async #request(): Promise<void> {
    const { signal } = this.#ended
    const { load, everyMs = EVERY_MS } = this.#reading()
    let error: RequestError | null = null
    this.#isReading = true
    try {
      this.#data = await load(this.#data, signal)
    } catch (thrown) {
      error = asRequestError(thrown)
      if (!error.isPassing) this.#data = null
    }
    this.#isReading = false
    if (signal.aborted) return
    this.#show({ data: this.#data, error })
    // Each refusal is a line in the node's audit log.
    const pauseMs = error?.status === 403 ? null : error?.isPassing ? RETRY_MS : everyMs
    if (this.#isDue) this.read()
    else if (pauseMs !== null) this.#timer = setTimeout(() => this.read(), pauseMs)
  }
}
