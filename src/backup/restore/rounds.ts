// Undoes several losses with one restore for each. The latest goes first, since a stream only takes entries in front.

import type { CommandId } from './commands.ts'
import type { PastKey } from './past-keys.ts'

/** Further keys are looked at again, and reported as left out. */
const SEEN_MAX = 1_000_000

/** Each round names all these shards. Otherwise one would stop at another's time, and lack its last writes. */
export function roundsOf<T extends CommandId>(commands: readonly T[]): T[][] {
  const sorted = commands.toSorted(
    (a, b) => a.shard - b.shard || b.index - a.index || b.position - a.position,
  )
  const byShard = [...Map.groupBy(sorted, ({ shard }) => shard).values()]
  const length = byShard.reduce((most, own) => Math.max(most, own.length), 0)
  return Array.from({ length }, (_, i) => byShard.flatMap(own => own[i] ?? own.slice(-1)))
}

/** The keys that the rounds have come to. One that was deleted and made again has another number. */
export class SeenKeys {
  round = 0
  readonly #rounds = new Map<string, number>()

  /** Notes the key. @returns false: an earlier round had it, in a newer state */
  isNew({ database, record }: PastKey): boolean {
    const name = `${database} ${record.number} ${record.key}`
    const first = this.#rounds.get(name)
    if (first === undefined && this.#rounds.size < SEEN_MAX) this.#rounds.set(name, this.round)
    return first === undefined || first === this.round
  }

  *newOf(keys: Iterable<PastKey>): Generator<PastKey> {
    for (const key of keys) if (this.isNew(key)) yield key
  }
}
