// XJOB: the jobs of a queue, by their `id` or their entry (docs/jobs.md).

import type { Argv } from '../../../../base/argv.ts'
import {
  JOBS_LEVEL,
  JOURNAL_LEVEL,
  KEEPING_LEVEL,
  type Level,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
  TENANTS_LEVEL,
} from '../../../../base/level.ts'
import { limits } from '../../../../base/limits.ts'
import type { Ms } from '../../../../base/types.ts'
import { Wait } from '../../../../base/wait.ts'
import { type ApplyContext, type CommandSpec, type Forecasting, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import { container } from '../../../commands/containers.ts'
import { parseTimeoutMs } from '../../../integers.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  fail,
  integer,
  mapOf,
  NULL,
  OK,
  ONE,
  type Reply,
  syntaxError,
  text,
} from '../../../replies/reply.ts'
import { notUpgraded, parseBetween } from '../../commands/delivery-options.ts'
import { helpReply, nameReply } from '../../commands/group-lookup.ts'
import { laterKeyOf } from '../../delivery/companions.ts'
import { scheduleIn } from '../../delivery/delaying.ts'
import { NO_RETENTION } from '../../delivery/stream-delivery.ts'
import { foreseeAlone } from '../../extents/removals.ts'
import { cellCommands } from '../../journal/commands/cells.ts'
import { childrenCommand } from '../../journal/commands/child-jobs.ts'
import { parseCellName } from '../../journal/commands/leased.ts'
import { outcomeCommands } from '../../journal/commands/outcomes.ts'
import { recapCommand } from '../../journal/commands/recap.ts'
import { sendingCommands } from '../../journal/commands/sending.ts'
import { cellsCommand, journalFields } from '../../journal/commands/showing.ts'
import { valueFault } from '../../journal/errors.ts'
import { Journal, journalsOf } from '../../journal/journal.ts'
import { placeOf } from '../../journal/journals.ts'
import { begunNamesakeOf, foreseeEarlierSignals, signalJobs } from '../../journal/signals.ts'
import { MIN_ID } from '../../stream-id.ts'
import { parseTenant, tenantCommand } from '../../tenants/commands.ts'
import { settingsFor } from '../../tenants/limits.ts'
import { scopedId, scopedIdOf } from '../../tenants/names.ts'
import { tenantAt } from '../../tenants/tenant-name.ts'
import { foreseeAction, foreseeEarlier, removeJob, removeNamesakes, retryJob } from '../actions.ts'
import { fits, type JobFilter, type Listed, listedAs } from '../filter.ts'
import { follow, followBacklog } from '../following.ts'
import { GROUPS_MAX, WORKERS } from '../format.ts'
import { locateInGroup } from '../further-groups.ts'
import { endedJobOf, type FoundJob, JobQueue, type JobSelector } from '../job-queue.ts'
import type { JobLocation } from '../job-record.ts'
import { keepFinishedOf } from '../keeping.ts'
import { orReplayed, withKeptFields } from '../kept-jobs.ts'
import { stringFiguresOf } from '../legacy/string-figures.ts'
import { countsOf } from '../listing.ts'
import { LOCATION_BYTES_MAX, locationOf } from '../location-text.ts'
import { ownLengthOf } from '../own-counts.ts'
import { inspectStreamAt } from '../queue-keys.ts'
import { recordKeyOf } from '../record.ts'
import { inspectRecord, isIdTaken, readRecord } from '../records.ts'
import { shortenTable } from '../table/commands.ts'
import { idFiguresOf } from '../table/figures.ts'
import { storedTableOf } from '../table/forecasts.ts'
import { tableKeyOf } from '../table/table-key.ts'
import { jobReply } from './job-reply.ts'
import {
  levelOfFilter,
  NAMED_WORDS,
  type OnQueue,
  onDeadLetters,
  open,
  parseFiltered,
  parseListed,
  parseOnQueue,
  reading,
} from './on-queue.ts'
import { definitionCommands } from './xjob-definition.ts'
import { listCommands } from './xjob-list.ts'
import { queueCommands } from './xjob-queues.ts'

const badSelector = fail('ERR a job is named by ID, ENTRY or SCHEDULE')
const badId = fail(`ERR the id or name of a job must have 1 to ${limits.keyBytesMax} bytes`)
const badLocation = fail('ERR the entry of a job is an ID, perhaps after later: or dead:')
const isOther = fail('TRYAGAIN another job has this id now')
const mayCome = fail('TRYAGAIN a restore is running, and may yet bring this job')

