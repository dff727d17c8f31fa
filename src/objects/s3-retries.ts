// Repeats whole requests to S3. The SDK's own retries are over within a second, and do not cover a body.

import { spellAge } from '../base/readable.ts'
import type { Ms } from '../base/types.ts'
import { attempts, type RetryClock, retryClock } from '../system/retry.ts'
import { StoreError } from './object-store.ts'
import { isAbsent, isTransient, reasonOf, statusOf } from './s3-errors.ts'

export type RetryPorts = {
  /** Is told that requests are repeated. */
  readonly say?: (text: string) => void
  /** Ends all requests and pauses, with its reason as their error. */
  readonly signal?: AbortSignal | undefined
  readonly clock?: RetryClock
}

export type Request<T> = (signal: AbortSignal, attempt: number) => Promise<T>

const RETRY_MS: Ms = 90_000
/** An endpoint that has never been there is more likely mistyped than restarting. */
const ABSENT_MS: Ms = 5_000
const PAUSE_MS: Ms = 100
const PAUSE_MS_MAX: Ms = 5_000
/** Dozens of requests may fail at once. */
const SAY_EVERY_MS: Ms = 5_000
/** For one attempt with its body: 50 MB at 2 Mbit a second. */
const REQUEST_MS: Ms = 200_000

/** Chance spreads the requests that were throttled together. */
function pauseMs(failures: number): Ms {
  return (Math.min(PAUSE_MS_MAX, PAUSE_MS * 2 ** (failures - 1)) * (1 + Math.random())) / 2
}

export class S3Retries {
  readonly #ports: RetryPorts
  readonly #advice: string
  #hasWorked = false
  /** Until the next success, requests are tried once. Or the cleanup after a failure would wait again. */
  #hasGivenUp = false
  #saidAt = -Infinity

  /** @param advice follows the reason as long as the store cannot be reached at all */
  constructor(ports: RetryPorts, advice: string) {
    this.#ports = ports
    this.#advice = advice
  }

  /** @param what follows "cannot" in messages. @throws StoreError */
  async run<T>(what: string, request: Request<T>): Promise<T> {
    const { signal, clock = retryClock } = this.#ports
    const policy = { deadlineMs: RETRY_MS, startsAtFailure: true, pauseMs, signal }
    const isLastAttempt = this.#hasGivenUp
    const began = clock.monotonic()
    let failure: StoreError | null = null
    for await (const attempt of attempts(clock, policy)) {
      try {
        return await this.#attempt(request, attempt)
      } catch (error) {
        signal?.throwIfAborted()
        const text = `cannot ${what}: ${reasonOf(error)}`
        if (!isTransient(error, this.#hasWorked)) throw new StoreError(text, error, 'CONFIG')
        const isUnreached = !this.#hasWorked && statusOf(error) === undefined
        failure = new StoreError(isUnreached ? text + this.#advice : text, error)
        if (isLastAttempt) throw failure
        if (isUnreached && isAbsent(error) && clock.monotonic() - began >= ABSENT_MS) break
        this.#say(`${failure.message}; retrying`, clock.monotonic())
      }
    }
    this.#hasGivenUp = true
    const spent = spellAge(clock.monotonic() - began)
    throw new StoreError(`${failure?.message}; gave up after ${spent}`, failure?.cause)
  }

  async #attempt<T>(request: Request<T>, attempt: number): Promise<T> {
    const { signal } = this.#ports
    const controller = new AbortController()
    const abort = (): void => controller.abort()
    const timer = setTimeout(abort, REQUEST_MS)
    signal?.addEventListener('abort', abort)
    try {
      const result = await request(controller.signal, attempt)
      this.#hasWorked = true
      this.#hasGivenUp = false
      return result
    } catch (error) {
      throw controller.signal.aborted ? Object.assign(new Error(), { name: 'TimeoutError' }) : error
    } finally {
      clearTimeout(timer)
      signal?.removeEventListener('abort', abort)
    }
  }

  #say(text: string, now: Ms): void {
    if (now - this.#saidAt < SAY_EVERY_MS) return
    this.#saidAt = now
    this.#ports.say?.(text)
  }
}
