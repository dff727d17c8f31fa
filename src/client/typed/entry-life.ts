// The life of one entry, as XINFO ENTRY returns it. Moments are Unix ms.

import { itemsOf, namedOf, optionalOf, textOf } from '../entry.ts'
import type { Value } from '../session/value.ts'

export type EntryState = 'new' | 'held' | 'ready' | 'waiting' | 'leased' | 'done'

/** A failure. With the group's setting `history` also the end, with the reason `acknowledged` or `dead-letter`. */
export type EntryEvent = { readonly consumer: string; readonly at: number; readonly reason: string }

export type EntryLife = {
  readonly id: string
  /** The entry is in the stream. */
  readonly present: boolean
  /** When it leaves the stream. null: it has no end. */
  readonly endsAt: number | null
  readonly groups: readonly {
    readonly name: string
    readonly state: EntryState
    readonly consumer: string | null
    readonly deliveries: number
    /** When the state began, if that is known. */
    readonly since: number | null
    /** When the lease or the wait ends. */
    readonly until: number | null
    /** Oldest first. */
    readonly history: readonly EntryEvent[]
  }[]
}

export function lifeOf(value: Value): EntryLife {
  const named = namedOf(value)
  return {
    id: String(named.get('id')),
    present: named.get('present') === 1,
    endsAt: optionalOf(named.get('ends-at')),
    groups: itemsOf(named.get('groups')).map(item => {
      const group = namedOf(item)
      return {
        name: String(group.get('name')),
        state: String(group.get('state')) as EntryState,
        consumer: textOf(group.get('consumer')),
        deliveries: Number(group.get('deliveries')),
        since: optionalOf(group.get('since')),
        until: optionalOf(group.get('until')),
        history: itemsOf(group.get('history')).map(event => {
          const [consumer, at, reason] = itemsOf(event)
          return { consumer: String(consumer), at: Number(at), reason: String(reason) }
        }),
      }
    }),
  }
}
