// Lets keyspace notifications and a second listener share the one listener that a shard has.
//
// An event comes without its class if either of them wants it, so the class is read from its name.

import { EVENT, type KeyListener } from '../../machine/keys/key-events.ts'

/** The first match counts. */
const CLASS_BY_NAME: readonly (readonly [RegExp, number])[] = [
  [/^(del|expire|persist|restore|(rename|move|copy)_.+)$/, EVENT.GENERIC],
  [/^(set.*|incr.*|append)$/, EVENT.STRING],
  [/^(l.+|rpush|rpop|sortstore)$/, EVENT.LIST],
  [/^s/, EVENT.SET],
  [/^h/, EVENT.HASH],
  [/^z/, EVENT.ZSET],
  [/^x/, EVENT.STREAM],
  [/^expired$/, EVENT.EXPIRED],
  [/^keymiss$/, EVENT.MISS],
  [/^new$/, EVENT.NEW],
]
const known = new Map<string, number>()

/** 0: notifications have no such event. */
function classOf(event: string): number {
  let found = known.get(event)
  if (found === undefined) {
    found = CLASS_BY_NAME.find(([names]) => names.test(event))?.[1] ?? 0
    known.set(event, found)
  }
  return found
}

/** @param other takes all events but misses */
export function bothOf(notifier: KeyListener, other: KeyListener): KeyListener {
  const listenersOf = (event: string): readonly KeyListener[] => {
    const eventClass = classOf(event)
    if (eventClass === EVENT.MISS) return [notifier]
    return (notifier.classes & eventClass) === 0 ? [other] : [notifier, other]
  }
  return {
    classes: notifier.classes | other.classes,
    onEvent: (event, key, database) => {
      for (const listener of listenersOf(event)) listener.onEvent(event, key, database)
    },
    isWanted: (event, key, database) =>
      listenersOf(event).some(each => each.isWanted?.(event, key, database) !== false),
    missed: (event, key, database) => {
      for (const listener of listenersOf(event)) listener.missed?.(event, key, database)
    },
  }
}
