// XJOB LIST and XJOB TENANTS: pages of a queue's jobs and tenants (docs/reference/job-commands.md).

import type { Argv } from '../../../../base/argv.ts'
import {
  JOBS_LEVEL,
  type Level,
  SHARED_QUEUES_LEVEL,
  TENANTS_LEVEL,
} from '../../../../base/level.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import {
  array,
  type ErrorReply,
  fail,
  integer,
  mapOf,
  type Reply,
  syntaxError,
  text,
} from '../../../replies/reply.ts'
import { parseBetween } from '../../commands/delivery-options.ts'
import { nameReply } from '../../commands/group-lookup.ts'
import { FOR_EVER } from '../../delivery/group-settings.ts'
import { foreseeJournal, journalFields } from '../../journal/commands/showing.ts'
import { TenantFigures } from '../../tenants/figures.ts'
import type { JobFilter } from '../filter.ts'
import type { JobQueue } from '../job-queue.ts'
import { cursorAfter, parseListCursor } from '../list-cursor.ts'
import { JobPage, PAGE_JOBS_MAX, type PageRequest } from '../listing.ts'
import { type NewestCursor, newestPage, parseNewestCursor } from '../newest-first.ts'
import { jobReply } from './job-reply.ts'
import {
  badCursor,
  levelOfFilter,
  type OnQueue,
  parseFiltered,
  parseListed,
  parseOnQueue,
  reading,
} from './on-queue.ts'

/** The words before the options. */
const LIST_WORDS = 6
const TENANTS_WORDS = 5
const CURSOR_BYTES_MAX = 384
/** Approximate size of a tenant in a reply. */
const TENANT_BYTES = 512

const badOrder = fail('ERR only dead and done jobs can be listed newest first')

type NewestRequest = {
  readonly newest: NewestCursor
  readonly count: number
  readonly filter: JobFilter
}
type ListArgs = OnQueue & (PageRequest | NewestRequest)
/** `after` is null for the first page. */
type TenantsArgs = OnQueue & { readonly after: string | null; readonly count: number }

function cursorAt(argv: Argv, i: number): string {
  return argv.length(i) > CURSOR_BYTES_MAX ? '' : argv.latin1(i)
}

function hasFlag(argv: Argv, flag: string): boolean {
  return argv.count > LIST_WORDS && argv.is(LIST_WORDS, flag)
}

function levelOfList(argv: Argv): Level {
  const i = LIST_WORDS + Number(hasFlag(argv, 'NEWEST'))
  if (argv.count > i && !argv.is(i, 'GROUP'))
    return levelOfFilter(argv, i + Number(hasFlag(argv, 'SOFAR')))
  return argv.count > LIST_WORDS ? SHARED_QUEUES_LEVEL : JOBS_LEVEL
}

function parseList(argv: Argv): ListArgs | ErrorReply {
  const listed = parseListed(argv, 3)
  const [isNewest, isSoFar] = [hasFlag(argv, 'NEWEST'), hasFlag(argv, 'SOFAR')]
  const given = parseFiltered(argv, LIST_WORDS + Number(isNewest || isSoFar))
  const count = parseBetween(argv, 5, 'the count', 1, PAGE_JOBS_MAX)
  if (isError(listed)) return listed
  if (isError(given)) return given
  const on = { ...given, former: levelOfList(argv) < TENANTS_LEVEL ? undefined : syntaxError }
  if (!isNewest) {
    const cursor = parseListCursor(cursorAt(argv, 4))
    if (cursor === null || (cursor.after.location === 'done' && listed !== 'done')) return badCursor
    const former = on.former ?? ((cursor.backlog ?? cursor.ends) === null ? undefined : badCursor)
    return isError(count) ? count : { ...on, former, count, listed, cursor, isSoFar }
  }
  if (isError(count)) return count
  if (listed !== 'dead' && listed !== 'done') return badOrder
  const newest = parseNewestCursor(listed, cursorAt(argv, 4))
  return newest === null ? badCursor : { ...on, count, newest }
}

function list(queue: JobQueue, args: ListArgs, at: ApplyContext): Reply {
  if ('listed' in args) {
    const { jobs, next } = new JobPage(queue, args)
    for (const job of jobs) foreseeJournal(queue, job)
    const replies = jobs.map(job => jobReply(job, at, journalFields(queue, job)))
    return array([text(next ?? '0'), array(replies)])
  }
  const { start, jobs, next, restEndedBy } = newestPage(queue, args.newest, args.count, args.filter)
  const replies = jobs.map(({ job, cursor }) => jobReply(job, at, { cursor: text(cursor) }))
  return array([text(next ?? '0'), array(replies), text(start), integer(restEndedBy)])
}

function parseTenants(argv: Argv): TenantsArgs | ErrorReply {
  const [cursor, on] = [cursorAt(argv, 3), parseOnQueue(argv, TENANTS_WORDS)]
  const count = parseBetween(argv, 4, 'the count', 1, PAGE_JOBS_MAX)
  if (isError(on)) return on
  if (isError(count)) return count
  if (cursor === '0') return { ...on, count, after: null }
  const after = Buffer.from(cursor.slice(1), 'hex').latin1Slice()
  return cursor === cursorAfter(after) ? { ...on, count, after } : badCursor
}

function tenants(queue: JobQueue, { after, count }: TenantsArgs, at: ApplyContext): Reply {
  const figures = new TenantFigures(queue)
  const rest = figures
    .namesAfter(after)
    .take(count + 1)
    .toArray()
  const names = rest.slice(0, count)
  const waits = figures.oldestWaitsOf(names)
  const replies = names.map((name, i) => {
    const { waiting, running, dead } = figures.countsOf(name)
    const { concurrency, rateCount, rateMs, weight, pausedUntil } = figures.limitsOf(name)
    const pauseMs = Math.max(0, pausedUntil - queue.now)
    at.room.item(TENANT_BYTES)
    return mapOf({
      name: nameReply(name),
      waiting: integer(waiting),
      running: integer(running),
      dead: integer(dead),
      'oldest-wait': integer(waits[i] ?? -1),
      concurrency: integer(concurrency),
      'rate-count': integer(rateCount),
      'rate-ms': integer(rateMs),
      weight: integer(weight),
      paused: integer(Number(pauseMs > 0)),
      'paused-ms': integer(pausedUntil >= FOR_EVER ? 0 : pauseMs),
    })
  })
  const next = rest.length > count ? cursorAfter(names.at(-1) as string) : '0'
  return array([text(next), array(replies), integer(Number(figures.isComplete))])
}

export const listCommands: readonly CommandSpec[] = [
  reading('xjob|list', parseList, list, levelOfList),
  reading('xjob|tenants', parseTenants, tenants, () => TENANTS_LEVEL),
]
