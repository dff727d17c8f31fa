// Tables, with one line for each row. A library for them took a tenth of the CPU time of `ctl status`.

import { safeText } from './untrusted.ts'

export type Cell = string | number

const GAP = '  '
/** A wider cell shifts the rest of its own line only. */
const WIDTH_MAX = 48

/** A table with borders. */
export function boxed(head: readonly string[], rows: readonly (readonly Cell[])[]): string {
  const texts = [head, ...rows].map(cells => cells.map(cell => safeText(`${cell}`)))
  const widths = head.map((_, i) =>
    texts.reduce((most, cells) => Math.max(most, cells[i]?.length ?? 0), 0),
  )
  const rule = ([left, middle, right]: string): string =>
    `${left}${widths.map(width => '─'.repeat(width + 2)).join(middle)}${right}`
  const [first, ...others] = texts.map(
    cells => `│ ${widths.map((width, i) => (cells[i] ?? '').padEnd(width)).join(' │ ')} │`,
  )
  return [rule('┌┬┐'), first, rule('├┼┤'), ...others, rule('└┴┘')].join('\n')
}

/**
 * A table without borders, which grep, sort and awk can read.
 *
 * @param head a title that ends with `>` aligns its column to the right
 */
export function columns(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head.map(title => title.replace(/>$/, '')), ...rows]
  const widths = head.map((_, i) =>
    lines.reduce((most, { [i]: cell = '' }) => Math.max(most, Math.min(cell.length, WIDTH_MAX)), 0),
  )
  const aligned = (cell: string, i: number): string =>
    head[i]?.endsWith('>') ? cell.padStart(widths[i] ?? 0) : cell.padEnd(widths[i] ?? 0)
  return lines.map(cells => cells.map(aligned).join(GAP).trimEnd()).join('\n')
}
