// A job for the unit test of a handler. It needs no cluster.

import { checkWhole } from '../arguments.ts'
import { UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import { Attempt } from './attempt.ts'
import { Job } from './job.ts'
import { checkTenant } from './tenants.ts'
import { type AskedCell, type TestAnswers, TestJournal } from './test-journal.ts'

export type TestJobOptions = TestAnswers & {
  /** Default: `test`. */
  readonly queue?: string
  /** Default: the `entryId`. */
  readonly id?: string
  readonly tenant?: string
  /** Default: one that no other test job of this process has. */
  readonly entryId?: string
  /** Default: 1. */
  readonly delivery?: number
  /** Default: `workers`. */
  readonly group?: string
  readonly fields?: Readonly<Record<string, string>>
  readonly context?: unknown
}

const NAMES = new OptionNames<TestJobOptions>('testJob', {
  ...{ queue: true, id: true, entryId: true, delivery: true },
  ...{ tenant: true, group: true, fields: true, context: true },
  ...{ steps: true, signals: true, children: true },
})

let made = 0

export class TestJob<Data> extends Job<Data> {
  /** The values that the handler has given to `progress`, as JSON preserves them. */
  readonly reported: readonly unknown[]
  /** The handler's steps, sleeps, waits for signals and sets of children, in the order of their requests. */
  readonly asked: readonly AskedCell[]
  readonly #attempt: Attempt

  /** Made by `testJob`. */
  constructor(data: Data, options: TestJobOptions) {
    made += 1
    const { queue = 'test', id = '', entryId: entry = `${made}-0`, delivery = 1 } = options
    const { tenant = '' } = options
    const fields = Object.entries(options.fields ?? {}).map(([name, value]) => ({
      name: Buffer.from(name),
      value: Buffer.from(value),
    }))
    const unused = { token: '', data: Buffer.alloc(0), keepResult: false, timeout: undefined }
    const reported: unknown[] = []
    const broker = new TestJournal(options)
    const attempt = new Attempt(
      { ...unused, queue, id, tenant, entry, delivery, fields },
      ({ progress, journal }) => {
        if (journal?.hasUnsent) broker.serve(journal)
        else reported.push(JSON.parse(String(progress)))
      },
    )
    super(attempt, data, options.context, options.group)
    this.reported = reported
    this.asked = broker.asked
    this.#attempt = attempt
  }

  /** Fires `signal`, as a worker does for this reason. */
  cancel(reason: 'removed' | 'timeout' | 'lost' = 'removed'): void {
    this.#attempt.cancel(reason)
  }
}

/** Makes a job to call a handler with. @param data what the handler gets, so after any schema */
export function testJob<Data>(data: Data, options: TestJobOptions = {}): TestJob<Data> {
  NAMES.check(options)
  const { queue = '', id = '', entryId = '', group = '', delivery = 1, fields } = options
  for (const [name, value] of Object.entries({ ...fields, queue, id, entryId, group }))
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
