// What the model knows of its queue, and the rules for what one log entry may do to it.

import { NAMESAKES_LEVEL } from '../../../../src/base/level.ts'
import { partitionKeysOf } from '../../../../src/base/partitions.ts'
import { type Census, isUnfinished, type Row } from '../../queue-census.ts'
import { Broken, type Stage } from '../stage.ts'
import { type Feature, pairsOf } from './features.ts'
import type { Job } from './jobs.ts'
import { Settings } from './settings.ts'

export const QUEUE = 'q'
export const PARTITIONS = 2
export const FURTHER_GROUP = 'audit'

/** What the call that is under way says that it does. It gets a job's row from before the change. */
export type Licence = {
  readonly feature?: Feature
  readonly removes?: (row: Row) => boolean
  readonly retries?: (row: Row) => boolean
  /** A deletion or a restore may change anything, and is judged when it is over. */
  readonly isTotal?: boolean
}

export class Book {
  readonly jobs = new Map<string, Job>()
  readonly settings = new Settings()
  /** The jobs that were stored under each id, oldest first. */
  readonly namesakes = new Map<string, Job[]>()
  licence: Licence = {}
  /** When the queue last got an entry. */
  changedAt = 0
  readonly #stage: Stage
  /** The jobs that have had more than `keepFinished` entries behind them. */
  readonly #pushedOut = new Set<Job>()
  readonly #censuses = new Map<string, Census>()

