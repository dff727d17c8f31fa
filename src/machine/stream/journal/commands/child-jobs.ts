// The command on the children of one call, in their own queue or partition:
//
//   XJOB CHILDREN key LOOK   token tenant marks first [ms]
//   XJOB CHILDREN key RETRY  token tenant marks first [ms]
//   XJOB CHILDREN key REMOVE token tenant marks first parent journal round
//
// It goes through the children with an open mark from index `first` on. The reply has the index at which the next call
// goes on, and then an index, a state and a text for each child that is here. RETRY first retries those that are dead,
// and frees the ids of those that have to be added again. REMOVE leaves a job alone unless that parent has added it, in
// that round or an earlier one.
//
// `ms` is how long the queue remembers a child that is done. While an older report is unsent, a child that is not here
// may be done, so the command is refused.

import type { Argv } from '../../../../base/argv.ts'
import { JOURNAL_LEVEL, STEP_ERRORS_LEVEL } from '../../../../base/level.ts'
import { limits } from '../../../../base/limits.ts'
import { partitionOfKey } from '../../../../base/partitions.ts'
import { type ApplyContext, type CommandSpec, type Forecasting, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  fail,
  integer,
  type Reply,
  syntaxError,
} from '../../../replies/reply.ts'
import { notUpgraded, parseBetween } from '../../commands/delivery-options.ts'
import { nameReply } from '../../commands/group-lookup.ts'
import { foreseeAlone } from '../../extents/removals.ts'
import { foreseeAction, removeJob, retryJob } from '../../jobs/actions.ts'
import { open } from '../../jobs/commands/on-queue.ts'
import { WORKERS } from '../../jobs/format.ts'
import type { JobQueue } from '../../jobs/job-queue.ts'
import { presenceOf } from '../../jobs/record-expiry.ts'
import { foreseeRecord } from '../../jobs/table/forecasts.ts'
import { JobTable } from '../../jobs/table/job-table.ts'
import type { TableRecord } from '../../jobs/table/table-record.ts'
import { moveJob, outcomeOfDone } from '../../jobs/transitions.ts'
import { parseTenant } from '../../tenants/commands.ts'
import { scopedId } from '../../tenants/names.ts'
import { CHILDREN_MAX, type ChildOutcome, childIdOf, MARK, TOKEN_BYTES_MAX } from '../format.ts'
import { linkOf, type ParentLink } from '../parent-link.ts'
import { ADDS_JOBS, GETS_JOBS, needsRightsOf, REMOVES_JOBS } from './leased.ts'

/** These bounds decide the state, so they change only with a level. */
const PAGE_CHILDREN = 256
const PAGE_BYTES = 1024 * 1024
/** Approximate nanoseconds for an index (`KeyspaceShared.strain`). */
const INDEX_WORK = 300

const ACTIONS = ['LOOK', 'RETRY', 'REMOVE'] as const
const WORDS = 8
const UNFINISHED = { state: 'unfinished', text: '' } as const

const reportsAreLate = fail('TRYAGAIN the outcomes of children are on their way to their parents')

type Args = Readonly<Record<'key' | 'token' | 'tenant' | 'marks', string>> & {
  readonly action: (typeof ACTIONS)[number]
  readonly first: number
  readonly rememberMs: number | null
  readonly parent: Pick<ParentLink, 'key' | 'journal' | 'round'> | null
}
type Child = { readonly index: number; readonly id: string }
type Standing = ChildOutcome | typeof UNFINISHED

function parse(argv: Argv): Args | ErrorReply {
  const action = ACTIONS.find(each => argv.is(3, each))
  const fits = argv.length(4) <= TOKEN_BYTES_MAX && argv.length(6) <= CHILDREN_MAX
  const hasTime = argv.count === WORDS + 1
  const count = WORDS + (action === 'REMOVE' ? 3 : Number(hasTime))
  if (!action || !fits || argv.count !== count) return syntaxError
  const rememberMs = hasTime ? parseBetween(argv, WORDS, 'the time', 1, limits.durationMsMax) : null
  if (isError(rememberMs)) return rememberMs
  const [tenant, first] = [
    parseTenant(argv, 5),
    parseBetween(argv, 7, 'the index', 0, CHILDREN_MAX),
  ]
  const round = action === 'REMOVE' ? parseBetween(argv, WORDS + 2, 'the round', 0, 1_023) : null
  if (isError(tenant)) return tenant
  if (isError(first)) return first
  if (isError(round)) return round
  const parent =
    round === null ? null : { key: argv.latin1(WORDS), journal: argv.latin1(WORDS + 1), round }
  const texts = { key: argv.latin1(2), token: argv.latin1(4), marks: argv.latin1(6) }
  return { ...texts, action, tenant, first, rememberMs, parent }
}

