// Retries or removes a page of the jobs that fit a filter.
//
// Each job gets a command of its own. That has the filter too, because the job may have changed since it was listed.

import { KEEPING_LEVEL } from '../../base/level.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import type { JobState } from '../../machine/stream/jobs/format.ts'
import { tenantAt } from '../../machine/stream/tenants/tenant-name.ts'
import { type Done, type JobCommands, onSuccess, reasonOf, type Word } from './commands.ts'
import { type Filter, filterWords, groupWords, streamsFor } from './filters.ts'
import type { Layout } from './layout.ts'
import { bytesIn, itemsOf, namedIn, numberIn, textIn } from './replies.ts'

/** The jobs of one list. Their commands are in flight together, and share the room for forwarding with acks. */
const ROUND_JOBS = 250
/** A call ends after the round that reaches a bound. */
const CALL_JOBS = 1_000
const CALL_ROUNDS = 32

const cannotRetry = fail('ERR only dead and delayed jobs can be retried')
const removesForAll = fail(
  'ERR for an additional group only dead jobs can be removed. Others are removed for all groups, so name none',
)

export type MatchRequest = {
  readonly action: 'RETRY' | 'REMOVE'
  readonly state: JobState
  readonly filter: Filter
  readonly group?: string | undefined
  readonly pageToken?: string | undefined
}
export type Matched = {
  readonly count: number
  /** The jobs that stay dead, because a newer job has taken their `id`. */
  readonly superseded: number
  readonly nextPageToken: string
}

export function matchFault({ action, state, group }: MatchRequest): ErrorReply | null {
  if (state === 'dead') return null
  if (action === 'RETRY') return state === 'delayed' ? null : cannotRetry
  return groupWords(group).length > 0 ? removesForAll : null
}

/** Whoever clears what is scheduled does not mean the jobs that are half done, so a removal must ask for those. */
function filterOf({ action, state, filter }: MatchRequest, { ports }: JobCommands): Filter {
  const sparesParked =
    action === 'REMOVE' && state === 'delayed' && ports.directory.map().level >= KEEPING_LEVEL
  return sparesParked ? { ...filter, parked: filter.parked ?? false } : filter
}

export function changeMatching(
  commands: JobCommands,
  layout: Layout,
  request: MatchRequest,
  done: Done<Matched>,
): void {
  const { action, state, group, pageToken } = request
  const { ports, caller } = commands
  const filter = filterOf(request, commands)
  const options = [...filterWords(filter), ...groupWords(group)]
  const { first, end } = streamsFor(layout, filter)
  let [count, superseded, rounds] = [0, 0, 0]
  const finish: Done<string> = outcome => {
    if (count > 0)
      ports.audit(caller, ['XJOB', action, layout.name, 'IF', state, ...options], count)
    done(isError(outcome) ? outcome : { count, superseded, nextPageToken: outcome })
  }
  const round = (index: number, cursor: string): void => {
    const key = index < end ? layout.keys[index] : undefined
    rounds += 1
    if (key === undefined) finish('')
    else if (count >= CALL_JOBS || rounds > CALL_ROUNDS) finish(layout.qualify(index, cursor))
    else
      commands.persist(
        ['XJOB', 'LIST', key, state, cursor, String(ROUND_JOBS), 'SOFAR', ...options],
        onSuccess(finish, page => change(index, cursor, page)),
      )
  }
  const change = (index: number, cursor: string, page: Reply): void => {
    const key = layout.keys[index] as string
    const [next, listed] = itemsOf(page)
    const jobs = itemsOf(listed).map(namedIn)
    const all = jobs.map(job => ['XJOB', action, key, ...nameOf(job), 'IF', state, ...options])
    runAll(commands, all, replies => {
      count += replies.reduce((sum, reply) => sum + numberIn(reply), 0)
      const errors = replies.filter(isError).filter(each => reasonOf(each) !== 'JOB_SUPERSEDED')
      superseded += replies.filter(isError).length - errors.length
      // A job that has left its entry needs an id. It has then left its state too, unless a refill has moved it.
      const error = errors.find(each => reasonOf(each) !== 'JOB_NEEDS_ID')
      const isRefilled = jobs.some(
        (job, i) => numberIn(replies[i]) === 0 && tenantAt(textIn(job.get('entry'))) !== null,
      )
      if (error !== undefined) finish(error)
      else if (isRefilled) round(index, cursor)
      else round(index + Number(textIn(next) === '0'), textIn(next))
    })
  }
  const start = pageToken ? layout.resolve(pageToken) : { index: first, entry: '0' }
  // Without this a user who lacks the right would be told only when a job fits.
  const denial = ports.denial(caller, [
    'XJOB',
    action,
    layout.keys[first] as string,
    'ID',
    'j',
    ...groupWords(group),
  ])
  if (isError(start)) commands.soon(() => done(start))
  else if (denial !== null) commands.soon(() => done(denial))
  else round(start.index, start.entry)
}

/** The entry of a done job may be gone. */
function nameOf(job: ReadonlyMap<string, Reply>): Word[] {
  if (textIn(job.get('state')) !== 'done') return ['ENTRY', textIn(job.get('entry'))]
  const tenant = job.has('tenant') ? ['TENANT', bytesIn(job.get('tenant'))] : []
  return ['ID', bytesIn(job.get('id')), ...tenant]
}

function runAll(
  commands: JobCommands,
  all: readonly (readonly Word[])[],
  done: (replies: readonly Reply[]) => void,
): void {
  const replies: Reply[] = []
  let left = all.length
  if (left === 0) done(replies)
  for (const [i, words] of all.entries())
    commands.persist(words, reply => {
      replies[i] = reply
      left -= 1
      if (left === 0) done(replies)
    })
}
