// Builds the children of a handler as `add` builds a job, and reads their outcomes.

import { FURTHER_FIELDS_MAX, OWN_FIELDS } from '../../base/job-options.ts'
import { NewJob as JobMessage } from '../../gen/slotcast/v1/job.ts'
import type { ChildOutcomes } from '../../gen/slotcast/v1/work.ts'
import { checkText, kindOf } from '../arguments.ts'
import { durationOf } from '../consume/duration.ts'
import { ProtocolError, UnrecoverableError, UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import type { Propagator } from '../propagator.ts'
import type { Ask } from './journal.ts'
import {
  type AddedJob,
  type AddOptions,
  type Destination,
  type OutgoingJob,
  type PreparedJob,
  prepare,
  withFields,
} from './new-job.ts'
import { type Schema, storedValueOf, validate } from './payload.ts'
import { limitOf } from './steps.ts'

/**
 * The options that a child can have. They mean the same as for {@link Queue.add}.
 *
 * @interface
 */
export type ChildOptions = Pick<AddOptions, 'order' | 'delayMs' | 'at' | 'timeoutMs'>

/**
 * The options of {@link Job.children}. `order`, `delayMs`, `at` and `timeoutMs` apply to each child.
 *
 * @interface
 */
export type ChildrenOptions<Input = unknown> = ChildOptions & {
  /**
   * How many milliseconds the parent waits, counted from its first call. Children that have not ended by then are
   * removed, and count as failed. By default there is no limit.
   */
  readonly waitMs?: number
  /** A function that returns the options of one child. They take precedence over the options for all children. */
  readonly each?: (data: Input, index: number) => ChildOptions | undefined
}

/** How one child of a job has ended. */
export type ChildOutcome = {
  /** The id that the child has in its queue. */
  readonly id: string
  /**
   * How the child has ended. `lost` means that its queue no longer has it, or that its result could not be stored.
   * `timeout` means that it had not ended within `waitMs`.
   */
  readonly state: 'done' | 'dead' | 'removed' | 'lost' | 'timeout'
  /** What the child's handler has returned, if the child is done. */
  readonly result: unknown
  /** Why the child has failed. It is undefined if the child is done. */
  readonly error: string | undefined
}

/**
 * {@link Job.children} throws this error if not all children are done. Unless the handler catches it, the parent
 * becomes a dead job at once.
 */
export class ChildrenFailed extends UnrecoverableError {
  /** The outcomes of all children, in the order of the items that you passed. */
  readonly outcomes: readonly ChildOutcome[]

  constructor(message: string, outcomes: readonly ChildOutcome[]) {
    super(message)
    Object.defineProperty(this, 'name', { value: 'ChildrenFailed' })
    this.outcomes = outcomes
  }
}

/** What children take from the client of their parent's worker. */
export type AddSettings = {
  readonly propagator: Propagator | null
  readonly middleware: {
    readonly add: ((job: OutgoingJob, core: () => AddedJob) => Promise<AddedJob>) | null
  }
}

/** The parts of a {@link Queue} that decide where children go and how their data is checked. */
type Handle = {
  /** The name of the queue. */
  readonly name: string
  /**
   * The option `partitions` that this handle was created with. `describe` returns the partitions that the queue has.
   */
  readonly partitions?: number | undefined
  /** The option `rememberIdsMs` that this handle was created with. */
  readonly rememberIdsMs?: number | undefined
  /** The schema that this handle was created with, or null if it has none. */
  readonly schema?: Schema<unknown> | null
}

/** The queue of a job's children: either a handle from {@link Client.queue}, or the name of a queue. */
export type ChildQueue<Input> = string | (Handle & { add(data: Input): unknown })

export type Children<Input> = {
  readonly parent: { readonly queue: string; readonly id: string }
  readonly parentFields: Readonly<Record<string, string>>
  readonly queue: ChildQueue<Input>
  readonly items: Iterable<Input>
  readonly options: ChildrenOptions<Input>
}

const CHILD = { order: true, delayMs: true, at: true, timeoutMs: true } as const
const HINTS = {
  id: 'the broker names children',
  tenant: 'children have the tenant of their parent',
  keepResult: 'the results of children are always kept',
}
const CHILD_NAMES = new OptionNames<ChildOptions>('a child', CHILD, HINTS)
const NAMES = new OptionNames<ChildrenOptions<never>>(
  'children',
  { ...CHILD, waitMs: true, each: true },
  HINTS,
)
/** What middleware gets from `next`. The broker names the children later, and adds them only once. */
const UNNAMED: AddedJob = Object.freeze({ id: '', entryId: '', duplicate: false })

/** @param noteFailure sees the error first @returns their results @throws ChildrenFailed; UsageError */
export async function awaitChildren<Input>(
  ask: Ask,
  { parent, parentFields, queue, items, options }: Children<Input>,
  settings: AddSettings | null,
  noteFailure: (error: ChildrenFailed) => void,
): Promise<unknown[]> {
  NAMES.check(options)
  const { waitMs, each, ...shared } = options
  const timeout = limitOf('waitMs', waitMs)
  if (each !== undefined && typeof each !== 'function')
    throw new UsageError('each must be a function')
  if (typeof items !== 'object' || !(Symbol.iterator in Object(items)))
    throw new UsageError(`children takes a list with the data of each child, not ${kindOf(items)}`)
  const to = { ...destinationOf(queue, settings), parent }
  // All are copied before the first wait, since the handler may change them.
  const prepared = Array.from(items, (data, index) => {
    const given = each?.(data, index) ?? {}
    CHILD_NAMES.check(given)
    const own = { ...shared, ...given }
    return { job: prepare(to, data, own), message: messageOf(own) }
  })
  const jobs: JobMessage[] = []
  for (const { job, message } of prepared) {
    if (to.schema !== null) await validate(job.fields[1] as string, to.schema)
    jobs.push(inTraceOf(parentFields, withContent(message, await throughMiddleware(job, settings))))
  }
  const remember = to.rememberIdsMs === undefined ? undefined : durationOf(to.rememberIdsMs)
  const value = { queue: to.name, partitions: to.partitions, jobs, timeout, remember }
  const answer = await ask({ $case: 'children', value })
  if (answer.$case !== 'children') throw new ProtocolError('the answer has no children')
  const { outcomes, failure } = answer.value
  if (failure === '') return outcomes.map(({ result }) => storedValueOf(result))
  const error = failureOf(answer.value)
  noteFailure(error)
  throw error
}

function destinationOf(queue: string | Handle, settings: AddSettings | null): Destination {
  const handle: Handle = typeof queue === 'string' ? { name: queue } : queue
  checkText('the queue of children', handle?.name ?? '')
  return {
    name: handle.name,
    partitions: handle.partitions,
    schema: handle.schema ?? null,
    rememberIdsMs: handle.rememberIdsMs,
    propagator: settings?.propagator ?? null,
    hasMiddleware: Boolean(settings?.middleware.add),
  }
}

async function throughMiddleware(
  job: PreparedJob,
  settings: AddSettings | null,
): Promise<PreparedJob> {
  const { outgoing } = job
  let full = job
  if (outgoing !== null)
    await settings?.middleware.add?.(outgoing, () => {
      full = withFields(job, outgoing.fields)
      return UNNAMED
    })
  return full
}

/** `prepare` has checked the options. */
function messageOf({ order = '', delayMs, at, timeoutMs }: ChildOptions): JobMessage {
  const message = JobMessage.create({ order })
  if (timeoutMs !== undefined) message.timeout = durationOf(timeoutMs)
  if (typeof delayMs === 'number') message.when = { $case: 'delay', value: durationOf(delayMs) }
  else if ((at ?? null) !== null) message.when = { $case: 'at', value: durationOf(Number(at)) }
  return message
}

function withContent(message: JobMessage, { fields: words }: PreparedJob): JobMessage {
  const bytesAt = (i: number): Buffer => Buffer.from(words[i] as string)
  const fields = words.flatMap((name, i) =>
    i % 2 === 0 && !OWN_FIELDS.includes(name as string)
      ? { name: bytesAt(i), value: bytesAt(i + 1) }
      : [],
  )
  return { ...message, data: bytesAt(1), fields }
}

/** The trace goes on also if this worker records none, or its handler has not made the job's context active. */
function inTraceOf(parent: Readonly<Record<string, string>>, child: JobMessage): JobMessage {
  const { traceparent, tracestate } = parent
  if (traceparent === undefined) return child
  const trace = Object.entries({ ...(tracestate && { tracestate }), traceparent })
  const hasOwn = child.fields.some(({ name }) => /^trace(?:parent|state)$/.test(String(name)))
  if (hasOwn || child.fields.length + trace.length > FURTHER_FIELDS_MAX) return child
  const fields = trace.map(([name, value]) => ({
    name: Buffer.from(name),
    value: Buffer.from(value),
  }))
  return { ...child, fields: [...child.fields, ...fields] }
}

function failureOf({ outcomes, failure }: ChildOutcomes): ChildrenFailed {
  return new ChildrenFailed(
    failure,
    outcomes.map(({ id, state, result, error }) => ({
      id,
      state: state as ChildOutcome['state'],
      result: storedValueOf(result),
      error: error || undefined,
    })),
  )
}
