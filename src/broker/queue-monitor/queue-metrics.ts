// The metrics by stream, list and group, for the shards that this node leads (docs/reference/findings.md).

import { isUtf8 } from 'node:buffer'
import { crc32c } from '../../base/crc32c.ts'
import { bareKey, type Database, databaseOf, qualifiedKey } from '../../base/database.ts'
import type { Labels, Series } from '../../base/metrics.ts'
import { partitionOfKey } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'
import type { JobIds } from '../../machine/queue-monitor/job-ids.ts'
import {
  figuresOf,
  type GroupFigures,
  oldestAgeOf,
  roughNextId,
} from '../../machine/stream/delivery/figures.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { activeTenantsOf } from '../../machine/stream/tenants/configuring.ts'
import type { BrokerContext } from '../broker-context.ts'
import { type BacklogFigures, backlogsOf } from './backlog-figures.ts'
import { type QueueValue, queueAt } from './census.ts'
import { ALL_KEYS } from './key-visibility.ts'
import { byActivity, notableGroups, type RankedKey } from './notable.ts'
import { type QueueIds, queuesWithIds } from './notable-ids.ts'
import { itemsUpTo, notablePartitions } from './notable-partitions.ts'
import { memberOf } from './partition-keys.ts'
import type { ShardTracker } from './shard-tracker.ts'
import type { Sliced } from './slices.ts'
import { sumGroups } from './sums.ts'
import { NEVER } from './survey.ts'
import { Top } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'

type QueueMetricsContext = Pick<BrokerContext, 'ports' | 'settings' | 'queues'>

/** A scrape works for at most so many slices. If that is not enough, it shows the choice before. */
const SCRAPE_SLICES_MAX = 30
/** Bytes of a name in a label. */
const LABEL_MAX = 256
const SECOND_MS: Ms = 1_000
const HEX = 16

/** It outlasts a scrape, so it has only names and numbers. A value would keep deleted data in memory. */
type Choice = {
  /** Streams and groups of partitions that have no series. */
  readonly omitted: number
  readonly stuck: number
  readonly groups: readonly Pick<TrackedGroup, 'database' | 'key' | 'name'>[]
  /** The chosen keys, each qualified with its database. */
  readonly keys: readonly string[]
  readonly ids: readonly QueueIds[]
}

type GroupSample = {
  readonly labels: Labels
  readonly row: TrackedGroup
  readonly stream: Stream
  readonly now: Ms
  readonly stuckAfter: Ms
  /** Null: the group is plain. */
  readonly figures: GroupFigures | null
}

type QueueSample = {
  readonly labels: Labels
  readonly value: QueueValue
  /** Null: it is no queue with tenants. */
  readonly backlogs: BacklogFigures | null
}

type Scrape = {
  readonly omitted: number
  readonly stuck: number
  readonly groups: readonly GroupSample[]
  readonly queues: readonly QueueSample[]
  readonly ids: readonly { readonly labels: Labels; readonly ids: JobIds }[]
}

type Samples = ReturnType<Series['read']>

/** What is kept of a scrape. Like the choice, it refers to no data. */
type Figures = Pick<Scrape, 'omitted' | 'stuck'> & {
  readonly samples: ReadonlyMap<string, Samples>
}

/** Name, help, and the value of a sample; undefined: it has none. */
type Family<S> = readonly [string, string, (sample: S) => number | undefined]

const OF_GROUPS: readonly Family<GroupSample>[] = [
  [
    'group_lag',
    'Jobs or entries that a group has yet to receive, without those held behind parked jobs.',
    ({ row }) => row.activeLag,
  ],
  [
    'group_pending',
    'Jobs or entries that a group has begun and not finished, without parked jobs.',
    ({ row }) => Math.max(0, row.pending - row.survey.parked),
  ],
  [
    'group_parked',
    'Jobs that wait for a time, a signal or their children.',
    ({ row, stream }) =>
      row.name === WORKERS && stream.queue?.journals ? row.survey.parked : undefined,
  ],
  [
    'group_oldest_pending_seconds',
    'Longest time since the last attempt of a running job, or the last delivery of a pending entry.',
    ({ row, now }) => Math.max(0, now - row.survey.oldestAt) / SECOND_MS,
  ],
  [
    'group_deliveries_total',
    'Attempts of jobs, or deliveries of entries, in a group while this node led its stream.',
    ({ row }) => row.group.deliveries?.total ?? 0,
  ],
  ['group_consumers', 'Workers or consumers of a group.', ({ row }) => row.group.consumerCount],
  [
    'group_stuck',
    '1 while a group is stuck. SLOTCAST FINDINGS says why.',
    ({ row }) => Number(row.isStuck),
  ],
  [
    'group_partitions',
    'Partitions of the queue. A sum over fewer is incomplete.',
    ({ row }) => row.partition?.count,
  ],
  [
    'group_unattended',
    '0 while a partition has a live worker, 1 while its jobs wait without one.',
    ({ row, now, stuckAfter }) => {
      if (row.unattended !== null) return 1
      return row.partition !== null && row.isAttended(now, stuckAfter) ? 0 : undefined
    },
  ],
  ['group_dead', 'Dead jobs of a queue, or dead letters of a plain stream.', ({ row }) => row.dead],
  [
    'group_leased',
    'Running jobs, or entries that the consumers of a managed group have.',
    ({ figures }) => figures?.leased,
  ],
  [
    'group_held',
    'Jobs or entries that wait for an earlier one with the same order.',
    ({ figures }) => figures?.held,
  ],
  [
    'group_oldest_seconds',
    'Age of the oldest job or entry that a managed group has not finished.',
    ({ figures, row: { group, tenants }, stream, now }) =>
      figures === null
        ? undefined
        : Math.max(
            0,
            oldestAgeOf({ stream, group }, now, roughNextId(stream, group)),
            now - (tenants?.oldestAt ?? NEVER),
          ) / SECOND_MS,
  ],
  ['group_tenants', 'Tenants that have waiting or running jobs.', ({ row }) => row.tenants?.count],
  ['group_tenants_paused', 'Paused tenants that have such jobs.', ({ row }) => row.tenants?.paused],
  [
    'group_limited',
    'The part of the lag that the pause, rate or concurrency of tenants keeps from starting now.',
    ({ row }) => (row.tenants === null ? undefined : row.activeLag - row.startableLag),
  ],
]

