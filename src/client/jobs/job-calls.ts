// The unary calls of JobService. Each tries node after node until its deadline.

import { setTimeout as sleep } from 'node:timers/promises'
import { clientErrorOf } from '../../base/errors.ts'
import { ClusterServiceService } from '../../gen/slotcast/v1/cluster_service.ts'
import { JobServiceService } from '../../gen/slotcast/v1/job_service.ts'
import {
  AbortedError,
  ClosedError,
  DeadlineError,
  InDoubtError,
  QueueFullError,
} from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import type { ClientSettings } from '../options.ts'
import type { ClusterMap } from '../routes/cluster-map.ts'
import { Connection, type Method } from '../session/connection.ts'
import { NodeSearch, NodeTurns } from './node-search.ts'

/** How often open calls are checked for their deadlines, signals and silent nodes. */
const CHECK_MS = 50
/** Adds that have begun need these calls, so they go on after `drain`. */
const FOR_ADDS: readonly string[] = [JobServiceService.locate.path, JobServiceService.add.path]

type OfQueue = { readonly queue: string }
type Line = { readonly connection: Connection; calls: number; probe: { cancel(): void } | null }
type Outcome<A> = { readonly answer: A } | { readonly error: Error; readonly wasSent: boolean }

type Plan<Q, A> = {
  readonly method: Method<Q, A>
  readonly request: Q
  readonly isRepeatable: boolean
  /** Whether an answer settles the doubt that an earlier attempt has left. Without it, no attempt leaves any. */
  readonly isProof?: (answer: A) => boolean
  readonly options: CallOptions
}
type Call<Q, A> = Plan<Q, A> & { readonly endsAt: number; lastError?: Error }

/** A node that answers another call is only slow: it may be waiting for a shard, or for a job. */
function probe(line: Line): void {
  line.probe ??= line.connection.ask(ClusterServiceService.getTopology, {}, () => {
    line.probe = null
  })
}

export class JobCalls {
  readonly #clusterMap: ClusterMap
  readonly #settings: ClientSettings
  readonly #hasPartitions: (queue: string) => boolean
  readonly #turns = new NodeTurns()
  /** Idle ones do not keep the process alive. */
  readonly #lines = new Map<string, Line>()
  #open = 0
  #isDraining = false
  #isClosed = false

  constructor(
    clusterMap: ClusterMap,
    settings: ClientSettings,
    hasPartitions: (queue: string) => boolean,
  ) {
    this.#hasPartitions = hasPartitions
    this.#clusterMap = clusterMap
    this.#settings = settings
  }

  /** For a call that is safe to repeat. */
  repeating<Q extends OfQueue, A>(
    method: Method<Q, A>,
    request: Q,
    options: Plan<Q, A>['options'],
  ): Promise<A> {
    return this.#call({ method, request, options, isRepeatable: true })
  }

  /** For a change that is safe to repeat. @throws InDoubtError if it may have been done, and no answer `isProof` */
  changing<Q extends OfQueue, A>(
    method: Method<Q, A>,
    request: Q,
    options: CallOptions,
    isProof: (answer: A) => boolean = () => true,
  ): Promise<A> {
    return this.#call({ method, request, options, isRepeatable: true, isProof })
  }

  /** @throws InDoubtError rather than repeat what may have been done */
  once<Q extends OfQueue, A>(method: Method<Q, A>, request: Q, options: CallOptions): Promise<A> {
    return this.#call({ method, request, options, isRepeatable: false })
  }

  /** Ends and refuses the calls that no add needs. */
  drain(): void {
    this.#isDraining = true
  }

