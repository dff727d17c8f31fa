// Levels: versions of all that nodes write, send and apply (docs/internals/membership.md).
//
// A build knows a range of levels, and the meta shard stores the level of the cluster. Nothing of a higher level is
// written or sent, so two builds can run in one cluster.

export type Level = number
/** Both ends are included. */
export type LevelRange = { readonly min: Level; readonly max: Level }

/** What each level brings, from level 1 on. A new level is a new line. */
export const LEVEL_FEATURES: readonly string[] = [
  'a cluster of fixed nodes, replicas and slots',
  'nodes join and leave, replicas and slots move',
  'settings of groups and streams: leases, dead letters, delays, retention',
  'nodes forward commands to each other',
  'hashes, sorted sets, scripts, sixteen databases',
  'scripts move large backlogs and see microseconds, WATCH ignores the removal of other keys',
  'a script that is stopped changes nothing, dead letters and patterns have bounds, a last attempt is made alone',
  'hash fields expire, functions, HyperLogLog, more commands on strings',
  'old entries of long streams move from memory to disk',
  'a replica whose disk is full is paused, a script that was just stopped is refused, the map stores listeners, a restore joins streams',
  'jobs have states, results and time limits, and queues keep their settings',
  'queues have partitions',
  'delayed entries move from memory to disk',
  'a producer can repeat a command that found no memory for its delivery',
  'a queue is defined and joined in one step, a job keeps its id until it is finished, a replay keeps the order of keys, one command appends a batch, a failure keeps its stack',
  'silent producers are forgotten, a late ack is ignored, a replay runs a retried job once, a restore fills a queue that was made anew, ids live in a table on disk, jobs have tenants, steps and children, nodes have zones',
  'a caught error of a step is recorded, an id names its jobs in every call, jobs have idempotency keys, a replay has fresh steps, ordering keys have longer hashes',
]

/** The only level of builds that name none. */
export const FIRST_LEVEL: Level = 1
/** From this level on nodes join and leave, and replicas and slots move. */
export const ELASTIC_LEVEL: Level = 2
/** From this level on groups and streams may have settings (docs/reference/delivery.md). */
export const DELIVERY_LEVEL: Level = 3
/** Builds that know this level take forwarded commands. Nothing is stored, so the cluster need not have it yet. */
export const FORWARDING_LEVEL: Level = 4
/** From this level on there are hashes, sorted sets, scripts, and more databases than one. */
export const SCRIPTING_LEVEL: Level = 5
/**
 * From this level on the bound of a script grows with its data (machine/scripts/work-allowance.ts), its TIME has
 * microseconds, and a shard knows its latest removals one by one (machine/keys/removals.ts).
 */
export const BACKLOG_LEVEL: Level = 6
/**
 * From this level on a script that reaches a limit is undone, Lua's numbers become arguments as in Redis 7.4, and
 * delivery and patterns ask before they take memory or time.
 */
