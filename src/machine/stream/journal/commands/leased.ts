// What the commands of a worker on its jobs' journals share: `XJOB name key worker`, and then the jobs.
//
// Each job is named by its entry and its delivery, and nothing is done for it unless that delivery holds the lease.

import { Argv } from '../../../../base/argv.ts'
import { JOURNAL_LEVEL } from '../../../../base/level.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import { parseInteger } from '../../../integers.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { type ErrorReply, fail, integer, type Reply, ZERO } from '../../../replies/reply.ts'
import { notUpgraded } from '../../commands/delivery-options.ts'
import { fenceOf, isOwnAttempt } from '../../delivery/fence.ts'
import { type DeliveryStep, stepOn } from '../../delivery/step.ts'
import type { Group } from '../../groups/group.ts'
import { parseId } from '../../id-text.ts'
import { WORKERS } from '../../jobs/format.ts'
import type { Stream } from '../../stream.ts'
import type { Half, StreamId } from '../../stream-id.ts'
import { badName } from '../errors.ts'
import { BATCH_MAX, NAME_BYTES_MAX } from '../format.ts'

export const FIRST_JOB_WORD = 4

export type LeasedJob = { readonly entryId: StreamId; readonly delivery: Half }
export type OfWorker = { readonly key: string; readonly worker: string }
export type Worked = {
  readonly stream: Stream
  readonly group: Group
  /** Otherwise it answers as XCLAIM RENEW does: 0 if that delivery is over, or -1 if its job was removed. */
  isLeased(job: LeasedJob): true | Reply
}

export const badJobs = fail(
  `ERR syntax error, or more than ${BATCH_MAX} jobs, names or outcomes in one command`,
)
const REMOVED = integer(-1)

export const level = (): number => JOURNAL_LEVEL

export function parseWorker(argv: Argv): OfWorker {
  return { key: argv.latin1(2), worker: argv.latin1(3) }
}

export function parseLeased(argv: Argv, i: number): LeasedJob | ErrorReply {
  const [entryId, delivery] = [parseId(argv, i), parseInteger(argv, i + 1)]
  return entryId === null || delivery === null ? badJobs : { entryId, delivery }
}

export function parseCellName(argv: Argv, i: number): string | ErrorReply {
  return argv.length(i) === 0 || argv.length(i) > NAME_BYTES_MAX ? badName : argv.latin1(i)
}

/** Parses the words from `first` on, `width` at a time. */
export function parseEach<T>(
  argv: Argv,
  first: number,
  width: number,
  parse: (i: number) => T | ErrorReply,
): T[] | ErrorReply {
  const count = (argv.count - first) / width
  if (!Number.isInteger(count) || count > BATCH_MAX) return badJobs
  const all: T[] = []
  for (let i = first; i < argv.count; i += width) {
    const each = parse(i)
    if (isError(each)) return each
    all.push(each)
  }
  return all
}

/** @returns null: the queue or its group is gone, and so is every lease */
export function workedBy(state: Keyspace, { key, worker }: OfWorker): Worked | null {
  const stream = state.stream(key)
  if (stream === null || isError(stream)) return null
  const group = stream.groups.get(WORKERS)
  if (!group?.management) return null
  const { owner } = fenceOf(group, worker, null)
  const isLeased = ({ entryId, delivery }: LeasedJob): true | Reply => {
    if (!group.pending.seek(entryId) || !isOwnAttempt(group, { owner, delivery })) return ZERO
    return stream.queue?.isRemoved(entryId) === true ? REMOVED : true
  }
  return { stream, group, isLeased }
}

/** Runs a write on the queue in word 2. @param gone the reply if there is no such stream */
export function onQueue<A extends { readonly key: string }>(
  gone: (args: A) => Reply,
  write: (step: DeliveryStep, args: A) => Reply,
): (state: Keyspace, args: A, at: ApplyContext) => Reply {
  return (state, args, at) => {
    if (at.level < JOURNAL_LEVEL) return notUpgraded
    const stream = state.stream(args.key)
    if (stream === null || isError(stream)) return gone(args)
    return write(stepOn(state, args.key, stream, at), args)
  }
}

/** These commands have no rights of their own. @param words of the command that stands in, with null for the key */
export function needsRightsOf(
  ...commands: readonly (readonly (string | null)[])[]
): NonNullable<CommandSpec['standsFor']> {
  return argv => commands.map(words => Argv.from(words.map(word => word ?? argv.bytes(2))))
}

export const READS_JOBS = ['XREADGROUP', 'GROUP', WORKERS, '', 'STREAMS', null, '>'] as const
export const ENDS_JOBS = ['XNACK', null, WORKERS, 'SILENT', 'IDS', '1', '0'] as const
export const GETS_JOBS = ['XJOB', 'GET', null, 'ENTRY', '0'] as const
export const REMOVES_JOBS = ['XJOB', 'REMOVE', null, 'ENTRY', '0'] as const
export const ADDS_JOBS = ['XADD', null, '*', 'data', '0'] as const
