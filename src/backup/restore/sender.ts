// Sends the keys of a restore into its load, while clients may make queues of any form under their names.
//
// A partitioned queue claims its name by its list before any partition is sent, so no partition ends up beside another
// queue. A queue whose name has another form, at the check or by the time its keys arrive, is reshaped at the end.

import { Writer } from '../../base/bytes.ts'
import {
  LIVE_RESTORE_LEVEL,
  OWN_KEYS_LEVEL,
  SHARED_QUEUES_LEVEL,
  TENANTS_LEVEL,
} from '../../base/level.ts'
import { partitionKeysOf } from '../../base/partitions.ts'
import type { Load, Mark } from '../../load/load.ts'
import { backlogGaps } from '../../load/target.ts'
import { PART_BYTES } from '../../machine/encoding/part.ts'
import type { Value } from '../../machine/keys/value.ts'
import type { IfExists } from '../../machine/load/frames.ts'
import { forgetRepeats } from '../../machine/stream/delivery/seeking.ts'
import { settingsIn } from '../../machine/stream/jobs/partition-list.ts'
import { latin1Of, storedSettingsIn, utf8Of } from '../../machine/stream/jobs/queue-settings.ts'
import { underOtherKey } from '../../machine/stream/jobs/restored-origins.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { gapsFor } from '../../machine/stream/tenants/joining.ts'
import { AddedAgain } from './added-again.ts'
import {
  addOmission,
  bytesIn,
  type Forecast,
  type Unit,
  unitFormOf,
  wholeBytesOf,
} from './forecast.ts'
import { withoutNamesakes } from './namesakes.ts'
import type { PastCluster } from './past-cluster.ts'
import { withJournals } from './past-journals.ts'
import {
  detached,
  idOfForm,
  isHead,
  isList,
  type KeyFilter,
  pastKeys,
  type QueueForm,
  queueIdOf,
  queuePartOf,
} from './past-keys.ts'
import { hasEntries } from './past-tables.ts'
import type { Conflict, Placed, Target } from './placed.ts'
import { hasOtherForm, ifExistsOf, placed } from './placement.ts'
import { type Collection, commandsOf, isCollection } from './rebuild.ts'
import { CHANGED, type ForeignQueue, type Reshaper } from './reshaper.ts'
import type { SeenKeys } from './rounds.ts'
import type { Selection } from './selection.ts'
import { SentStreams } from './sent-streams.ts'

/** Shards note how many keys of the restore have passed, under this name. */
const SOURCE = 'restore'
/**
 * Queues up to this size together are held, and sent right after their lists. Clients use a queue as soon as it has its
 * list, and their new jobs would overtake old ones that come much later.
 */
const HELD_BYTES_MAX = 64 * 1024 * 1024
/** A queue whose form changes more often than this during one restore is left out. */
const RESHAPINGS_MAX = 3

export type SendTerms = {
  /** Null: the target is empty, and has no clients. */
  readonly conflict: Conflict | null
  readonly seen: SeenKeys | null
  readonly withScripts: boolean
  /** Whether a value is sent as commands (rebuild.ts). */
  readonly isRebuilt: (value: Value) => value is Collection
  readonly onBytes: (sent: number) => void
}

/** What has turned out otherwise than the check has foreseen. */
export type Changes = Pick<Forecast, 'omissions' | 'warnings'> & {
  hasNewForms: boolean
  /** Lists, settings and blank partitions that were not needed, since clients had just made them. Also backlogs. */
  needless: number
}

