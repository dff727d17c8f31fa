// Gives a queue of a backup another number of partitions, or none, so that it can be joined with the live queue
// (docs/internals/decisions/0057-the-live-queue-keeps-its-form.md).
//
// The result depends only on the backup, the count and the level, so another attempt makes the same keys.

import { getOrMake } from '../../base/get-or-make.ts'
import { JOB_KEYS_LEVEL, type Level } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { partitionKeysOf, partitionOfKey, settingsKeyOf } from '../../base/partitions.ts'
import { slotOfKey } from '../../base/slot.ts'
import { Layout } from '../../broker/jobs/layout.ts'
import type { KeyRecord } from '../../machine/keys/key-record.ts'
import type { Value } from '../../machine/keys/value.ts'
import { companionOf } from '../../machine/stream/delivery/companions.ts'
import { deliveryOf } from '../../machine/stream/delivery/due-entries.ts'
import {
  type EntryFields,
  findValue,
  idOf,
  type Notes,
  readNotes,
  withNotes,
  wordAt,
} from '../../machine/stream/delivery/notes.ts'
import { lastingSettingsOf } from '../../machine/stream/jobs/conversion.ts'
import { JOB_FIELDS, jobIdOf, WORKERS } from '../../machine/stream/jobs/format.ts'
import type { JobLocation, JobRecord } from '../../machine/stream/jobs/job-record.ts'
import { locationOf } from '../../machine/stream/jobs/location-text.ts'
import { jobIdOfRequest } from '../../machine/stream/jobs/new-job.ts'
import { reshaping } from '../../machine/stream/jobs/origins.ts'
import { settingsIn } from '../../machine/stream/jobs/partition-list.ts'
import { latin1Of, utf8Of } from '../../machine/stream/jobs/queue-settings.ts'
import { decodeRecord, encodeRecord } from '../../machine/stream/jobs/record.ts'
import { underOtherKey } from '../../machine/stream/jobs/restored-origins.ts'
import { isFinished, type TableRecord } from '../../machine/stream/jobs/table/table-record.ts'
import { backlogPlaceOf } from '../../machine/stream/journal/journals.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { compareIds, formatId, MIN_ID, type StreamId } from '../../machine/stream/stream-id.ts'
import {
  anonymousId,
  backlogNameOf,
  isAnonymous,
  scopedIdOf,
  splitId,
  tenantOf,
} from '../../machine/stream/tenants/names.ts'
import { tenantAt } from '../../machine/stream/tenants/tenant-name.ts'
import { contentFrom, Text } from '../../machine/string/text.ts'
import { entriesOf, MergedStream } from './merged-stream.ts'
import { MovedJournals } from './moved-journals.ts'
import { dropSchedule } from './namesakes.ts'
import { isCellTable, rowsIn } from './past-journals.ts'
import { type PastKey, type QueueForm, type QueuePart, queuePartOf } from './past-keys.ts'
import { hasEntries, isTable, NewTable, newestInAll, type Table } from './past-tables.ts'

/** The companion that has the entry of a job, by the location in its record. */
const SUFFIXES: Partial<Record<JobLocation['location'], string>> = {
  queue: '',
  done: '',
  later: 'later',
  dead: `dead:${WORKERS}`,
}
const SHARES_DELAYS =
  'it shares the stream of its delayed jobs with another queue. Restore it into another cluster'
const TOO_MANY_GROUPS = `its partitions have over ${limits.managedGroupsMax} groups. Restore it into another cluster`
const NO_NOTES: Notes = new Map()

type Source = QueuePart & { readonly record: KeyRecord }
/** Where an entry is after the reshaping. */
type Place = { readonly index: number; readonly entryId: StreamId }

/** Names an entry of the backup by its queue or partition, its companion and its ID. */
function nameOf(stream: string, suffix: string, id: StreamId): string {
  return `${stream} ${suffix} ${formatId(id)}`
}

function textOf(latin1: string): Text {
  return new Text(contentFrom(Buffer.from(latin1, 'latin1'), 0, latin1.length))
}

