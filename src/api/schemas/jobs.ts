// Schemas of jobs and their queues. The broker checks the ranges of values.

import * as z from 'zod'
import { type EntryOptions, JOB_OPTIONS } from '../../base/job-options.ts'
import { AllowPartial, Bytes, Count, May, Missing, pageSize, UnixMs } from './common.ts'

const JobState = z.enum(['delayed', 'waiting', 'running', 'done', 'dead'])
const Listed = z.enum([...JobState.options, 'schedules'])
export type Listed = z.infer<typeof Listed>

const Cause = z.object({
  type: z.string().describe('The class or type of the error.'),
  message: z.string(),
  stack: z.string().describe('Its frames, without the type, the message and the causes.'),
})

const Failure = Cause.extend({
  causes: z.array(Cause).describe('The nearest cause comes first.'),
  truncated: z.boolean().describe('Some text or some causes were left out.'),
}).meta({ id: 'JobFailure' })
export type Failure = z.infer<typeof Failure>

const Attempt = z.object({
  worker: z.string().nullable(),
  startedAt: UnixMs.nullable(),
  endedAt: UnixMs.nullable(),
  reason: z.string(),
})
export type Attempt = z.infer<typeof Attempt>

const Children = z.object({
  queue: z.string(),
  idPrefix: z
    .string()
    .describe("The `id` of each child is this and its index. They have their parent's tenant."),
  count: Count,
  done: Count,
  failed: Count.describe('Those that have ended in another way.'),
})

const Cell = z
  .object({
    name: z.string(),
    kind: z.enum(['step', 'sleep', 'signal', 'children']),
    state: z.enum(['waiting', 'done', 'timeout', 'failed']),
    value: Bytes.nullable().describe('JSON text. Null if it has none, or more than 1 KiB.'),
    valueBytes: Count,
    startedAt: UnixMs.nullable(),
    dueAt: UnixMs.nullable().describe('When the sleep ends, or the wait times out.'),
    endedAt: UnixMs.nullable(),
    children: Children.nullable(),
  })
  .meta({ id: 'JobCell' })
export type Cell = z.infer<typeof Cell>

const Group = z
  .string()
  .optional()
  .describe('`workers` by default. An additional group needs cluster version 15.')

const Tenant = z
  .string()
  .optional()
  .describe('The tenant to which the `id` belongs. It needs cluster version 16.')

export const Job = z
  .object({
    id: z.string().nullable(),
    tenant: z.string().nullable(),
    entry: z
      .string()
      .describe(
        'Its entry ID, perhaps after `later:`, `dead:` or `tenant:NAME:`, and before `@` and its partition. It changes when the job moves.',
      ),
    state: JobState,
    data: Bytes.nullable().describe(
      'JSON text. Null once the finished job is deleted, and after a wait.',
    ),
    progress: Bytes.nullable().describe('JSON text.'),
    result: Bytes.nullable().describe('JSON text.'),
    truncated: z.boolean().describe('Its data or result is cut.'),
    error: z
      .string()
      .nullable()
      .describe(
        'Its last failure. Without a `failure`, `lease` means that its worker stopped answering, and `timeout` that it reached its time limit. If it is done: why its result was not kept.',
      ),
    failure: Failure.nullable().describe(
      'The error of its last failed attempt. Null if the worker sent none, or the node had no memory for it.',
    ),
    attempts: z.array(Attempt).describe('Its latest failed attempts, oldest first.'),
    group: z.string().describe('The group whose view of the job this is.'),
    order: z.string().nullable(),
    deliveries: Count.describe('How many attempts have begun.'),
    worker: z.string().nullable(),
    addedAt: UnixMs.nullable(),
    dueAt: UnixMs.nullable(),
    startedAt: UnixMs.nullable(),
    endedAt: UnixMs.nullable(),
    runningMs: z.number().nullable().describe('Of the running or the final attempt.'),
    schedule: z.string().nullable().describe('The name of a schedule.'),
    rule: z.string().nullable(),
    waitsFor: z.string().nullable().describe('The name of a cell that a parked job waits for.'),
    cells: z
      .array(Cell)
      .describe(
        'Its steps, sleeps, signals and children, oldest first. Only `getJob` has them, until the job is done.',
      ),
    parent: z
      .object({ queue: z.string(), id: z.string().describe('Its `id`, or else its entry ID.') })
      .nullable()
      .describe("The job that has added this child. It has the child's tenant."),
  })
  .meta({ id: 'Job' })
export type Job = z.infer<typeof Job>

const Rate = z.strictObject({ count: Count, perMs: Count }).nullable()

