// The IDs of an XACK as series: those of `XACK key group SERIES id count ...`, and those in a plain list.
// The options OWNER and DELIVERY come before either.

import type { Argv } from '../../../base/argv.ts'
import { SERIES_IDS_MAX, SERIES_SEQ_END } from '../../../base/id-series.ts'
import { type ErrorReply, fail, invalidStreamId } from '../../replies/reply.ts'
import { parseId } from '../id-text.ts'
import type { StreamId } from '../stream-id.ts'
import { numberAt } from './batch-entries.ts'

const tooMany = fail(
  `ERR the series have over ${SERIES_IDS_MAX} entries in all. None was acknowledged`,
)
const NO_COUNT = 'needs an ID and a count above 0'
const TOO_HIGH = 'needs IDs with a time below 2^53 and a sequence below 2^30'

/** @param before how many series come before it */
function badSeries(before: number, fault: string): ErrorReply {
  return fail(`ERR series ${before + 1} ${fault}. None was acknowledged`)
}

/** With a count above 1 it is an `IdSeries`. */
export type AckedIds = StreamId & { count: number }

/** The word after the group's name. */
export const FIRST_ACK_WORD = 3

/** The word after OWNER and DELIVERY, each of which may stand once. */
export function afterFence(argv: Argv): number {
  const i = FIRST_ACK_WORD
  const other = argv.is(i, 'OWNER') ? 'DELIVERY' : argv.is(i, 'DELIVERY') ? 'OWNER' : null
  if (other === null) return i
  return i + 2 < argv.count && argv.is(i + 2, other) ? i + 4 : i + 2
}

export function hasSeries(argv: Argv, from = afterFence(argv)): boolean {
  return from < argv.count && argv.is(from, 'SERIES')
}

function fitsSeries({ ms, seq }: StreamId, count: number): boolean {
  return typeof ms === 'number' && seq <= SERIES_SEQ_END - count
}

export function parseSeries(argv: Argv, from = afterFence(argv)): AckedIds[] | ErrorReply {
  const all: AckedIds[] = []
  let left = SERIES_IDS_MAX
  for (let i = from + 1; i < argv.count; i += 2) {
    const id = parseId(argv, i)
    if (id === null) return invalidStreamId
    const count = numberAt(argv, i + 1, Number.MAX_SAFE_INTEGER)
    if (count === 0) return badSeries(all.length, NO_COUNT)
    if (count > left) return tooMany
    if (count > 1 && !fitsSeries(id, count)) return badSeries(all.length, TOO_HIGH)
    left -= count
    all.push({ ms: id.ms, seq: id.seq, count })
  }
  return all.length === 0 ? badSeries(0, NO_COUNT) : all
}

/** The plain list from the word `from` on. */
export function parseFolded(argv: Argv, from: number): AckedIds[] | ErrorReply {
  const all: AckedIds[] = []
  let last = null as AckedIds | null
  for (let i = from; i < argv.count; i += 1) {
    const id = parseId(argv, i)
    if (id === null) return invalidStreamId
    if (last?.ms === id.ms && fitsSeries(id, 1) && (id.seq as number) - last.count === last.seq)
      last.count += 1
    else {
      last = { ms: id.ms, seq: id.seq, count: 1 }
      all.push(last)
    }
  }
  return all
}