type Named = OnQueue & { readonly job: JobSelector | { readonly schedule: string } }
/** With `only`, a job is left alone unless it has this state and fits the filter. */
type Change = Named & {
  readonly only: { readonly listed: Listed; readonly filter: JobFilter } | null
  /** The time of the add of the job that the caller has seen, or 0 if it has seen none. */
  readonly addedAt?: Ms | undefined
}

function parseLocation(argv: Argv, i: number): JobLocation | null {
  return argv.length(i) > LOCATION_BYTES_MAX ? null : locationOf(argv.latin1(i))
}

function parseName(argv: Argv, i: number): string | ErrorReply {
  return argv.length(i) === 0 || argv.length(i) > limits.keyBytesMax ? badId : argv.latin1(i)
}

/** Whether `TENANT name` follows the words that name a job. */
function hasTenant(argv: Argv): boolean {
  return argv.count > NAMED_WORDS + 1 && argv.is(NAMED_WORDS, 'TENANT')
}

function namedWordsOf(argv: Argv): number {
  return NAMED_WORDS + (hasTenant(argv) ? 2 : 0)
}

/** Whether `IF state` follows them. */
function hasCondition(argv: Argv): boolean {
  return argv.count > namedWordsOf(argv) + 1 && argv.is(namedWordsOf(argv), 'IF')
}

/** Whether `ADDED ms` ends a removal. */
function hasFence(argv: Argv): boolean {
  const i = namedWordsOf(argv)
  return argv.count === i + 2 && argv.is(i, 'ADDED') && argv.is(1, 'REMOVE') && argv.is(3, 'ID')
}

function levelOfNamed(argv: Argv): Level {
  const location = argv.is(3, 'ENTRY') ? parseLocation(argv, 4)?.location : undefined
  const namesTenant = hasTenant(argv) || tenantAt(location ?? '') !== null
  if (hasCondition(argv)) return levelOfFilter(argv, namedWordsOf(argv) + 2)
  if (namesTenant || hasFence(argv)) return TENANTS_LEVEL
  return argv.count > NAMED_WORDS ? SHARED_QUEUES_LEVEL : JOBS_LEVEL
}

function parseNamed(argv: Argv, on = parseOnQueue(argv, namedWordsOf(argv))): Named | ErrorReply {
  const tenant = hasTenant(argv) ? parseTenant(argv, NAMED_WORDS + 1) : ''
  if (isError(on)) return on
  if (isError(tenant)) return tenant
  const job = parseJob(argv, tenant)
  if (isError(job)) return job
  if (levelOfNamed(argv) < TENANTS_LEVEL) return { ...on, job }
  return { ...on, job, former: hasTenant(argv) || hasCondition(argv) ? syntaxError : badLocation }
}

function parseJob(argv: Argv, tenant: string): Named['job'] | ErrorReply {
  if (argv.is(3, 'ENTRY')) return parseLocation(argv, 4) ?? badLocation
  const name = parseName(argv, 4)
  if (isError(name)) return name
  if (argv.is(3, 'SCHEDULE')) return { schedule: name }
  return argv.is(3, 'ID') ? scopedId(tenant, name) : badSelector
}

/** A schedule that does not exist becomes an entry that cannot. */
function selectorOf(state: Keyspace, { key, job }: Named): JobSelector {
  if (typeof job === 'string' || 'location' in job) return job
  const later = state.inspect(laterKeyOf(key) ?? '')
  const id = later?.type === 'stream' ? scheduleIn(later, key, job.schedule) : null
  return { location: 'later', entryId: id ?? MIN_ID }
}

/** Like `selectorOf`, but an entry stands for the one that its job has now. */
function currentOf(state: Keyspace, named: Named, level: Level): JobSelector | ErrorReply {
  const { key, job, group = WORKERS } = named
  if (group !== WORKERS) return locateInGroup(state, key, group, selectorOf(state, named))
  const isEntry = typeof job !== 'string' && 'location' in job
  return isEntry && level >= SHARED_QUEUES_LEVEL
    ? (followBacklog(state, key, job) ?? follow(state, key, job))
    : selectorOf(state, named)
}

function get(queue: JobQueue, named: Named, at: ApplyContext): Reply {
  const { state, key } = queue
  const level = at.clusterLevel ?? at.level
  const selector = currentOf(state, named, level)
  if (isError(selector)) return selector
  const job = withKeptFields(queue, queue.find(selector))
  // Once the `id` is free, a newer job in another partition may have it.
  const isFree = level >= SHARED_QUEUES_LEVEL && job?.hasRecord && !isIdTaken(state, key, job.id)
  return jobReply(job, at, { ...(isFree && { 'id-free': ONE }), ...journalFields(queue, job) })
}

