// The key of a queue's table. `q` and `{q}` have the same companions otherwise, but each has a table of its own.

import { companionOf } from '../../delivery/companions.ts'

const SUFFIX = /:@jobs2?$/
const last = { queue: '', key: null as string | null }

/** @returns null: the queue has no companions */
export function tableKeyOf(queue: string): string | null {
  if (queue !== last.queue) {
    const isTag = queue.startsWith('{') && queue.indexOf('}') === queue.length - 1
    last.key = companionOf(queue, isTag ? '@jobs2' : '@jobs')
    last.queue = queue
  }
  return last.key
}

/** The queues whose companions begin with `prefix` and a colon. */
export function queuesWithPrefix(prefix: string): string[] {
  return [prefix.slice(1, -1), prefix].filter(queue => companionOf(queue, '') === `${prefix}:`)
}

/** @returns null: no table has this key */
export function queueOfTable(key: string): string | null {
  const end = key.search(SUFFIX)
  if (end < 0) return null
  return queuesWithPrefix(key.slice(0, end)).find(queue => tableKeyOf(queue) === key) ?? null
}
