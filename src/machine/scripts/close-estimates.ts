// Estimates of a command's work from UNDO_LEVEL on. Some in work.ts assume the worst, and would stop a quick script.

import type { Argv } from '../../base/argv.ts'
import { FENCE_LEVEL, SERIES_LEVEL } from '../../base/level.ts'
import type { CommandSpec } from '../command.ts'
import type { Estimate } from '../cost/work.ts'
import { parseInteger } from '../integers.ts'
import { encoded } from '../list/element.ts'
import {
  afterFence,
  FIRST_ACK_WORD,
  hasSeries,
  parseSeries,
} from '../stream/commands/ack-series.ts'

/** A shorter list counts as searched whole. */
const SEARCHED_WHOLE_MAX = 1024

/** The word that a command looks for, and how many matches end its search. Below 0: from the tail; 0: none do. */
type Search = (argv: Argv) => readonly [word: number, count: number]

const SEARCHES: Readonly<Record<string, Search>> = {
  linsert: () => [3, 1],
  lpos: argv => [2, argv.count === 3 ? 1 : 0],
  lrem: argv => [3, Number(parseInteger(argv, 2) ?? 0)],
}

/** Approximate microseconds to acknowledge an entry. */
const ACK = 1

/** The words of an XACK show its work, unless they name series. */
const seriesWork: Estimate = ({ shared }, argv) => {
  const from = shared.level >= FENCE_LEVEL ? afterFence(argv) : FIRST_ACK_WORD
  const all = shared.level >= SERIES_LEVEL && hasSeries(argv, from) ? parseSeries(argv, from) : null
  return Array.isArray(all) ? all.reduce((sum, { count }) => sum + count * ACK, 0) : 0
}

/** @param worst the estimate of work.ts */
export function closeEstimateOf(spec: CommandSpec, worst: Estimate | null): Estimate | null {
  if (spec.name === 'xack') return seriesWork
  const search = SEARCHES[spec.name]
  if (spec.writesInPlace) return null
  if (search === undefined || worst === null) return worst
  return (state, argv, args) => {
    const whole = worst(state, argv, args)
    const list = state.inspect(argv.key(1))
    if (list?.type !== 'list' || list.length <= SEARCHED_WHOLE_MAX) return whole
    const [word, count] = search(argv)
    if (count === 0) return whole
    let left = Math.abs(count)
    let passed = list.length
    const element = encoded(argv.buffer, argv.from(word), argv.to(word))
    list.eachOf(element, list.length, count < 0, index => {
      left -= 1
      if (left === 0) passed = count < 0 ? list.length - index : index + 1
      return left > 0
    })
    return (whole * Math.max(passed, SEARCHED_WHOLE_MAX)) / list.length
  }
}
