// What the subcommands of XJOB share: the queue and the group that they name, and their filter.

import { Argv } from '../../../../base/argv.ts'
import { JOBS_LEVEL, KEEPING_LEVEL, type Level, TENANTS_LEVEL } from '../../../../base/level.ts'
import { limits } from '../../../../base/limits.ts'
import type { Wait } from '../../../../base/wait.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import {
  type ErrorReply,
  fail,
  type Reply,
  syntaxError,
  wrongType,
} from '../../../replies/reply.ts'
import { lacksGroup } from '../../commands/group-lookup.ts'
import { parseTenant } from '../../tenants/commands.ts'
import { FILTER_BYTES_MAX, type JobFilter, type Listed, longFilter, NO_FILTER } from '../filter.ts'
import { JOB_STATES, WORKERS } from '../format.ts'
import { JobQueue } from '../job-queue.ts'
import { hasUnlistedPartitions } from '../partition-list.ts'
import { keyAt } from '../queue-keys.ts'

/** The words that name a job, with those of the command. */
export const NAMED_WORDS = 5
const LISTED: readonly Listed[] = [...JOB_STATES, 'recurring']

const badState = fail(`ERR the state must be one of ${LISTED.join(', ')}`)
export const badCursor = fail('ERR invalid cursor')

/** `group` is the one whose view of the jobs counts. */
export type OnQueue = {
  readonly key: string
  readonly group?: string
  /** The words name a tenant, a filter or a condition, so builds below TENANTS_LEVEL have answered with this. */
  readonly former?: ErrorReply | undefined
  readonly filter?: JobFilter
}

export function parseListed(argv: Argv, i: number): Listed | ErrorReply {
  return LISTED.find(state => argv.is(i, state.toUpperCase())) ?? badState
}

/**
 * Reads `[TENANT name] [PREFIX text] [ERROR text] [PARKED 0|1] [GROUP name]` from word `first` on. Only GROUP has a
 * fixed place.
 */
export function parseFiltered(
  argv: Argv,
  first: number,
): (OnQueue & { readonly filter: JobFilter }) | ErrorReply {
  const given: { -readonly [K in keyof JobFilter]?: JobFilter[K] } = {}
  let i = first
  for (; i + 1 < argv.count; i += 2) {
    const name = (['tenant', 'prefix', 'error', 'parked'] as const).find(each =>
      argv.is(i, each.toUpperCase()),
    )
    if (name === undefined || name in given) break
    if (name === 'parked') {
      if (!argv.is(i + 1, '0') && !argv.is(i + 1, '1')) return syntaxError
      given.parked = argv.is(i + 1, '1')
      continue
    }
    if (name !== 'tenant' && argv.length(i + 1) > FILTER_BYTES_MAX) return longFilter
    const value = name === 'tenant' ? parseTenant(argv, i + 1) : argv.latin1(i + 1)
    if (isError(value)) return value
    given[name] = value
  }
  const on = parseOnQueue(argv, i)
  return isError(on) ? on : { ...on, filter: { ...NO_FILTER, ...given } }
}

/** The level that the filter from word `first` on needs, if it has any words. */
export function levelOfFilter(argv: Argv, first: number): Level {
  for (let i = first; i + 1 < argv.count; i += 2) if (argv.is(i, 'PARKED')) return KEEPING_LEVEL
  return TENANTS_LEVEL
}

/** Reads the key, and `GROUP name` if those are the words from `i` on. */
export function parseOnQueue(argv: Argv, i: number): OnQueue | ErrorReply {
  const key = argv.latin1(2)
  if (argv.count === i) return { key }
  if (argv.count !== i + 2 || !argv.is(i, 'GROUP')) return syntaxError
  return argv.length(i + 1) > limits.keyBytesMax ? syntaxError : { key, group: argv.latin1(i + 1) }
}

/** Rights are checked without the state, so the name that a dead-letter stream has by default stands for any other. */
export function onDeadLetters(argv: Argv): Argv | null {
  const i = argv.count - 1
  const hasGroup = i > NAMED_WORDS && argv.is(i - 1, 'GROUP')
  if (!hasGroup || argv.length(2) + argv.length(i) > 2 * limits.keyBytesMax) return null
  const group = argv.latin1(i)
  const dead = group === WORKERS ? null : keyAt(argv.latin1(2), null, 'dead', group)
  return dead === null
    ? null
    : Argv.from([argv.bytes(0), argv.bytes(1), Buffer.from(dead, 'latin1')])
}

export function open(
  state: Keyspace,
  { key, group = WORKERS, former, filter }: OnQueue,
  at: ApplyContext,
): JobQueue | ErrorReply {
  const level = at.clusterLevel ?? at.level
  if (former !== undefined && level < TENANTS_LEVEL) return former
  if (typeof filter?.parked === 'boolean' && level < KEEPING_LEVEL) return syntaxError
  if (hasUnlistedPartitions(state, key, at)) return wrongType
  const queue = JobQueue.open(state, key, at.now, group)
  if (isError(queue) || group === WORKERS || queue.group !== null) return queue
  return lacksGroup(group)
}

export function reading<A extends OnQueue>(
  name: string,
  parse: (argv: Argv) => A | ErrorReply,
  read: (queue: JobQueue, args: A, at: ApplyContext) => Reply | Wait,
  level: (argv: Argv) => Level = () => JOBS_LEVEL,
): CommandSpec {
  return command(name, {
    parse,
    level,
    onCompanion: onDeadLetters,
    query(state, args, at) {
      const queue = open(state, args, at)
      return isError(queue) ? queue : read(queue, args, at)
    },
  })
}
