// XADDMANY appends a batch: several XADDs on one key that have the same options (docs/reference/batches.md).
//
//   XADDMANY key count [AFTER sequence] [option of XADD ...] id pairs field value ... [pairs field value ...] ...
//   XADDMANY key count [AFTER sequence] [option of XADD ...] id PACKED entries
//
// The first entry takes the path of XADD, and so do the others unless batch-shortcuts.ts has a quicker way to the same
// state. The trim waits for the last entry.

import { Argv } from '../../../base/argv.ts'
import { BATCH_LEVEL, LEVELS, type Level, TABLE_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import { partitionOfKey } from '../../../base/partitions.ts'
import { isStreamQueue } from '../../blocking-queues.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail, invalidStreamId, type Reply } from '../../replies/reply.ts'
import { type EntryFields, fieldsOf, findValue } from '../delivery/notes.ts'
import { JOB_FIELDS, jobIdWord } from '../jobs/format.ts'
import { Stream } from '../stream.ts'
import { equalIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { type BatchEntries, entriesOf, measureEntries, numberAt } from './batch-entries.ts'
import { type Shortcut, shortcutFor } from './batch-shortcuts.ts'
import { shown } from './group-lookup.ts'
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
const SHOWN_BYTES_MAX = 64

const badCount = fail(`ERR a batch has 1 to ${limits.batchEntriesMax} entries. None was added`)
const badSequence = fail('ERR AFTER needs a sequence from 1 to 2^53 - 1')
const sharedIid = fail(
  'ERR IDMP names one entry, so the others of the batch would be dropped as duplicates. None was added',
)

type Batch = {
  readonly argv: Argv
  readonly count: number
  /** Its `firstField` is the word after the ID. */
  readonly head: XaddArgs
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

function headOf(argv: Argv, level: Level = LEVELS.max): XaddArgs | ErrorReply {
  const head = new XaddArgs()
  const fault = parseHead(head, argv, headAt(argv), false, level)
  if (fault === invalidStreamId && head.firstField > 0)
    return unknownWord(argv, head.firstField - 1)
  if (fault !== null) return fault
  return head.id !== null && equalIds(head.id, MIN_ID) ? notAboveZero : head
}

/** It begins as the error of XADD does, since a library may have made the batch from calls with a wrong ID. */
function unknownWord(argv: Argv, at: number): ErrorReply {
  const word = shown(argv.latin1(at).slice(0, SHOWN_BYTES_MAX))
  return fail(
    `${invalidStreamId.text}: '${word}' is neither an ID nor an option that can come here. None was added`,
  )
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

function parseBatch(argv: Argv, level: Level = LEVELS.max): Batch | ErrorReply {
  const count = countOf(argv)
  if (count === 0) return badCount
  if (headAt(argv) > AFTER_AT && predecessorOf(argv) === 0) return badSequence
  const head = headOf(argv, level)
  if (isError(head)) return head
  if (count > 1 && head.producer > 0 && !head.isAuto) return sharedIid
  const measured = measureEntries(argv, head.firstField, count)
  if (isError(measured)) return measured
  const batch = { argv, count, head }
  const needsIds = (head.delivery?.rememberMs ?? null) !== null
  return (needsIds ? missingId(batch) : null) ?? batch
}

function missingId({ argv, count, head }: Batch): ErrorReply | null {
  const entries = entriesOf(argv, head.firstField)
  for (let number = 1; number <= count; number += 1) {
    entries.next()
    if (jobIdWord(entries.entry, entries.firstField, entries.entry.count) < 0)
      return fail(
        `ERR entry ${number} of ${count} needs a field id that is not empty. None was added`,
      )
  }
  return null
}

function* fieldsIn({ argv, count, head }: Batch): Generator<EntryFields> {
  const entries = entriesOf(argv, head.firstField)
  for (let left = count; left > 0; left -= 1) {
    entries.next()
    yield fieldsOf(entries.entry, entries.firstField)
  }
}

/** A parent cannot finish without its children, so a full disk takes them as it takes results. */
function childBytesOf(_state: Keyspace, argv: Argv): number | null {
  const batch = parseBatch(argv)
  const [first] = isError(batch) ? [] : fieldsIn(batch)
  return first && findValue(first, JOB_FIELDS.parent) >= 0 ? argv.end - argv.start : null
}

/** The fields of the last entry. Null: the batch is malformed. */
export function lastEntryOf(argv: Argv): BatchEntries | null {
  const batch = parseBatch(argv)
  if (isError(batch)) return null
  const entries = entriesOf(argv, batch.head.firstField)
  for (let left = batch.count; left > 0; left -= 1) entries.next()
  return entries
}

/** The memory that a batch may take beyond its own bytes. */
function expansionOf(argv: Argv): number {
  const head = headOf(argv)
  if (isError(head)) return 0
  const count = countOf(argv)
  const saved = measureEntries(argv, head.firstField, count)
  const delivery = head.delivery === null ? 0 : count * (DELIVERY_BYTES + 2 * argv.length(1))
  return isError(saved) ? 0 : saved + delivery
}

function applyBatch(state: Keyspace, { argv, count, head }: Batch, at: ApplyContext): Reply {
  const key = argv.key(1)
  const before = lastIdAt(state, key)
  const entries = entriesOf(argv, head.firstField)
  const args = Object.assign(new XaddArgs(), head, { argv: entries.entry, trims: false })
  const runs = new ReplyRuns()
  // A shortcut continues the reply's current run, so it applies only after an entry that was added.
  let shortcut = null as Shortcut | null
  let made: Shortcut | null = null
  for (let left = count; left > 0;) {
    entries.next()
    const added = shortcut?.append(entries) ?? 0
    runs.extend(added)
    left -= Math.max(added, 1)
    if (added > 0) continue
    entries.measure()
    args.firstField = entries.firstField
    const isAdded = runs.add(applyXadd(state, args, at))
    if (isAdded && left > 0) made ??= shortcutFor(state, key, head, at)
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
  parse: argv => parseBatch(argv),
  parseBeforeTables: argv => parseBatch(argv, TABLE_LEVEL - 1),
  level: argv => Math.max(BATCH_LEVEL, deliveryOf(argv)?.level ?? 0),
  standsFor: argv => [singleOf(argv)],
  moreKeys: argv => deliveryOf(argv)?.acks.map(({ keyAt }) => keyAt) ?? [],
  prepared: ({ head }, argv, calendar, clock) =>
    head.delivery?.prepared(argv, calendar, clock.now(), headAt(argv)) ?? null,
  expands: expansionOf,
  feeds: argv =>
    deliveryOf(argv)?.isDelayed === true
      ? []
      : [{ key: argv.latin1(1), count: countOf(argv), queue: isStreamQueue }],
  mayRead: (state, argv, { head }) => appendMayRead(state, argv, head),
  forecast: (state, argv, at, batch) =>
    foreseeAppends(state, argv, at, batch.head, batch.count, () => fieldsIn(batch)),
  stores: childBytesOf,
  apply: applyBatch,
})
