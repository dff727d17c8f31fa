// A job for the unit test of a handler. It needs no cluster.

import { randomUUID } from 'node:crypto'
import { checkWhole } from '../arguments.ts'
import { UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import { Attempt } from './attempt.ts'
import { Job } from './job.ts'
import { checkTenant } from './tenants.ts'
import { type AskedCell, type TestAnswers, TestJournal } from './test-journal.ts'

/**
 * The options of {@link testJob}.
 *
 * @interface
 */
export type TestJobOptions = TestAnswers & {
  /** The name of the job's queue. The default is `test`. */
  readonly queue?: string
  /** The job's id. The default is its entry ID. */
  readonly id?: string
  /** The job's tenant. By default it has none. */
  readonly tenant?: string
  /** The job's entry ID. By default, each test job of the process gets a different one. */
  readonly entryId?: string
  /** The job's idempotency key. By default, each test job gets a different one. */
  readonly idempotencyKey?: string
  /** The number of the attempt. The default is 1. */
  readonly delivery?: number
  /** The group of the job's worker. The default is `workers`. */
  readonly group?: string
  /** The additional fields that the handler finds in `job.fields`. */
  readonly fields?: Readonly<Record<string, string>>
  /** The trace context that the handler finds in `job.context`. */
  readonly context?: unknown
}

const NAMES = new OptionNames<TestJobOptions>('testJob', {
  ...{ queue: true, id: true, entryId: true, idempotencyKey: true, delivery: true },
  ...{ tenant: true, group: true, fields: true, context: true },
  ...{ steps: true, signals: true, children: true },
})

let made = 0

/** A job for the unit test of a handler, which {@link testJob} returns. It records what the handler does with it. */
export class TestJob<Data> extends Job<Data> {
  /** The values that the handler has passed to `progress`, after a round trip through JSON. */
  readonly reported: readonly unknown[]
  /** The handler's calls of `step`, `sleep`, `waitFor` and `children`, in the order in which it made them. */
  readonly asked: readonly AskedCell[]
  readonly #attempt: Attempt

  /** Use `testJob` to create a test job. @internal */
  constructor(data: Data, options: TestJobOptions) {
    made += 1
    const { queue = 'test', id = '', entryId: entry = `${made}-0`, delivery = 1 } = options
    const { tenant = '', idempotencyKey = randomUUID() } = options
    const fields = Object.entries(options.fields ?? {}).map(([name, value]) => ({
      name: Buffer.from(name),
      value: Buffer.from(value),
    }))
    const unused = {
      token: '',
      data: Buffer.alloc(0),
      keepResult: false,
      timeout: undefined,
      hasRecap: false,
    }
    const reported: unknown[] = []
    const broker = new TestJournal(options)
    const attempt = new Attempt(
      { ...unused, queue, id, tenant, entry, delivery, fields, idempotencyKey },
      ({ progress, journal }) => {
        if (journal?.requests.hasUnsent) broker.serve(journal)
        else if (journal?.late) journal.late = null
        else reported.push(JSON.parse(String(progress)))
      },
    )
    super(attempt, data, options.context, options.group)
    this.reported = reported
    this.asked = broker.asked
    this.#attempt = attempt
  }

  /** Aborts `job.signal`, as a worker does when the job is removed, reaches its time limit or loses its lease. */
  cancel(reason: 'removed' | 'timeout' | 'lost' = 'removed'): void {
    this.#attempt.cancel(reason)
  }
}

/**
 * Creates a job that you can pass to a handler in a unit test, without a cluster. Its steps run at once, and its sleeps
 * end at once. The options supply signals and the results of children.
 *
 * @example
 * ```ts
 * import assert from 'node:assert/strict'
 * import { testJob } from 'slotcast-client'
 *
 * const job = testJob({ parcels: ['book'] }, { signals: { approval: { by: 'ann' } } })
 * await fulfil(job)
 * assert.deepEqual(job.asked.map(call => call.name), ['charge', 'approval'])
 * ```
 * @param data The data exactly as the handler gets it. No schema is applied.
 */
export function testJob<Data>(data: Data, options: TestJobOptions = {}): TestJob<Data> {
  NAMES.check(options)
  const { queue = '', id = '', entryId = '', group = '', idempotencyKey = '' } = options
  const { delivery = 1, fields } = options
  const texts = { ...fields, queue, id, entryId, group, idempotencyKey }
  for (const [name, value] of Object.entries(texts))
    if (typeof value !== 'string') throw new UsageError(`${name} must be a string`)
  for (const name of ['steps', 'signals', 'children'] as const) {
    const { [name]: given = {} } = options
    if (typeof given !== 'object' || given === null || Symbol.iterator in given)
      throw new UsageError(`${name} must be an object such as { name: value }`)
  }
  checkTenant(options.tenant)
  checkWhole('delivery', delivery, 1)
  return new TestJob(data, options)
}
