// Turns the columns of a row into a job, with the checks of the library's `add`, or into a change of a job.

import { JOB_OPTIONS } from '../base/job-options.ts'
import { canHavePartitions, PARTITIONS_MAX } from '../base/partitions.ts'
import type { Ms } from '../base/types.ts'
import { checkFlag, checkText, checkWhole } from '../client/arguments.ts'
import { UsageError } from '../client/errors.ts'
import type { JobChange } from '../client/jobs/job-change.ts'
import {
  type Destination,
  JOB_HINTS,
  type NewJob,
  type PreparedJob,
  prepare,
  withFields,
} from '../client/jobs/new-job.ts'
import { JsonText } from '../client/jobs/payload.ts'
import { checkTenant } from '../client/jobs/tenants.ts'
import { OptionNames } from '../client/option-names.ts'
import type { Columns, Row } from './table.ts'

const LATEST_AT: Ms = Date.UTC(10_000, 0)
/** Valid options are far below this. Millions of empty objects fit into a row, but not into the relay's heap. */
const VALUES_MAX = 4_096
const OBJECTS = ['every', 'fields']
const IN_COLUMNS = {
  id: 'use the column id',
  order: 'use the column order_key',
  at: 'use the column run_at',
}
const KEYS = [
  ...JOB_OPTIONS.map(({ key }) => key).filter(key => !Object.hasOwn(IN_COLUMNS, key)),
  ...[
    'delayMs',
    'every',
    'skipIfWaiting',
    'fields',
    'rememberIdsMs',
    'partitions',
    'hadPartitions',
    'signal',
    'remove',
  ],
]
/** A library may state the form of the queue in each row, although a change creates no queue. */
const CHANGE_KEYS = ['tenant', 'partitions', 'hadPartitions']
const NAMES = new OptionNames<Record<string, unknown>>(
  'a row',
  Object.fromEntries(KEYS.map(key => [key, true])),
  { ...JOB_HINTS, ...IN_COLUMNS, jobId: IN_COLUMNS.id },
)

export type QueueOptions = {
  readonly rememberIdsMs?: number | undefined
  readonly partitions?: number | undefined
}
type RowOptions = Omit<NewJob, 'data'> &
  QueueOptions & {
    readonly fields?: Record<string, string>
    readonly hadPartitions?: number
    readonly signal?: string
    readonly remove?: boolean
  }

export type RowJob = {
  readonly row: Row
  readonly job: PreparedJob
  /** The queue gets so many partitions if it does not exist. */
  readonly partitions: number | undefined
  /** A relay has noted that the queue had so many partitions, so the row waits if the queue does not exist. */
  readonly hadPartitions: number | undefined
}

export type RowChange = Pick<RowJob, 'row' | 'hadPartitions'> & { readonly change: JobChange }

/**
 * @param destinationOf checks the name and the options of a queue
 * @throws UsageError
 */
export function jobOf(
  row: Row,
  destinationOf: (queue: string, options: QueueOptions) => Destination,
): RowJob | RowChange {
  const { columns } = row
  if (typeof columns === 'string') throw new UsageError(columns)
  const { queue, json, id, order } = columns
  const { signal, remove = false, ...given } = optionsOf(columns)
  checkFlag('remove', remove)
  if (signal !== undefined && remove) throw new UsageError('a row cannot both signal and remove')
  if (signal !== undefined || remove) {
    destinationOf(queue, {})
    const { hadPartitions } = given
    if (hadPartitions !== undefined) checkPartitions(queue, hadPartitions)
    return { row, change: changeOf(columns, signal, given), hadPartitions }
  }
  const { fields, delayMs, rememberIdsMs, partitions, hadPartitions, tenant, ...others } = given
  for (const count of [partitions, hadPartitions])
    if (count !== undefined) checkPartitions(queue, count)
  const at = arrivalOf(row, columns.at, delayMs)
  const options = {
    ...others,
    // Adding a schedule a second time changes nothing, so it needs no id.
    ...(others.every === undefined && { id }),
    // Many frameworks write an empty text where they mean none.
    ...(order && { order }),
    ...(tenant !== undefined && tenant !== '' && { tenant }),
    ...(at !== null && { at }),
  }
  const job = prepare(
    destinationOf(queue, { rememberIdsMs, partitions }),
    new JsonText(json),
    options,
  )
  const marked = others.unique || others.replace ? withMark(job, row) : job
  return {
    row,
    job: fields === undefined ? marked : withFields(marked, fields),
    partitions,
    hadPartitions,
  }
}

