// Sends each job to its queue or partition, and again if that was the wrong place.
//
// The jobs on their way to one stream are a lane. After a miss, the lane holds further jobs until all that it has sent
// are answered and the partitions are looked up. Then it places them anew, in the order of their calls.

import { AbortedError, DeadlineError, QueueFullError, ReplyError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import type { ClientSettings } from '../options.ts'
import { isWrongType, type Locator, type Question, watchLookUp } from './locator.ts'
import type { AddedJob, PreparedJob } from './new-job.ts'

const LOOK_UPS_MAX = 3

export type Partition = { readonly key: string; readonly index: number }
/** @returns null: the partition does not exist */
type Send = (job: PreparedJob, to: Partition | null, call: CallOptions) => Promise<AddedJob | null>
type Limits = Pick<ClientSettings, 'deadlineMs' | 'maxQueued'>

type Add = {
  readonly job: PreparedJob
  readonly number: number
  readonly endsAt: number
  readonly resolve: (added: AddedJob) => void
  readonly reject: (error: unknown) => void
  call: CallOptions
  /** Modulo the count, it is the partition. */
  hash: number | undefined
  lookUps: number
}

type Lane = {
  readonly queue: string
  /** The queue's partitions as they were known when the lane began. */
  readonly keys: readonly string[]
  readonly index: number
  sent: number
  isLookingUp: boolean
  /** An add without a question only waits for earlier ones. */
  readonly held: Map<Add, { readonly question: Question | null; readonly unwatch: () => void }>
}

export class Partitioner {
  readonly #locator: Locator
  readonly #limits: Limits
  readonly #send: Send
  /** The lanes of each queue that have jobs, oldest first. */
  readonly #lanes = new Map<string, Lane[]>()
  #number = 0
  #held = 0

  constructor(locator: Locator, limits: Limits, send: Send) {
    this.#locator = locator
    this.#limits = limits
    this.#send = send
  }

  /** How many jobs wait here. */
  get held(): number {
    return this.#held
  }

  add(job: PreparedJob, call: CallOptions): Promise<AddedJob> {
    const { deadlineMs, maxQueued } = this.#limits
    return new Promise((resolve, reject) => {
      if (this.#held >= maxQueued) throw new QueueFullError(maxQueued)
      const endsAt = performance.now() + (call.deadlineMs ?? deadlineMs)
      const number = ++this.#number
      this.#place({ job, number, endsAt, resolve, reject, call, hash: undefined, lookUps: 0 })
    })
  }

  #place(add: Add): void {
    const { name, partitions } = add.job.to
    const keys = this.#locator.keysOf(name)
    const lane = this.#laneOf(add, keys)
    if (lane.keys !== keys || lane.isLookingUp || lane.held.size > 0) this.#hold(lane, add, null)
    else if (partitions !== undefined && partitions !== keys.length)
      this.#hold(lane, add, { partitions })
    else void this.#attempt(lane, add)
    this.#advance(lane)
  }

  /** A lane of former keys comes first, since it may have earlier jobs. */
  #laneOf(add: Add, keys: readonly string[]): Lane {
    const queue = add.job.to.name
    const lanes = this.#lanes.get(queue) ?? []
    for (const lane of lanes) if (lane.index === this.#indexOf(add, lane.keys)) return lane
    const index = this.#indexOf(add, keys)
    const lane = {
      queue,
      keys,
      index,
      sent: 0,
      isLookingUp: false,
      held: new Map(),
    }
    lanes.push(lane)
    this.#lanes.set(queue, lanes)
    return lane
  }

  #indexOf(add: Add, keys: readonly string[]): number {
    if (keys.length === 0) return 0
    const { partitionBy, to } = add.job
    add.hash ??= partitionBy === undefined ? this.#locator.pick(to.name) : crc32(partitionBy)
    return (add.hash ?? 0) % keys.length
  }

  async #attempt(lane: Lane, add: Add): Promise<void> {
    const { job } = add
    const { index } = lane
    const key = lane.keys[index]
    lane.sent += 1
    try {
      const added = await this.#send(job, key === undefined ? null : { key, index }, add.call)
      if (added === null) this.#hold(lane, add, { partitions: job.to.partitions, missing: key })
      else add.resolve(added)
    } catch (error) {
      if (key === undefined && isWrongType(error)) this.#hold(lane, add, { wrongType: error })
      else add.reject(error)
    }
    lane.sent -= 1
    this.#advance(lane)
  }

  #hold(lane: Lane, add: Add, question: Question | null): void {
    const { signal } = add.call
    if (signal?.aborted) add.reject(new AbortedError(signal.reason))
    else if (question !== null && ++add.lookUps > LOOK_UPS_MAX) add.reject(stillMissing(lane))
    else {
      const unwatch = watchLookUp(lane.queue, add.endsAt, signal, error => {
        this.#release(lane, add)
        add.reject(error)
      })
      lane.held.set(add, { question, unwatch })
      this.#held += 1
    }
  }

  #release(lane: Lane, add: Add): void {
    lane.held.get(add)?.unwatch()
    lane.held.delete(add)
    this.#held -= 1
  }

  #advance(lane: Lane): void {
    if (lane.sent > 0 || lane.isLookingUp) return
    for (const [add, { question }] of lane.held) {
      if (question === null) continue
      void this.#lookUp(lane, question, add.endsAt)
      return
    }
    this.#dissolve(lane)
  }

  async #lookUp(lane: Lane, question: Question, endsAt: number): Promise<void> {
    lane.isLookingUp = true
    try {
      const deadlineMs = Math.max(endsAt - performance.now(), this.#limits.deadlineMs)
      await this.#locator.locate(lane.queue, question, { deadlineMs })
    } catch (error) {
      // Jobs with more time, or with another declared count, may fare better.
      for (const add of error instanceof DeadlineError ? [] : lane.held.keys()) {
        if (add.job.to.partitions !== question.partitions) continue
        this.#release(lane, add)
        add.reject(error)
      }
    }
    this.#dissolve(lane)
  }

  #dissolve(lane: Lane): void {
    const lanes = this.#lanes.get(lane.queue) as Lane[]
    lanes.splice(lanes.indexOf(lane), 1)
    if (lanes.length === 0) this.#lanes.delete(lane.queue)
    if (lane.held.size === 0) return
    const now = performance.now()
    for (const add of [...lane.held.keys()].sort((a, b) => a.number - b.number)) {
      // Its timer is about to fail it.
      if (add.endsAt <= now) continue
      this.#release(lane, add)
      add.call = { ...add.call, deadlineMs: Math.ceil(add.endsAt - now) }
      this.#place(add)
    }
  }
}

function stillMissing({ queue }: Lane): ReplyError {
  return new ReplyError(
    `TRYAGAIN the job was not added: its partition of ${queue} is still missing`,
    true,
  )
}

/** That of zlib, which Node.js offers only from 20.15 on. */
function crc32(text: string): number {
  let crc = -1
  for (const byte of Buffer.from(text)) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (-(crc & 1) & 0xedb8_8320)
  }
  return ~crc >>> 0
}
