// SLOTCAST QUEUES: a page of streams and lists, or of the queues of jobs among them.
//
// Each leader walks its keys and keeps the first ones after the cursor. The cursor is the place of the last key in the
// order, so any node can go on from it. kept-walks.ts spares a long listing most of its walks.

import { isError } from '../../machine/command.ts'
import { type Glob, readGlob } from '../../machine/glob.ts'
import { usedBytesOf } from '../../machine/keys/commands/memory.ts'
import { laterKeyOf } from '../../machine/stream/delivery/companions.ts'
import { inspectRecord } from '../../machine/stream/jobs/records.ts'
import { JobTable } from '../../machine/stream/jobs/table/job-table.ts'
import { formatId } from '../../machine/stream/stream-id.ts'
import { backlogsCost, backlogsOf } from './backlog-figures.ts'
import { eachQueue, isQueue, type QueueRecord } from './census.ts'
import { GROUP_SHARES, groupSharesOf } from './group-shares.ts'
import { IDS_UNITS, jobFiguresOf, jobQueueOf, NO_JOBS, withIds } from './job-figures.ts'
import {
  byPlace,
  type Candidate,
  KeptWalk,
  type Place,
  type Walk,
  walkLimits,
} from './kept-walks.ts'
import { type KeyVisibility, matchCost } from './key-visibility.ts'
import { eachMember } from './members.ts'
import { completeJobQueues } from './older-job-queues.ts'
import type { Options } from './options.ts'
import { isFolded, listedCount, memberOf } from './partition-keys.ts'
import {
  deadLettersOf,
  ONLY_SIZE,
  QUEUE_KIND,
  QUEUE_SHARES,
  type QueueShare,
  shareOfList,
  shareOfMember,
  wholeQueues,
} from './queue-shares.ts'
import { NameRoom, type PartContext, type Report, sumOf } from './report.ts'
import { GROUP_STATES, type JobFigures, QUEUE_PAGE, type Queue } from './reports.ts'
import { rounded, type ShapeValue, withOptional } from './shape.ts'
import type { ShardTracker } from './shard-tracker.ts'
import { SHARE_UNITS, Shares } from './shares.ts'
import type { Sliced } from './slices.ts'
import { NEVER } from './survey.ts'
import { Top } from './top.ts'
import { timeOfId } from './tracked-group.ts'
import { holderOfName } from './unlisted-partitions.ts'
import { wholeGroups } from './whole-group.ts'

const COUNT_DEFAULT = 100
const COUNT_MAX = 1_000
const TYPES = ['stream', 'list', 'jobs'] as const
const JOB_SORTS = ['waiting', 'running', 'delayed', 'dead'] as const
const SORTS = ['name', 'length', 'rate', 'bytes', 'lag', ...JOB_SORTS] as const
/** Bytes of a pattern that count as one more pattern. */
const PATTERN_BYTES = 32
const ROW_UNITS = 4
/** `next` of a part that has ended early, because its keys are long. The page ends with that part's last key. */
const CUT = 'cut'

const SHAPE = withOptional(QUEUE_PAGE, { queueShares: QUEUE_SHARES, groupShares: GROUP_SHARES })

type QueuePage = ShapeValue<typeof SHAPE>
type Sort = (typeof SORTS)[number]
type JobSort = (typeof JOB_SORTS)[number]
type StreamSort = Exclude<Sort, JobSort>

type Query = {
  readonly pattern: string
  readonly glob: Glob | null
  readonly globWeight: number
  readonly type: (typeof TYPES)[number] | null
  readonly sort: Sort
  readonly count: number
  readonly after: Place | null
  /** The `id` of a job that the queues must know. */
  readonly job: string | null
  readonly keys: readonly string[] | undefined
  /** Partitions are asked for by their keys, and get rows of their own. */
  readonly showsPartitions: boolean
}

function isJobSort(sort: Sort): sort is JobSort {
  return JOB_SORTS.includes(sort as JobSort)
}

function jobValueOf(jobs: JobFigures, sort: JobSort): number {
  return jobs[sort] + (sort === 'dead' ? jobs.furtherDead : 0)
}

