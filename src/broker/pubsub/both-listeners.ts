// Lets keyspace notifications and a second listener share the one listener that a shard has.

import type { KeyListener } from '../../machine/keys/key-events.ts'

export function bothOf(first: KeyListener, second: KeyListener): KeyListener {
  const listenersOf = (eventClass: number): readonly KeyListener[] =>
    [first, second].filter(({ classes }) => (classes & eventClass) !== 0)
  return {
    classes: first.classes | second.classes,
    onEvent: (event, key, database, eventClass) => {
      for (const each of listenersOf(eventClass)) each.onEvent(event, key, database, eventClass)
    },
    isWanted: (event, key, database, eventClass) =>
      listenersOf(eventClass).some(
        each => each.isWanted?.(event, key, database, eventClass) !== false,
      ),
    missed: (event, key, database, eventClass) => {
      for (const each of listenersOf(eventClass)) each.missed?.(event, key, database, eventClass)
    },
  }
}
