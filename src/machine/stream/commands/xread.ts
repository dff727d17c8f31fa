// XREAD: entries after given IDs from several streams. With BLOCK it waits for new ones.

import type { Argv } from '../../../base/argv.ts'
import { Wait } from '../../../base/wait.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  bulk,
  type ErrorReply,
  fail,
  invalidStreamId,
  NULL_ARRAY,
  type Reply,
} from '../../replies/reply.ts'
import { readReplay } from '../extents/replays.ts'
import { parseId } from '../id-text.ts'
import { entryReply, Stream } from '../stream.ts'
import { compareIds, MIN_ID, nextId, previousId, type StreamId } from '../stream-id.ts'
import { bounded, mayShorten } from './read-bounds.ts'
import { ReadBudget } from './read-budget.ts'
import { parseRead, ReadArgs } from './read-options.ts'

const unbalanced = fail(
  "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.",
)
const onlyInGroups = fail(
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
)

/** `new`: entries added from now on (`$`). `last`: the last entry (`+`). */
type After = StreamId | 'new' | 'last'

class XreadArgs extends ReadArgs<After> {
  /**
   * The command ran before and had to wait. Then `after` has only IDs: `$` and `+` became IDs at the
   * first run, so that a woken read knows where it began to wait.
   */
  waited = false
}

function parseAfter(argv: Argv, i: number): After | ErrorReply {
  if (argv.is(i, '$')) return 'new'
  if (argv.is(i, '+')) return 'last'
  if (argv.is(i, '>')) return onlyInGroups
  return parseId(argv, i) ?? invalidStreamId
}

const FORM = { isGroup: false, unbalanced, parseAfter }

/** Turns `$` and `+` into IDs. */
function freeze(stream: Stream | null, after: After): StreamId {
  if (after === 'new') return stream === null ? MIN_ID : stream.lastId
  if (after !== 'last') return after
  if (stream === null) return MIN_ID
  return stream.length === 0 ? stream.lastId : (previousId(stream.topId()) ?? MIN_ID)
}

/**
 * Whether a waiting read would find entries. A key that now has another type does not end the wait by
 * itself.
 */
function isServable(state: Keyspace, args: XreadArgs): boolean {
  return args.keys.some((key, i) => {
    const stream = state.stream(key)
    return stream instanceof Stream && compareIds(stream.topId(), args.after[i] as StreamId) > 0
  })
}

function wouldWait(state: Keyspace, { timeout, keys, after }: XreadArgs): boolean {
  if (timeout === null) return false
  return keys.every((key, i) => {
    const bound = after[i] as After | ErrorReply
    if (typeof bound === 'object' && 'kind' in bound) return false
    const value = state.inspect(key)
    if (value === null) return true
    return value instanceof Stream && compareIds(value.topId(), freeze(value, bound)) <= 0
  })
}

function queryXread(state: Keyspace, args: XreadArgs, at: ApplyContext): Reply | Wait {
  if (!args.waited) return read(state, args, at)
  if (!isServable(state, args)) return new Wait(args.keys, args.timeout ?? 0)
  if (args.keys.length > 1) return read(state, args, at)
  const { wokenRead } = state.shared
  const [key = ''] = args.keys
  const stream = state.peek(key) as Stream
  const same = wokenRead.replyFor(stream, args)
  if (same !== null) {
    state.noteRead(key)
    return same
  }
  const { left } = at.room
  const reply = read(state, args, at)
  if (!(reply instanceof Wait) && !at.room.isSpent)
    wokenRead.keep(stream, args, reply, left - at.room.left)
  return reply
}

function read(state: Keyspace, args: XreadArgs, { room, now }: ApplyContext): Reply | Wait {
  const items: Reply[] = []
  const budget = new ReadBudget(args)
  for (const [i, key] of args.keys.entries()) {
    const stream = state.stream(key)
    if (isError(stream)) return stream
    if (stream !== null) stream.readAt = now
    const bound = args.after[i] as After | ErrorReply
    if (typeof bound === 'object' && 'kind' in bound) return bound
    const after = freeze(stream, bound)
    args.after[i] = after
    if (stream === null || compareIds(stream.topId(), after) <= 0) continue
    if (budget.isSpent) continue
    budget.beginStream(key)
    const entries: Reply[] = []
    const count = Math.min(args.count, budget.entriesLeft)
    const bytesMax = Math.min(args.maxSize, room.left)
    stream.foresee({ from: nextId(after) ?? after, count, bytesMax })
    stream.after(after, entry => {
      const bounds = entry.bounds()
      // The next read returns the rest. At least one entry always fits.
      if (budget.isSpent || (items.length + entries.length > 0 && !room.hasFor(bounds)))
        return false
      room.entry(bounds)
      const id = { ms: entry.ms, seq: entry.seq }
      budget.add(id, bounds)
      entries.push(entryReply(id, entry.bytes, bounds))
      return entries.length < args.count
    })
    // The key alone may exhaust the budget.
    if (entries.length > 0) items.push(bulk(Buffer.from(key, 'latin1')), array(entries))
  }
  if (items.length > 0) return { kind: 'pairs', items }
  if (args.timeout === null) return NULL_ARRAY
  args.waited = true
  return new Wait(args.keys, args.timeout)
}

export const xread = command<XreadArgs>('xread', {
  // A blocked read keeps its arguments.
  parse: argv => parseRead(argv, FORM, new XreadArgs()),
  bounded,
  replays: (state, args) => readReplay(state, args, mayShorten(args)),
  wouldWait,
  query: queryXread,
})
