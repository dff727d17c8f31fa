// The calls on jobs, each with what it may change and what it must answer.

import { limits } from '../../../../src/base/limits.ts'
import { isError } from '../../../../src/machine/command.ts'
import { isUnfinished, type Row } from '../../queue-census.ts'
import type { Book } from './book.ts'
import type { Desk } from './desk.ts'
import { IDS, type Job, type Options, SHORT_MS, SIGNAL, TENANTS } from './jobs.ts'

const FLOOD_MAX = 100
const SCHEDULE = { name: 'tick', rule: '100' }
/** The model does not know to the millisecond when a period ends. */
const SLACK_MS = 60

const wireOf = ({ data, options }: Job) => ({ ...options, data: Buffer.from(data) })
const byId = ({ options }: Job) => ({
  by: 'id',
  name: options.id,
  tenant: options.tenant || undefined,
})
const isOpen = (row: Row): boolean => row.state !== 'kept' && row.state !== 'schedule'
const isDead = (row: Row): boolean => row.state === 'dead'

function send({ book, dice }: Desk, jobs: readonly Job[], more: object = {}): object {
  const isString = dice.draws('strings', [0, 0, 0, 0.5])
  for (const job of jobs) book.jobs.set(job.data, Object.assign(job, { isString }))
  const { rememberMs } = (jobs[0] as Job).options
  return {
    ...{ jobs: jobs.map(job => ({ ...wireOf(job), ...more })), rememberMs },
    useTable: !isString,
    isBatch: dice.prng.chance(0.3),
    partitions: book.settings.partitions || undefined,
  }
}

function drawOptions({ book, dice }: Desk, hasId?: boolean): Options {
  return dice.options(book.settings.mayHavePartitions, hasId)
}

/** Whether the queue must still remember the id of `job`, counted from `since`. */
function isRemembered(book: Book, job: Job, since: number): boolean {
  return !job.isRemoved && (!job.options.rememberMs || book.now < since + SHORT_MS - SLACK_MS)
}

export function add(desk: Desk, job = desk.dice.job(drawOptions(desk))): void {
  const { book } = desk
  const { unique, replace } = job.options
  const named = book.named(job.name)
  const holder = named.at(-1)
  const isExact = named.every(each => !each.mayRepeat)
  const unfinished = named.filter(each => book.isUnfinished(each))
  const isDelayed = holder !== undefined && book.rowsOf(holder).some(row => row.place === 'later')
  const removes = (row: Row): boolean =>
    replace === true && row.place === 'later' && book.jobOf(row).name === job.name
  // The retry of a dead job may have taken an id that a removal had freed.
  const isBack = book.namesakes.get(job.name)?.some(each => each.hasLostId && each.mayDie)
  const [{ duplicate, replaced }] = desk.call('add', send(desk, [job]), { removes })
  const wrong = (rule: string, text: string): never => book.fail(rule, `the add of ${job} ${text}`)
  if (duplicate === job.isStored) wrong('nothing-vanishes', 'has not done what it says')
  if (duplicate && (replace || (holder === undefined && !isBack)))
    wrong('id-names-jobs', 'is a duplicate')
  if (replace && isExact && replaced !== isDelayed)
    wrong('replace-holds', `says replaced: ${replaced}`)
  if (unique && !replace && isExact) {
    const must = holder !== undefined && unfinished.includes(holder)
    if (duplicate ? unfinished.length === 0 : must)
      wrong('unique-holds', `says duplicate: ${duplicate}`)
  }
  if (!unique && !replace && !duplicate && holder !== undefined && isExact) {
    const { options, addedAt } = holder
    const isTaken =
      options.unique || options.replace
        ? unfinished.includes(holder)
        : isRemembered(book, holder, addedAt)
    if (isTaken) wrong('id-names-jobs', `is no duplicate of ${holder}`)
  }
  if (duplicate) book.count('duplicates')
  else if (!replace) for (const each of named) each.hasLostId = true
  if (replaced && holder !== undefined) {
    book.count('jobs replaced')
    if (book.isUpgraded) job.signal = holder.signal
    for (const value of holder.signals) job.signals.add(value)
    getById(desk, job.name)
  }
}