const OF_QUEUES: readonly Family<QueueSample>[] = [
  [
    'stream_length',
    'Entries of a stream.',
    ({ value }) => (value.type === 'stream' ? value.length : undefined),
  ],
  [
    'stream_entries_added_total',
    'Entries that were ever added to a stream.',
    ({ value }) => (value.type === 'stream' ? Number(value.entriesAdded) : undefined),
  ],
  [
    'list_length',
    'Elements of a list.',
    ({ value }) => (value.type === 'list' ? value.length : undefined),
  ],
  ['queue_backlogs', 'Tenants of a queue that have a backlog.', ({ backlogs }) => backlogs?.count],
  ['queue_backlog_jobs', 'Jobs in the backlogs of a queue.', ({ backlogs }) => backlogs?.jobs],
]

const OF_IDS: readonly Family<Scrape['ids'][number]>[] = [
  ['queue_ids', 'Ids of jobs that a queue remembers, including strings.', ({ ids }) => ids.count],
  [
    'queue_id_strings',
    'Ids of a queue that are strings, which take far more memory. An estimate.',
    ({ ids }) => ids.strings,
  ],
  [
    'queue_ids_memory_bytes',
    'Memory that the ids of a queue take on each replica.',
    ({ ids }) => ids.memoryBytes,
  ],
  [
    'queue_ids_disk_bytes',
    'Disk space that the table of ids of a queue takes on each replica.',
    ({ ids }) => ids.diskBytes,
  ],
]

/** A name (latin1) as text. One that is cut or is no UTF-8 ends with its checksum, so that labels stay distinct. */
function labelOf(name: string): string {
  if (name.length <= LABEL_MAX && /^[ -~]*$/.test(name)) return name
  const bytes = Buffer.from(name, 'latin1')
  const start = bytes.toString('utf8', 0, LABEL_MAX)
  return bytes.length <= LABEL_MAX && isUtf8(bytes)
    ? start
    : `${start}~${crc32c(bytes).toString(HEX)}`
}

/** A partition has the name of its queue, and its companions those that a plain queue's would have. */
function keyLabels(key: string, value: QueueValue): Labels {
  const member = memberOf({ key, value })
  if (member === null) return { [value.type]: labelOf(key) }
  const { queue, index, rest } = member
  return { stream: labelOf(rest === '' ? queue : `{${queue}}${rest}`), partition: String(index) }
}

function queueLabels(key: string): Labels {
  const partition = partitionOfKey(key)
  return partition?.rest === ''
    ? { stream: labelOf(partition.queue), partition: String(partition.index) }
    : { stream: labelOf(key) }
}

/** Database 0 has none, so the series of a cluster are as without databases. */
function databaseLabel(database: Database): Labels {
  return database === 0 ? {} : { database: String(database) }
}

class Scraper {
  readonly #context: QueueMetricsContext
  #choice: Choice = { stuck: 0, omitted: 0, groups: [], keys: [], ids: [] }
  #isChoosing = false

  constructor(context: QueueMetricsContext) {
    this.#context = context
  }