function idFields({ state, key }: JobQueue): Record<string, number> {
  const { count, memoryBytes, diskBytes } = idFiguresOf(state, key)
  const strings = stringFiguresOf(state, key)
  return {
    ids: count,
    'ids-memory': memoryBytes,
    'ids-disk': diskBytes,
    'id-strings': strings.count,
    'id-strings-memory': strings.memoryBytes,
  }
}

function describe(queue: JobQueue, _args: unknown, at: ApplyContext): Reply {
  const { state, key, now } = queue
  const stream = queue.streamAt('queue')
  const management = queue.group?.management
  const settings = management?.settings
  const retention = stream?.delivery?.retention ?? NO_RETENTION
  const knowsTenants = (at.clusterLevel ?? at.level) >= TENANTS_LEVEL
  const defaults = settingsFor(stream?.queue?.tenants?.defaults ?? {})
  const figures = {
    ...countsOf(queue),
    managed: Number(settings !== undefined),
    paused: Number((management?.pausedUntil ?? 0) > queue.now),
    lease: settings?.lease,
    maxdeliveries: settings?.maxDeliveries,
    'backoff-min': settings?.backoffMin,
    'backoff-max': settings?.backoffMax,
    'rate-count': settings?.rateCount,
    'rate-ms': settings?.rateMs,
    timeout: stream?.queue?.timeoutOf(WORKERS),
    maxlen: keepFinishedOf(retention, at.clusterLevel ?? at.level),
    maxage: retention.maxAge,
    ...((at.clusterLevel ?? at.level) >= TABLE_LEVEL && idFields(queue)),
    ...(knowsTenants && { maxinflight: settings?.maxInFlight }),
  }
  const groups = (stream?.groups.managed ?? [])
    .flatMap(([name]) => (name === WORKERS ? [] : name))
    .slice(0, GROUPS_MAX)
  for (const name of groups) at.room.item(name.length)
  const countsDead = (at.clusterLevel ?? at.level) >= SHARED_QUEUES_LEVEL
  const deadOf = (name: string): Reply =>
    integer(
      ownLengthOf(state, key, (JobQueue.open(state, key, now, name) as JobQueue).streamAt('dead')),
    )
  return mapOf({
    ...Object.fromEntries(Object.entries(figures).map(([name, n]) => [name, integer(n ?? 0)])),
    groups: array(groups.map(name => nameReply(name))),
    ...(countsDead && { 'dead-of-groups': array(groups.map(deadOf)) }),
    ...(defaults && { 'tenant-defaults': text(JSON.stringify(defaults)) }),
  })
}

function forecast(state: Keyspace, argv: Argv, at: Forecasting, named: Named): void {
  const { key, group: name = WORKERS } = named
  const current = currentOf(state, named, state.shared.level)
  if (isError(current)) return
  const job = orReplayed(state, key, current, state.shared.level)
  const removes = name === WORKERS && argv.is(1, 'REMOVE')
  if (removes && typeof current === 'string') foreseeEarlier(state, key, current, true, at)
  const found = typeof job === 'string' ? inspectRecord(state, key, job) : job
  if (found === null) return
  const own = foreseeAction(state, key, name, found, at)
  if (typeof job === 'string' || (!removes && storedTableOf(state, key) === null)) return
  const stream = state.inspect(own)
  const entry = stream?.type === 'stream' ? stream.get(found.entryId) : null
  if (entry === null) return
  inspectRecord(state, key, scopedIdOf(entry))
  if (removes) foreseeEarlier(state, key, scopedIdOf(entry), false, at)
}

function parseAdded(argv: Argv, i: number): Ms | ErrorReply {
  return parseBetween(argv, i, 'ADDED', 0, Number.MAX_SAFE_INTEGER)
}

function parseChange(argv: Argv): Change | ErrorReply {
  if (hasFence(argv)) {
    const addedAt = parseAdded(argv, argv.count - 1)
    const named = parseNamed(argv, { key: argv.latin1(2) })
    if (isError(addedAt)) return syntaxError
    return isError(named) ? named : { ...named, former: syntaxError, only: null, addedAt }
  }
  if (!hasCondition(argv)) {
    const named = parseNamed(argv)
    return isError(named) ? named : { ...named, only: null }
  }
  const i = namedWordsOf(argv) + 1
  const [listed, on] = [parseListed(argv, i), parseFiltered(argv, i + 1)]
  if (isError(listed)) return listed
  if (isError(on)) return on
  const named = parseNamed(argv, on)
  return isError(named) ? named : { ...named, only: { listed, filter: on.filter } }
}