class Reshaping {
  readonly #to: QueueForm
  readonly #level: Level
  readonly #layout: Layout
  /** The streams of the live queue. */
  readonly #keys: readonly string[]
  /** The entries of jobs with an id, and the linked ones, by `nameOf`. */
  readonly #places = new Map<string, Place>()
  /** The entries that a dead letter, a retry or a journal names. */
  readonly #linked = new Set<string>()
  /** By a retry, the entry whose death has led to it. */
  readonly #retried = new Map<string, StreamId>()
  /** The new streams of the queue, without their companions. */
  #queues: readonly Stream[] = []
  /** The partitions of the records, by their former stream and the id of their job. */
  readonly #indexes = new Map<string, number>()
  readonly #made = new Map<string, PastKey>()
  /** The ids and records of unfinished jobs. Another partition may have had a finished job with the same id. */
  readonly #unfinished = new Set<string>()

  constructor(to: QueueForm, level: Level) {
    this.#level = level
    this.#to = to
    this.#layout = new Layout(utf8Of(to.name), to.count)
    this.#keys = to.count === 0 ? [to.name] : partitionKeysOf(to.name, to.count)
  }

  run(sources: readonly Source[]): PastKey[] | string {
    const all = sources.filter(({ record }) => hasEntries(record.value))
    const streams = all.filter(({ record }) => backlogNameOf(record.key) === null)
    const bySuffix = Map.groupBy(streams, ({ suffix }) => suffix as string)
    const made: PastKey[][] = []
    this.#findLinks(streams)
    // The queue's own streams are merged first, since dead letters name their entries.
    for (const suffix of [...bySuffix.keys()].sort()) {
      const merged = this.#merge(suffix, bySuffix.get(suffix) as Source[])
      if (typeof merged === 'string') return merged
      // They are sent last, since their jobs need the ids and records as soon as they run.
      made.unshift(merged)
    }
    for (const source of sources) if (source.suffix?.startsWith('job:')) this.#moveRecord(source)
    for (const source of sources) if (source.suffix?.startsWith('id:')) this.#moveId(source)
    const tables = this.#moveTables(
      sources.filter(({ record }) => isTable(record.value) && !isCellTable(record)),
    )
    const backlogs = all.flatMap(source => this.#moveBacklog(source))
    const cells = this.#moveJournals(sources)
    return [
      ...this.#settings(sources),
      ...this.#made.values(),
      ...tables,
      ...cells,
      ...[...made.flat(), ...backlogs].map(key => this.#carrying(key)),
    ]
  }

  /** Gives the new streams of the queue their journals and letters. @returns their tables of cells */
  #moveJournals(sources: readonly Source[]): PastKey[] {
    const tables = sources.filter(({ record }) => isCellTable(record))
    const moved = new MovedJournals(this.#queues, oldestMs(tables))
    const byStream = Map.groupBy(sources, ({ stream }) => stream)
    for (const { stream: from, record } of sources.filter(({ suffix }) => suffix === '')) {
      const homes = new Map<number | undefined, number>()
      for (const each of byStream.get(from) ?? []) {
        const tenant = backlogNameOf(each.record.key)?.tenant
        if (tenant !== undefined)
          homes.set(backlogPlaceOf(tenant).tenantHash, this.#indexOf(tenant))
      }
      const table = tables.find(({ stream }) => stream === from)?.record.value as Table | undefined
      moved.take(record.value as Stream, table, ({ stream, entryId, tenantHash }) => {
        if (stream !== 'backlog') return this.#placeOf(from, { location: stream, entryId })
        const index = homes.get(tenantHash)
        return index === undefined ? undefined : { index, entryId }
      })
    }
    return moved.tables.flatMap(({ stream }, index) =>
      stream.length === 0 ? [] : this.#keyOf(index, '@cells', (tables[0] as Source).record, stream),
    )
  }

  #carrying(key: PastKey): PastKey {
    const { parent, record, backlog } = key
    const all = parent === null ? null : this.#queues[this.#keys.indexOf(parent)]?.queue?.journals
    if (parent === null || !all) return key
    const stream = (['later', 'dead'] as const).find(
      each => companionOf(parent, SUFFIXES[each] as string) === record.key,
    )
    const place = backlog ? backlogPlaceOf(backlog.tenant) : stream && { stream, entryId: MIN_ID }
    return { ...key, journals: place && rowsIn(all, place, record.value as Stream) }
  }

  /** All jobs of a tenant go to one partition, so its backlog stays as it is. */
  #moveBacklog({ suffix, record }: Source): PastKey[] {
    const tenant = backlogNameOf(record.key)?.tenant
    if (tenant === undefined) return []
    const backlog = record.value as Stream
    const value = this.#level < JOB_KEYS_LEVEL ? backlog : underOtherKey(backlog, record.key)
    const key = this.#keyOf(this.#indexOf(tenant), suffix as string, record, value)
    return [{ ...key, backlog: { queue: key.parent as string, tenant, hasQueue: true } }]
  }