  close(): void {
    this.#isClosed = true
    for (const address of this.#lines.keys()) this.#retire(address)
  }

  async #call<Q extends OfQueue, A>(plan: Plan<Q, A>): Promise<A> {
    const { maxQueued, deadlineMs } = this.#settings
    if (this.#open >= maxQueued) throw new QueueFullError(maxQueued)
    const endsAt = performance.now() + (plan.options.deadlineMs ?? deadlineMs)
    // Without a listener, an idle client may stop following the slot map.
    const unwatch = this.#clusterMap.onTopology(() => {})
    this.#open += 1
    try {
      return await this.#persist({ ...plan, endsAt })
    } finally {
      this.#open -= 1
      unwatch()
    }
  }

  async #persist<Q extends OfQueue, A>(call: Call<Q, A>): Promise<A> {
    const search = new NodeSearch(this.#clusterMap, this.#turns, call.request.queue)
    let doubt: InDoubtError | null = null
    while (this.#endOf(call) === null) {
      const address = search.next(this.#hasPartitions(call.request.queue))
      const outcome = await this.#attempt(call, address, this.#settings.silenceMs * search.patience)
      if ('answer' in outcome) {
        search.succeeded(address)
        if (doubt !== null && !call.isProof?.(outcome.answer)) throw doubt
        return outcome.answer
      }
      const isOver = this.#endOf(call) !== null
      const reply = isOver ? null : search.failed(address, outcome.error)
      const error = reply ?? outcome.error
      const mayBeDone = reply ? clientErrorOf(reply.message).retry === 'unknown' : outcome.wasSent
      if (mayBeDone && (call.isProof || !call.isRepeatable))
        doubt = new InDoubtError(`the outcome at ${address} is unknown: ${error.message}`, error)
      if (doubt !== null && !call.isRepeatable) throw doubt
      if (reply?.retryable === false) throw doubt ?? reply
      if (isOver) break
      if (reply === null) this.#retire(address)
      call.lastError = error
      await sleep(Math.max(0, Math.min(search.pauseMs, call.endsAt - performance.now())))
    }
    throw doubt ?? this.#endOf(call)
  }

  /** Why the call is given up; null: it goes on. */
  #endOf<Q, A>({ method, options: { signal }, endsAt, lastError }: Call<Q, A>): Error | null {
    if (this.#isClosed || (this.#isDraining && !FOR_ADDS.includes(method.path)))
      return new ClosedError()
    if (signal?.aborted) return new AbortedError(signal.reason)
    if (performance.now() < endsAt) return null
    const why = lastError?.message ?? 'no answer came'
    return new DeadlineError(`the deadline passed: ${why}`, lastError)
  }

  async #attempt<Q, A>(call: Call<Q, A>, address: string, silenceMs: number): Promise<Outcome<A>> {
    const line = this.#lineTo(address)
    const { connection } = line
    const since = performance.now()
    const silence = (): number => {
      // A connection to a machine or a pod that is gone may hang. Nothing was sent, so it gets only half the time.
      if (!connection.wasMade) return 2 * (performance.now() - since)
      const owedSince = Math.max(since, connection.heardAt)
      return call.isRepeatable ? performance.now() - owedSince : 0
    }
    let timer: NodeJS.Timeout | undefined
    line.calls += 1
    const outcome = await new Promise<Outcome<A>>(resolve => {
      const end = (error: Error | null, answer?: A): void =>
        resolve(error ? { error, wasSent: connection.wasMade } : { answer: answer as A })
      const asked = connection.ask(call.method, call.request, end)
      let strikes = 0
      timer = setInterval(() => {
        const silent = silence()
        if (silent > silenceMs / 2) probe(line)
        const error =
          this.#endOf(call) ?? (silent > silenceMs ? new Error(`${address} is silent`) : null)
        strikes = error === null ? 0 : strikes + 1
        // The answer may have come while this process was busy: it is read first.
        if (strikes < 2) return
        end(error)
        asked.cancel()
      }, CHECK_MS)
    })
    clearInterval(timer)
    line.calls -= 1
    if (line.calls > 0) return outcome
    line.probe?.cancel()
    if (this.#lines.get(address) !== line) connection.close()
    else if (!connection.wasMade) this.#retire(address)
    return outcome
  }

  #lineTo(address: string): Line {
    const known = this.#lines.get(address)
    if (known && !known.connection.isLeaving && !known.connection.isBroken) return known
    this.#retire(address)
    const line = {
      connection: new Connection(address, this.#settings.credentials),
      calls: 0,
      probe: null,
    }
    this.#lines.set(address, line)
    return line
  }

  /** The connection takes no more calls, and is closed after its last one. */
  #retire(address: string): void {
    const line = this.#lines.get(address)
    this.#lines.delete(address)
    if (line?.calls === 0) line.connection.close()
  }
}