const TenantLimits = z.strictObject({
  concurrency: Count.describe('How many of its jobs run at once; 0: no limit.'),
  rate: Rate.describe('How many of its jobs begin, including retries; null: no limit.'),
  weight: Count.describe('Its share of the workers beside other busy tenants, from 1 to 1,000.'),
  paused: z.boolean(),
})

const DefaultsChange = TenantLimits.extend({
  reset: z.boolean().describe('Forgets all earlier settings first.'),
}).partial()

const QueueSettings = z.strictObject({
  leaseMs: Count,
  maxDeliveries: Count.describe('The most attempts of a job; 0: no limit.'),
  backoff: z.strictObject({ minMs: Count, maxMs: Count }),
  rate: Rate,
  keepFinished: z.int().min(-1).describe('-1 keeps all finished jobs.'),
  timeoutMs: Count.describe('The time limit of an attempt; 0: none.'),
  paused: z.boolean(),
  retentionMs: Count.describe('Finished jobs are kept until they are this old; 0: not by age.'),
  groups: z.array(z.string()).describe('Those beside `workers`. A change only adds groups.'),
  maxRunning: Count.optional().describe(
    'How many jobs run at once; 0: no limit. It needs cluster version 16, and a queue without partitions.',
  ),
  tenants: TenantLimits.optional().describe(
    'The limits of each tenant that has none of its own, from cluster version 16 on.',
  ),
})

export const QueueChange = QueueSettings.extend({
  partitions: z.int().min(1).describe('Creates the queue with so many. The count cannot change.'),
  tenants: DefaultsChange.describe(
    'The limits of each tenant that has none of its own. They need cluster version 16.',
  ),
}).partial()

export const TenantChange = DefaultsChange.extend({
  tenant: z.string().describe('The empty name stands for the jobs without a tenant.'),
  pausedForMs: Count.optional().describe('Pauses it for this time.'),
})

export const QueueQuery = z.object({
  allowPartial: AllowPartial,
})

const Counts = z.record(Listed, Count).describe('`done` includes jobs that are forgotten.')

export const JobIds = z
  .object({
    count: Count.describe('The ids that the queue remembers, including those that are strings.'),
    memoryBytes: Count.describe('On each replica.'),
    diskBytes: Count.describe('On each replica.'),
    strings: Count.describe('Those that are strings, which take far more memory. An estimate.'),
  })
  .meta({ id: 'JobIds' })
export type JobIds = z.infer<typeof JobIds>

export const ShortenIds = z.strictObject({
  rememberMs: z
    .int()
    .min(1)
    .describe('The jobs are treated as if they had been added with this time.'),
})

export const JobQueue = z.object({
  counts: Counts,
  ids: JobIds.nullable().describe('Null below cluster version 16.'),
  deadOfGroups: z
    .record(z.string(), Count)
    .nullable()
    .describe('How many dead jobs each additional group has. Null below cluster version 15.'),
  partitions: z
    .array(z.object({ key: z.string(), counts: Counts.nullable(), error: z.string().nullable() }))
    .describe('By their numbers. One that has not answered has an error and no counts.'),
  missing: Missing,
  settings: QueueSettings.nullable().describe('Null until the queue has had a worker or settings.'),
  may: May,
})
export type JobQueue = z.infer<typeof JobQueue>

const Filter = z.strictObject({
  tenant: z
    .string()
    .optional()
    .describe('Only the jobs of this tenant. The empty name stands for those without one.'),
  idPrefix: z.string().optional().describe('Only the jobs whose `id` begins with this.'),
  errorContains: z.string().optional().describe('Only the jobs whose `error` contains this.'),
  parked: z
    .boolean()
    .optional()
    .describe(
      'Whether the job is delayed because it waits for a sleep, a signal or children. A removal leaves such jobs alone unless this is true. It needs cluster version 17.',
    ),
})

export const JobsQuery = z.object({
  state: Listed.describe('Of those that are done, only jobs with an `id` are known.'),
  count: pageSize(50, 500),
  after: z.string().optional(),
  group: Group,
  newestFirst: z
    .boolean()
    .optional()
    .describe(
      'Dead or done jobs come in the reverse order of their end. It needs cluster version 15.',
    ),
  ...Filter.shape,
  allowPartial: AllowPartial,
})

export const JobPage = z.object({
  jobs: z.array(Job).describe('It may be empty although more pages follow.'),
  next: z.string().nullable().describe('The value of `after` for the next page.'),
  missing: Missing,
})

export const JobQuery = z.object({
  by: z.enum(['id', 'entry', 'schedule']).default('id').describe('What the path names.'),
  tenant: Tenant,
  group: Group,
})

export const RetryDeadQuery = z.object({ group: Group })

export const RetryDead = z.strictObject({
  after: z.string().optional(),
})

