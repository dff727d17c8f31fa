// The limit that a node gives an XREAD or XREADGROUP whose client has set none.

import { Argv } from '../../../base/argv.ts'
import type { ReadArgs } from './read-options.ts'

type Args = Readonly<ReadArgs<unknown>>

/** A client that reads at most this many entries is expected to know their size, so its reply is not limited. */
const FEW_ENTRIES = 1000

function isUnbounded({ maxSize, count, maxCount }: Args): boolean {
  return maxSize === Number.POSITIVE_INFINITY && Math.min(count, maxCount) > FEW_ENTRIES
}

/** Whether its client reads in a loop. Of several streams, a short reply would have only the first. */
export function mayShorten(args: Args): boolean {
  const isLoop = args.timeout !== null && (!args.hasGroup || args.after[0] === 'new')
  return isLoop && args.keys.length === 1 && isUnbounded(args)
}

/** Adds MAXSIZE to calls without a limit. The next call returns the rest. */
export function bounded(args: Args, argv: Argv, bytes: number): Argv | null {
  if (!isUnbounded(args)) return null
  const streams = argv.count - args.keys.length * 2 - 1
  const words: (string | Uint8Array)[] = []
  for (let i = 0; i < argv.count; i += 1) {
    if (i === streams) words.push('MAXSIZE', String(bytes))
    words.push(argv.bytes(i))
  }
  const bound = new Argv()
  bound.assign(words)
  return bound
}