  scrape(): Scrape {
    const { queues, ports, settings } = this.#context
    const trackers = queues.trackers()
    if (!this.#isChoosing) this.#begin(trackers)
    const now = Math.floor(ports.clock.now())
    const { stuck, omitted, groups, keys, ids } = this.#choice
    const trackerOf = (database: Database, key: string): ShardTracker | undefined =>
      trackers.find(
        ({ keyspace }) => keyspace.number === database && queueAt(keyspace, key) !== null,
      )
    return {
      stuck,
      omitted,
      ids: ids.map(({ database, key, ids }) => ({
        labels: { ...queueLabels(key), ...databaseLabel(database) },
        ids,
      })),
      groups: groups.flatMap(({ database, key, name }) => {
        const tracker = trackerOf(database, key)
        const tracked = tracker?.streams.get(key)
        const row = tracked?.find(name)
        if (tracker === undefined || tracked === undefined || row === undefined) return []
        const { group } = row
        const figures = group.management && figuresOf(tracker.keyspace, key, name, group, now)
        const labels = {
          ...keyLabels(key, tracked.stream),
          group: labelOf(name),
          ...databaseLabel(database),
        }
        return {
          labels,
          row,
          stream: tracked.stream,
          now,
          figures,
          stuckAfter: settings.stuckAfter,
        }
      }),
      queues: keys.flatMap(qualified => {
        const [database, key] = [databaseOf(qualified), bareKey(qualified)]
        const tracker = trackerOf(database, key)
        const value = tracker === undefined ? null : queueAt(tracker.keyspace, key)
        if (tracker === undefined || value === null) return []
        const hasTenants = value.type === 'stream' && activeTenantsOf(value) !== null
        return {
          labels: { ...keyLabels(key, value), ...databaseLabel(database) },
          value,
          backlogs: hasTenants ? backlogsOf(tracker.keyspace, key) : null,
        }
      }),
    }
  }

  #begin(trackers: readonly ShardTracker[]): void {
    const work = this.#choose(trackers)
    for (let i = 0; i < SCRAPE_SLICES_MAX; i += 1) if (work.next().done === true) return
    this.#isChoosing = true
    this.#context.queues.run(work, () => {
      this.#isChoosing = false
    })
  }

  *#choose(trackers: readonly ShardTracker[]): Sliced {
    const { queues, ports, settings } = this.#context
    const { slicer } = queues
    const { seriesMax } = settings
    const now = ports.clock.now()
    const top = new Top<RankedKey>(seriesMax, byActivity)
    for (const tracker of trackers) {
      yield* tracker.settle()
      yield* tracker.notable.choose(seriesMax, now, slicer)
      for (const ranked of tracker.notable.chosen) if (top.offer(ranked, slicer)) yield
    }
    const { stuck } = yield* sumGroups(trackers, ALL_KEYS, slicer)
    const groups = yield* notableGroups(trackers, seriesMax, now, slicer)
    // The streams of the first groups get half of the places for certain.
    const named = [...groups.slice(0, seriesMax / 2), ...top.first(), ...groups]
    const keys = [...new Set(named.map(({ database, key }) => qualifiedKey(database, key)))].slice(
      0,
      seriesMax,
    )
    const partitions = yield* notablePartitions(trackers, seriesMax, slicer)
    const rows = itemsUpTo(partitions.groups, seriesMax)
    const members = itemsUpTo(partitions.streams, seriesMax).map(({ tracker, key }) =>
      qualifiedKey(tracker.keyspace.number, key),
    )
    const chosen = [...new Set([...keys, ...members])]
    const ids = yield* queuesWithIds(trackers, chosen, seriesMax, slicer)
    this.#choice = {
      stuck: stuck + partitions.stuck,
      omitted: partitions.groups.total - rows.length + partitions.streams.total - members.length,
      groups: [...groups, ...rows].map(({ database, key, name }) => ({ database, key, name })),
      keys: chosen,
      ids,
    }
  }
}

function samplesOf<S extends { readonly labels: Labels }>(
  families: readonly Family<S>[],
  sources: readonly S[],
): [string, Samples][] {
  return families.map(([name, , figureOf]) => [
    name,
    sources.flatMap(source => {
      const value = figureOf(source)
      return value === undefined ? [] : [[source.labels, value] as const]
    }),
  ])
}

function figuresIn({ omitted, stuck, groups, queues, ids }: Scrape): Figures {
  const samples = new Map([
    ...samplesOf(OF_GROUPS, groups),
    ...samplesOf(OF_QUEUES, queues),
    ...samplesOf(OF_IDS, ids),
  ])
  return { omitted, stuck, samples }
}

export function exposeQueues(context: QueueMetricsContext): void {
  const { metrics } = context.ports
  const scraper = new Scraper(context)
  let figures: Figures | null = null
  const read = new Set<string>()
  /** The families share one scrape. A family that is read again begins the next one. */
  const scrapeFor = (name: string): Figures => {
    if (figures === null || read.has(name)) {
      read.clear()
      figures = figuresIn(scraper.scrape())
    }
    read.add(name)
    return figures
  }
  for (const [name, help] of [...OF_GROUPS, ...OF_QUEUES, ...OF_IDS])
    metrics.series({ name, help, read: () => scrapeFor(name).samples.get(name) ?? [] })
  metrics.gauge({
    name: 'partition_series_omitted',
    help: 'Streams and groups of partitions for which node.queues.series_max leaves no room.',
    read: () => scrapeFor('partition_series_omitted').omitted,
  })
  metrics.gauge({
    name: 'groups_stuck',
    help: 'Groups that are stuck, of all streams that this node leads.',
    read: () => scrapeFor('groups_stuck').stuck,
  })
}
