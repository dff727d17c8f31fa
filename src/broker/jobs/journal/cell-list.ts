// Reads the cells of one job for people to see.

import type { Ms } from '../../../base/types.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import type { CellState } from '../../../machine/stream/journal/cell.ts'
import { CELLS_MAX, type CellKind } from '../../../machine/stream/journal/format.ts'
import { type Done, type JobCommands, onSuccess } from '../commands.ts'
import { bytesIn, type CellInfo, itemsOf, namedIn, numberIn, textIn } from '../replies.ts'

/** @param entry within the stream `key` @param done gets them oldest first */
export function listCells(
  commands: JobCommands,
  key: string,
  entry: string,
  done: Done<CellInfo[]>,
): void {
  const cells = new Map<string, CellInfo>()
  const read = (cursor: number): void =>
    commands.persist(
      ['XJOB', 'CELLS', key, entry, String(cursor)],
      onSuccess(done, reply => {
        const [next, page] = itemsOf(reply)
        const { size } = cells
        for (const cell of itemsOf(page).map(cellIn)) cells.set(cell.name, cell)
        // If somebody has deleted the table, the cells that were made again form a circle.
        const isLast = numberIn(next) === 0 || cells.size === size || cells.size >= CELLS_MAX
        if (isLast) done([...cells.values()].reverse())
        else read(numberIn(next))
      }),
    )
  read(0)
}

function cellIn(reply: Reply): CellInfo {
  const named = namedIn(reply)
  const text = (name: string): string => textIn(named.get(name))
  const number = (name: string): Ms => numberIn(named.get(name))
  const value = bytesIn(named.get('value'))
  const counts = { count: number('count'), done: number('done'), failed: number('failed') }
  return {
    name: text('name'),
    kind: text('kind') as CellKind,
    state: text('state') as CellState,
    value: value.length === 0 ? undefined : value,
    valueBytes: number('value-bytes'),
    startedAt: number('started-at'),
    dueAt: number('due-at'),
    endedAt: number('ended-at'),
    children: named.has('queue')
      ? { queue: text('queue'), idPrefix: text('id-prefix'), ...counts }
      : undefined,
  }
}
