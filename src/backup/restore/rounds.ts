// Undoes several losses with one restore for each. The latest goes first, since a stream only takes entries in front.

import type { Ms } from '../../base/types.ts'
import type { CommandId } from './commands.ts'
import type { Step } from './deletions.ts'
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

type Loss = CommandId & { readonly time: Ms; readonly step: Step | null }
type Round = { readonly before: readonly CommandId[]; readonly only: Step | undefined }

/** The deletion of a partitioned queue is in all shards, so it gets a round of its own, for only that queue. */
export function separateRoundsOf(losses: readonly Loss[]): Round[] {
  const dropOf = (loss?: Loss): Step | undefined =>
    loss?.step?.kind === 'begin' ? loss.step : undefined
  const timeOf = (round: readonly Loss[]): Ms =>
    round.reduce((least, { time }) => Math.min(least, time), Infinity)
  return [
    ...losses.filter(dropOf).map(loss => [loss]),
    ...roundsOf(losses.filter(loss => !dropOf(loss))),
  ]
    .sort((a, b) => timeOf(b) - timeOf(a))
    .map(round => ({
      before: round.map(({ shard, index, position }) => ({ shard, index, position })),
      only: dropOf(round[0]),
    }))
}

/** The keys that the rounds have come to. One that was deleted and made again has another number. */
export class SeenKeys {
  round = 0
  readonly #rounds = new Map<string, number>()

  /** Notes the key. @returns false: an earlier round had it, in a newer state */
  isNew({ database, record, backlog }: PastKey): boolean {
    // A backlog may come only with its queue, and its shard takes no job twice.
    if (backlog !== undefined) return true
    const name = `${database} ${record.number} ${record.key}`
    const first = this.#rounds.get(name)
    if (first === undefined && this.#rounds.size < SEEN_MAX) this.#rounds.set(name, this.round)
    return first === undefined || first === this.round
  }

  *newOf(keys: Iterable<PastKey>): Generator<PastKey> {
    for (const key of keys) if (this.isNew(key)) yield key
  }
}
