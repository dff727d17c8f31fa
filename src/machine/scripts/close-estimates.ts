// Estimates of a command's work from UNDO_LEVEL on. Some in work.ts assume the worst, and would stop a quick script.

import type { Argv } from '../../base/argv.ts'
import type { CommandSpec } from '../command.ts'
import type { Estimate } from '../cost/work.ts'
import { parseInteger } from '../integers.ts'
import { encoded } from '../list/element.ts'

/** A shorter list counts as searched whole. */
const SEARCHED_WHOLE_MAX = 1024
/** These copy their string only if a reply shares it, and that reply has counted. */
const IN_PLACE: ReadonlySet<string> = new Set(['setbit', 'setrange'])

/** The word that a command looks for, and how many matches end its search. Below 0: from the tail; 0: none do. */
type Search = (argv: Argv) => readonly [word: number, count: number]

const SEARCHES: Readonly<Record<string, Search>> = {
  linsert: () => [3, 1],
  lpos: argv => [2, argv.count === 3 ? 1 : 0],
  lrem: argv => [3, Number(parseInteger(argv, 2) ?? 0)],
}

/** @param worst the estimate of work.ts */
export function closeEstimateOf({ name }: CommandSpec, worst: Estimate | null): Estimate | null {
  const search = SEARCHES[name]
  if (IN_PLACE.has(name)) return null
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
