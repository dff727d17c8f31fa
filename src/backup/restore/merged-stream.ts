// Builds one stream from entries of several others, so that each group gets what it had not finished there.

import { FENCE_LEVEL, type Level } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { confineDeadLetters } from '../../machine/stream/delivery/companions.ts'
import { deliveryOf } from '../../machine/stream/delivery/due-entries.ts'
import { asArgv, type EntryFields } from '../../machine/stream/delivery/notes.ts'
import { Group } from '../../machine/stream/groups/group.ts'
import { joinSettings, takeOverPendingHere } from '../../machine/stream/groups/group-join.ts'
import { openReplays } from '../../machine/stream/jobs/group-replays.ts'
import { Trail } from '../../machine/stream/jobs/trail.ts'
import { type IdRange, isSkipped, NO_LINEAGE } from '../../machine/stream/lineage.ts'
import { BLOCK_ENTRIES, Stream, type StreamEntry } from '../../machine/stream/stream.ts'
import {
  compareIds,
  earlierId,
  equalIds,
  laterId,
  MIN_ID,
  nextId,
  type StreamId,
} from '../../machine/stream/stream-id.ts'
import { tenantsOf, turnOn } from '../../machine/stream/tenants/configuring.ts'
import { joinLimits } from '../../machine/stream/tenants/joining.ts'

/** The entries of all `streams` by their IDs, each with the position of its stream. */
export function* entriesOf(streams: readonly Stream[]): Generator<[number, StreamEntry]> {
  const heads = streams.map(stream => stream.idAfter(MIN_ID))
  for (;;) {
    let [first, id]: [number, StreamId | null] = [-1, null]
    for (const [i, head] of heads.entries())
      if (head !== null && (id === null || compareIds(head, id) < 0)) [first, id] = [i, head]
    if (id === null) return
    const stream = streams[first] as Stream
    yield [first, stream.get(id) as StreamEntry]
    heads[first] = stream.idAfter(id)
  }
}

/** Whether the group `name` has yet to get the entry. One that waits for its order counts as unread. */
function isUnread(stream: Stream, name: string, id: StreamId): boolean {
  const group = stream.groups.get(name)
  if (group?.refersTo(id) === true) return !group.pending.seek(id)
  if (stream.delivery?.redrives.isForOther(id, name) === true) return false
  return compareIds(id, group?.lastId ?? MIN_ID) > 0 && !isSkipped(stream.lineage, name, id)
}

/** `skips` is null until the group has an unread entry. It stays before that one, and skips those that it has had. */
type Reader = { readonly name: string; readonly group: Group; skips: IdRange[] | null }

export class MergedStream {
  readonly stream = new Stream()
  readonly #sources: readonly Stream[]
  readonly #readers: Reader[] = []
  readonly #level: Level

  /** @param key of the queue or partition, whose companions take the dead letters @param isHome of a tenant */
  constructor(
    key: string,
    sources: readonly Stream[],
    isPartition: boolean,
    level: Level,
    isHome: (tenant: string) => boolean,
  ) {
    const { stream } = this
    this.#sources = sources
    this.#level = level
    for (const source of sources) {
      for (const [name, former] of source.groups) {
        if (stream.groups.has(name)) continue
        const group = new Group(MIN_ID, null)
        stream.groups.add(name, group)
        joinSettings(stream.groups, name, former)
        const { management } = group
        // No shard sees all deliveries of a partitioned queue.
        if (isPartition && management !== null)
          management.settings = { ...management.settings, rateCount: 0, rateMs: 0 }
        this.#readers.push({ name, group, skips: null })
      }
      if (stream.delivery === null && source.delivery !== null)
        deliveryOf(stream).retention = source.delivery.retention
      stream.queue ??= source.queue?.definition(source.groups) ?? null
    }
    confineDeadLetters(key, stream)
    this.#takeTenants(isHome)
  }

