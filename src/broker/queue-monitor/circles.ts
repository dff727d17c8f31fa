// Finds parked jobs that wait for each other in a circle, in whichever queues and shards they are.
//
// A parent waits for another parked parent if that is its child, or holds the ordering key of its child. Each leader
// reports these *waits* from the entries of the children, and the node that was asked looks for circles among them all.

import { getOrMake } from '../../base/get-or-make.ts'
import { entryIn, partitionOfKey } from '../../base/partitions.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { Lanes } from '../../machine/stream/delivery/lanes.ts'
import { jobIdOf, WORKERS } from '../../machine/stream/jobs/format.ts'
import { isParkedHere } from '../../machine/stream/journal/ages.ts'
import { Journal } from '../../machine/stream/journal/journal.ts'
import { inQueue } from '../../machine/stream/journal/journals.ts'
import { linkOf } from '../../machine/stream/journal/parent-link.ts'
import type { Stream, StreamEntry } from '../../machine/stream/stream.ts'
import { formatId, type StreamId } from '../../machine/stream/stream-id.ts'
import { backlogIn } from '../../machine/stream/tenants/backlogs.ts'
import { tenantOf } from '../../machine/stream/tenants/names.ts'
import { isShutByHeld } from '../../machine/stream/tenants/window.ts'
import { BacklogChildren, orderKeyOf } from './backlog-children.ts'
import { NameRoom, type PartContext } from './report.ts'
import type { Finding } from './reports.ts'
import { FLAG, listOf, NAME, recordOf, type ShapeValue, TEXT } from './shape.ts'
import type { ShardTracker } from './shard-tracker.ts'
import type { Sliced } from './slices.ts'
import { byName } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'
import { circleWords, OF_QUEUE } from './wording.ts'

/**
 * One part reads at most so many entries of queues, and as many of backlogs. The next report goes on where it has
 * stopped.
 */
const READS_MAX = 50_000
const WAITS_MAX = 40_000
/** The parents that are followed from the children behind one job. */
const PARENTS_MAX = 64
const PAGE_ENTRIES = 256
const READ_UNITS = 20
const ID_BYTES_MAX = 200

/** The job `parent` waits for `job`, which is the entry `entry` of `queue`. Both are named by their journals. */
const WAIT = recordOf({ parent: NAME, job: NAME, queue: NAME, entry: TEXT, id: NAME })
type Wait = ShapeValue<typeof WAIT>
/** `lacksEntries`: some entries were on disk, and are being loaded. */
export const WAITS = recordOf({ waits: listOf(WAIT), lacksEntries: FLAG })
type Waits = ShapeValue<typeof WAITS>

/** What has been read about one parked parent. Entries never change, so it lasts from one report to the next. */
type Known = {
  readonly id: string
  readonly parent: string | null
  readonly tenant: string
  /** Null: it has no ordering key. */
  readonly order: string | null
  /** For each parent with a child behind this job, the entry of one such child. */
  readonly held: Map<string, StreamId>
  searchedTo: StreamId
}

const knownByGroup = new WeakMap<TrackedGroup, Map<string, Known>>()

/** A restore may move a job into another partition, so the name has its queue. */
function jobName(key: string, journal: string): string {
  return `${journal} ${partitionOfKey(key)?.queue ?? key}`
}

function parentOf(entry: StreamEntry): string | null {
  const link = linkOf(entry)
  return link && jobName(link.key, link.journal)
}

class WaitSearch {
  readonly waits: Wait[] = []
  lacksEntries = false
  readonly #context: PartContext
  readonly #room = new NameRoom()
  #readsLeft = READS_MAX
  #backlogReadsLeft = READS_MAX

  constructor(context: PartContext) {
    this.#context = context
  }

