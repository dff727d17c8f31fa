// Adds jobs, with one pipeline for each stream of their queue.

import { isUtf8 } from 'node:buffer'
import {
  type EntryOptions,
  FURTHER_FIELDS_MAX,
  JOB_OPTIONS,
  OWN_FIELDS,
} from '../../base/job-options.ts'
import { type Level, TABLE_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import type { ProducerMark } from '../../base/producer-mark.ts'
import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import { unfoldRuns } from '../../machine/stream/commands/reply-runs.ts'
import { TIME_MAX } from '../../machine/stream/delivery/recurrence.ts'
import { JOB_FIELDS, REMEMBER_DEFAULT } from '../../machine/stream/jobs/format.ts'
import { rangeFault } from '../../machine/stream/jobs/queue-settings.ts'
import { Batch } from './batch.ts'
import { type Appended, batchWords, runsOf } from './batch-words.ts'
import {
  type Done,
  isWrongType,
  type JobCommands,
  onSuccess,
  RETRY_MS,
  reasonOf,
  type Word,
} from './commands.ts'
import { declare, queueDeleted, recreatePartition } from './configuring.ts'
import { inEach } from './fan-out.ts'
import { Layout } from './layout.ts'
import { Locator } from './locator.ts'
import { type EntryField, itemsOf, numberIn, textIn } from './replies.ts'
import { Namesakes, type NewSchedule } from './schedules.ts'
import { levelFault, tenantNameFault } from './settings.ts'

/** A shard remembers twice as many replies of a producer. */
export const BATCH_JOBS_MAX = 512
const WORD_FRAME_BYTES = 16
/** The size of the words before a job's options, without the queue's name. */
const HEAD_BYTES = 80

/** See `NewJob` in job.proto. An empty text counts as absent. */
export type NewJob = { readonly [Name in keyof EntryOptions]?: EntryOptions[Name] | undefined } & {
  readonly data: Uint8Array
  readonly delayMs?: Ms | undefined
  readonly at?: Ms | undefined
  readonly every?: { readonly name: Word; readonly rule: string } | undefined
  readonly skipIfWaiting?: boolean | undefined
  readonly fields?: readonly EntryField[] | undefined
  /** Only the broker sets it, for a child (machine/stream/journal/parent-link.ts). */
  readonly parent?: Uint8Array | undefined
}

export type AddRequest = {
  readonly queue: string
  readonly jobs: readonly NewJob[]
  readonly rememberMs?: Ms | undefined
  readonly producer?: ProducerMark | undefined
  readonly partitions?: number | undefined
  readonly wasPartitioned?: boolean | undefined
  /** Keeps the ids in the queue's table, if the cluster's version has one. */
  readonly useTable?: boolean | undefined
  /** Jobs with the same options share a command, and the sequence of the first of them. */
  readonly isBatch?: boolean
}

export type AddedJob =
  { readonly entry: string; readonly duplicate: boolean; readonly replaced: boolean } | ErrorReply

/** `index` is the job's position in the request. */
type Valid = Appended & { readonly job: NewJob; readonly index: number }

const missingPartition = fail(
  'ERR the job was not added, because its partition was missing. Add it again, with a new sequence if it has one',
)
const tooLarge = fail(
  `ERR a batch has at most ${BATCH_JOBS_MAX} jobs and ${limits.transactionBytesMax} bytes. None was added`,
)

/** It keeps the code ERR, because a repetition with the same sequence would not help. */
function notRecreated({ text }: ErrorReply): ErrorReply {
  return fail(`${missingPartition.text}. Making the partition failed: ${text}`)
}

export function jobFault(job: NewJob, level: Level): ErrorReply | null {
  const { data, id, every, fields = [] } = job
  if (data.length === 0 || !isUtf8(data)) return fail('ERR the data of a job must be JSON in UTF-8')
  if (id && every) return fail('ERR a recurring job cannot have an id: its name identifies it')
  if (
    fields.length > FURTHER_FIELDS_MAX ||
    fields.some(({ name }) => OWN_FIELDS.includes(name.toString()))
  )
    return fail(
      `ERR a job has at most ${FURTHER_FIELDS_MAX} additional fields, and none called ${OWN_FIELDS.join(', ')}`,
    )
  return (
    rangeFault('the delay in ms', job.delayMs, 0) ??
    rangeFault('the time of arrival', job.at, 0, TIME_MAX) ??
    tenantNameFault(job.tenant, level) ??
    optionFault(job, level)
  )
}

function optionFault(job: NewJob, level: Level): ErrorReply | null {
  for (const { name, key, needs, since } of JOB_OPTIONS) {
    const value = job[key]
    if (!isGiven(value)) continue
    if (needs !== null && !isGiven(job[needs]))
      return fail(`ERR the option ${name} of a job needs the option ${needs}`)
    const fault =
      levelFault(level, since) ??
      (typeof value === 'number' ? rangeFault(`the ${name} in ms`, value, 1) : null)
    if (fault !== null) return fault
  }
  return null
}

function isGiven(value: string | number | boolean | undefined): boolean {
  return value !== undefined && value !== '' && value !== false
}

/** Whether the outcome depends on the state of the job that has the id. */
function dependsOnState({ unique, replace }: NewJob): boolean {
  return isGiven(unique) || isGiven(replace)
}

/** @param hasTenants some job of the request has one. The others get the option too, and so can share its command */
function wordsOf(
  { rememberMs = REMEMBER_DEFAULT, useTable }: AddRequest,
  job: NewJob,
  level: Level,
  hasTenants: boolean,
): Appended | ErrorReply {
  const words: Word[] = []
  const add = (name: string, value: string | number | undefined): void => {
    if (value !== undefined && value !== '') words.push(name, String(value))
  }
  if (job.id) add('JOB', rememberMs)
  if (job.id && level >= TABLE_LEVEL && (useTable || dependsOnState(job))) words.push('TABLE')
  if (hasTenants) words.push('TENANTS')
  add('DELAY', job.delayMs)
  add('AT', job.at)
  if (job.every) words.push('EVERY', job.every.name, job.every.rule)
  if (job.skipIfWaiting) words.push('SKIP')
  const firstField = words.push('*')
  words.push(JOB_FIELDS.data, job.data)
  for (const { key, field } of JOB_OPTIONS) {
    const value = job[key]
    if (isGiven(value)) words.push(field, value === true ? '1' : String(value))
  }
  if (job.parent !== undefined) words.push(JOB_FIELDS.parent, job.parent)
  for (const { name, value } of job.fields ?? []) words.push(name, value)
  const fits = words.every(word => Buffer.byteLength(word) <= limits.valueBytesMax)
  if (fits) return { words, firstField }
  return fail(`ERR each field of a job has at most ${limits.valueBytesMax} bytes`)
}

function addedBy(reply: Reply, { delayMs, at, every }: NewJob): AddedJob {
  if (reply.kind === 'error') return reply
  if (reply.kind === 'null') return missingPartition
  const [entry, outcome] = itemsOf(reply)
  if (entry !== undefined) {
    const code = numberIn(outcome)
    return { entry: textIn(entry), duplicate: code === 1, replaced: code === 2 }
  }
  return {
    entry: `${(delayMs ?? at ?? every) === undefined ? '' : 'later:'}${textIn(reply)}`,
    duplicate: false,
    replaced: false,
  }
}

/** @returns the error if nothing is tried. Then `done` is not called */
export function addJobs(
  commands: JobCommands,
  request: AddRequest,
  done: (added: AddedJob[]) => void,
): ErrorReply | null {
  const { queue, jobs, producer, rememberMs, partitions, wasPartitioned } = request
  if (jobs.length > BATCH_JOBS_MAX) return tooLarge
  const { level } = commands.ports.directory.map()
  const hasTenants = jobs.some(({ tenant }) => isGiven(tenant))
  const fault =
    // All jobs are refused. Otherwise a repetition after the upgrade would give them other sequences.
    (jobs.some(dependsOnState) ? levelFault(level, TABLE_LEVEL) : null) ??
    (hasTenants ? levelFault(level, TENANTS_LEVEL) : null) ??
    rangeFault('the time to remember in ms', rememberMs, 1) ??
    rangeFault('the sequence', producer?.sequence, 1, Number.MAX_SAFE_INTEGER - jobs.length)
  if (fault !== null) return fault
  const added: AddedJob[] = []
  const valid: Valid[] = []
  for (const [index, job] of jobs.entries()) {
    const words = jobFault(job, level) ?? wordsOf(request, job, level, hasTenants)
    if (isError(words)) added[index] = words
    else valid.push({ ...words, job, index })
  }
  const bytes = valid
    .flatMap(({ words }) => words)
    .reduce((sum, word) => sum + WORD_FRAME_BYTES + Buffer.byteLength(word), 0)
  if (bytes + valid.length * (HEAD_BYTES + Buffer.byteLength(queue)) > limits.transactionBytesMax)
    return tooLarge
  const attempt = (layout: Layout, end: Done<null>): void =>
    new Adding(commands, layout, request, added).send(valid, end)
  const finish: Done<null> = error => {
    if (error !== null) for (const { index } of valid) added[index] = error
    done(added)
  }
  const take = onSuccess<Layout | null>(finish, layout =>
    layout === null ? finish(queueDeleted) : attempt(layout, finish),
  )
  commands.soon(() => {
    if (partitions !== undefined) declare(commands, queue, partitions, take)
    else if (wasPartitioned) new Locator(commands, queue).lookUp(take)
    // A shard remembers WRONGTYPE as the reply to a mark.
    else new Locator(commands, queue).using(attempt, finish, !!producer)
  })
  return null
}

type Schedule = Valid & NewSchedule

class Adding {
  readonly #commands: JobCommands
  readonly #layout: Layout
  readonly #producer: ProducerMark | undefined
  readonly #isBatch: boolean
  readonly #added: AddedJob[]
  readonly #namesakes: Namesakes

  /** @param added gets the outcome of each job */
  constructor(
    commands: JobCommands,
    layout: Layout,
    { producer, isBatch = false }: AddRequest,
    added: AddedJob[],
  ) {
    this.#commands = commands
    this.#layout = layout
    this.#producer = producer
    this.#isBatch = isBatch
    this.#added = added
    this.#namesakes = new Namesakes(commands, layout)
  }

  /** @param done gets WRONGTYPE if all jobs have, or why none was sent */
  send(jobs: readonly Valid[], done: Done<null>): void {
    const layout = this.#layout
    const { length } = layout.keys
    const producer = this.#producer
    // A repetition must choose alike, at whichever node.
    const first = producer
      ? layout.indexOf(producer.id) + (producer.sequence % length)
      : this.#commands.ports.random.below(length)
    const partitionOf = ({ job: { tenant, order, id, every }, index }: Valid): number => {
      const word = tenant || order || id || every?.name
      return word === undefined ? (first + index) % length : layout.indexOf(word)
    }
    const shares = Map.groupBy(jobs, partitionOf)
    const schedules = this.#schedulesAmong(jobs, partitionOf)
    const store = (): void =>
      inEach<null>(
        layout,
        (_, end, partition) =>
          this.#sendTo(partition, shares.get(partition) ?? [], () => end(null)),
        () => {
          const outcomes = jobs.map(({ index }) => this.#added[index])
          if (outcomes.every(isWrongType)) done(outcomes[0] ?? null)
          else this.#removeNamesakes(this.#lastStored(schedules), () => done(null))
        },
      )
    // All jobs wait for the schedules, because a repetition must send the same commands.
    this.#namesakes.prepare(schedules, onSuccess(done, store))
  }

  /** The schedules whose namesakes this call removes. */
  #schedulesAmong(jobs: readonly Valid[], partitionOf: (job: Valid) => number): Schedule[] {
    if (this.#layout.partitions <= 1 || !this.#commands.hasUniqueSchedules) return []
    const all: Schedule[] = []
    for (const each of jobs)
      if (each.job.every)
        all.push({ ...each, name: each.job.every.name, partition: partitionOf(each) })
    return all.length > 0 && this.#namesakes.mayRemove ? all : []
  }

  /** The last stored schedule of each name, since that one has replaced the others. */
  #lastStored(schedules: readonly Schedule[]): Schedule[] {
    const byName = new Map<string, Schedule>()
    for (const each of schedules)
      if (!isError(this.#added[each.index])) byName.set(Buffer.from(each.name).latin1Slice(), each)
    return [...byName.values()]
  }

  /** Takes one schedule at a time, because each asks all partitions. */
  #removeNamesakes(rest: Schedule[], done: () => void): void {
    const next = rest.pop()
    if (next === undefined) {
      done()
      return
    }
    this.#namesakes.remove(next, reply => {
      if (reply !== null) this.#note(next, next.partition, reply)
      // The others would take as long to fail.
      if (isError(reply)) for (const each of rest.splice(0)) this.#note(each, each.partition, reply)
      this.#removeNamesakes(rest, done)
    })
  }

  /** @param reply of the job's XADD */
  #note({ job, index }: Valid, partition: number, reply: Reply): void {
    const added = addedBy(reply, job)
    this.#added[index] = isError(added)
      ? added
      : { ...added, entry: this.#layout.qualify(partition, added.entry) }
  }

  #sendTo(partition: number, jobs: readonly Valid[], done: () => void, isRecreated = false): void {
    const layout = this.#layout
    const key = layout.keys[partition] as string
    this.#append(key, jobs, replies => {
      const missed = jobs.filter((_, i) => replies[i]?.kind === 'null')
      for (const [i, job] of jobs.entries()) this.#note(job, partition, replies[i] as Reply)
      if (missed.length === 0 || isRecreated) return done()
      this.#recreate(key, now => {
        if (!(now instanceof Layout))
          for (const { index } of missed)
            this.#added[index] = now ? notRecreated(now) : queueDeleted
        // A job must not follow later ones of its order.
        if (now instanceof Layout && missed.length === jobs.length)
          this.#sendTo(partition, jobs, done, true)
        else done()
      })
    })
  }

  /** Waits for a quota. The jobs that have missed the partition may have used it up, and would do so each time. */
  #recreate(
    key: string,
    done: Done<Layout | null>,
    since: Ms = this.#commands.ports.clock.monotonic(),
  ): void {
    const commands = this.#commands
    recreatePartition(commands, this.#layout.name, key, now => {
      if (isError(now) && reasonOf(now) === 'QUOTA' && commands.mayRetry(since))
        commands.after((now.retryMs ?? 0) + RETRY_MS, () => this.#recreate(key, done, since))
      else done(now)
    })
  }

  /** @param done gets the reply of XADD for each job */
  #append(key: string, jobs: readonly Valid[], done: (replies: Reply[]) => void): void {
    const isPlain = this.#layout.partitions === 0
    const options = isPlain ? [] : ['NOMKSTREAM']
    if (!this.#isBatch) {
      // Such a job must keep its place among those of its id and those of its order, so then all jobs share one order.
      const isInLine = jobs.some(({ job }) => dependsOnState(job))
      // Builds without partitions know only consecutive sequences.
      const all = jobs.map(({ job, words, index }, i) => ({
        words: ['XADD', key, ...options, ...words],
        offset: isPlain ? i : index,
        order: isInLine ? key : (job.order ?? ''),
      }))
      new Batch(this.#commands, all, this.#producer, done).send()
      return
    }
    const runs = runsOf(jobs)
    // The commands share one order, so that none overtakes a refused one.
    const all = runs.map(run => ({
      words: batchWords(key, options, run),
      offset: (run[0] as Valid).index,
      order: key,
    }))
    new Batch(this.#commands, all, this.#producer, replies =>
      done(runs.flatMap((run, i) => unfoldRuns(replies[i] as Reply, run.length))),
    ).send()
  }
}
