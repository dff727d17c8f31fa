// The keys of a queue's tables. `q` and `{q}` have the same companions otherwise, but each has tables of its own.

import { companionOf } from '../../delivery/companions.ts'

const SUFFIX = /:@(?:jobs|cells)2?$/

/** The function remembers its last result, since a command asks for each of its jobs. */
function keysWith(suffix: string): (queue: string) => string | null {
  const last = { queue: '', key: null as string | null }
  return queue => {
    if (queue !== last.queue) {
      const isTag = queue.startsWith('{') && queue.indexOf('}') === queue.length - 1
      last.key = companionOf(queue, isTag ? `${suffix}2` : suffix)
      last.queue = queue
    }
    return last.key
  }
}

/** The key of the table of ids; null: the queue has no companions. */
export const tableKeyOf = keysWith('@jobs')
/** The key of the table of cells (journal/cell-table.ts); null: the queue has no companions. */
export const cellsKeyOf = keysWith('@cells')

/** The queues whose companions begin with `prefix` and a colon. */
export function queuesWithPrefix(prefix: string): string[] {
  return [prefix.slice(1, -1), prefix].filter(queue => companionOf(queue, '') === `${prefix}:`)
}

/** @returns null: no table of either kind has this key */
export function queueOfTable(key: string): string | null {
  const end = key.search(SUFFIX)
  if (end < 0) return null
  const isOwner = (queue: string): boolean => tableKeyOf(queue) === key || cellsKeyOf(queue) === key
  return queuesWithPrefix(key.slice(0, end)).find(isOwner) ?? null
}