function sortValueOf(queue: Queue, sort: Sort): number {
  if (isJobSort(sort)) return jobValueOf(queue.jobs ?? NO_JOBS, sort)
  return sort === 'name' ? 0 : (queue[sort === 'rate' ? 'writeRate' : sort] ?? 0)
}

function cursorOf(sort: Sort, { value, key }: Place): string {
  return `${sort}_${value}_${Buffer.from(key, 'latin1').toString('base64url')}`
}

function readCursor(options: Options, sort: Sort): Place | null {
  const cursor = options.text('AFTER')
  if (cursor === null) return null
  const [, value = '', key = ''] = /^[a-z]+_([^_]+)_(.*)$/.exec(cursor) ?? []
  const place = { value: Number(value), key: Buffer.from(key, 'base64url').toString('latin1') }
  if (Number.isNaN(place.value) || cursorOf(sort, place) !== cursor)
    options.refuse('AFTER needs the cursor of a page with the same SORT')
  return place
}

function lagOf({ key, value }: QueueRecord, tracker: ShardTracker): number {
  if (value.type !== 'stream' || value.groups.size === 0) return 0
  const groups = tracker.streams.get(key)?.groups ?? []
  return groups.reduce((most, { lag }) => Math.max(most, lag), 0)
}

/** Each value is as in the reply, because the asked node sorts the parts again. */
const VALUES: Readonly<
  Record<StreamSort, (record: QueueRecord, tracker: ShardTracker, now: number) => number>
> = {
  name: () => 0,
  length: ({ value }) => value.length,
  rate: ({ key }, { changes }, now) => rounded(changes.writeRate(key, now) ?? 0),
  bytes: ({ key, value }, { keyspace }) =>
    usedBytesOf(key, value) + backlogsOf(keyspace, key).bytes,
  lag: (record, tracker) => Math.min(lagOf(record, tracker), Number.MAX_SAFE_INTEGER),
}

/** The work of measuring a value, its backlogs and its groups. */
function measureCost({ key, value }: QueueRecord, tracker: ShardTracker): number {
  const own = ROW_UNITS + backlogsCost(tracker.keyspace, key)
  if (value.type !== 'stream' || value.groups.size === 0) return own
  const groups = tracker.streams.get(key)?.groups ?? []
  return own + sumOf(groups, ({ group }) => ROW_UNITS + group.consumerCount)
}

function rowOf(candidate: Candidate, sort: Sort, { now, node }: PartContext): Queue {
  const { key, record, tracker } = candidate
  const { value } = record
  const stream = value.type === 'stream' && value.length > 0 ? value : null
  const groups = tracker.streams.get(key)?.groups ?? []
  const worst = groups.reduce(
    (most, row) => Math.max(most, GROUP_STATES.indexOf(row.state(now))),
    -1,
  )
  const backlogs = backlogsOf(tracker.keyspace, key)
  const firstAt = stream && timeOfId(stream.firstId())
  // The value that has placed the key must not change, or the next page would begin elsewhere.
  const figure = (of: StreamSort): number =>
    of === sort ? candidate.value : VALUES[of](record, tracker, now)
  return {
    ...{ key, node, type: value.type, shard: tracker.id },
    length: figure('length'),
    bytes: figure('bytes'),
    diskBytes: (stream?.storedBytes ?? 0) + backlogs.diskBytes,
    writeRate: tracker.changes.writeRate(key, now) === null ? null : figure('rate'),
    oldestAt: backlogs.oldestAt < (firstAt ?? NEVER) ? backlogs.oldestAt : firstAt,
    firstId: stream && formatId(stream.firstId()),
    lastId: stream && formatId(stream.topId()),
    groupCount: groups.length,
    lag: figure('lag'),
    pending: sumOf(groups, ({ pending }) => pending),
    state: GROUP_STATES[worst] ?? null,
    deliveryRate: groups.length === 0 ? null : sumOf(groups, group => group.rate(now)),
    ...deadLettersOf(groups.map(({ dead }) => dead)),
  }
}