/** Lets a schedule add one job. */
export function schedule(desk: Desk): void {
  const { dice, stage } = desk
  const job = dice.job({ ...drawOptions(desk, false), delayMs: undefined })
  job.features.add('schedule')
  desk.call('add', { ...send(desk, [job], { every: SCHEDULE }), isBatch: false })
  stage.scenario.until('the schedule adds a job', () => job.isStored)
  desk.call('remove', { by: 'schedule', name: SCHEDULE.name })
}

/** Adds more jobs behind one of a tenant than a group may hold back, once in a seed in which that limit is low. */
export function flood(desk: Desk): void {
  const { book, dice } = desk
  const heads = book.rows.filter(
    row => row.tenant && row.order && row.place === 'queue' && isUnfinished(row),
  )
  if (
    limits.heldEntriesMax > FLOOD_MAX ||
    book.jobs.size > limits.heldEntriesMax ||
    heads.length === 0
  )
    return
  const { tenant, order } = dice.prng.pick(heads)
  const jobs = Array.from({ length: limits.heldEntriesMax + 2 }, () =>
    dice.job({ id: '', tenant, order }, null, []),
  )
  for (const job of jobs) Object.assign(job, { rejections: 0, isInFlood: true })
  desk.call('add', send(desk, jobs))
  book.count('floods')
}

/** The job of `row` as a call names it, and the jobs that this name stands for. */
export function targetAt(book: Book, row: Row, isById = false) {
  const job = book.jobOf(row)
  const selector = isById ? byId(job) : { by: 'entry', name: book.entryOf(row) }
  return { row, job, selector, isById, jobs: isById ? book.named(job.name) : [job] }
}

/** Mostly a job that is unfinished or dead, by its id if that names it, or else by its entry. */
function drawTarget({ book, dice }: Desk, likes: (row: Row) => boolean) {
  const open = book.rows.filter(isOpen)
  const liked = open.filter(likes)
  const rows = liked.length > 0 && dice.prng.chance(0.8) ? liked : open
  if (rows.length === 0) return null
  const row = dice.prng.pick(rows)
  const job = book.jobOf(row)
  return targetAt(book, row, job.name !== '' && !job.hasLostId && dice.prng.chance(0.7))
}

export function get(desk: Desk): void {
  const { book, dice } = desk
  const names = [...book.namesakes.keys()]
  if (names.length === 0 || dice.prng.chance(0.3)) getByEntry(desk)
  else {
    const name = dice.prng.pick(names)
    book.named(name).at(-1)?.features.add('get')
    getById(desk, name)
  }
}

export function getById(desk: Desk, name: string): void {
  const { book } = desk
  const named = book.named(name)
  const holder = named.at(-1)
  if (holder === undefined) return
  const rows = book.rowsOf(holder)
  const found = desk.call('get', byId(holder))
  if (named.some(job => job.mayRepeat || job.isRemoved)) return
  const wrong = (rule: string, text: string): never => book.fail(rule, `get of ${holder} ${text}`)
  const open = rows.find(isOpen)
  const others = named.filter(job => job !== holder && book.isUnfinished(job))
  if (others.some(job => job.data === `${found?.data}`)) return
  if (open !== undefined) {
    if (`${found?.data}` !== holder.data || isDead(open) !== (found.state === 'dead'))
      wrong('id-names-jobs', `says ${found?.state} with the data ${found?.data}`)
    if (holder.signal !== null && !found.cells.some(({ value }) => `${value}` === holder.signal))
      wrong('signal-arrives', `does not show the signal ${holder.signal}`)
  } else if (holder.done !== null && isRemembered(book, holder, holder.done.at)) {
    if (found?.state !== 'done') wrong('id-names-jobs', `says ${found?.state}, and not done`)
    if (`${found.result}` !== (holder.options.keepResult ? holder.done.result : ''))
      wrong('values-arrive', `has the result '${found.result}'`)
    if (rows.length > 0 && !holder.mayDie && `${found.data}` !== holder.data)
      wrong('values-arrive', 'lacks the data that the queue has kept')
    book.count('done jobs found')
  }
}