export class Sender {
  readonly #load: Load
  readonly #target: Target
  readonly #selection: Selection
  readonly #terms: SendTerms
  readonly #part = new Writer(2 * PART_BYTES)
  readonly #sent: SentStreams
  readonly #changes: Changes = {
    omissions: new Map(),
    warnings: [],
    hasNewForms: false,
    needless: 0,
  }
  /** The queues that wait to be reshaped, by `idOfForm`. */
  readonly #foreign = new Map<string, ForeignQueue>()
  #addedAgain: AddedAgain | null = null
  #bytes = 0
  #offset = 0
  /** The key that was sent last is a backlog. */
  #isAtBacklogs = false

  constructor(load: Load, target: Target, selection: Selection, terms: SendTerms) {
    this.#load = load
    this.#target = target
    this.#selection = selection
    this.#terms = terms
    this.#sent = new SentStreams(target)
  }

  async sendAll(past: PastCluster, filter: KeyFilter, reshaper: Reshaper): Promise<Changes> {
    const { units } = this.#selection
    this.#addedAgain = new AddedAgain(this.#target, filter.time, () => this.#load.flush())
    for (const { id, form, reshapedBytes: bytes } of units)
      if (bytes > 0) this.#foreign.set(id, { form, bytes })
    const lost = units.filter(
      ({ heads }) =>
        this.#terms.conflict !== null && heads.some(key => isList(key) && key.fate === 'restored'),
    )
    let room = HELD_BYTES_MAX
    const small = lost.filter(unit => {
      const fits = bytesIn(unit) <= room
      if (fits) room -= bytesIn(unit)
      return fits
    })
    const held = new Map(small.map(({ id }) => [id, [] as Placed[]]))
    await this.#claim(
      lost.filter(({ id }) => !held.has(id)),
      held,
    )
    await this.#sendShards(past, filter, new Set(lost.map(({ id }) => id)), held)
    // The ids and records arrive before any client can use their queue.
    await this.#load.flush()
    await this.#claim(small, held)
    await this.#sendForeign(reshaper)
    for (const warning of this.#addedAgain.warnings()) this.#changes.warnings.push(warning)
    return this.#changes
  }

  async #keptCount(): Promise<number> {
    await this.#load.flush()
    return (await this.#load.status()).reduce((sum, { kept }) => sum + kept, 0)
  }

  /** Sends the lists and settings of `queues`, and then the held streams of those that have got their names. */
  async #claim(queues: readonly Unit[], held: Map<string, Placed[]>): Promise<void> {
    if (queues.length === 0) return
    const keptBefore = await this.#keptCount()
    const live = this.#target.queues
    for (const { form, heads } of queues) {
      const { count, obstacle } = await live.refresh(form.database, form.name)
      if (obstacle !== null || (count !== null && count !== form.count)) continue
      // The settings come first, since clients make missing partitions from them.
      for (const key of heads.toSorted((a, b) => Number(isList(a)) - Number(isList(b))))
        await this.#send(key)
      live.noteClaim(form.database, form.name)
    }
    await this.#load.flush()
    for (const unit of queues) {
      const { count, settings } = await live.refresh(unit.form.database, unit.form.name)
      if (count !== unit.form.count) this.#noteNewForm(unit.form, bytesIn(unit))
      else {
        this.#makePartitions(unit, settings)
        for (const key of held.get(unit.id) ?? []) await this.#send(key)
      }
      held.delete(unit.id)
    }
    this.#changes.needless += (await this.#keptCount()) - keptBefore
  }

  /** Gives the partitions what clients have configured since the loss. The join then only fills the gaps. */
  #makePartitions({ form: { database, name, count }, heads }: Unit, settings: string): void {
    const own = settingsIn(heads.find(key => !isList(key))?.record.value ?? null)
    if (settings === own || this.#target.level < SHARED_QUEUES_LEVEL) return
    const json = latin1Of(JSON.stringify(storedSettingsIn(utf8Of(settings))))
    for (const key of partitionKeysOf(name, count)) {
      const words = ['XJOB', 'DEFINE', key, json, 'NX'].map(word => Buffer.from(word, 'latin1'))
      this.#load.write([{ database, words }])
    }
  }

  #noteNewForm(form: QueueForm, bytes: number): void {
    if (this.#foreign.has(idOfForm(form))) return
    this.#foreign.set(idOfForm(form), { form, bytes })
    this.#changes.hasNewForms = true
  }

  /** @param lost the queues that claim their names @param held gets the streams of those that have not done so yet */
  async #sendShards(
    past: PastCluster,
    filter: KeyFilter,
    lost: ReadonlySet<string>,
    held: ReadonlyMap<string, Placed[]>,
  ): Promise<void> {
    const { conflict, withScripts, seen } = this.#terms
    const scripts = new Set<string>()
    const lists: Placed[] = []
    await past.each(async ({ machine, ranges, scope }) => {
      for (const { sha, text } of withScripts ? machine.scripts.loaded : []) {
        if (!scripts.has(sha)) this.#load.script(text)
        scripts.add(sha)
        await this.#load.drain()
      }
      const keys = pastKeys(machine, ranges, filter, scope)
      for await (const key of placed(keys, this.#target, conflict)) {
        const id = queueIdOf(key)
        if (this.#selection.wasDeleted(id)) continue
        // Each attempt counts the same keys, whatever becomes of them.
        if (!isList(key)) this.#offset += 1
        if (seen?.isNew(key) === false || !this.#isWanted(key)) continue
        if (isHead(key) && lost.has(id)) continue
        const isStream = hasEntries(key.record.value)
        if (isList(key)) lists.push(key)
        else if (isStream && held.has(id)) held.get(id)?.push(detached(key))
        // An earlier attempt may have held a partition while its shard passed the mark. A join can be repeated.
        else
          await this.#send(
            key,
            isStream && id !== '' && conflict !== null ? undefined : this.#mark(),
          )
      }
    })
    if (lists.length > 0) await this.#load.flush()
    for (const key of lists) {
      this.#offset += 1
      await this.#send(key, this.#mark())
    }
  }

  #mark(): Mark {
    return { source: SOURCE, replid: SOURCE, offset: this.#offset, database: 0 }
  }

  /** Notes what has changed for `key` since the check. */
  #isWanted(key: Placed): boolean {
    const { fate, omission, record } = key
    const form = fate === 'reshaped' || this.#selection.omitsAny ? unitFormOf(key) : null
    if (form !== null && this.#selection.omits(idOfForm(form))) return false
    if (omission !== undefined) addOmission(this.#changes, omission)
    if (fate === 'reshaped') this.#noteNewForm(form as QueueForm, wholeBytesOf(record.value, 1))
    return fate !== 'kept' && fate !== 'omitted' && fate !== 'reshaped'
  }

  async #sendForeign(reshaper: Reshaper): Promise<void> {
    for (let round = 0; ; round += 1) {
      await this.#checkArrivals()
      const queues = [...this.#foreign.values()]
      this.#foreign.clear()
      if (queues.length === 0) return
      if (round === RESHAPINGS_MAX) {
        for (const { form } of queues) this.#omit(form, CHANGED)
        return
      }
      for await (const queue of reshaper.each(queues)) {
        if ('why' in queue) {
          this.#omit(queue.from, queue.why)
          continue
        }
        for await (const key of queue.keys) {
          if (key.omission !== undefined) addOmission(this.#changes, key.omission)
          else if (key.fate !== 'kept') {
            await this.#send(key, undefined, queue.from)
            if (key.parent === null) this.#changes.warnings.push(queue.warning)
          }
        }
      }
    }
  }

  /** A shard leaves out a stream that no longer fits under its name, and only counts that. */
  async #checkArrivals(): Promise<void> {
    const load = this.#load
    if (this.#terms.conflict === null) return
    const kept = (await this.#keptCount()) > 0
    const mayMiss = kept || load.isResumed || this.#target.level < LIVE_RESTORE_LEVEL
    for (const { database, name, from, to, bytes } of await this.#sent.takeMissing(mayMiss)) {
      const live = to && (await this.#target.queues.refresh(database, to.name))
      if (from && to && live && hasOtherForm(live, to.count)) this.#noteNewForm(from, bytes)
      else if (bytes > 0) this.#omit({ database, name }, CHANGED)
    }
  }

  #omit({ database, name }: Omit<QueueForm, 'count'>, why: string): void {
    addOmission(this.#changes, { database, name, why })
  }

  /** @param from the queue of the backup, if `whole` is of its new form */
  async #send(whole: Placed, mark?: Mark, from?: QueueForm): Promise<void> {
    const load = this.#load
    const { conflict } = this.#terms
    const liveStays = from !== undefined || conflict === 'keep' || conflict === 'merge'
    const hides = liveStays && (await this.#addedAgain?.hidesNewJob(whole)) === true
    if (hides || !(await this.#isMissed(whole))) {
      this.#changes.needless += 1
      return
    }
    const mayHaveNamesakes = liveStays && whole.queue?.isWhole === true && whole.parent !== null
    const own = (liveStays && (await this.#addedAgain?.without(whole))) || whole
    const key = mayHaveNamesakes ? await withoutNamesakes(own, this.#target) : own
    const to = queuePartOf(key)?.form
    if (conflict !== null) this.#sent.note(key, from ?? to, to)
    const end = this.#bytes + key.name.length + wholeBytesOf(key.record.value, 1)
    // Only the shard of the new name can tell: the others pass the mark without the key.
    if (mark === undefined || !load.hasPassed(Buffer.from(key.name, 'latin1'), mark))
      for (const bytes of this.#add(key, from === undefined ? this.#ifExists(key) : 'join', mark)) {
        this.#bytes = Math.min(end, this.#bytes + bytes)
        if (!load.isFull) continue
        this.#terms.onBytes(this.#bytes)
        await load.drain()
      }
    this.#bytes = end
  }

  /** False: it is a backlog whose jobs have all moved on. Only its queue can tell, once that has arrived. */
  async #isMissed({ database, name, backlog, record }: Placed): Promise<boolean> {
    const target = this.#target
    const mayHaveSentQueue = !this.#isAtBacklogs
    this.#isAtBacklogs = backlog !== undefined
    if (!this.#isAtBacklogs || this.#terms.conflict === null || target.level < TENANTS_LEVEL)
      return true
    if (mayHaveSentQueue) await this.#load.flush()
    const gaps = await backlogGaps(await target.database(database), target, database, name)
    const undoesTrim = this.#terms.conflict === 'merge'
    return gaps === null || gapsFor(gaps, record.value as Stream, undoesTrim).length > 0
  }

  #ifExists(key: Placed): IfExists {
    const { conflict } = this.#terms
    if (conflict !== null) return ifExistsOf(key, this.#target, conflict)
    // An earlier attempt may have sent a part of it as commands.
    return this.#load.isResumed && isCollection(key.record.value) ? 'replace' : 'fail'
  }

  /** Yields the bytes of each part, after which the load may be full. */
  *#add(key: Placed, ifExists: IfExists, mark: Mark | undefined): Generator<number> {
    const load = this.#load
    const { expiry } = key.record
    // The copy of a queue brings all journals itself.
    const own = withJournals(key.record.value, key.fate === 'renamed' ? undefined : key.journals)
    const isRenamed = key.fate === 'renamed' && own instanceof Stream && own.jobIndex === null
    const value = isRenamed ? underOtherKey(own, key.record.key) : own
    const name = Buffer.from(key.name, 'latin1')
    if (this.#terms.isRebuilt(value)) {
      for (const words of commandsOf(name, value, expiry)) {
        load.write([{ database: key.database, words }])
        yield words.reduce((sum, word) => sum + word.length, 0)
      }
      load.write([], mark)
      return
    }
    // A renamed stream must not send dead letters where the live one does.
    const isCopy = key.fate === 'renamed' && value.type === 'stream'
    const kind = isCopy ? 'stream' : (`stored ${value.type}` as const)
    load.beginKey(key.database, name, kind, expiry, ifExists)
    const part = this.#part
    const { level } = this.#target
    if (value instanceof Stream && level < SHARED_QUEUES_LEVEL) forgetRepeats(value)
    if (value instanceof Stream && level < OWN_KEYS_LEVEL) value.delivery?.ends.forgetMarks()
    const cut = value instanceof Stream ? value.cut(level) : value.cut()
    cut.inline?.()
    // The shard may search the whole queue for the jobs that must make way (taking-back.ts).
    const endsPut = key.backlog !== undefined && (ifExists === 'join' || ifExists === 'merge')
    for (let isLast = false; !isLast;) {
      part.clear()
      isLast = cut.write(part, PART_BYTES)
      load.part(part.view(0, part.length))
      if (isLast) load.endKey(mark, endsPut)
      yield part.length
    }
  }
}
