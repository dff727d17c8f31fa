// Names of the queues on a key in which blocked writes wait.
//
//   list          BLPOP, BLMOVE and their like: they need a list with elements
//   zset          BZPOPMIN and its like: they need a sorted set with members
//   group NAME    XREADGROUP: it needs entries that are new to the group
//   peek NAME     XREADGROUP PEEK: it only needs to hear of such entries
//   (empty)       XREADGROUP with CLAIM: any change may serve it
//
// The machine names the queues. Replicas compare the names and never read them.

const GROUP = 'group '
const PEEK = 'peek '

export const LIST_QUEUE = 'list'
export const ZSET_QUEUE = 'zset'
/** The consumer that PEEK names for the workers at the leader's own node. */
export const LOCAL_PEEKER = '@leader'

export function groupQueue(group: string): string {
  return GROUP + group
}

export function peekQueue(group: string): string {
  return PEEK + group
}

export function isPeekQueue(queue: string): boolean {
  return queue.startsWith(PEEK)
}

/** The group whose queue has this name; null: it is not a group's. */
export function groupOfQueue(queue: string): string | null {
  if (isPeekQueue(queue)) return queue.slice(PEEK.length)
  return queue.startsWith(GROUP) ? queue.slice(GROUP.length) : null
}

/** Whether readers of streams wait in it. They are answered as well when their key is gone. */
export function isStreamQueue(queue: string): boolean {
  return queue === '' || groupOfQueue(queue) !== null
}