  *searchGroup({ keyspace }: ShardTracker, row: TrackedGroup): Sliced {
    const { key, group, survey, partition } = row
    const before = knownByGroup.get(row)
    const all = new Map<string, Known>()
    const backlogs = new Map<string, BacklogChildren | null>()
    for (const id of [...survey.holdingParents, ...survey.otherParents]) {
      if (this.#context.slicer.spend(READ_UNITS)) yield
      const [stream, lanes] = [keyspace.inspect(key), group.management?.lanes]
      if (stream?.type !== 'stream' || !stream.queue?.journals || !lanes) return
      const journal = Journal.at(keyspace, key, inQueue(id))
      const isParked =
        group.pending.seek(id) && isParkedHere(stream.queue.journals, group, this.#context.now)
      if (!isParked || !journal?.row.openCount) continue
      const job = jobName(key, journal.text)
      const known = before?.get(job) ?? this.#readParent(stream, id)
      if (known === null) continue
      all.set(job, known)
      yield* this.#searchBehind(stream, lanes, id, known)
      const { tenant, order } = known
      if (order !== null && !backlogs.has(tenant))
        backlogs.set(tenant, yield* this.#searchBacklog(keyspace, key, stream, tenant))
      const inBacklog = (order !== null && backlogs.get(tenant)?.parentsBehind(order)) || []
      const entry = entryIn(partition?.index ?? null, formatId(id))
      for (const parent of [known.parent, ...known.held.keys(), ...inBacklog])
        if (
          parent !== null &&
          this.waits.length < WAITS_MAX &&
          this.#room.take(parent, job, key, known.id)
        )
          this.waits.push({ parent, job, queue: partition?.queue ?? key, entry, id: known.id })
    }
    knownByGroup.set(row, all)
  }

  /** @returns null: the tenant has no backlog that held jobs keep shut, so its children will come into the queue */
  *#searchBacklog(
    state: Keyspace,
    key: string,
    stream: Stream,
    tenant: string,
  ): Sliced<BacklogChildren | null> {
    const backlog = backlogIn(state, key, tenant)
    if (backlog === null || !isShutByHeld(stream, tenant)) return null
    const children = BacklogChildren.of(backlog)
    while (this.#backlogReadsLeft > 0) {
      const count = children.readOn(parentOf)
      this.lacksEntries ||= count === null
      if (!count) break
      this.#backlogReadsLeft -= count
      if (this.#context.slicer.spend(count * READ_UNITS)) yield
    }
    return children
  }

  /** @returns undefined: it cannot be read now */
  #read(stream: Stream, id: StreamId): StreamEntry | null | undefined {
    if (this.#readsLeft === 0) return undefined
    this.#readsLeft -= 1
    const entry = stream.orElse<StreamEntry | null | undefined>(() => stream.get(id), undefined)
    this.lacksEntries ||= entry === undefined
    return entry
  }

  #readParent(stream: Stream, id: StreamId): Known | null {
    const entry = this.#read(stream, id)
    if (!entry) return null
    return {
      id: jobIdOf(entry).slice(0, ID_BYTES_MAX),
      parent: parentOf(entry),
      tenant: tenantOf(entry),
      order: orderKeyOf(entry),
      held: new Map(),
      searchedTo: id,
    }
  }

  *#searchBehind(stream: Stream, lanes: Lanes, head: StreamId, known: Known): Sliced {
    if (known.held.values().some(child => lanes.stateOf(child) === null)) {
      known.held.clear()
      known.searchedTo = head
    }
    for (let isLast = false; !isLast && known.held.size < PARENTS_MAX;) {
      const ids = lanes.idsBehind(head, known.searchedTo, PAGE_ENTRIES)
      for (const id of ids) {
        const entry = this.#read(stream, id)
        if (entry === undefined) return
        const parent = entry && parentOf(entry)
        if (parent !== null) known.held.set(parent, id)
        known.searchedTo = id
      }
      isLast = ids.length < PAGE_ENTRIES
      if (this.#context.slicer.spend(ids.length * READ_UNITS)) yield
    }
  }
}

export function* waitsOf(context: PartContext): Sliced<Waits> {
  const { trackers, visibility, slicer } = context
  const search = new WaitSearch(context)
  for (const tracker of trackers)
    for (const { key, groups } of tracker.streams.values()) {
      if (slicer.spend(1)) yield
      const row = groups.find(({ name }) => name === WORKERS)
      if (row === undefined) continue
      if (row.survey.parked === 0) knownByGroup.delete(row)
      else if (visibility.sees(key)) yield* search.searchGroup(tracker, row)
    }
  return { waits: search.waits, lacksEntries: search.lacksEntries }
}

/** Circles that share no job. Each wait of a circle leads to the parent of the next. */
function circlesAmong(waits: readonly Wait[]): Wait[][] {
  const byParent = new Map<string, Wait[]>()
  for (const wait of waits) getOrMake(byParent, wait.parent, () => []).push(wait)
  const circles: Wait[][] = []
  for (const start of byParent.keys()) {
    const path: Wait[] = []
    /** For each job on the path, the place of the wait that leads on from it. */
    const places = new Map([[start, 0]])
    for (;;) {
      const wait = byParent.get(path.at(-1)?.job ?? start)?.pop()
      if (wait === undefined) {
        const last = path.pop()
        if (last === undefined) break
        places.delete(last.job)
        continue
      }
      const place = places.get(wait.job)
      if (place === undefined) places.set(wait.job, path.push(wait))
      else {
        const circle = [...path.slice(place), wait]
        circles.push(circle)
        for (const { job } of circle) byParent.get(job)?.splice(0)
      }
    }
  }
  return circles
}

export function circleFindings(parts: readonly Waits[]): Finding[] {
  return circlesAmong(parts.flatMap(({ waits }) => waits)).map(circle => {
    // Every node names the same job first.
    const first = circle.reduce((a, b) =>
      (byName(a.queue, b.queue) || byName(a.entry, b.entry)) <= 0 ? a : b,
    )
    const place = circle.indexOf(first)
    return {
      ...{ ...OF_QUEUE, key: first.queue, group: WORKERS, entryId: first.entry },
      ...circleWords([...circle.slice(place), ...circle.slice(0, place)]),
      cause: 'circle',
      severity: 'stuck',
      count: circle.length,
    }
  })
}