/** The next children that the table may have, and the index after them. It reads no record. */
function pageOf(table: JobTable | null, { token, tenant, marks, first }: Args): [Child[], number] {
  const children: Child[] = []
  let index = table === null ? -1 : marks.indexOf(MARK.open, first)
  for (
    ;
    index >= 0 && children.length < PAGE_CHILDREN;
    index = marks.indexOf(MARK.open, index + 1)
  ) {
    const id = scopedId(tenant, childIdOf(token, index))
    if (table?.index.generations.some(each => each.candidatesOf(id).length > 0))
      children.push({ index, id })
  }
  return [children, index < 0 ? marks.length : index]
}

/** @returns null: the queue does not know the child */
function standingOf(state: Keyspace, queue: string, record: TableRecord | null): Standing | null {
  if (record === null || record.isGone) return null
  if (record.location === 'done') return outcomeOfDone(record)
  const presence = presenceOf(state, { queue, id: record.id, record })
  const exists = typeof presence === 'boolean' ? presence : presence.stream.has(presence.entryId)
  if (!exists) return null
  return record.location === 'dead' ? { state: 'dead', text: record.error } : UNFINISHED
}

function retry(
  queue: JobQueue,
  id: string,
  standing: Standing | null,
  at: ApplyContext,
): Standing | ErrorReply | null {
  if (standing?.state === 'dead') {
    const isRetried = retryJob(queue, id, at)
    return isError(isRetried) ? isRetried : isRetried ? UNFINISHED : standing
  }
  if (standing !== null && standing.state !== 'lost') return standing
  moveJob({ state: queue.state, key: queue.key, at }, { kind: 'removal', id })
  return null
}

function queueNameOf(key: string): string {
  return partitionOfKey(key)?.queue ?? key
}

function remove(queue: JobQueue, id: string, { parent }: Args, at: ApplyContext): void {
  const fields = queue.find(id)?.fields
  const link = fields && linkOf(fields)
  if (!link || link.journal !== parent?.journal) return
  // A restore may have moved the parent into another partition.
  if (queueNameOf(link.key) !== queueNameOf(parent.key)) return
  if (link.round <= parent.round) removeJob(queue, id, at)
}

function apply(state: Keyspace, args: Args, at: ApplyContext): Reply {
  const { key, action, first, rememberMs } = args
  const level = rememberMs === null ? JOURNAL_LEVEL : STEP_ERRORS_LEVEL
  const queue = at.level < level ? notUpgraded : open(state, { key }, at)
  if (isError(queue)) return queue
  const value = state.inspect(key)
  const letters = value?.type === 'stream' ? value.queue?.letters : null
  if (rememberMs !== null && letters?.hasReportFrom(at.now - rememberMs + 1, at.now))
    return reportsAreLate
  const [children, end] = pageOf(JobTable.of(state, key), args)
  state.shared.strain += (end - first) * INDEX_WORK
  const items: Reply[] = []
  let bytes = 0
  for (const { index, id } of children) {
    if (bytes >= PAGE_BYTES) return array([integer(index), ...items])
    const found = standingOf(state, key, JobTable.of(state, key)?.find(id, false, true) ?? null)
    if (action === 'REMOVE' && found === UNFINISHED) remove(queue, id, args, at)
    const standing = action === 'RETRY' ? retry(queue, id, found, at) : found
    if (isError(standing)) return standing
    if (standing === null || action === 'REMOVE') continue
    items.push(integer(index), nameReply(standing.state), nameReply(standing.text))
    bytes += standing.text.length
  }
  return array([integer(end), ...items])
}

function forecast(state: Keyspace, _argv: Argv, at: Forecasting, args: Args): void {
  const { key, action } = args
  const table = JobTable.of(state, key)
  if (table === null || state.table.longStreams.stored.size === 0) return
  const [children] = pageOf(table, args)
  // RETRY frees the id of a child that it does not find, and for that it reads even a lost record.
  for (const { id } of children) foreseeRecord(table, id, action !== 'RETRY')
  for (const { id } of children) {
    const record = table.find(id, false, true)
    if (record === null || record.isGone || record.location === 'done') continue
    const presence = presenceOf(state, { queue: key, id, record })
    if (typeof presence !== 'boolean') foreseeAlone(presence.stream.runs, presence.entryId)
    if (action === (record.location === 'dead' ? 'RETRY' : 'REMOVE'))
      foreseeAction(state, key, WORKERS, record, at)
  }
}

const RIGHTS = {
  LOOK: needsRightsOf(GETS_JOBS),
  RETRY: needsRightsOf(ADDS_JOBS, GETS_JOBS, REMOVES_JOBS),
  REMOVE: needsRightsOf(GETS_JOBS, REMOVES_JOBS),
}

export const childrenCommand: CommandSpec = command<Args>('xjob|children', {
  parse,
  level: argv => (argv.count === WORDS + 1 ? STEP_ERRORS_LEVEL : JOURNAL_LEVEL),
  standsFor: argv => RIGHTS[ACTIONS.find(each => argv.is(3, each)) ?? 'RETRY'](argv),
  forecast,
  apply,
})
