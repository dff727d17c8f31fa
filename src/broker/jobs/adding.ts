// Adds jobs in their order, as one pipeline at the leader of their queue.

import { isUtf8 } from 'node:buffer'
import type { Argv } from '../../base/argv.ts'
import { DATABASE_MARK } from '../../base/database.ts'
import { limits } from '../../base/limits.ts'
import type { ProducerMark } from '../../base/producer-mark.ts'
import { writeTransaction } from '../../base/transaction.ts'
import { type Ms, NO_NODE } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import { TIME_MAX } from '../../machine/stream/delivery/recurrence.ts'
import { JOB_FIELDS } from '../../machine/stream/jobs/format.ts'
import { outcomeOf } from '../forwarding/pipeline.ts'
import { noLeader } from '../forwarding/refusals.ts'
import { inDoubt } from '../refusals.ts'
import { isFailover, type JobCommands, PERSIST_MS, RETRY_MS, type Word } from './commands.ts'
import { type EntryField, itemsOf, numberIn, textIn } from './replies.ts'
import { rangeFault } from './settings.ts'

/** A shard remembers twice as many replies of a producer. */
export const BATCH_JOBS_MAX = 512
const FIELDS_MAX = 64
const WORD_FRAME_BYTES = 16
const REMEMBER_MS_DEFAULT: Ms = 86_400_000

/** See `NewJob` in job.proto. An empty text counts as absent. */
export type NewJob = {
  readonly data: Uint8Array
  readonly id?: string | undefined
  readonly order?: string | undefined
  readonly delayMs?: Ms | undefined
  readonly at?: Ms | undefined
  readonly every?: { readonly name: Word; readonly rule: string } | undefined
  readonly skipIfWaiting?: boolean | undefined
  readonly timeoutMs?: Ms | undefined
  readonly keepResult?: boolean | undefined
  readonly fields?: readonly EntryField[] | undefined
}

export type AddRequest = {
  readonly queue: string
  readonly jobs: readonly NewJob[]
  readonly rememberMs?: Ms | undefined
  readonly producer?: ProducerMark | undefined
}

export type AddedJob = { readonly entry: string; readonly duplicate: boolean } | ErrorReply

const tooLarge = fail(
  `ERR a batch has at most ${BATCH_JOBS_MAX} jobs and ${limits.transactionBytesMax} bytes. None was added`,
)

function faultOf({
  data,
  id,
  every,
  keepResult,
  fields = [],
  ...times
}: NewJob): ErrorReply | null {
  if (data.length === 0 || !isUtf8(data)) return fail('ERR the data of a job must be JSON in UTF-8')
  if (id && every) return fail('ERR a recurring job cannot have an id: its name identifies it')
  if (keepResult && !id) return fail('ERR only a job with an id can keep its result')
  const own: readonly string[] = Object.values(JOB_FIELDS)
  if (fields.length > FIELDS_MAX || fields.some(({ name }) => own.includes(name.toString())))
    return fail(
      `ERR a job has at most ${FIELDS_MAX} further fields, and none called ${own.join(', ')}`,
    )
  return (
    rangeFault('the delay in ms', times.delayMs, 0) ??
    rangeFault('the time of arrival', times.at, 0, TIME_MAX) ??
    rangeFault('the time limit in ms', times.timeoutMs, 1)
  )
}

function wordsOf(
  { queue, rememberMs = REMEMBER_MS_DEFAULT }: AddRequest,
  job: NewJob,
): Word[] | ErrorReply {
  const words: Word[] = ['XADD', queue]
  const add = (name: string, value: string | number | undefined): void => {
    if (value !== undefined && value !== '') words.push(name, String(value))
  }
  if (job.id) add('JOB', rememberMs)
  add('DELAY', job.delayMs)
  add('AT', job.at)
  if (job.every) words.push('EVERY', job.every.name, job.every.rule)
  if (job.skipIfWaiting) words.push('SKIP')
  words.push('*', JOB_FIELDS.data, job.data)
  add(JOB_FIELDS.id, job.id)
  add(JOB_FIELDS.order, job.order)
  add(JOB_FIELDS.timeout, job.timeoutMs)
  if (job.keepResult) add(JOB_FIELDS.keepResult, 1)
  for (const { name, value } of job.fields ?? []) words.push(name, value)
  const fits = words.every(word => Buffer.byteLength(word) <= limits.valueBytesMax)
  return fits ? words : fail(`ERR each field of a job has at most ${limits.valueBytesMax} bytes`)
}