function changeOf(
  { queue, json, id, at }: Columns,
  name: string | undefined,
  options: RowOptions,
): JobChange {
  const unfit =
    at === null ? Object.keys(options).find(key => !CHANGE_KEYS.includes(key)) : 'run_at'
  if (unfit !== undefined)
    throw new UsageError(`a row that signals or removes a job cannot have ${unfit}`)
  const tenant = options.tenant === '' ? undefined : options.tenant
  checkText('id', id)
  checkText('signal', name)
  checkTenant(tenant)
  return { queue, id, tenant, signal: name === undefined ? null : { name, json } }
}

/**
 * With `unique` or `replace` the id does not tell that a row was sent before, so the queue remembers the row's key too.
 * The position alone would not do, since a sequence can be reset.
 */
function withMark(job: PreparedJob, { position, insertedAt }: Row): PreparedJob {
  return { ...job, fields: [...job.fields, 'id-request', `${position}@${insertedAt}`] }
}

function checkPartitions(queue: string, count: number): void {
  if (!Number.isInteger(count) || count < 1 || count > PARTITIONS_MAX)
    throw new UsageError(`partitions must be a whole number from 1 to ${PARTITIONS_MAX}`)
  if (!canHavePartitions(queue))
    throw new UsageError(
      'a queue with braces in its name, or a very long name, cannot have partitions',
    )
}

function optionsOf({ options }: Columns): RowOptions {
  const given = options === null ? null : parse(options)
  if (given === null) return {}
  NAMES.check(given)
  // SQL makes null of a value that is absent.
  const own = withoutNulls(given)
  for (const name in own)
    if (typeof own[name] === 'object' && !OBJECTS.includes(name))
      throw new UsageError(`${name} cannot be an object or an array`)
  const { fields } = own
  if (fields === undefined) return own
  if (typeof fields !== 'object' || Array.isArray(fields))
    throw new UsageError('fields must be an object of strings')
  return { ...own, fields: withoutNulls(fields as object) as Record<string, string> }
}

function parse(text: string): Record<string, unknown> | null {
  if (text.length > VALUES_MAX && valuesIn(text) > VALUES_MAX)
    throw new UsageError(`options has more than ${VALUES_MAX} values`)
  try {
    return JSON.parse(text)
  } catch {
    throw new UsageError('options must be JSON')
  }
}

/** Estimates the number of values in a JSON text without making them. */
function valuesIn(json: string): number {
  let values = 0
  let isInString = false
  for (let i = 0; i < json.length; i += 1) {
    const character = json[i]
    if (character === '\\') i += 1
    else if (character === '"') isInString = !isInString
    else if (!isInString && (character === ',' || character === '[' || character === '{'))
      values += 1
  }
  return values
}

function withoutNulls(object: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== null))
}

/** @returns null: the job is due */
function arrivalOf({ insertedAt }: Row, at: Ms | null, delayMs: Ms | undefined): Ms | null {
  if (delayMs === undefined) {
    if (at !== null && at > LATEST_AT) throw new UsageError('run_at is too far in the future')
    return at
  }
  if (at !== null) throw new UsageError('only one of delayMs and run_at can be given')
  checkWhole('delayMs', delayMs)
  const dueAt = Math.ceil(Number(insertedAt) * 1_000) + delayMs
  if (dueAt > LATEST_AT) throw new UsageError('delayMs is too long')
  return delayMs === 0 ? null : dueAt
}