function isAllowed(queue: JobQueue, selector: JobSelector, { only }: Change): boolean {
  if (only === null) return true
  const job = queue.find(selector)
  return job !== null && listedAs(job) === only.listed && fits(only.filter, job)
}

/** A change that was on its way for long must spare a later job, and one that comes early must not miss its own. */
function fenceFault(
  queue: JobQueue,
  selector: JobSelector,
  { addedAt }: Pick<Change, 'addedAt'>,
): ErrorReply | null {
  if (addedAt === undefined) return null
  const job = queue.find(selector)
  if (job !== null && job.addedAt !== addedAt) return isOther
  return queue.state.shared.load !== 0 && (job === null || (job.state === 'dead' && !job.fields))
    ? mayCome
    : null
}

type Act = (
  queue: JobQueue,
  selector: JobSelector,
  at: ApplyContext,
  args: Change,
) => boolean | number | ErrorReply

/** A removal with a condition means only the job that was listed. */
const remove: Act = (queue, selector, at, { job, only }) =>
  typeof job === 'string' && only === null
    ? removeNamesakes(queue, job, selector, at)
    : removeJob(queue, selector, at)

function writing(name: string, act: Act): CommandSpec {
  return command<Change>(name, {
    parse: parseChange,
    level: levelOfNamed,
    onCompanion: onDeadLetters,
    forecast,
    apply(state, args, at) {
      const needed = args.group === undefined ? JOBS_LEVEL : SHARED_QUEUES_LEVEL
      const queue = at.level < needed ? notUpgraded : open(state, args, at)
      if (isError(queue)) return queue
      const selector = currentOf(state, args, at.level)
      const isDone = isError(selector)
        ? selector
        : (fenceFault(queue, selector, args) ??
          (isAllowed(queue, selector, args) &&
            act(queue, orReplayed(state, args.key, selector, at.level), at, args)))
      return isError(isDone) ? isDone : integer(Number(isDone))
    },
  })
}

type Signal = Named & Pick<Change, 'addedAt'> & { readonly name: string; readonly value: string }

/** The name and the value are the last two words. */
function parseSignal(argv: Argv): Signal | ErrorReply {
  const i = argv.count - 2
  const isFenced = i >= NAMED_WORDS + 2 && argv.is(i - 2, 'ADDED') && argv.is(3, 'ID')
  const end = isFenced ? i - 2 : i
  const isNamed = end === NAMED_WORDS || (end === NAMED_WORDS + 2 && hasTenant(argv))
  const tenant = end > NAMED_WORDS && isNamed ? parseTenant(argv, NAMED_WORDS + 1) : ''
  if (!isNamed) return syntaxError
  if (isError(tenant)) return tenant
  const [job, name] = [parseJob(argv, tenant), parseCellName(argv, i)]
  if (isError(job)) return job
  if (isError(name)) return name
  const addedAt = isFenced ? parseAdded(argv, i - 1) : undefined
  if (typeof addedAt === 'object') return addedAt
  const key = argv.latin1(2)
  return valueFault(argv.length(i + 1)) ?? { key, job, name, value: argv.latin1(i + 1), addedAt }
}

function addresseeOf(state: Keyspace, named: Named): JobSelector | ErrorReply {
  const current = currentOf(state, named, JOURNAL_LEVEL)
  if (typeof current !== 'string') return current
  const job = orReplayed(state, named.key, current, state.shared.level, true)
  return begunNamesakeOf(state, named.key, current, typeof job === 'string' ? null : job) ?? job
}

/** It changes nothing, so forecasts use it. */
function locationFor(state: Keyspace, named: Named): JobLocation | null {
  const job = addresseeOf(state, named)
  if (isError(job)) return null
  return typeof job === 'string' ? inspectRecord(state, named.key, job) : job
}

