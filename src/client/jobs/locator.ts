// Asks for the keys of a queue's partitions, and remembers them.

import { getOrMake } from '../../base/get-or-make.ts'
import { JobServiceService } from '../../gen/slotcast/v1/job_service.ts'
import { AbortedError, ClosedError, DeadlineError, ReplyError } from '../errors.ts'
import { slotOfKey } from '../key-slot.ts'
import type { ClusterMap } from '../routes/cluster-map.ts'
import { TIMER_MS_MAX } from '../session/deadlines.ts'
import type { SharedOptions } from '../writes.ts'
import type { JobCalls } from './job-calls.ts'

const QUEUES_MAX = 4_096
const CANNOT_ASK = ['NOPERM', 'NOT_UPGRADED']
const NONE: readonly string[] = []

export type Question = {
  readonly partitions?: number | undefined
  /** The key of a partition that an add has not found. */
  readonly missing?: string | undefined
  /** The reply that suggests partitions. It is thrown if there are none. */
  readonly wrongType?: ReplyError | undefined
}

type Known = { readonly keys: readonly string[]; readonly slots: readonly number[]; turn: number }

export class Locator {
  readonly #calls: Pick<JobCalls, 'repeating'>
  readonly #clusterMap: ClusterMap
  readonly #deadlineMs: number
  readonly #known = new Map<string, Known>()
  /** The open questions of each queue. They are asked in turn, so that no older answer replaces a newer one. */
  readonly #asking = new Map<string, Map<string, Promise<readonly string[]>>>()
  /** These functions fail the waiting calls that are no adds. Null: the client is closing. */
  #readers: Set<(error: Error) => void> | null = new Set()

  constructor(calls: Pick<JobCalls, 'repeating'>, clusterMap: ClusterMap, deadlineMs: number) {
    this.#calls = calls
    this.#clusterMap = clusterMap
    this.#deadlineMs = deadlineMs
  }

  /** Empty if none are known. It is the same array until the keys change. */
  keysOf(queue: string): readonly string[] {
    return this.#known.get(queue)?.keys ?? NONE
  }

  /** The partition for a job that may go to any: the next one that has a leader. */
  pick(queue: string): number | undefined {
    const known = this.#known.get(queue)
    if (known === undefined) return undefined
    for (let left = known.keys.length; left >= 0; left -= 1) {
      known.turn = (known.turn + 1) % known.keys.length
      if (this.#clusterMap.leaderOf(known.slots[known.turn] as number) !== '') break
      this.#clusterMap.refresh()
    }
    return known.turn
  }

  forget(queue: string): void {
    this.#known.delete(queue)
  }

  /** Ends and refuses the look-ups that no add needs. */
  drain(): void {
    for (const fail of this.#readers ?? []) fail(new ClosedError())
    this.#readers = null
  }

  async locate(queue: string, question: Question, call: SharedOptions): Promise<readonly string[]> {
    const readers = call.isForAdd ? undefined : this.#readers
    if (readers === null) throw new ClosedError()
    const endsAt = performance.now() + (call.deadlineMs ?? this.#deadlineMs)
    const { wrongType } = question
    if (call.signal?.aborted) throw new AbortedError(call.signal.reason)
    let unwatch = (): void => {}
    let fail = (_: Error): void => {}
    try {
      const keys = await new Promise<readonly string[]>((resolve, reject) => {
        fail = reject
        readers?.add(fail)
        unwatch = watchLookUp(queue, endsAt, call.signal, reject)
        this.#share(queue, question, endsAt).then(resolve, reject)
      })
      if (keys.length === 0 && wrongType) throw wrongType
      return keys
    } catch (error) {
      // Programs without partitions need neither the right nor the version, and expect WRONGTYPE.
      if (wrongType && error instanceof ReplyError && CANNOT_ASK.includes(error.reason))
        throw new ReplyError(`${wrongType.message}; if it has partitions: ${error.message}`)
      throw error
    } finally {
      readers?.delete(fail)
      unwatch()
    }
  }

  #share(queue: string, question: Question, endsAt: number): Promise<readonly string[]> {
    const open = getOrMake(this.#asking, queue, () => new Map<string, Promise<readonly string[]>>())
    const name = `${question.partitions} ${question.missing}`
    const shared = open.get(name)
    if (shared !== undefined)
      return shared.catch(error => {
        // The first caller may have had less time.
        if (!(error instanceof DeadlineError && performance.now() < endsAt)) throw error
        return this.#share(queue, question, endsAt)
      })
    const answer = Promise.allSettled(open.values())
      .then(() => this.#ask(queue, question, endsAt))
      .finally(() => {
        open.delete(name)
        if (open.size === 0) this.#asking.delete(queue)
      })
    open.set(name, answer)
    return answer
  }

  async #ask(queue: string, question: Question, endsAt: number): Promise<readonly string[]> {
    const { partitions, missing = '' } = question
    const request = { queue, partitions, missing }
    const call = { deadlineMs: endsAt - performance.now() }
    const { keys } = await this.#calls.repeating(JobServiceService.locate, request, call)
    // Without `missing`, the queue may be deleted. Its old keys keep adds from making a stream in its place.
    if (keys.length === 0 && missing !== '') this.forget(queue)
    if (keys.length === 0 || keys[0] === this.keysOf(queue)[0]) return keys
    const turn = Math.floor(Math.random() * keys.length)
    this.#known.set(queue, { keys, slots: keys.map(slotOfKey), turn })
    if (this.#known.size > QUEUES_MAX) this.forget(this.#known.keys().next().value as string)
    return keys
  }
}

export function isWrongType(error: unknown): error is ReplyError {
  return error instanceof ReplyError && error.code === 'WRONGTYPE'
}

const untold = (queue: string): string => `no node has told the partitions of ${queue}`

export function lateLookUp(queue: string): DeadlineError {
  return new DeadlineError(`the deadline passed: ${untold(queue)}`)
}

/** Fails a call that waits for a shared look-up, at its own deadline or signal. @returns ends that */
export function watchLookUp(
  queue: string,
  endsAt: number,
  signal: AbortSignal | undefined,
  fail: (error: Error) => void,
): () => void {
  return watchWait(untold(queue), endsAt, signal, fail)
}

/** @param why explains a deadline that has passed @returns ends the watch */
export function watchWait(
  why: string,
  endsAt: number,
  signal: AbortSignal | undefined,
  fail: (error: Error) => void,
): () => void {
  const abort = (): void => fail(new AbortedError(signal?.reason))
  const expire = (): void => fail(new DeadlineError(`the deadline passed: ${why}`))
  const timer = setTimeout(expire, Math.max(0, Math.min(endsAt - performance.now(), TIMER_MS_MAX)))
  signal?.addEventListener('abort', abort)
  return () => {
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
  }
}