  #takeTenants(isHome: (tenant: string) => boolean): void {
    const { stream } = this
    if (stream.queue !== null) stream.queue.tenants = null
    for (const source of this.#sources) {
      const former = source.queue?.tenants
      if (!former) continue
      const tenants = tenantsOf(stream)
      joinLimits(tenants, former, isHome)
      for (const [name, account] of former.ledger.accounts)
        if (isHome(name)) tenants.ledger.accounts.set(name, account)
      if (former.isOn) turnOn(stream)
    }
    for (const { name, group } of this.#readers) group.turns?.skipTo(this.#skippedTo(name))
  }

  /** Up to which ID the group passes over the jobs of backlogs. If the sources disagree, it rather gets too many. */
  #skippedTo(name: string): StreamId {
    const ids = this.#sources.flatMap(({ groups, queue }) => {
      const id = groups.get(name)?.turns?.skipsTo ?? MIN_ID
      const last = queue?.tenants?.lastBacklogId ?? MIN_ID
      return compareIds(id, last) < 0 || queue?.tenants?.ledger.accounts.size ? id : []
    })
    return ids.reduce(earlierId, this.stream.queue?.tenants?.lastBacklogId ?? MIN_ID)
  }

  /** Appends the entry `oldId` of `source`. @returns its ID, which is another only if that one is taken */
  add(source: Stream, oldId: StreamId, fields: EntryFields): StreamId {
    const { stream } = this
    const after = stream.lastId
    const id = laterId(oldId, nextId(after) as StreamId)
    stream.append(id, asArgv(fields), 0, BLOCK_ENTRIES)
    const end = source.delivery?.ends.of(oldId) ?? null
    if (end !== null) deliveryOf(stream).ends.set(id, end.at, end.kind, end.mark)
    const owner = source.delivery?.redrives.groupOf(oldId) ?? null
    if (owner !== null && deliveryOf(stream).redrives.size < limits.redrivesMax)
      deliveryOf(stream).redrives.add({ after, last: id, group: owner })
    for (const reader of this.#readers) {
      const { name, group, skips } = reader
      const former = source.groups.get(name)
      const replay = source.trail?.replays.groups.get(name)?.replayOf(oldId) ?? 0
      if (replay !== 0 && (former?.refersTo(oldId) || isUnread(source, name, oldId)))
        openReplays(stream, name).keep(id, replay)
      // Earlier levels forget a pending entry within a skip when it fails, so it begins anew there.
      const beginsAnew = this.#level < FENCE_LEVEL && skips !== null && former?.refersTo(oldId)
      if (beginsAnew || isUnread(source, name, oldId)) {
        reader.skips ??= []
        continue
      }
      const previous = skips?.at(-1)
      if (skips === null) group.lastId = id
      else if (previous === undefined || !equalIds(previous.last, after))
        skips.push({ after, last: id })
      else skips[skips.length - 1] = { ...previous, last: id }
      if (former?.pending.seek(oldId) === true)
        takeOverPendingHere(stream, group, former, id, this.#level)
    }
    return id
  }

  /** The entry `entryId` is a retry of `earlier`, so a replay runs only one of them. */
  noteRetry(entryId: StreamId, earlier: StreamId): void {
    this.stream.trail ??= new Trail()
    this.stream.trail.retries.add({ entryId, earlier })
  }

  /** The stream takes the earliest origin of its sources, by which a second join finds nothing to do. */
  finish(): Stream {
    const { stream } = this
    const used = this.#sources.filter(({ entriesAdded }) => entriesAdded !== 0)
    if (used.length === 0) return stream
    const origin = used.map(({ lineage }) => lineage.origin).reduce(earlierId)
    stream.lastId = laterId(stream.lastId, origin)
    // A join takes over no origin from a stream that has never had an entry.
    stream.entriesAdded = Math.max(1, stream.length)
    const skips = new Map<string, IdRange[]>()
    for (const { name, group, skips: own } of this.#readers) {
      if (own === null) group.lastId = stream.lastId
      else if (own.length > 0) skips.set(name, own)
      group.entriesRead = stream.entriesAdded - stream.countAfter(group.lastId)
    }
    // Reads of a plain stream would not look at the skips.
    if (skips.size > 0) deliveryOf(stream)
    const isTimed = used.every(({ lineage }) => lineage.isTimed)
    stream.lineage = { ...NO_LINEAGE, origin, isTimed, skips }
    return stream
  }
}