export const RetriedDead = z.object({
  retried: Count.describe('It may be 0 although more steps follow.'),
  superseded: Count.optional().describe(
    'How many jobs stay dead, because a newer job has taken their id. Absent if there are none.',
  ),
  next: z.string().nullable().describe('The value of `after` for the next step.'),
})

export const Matching = z.strictObject({
  state: JobState.describe('Only dead and delayed jobs can be retried.'),
  // A text that is empty by mistake must not choose all jobs.
  filter: Filter.extend({
    idPrefix: Filter.shape.idPrefix.unwrap().min(1).optional(),
    errorContains: Filter.shape.errorContains.unwrap().min(1).optional(),
  }).describe('An empty one fits all jobs, but removes no parked ones.'),
  after: z.string().optional(),
})

export const RemovedMatching = z.object({
  removed: RetriedDead.shape.retried,
  next: RetriedDead.shape.next,
})

export const TenantsQuery = z.object({
  count: pageSize(100, 1_000),
  after: z.string().optional(),
  group: Group,
})

export const TenantStatus = z
  .object({
    name: z.string().describe('Empty for the jobs without a tenant.'),
    waiting: Count.describe('Its jobs that wait for their turn, their order or a retry.'),
    running: Count,
    dead: Count,
    oldestWaitMs: Count.nullable().describe(
      'How long ago its oldest waiting job was added or became due.',
    ),
    settings: TenantLimits.extend({
      pausedForMs: Count.nullable().describe('The rest of a pause that has an end.'),
    }).describe('The limits that apply to it.'),
  })
  .meta({ id: 'TenantStatus' })
export type TenantStatus = z.infer<typeof TenantStatus>

export const TenantPage = z.object({
  tenants: z.array(TenantStatus).describe('In the byte order of their names.'),
  next: z.string().nullable().describe('The value of `after` for the next page.'),
  incomplete: z
    .boolean()
    .describe(
      'A shard is still counting, so counts may be wrong and tenants missing. The next request goes on.',
    ),
})

export const WaitQuery = z.object({ timeoutMs: Count.max(300_000).default(30_000), tenant: Tenant })

const AS_TEXT = 'expected JSON in a string, such as "{\\"n\\": 1}"'

function parses(text: string): boolean {
  try {
    JSON.parse(text)
    return text.isWellFormed()
  } catch {
    return false
  }
}

const Name = z
  .string()
  .min(1)
  .refine(text => text.isWellFormed(), 'expected valid Unicode')

export const SignalQuery = z.object({
  by: z.enum(['id', 'entry']).default('id').describe('What the path names.'),
  tenant: Tenant,
})

export const Signal = z.strictObject({
  name: Name,
  value: z
    .string(AS_TEXT)
    .refine(parses, AS_TEXT)
    .optional()
    .describe('JSON text of at most 1 MiB; `true` by default.'),
})

export const Signalled = z.object({
  outcome: z
    .enum(['accepted', 'duplicate', 'late'])
    .describe(
      '`duplicate`: the job keeps another value that came first. `late`: its wait has timed out.',
    ),
})

const KINDS = { text: Name, duration: Count, flag: z.boolean() }
const OPTIONS = Object.fromEntries(
  JOB_OPTIONS.map(({ key, kind, comment }) => [key, KINDS[kind].optional().describe(comment)]),
) as unknown as {
  [Key in keyof EntryOptions]-?: z.ZodOptional<z.ZodType<Required<EntryOptions>[Key]>>
}

const NewJob = z.strictObject({
  data: z.string(AS_TEXT).refine(parses, AS_TEXT).describe('JSON text, which is stored as it is.'),
  ...OPTIONS,
  unique: z
    .literal('unfinished')
    .optional()
    .describe(OPTIONS.unique.description as string),
  delayMs: Count.optional(),
  at: UnixMs.optional(),
  every: z
    .strictObject({ name: Name, rule: Name.describe('Milliseconds, or cron fields.') })
    .optional(),
  skipIfWaiting: z.boolean().optional(),
})

export const NewJobs = z.strictObject({
  jobs: z.array(NewJob).min(1).describe('At most 512. docs/jobs.md explains the options.'),
  rememberMs: Count.optional().describe('How long an `id` is remembered; one day by default.'),
})

export const AddedJobs = z.object({
  jobs: z
    .array(
      z.object({
        entry: z.string().nullable(),
        duplicate: z.boolean().describe('It was not added, because its `id` is taken.'),
        replaced: z.boolean().describe('It has taken the place of a delayed job with its `id`.'),
        error: z.string().nullable(),
      }),
    )
    .describe('One for each job. If all have the same error, the request fails with it.'),
})