const signal = command<Signal>('xjob|signal', {
  parse: parseSignal,
  level: () => JOURNAL_LEVEL,
  // A full node takes a signal for a job that has begun, since that job frees memory only when it ends.
  isThere(state, argv) {
    const args = parseSignal(argv)
    const journals = isError(args) ? null : journalsOf(state, args.key)
    if (isError(args) || journals === null) return false
    const hasJournal = (): boolean => {
      const found = locationFor(state, args)
      return found !== null && journals.has(placeOf(found))
    }
    return state.shared.extents.orElse(hasJournal, true)
  },
  forecast(state, argv, at, args) {
    const { key, name } = args
    if (args.addedAt !== undefined) forecast(state, argv, at, args)
    const found = locationFor(state, args)
    const addressee = addresseeOf(state, args)
    if (typeof addressee === 'string') foreseeEarlierSignals(state, key, addressee, name)
    const stream = found && inspectStreamAt(state, key, found.location)
    if (!found || !stream) return
    Journal.at(state, key, placeOf(found))?.foresee(name)
    foreseeAlone(stream.runs, found.entryId)
    const entry = typeof args.job === 'string' ? null : stream.get(found.entryId)
    if (entry !== null) inspectRecord(state, key, scopedIdOf(entry))
  },
  apply(state, args, at) {
    const queue = at.level < JOURNAL_LEVEL ? notUpgraded : open(state, args, at)
    if (isError(queue)) return queue
    const seen = args.addedAt === undefined ? null : currentOf(state, args, JOURNAL_LEVEL)
    const fault = seen === null || isError(seen) ? seen : fenceFault(queue, seen, args)
    const selector = fault ?? addresseeOf(state, args)
    const outcome = isError(selector) ? selector : signalJobs(queue, selector, args, at)
    return isError(outcome) ? outcome : text(outcome)
  },
})

type WaitArgs = {
  readonly key: string
  readonly id: string
  readonly timeout: Ms
  hasWaited?: true
}

function wait(queue: JobQueue, args: WaitArgs, at: ApplyContext): Reply | Wait {
  const { key, id, timeout, hasWaited } = args
  const record = readRecord(queue.state, key, id)
  const ended = record && endedJobOf(id, record)
  if (ended?.state === 'dead') {
    // The story is in the dead letter. A woken read cannot wait for the disk, but its letter is new.
    const find = (): FoundJob | null => queue.find(id)
    const found = hasWaited ? queue.streamAt('dead')?.orElse(find, null) : find()
    return jobReply({ ...ended, story: (found ?? ended).story }, at)
  }
  if (record === null || ended !== null) return jobReply(ended, at)
  // A read that was woken cannot wait for the disk, so only the first one looks for the entry.
  if (!hasWaited && queue.find(id) === null) return NULL
  args.hasWaited = true
  queue.state.shared.awaitsJobs = true
  // Only the deletion of a table wakes its key.
  return new Wait(
    [recordKeyOf(key, id), tableKeyOf(key)].filter(each => each !== null),
    timeout,
  )
}

function parseWait(argv: Argv): WaitArgs | ErrorReply {
  const [id, timeout] = [parseName(argv, 3), parseTimeoutMs(argv, 4)]
  const tenant = hasTenant(argv) ? parseTenant(argv, NAMED_WORDS + 1) : ''
  if (argv.count !== namedWordsOf(argv)) return syntaxError
  if (isError(id)) return id
  if (isError(tenant)) return tenant
  return isError(timeout) ? timeout : { key: argv.latin1(2), id: scopedId(tenant, id), timeout }
}

const shorten = command('xjob|shorten', {
  parse(argv) {
    const ms = parseBetween(argv, 3, 'the time to remember', 1, limits.durationMsMax)
    return isError(ms) ? ms : { key: argv.latin1(2), ms }
  },
  level: () => TABLE_LEVEL,
  apply(state, args, at) {
    const queue = at.level < TABLE_LEVEL ? notUpgraded : open(state, args, at)
    return isError(queue) ? queue : (shortenTable(state, args.key, args.ms, at.now) ?? OK)
  },
})