function jobRowOf(candidate: Candidate, sort: Sort, partContext: PartContext): Queue {
  const { key, record, tracker, jobs = jobFiguresOf(key, tracker, partContext.now) } = candidate
  return {
    ...rowOf(candidate, sort, partContext),
    ...(key !== record.key && ONLY_SIZE),
    jobs: withIds(jobs, key, tracker),
  }
}

/** A queue that has only delayed jobs has no stream yet, so the stream where they wait stands for it. */
function knowsJob({ keyspace }: ShardTracker, key: string, id: string | null): boolean {
  if (id === null) return true
  const queues = new Set([key, key.replace(/^\{([^}]+)\}:later$|:later$/, '$1')])
  return [...queues].some(queue => {
    const knows = (): boolean => inspectRecord(keyspace, queue, id) !== null
    // A report cannot wait for the disk, and a lookup goes there only if the hash of the id is in the table.
    return JobTable.of(keyspace, queue)?.stream.orElse(knows, true) ?? knows()
  })
}

function* eachNamed(
  { keyspace }: ShardTracker,
  keys: readonly string[],
  { slicer }: PartContext,
  visit: (record: QueueRecord) => number,
): Sliced {
  for (const key of keys) {
    const record = keyspace.recordOf(key)
    if (slicer.spend(record !== null && isQueue(keyspace, record) ? visit(record) : 1)) yield
  }
}

function plainRowOf(record: QueueRecord, tracker: ShardTracker, partContext: PartContext): Queue {
  return rowOf({ key: record.key, value: 0, record, tracker }, 'name', partContext)
}

/** Adds the partitions to `shares`, which has the lists. */
function* sharesOf(
  { glob, globWeight, type, job, keys }: Query,
  shares: Shares<QueueShare>,
  partContext: PartContext,
): Sliced<Pick<QueuePage, 'queueShares' | 'groupShares'>> {
  if (type === 'list') return {}
  const filter = {
    matches: (name: string) => glob?.matches(name) !== false,
    cost: (name: string) => matchCost(name, globWeight),
  }
  const selection = { names: keys, filter }
  yield* eachMember(partContext, selection, function* (member) {
    const { tracker, key } = member
    const record = tracker.keyspace.recordOf(key)
    if (record === null || !isQueue(tracker.keyspace, record)) return
    const plain = plainRowOf(record, tracker, partContext)
    const hasJobs = type === 'jobs' && member.rest === ''
    const jobs = hasJobs && withIds(jobFiguresOf(key, tracker, partContext.now), key, tracker)
    const row = jobs ? { ...plain, jobs } : plain
    const isUnlisted = holderOfName(member, partContext) !== null
    shares.add(shareOfMember(row, member, knowsJob(tracker, key, job), isUnlisted))
    const cost = SHARE_UNITS + measureCost(record, tracker) + matchCost(job ?? '', ROW_UNITS)
    if (partContext.slicer.spend(cost + (hasJobs ? IDS_UNITS : 0))) yield
  })
  return { queueShares: shares.all(), groupShares: yield* groupSharesOf(partContext, selection) }
}

function candidateOf(
  key: string,
  record: QueueRecord,
  tracker: ShardTracker,
  sort: Sort,
  now: number,
): Candidate {
  if (isJobSort(sort)) {
    const jobs = jobFiguresOf(key, tracker, now)
    return { key, value: jobValueOf(jobs, sort), record, tracker, jobs }
  }
  const isOwn = key === record.key || sort === 'bytes'
  return { key, value: isOwn ? VALUES[sort](record, tracker, now) : 0, record, tracker }
}

/** The queue that a record stands for in this list; null: none. */
function listedKeyOf(
  { type }: Query,
  record: QueueRecord,
  tracker: ShardTracker,
  now: number,
): string | null {
  const isOfJobs = type === 'jobs'
  const listed = listedCount(record)
  const shownType = listed > 0 ? 'stream' : record.value.type
  if (type !== null && shownType !== (isOfJobs ? 'stream' : type)) return null
  if (record.expiry !== 0 && record.expiry <= now) return null
  return isOfJobs && listed === 0 ? jobQueueOf(record, tracker) : record.key
}

