// Tells whether a read is a *replay*, one that begins in an extent, and about how large it is. It reads no file.

import type { Replay } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { ENTRY_BYTES } from '../../replies/reply-room.ts'
import type { ReadArgs } from '../commands/read-options.ts'
import type { Stream } from '../stream.ts'
import { compareIds, MAX_ID, MIN_ID, nextId, type StreamId } from '../stream-id.ts'
import { storedAt } from './forecasts.ts'
import type { Reading } from './look-ahead.ts'
import { StoredRun } from './stored-run.ts'

/** A read that goes through more runs is large in any case. */
const RUNS_MAX = 16
/** See `Replay.bytesMax`. */
const SHORT_BYTES = 128 * 1024

/** For XRANGE and XREVRANGE. */
export function rangeReplay(stream: Stream | null, reading: Reading): Replay | null {
  const { from, to = MAX_ID, count, bytesMax = Number.POSITIVE_INFINITY, isReverse } = reading
  // A range of one ID is a lookup.
  if (stream === null || compareIds(from, to) >= 0) return null
  const { runs } = stream
  const [lowest, highest] = [runs.find(from), runs.find(to)]
  const first = runs.at(isReverse ? highest : lowest)
  if (!(first instanceof StoredRun)) return null
  let length = 0
  for (let i = 0; i <= Math.min(highest - lowest, RUNS_MAX) && length < count; i += 1)
    length += runs.at(isReverse ? highest - i : lowest + i).length
  const entryBytes = first.bytes / first.length
  const entries = Math.min(count, length, Math.ceil(bytesMax / entryBytes))
  return { streams: [stream], group: null, entries, bytes: entries * (entryBytes + ENTRY_BYTES) }
}

/** For XREAD and XREADGROUP. @param mayShorten the client will ask for the rest */
export function readReplay(
  state: Keyspace,
  args: Readonly<ReadArgs<StreamId | 'new' | 'last'>>,
  mayShorten = false,
): Replay | null {
  if (args.peeks) return null
  const group = args.hasGroup ? args.group : null
  const bytesMax = mayShorten ? SHORT_BYTES : undefined
  const streams: Stream[] = []
  let [entries, bytes] = [0, 0]
  for (const [i, key] of args.keys.entries()) {
    const stream = storedAt(state, key)
    if (stream === null) continue
    const named = args.after[i]
    // The command that makes the group may be just ahead in the pipeline.
    const after =
      named === 'new' && group !== null ? (stream.groups.get(group)?.lastId ?? MIN_ID) : named
    if (typeof after !== 'object' || 'kind' in after) continue
    const part = rangeReplay(stream, {
      from: nextId(after) ?? after,
      count: Math.min(args.count, args.maxCount - entries),
      bytesMax: Math.max(0, (bytesMax ?? args.maxSize) - bytes),
    })
    if (part === null) continue
    streams.push(stream)
    entries += part.entries
    bytes += part.bytes
  }
  return streams.length === 0 ? null : { streams, group, entries, bytes, bytesMax }
}
