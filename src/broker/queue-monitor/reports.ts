// The replies of SLOTCAST QUEUES, GROUPS, FINDINGS, OVERVIEW and HISTORY. docs/reference/findings.md explains the
// fields.
//
// Servers take a reply apart with `read`, such as `QUEUE_PAGE.read(reply)`. Keys and names are latin1 text.

import {
  DECIMAL,
  FLAG,
  listOf,
  NAME,
  orNull,
  type ReplySchema,
  recordOf,
  type ShapeValue,
  TEXT,
  WHOLE,
  withOptional,
  word,
} from './shape.ts'

/** From the best to the worst. */
export const GROUP_STATES = ['idle', 'flowing', 'behind', 'stuck'] as const
export type GroupState = (typeof GROUP_STATES)[number]

/** In the order in which findings are listed. */
export const CAUSES = [
  'no-list',
  'silent-consumer',
  'poison-entry',
  'unacknowledged',
  'given-back',
  'no-consumer',
  'circle',
  'hung-handler',
  'last-attempt',
  'missing-partitions',
  'long-job',
  'no-queue',
  'no-worker',
  'held-limit',
  'hot-partition',
  'growing-lag',
  'dead-letters',
  'paused',
] as const
export type Cause = (typeof CAUSES)[number]

/** The names of the nodes whose part is not in the reply, or not all of it. */
const missing = listOf(TEXT)

/** The fields of a row that stands for a whole partitioned queue. */
const OF_PARTITIONED = { partitions: WHOLE, missingPartitions: WHOLE }

/** The flag is present only if the group runs the jobs of a queue. */
const OF_JOBS = { ofJobs: FLAG }

const PLAIN_FINDING = recordOf({
  key: NAME,
  group: NAME,
  severity: word<'stuck' | 'warning'>(),
  cause: word<Cause>(),
  text: TEXT,
  advice: TEXT,
  consumer: orNull(NAME),
  entryId: orNull(TEXT),
  count: WHOLE,
})
/** `partitions` comes only with `no-list`, and with `no-queue` of a partition. */
const FINDING = withOptional(PLAIN_FINDING, { partitions: WHOLE, ...OF_JOBS })
export type Finding = ShapeValue<typeof FINDING>

export const FINDINGS = recordOf({
  findings: listOf(FINDING),
  /** Groups that are stuck, and other groups with findings. */
  stuck: WHOLE,
  warnings: WHOLE,
  missing,
})
export type Findings = ShapeValue<typeof FINDINGS>

const PLAIN_QUEUE = recordOf({
  key: NAME,
  type: word<'stream' | 'list'>(),
  length: WHOLE,
  bytes: WHOLE,
  /** The part of `bytes` that is in extents. Absent in the part of a node with an older build. */
  diskBytes: orNull(WHOLE),
  writeRate: orNull(DECIMAL),
  oldestAt: orNull(WHOLE),
  firstId: orNull(TEXT),
  lastId: orNull(TEXT),
  groupCount: WHOLE,
  lag: WHOLE,
  pending: WHOLE,
  state: orNull(word<GroupState>()),
  /** Absent in the part of a node with an older build. */
  deliveryRate: orNull(DECIMAL),
  shard: WHOLE,
  node: TEXT,
})
/** All but `furtherDead` are about the group `workers`. */
const JOB_COUNTS = recordOf({
  waiting: WHOLE,
  running: WHOLE,
  delayed: WHOLE,
  dead: WHOLE,
  furtherDead: WHOLE,
  rate: DECIMAL,
  workers: WHOLE,
  paused: FLAG,
})
const JOB_IDS = recordOf({ count: WHOLE, memoryBytes: WHOLE, diskBytes: WHOLE, strings: WHOLE })
/** `ids` is absent in the part of a node with an older build. */
const JOB_FIGURES = withOptional(JOB_COUNTS, { ids: JOB_IDS })
export type JobFigures = ShapeValue<typeof JOB_FIGURES>
export const QUEUE = withOptional(PLAIN_QUEUE, {
  ...OF_PARTITIONED,
  unlisted: FLAG,
  /** The sum over the groups, if there are any dead letters. */
  deadLetters: WHOLE,
  /** Only with `TYPE jobs`. */
  jobs: JOB_FIGURES,
})
export type Queue = ShapeValue<typeof QUEUE>