/**
 * Finds the first `count` keys after the cursor, and adds the lists of partitions to `shares`.
 *
 * @param looked null: it looks at all keys
 */
function* walkOf(
  query: Query,
  count: number,
  looked: readonly string[] | null,
  shares: Shares<QueueShare>,
  partContext: PartContext,
): Sliced<Walk> {
  const { glob, sort, after, job, keys } = query
  const { visibility, slicer, now } = partContext
  const top = new Top<Candidate>(count, byPlace)
  const isMeasured = sort === 'bytes' || sort === 'lag' || isJobSort(sort)
  const named = new Set(keys)
  const jobCost = job === null ? 0 : matchCost(job, ROW_UNITS)
  const lists: string[] = []
  let total = 0
  for (const tracker of partContext.trackers) {
    const visit = (record: QueueRecord): number => {
      const key = listedKeyOf(query, record, tracker, now)
      if (key === null || (keys !== undefined && !named.has(key))) return ROW_UNITS
      const cost = visibility.cost(key) + matchCost(key, query.globWeight) + jobCost
      if (glob?.matches(key) === false || !visibility.sees(key)) return cost
      const listed = listedCount(record)
      if (listed > 0) {
        lists.push(key)
        shares.add(shareOfList(plainRowOf(record, tracker, partContext), listed, job === null))
        return cost + SHARE_UNITS
      }
      if (!query.showsPartitions && isFolded(memberOf(record), visibility)) return cost + ROW_UNITS
      if (!knowsJob(tracker, key, job)) return cost
      total += 1
      const candidate = candidateOf(key, record, tracker, sort, now)
      if (after === null || byPlace(candidate, after) > 0) top.offer(candidate)
      return cost + (isMeasured ? measureCost(record, tracker) : ROW_UNITS)
    }
    yield* looked === null
      ? eachQueue(tracker.keyspace, slicer, visit)
      : eachNamed(tracker, looked, partContext, visit)
  }
  return { candidates: top.first(), total, lists }
}

/** The walk for a page, which an earlier page of its listing may have made. */
function* walkFor(
  query: Query,
  shares: Shares<QueueShare>,
  partContext: PartContext,
): Sliced<Walk> {
  const { pattern, type, sort, after, job, keys } = query
  const { context, visibility, database, trackers, now } = partContext
  // One more tells whether there is another page.
  const count = query.count + 1
  if (keys !== undefined) {
    const looked = new Set(
      keys.flatMap(key => (type === 'jobs' ? [key, laterKeyOf(key) ?? key] : key)),
    )
    return yield* walkOf(query, count, [...looked], shares, partContext)
  }
  const shards = trackers.map(({ id }) => id)
  const id = JSON.stringify([pattern, type, sort, job, visibility.id, database, shards])
  const listing = context.queues.keptWalks.beginPage(id, after)
  const kept = listing?.walk?.page(listing.after, count, trackers, (record, tracker) =>
    listedCount(record) > 0 ? null : listedKeyOf(query, record, tracker, now),
  )
  if (kept) {
    yield* walkOf(query, count, kept.lists, shares, partContext)
    return kept
  }
  const most = listing === null ? count : Math.max(count, walkLimits.keysMax)
  const walk = yield* walkOf(query, most, null, shares, partContext)
  if (listing !== null && walk.candidates.length >= walkLimits.keysMin)
    listing.walk = new KeptWalk(walk, trackers)
  return { ...walk, candidates: walk.candidates.slice(0, count) }
}

function* partOf(query: Query, partContext: PartContext): Sliced<QueuePage> {
  const isOfJobs = query.type === 'jobs'
  const shares = new Shares(QUEUE_KIND, partContext)
  const { candidates, total } = yield* walkFor(query, shares, partContext)
  const queues: Queue[] = []
  const part = { queues, total, missing: [], ...(yield* sharesOf(query, shares, partContext)) }
  const room = new NameRoom()
  for (const candidate of candidates) {
    if (!room.take(candidate.key)) return { ...part, next: CUT }
    queues.push((isOfJobs ? jobRowOf : rowOf)(candidate, query.sort, partContext))
    const cost = ROW_UNITS * measureCost(candidate.record, candidate.tracker)
    if (partContext.slicer.spend(cost + (isOfJobs ? IDS_UNITS : 0))) yield
  }
  return { ...part, next: null }
}

