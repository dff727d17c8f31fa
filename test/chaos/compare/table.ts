// The results as the Markdown table of docs/benchmarks.md.

import { spreadOf } from '../../../bench/statistics.ts'
import { FAULTS, type Fault } from './round.ts'
import type { Tally } from './tally.ts'

export type Row = {
  readonly fault: Fault
  readonly system: string
  /** One for each round; null: the round could not be finished. */
  readonly rounds: readonly (Tally | null)[]
}

const HEADS = ['Fault', 'System', 'Acknowledged', 'Lost', 'Doubled', 'Seconds without service']

/** Writes are summed over the rounds. The seconds are their median, with the range. */
export function tableOf(rows: readonly Row[]): string {
  const body = rows.map(({ fault, system, rounds }, i) => {
    const tallies = rounds.filter(round => round !== null)
    const failed = rounds.length - tallies.length
    return [
      fault === rows[i - 1]?.fault ? '' : FAULTS[fault],
      failed > 0 ? `${system} (${failed} of ${rounds.length} rounds failed)` : system,
      ...(tallies.length > 0 ? figuresOf(tallies) : ['', '', '', '']),
    ]
  })
  return [HEADS, HEADS.map(() => '---'), ...body]
    .map(cells => `|${cells.map(cell => (cell === '' ? ' ' : ` ${cell} `)).join('|')}|`)
    .join('\n')
}

function figuresOf(tallies: readonly Tally[]): string[] {
  const sums = (['acknowledged', 'lost', 'doubled'] as const).map(count =>
    tallies.reduce((sum, tally) => sum + tally[count], 0).toLocaleString('en-US'),
  )
  const { median, min, max } = spreadOf(tallies.map(tally => tally.secondsWithoutService))
  const range = tallies.length > 1 ? ` (${min.toFixed(1)} to ${max.toFixed(1)})` : ''
  return [...sums, median.toFixed(1) + range]
}
