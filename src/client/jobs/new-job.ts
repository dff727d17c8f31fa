// A job to add: its options, and its arguments of XADD.

import { checkFlag, checkText, checkWhole } from '../arguments.ts'
import { UsageError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import { OptionNames } from '../option-names.ts'
import { addContextWords, carrierOf, type Propagator } from '../propagator.ts'
import type { Word } from '../session/call.ts'
import { type AppendOptions, addDeliveryWords, PLAIN_HEAD } from '../typed/append-options.ts'
import { encode, type Schema } from './payload.ts'
import { SETTING_HINTS } from './queue-settings.ts'

/** Jobs wait in another stream, whose IDs may equal those of the queue. */
export const LATER = 'later:'

/** The value of `XADD JOB` that asks for one day from when the job is due. Older clusters take it as a time. */
const REMEMBER_DEFAULT = 86_400_001

/** Workers get no more. A job's `order` counts as one. */
const FIELDS_MAX = 64
const OWN_FIELDS = ['data', 'id', 'order', 'timeout-ms', 'keep-result']
const TRACE_FIELDS = ['traceparent', 'tracestate', 'baggage']

type JobOptions = Pick<AppendOptions, 'delayMs' | 'at' | 'every'> & {
  /** A job with an `id` that the queue remembers is not added again. Not with `every`. */
  readonly id?: string
  /** Jobs with the same value run one at a time, in the order of their arrival. */
  readonly order?: string
  /** An attempt fails after this time. Default: that of the queue. */
  readonly timeoutMs?: number
  /** Stores the handler's result for `get` and `wait`. Only with `id`. */
  readonly keepResult?: boolean
  /** Leaves out an arrival while the last one waits. Only with `every`. */
  readonly skipIfWaiting?: boolean
}

export type AddOptions = CallOptions & JobOptions
export type NewJob<Input = unknown> = JobOptions & { readonly data: Input }

export type AddedJob = {
  /** The `id` that it was given, or else `entryId`. */
  readonly id: string
  /** What `add` returns. */
  readonly entryId: string
  /** It was not added, because the queue remembers its `id`. */
  readonly duplicate: boolean
}

/** A job that is being added, as middleware sees it. */
export type OutgoingJob = {
  readonly queue: string
  readonly data: unknown
  readonly options: JobOptions
  /** Further fields of its entry, which workers get as `job.fields`. A recurring job stores none. */
  readonly fields: Record<string, string>
}

export type Destination = {
  readonly name: string
  /** The count that the handle has declared. */
  readonly partitions: number | undefined
  readonly schema: Schema<unknown> | null
  /** Undefined: the broker's default applies. */
  readonly rememberIdsMs: number | undefined
  readonly propagator: Propagator | null
  readonly hasMiddleware: boolean
}

export type PreparedJob = {
  readonly to: Destination
  readonly id: string | undefined
  readonly order: string | undefined
  /** The text that decides its partition, if any. */
  readonly partitionBy: string | undefined
  /** What its ID begins with. */
  readonly prefix: string
  /** The words of XADD between its key and its fields, for a queue without partitions. */
  readonly head: readonly Word[]
  readonly fields: readonly Word[]
  readonly dataLength: number
  /** null: no middleware wraps adding. */
  readonly outgoing: OutgoingJob | null
}

const ofQueue = (setting: string): string => `give ${setting} to configure or work`

export const JOB_HINTS = {
  priority: SETTING_HINTS.priority,
  attempts: ofQueue('maxDeliveries'),
  maxDeliveries: ofQueue('it'),
  backoff: ofQueue('backoffMs'),
  backoffMs: ofQueue('it'),
  removeOnComplete: ofQueue('keepFinished'),
  jobId: 'use id',
  repeat: 'use every',
  name: 'a job has no name, so put it into the data',
} as const
const EVERY_NAMES = new OptionNames<Required<JobOptions>['every']>('every', {
  name: true,
  rule: true,
})

/** @returns a promise only if the schema is asynchronous @throws UsageError */
export function prepare(
  to: Destination,
  data: unknown,
  options: JobOptions,
): PreparedJob | Promise<PreparedJob> {
  check(options)
  const json = encode(data, to.schema)
  if (typeof json === 'string') return withJson(to, data, json, options)
  return json.then(text => withJson(to, data, text, options))
}

function withJson(to: Destination, data: unknown, json: string, options: JobOptions): PreparedJob {
  const { id, order, delayMs, at, every, timeoutMs, keepResult } = options
  const isLater = (delayMs ?? at ?? every) !== undefined
  const head = isLater ? laterHeadOf(to, options) : id === undefined ? PLAIN_HEAD : onceHeadOf(to)
  const fields: Word[] = id === undefined ? ['data', json] : ['data', json, 'id', id]
  if (order !== undefined) fields.push('order', order)
  if (timeoutMs !== undefined) fields.push('timeout-ms', timeoutMs)
  if (keepResult) fields.push('keep-result', 1)
  const outgoing = to.hasMiddleware ? outgoingOf(to, data, options) : null
  // Another context would be other fields, which replace the schedule.
  if (every === undefined && outgoing === null) addContextWords(fields, to.propagator)
  const partitionBy = order ?? id ?? every?.name
  const prefix = isLater ? LATER : ''
  return { to, id, order, partitionBy, prefix, head, fields, dataLength: json.length, outgoing }
}

/** It is frozen, since a change to its data or options would have no effect. */
function outgoingOf(to: Destination, data: unknown, given: JobOptions): OutgoingJob {
  const { data: _, ...options } = given as NewJob
  const fields = carrierOf(to.propagator)
  return Object.freeze({ queue: to.name, data, options: Object.freeze(options), fields })
}

/** The job with the fields that its middleware has set. @throws UsageError */
export function withFields(job: PreparedJob, given: OutgoingJob['fields']): PreparedJob {
  const names = Object.keys(given)
  if (names.length + Number(job.order !== undefined) > FIELDS_MAX)
    throw new UsageError(`a job has at most ${FIELDS_MAX} further fields, including its order`)
  // Nodes look for the trace context among the last fields.
  names.sort((a, b) => TRACE_FIELDS.indexOf(a) - TRACE_FIELDS.indexOf(b))
  const fields = [...job.fields]
  let { dataLength } = job
  for (const name of names) {
    const value = given[name]
    checkText('the name of a field', name)
    if (OWN_FIELDS.includes(name))
      throw new UsageError(`a middleware cannot set the field ${name}, which belongs to the job`)
    if (typeof value !== 'string')
      throw new UsageError(`the field ${name} must be a string, not ${typeof value}`)
    fields.push(name, value)
    dataLength += name.length + value.length
  }
  // Other fields would replace the schedule.
  const isRecurring = job.outgoing?.options.every !== undefined
  return isRecurring ? job : { ...job, fields, dataLength }
}

/** Jobs that share this array join a batch without a comparison of their words. */
let lastOnceHead: readonly Word[] = []

function onceHeadOf(to: Destination): readonly Word[] {
  const remember = rememberWordOf(to)
  if (lastOnceHead[1] !== remember) lastOnceHead = ['JOB', remember, '*']
  return lastOnceHead
}

function laterHeadOf(to: Destination, options: JobOptions): Word[] {
  const { id, delayMs, at, every, skipIfWaiting } = options
  const head: Word[] = id === undefined ? [] : ['JOB', rememberWordOf(to)]
  addDeliveryWords(head, { delayMs, at, every })
  if (skipIfWaiting) head.push('SKIP')
  head.push('*')
  return head
}

/** The argument of JOB. A user's time that happens to be the mark of the default is shortened by a millisecond. */
export function rememberWordOf({ rememberIdsMs }: Destination): number {
  if (rememberIdsMs === undefined) return REMEMBER_DEFAULT
  return rememberIdsMs === REMEMBER_DEFAULT ? REMEMBER_DEFAULT - 1 : rememberIdsMs
}

function check({ id, order, every, timeoutMs, keepResult, skipIfWaiting }: JobOptions): void {
  checkText('id', id)
  checkText('order', order)
  checkWhole('timeoutMs', timeoutMs, 1)
  checkFlag('keepResult', keepResult)
  checkFlag('skipIfWaiting', skipIfWaiting)
  if (keepResult && id === undefined) throw new UsageError('keepResult needs an id')
  if (skipIfWaiting && every === undefined) throw new UsageError('skipIfWaiting needs every')
  if (every === undefined) return
  EVERY_NAMES.check(every)
  checkText('every.name', every.name ?? '')
  if (typeof every.rule !== 'number') checkText('every.rule', every.rule ?? '')
  if (id !== undefined)
    throw new UsageError('a recurring job cannot have an id; every.name identifies it')
}