export const UNDO_LEVEL: Level = 7
/** From this level on hash fields expire, and there are functions, HyperLogLogs and more commands on strings. */
export const REDIS_8_LEVEL: Level = 8
/** From this level on old blocks of streams move into extents (docs/internals/extents.md). */
export const EXTENTS_LEVEL: Level = 9
/** From this level on leaders pause replicas whose disks are full (control/disks/pauses.ts). */
export const PAUSE_LEVEL: Level = 10
/** From this level on Lua knows `redis` as `server` too, as in Valkey. */
export const SERVER_ALIAS_LEVEL: Level = 10
/** From this level on unions and intersections of sorted sets take AGGREGATE COUNT. */
export const AGGREGATE_COUNT_LEVEL: Level = 10
/** From this level on the map stores named listeners. Builds that know it announce them to each other before. */
export const LISTENERS_LEVEL: Level = 10
/** From this level on a shard remembers the scripts that it has stopped (machine/scripts/stopped-scripts.ts). */
export const STOPS_LEVEL: Level = 10
/** From this level on streams know their origins, and a load joins old copies with them (machine/stream/join.ts). */
export const JOIN_LEVEL: Level = 10
/** From this level on a plain group can get ORDERBY while a few entries are pending. */
export const LATE_ORDER_LEVEL: Level = 10
/** From this level on jobs have records, and streams the state of a queue (machine/stream/jobs). */
export const JOBS_LEVEL: Level = 11
/** From this level on queues may have partitions (machine/stream/jobs/partition-list.ts). */
export const PARTITIONS_LEVEL: Level = 12
/** From this level on delayed entries move into extents (docs/internals/delayed-entries.md). */
export const STORED_DELAYS_LEVEL: Level = 13
/** From this level on nodes announce whether they have clients (docs/internals/extents.md#replays). */
export const PACED_REPLAYS_LEVEL: Level = 13
/** From this level on producer sessions do not remember that an entry's grant was too small (base/grant.ts). */
export const OOM_RETRY_LEVEL: Level = 14
/** From this level on several services can share a queue. It has all changes of release 0.5. */
export const SHARED_QUEUES_LEVEL: Level = 15
/** From this level on one command appends a batch of entries (machine/stream/commands/xaddmany.ts). */
export const BATCH_LEVEL: Level = 15
/** From this level on XACK takes series of IDs (base/id-series.ts). */
export const SERIES_LEVEL: Level = 15
/** From this level on a failure keeps its error, and an attempt its start (machine/stream/delivery/story.ts). */
export const FAILURES_LEVEL: Level = 15
/** From this level on a shard forgets the producers and workers that have gone (machine/producers). */
export const RECLAIM_LEVEL: Level = 16
/** From this level on XACK can name its delivery, and a replay runs a retried job once (machine/stream/jobs). */
export const FENCE_LEVEL: Level = 16
/** From this level on a restore fills a queue that a running application has made anew (machine/load). */
export const LIVE_RESTORE_LEVEL: Level = 16
/** From this level on a queue can keep the ids of its jobs in a table (machine/stream/jobs/table). */
export const TABLE_LEVEL: Level = 16
/** From this level on jobs may have tenants (machine/stream/tenants). */
export const TENANTS_LEVEL: Level = 16
/** From this level on jobs may have steps, signals and children (machine/stream/journal). */
export const JOURNAL_LEVEL: Level = 16
/** From this level on the map stores the zones of nodes. Builds that know it announce them to each other before. */
export const ZONES_LEVEL: Level = 16
/** From this level on a journal keeps caught errors, and the order in which calls have ended. */
export const STEP_ERRORS_LEVEL: Level = 17
/** From this level on `unique` and `replace` hold through retries, signals, removals and restores. */
export const NAMESAKES_LEVEL: Level = 17
/** From this level on a job keeps its idempotency key when it moves, and a replay has a new one and fresh steps. */
export const JOB_KEYS_LEVEL: Level = 17
/** From this level on a job waits only for its own ordering key and tenant (machine/stream/delivery/lanes.ts). */
export const OWN_KEYS_LEVEL: Level = 17
/** From this level on partitions, `keepFinished` and removals destroy no more than they say (machine/stream/jobs). */
export const KEEPING_LEVEL: Level = 17
/** From this level on claims and `ACKED` know which entries are gone, and exact trims go past a kept block. */
export const GONE_ENTRIES_LEVEL: Level = 17
/** From this level on an ack whose result has no room is refused (machine/stream/jobs/result-room.ts). */
export const KEPT_RESULTS_LEVEL: Level = 17
/** From this level on a library gets the cells that its handler has passed (broker/jobs/journal/recap.ts). */
export const RECAP_LEVEL: Level = 17
/** From this level on a stall of a shard does not count against leases (base/stall.ts). */
export const STALL_LEVEL: Level = 17

/** The levels that this build knows. */
export const LEVELS: LevelRange = { min: FIRST_LEVEL, max: LEVEL_FEATURES.length }

export function knowsLevel({ min, max }: LevelRange, level: Level): boolean {
  return min <= level && level <= max
}

/** `cluster version 1`, or `cluster versions 1 to 2`. */
export function versionsText({ min, max }: LevelRange): string {
  return min === max ? `cluster version ${min}` : `cluster versions ${min} to ${max}`
}

/** `level 1`, or `levels 1 to 2`, for refusals of the meta shard. It stores them, so their words are fixed. */
export function levelsText({ min, max }: LevelRange): string {
  return min === max ? `level ${min}` : `levels ${min} to ${max}`
}
