// Adds jobs by commands of the producer session, which are done once. Each `order` keeps the order of the calls.

import { setTimeout as sleep } from 'node:timers/promises'
import { NOT_UPGRADED } from '../../base/error-texts.ts'
import { entryIn } from '../../base/partitions.ts'
import { AbortedError, ReplyError, SlotcastError } from '../errors.ts'
import type { CallOptions, Executor } from '../executor.ts'
import type { ClientSettings } from '../options.ts'
import { Fifo } from '../session/fifo.ts'
import { SHARD_WINDOW } from '../session/window.ts'
import { companionKeyOf } from '../typed/companion-key.ts'
import type { Locator } from './locator.ts'
import { type AddedJob, type PreparedJob, rememberWordOf } from './new-job.ts'
import { OrderGate } from './order-gate.ts'
import { type Partition, Partitioner } from './partitioner.ts'
import { reasonOf } from './payload.ts'

/** Of the data that one `addMany` has on its way. One job may exceed it. */
const OPEN_LENGTH_MAX = 4 * 1024 * 1024
/** Partitions have a window at each of their shards. So many keep one process busy. */
const WINDOWS_MAX = 4
const CROWDED_MS = 10
/**
 * XADD JOB or, below cluster version 11, what release 0.3 does. A second command after a refusal would let later jobs
 * overtake. The reply has a third item if JOB was refused.
 */
const ADD_AT_ANY_LEVEL = `local reply = redis.pcall('XADD', KEYS[1], 'JOB', ARGV[1], unpack(ARGV, 3))
local text = reply.err or ''
if not (text:find('Invalid stream ID', 1, true) or text:find('are upgraded', 1, true)) then return reply end
local first = redis.call('GET', KEYS[2])
if first then return {first, 1, 1} end
local added = ARGV[2] .. redis.call('XADD', KEYS[1], unpack(ARGV, 3))
redis.call('SET', KEYS[2], added, 'PX', ARGV[1])
return {added, 0, 1}`

type Added = [entryId: string, isDuplicate: number, isOld?: number]

/** `addMany` has stopped at the error `cause`. */
export class AddManyError extends SlotcastError {
  override readonly name = 'AddManyError'
  /** One for each job up to the last that was sent, in their order. The jobs after those were not added. */
  readonly outcomes: readonly (AddedJob | Error)[]

  constructor(outcomes: readonly (AddedJob | Error)[], cause: unknown) {
    const added = outcomes.filter(each => !(each instanceof Error)).length
    super('ADDMANY', `addMany has stopped after ${added} jobs: ${reasonOf(cause)}`, false, cause)
    this.outcomes = outcomes
  }
}

/** The outcome of a job that was waiting for an earlier one of its `order` when `addMany` stopped. */
class NotSentError extends SlotcastError {
  override readonly name = 'NotSentError'

  constructor() {
    super('NOTSENT', 'the job was not sent', true)
  }
}

export class Adder {
  readonly #executor: Executor
  readonly #locator: Locator
  readonly #partitioner: Partitioner
  readonly #gate: OrderGate
  readonly #hasRoom: () => boolean
  /** How the last job with an `id` was added. */
  #way: 'unknown' | 'script' | 'command' = 'unknown'