export const QUEUE_PAGE = recordOf({
  queues: listOf(QUEUE),
  total: WHOLE,
  next: orNull(TEXT),
  missing,
})
export type QueuePage = ShapeValue<typeof QUEUE_PAGE>

const PLAIN_GROUP = recordOf({
  key: NAME,
  group: NAME,
  state: word<GroupState>(),
  managed: FLAG,
  lag: WHOLE,
  pending: WHOLE,
  consumers: WHOLE,
  lastDeliveredId: TEXT,
  oldestPendingMs: orNull(WHOLE),
  maxDeliveries: WHOLE,
  deliveryRate: orNull(DECIMAL),
  deadLetters: WHOLE,
  findings: listOf(FINDING),
})
export const GROUP_SUMMARY = withOptional(PLAIN_GROUP, { ...OF_PARTITIONED, ...OF_JOBS })
export type GroupSummary = ShapeValue<typeof GROUP_SUMMARY>

export const GROUPS = recordOf({ groups: listOf(GROUP_SUMMARY), total: WHOLE })

const TOTALS = recordOf({
  writeRate: DECIMAL,
  deliveryRate: DECIMAL,
  /** Null for a user without the right to INFO. */
  commandRate: orNull(DECIMAL),
  writeP99Ms: orNull(DECIMAL),
  streams: WHOLE,
  lists: WHOLE,
  groups: WHOLE,
  lag: WHOLE,
  pending: WHOLE,
  deadLetters: WHOLE,
  oldestPendingMs: orNull(WHOLE),
})
export type Totals = ShapeValue<typeof TOTALS>

const NODE_LOAD = recordOf({
  node: TEXT,
  version: TEXT,
  uptimeMs: WHOLE,
  cpu: DECIMAL,
  memoryBytes: WHOLE,
  memoryLimitBytes: WHOLE,
  /** Both are absent in the part of a node with an older build. */
  nearestLimit: orNull(recordOf({ name: TEXT, usedBytes: WHOLE, limitBytes: WHOLE })),
  memoryParts: orNull(
    recordOf({
      entries: WHOLE,
      pending: WHOLE,
      delayed: WHOLE,
      keys: WHOLE,
      clients: WHOLE,
      cache: WHOLE,
      rest: WHOLE,
    }),
  ),
  diskFreeBytes: WHOLE,
  diskUsedBytes: WHOLE,
  /** Absent in the part of a node with an older build. */
  extentBytes: orNull(WHOLE),
  clients: WHOLE,
  commandRate: DECIMAL,
  writeRate: DECIMAL,
  deliveryRate: DECIMAL,
})
export type NodeLoad = ShapeValue<typeof NODE_LOAD>

/** `nodes` is empty for a user without the right to INFO. */
export const OVERVIEW = recordOf({ totals: TOTALS, nodes: listOf(NODE_LOAD), missing })
export type Overview = ShapeValue<typeof OVERVIEW>

/** One value for each of `times`; null: it is not known. */
export type Samples = readonly (number | null)[]
const SAMPLES: ReplySchema<Samples> = listOf(orNull(DECIMAL))
const EVERY_SERIES = recordOf({
  writeRate: SAMPLES,
  deliveryRate: SAMPLES,
  length: SAMPLES,
  lag: SAMPLES,
  pending: SAMPLES,
  oldestPendingMs: SAMPLES,
  writeP50Ms: SAMPLES,
  writeP99Ms: SAMPLES,
  /** Only in a node's part: the percentage of a queue's partitions that the other series add up. */
  coverage: SAMPLES,
  /** Only in a node's part of the totals: the shards that it has led, and those that the cluster has had. */
  ledShards: SAMPLES,
  allShards: SAMPLES,
})
export type SeriesName = keyof ShapeValue<typeof EVERY_SERIES>

export const SAMPLED = {
  times: listOf(WHOLE),
  series: EVERY_SERIES as ReplySchema<{ readonly [N in SeriesName]?: Samples }>,
}

export const HISTORY = recordOf({ stepMs: WHOLE, ...SAMPLED, missing })
export type History = ShapeValue<typeof HISTORY>
