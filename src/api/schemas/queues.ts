// Schemas of queues, groups and findings, as SLOTCAST QUEUES, GROUPS and FINDINGS return them.

import * as z from 'zod'
import { Bytes, Count, Missing, pageSize, UnixMs } from './common.ts'
import { JobIds } from './jobs.ts'

const Rate = z.number().nullable().describe('Entries per second; null until it is measured.')

const OF_PARTITIONED = {
  partitions: Count.optional().describe('Their number, if the row is a whole partitioned queue.'),
  missingPartitions: Count.optional().describe('The partitions that its figures leave out.'),
}

const ofJobs = z
  .boolean()
  .optional()
  .describe('Present if the group runs the jobs of a queue, and is no group of a plain stream.')

export const GroupState = z.enum(['idle', 'flowing', 'behind', 'stuck'])
export type GroupState = z.infer<typeof GroupState>

export const Finding = z
  .object({
    key: Bytes,
    group: Bytes,
    severity: z.enum(['stuck', 'warning']),
    cause: z.enum([
      'silent-consumer',
      'poison-entry',
      'unacknowledged',
      'given-back',
      'no-consumer',
      'dead-letters',
      'paused',
      'growing-lag',
      'hung-handler',
      'last-attempt',
      'long-job',
      'no-worker',
      'hot-partition',
      'missing-partitions',
      'no-list',
      'no-queue',
      'held-limit',
      'circle',
    ]),
    text: z.string().describe('What is wrong.'),
    advice: z.string().describe('What to do.'),
    consumer: Bytes.nullable(),
    entryId: z.string().nullable(),
    count: Count.describe('The number of affected jobs or entries.'),
    ofJobs,
    partitions: Count.optional().describe(
      'With `no-list`, or `no-queue` of a partition: their number.',
    ),
  })
  .meta({ id: 'Finding' })
export type Finding = z.infer<typeof Finding>

export const Findings = z
  .object({
    findings: z.array(Finding).describe('Worst first.'),
    stuck: Count.describe('Groups that are stuck.'),
    warnings: Count.describe('Other groups with findings.'),
    missing: Missing,
  })
  .meta({ id: 'Findings' })
export type Findings = z.infer<typeof Findings>

export const GroupSummary = z
  .object({
    key: Bytes,
    group: Bytes,
    state: GroupState,
    managed: z.boolean(),
    ofJobs,
    lag: Count.describe('Entries that were not delivered yet.'),
    pending: Count.describe('Entries that were delivered and not acknowledged.'),
    consumers: Count,
    lastDeliveredId: z.string(),
    oldestPendingMs: z.number().nullable().describe('Time since the last delivery of that entry.'),
    maxDeliveries: z.number().describe('The highest delivery count of a pending entry.'),
    deliveryRate: Rate,
    deadLetters: Count,
    findings: z.array(Finding),
    ...OF_PARTITIONED,
  })
  .meta({ id: 'GroupSummary' })
export type GroupSummary = z.infer<typeof GroupSummary>

const QueueJobs = z
  .object({
    waiting: Count,
    running: Count,
    delayed: Count,
    dead: Count,
    furtherDead: Count.describe('The dead jobs of all additional groups together.'),
    rate: z.number().describe('The attempts that begin per second.'),
    workers: Count.describe('Those that have a job, wait for one, or were heard in the last 10 s.'),
    paused: z.boolean(),
    ids: JobIds.optional().describe('Absent if a node has an older build.'),
  })
  .meta({ id: 'QueueJobs' })

export const Queue = z
  .object({
    key: Bytes,
    type: z.enum(['stream', 'list']),
    length: Count,
    bytes: Count.describe('In memory and on disk together.'),
    diskBytes: Count.nullable().describe('The part of `bytes` that is only on disk.'),
    writeRate: Rate,
    oldestAt: UnixMs.nullable().describe('The time in its first entry ID, if that is a timestamp.'),
    firstId: z.string().nullable(),
    lastId: z.string().nullable(),
    groupCount: Count,
    lag: Count.describe('The largest lag of its groups.'),
    pending: Count.describe('The sum over its groups.'),
    state: GroupState.nullable().describe('The worst state of its groups.'),
    deliveryRate: Rate.describe('The sum over its groups; null if it has none.'),
    shard: Count,
    node: z.string().describe('The leader of its shard.'),
    ...OF_PARTITIONED,
    unlisted: z
      .boolean()
      .optional()
      .describe('The partitions have lost their list. Another row may have this key too.'),
    deadLetters: Count.optional().describe('The sum over its groups, if there are any.'),
    jobs: QueueJobs.optional().describe('Only with `type=jobs`.'),
  })
  .meta({ id: 'Queue' })
export type Queue = z.infer<typeof Queue>

export const QueuePage = z.object({
  queues: z.array(Queue),
  total: Count.describe('All queues that match.'),
  next: z.string().nullable().describe('The value of `after` for the next page.'),
  missing: Missing,
})
export type QueuePage = z.infer<typeof QueuePage>

export const QueuesQuery = z.object({
  match: Bytes.optional().describe('A glob pattern. One with `{of` in it lists single partitions.'),
  type: z.enum(['stream', 'list', 'jobs']).optional().describe('`jobs` lists the queues of jobs.'),
  sort: z
    .enum(['name', 'length', 'rate', 'bytes', 'lag', 'waiting', 'running', 'delayed', 'dead'])
    .optional()
    .describe('The last four need `type=jobs`.'),
  count: pageSize(50, 500),
  after: z.string().optional(),
  job: Bytes.optional().describe('Only the streams of queues that know a job with this `id`.'),
  key: z.array(Bytes).max(500).optional().describe('Only these keys.'),
})
