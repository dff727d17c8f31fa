// Makes one call at a time, at a moment when nothing else changes the queue, so that its outcome can be known exactly.

import { limits } from '../../../../src/base/limits.ts'
import { isError } from '../../../../src/machine/command.ts'
import { WORKERS } from '../../../../src/machine/stream/jobs/format.ts'
import { callJobs } from '../../job-callers.ts'
import { isUnfinished, laneOf, type Row } from '../../queue-census.ts'
import type { Stage } from '../stage.ts'
import { Book, FURTHER_GROUP, type Licence, QUEUE } from './book.ts'
import { Dice, type Job } from './jobs.ts'
import { Puppet } from './puppet.ts'

/** The queue is at rest when it has had no entry for this time. */
const REST_MS = 8
/** No call begins so close to a deadline. */
const MARGIN_MS = 40
/** A free job starts within this time, also after a failover. */
const START_MS = 5_000

export class Desk {
  readonly stage: Stage
  readonly book: Book
  readonly dice: Dice
  readonly worker: Puppet
  readonly further: Puppet

  constructor(stage: Stage) {
    const keys = new Map<string, Job>()
    this.stage = stage
    this.book = new Book(stage)
    this.dice = new Dice(stage.prng.fork('dice'))
    this.worker = new Puppet(stage, this.book, this.dice, WORKERS, keys)
    this.further = new Puppet(stage, this.book, this.dice, FURTHER_GROUP, keys)
  }

  get puppets(): Puppet[] {
    return [this.worker, this.further]
  }

  /** @returns the outcome, which may be an error */
  attempt(method: string, request: object, licence: Licence = this.book.licence) {
    const { book, stage } = this
    const [outcomes, usual] = [[], book.licence]
    book.licence = licence
    book.tell(`${method} ${show(request)}`)
    const whole = { queue: QUEUE, ...request }
    callJobs(stage.scenario.cluster, stage.caller.anyNode(), method, whole, outcome =>
      outcomes.push(outcome),
    )
    stage.scenario.until(`${method} is answered`, () => outcomes.length > 0)
    book.licence = usual
    book.tell(`  -> ${show(outcomes[0])}`)
    return outcomes[0]
  }

  call(method: string, request: object, licence?: Licence) {
    const outcome = this.attempt(method, request, licence)
    const error = [outcome].flat().find(isError)
    return error ? this.book.fail('calls-succeed', `${method} has failed: ${error.text}`) : outcome
  }

  avoidDeadlines(): void {
    const { book, worker } = this
    const isNear = (at: number): boolean => Math.abs(at - book.now) < MARGIN_MS
    const times = (): number[] => [
      ...book.rows.map(row => row.dueAt),
      ...book.settings.deadlines,
      ...worker.deadlines,
    ]
    while (times().some(isNear)) this.pass(MARGIN_MS)
  }

  /** Runs `act` while the handlers stand still, and no deadline is near. */
  alone(act: () => void): void {
    this.avoidDeadlines()
    for (const puppet of this.puppets) puppet.freeze()
    act()
    this.book.touchSettings()
    for (const puppet of this.puppets) puppet.thaw()
  }

  pass(ms: number): void {
    this.stage.scenario.pass(ms)
    this.rest()
  }

  /** Waits until the queue is at rest, and every free job has started. */
  rest(): void {
    const { book, stage } = this
    const isBusy = (): boolean =>
      book.now - book.changedAt < REST_MS || this.puppets.some(puppet => puppet.isBusy)
    const deadline = book.now + START_MS
    for (let ms = REST_MS; ; ms = Math.min(ms + 1, 200)) {
      stage.scenario.pass(ms)
      const free = this.#freeRow()
      if (free === undefined && !isBusy()) return
      if (book.now < deadline) continue
      if (free === undefined) book.fail('calls-succeed', 'the queue does not come to rest')
      book.fail(
        'free-job-starts',
        `job ${free.data} does not start, although its key and tenant are free`,
      )
    }
  }

  #freeRow(): Row | undefined {
    const { book, worker } = this
    if (!worker.isOn || book.licence.isTotal) return undefined
    const rows = book.rows.filter(isUnfinished)
    // The fastest group decides how much of a flood enters the queue, so a slower one may reach its limit.
    const passed = rows.filter(row => row.isHeld).length
    if (book.settings.hasGroup && passed >= limits.heldEntriesMax) return undefined
    const attempts = [...worker.attempts.values()].map(({ job }) => job)
    const tenants = attempts.map(job => job.options.tenant)
    const isBlocked = (row: Row, i: number): boolean => {
      const lane = laneOf(row)
      const isBefore = (other: Row, k: number): boolean =>
        other.place !== 'later' && laneOf(other) === lane && (k < i || other.state !== 'waiting')
      if (lane && (rows.some(isBefore) || attempts.some(job => job.lane === lane))) return true
      // Before the upgrade, no job overtakes those that fill the window of its tenant.
      const fillsWindow = (other: Row): boolean =>
        other.place === 'queue' &&
        other.tenant === row.tenant &&
        (other.isHeld || other.state === 'delayed')
      if (row.place === 'backlog' && !book.isUpgraded && rows.some(fillsWindow)) return true
      return book.settings.obstacle(row.tenant, tenants, book.now - MARGIN_MS) !== null
    }
    return rows.find((row, i) => row.state === 'waiting' && !isBlocked(row, i))
  }
}

function show(value: unknown): string {
  return JSON.stringify(value, function (name, each) {
    const raw = this[name]
    if (raw instanceof Uint8Array) return `${raw}` || undefined
    const isEmpty = each === '' || (Array.isArray(each) && each.length === 0)
    return name !== '' && (isEmpty || name.endsWith('At')) ? undefined : each
  })
}