function getByEntry(desk: Desk): void {
  const { book } = desk
  const { row, job } = drawTarget(desk, row => row.id === '') ?? {}
  if (row === undefined || job === undefined) return
  const found = desk.call('get', { by: 'entry', name: book.entryOf(row) })
  job.features.add('get')
  if (`${found?.data}` !== job.data) book.fail('nothing-vanishes', `get does not find ${job}`)
}

export function signal(
  desk: Desk,
  target = drawTarget(
    desk,
    row => row.place === 'later' || desk.book.jobOf(row).plan.includes('signal'),
  ),
): void {
  if (target === null) return
  const { book } = desk
  const jobs = target.jobs.filter(job => book.rowsOf(job).some(isOpen))
  const value = `${Math.round(book.now) % 1e6}`
  const request = { ...target.selector, signal: SIGNAL, value: Buffer.from(value) }
  // An earlier job that a later plain add has displaced still has the id, so the signal may reach it too.
  const reached = target.isById ? book.namesakes.get(target.job.name) : jobs
  for (const job of reached) job.signals.add(value)
  const isSure = jobs.length === 1 && target.jobs.at(-1) === jobs[0] && !jobs[0].mayRepeat
  const outcome = isSure ? desk.call('signal', request) : desk.attempt('signal', request)
  if (!isSure) return
  const [job] = jobs
  if (outcome !== 'accepted' && job.signals.size === 1)
    book.fail('signal-arrives', `the first signal is ${outcome}`)
  if (outcome === 'accepted' && job.signal !== null)
    book.fail('signal-arrives', `${job} has accepted two signals`)
  if (outcome === 'accepted') job.signal = value
}

/** Whether nothing stands against the retry of the dead `job`. */
function mustRevive(book: Book, job: Job): boolean {
  const all = book.namesakes.get(job.name) ?? [job]
  return (
    !job.mayRepeat &&
    all.at(-1) === job &&
    !all.some(each => each !== job && book.isUnfinished(each))
  )
}

function expectRevived(book: Book, jobs: readonly Job[]): void {
  const left = jobs.find(job => book.rowsOf(job).some(isDead))
  if (left !== undefined) book.fail('calls-succeed', `${left} stays dead, although it has its id`)
}

export function retry(desk: Desk): void {
  const { book } = desk
  const target = drawTarget(desk, isDead)
  if (target === null) return
  const { row, job, jobs, selector } = target
  const must = isDead(row) && mustRevive(book, job) ? [job] : []
  const retries = (each: Row): boolean => jobs.includes(book.jobOf(each))
  const outcome = desk.attempt('retry', selector, { feature: 'retry', retries })
  if (outcome !== false) job.features.add('retry')
  if (isError(outcome)) book.count('retries refused')
  expectRevived(book, must)
}

function drawFilter({ dice: { prng }, book }: Desk) {
  const filter = {
    tenant: prng.chance(0.25) ? prng.pick(['', ...TENANTS]) : undefined,
    idPrefix: prng.chance(0.15) ? prng.pick(IDS) : undefined,
    parked: book.isUpgraded && prng.chance(0.3) ? prng.chance(0.7) : undefined,
  }
  const fits = (row: Row): boolean =>
    row.tenant === (filter.tenant ?? row.tenant) &&
    row.id.startsWith(filter.idPrefix ?? '') &&
    (row.state === 'parked') === (filter.parked ?? row.state === 'parked')
  return { filter, fits }
}

function inPages(desk: Desk, method: string, request: object, licence: object): void {
  let pageToken = ''
  do pageToken = desk.call(method, { ...request, pageToken }, licence).nextPageToken
  while (pageToken !== '')
}

