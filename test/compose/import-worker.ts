// A worker for the imports of imports.ts, their parts and their reports.
//
// It prints `part IMPORT NUMBER JOB` and `report IMPORT JOB PARTS` before it finishes such a job. JOB tells a job that
// was delivered again from one that was added again. A report is a child too, so only the broker makes it unique.

import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Job, UnrecoverableError } from '../../src/client/index.ts'
import { PARTITIONS, PARTS, QUEUES, SEEDS } from './import-plan.ts'

const PART_MS = 80
/** The faults alone must kill no job. */
const SETTINGS = {
  leaseMs: 4_000,
  maxDeliveries: 100,
  backoffMs: [200, 1_000],
  onFailure(error: unknown) {
    if (!(error instanceof UnrecoverableError)) console.error(error)
  },
} as const

const client = await connect(SEEDS, { connectMs: 60_000, deadlineMs: 30_000 })
const parts = client.queue(QUEUES.parts, { partitions: PARTITIONS })
const reports = client.queue(QUEUES.reports)

const nameOf = (job: Job) => `${job.id}@${job.entryId}`

client.queue(QUEUES.imports).work(
  async job => {
    const { id, data: dying } = job
    const items = await job.step('split', () =>
      Array.from({ length: PARTS }, (_, n) => ({ id, n, dies: n === dying })),
    )
    const rows = await job.children('parts', parts, items)
    await job.children('report', reports, [{ id, rows }])
  },
  { ...SETTINGS, concurrency: 4 },
)
parts.work(
  async job => {
    const { id, n, dies } = job.data
    await sleep(PART_MS)
    if (dies && (await client.command('GET', `mended:${id}`)) === null)
      throw new UnrecoverableError(`part ${n} is broken`)
    console.log('part', id, n, nameOf(job))
    return `${id}/${n}`
  },
  { ...SETTINGS, concurrency: 16 },
)
reports.work(job => console.log('report', job.data.id, nameOf(job), job.data.rows.join()), SETTINGS)
