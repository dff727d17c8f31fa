// The commands by which a leader moves blocks into an extent, and back out of one that has few entries left.
//
//   slotcast.close   key id bytes    the oldest blocks in memory become the extent `id`, if they have `bytes`
//   slotcast.rewrite key name        the entries of that extent return to memory, from where they are closed again
//
// Only the log decides where extents begin and end, so all replicas have the same ones. Neither command changes what a
// client can see, so it may come late or twice. Logs contain these names, so they cannot change.

import { Argv } from '../../../base/argv.ts'
import { STORED_DELAYS_LEVEL } from '../../../base/level.ts'
import type { CommandSpec } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { OK, type Reply } from '../../replies/reply.ts'
import { Blocks } from '../blocks.ts'
import { type Stretch, stretchesOf } from '../delivery/closable.ts'
import type { Runs } from '../runs.ts'
import type { Stream } from '../stream.ts'
import type { ExtentTable } from './extent-table.ts'
import { storedAt } from './forecasts.ts'
import { StoredRun } from './stored-run.ts'

const CLOSE = 'slotcast.close'
const REWRITE = 'slotcast.rewrite'
/** A run before the tail does not grow, so it is closed with this part of the bytes. It decides the state. */
const SETTLED_SHARE = 1 / 64

export function closeCommand(key: string, id: string, bytes: number): Argv {
  return Argv.of(CLOSE, Buffer.from(key, 'latin1'), id, String(bytes))
}

/** The id in a `slotcast.close`; null: it is another command. */
export function closedIdOf(argv: Argv): string | null {
  return argv.count === 4 && argv.latin1(0) === CLOSE ? argv.latin1(2) : null
}

export function rewriteCommand(key: string, name: string): Argv {
  return Argv.of(REWRITE, Buffer.from(key, 'latin1'), name)
}

/** The first run in memory that is not the tail and is worth an extent; -1: there is none. */
function settledRun(runs: Runs, bytes: number): number {
  const least = bytes * SETTLED_SHARE
  if (runs.bytes - runs.storedBytes - runs.tail.bytes < least) return -1
  for (let r = 0; r < runs.size - 1; r += 1)
    if (runs.at(r) instanceof Blocks && runs.at(r).bytes >= least) return r
  return -1
}

function isWorth({ bytes, isSettled }: Stretch, wanted: number): boolean {
  return bytes >= wanted * (isSettled ? SETTLED_SHARE : 1)
}

/** Whether blocks that cannot grow are worth an extent of `bytes`. @param stretches see `stretchesOf` */
export function hasSettled(
  runs: Runs,
  bytes: number,
  stretches: readonly Stretch[] | null,
): boolean {
  return (
    stretches?.some(each => each.isSettled && isWorth(each, bytes)) ?? settledRun(runs, bytes) >= 0
  )
}

/** The most bytes that one run could move into extents; 0: fewer than `least`. */
export function closableBytes(stream: Stream, least: number): number {
  const { runs } = stream
  const stretches = stretchesOf(stream)
  let most = stretches?.reduce((max, { bytes }) => Math.max(max, bytes), 0) ?? runs.tail.sealedBytes
  if (
    stretches === null &&
    runs.bytes - runs.storedBytes - runs.tail.bytes >= Math.max(least, most)
  )
    for (let r = 0; r < runs.size - 1; r += 1)
      if (runs.at(r) instanceof Blocks) most = Math.max(most, runs.at(r).bytes)
  return most < least ? 0 : most
}

/** What `slotcast.close` does. */
export function closeExtent(runs: Runs, table: ExtentTable, id: string, bytes: number): void {
  const settled = settledRun(runs, bytes)
  if (settled >= 0) runs.close(settled, table, id, bytes)
  else if (runs.tail.sealedBytes >= bytes) runs.close(runs.size - 1, table, id, bytes)
}

/** Changes the stream at word 1 without a trace: no event, no wake-up, no time of access, no failed WATCH. */
function rearrange(state: Keyspace, argv: Argv, change: (stream: Stream) => void): Reply {
  const key = argv.latin1(1)
  const record = state.recordOf(key)
  const stream = state.inspect(key)
  if (record === null || stream?.type !== 'stream') return OK
  // An undo would repeat this command, and close the extent a second time.
  state.shared.savepoint?.release()
  state.table.beforeChange(record)
  change(stream)
  stream.releaseClosed()
  state.table.longStreams.note(key, stream)
  return OK
}

function runOf({ runs }: Stream, name: string): number {
  for (let r = 0; r < runs.size; r += 1) {
    const run = runs.at(r)
    if (run instanceof StoredRun && run.extent.name === name) return r
  }
  return -1
}

export const closeBlocks: CommandSpec = command(CLOSE, {
  parse: asIs,
  apply: (state, argv) =>
    rearrange(state, argv, stream => {
      const { extents, level } = state.shared
      const [id, bytes] = [argv.latin1(2), Number(parseInteger(argv, 3))]
      const stretches = level < STORED_DELAYS_LEVEL ? null : stretchesOf(stream)
      const first = stretches?.find(each => isWorth(each, bytes))
      if (stretches === null) closeExtent(stream.runs, extents, id, bytes)
      else if (first !== undefined)
        stream.runs.close(first.r, extents, id, Math.min(bytes, first.bytes), first.start)
    }),
})

export const rewriteExtent: CommandSpec = command(REWRITE, {
  parse: asIs,
  forecast(state, argv) {
    const stream = storedAt(state, argv.key(1))
    const r = stream === null ? -1 : runOf(stream, argv.latin1(2))
    if (stream === null || r < 0) return
    const { first, limit, length } = stream.runs.at(r)
    stream.foresee({ from: first, to: limit, count: length + 1 })
  },
  apply: (state, argv) =>
    rearrange(state, argv, stream => {
      const r = runOf(stream, argv.latin1(2))
      if (r >= 0) stream.runs.thaw(r)
    }),
})