  #keyOf(index: number, suffix: string, like: KeyRecord, value: Value): PastKey {
    const { database, name, count } = this.#to
    const stream = this.#keys[index] as string
    const key = suffix === '' ? stream : (companionOf(stream, suffix) as string)
    return {
      database,
      record: { ...like, key, value, slot: slotOfKey(stream) },
      parent: suffix === '' ? null : stream,
      queue: count === 0 ? null : { name, count, isWhole: true, isDeleting: false },
    }
  }

  /** Finds the entries that dead letters, retries and journals name by their IDs. */
  #findLinks(sources: readonly Source[]): void {
    for (const { stream: from, suffix, record } of sources) {
      const stream = record.value as Stream
      for (const { entryId, earlier } of stream.trail?.retries.after(MIN_ID) ?? []) {
        this.#retried.set(nameOf(from, '', entryId), earlier)
        this.#linked.add(nameOf(from, '', earlier))
      }
      const journals = stream.queue?.journals
      for (const row of journals?.all() ?? []) {
        const place = journals?.whereIs(row)
        if (place && place.stream !== 'backlog')
          this.#linked.add(nameOf(from, SUFFIXES[place.stream] as string, place.entryId))
      }
      if (!suffix?.startsWith('dead')) continue
      for (const [, letter] of entriesOf([stream])) {
        const diedAs = idOf(readNotes(letter)?.notes ?? NO_NOTES, '@id')
        if (diedAs !== null) this.#linked.add(nameOf(from, '', diedAs))
      }
    }
  }

  #merge(suffix: string, sources: readonly Source[]): PastKey[] | string {
    const streams = sources.map(({ record }) => record.value as Stream)
    const names = new Set(streams.flatMap(({ groups }) => groups.managed.map(([name]) => name)))
    if (names.size > limits.managedGroupsMax) return TOO_MANY_GROUPS
    const targets = this.#keys.map(
      (key, index) =>
        new MergedStream(
          key,
          streams,
          this.#to.count > 0,
          this.#level,
          tenant => this.#indexOf(tenant) === index,
        ),
    )
    if (suffix === '') this.#queues = targets.map(({ stream }) => stream)
    let turn = 0
    for (const [i, entry] of entriesOf(streams)) {
      const from = (sources[i] as Source).stream
      const oldName = nameOf(from, suffix, entry.id)
      const noted = suffix === '' ? null : readNotes(entry)
      const isOwn = noted?.notes.get('@key') === from
      if (suffix === 'later' && noted !== null && !isOwn) return SHARES_DELAYS
      const own = noted?.own ?? entry
      const word = tenantOf(own) || orderOf(own) || jobIdOf(own) || noted?.notes.get('@name')
      // A dead letter and a retry stay beside the entry that has died.
      const diedAs = isOwn ? idOf(noted.notes, '@id') : (this.#retried.get(oldName) ?? null)
      const earlier = diedAs === null ? undefined : this.#places.get(nameOf(from, '', diedAs))
      const index = earlier?.index ?? (word ? this.#indexOf(word) : turn++ % targets.length)
      const key = this.#keys[index] as string
      const notes = isOwn ? new Map(noted.notes).set('@key', key) : null
      // The last job of a schedule may have another ID now.
      if (notes?.has('@last')) notes.set('@last', '0-0')
      if (diedAs !== null)
        notes?.set('@id', formatId(earlier?.entryId ?? this.#unused(diedAs, index)))
      const target = targets[index] as MergedStream
      const source = streams[i] as Stream
      // The name of a schedule begins with the length of its queue's key.
      const name = source.delivery?.ends.nameOf(entry.id)?.replace(/^\d+/, String(key.length))
      // Earlier releases let two partitions have schedules with one name. The one that was added last stays.
      const namesake = name === undefined ? null : deliveryOf(target.stream).ends.named(name)
      if (namesake !== null) dropSchedule(target.stream, namesake)
      const located = { key: (sources[i] as Source).record.key, stream: source }
      const moved = reshaping(located, entry.id, { own, notes: noted?.notes }, this.#level)
      const fields = notes !== null ? withNotes(moved, notes) : suffix === '' ? moved : entry
      const entryId = target.add(source, entry.id, fields)
      if (name !== undefined) deliveryOf(target.stream).ends.name({ name, id: entryId })
      if (suffix === '' && earlier !== undefined) target.noteRetry(entryId, earlier.entryId)
      if (scopedIdOf(own) !== '' || this.#linked.has(oldName))
        this.#places.set(oldName, { index, entryId })
    }
    const like = (sources[0] as Source).record
    return targets.flatMap((target, index) =>
      suffix !== '' && target.stream.length === 0
        ? []
        : this.#keyOf(index, suffix, like, target.finish()),
    )
  }

  /** What a dead letter names whose entry is gone. Its retry would make a group pass over another job with that ID. */
  #unused(id: StreamId, index: number): StreamId {
    const queue = this.#queues[index]
    return queue?.length && compareIds(queue.firstId(), id) <= 0 ? MIN_ID : id
  }

  /** For a job whose entry is gone. Its former partition tells its order's, if the new count divides the old one. */
  #guessIndex(from: string, id: string): number {
    const tenant = tenantIn(id)
    if (tenant !== '') return this.#indexOf(tenant)
    const former = partitionOfKey(from)
    const { length } = this.#keys
    return former !== null && former.count % length === 0
      ? former.index % length
      : this.#indexOf(id)
  }

  #indexOf(word: string): number {
    return this.#layout.indexOf(Buffer.from(word, 'latin1'))
  }

  /** A record does not tell the order of its job, so it follows its entry. */
  #moveRecord({ stream, suffix, record: like }: Source): void {
    const id = (suffix as string).slice('job:'.length)
    const record = decodeRecord(stream, like.value) as JobRecord
    const { location, entryId } = record
    const place = this.#placeOf(stream, record)
    const index = place?.index ?? this.#guessIndex(stream, id)
    const key = this.#keys[index] as string
    const value = encodeRecord(key, { ...record, entryId: place?.entryId ?? entryId })
    const moved = this.#keyOf(index, suffix as string, like, value)
    if (this.#unfinished.has(moved.record.key)) return
    if (location !== 'done') this.#unfinished.add(moved.record.key)
    this.#indexes.set(`${stream} ${id}`, index)
    this.#made.set(moved.record.key, moved)
  }

  /** The new tables are as old as the oldest one, so they go in front of the live ones, and only once. */
  #moveTables(sources: readonly Source[]): PastKey[] {
    const tables = sources.map(({ record }) => record.value as Table)
    const ms = oldestMs(sources)
    const targets = this.#keys.map(() => new NewTable(ms))
    // Another partition may have had a finished job with the same id, so the unfinished ones come last.
    for (const wantsFinished of [true, false])
      for (const [i, record] of newestInAll(tables)) {
        if (isFinished(record) !== wantsFinished) continue
        const from = (sources[i] as Source).stream
        const job = record.isRequest ? this.#jobOf(record, tables[i] as Table) : record
        const index = this.#placeOf(from, job)?.index ?? this.#guessIndex(from, job.id)
        const [{ entryId }, first] = [this.#moved(from, record), this.#moved(from, record.first)]
        targets[index]?.add({ ...record, entryId, first })
      }
    return targets.flatMap(({ stream }, index) =>
      stream.length === 0 ? [] : this.#keyOf(index, '@jobs', (sources[0] as Source).record, stream),
    )
  }

  /** A request is repeated in the partition of its job. */
  #jobOf(request: TableRecord, { jobIndex, runs }: Table): TableRecord {
    const id = jobIdOfRequest(request.id)
    return jobIndex.find(runs, id) ?? { ...request, id }
  }

  #placeOf(from: string, { location, entryId }: JobLocation): Place | undefined {
    const suffix = SUFFIXES[location]
    if (suffix !== undefined) return this.#places.get(nameOf(from, suffix, entryId))
    return { index: this.#indexOf(tenantAt(location) as string), entryId }
  }

  #moved(from: string, { location, entryId }: JobLocation): JobLocation {
    return { location, entryId: this.#placeOf(from, { location, entryId })?.entryId ?? entryId }
  }

  /** The key of an id has the first location of its job. Clients of 0.3 write no record beside it. */
  #moveId({ stream, suffix, record: like }: Source): void {
    const id = (suffix as string).slice('id:'.length)
    const location = (like.value as Text).view().latin1Slice()
    const prefix = location.startsWith('later:') ? 'later:' : ''
    const place = this.#places.get(
      `${stream} ${prefix.slice(0, -1)} ${location.slice(prefix.length)}`,
    )
    const index =
      this.#indexes.get(`${stream} ${id}`) ?? place?.index ?? this.#guessIndex(stream, id)
    const value = place === undefined ? like.value : textOf(prefix + formatId(place.entryId))
    const moved = this.#keyOf(index, suffix as string, like, value)
    getOrMake(this.#made, moved.record.key, () => moved)
  }

  /** The settings for a partition that must be made again. The live queue keeps those that it has. */
  #settings(sources: readonly Source[]): PastKey[] {
    const { name, count } = this.#to
    const key = settingsKeyOf(name)
    const source = sources.find(({ record }) =>
      record.value.type === 'stream' ? record.key === name : record.key === key,
    )
    if (count === 0 || source === undefined) return []
    const { value } = source.record
    const text =
      value.type === 'stream'
        ? latin1Of(
            JSON.stringify({ ...lastingSettingsOf(value as Stream, this.#level), rate: undefined }),
          )
        : settingsIn(value)
    const made = this.#keyOf(0, '', source.record, textOf(text))
    return [{ ...made, record: { ...made.record, key } }]
  }
}

function oldestMs(tables: readonly Source[]): number {
  return tables.reduce(
    (least, { record }) => Math.min(least, Number((record.value as Table).firstId().ms)),
    Infinity,
  )
}

/** The tenant that the name of a record tells; '': none. */
function tenantIn(id: string): string {
  const first = isAnonymous(id) ? locationOf(id.slice(anonymousId('').length)) : null
  return first === null ? splitId(id).tenant : (tenantAt(first.location) ?? '')
}

function orderOf(fields: EntryFields): string {
  const at = findValue(fields, JOB_FIELDS.order)
  return at < 0 ? '' : wordAt(fields, at)
}

/**
 * @param keys all keys of one queue, in memory
 * @param level of the target
 * @returns its keys in the form `to`, without the list; or why it cannot have that form
 */
export function reshape(keys: readonly PastKey[], to: QueueForm, level: Level): PastKey[] | string {
  const sources = keys.map(key => ({ ...(queuePartOf(key) as QueuePart), record: key.record }))
  sources.sort((a, b) => (a.record.key < b.record.key ? -1 : 1))
  return new Reshaping(to, level).run(sources)
}