  constructor(stage: Stage) {
    this.#stage = stage
    const keys = [QUEUE, ...partitionKeysOf(QUEUE, PARTITIONS)]
    stage.scenario.cluster.invariants.queues.watch(keys, (key, census) => this.#see(key, census))
  }

  /** In Unix ms. */
  get now(): number {
    const { timeline } = this.#stage
    return timeline.wall(timeline.now)
  }

  /** Whether the cluster has the version that brought the rules on ids, keys, caught errors and keeping. */
  get isUpgraded(): boolean {
    return this.#stage.scenario.cluster.map.level >= NAMESAKES_LEVEL
  }

  get keys(): string[] {
    return this.settings.partitions ? partitionKeysOf(QUEUE, PARTITIONS) : [QUEUE]
  }

  get rows(): Row[] {
    return [...this.#censuses.values()].flatMap(({ rows }) => rows.map(row => this.#asOfNow(row)))
  }

  /** Time alone ends a backoff or a wait, without an entry. */
  #asOfNow(row: Row): Row {
    const isOver = row.place === 'queue' && row.dueAt > 0 && row.dueAt <= this.now
    return isOver ? { ...row, state: 'waiting' } : row
  }

  /** The jobs that are unfinished or dead. */
  get openJobs(): Job[] {
    return [...new Set(this.rows.filter(row => row.state !== 'kept').map(row => this.jobOf(row)))]
  }

  jobOf({ data }: { readonly data: unknown }): Job {
    return this.jobs.get(`${data}`) ?? this.fail('values-arrive', `nobody has added job ${data}`)
  }

  rowsOf(job: Job): Row[] {
    return this.rows.filter(row => row.data === job.data)
  }

  isUnfinished(job: Job): boolean {
    return this.rowsOf(job).some(isUnfinished)
  }

  /** The entry as callers name it. */
  entryOf({ key, entry }: Row): string {
    return key === QUEUE ? entry : `${entry}@${this.keys.indexOf(key)}`
  }

  /** The jobs that the id `name` stands for, oldest first. */
  named(name: string): Job[] {
    return (this.namesakes.get(name) ?? []).filter(job => !job.hasLostId)
  }

  /** The newest job with the id of `job`, if that certainly stands against its retry. */
  successorOf(job: Job): Job | null {
    const all = this.namesakes.get(job.name) ?? [job]
    const since = all.slice(all.indexOf(job))
    const newest = since.at(-1) as Job
    if (newest === job || since.some(each => each.isRemoved || each.mayRepeat)) return null
    const isKnown = this.isUnfinished(newest) || !newest.options.rememberMs
    const isBound = [job, newest].some(({ options }) => options.unique || options.replace)
    return isKnown && isBound ? newest : null
  }

  tell(text: string): void {
    this.#stage.timeline.tell(QUEUE, text)
  }

  count(what: string): void {
    this.#stage.timeline.count(what)
  }

  fail(rule: string, text: string): never {
    for (const row of this.rows)
      this.tell(`  has job ${row.data}: ${row.state} ${row.entry} ${row.isHeld ? 'held' : ''}`)
    throw new Broken(QUEUE, { at: this.#stage.timeline.now, rule, text })
  }

  /** Gives `feature` to the jobs that are unfinished or dead, in all partitions or in one. */
  touchAll(feature: Feature, key?: string): void {
    for (const row of this.rows)
      if (row.state !== 'kept' && row.key === (key ?? row.key))
        this.jobOf(row).features.add(feature)
  }

  /** Gives each unfinished job the settings that apply to it. */
  touchSettings(): void {
    for (const row of this.rows.filter(isUnfinished))
      for (const feature of this.settings.featuresFor(row.tenant, this.now))
        this.jobOf(row).features.add(feature)
  }

  /** A pair counts once for each id, and once for each job without one. */
  countPairs(): void {
    const stored = [...this.jobs.values()].filter(job => job.isStored && !job.isInFlood)
    for (const jobs of Map.groupBy(stored, job => job.name || job.data).values())
      for (const pair of pairsOf(new Set(jobs.flatMap(job => [...job.features])))) this.count(pair)
  }

  #see(key: string, census: Census): void {
    const before = this.#censuses.get(key)?.rows ?? []
    this.#censuses.set(key, census)
    this.changedAt = this.now
    if (this.licence.isTotal) return
    const [was, is] = [before, census.rows].map(rows => Map.groupBy(rows, row => row.data))
    for (const data of new Set([...was.keys(), ...is.keys()]))
      this.#judge(this.jobOf({ data }), was.get(data) ?? [], is.get(data) ?? [])
    this.#judgeTrims(before, census.rows)
  }

  #judge(job: Job, before: readonly Row[], after: readonly Row[]): void {
    const isOpen = (row: Row): boolean => row.state !== 'kept' && row.state !== 'schedule'
    const [was, is] = [before.filter(isOpen), after.filter(isOpen)]
    const [from, to] = [was[0], is[0]]
    job.hasLostEntry ||=
      was.length > 1 && was.some(row => this.licence.removes?.(this.#asOfNow(row)))
    if (is.length > 1 && !job.mayRepeat)
      this.fail('nothing-vanishes', `${job} is in two places: ${is.map(row => row.entry)}`)
    if (from === undefined) {
      if (to !== undefined) this.#appeared(job)
    } else if (to === undefined) this.#left(job, was)
    else if (is.filter(isDead).length > was.filter(isDead).length) {
      if (!job.mayDie) this.fail('nothing-vanishes', `${job} has died, but no attempt has failed`)
    } else if (is.filter(isDead).length < was.filter(isDead).length) this.#revived(job, was)
  }

  #appeared(job: Job): void {
    // The retry of a parent adds its removed children again.
    const mayReturn = job.mayRepeat || (job.parent !== null && (job.done === null || job.isRemoved))
    if (job.isStored && !mayReturn) this.fail('done-is-final', `${job} is back`)
    if (job.isStored && job.parent !== null) job.signal = null
    if (!job.isStored && job.name) this.namesakes.getOrInsert(job.name, []).push(job)
    if (!job.isStored)
      Object.assign(job, {
        addedAt: this.now,
        isForGroup: this.settings.hasGroup,
        isOld: !this.isUpgraded,
      })
    this.settings.hasTenants ||= job.options.tenant !== ''
    job.isStored = true
    job.isRemoved = false
    for (const feature of this.settings.featuresFor(job.options.tenant, this.now))
      job.features.add(feature)
  }

  #left(job: Job, was: readonly Row[]): void {
    // A restored edit is dropped when it becomes due, if a later `replace` has missed it.
    const isReplaced = job.options.replace && job.hasLostEntry && was[0]?.place === 'later'
    // If a removal has taken the retry of a job that was also being replayed, the next seek drops that replay.
    const isDropped = job.mayRepeat && job.hasLostEntry && this.licence.feature === 'seek'
    if (isReplaced || isDropped || was.some(row => this.#isRemoved(job, row))) job.isRemoved = true
    else if (job.done === null || was.every(isDead))
      this.fail('nothing-vanishes', `${job} was ${was[0]?.state}, and no call has asked to end it`)
  }

  #isRemoved(job: Job, row: Row): boolean {
    const { removes, feature } = this.licence
    if (!removes?.(this.#asOfNow(row)))
      return job.ancestors.some(each => each.isRemoved || each.hasLostEntry)
    if (feature) job.features.add(feature)
    job.hasLostEntry = true
    return true
  }

  #revived(job: Job, was: readonly Row[]): void {
    const { retries, feature } = this.licence
    if (job.mayRepeat && was.some(row => this.#isRemoved(job, row))) return
    if (job.parent === null && !was.some(row => retries?.(row)))
      this.fail('done-is-final', `${job} was dead, and no call has retried it`)
    if (feature) job.features.add(feature)
    const newer = this.isUpgraded && !job.mayRepeat && this.successorOf(job)
    if (!newer) return
    const rule = [job, newer].some(each => each.options.replace) ? 'replace-holds' : 'unique-holds'
    this.fail(rule, `${job} was retried, although ${newer} has taken its id`)
  }

  #judgeTrims(before: readonly Row[], after: readonly Row[]): void {
    const left = new Set(after.filter(row => row.place === 'queue').map(row => row.entry))
    for (const row of before) {
      if (row.place !== 'queue' || left.has(row.entry)) continue
      const job = this.jobOf(row)
      const promise = this.settings.promiseToKeep(this.#pushedOut.has(job) ? Infinity : left.size)
      if (promise !== null && !job.isRemoved && !this.#isRemoved(job, row))
        this.fail('no-more-than-it-says', `${job} was deleted in spite of ${promise}`)
    }
    const { keepFinished } = this.settings
    for (const row of after.filter(each => each.place === 'queue').slice(0, -keepFinished))
      this.#pushedOut.add(this.jobOf(row))
  }
}

const isDead = (row: Row): boolean => row.state === 'dead'