function addedBy(reply: Reply, { delayMs, at, every }: NewJob): AddedJob {
  if (reply.kind === 'error') return reply
  const [entry, isDuplicate] = itemsOf(reply)
  if (entry !== undefined) return { entry: textIn(entry), duplicate: numberIn(isDuplicate) === 1 }
  return {
    entry: `${(delayMs ?? at ?? every) === undefined ? '' : 'later:'}${textIn(reply)}`,
    duplicate: false,
  }
}

/** @returns the error if nothing is tried. Then `done` is not called */
export function addJobs(
  commands: JobCommands,
  request: AddRequest,
  done: (added: AddedJob[]) => void,
): ErrorReply | null {
  const { jobs, producer, rememberMs } = request
  if (jobs.length > BATCH_JOBS_MAX) return tooLarge
  const fault =
    rangeFault('the time to remember in ms', rememberMs, 1) ??
    rangeFault('the sequence', producer?.sequence, 1, Number.MAX_SAFE_INTEGER - jobs.length)
  if (fault !== null) return fault
  const each = jobs.map(job => faultOf(job) ?? wordsOf(request, job))
  const valid = each.filter(words => Array.isArray(words))
  const bytes = valid
    .flat()
    .reduce((sum, word) => sum + WORD_FRAME_BYTES + Buffer.byteLength(word), 0)
  if (bytes > limits.transactionBytesMax) return tooLarge
  const batch = new Batch(commands, valid, producer, replies =>
    done(
      each.map((words, i) =>
        isError(words) ? words : addedBy(replies.shift() as Reply, jobs[i] as NewJob),
      ),
    ),
  )
  commands.soon(() => batch.send())
  return null
}

/** Commands on one key. Those without a reply are sent again, unless they may have run and have no producer. */
class Batch {
  readonly #commands: JobCommands
  readonly #all: readonly Argv[]
  readonly #producer: ProducerMark | undefined
  readonly #done: (replies: Reply[]) => void
  readonly #replies: Reply[] = []
  readonly #endsAt: Ms
  #isInDoubt = false

  constructor(
    commands: JobCommands,
    all: readonly Word[][],
    producer: ProducerMark | undefined,
    done: (replies: Reply[]) => void,
  ) {
    this.#commands = commands
    this.#all = all.map(words => commands.argvOf(words))
    this.#producer = producer
    this.#done = done
    this.#endsAt = commands.ports.clock.monotonic() + PERSIST_MS
  }

  send(): void {
    const { caller, ports } = this.#commands
    const sent = this.#replies.length
    const rest = this.#all.slice(sent)
    const leader = rest[0] === undefined ? NO_NODE : ports.forwarder.leaderOf(rest[0])
    if (leader === NO_NODE) {
      this.#take(noLeader)
      return
    }
    const mark = Buffer.from(caller.database === 0 ? [] : [DATABASE_MARK, caller.database])
    const bytes = Buffer.concat(rest.flatMap(({ buffer }) => [mark, buffer]))
    const producer = this.#producer && {
      ...this.#producer,
      sequence: this.#producer.sequence + sent,
    }
    const pipeline = {
      commands: writeTransaction([], rest.length, bytes),
      isTransaction: false,
      protocol: 3,
      producer,
    } as const
    this.#commands.track<Reply>(
      end =>
        ports.forwarder.pipeline(caller, leader, pipeline, false, reply =>
          ports.clock.soon(() => end(reply)),
        ),
      reply => this.#take(reply),
    )
  }

  #take(reply: Reply): void {
    const outcome = isError(reply) ? null : outcomeOf(reply)
    const error = isError(reply) ? reply : noLeader
    // A refusal of the repetition does not tell what became of the first attempt.
    for (const each of outcome?.replies ?? [])
      this.#replies.push(this.#isInDoubt && isError(each) ? inDoubt : each)
    this.#isInDoubt ||= outcome?.isInDoubt ?? error.text.startsWith('INDOUBT')
    const mayRepeat = isFailover(error) && (!this.#isInDoubt || this.#producer !== undefined)
    const hasTime = this.#commands.ports.clock.monotonic() < this.#endsAt
    if (this.#replies.length < this.#all.length && mayRepeat && hasTime)
      this.#commands.after(RETRY_MS, () => this.send())
    else
      this.#done(this.#all.map((_, i) => this.#replies[i] ?? (this.#isInDoubt ? inDoubt : error)))
  }
}