export function retryAll(desk: Desk, feature: 'retryAll' | 'redrive' = 'retryAll'): void {
  const { book, dice } = desk
  const { filter, fits } =
    feature === 'redrive' ? { filter: {}, fits: () => true } : drawFilter(desk)
  const state = feature === 'redrive' || dice.prng.chance(0.8) ? 'dead' : 'delayed'
  const retries = (row: Row): boolean => state === 'dead' && isDead(row) && fits(row)
  const dead = book.rows.filter(retries).map(row => book.jobOf(row))
  const must = dead.filter(job => mustRevive(book, job))
  const older = (job: Job) =>
    dead.some(each => each !== job && each.name !== '' && each.name === job.name)
  if (feature === 'redrive') inPages(desk, feature, {}, { feature, retries })
  else inPages(desk, 'changeMatching', { action: 'RETRY', state, filter }, { feature, retries })
  for (const job of dead) job.features.add(feature)
  expectRevived(
    book,
    must.filter(job => !older(job)),
  )
}

export function remove(desk: Desk, target = drawTarget(desk, () => true)): void {
  if (target === null) return
  const { book } = desk
  const { job, selector, isById } = target
  const jobs = isById ? (book.namesakes.get(job.name) ?? []) : [job]
  const holder = book.named(job.name).at(-1)
  const removes = (row: Row): boolean => jobs.includes(book.jobOf(row))
  desk.call('remove', selector, { feature: 'remove', removes })
  // Before the upgrade, the queue did not note earlier jobs with another order.
  const isKnown = (each: Job): boolean =>
    !each.isOrphan && (jobs.every(other => other.lane === each.lane) || !each.isOld)
  const must = isById ? [holder, ...jobs.filter(each => book.isUpgraded && isKnown(each))] : [job]
  const left = must.find(each => book.isUnfinished(each) && !each.mayRepeat)
  if (left !== undefined) book.fail('id-names-jobs', `${left} is left after the removal of ${job}`)
  if (isById)
    for (const each of jobs)
      Object.assign(each, { hasLostId: true, isOrphan: each.isOrphan || !book.isUpgraded })
}

export function removeAll(desk: Desk): void {
  const { book, dice } = desk
  const { filter, fits } = drawFilter(desk)
  const state = dice.prng.pick(['delayed', 'delayed', 'dead', 'waiting', 'running'])
  const removes = (row: Row): boolean =>
    fits(row) &&
    (row.state === 'parked' ? state === 'delayed' && filter.parked === true : row.state === state)
  const must = book.rows.filter(removes)
  inPages(
    desk,
    'changeMatching',
    { action: 'REMOVE', state, filter },
    { feature: 'removeAll', removes },
  )
  const left = book.rows.find(
    row => removes(row) && must.some(each => each.entry === row.entry && each.key === row.key),
  )
  if (left !== undefined) book.fail('calls-succeed', `removeAll has left job ${left.data}`)
}

export function removeDead(desk: Desk): void {
  const request = { action: 'REMOVE', state: 'dead', filter: {} }
  inPages(desk, 'changeMatching', request, { feature: 'removeAll', removes: isDead })
}

/** Lets a group replay all that the queue has kept. */
export function seek(desk: Desk, group: string): void {
  const { book } = desk
  const rows = book.rows.filter(row => row.place === 'queue')
  const jobs = new Set(rows.map(row => book.jobOf(row)))
  for (const job of jobs) {
    job.replays.set(group, (job.replays.get(group) ?? 0) + 1)
    job.features.add('seek')
    job.mayRepeat ||= group === desk.worker.group
  }
  desk.call('seek', { group, time: 0 }, { feature: 'seek' })
  // A job that was retried is replayed at one of its entries, which the queue may not have kept.
  const isWhole = (job: Job): boolean => !job.isRemoved && !job.mayDie
  const missed = [...jobs].find(job => isWhole(job) && !book.rowsOf(job).some(isUnfinished))
  if (group === desk.worker.group && missed)
    book.fail('fresh-steps', `the seek does not replay ${missed}`)
}