const HELP = [
  'CREATE <key> <partitions> <settings>',
  '    Write the list of partitions of a queue, and its settings unless they are empty.',
  'DESCRIBE <key>',
  '    Show the counts of jobs by state, and the settings of the queue.',
  'DROP <key> <BEGIN | END>',
  '    Mark a partitioned queue as being deleted, or delete its list.',
  'GET <key> <ID id | ENTRY entry | SCHEDULE name>',
  '    Show a job, or null if its state is unknown.',
  'KEYS <key> <cursor>',
  '    List the keys of a queue or a partition. The first and last cursor is 0.',
  'LIST <key> <state> <cursor> <count>',
  '    List jobs that are delayed, waiting, running, done, dead or recurring. The first and last cursor is 0.',
  'PARTITIONS <key>',
  '    Show the number of partitions, and the stored settings.',
  'REMOVE <key> <ID id | ENTRY entry | SCHEDULE name>',
  '    Delete a job, and free its id.',
  'RETRY <key> <ID id | ENTRY entry>',
  '    Let a dead or delayed job run now.',
  'WAIT <key> <id> <milliseconds>',
  '    Show a job once it is done or dead.',
]
const DEFINITION_HELP = [
  'DEFINE <key> <settings> [NX | PARTITIONS <count>]',
  '    Create a queue or a partition, or store its settings, which are JSON.',
  'DISCARD <key>',
  '    Delete a partition that has never had a job.',
  'JOIN <key> <group> <announcer> <settings> [RESUME] [XX]',
  '    Set a queue up for a worker that starts.',
  'RUNNING <key> <group> <announcer> <settings> <RUNS | LOST | ENDED>',
  '    Tell the leader whether workers with these options still run.',
  'GET, LIST, REMOVE or RETRY ... GROUP <group>',
  '    Act on the jobs as a further group sees them. REMOVE deletes only a dead job.',
  'LIST <key> <DEAD | DONE> <cursor> <count> NEWEST [GROUP <group>]',
  '    List the jobs that ended last first.',
]

const TABLE_HELP = [
  'EXPIRE <key> <milliseconds> <id> [<id> ...]',
  '    Remember these ids, which are strings, and their results for at most this time.',
  'SHORTEN <key> <milliseconds>',
  '    Remember the present ids and results of a queue for at most this time.',
  'TENANT <key> <name> <settings>',
  '    Set the limits of one tenant, which are JSON.',
  'GET, REMOVE, RETRY or WAIT ... TENANT <name>',
  '    Name a job by the id that it has within this tenant.',
  'LIST ... [NEWEST | SOFAR] [TENANT <name>] [PREFIX <id>] [ERROR <text>] [GROUP <group>]',
  '    List only the jobs that fit. SOFAR leaves out those that come after the first page.',
  'REMOVE or RETRY ... IF <state> [TENANT <name>] [PREFIX <id>] [ERROR <text>] [GROUP <group>]',
  '    Leave the job alone unless it has this state and fits.',
  'REMOVE <key> ID <id> [TENANT <name>] ADDED <milliseconds>',
  '    Fail if the job was added at another time, or a restore may yet bring it.',
  'SIGNAL <key> <ID id | ENTRY entry> [TENANT <name>] [ADDED <milliseconds>] <signal> <value>',
  '    Give a job the value that it waits for, or will wait for.',
  'CELLS <key> <entry> <cursor>',
  '    List the steps, sleeps, signals and children of a job, newest first. The first and last cursor is 0.',
  'CELL, CHILDREN, FILL, LETTERS, OPEN, OUTCOMES, PARK, REPORT, SEAL or SENT ...',
  '    Nodes send these for the steps and children of jobs.',
  'TENANTS <key> <cursor> <count> [GROUP <group>]',
  '    List the tenants with their counts and limits. The first and last cursor is 0.',
]

const PARKED_HELP = [
  'LIST, REMOVE ... IF or RETRY ... IF ... PARKED <0 | 1>',
  '    A further part of the filter: whether the job waits for a sleep, a signal or children.',
]

/** Scripts can ask for help, and must get the same on every replica. */
function helpAt(level: Level): Reply {
  const definition = level < SHARED_QUEUES_LEVEL ? [] : DEFINITION_HELP
  const table = level < TABLE_LEVEL ? [] : TABLE_HELP
  const parked = level < KEEPING_LEVEL ? [] : PARKED_HELP
  return helpReply('XJOB', [...HELP, ...definition, ...table, ...parked])
}

export const xjob = container(
  'xjob',
  [
    reading('xjob|get', argv => parseNamed(argv), get, levelOfNamed),
    reading('xjob|wait', parseWait, wait, argv => (hasTenant(argv) ? TENANTS_LEVEL : JOBS_LEVEL)),
    ...listCommands,
    reading('xjob|describe', argv => ({ key: argv.latin1(2) }), describe),
    writing('xjob|retry', retryJob),
    writing('xjob|remove', remove),
    shorten,
    signal,
    cellsCommand,
    recapCommand,
    childrenCommand,
    ...cellCommands,
    ...outcomeCommands,
    ...sendingCommands,
    tenantCommand,
    ...queueCommands,
    ...definitionCommands,
    command('xjob|help', { query: (_state, _args, at) => helpAt(at.clusterLevel ?? at.level) }),
  ],
  null,
)