/** Orders the rows that share a key, so that the queue which holds the key now comes last. */
function byClaim(a: Queue, b: Queue): number {
  const claimOf = ({ unlisted, partitions, missingPartitions = 0 }: Queue): number =>
    unlisted ? 0 : partitions === undefined ? 3 : missingPartitions > 0 ? 1 : 2
  return claimOf(a) - claimOf(b)
}

function merge(
  { type, sort, count, after, keys }: Query,
  visibility: KeyVisibility,
  parts: readonly QueuePage[],
  missing: readonly string[],
): QueuePage {
  const shares = parts.flatMap(({ queueShares = [] }) => queueShares)
  const wholes = wholeQueues(shares, wholeGroups(parts, missing, visibility)).map(queue =>
    type === 'jobs' ? { jobs: NO_JOBS, ...queue } : queue,
  )
  const rows = [...wholes, ...parts.flatMap(({ queues }) => queues)]
  // At the end of a move both shards may have a key. A key that is asked for gets one row, that of its present holder.
  const idOf = ({ key, partitions }: Queue): string => (keys ? key : `${partitions} ${key}`)
  const byKey = new Map(rows.toSorted(byClaim).map(queue => [idOf(queue), queue]))
  const placed = Array.from(byKey.values(), queue => ({
    key: queue.key,
    value: sortValueOf(queue, sort),
    queue,
  }))
    .filter(place => after === null || byPlace(place, after) > 0)
    .sort((a, b) => byPlace(a, b) || byClaim(b.queue, a.queue))
  const cut = placed.findIndex(({ key }) =>
    parts.some(({ next, queues }) => next === CUT && queues.at(-1)?.key === key),
  )
  const end = placed[(cut < 0 ? count : Math.min(count, cut + 1)) - 1]
  // No cursor lies between two rows with one key and one value.
  const size =
    end === undefined ? count : placed.findLastIndex(each => byPlace(each, end) === 0) + 1
  const last = placed.length > size || cut >= 0 ? placed[size - 1] : undefined
  return {
    queues: placed.slice(0, size).map(({ queue }) => queue),
    total: wholes.length + sumOf(parts, ({ total }) => total),
    next: last === undefined ? null : cursorOf(sort, last),
    missing,
  }
}

export const QUEUES_REPORT: Report<QueuePage> = {
  name: 'queues',
  first: 2,
  optionNames: ['MATCH', 'TYPE', 'SORT', 'COUNT', 'AFTER', 'JOB', 'KEYS'],
  shape: SHAPE,
  parse(options, { visibility }) {
    const pattern = options.text('MATCH') ?? '*'
    const glob = pattern === '*' ? null : readGlob(pattern)
    if (isError(glob)) options.error ??= glob
    const sort = options.choice('SORT', SORTS) ?? 'name'
    const type = options.choice('TYPE', TYPES)
    if (isJobSort(sort) && type !== 'jobs') options.refuse(`SORT ${sort} needs TYPE jobs`)
    const keys = options.keys === null ? undefined : [...new Set(options.keys)]
    const query: Query = {
      ...{ pattern, type, sort, keys },
      glob: isError(glob) ? null : glob,
      globWeight: glob === null ? 0 : 1 + pattern.length / PATTERN_BYTES,
      count: options.number('COUNT', keys?.length || COUNT_DEFAULT, 1, COUNT_MAX),
      after: readCursor(options, sort),
      job: options.text('JOB'),
      showsPartitions: keys !== undefined || pattern.includes('{of'),
    }
    return {
      keys,
      isSpread: ({ queueShares = [] }) => queueShares.length > 0,
      isWalk: keys === undefined,
      fallback:
        type === 'jobs' && !isJobSort(sort)
          ? { place: options.placeOf('TYPE'), word: 'stream', complete: completeJobQueues }
          : undefined,
      part: partContext => partOf(query, partContext),
      merge: (parts, missing) => merge(query, visibility, parts, missing),
    }
  },
}