  /** @param open how many commands of the client have no result */
  constructor(executor: Executor, locator: Locator, settings: ClientSettings, open: () => number) {
    this.#executor = executor
    this.#locator = locator
    this.#partitioner = new Partitioner(locator, settings, (job, partition, call) =>
      partition === null ? this.#toStream(job, call) : this.#toPartition(job, partition, call),
    )
    this.#gate = new OrderGate(settings)
    // The other half is left to the application's other calls.
    this.#hasRoom = () => open() + this.#partitioner.held + this.#gate.held < settings.maxQueued / 2
  }

  add(job: PreparedJob, { deadlineMs, signal }: CallOptions): Promise<AddedJob> {
    const given = { deadlineMs, signal } as CallOptions
    return this.#gate.pass(job, given, call => this.#partitioner.add(job, call))
  }

  async #toPartition(
    { to, id, prefix, words }: PreparedJob,
    { key, index }: Partition,
    call: CallOptions,
  ): Promise<AddedJob | null> {
    const once = id === undefined ? [] : ['JOB', rememberWordOf(to)]
    const reply = await this.#executor.execute(['XADD', key, 'NOMKSTREAM', ...once, ...words], call)
    if (reply === null) return null
    this.#way = 'command'
    const [entry, isDuplicate] = id === undefined ? [prefix + reply, 0] : (reply as Added)
    const entryId = entryIn(index, entry)
    return { id: id ?? entryId, entryId, duplicate: isDuplicate === 1 }
  }

  async #toStream(job: PreparedJob, call: CallOptions): Promise<AddedJob> {
    const { to, id, prefix, words, optionNeedingUpgrade } = job
    try {
      if (id === undefined) {
        const entryId = prefix + (await this.#executor.execute(['XADD', to.name, ...words], call))
        return { id: entryId, entryId, duplicate: false }
      }
      const [entryId, isDuplicate, isOld] = await this.#addOnce(job, call)
      this.#way = isOld ? 'script' : 'command'
      return { id, entryId, duplicate: isDuplicate === 1 }
    } catch (error) {
      if (optionNeedingUpgrade === null || !isTooOld(error)) throw error
      throw new ReplyError(
        `${NOT_UPGRADED.text()}: ${optionNeedingUpgrade} needs cluster version 11`,
      )
    }
  }

  #addOnce(job: PreparedJob, call: CallOptions): Promise<Added> {
    if (job.optionNeedingUpgrade !== null) return this.#byCommand(job, call)
    if (this.#way === 'command')
      return this.#byCommand(job, call).catch(error =>
        isTooOld(error) ? this.#byScript(job, call) : Promise.reject(error),
      )
    return this.#byScript(job, call).catch(refusal => {
      if (refusal?.code !== 'NOPERM') throw refusal
      return this.#byCommand(job, call).catch(error => {
        throw isTooOld(error) ? refusal : error
      })
    })
  }

  #byCommand({ to, words }: PreparedJob, call: CallOptions): Promise<Added> {
    const args = ['XADD', to.name, 'JOB', rememberWordOf(to), ...words]
    return this.#executor.execute(args, call) as Promise<Added>
  }

  #byScript({ to, id, prefix, words }: PreparedJob, call: CallOptions): Promise<Added> {
    const keys = [to.name, companionKeyOf(to.name, `id:${id}`)]
    const args = ['EVAL', ADD_AT_ANY_LEVEL, 2, ...keys, rememberWordOf(to), prefix, ...words]
    return this.#executor.execute(args, call) as Promise<Added>
  }

  /** The signal only stops further jobs, so that it leaves none in doubt. */
  async addMany<T>(
    jobs: Iterable<T> | AsyncIterable<T>,
    { signal, ...call }: CallOptions,
    prepare: (job: T) => PreparedJob | Promise<PreparedJob>,
  ): Promise<AddedJob[]> {
    const batch = new Batch(signal)
    try {
      for await (const each of jobs) {
        const job = await prepare(each)
        const { length } = this.#locator.keysOf(job.to.name)
        while (batch.goesOn() && (batch.isFull(length) || !this.#hasRoom())) await batch.collect()
        if (!batch.goesOn()) break
        const send = (): Promise<AddedJob> => batch.send(() => this.#partitioner.add(job, call))
        batch.push(job.dataLength, this.#gate.pass(job, null, send))
        // It is sent again if the user may run no scripts, and later jobs must not overtake it.
        if (job.id !== undefined && this.#way === 'unknown') await batch.collectAll()
      }
    } catch (error) {
      batch.errors.push(error)
    }
    await batch.collectAll()
    const { outcomes, errors } = batch
    if (errors.length === 0) return outcomes as AddedJob[]
    while (outcomes.at(-1) instanceof NotSentError) outcomes.pop()
    throw new AddManyError(outcomes, errors[0])
  }
}

/** The jobs that one `addMany` has sent. */
class Batch {
  readonly outcomes: (AddedJob | Error)[] = []
  readonly errors: unknown[] = []
  readonly #signal: AbortSignal | undefined
  readonly #open = new Fifo<{ length: number; outcome: Promise<AddedJob | Error> }>()
  #openLength = 0
  #hasFailed = false

  constructor(signal: AbortSignal | undefined) {
    this.#signal = signal
  }

  isFull(partitions: number): boolean {
    const most = SHARD_WINDOW * Math.min(partitions || 1, WINDOWS_MAX)
    return this.#open.length >= most || this.#openLength >= OPEN_LENGTH_MAX
  }

  goesOn(): boolean {
    if (this.#signal?.aborted) this.errors.push(new AbortedError(this.#signal.reason))
    return this.errors.length === 0
  }

  /** Notes a failure before the next job of the same `order` gets its turn, so that no job follows a gap. */
  send(add: () => Promise<AddedJob>): Promise<AddedJob> {
    if (this.#signal?.aborted) this.#fail(new AbortedError(this.#signal.reason))
    if (this.#hasFailed) return Promise.reject(new NotSentError())
    const added = add()
    added.catch(this.#fail)
    return added
  }

  readonly #fail = (error: Error): Error => {
    if (!this.#hasFailed) this.errors.push(error)
    this.#hasFailed = true
    return error
  }

  push(length: number, added: Promise<AddedJob>): void {
    const outcome = added.catch(this.#fail)
    this.#open.push({ length, outcome })
    this.#openLength += length
  }

  /** Waits for the oldest job, or a moment if there is none. */
  async collect(): Promise<void> {
    const oldest = this.#open.shift()
    if (oldest === undefined) return await sleep(CROWDED_MS)
    this.outcomes.push(await oldest.outcome)
    this.#openLength -= oldest.length
  }

  async collectAll(): Promise<void> {
    while (this.#open.length > 0) await this.collect()
  }
}

/** A node of release 0.3 takes an option that it does not know for the entry's ID. */
function isTooOld(error: unknown): boolean {
  if (!(error instanceof ReplyError)) return false
  return error.reason === 'NOT_UPGRADED' || error.message.includes('Invalid stream ID')
}
