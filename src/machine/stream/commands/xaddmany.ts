// XADDMANY appends a batch: several XADDs on one key that have the same options (docs/reference/batches.md).
//
//   XADDMANY key count [AFTER sequence] [option of XADD ...] id pairs field value ... [pairs field value ...] ...
//
// The first entry takes the path of XADD, and so do the others unless batch-shortcuts.ts has a quicker way to the same
// state. The trim waits for the last entry.

import { Argv } from '../../../base/argv.ts'
import { BATCH_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import { partitionOfKey } from '../../../base/partitions.ts'
import { isStreamQueue } from '../../blocking-queues.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail, type Reply } from '../../replies/reply.ts'
import { jobIdWord } from '../jobs/format.ts'
import { Stream } from '../stream.ts'
import { equalIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { type Shortcut, shortcutFor } from './batch-shortcuts.ts'
import { ReplyRuns } from './reply-runs.ts'
import {
  appendMayRead,
  applyXadd,
  finishAppends,
  foreseeAppends,
  notAboveZero,
  parseHead,
  XaddArgs,
} from './xadd.ts'

const COUNT_AT = 2
const AFTER_AT = 3
/** The memory of an entry's due time, or of a job's two keys, beyond the words that name them. */
const DELIVERY_BYTES = 512

const badCount = fail(`ERR a batch has 1 to ${limits.batchEntriesMax} entries. None was added`)
const badSequence = fail('ERR AFTER needs a sequence from 1 to 2^53 - 1')

type Batch = {
  readonly argv: Argv
  readonly count: number
  /** Its `firstField` is the word with the first entry's number of pairs. */
  readonly head: XaddArgs
  /** For each entry, the word after its last value. */
  readonly ends: readonly number[]
}

/** Word i as a number from 1 to `max`, or else 0. */
function numberAt(argv: Argv, i: number, max: number): number {
  const value = i < argv.count ? parseInteger(argv, i) : null
  return typeof value === 'number' && value >= 1 && value <= max ? value : 0
}

/** The number of a batch's entries; 0: it is malformed. */
export function countOf(argv: Argv): number {
  return numberAt(argv, COUNT_AT, limits.batchEntriesMax)
}

/** The word at which the options of XADD begin. */
function headAt(argv: Argv): number {
  return argv.is(AFTER_AT, 'AFTER') ? AFTER_AT + 2 : AFTER_AT
}

/** The producer's sequence that must be answered before this batch is applied; 0: there is none. */
export function predecessorOf(argv: Argv): number {
  return headAt(argv) === AFTER_AT ? 0 : numberAt(argv, AFTER_AT + 1, Number.MAX_SAFE_INTEGER)
}

function headOf(argv: Argv): XaddArgs | ErrorReply {
  const head = new XaddArgs()
  const fault = parseHead(head, argv, headAt(argv))
  if (fault !== null) return fault
  return head.id !== null && equalIds(head.id, MIN_ID) ? notAboveZero : head
}

/** Whether the batch is for a partition of a queue, and must not make it. */
export function needsPartition(argv: Argv): boolean {
  const head = headOf(argv)
  return !isError(head) && !head.makeStream && partitionOfKey(argv.key(1)) !== null
}

function deliveryOf(argv: Argv): XaddArgs['delivery'] {
  const head = headOf(argv)
  return isError(head) ? null : head.delivery
}

function parseBatch(argv: Argv): Batch | ErrorReply {
  const count = countOf(argv)
  if (count === 0) return badCount
  if (headAt(argv) > AFTER_AT && predecessorOf(argv) === 0) return badSequence
  const head = headOf(argv)
  if (isError(head)) return head
  const needsIds = (head.delivery?.rememberMs ?? null) !== null
  const ends: number[] = []
  let at = head.firstField
  for (let number = 1; number <= count; number += 1) {
    const pairs = numberAt(argv, at, (argv.count - at - 1) / 2)
    if (pairs === 0)
      return fail(
        `ERR entry ${number} of ${count} must be a number above 0 and as many fields with their values. None was added`,
      )
    if (needsIds && jobIdWord(argv, at + 1, at + 1 + 2 * pairs) < 0)
      return fail(
        `ERR entry ${number} of ${count} needs a field id that is not empty. None was added`,
      )
    at += 1 + 2 * pairs
    ends.push(at)
  }
  if (at === argv.count) return { argv, count, head, ends }
  return fail(`ERR the batch has words after its entry ${count}, which is the last. None was added`)
}

function applyBatch(state: Keyspace, { argv, count, head, ends }: Batch, at: ApplyContext): Reply {
  const key = argv.key(1)
  const before = lastIdAt(state, key)
  // XADD takes all words up to the end for fields, so it gets a view that ends with the current entry.
  const { buffer, bounds, start, database } = argv
  const entry = Object.assign(new Argv(), { buffer, bounds, start, database })
  const args = Object.assign(new XaddArgs(), head, { argv: entry, trims: false })
  const runs = new ReplyRuns()
  // A shortcut continues the reply's current run, so it applies only after an entry that was added.
  let shortcut = null as Shortcut | null
  let made: Shortcut | null = null
  entry.count = head.firstField
  for (const end of ends) {
    args.firstField = entry.count + 1
    entry.count = end
    if (shortcut?.append(entry, args.firstField) === true) {
      runs.extend()
      continue
    }
    entry.end = argv.to(end - 1) + 2
    const isAdded = runs.add(applyXadd(state, args, at))
    if (isAdded && end < argv.count) made ??= shortcutFor(state, key, head, at)
    shortcut = isAdded ? made : null
  }
  if (!equalIds(lastIdAt(state, key), before))
    finishAppends(state, key, state.stream(key) as Stream, head.trim, at, count)
  return runs.reply()
}

function lastIdAt(state: Keyspace, key: string): StreamId {
  const stream = state.stream(key)
  return stream instanceof Stream ? stream.lastId : MIN_ID
}

/** The XADD that has the batch's options. */
function singleOf(argv: Argv): Argv {
  const head = headOf(argv)
  const [from, to] = isError(head) ? [0, 0] : [headAt(argv), Math.min(head.firstField, argv.count)]
  const words = Array.from({ length: to - from }, (_, i) => argv.bytes(from + i))
  return Argv.from(['XADD', argv.bytes(1), ...(to > from ? words : ['*']), 'field', 'value'])
}

export const xaddmany = command<Batch>('xaddmany', {
  parse: parseBatch,
  level: () => BATCH_LEVEL,
  standsFor: argv => [singleOf(argv)],
  moreKeys: argv => deliveryOf(argv)?.acks.map(({ keyAt }) => keyAt) ?? [],
  prepared: ({ head }, argv, calendar, clock) =>
    head.delivery?.prepared(argv, calendar, clock.now(), headAt(argv)) ?? null,
  expands: argv =>
    deliveryOf(argv) === null ? 0 : countOf(argv) * (DELIVERY_BYTES + 2 * argv.length(1)),
  feeds: argv =>
    deliveryOf(argv)?.isDelayed === true
      ? []
      : [{ key: argv.latin1(1), count: countOf(argv), queue: isStreamQueue }],
  mayRead: (state, argv, { head }) => appendMayRead(state, argv, head),
  forecast: (state, argv, at, { head, count }) => foreseeAppends(state, argv, at, head, count),
  apply: applyBatch,
})
