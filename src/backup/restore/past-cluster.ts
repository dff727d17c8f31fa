// The state of a cluster at a moment of its backup.
//
// It holds one shard in memory at a time. So it replays twice: first to check all objects and to find the shard of each
// slot, and then for whoever takes the keys.

import type { Ranges } from '../../base/slot-ownership.ts'
import { META_SHARD, type Ms, type ShardId } from '../../base/types.ts'
import type { Machine } from '../../machine/machine.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import { MetaMachine } from '../../topology/meta-machine.ts'
import type { Catalog } from '../store/catalog.ts'
import { commandIdText } from './commands.ts'
import {
  type Bounds,
  bytesOf,
  discard,
  type History,
  historiesOf,
  type NextCommand,
  newMachine,
  replay,
  replayOn,
  type Stop,
} from './history.ts'
import { type Sweep, scopesOf } from './last-states.ts'
import { type Moment, Unreachable } from './moment.ts'
import type { Scope } from './past-keys.ts'
import { SlotSources, watchDrops } from './slot-sources.ts'

/** A replay goes on for at most so much of the log's time, since a day of a busy log takes hours. */
const BEYOND_MS_MAX: Ms = 3_600_000

/** A shard up to a stop, and the later sweeps before which its partitions are taken. */
type Source = {
  readonly history: History
  readonly stop: Stop | null
  readonly sweeps: readonly Sweep[]
}

/** A replay of a source. `isSpent`: it has gone past the stop. */
type Held = {
  readonly source: Source
  readonly machine: Machine
  next: NextCommand
  isSpent: boolean
}

/** The keys of `ranges` and `scope` in `machine` are those of the cluster. It may have others too. */
export type Piece = { readonly machine: Machine; readonly ranges: Ranges; readonly scope: Scope }

/** The scopes of a shard. Its machine goes on between them, and `afterEntry` runs after each entry. */
export type Scopes = (afterEntry?: () => void) => AsyncIterable<Scope>

export type OnProgress = (done: number) => void

/** Applies the entries after the moment to the machine, while `wantsMore` says so after each. */
export type ReplayOn = (wantsMore: () => boolean) => Promise<void>

export class PastCluster {
  readonly moment: Moment
  /** Has the users, the libraries and the map. */
  readonly meta = new MetaMachine()
  readonly #catalog: Catalog
  readonly #workDir: string | undefined
  /** In the order of `each`. */
  #slots: (readonly [Source, Ranges])[] = []
  /** The state of the last replay. A cluster of one shard needs no second one. */
  #held: Held | null = null

  /** @param workDir see `newMachine` */
  constructor(catalog: Catalog, moment: Moment, workDir?: string) {
    this.#workDir = workDir
    this.#catalog = catalog
    this.moment = moment
  }

  /**
   * The first replay.
   *
   * @param inspect   gets each state from which slots may come
   * @param replaysOn `inspect` may replay on, so its last state is not kept for certain
   * @returns what it has found in those that they do come from
   * @throws Damage, Unreachable
   */
  async check<T>(
    inspect: (machine: Machine, replayOn: ReplayOn, scopes: Scopes) => Promise<T>,
    onProgress: OnProgress,
    replaysOn = false,
  ): Promise<{ readonly found: T; readonly ranges: Ranges }[]> {
    const { start, end, time, stopOf, later } = this.moment
    const all = await historiesOf(this.#catalog, start, end)
    const histories = all.filter(({ shard }) => shard !== META_SHARD)
    const founded = await this.#replayMeta(all[0] as History)
    const total = histories.reduce((sum, history) => sum + bytesOf(history), 0)
    const sources = new SlotSources<Source>()
    const findings = new Map<Source, T>()
    let done = 0
    const onBytes = (bytes: number): void => {
      done += bytes
      onProgress(done / total)
    }
    const look = async (held: Held): Promise<void> => {
      const replayOn: ReplayOn = async wantsMore => {
        await this.#replayOn(held, { until: time + BEYOND_MS_MAX, wantsMore })
      }
      const scopes: Scopes = afterEntry => this.#scopesOf(held, afterEntry)
      findings.set(held.source, await inspect(held.machine, replayOn, scopes))
    }
    for (const history of histories) {
      const sweeps = later?.sweeps.filter(({ shard }) => shard === history.shard) ?? []
      const source = { history, stop: stopOf(history.shard), sweeps }
      const held = this.#hold(source)
      const { machine } = held
      const after = watchDrops(machine.ownership, (index, fence) =>
        sources.addDropped({ history, stop: { index, position: 0 }, sweeps: [] }, fence),
      )
      held.next = await replay(this.#catalog, history, machine, {
        stop: source.stop,
        after,
        onBytes,
      })
      sources.add(source, machine.ownership, founded.get(history.shard) ?? [])
      await look(held)
    }
    const slots = end.mode === 'cluster' ? sources.assign() : wholeOf(findings.keys())
    if (slots === null) throw new Unreachable(time, 'slots were moving just when a base was taken')
    const results = []
    for (const [source, ranges] of slots) {
      if (!findings.has(source)) await look(await this.#stateOf(source))
      results.push({ found: findings.get(source) as T, ranges })
    }
    const held = replaysOn ? undefined : this.#held?.source
    this.#slots = [...slots].sort(([a], [b]) => Number(b === held) - Number(a === held))
    return results
  }

  /**
   * A further replay. The order is the same in each attempt of a restore. `take` must not keep the machine.
   *
   * @throws Damage
   */
  async each(take: (piece: Piece) => Promise<void>): Promise<void> {
    for (const [source, ranges] of this.#slots) {
      const held = await this.#stateOf(source)
      for await (const scope of this.#scopesOf(held))
        await take({ machine: held.machine, ranges, scope })
    }
  }

  /** Frees the temporary space of the last replay. */
  close(): void {
    if (this.#held !== null) discard(this.#held.machine)
    this.#held = null
  }

  #hold(source: Source): Held {
    this.close()
    const next = { index: 1, position: 0, point: null }
    this.#held = { source, machine: newMachine(this.#workDir), next, isSpent: false }
    return this.#held
  }

  #replayOn(held: Held, bounds: Bounds): Promise<NextCommand | null> {
    const from = { ...held.next, point: held.next.point ?? this.moment.end.number + 1 }
    held.isSpent = true
    return replayOn(this.#catalog, held.source.history.shard, held.machine, from, bounds)
  }

  #scopesOf(held: Held, afterEntry?: () => void): AsyncIterable<Scope> {
    const wantsMore = (): boolean => {
      afterEntry?.()
      return true
    }
    return scopesOf(held.machine, held.source.sweeps, async stop => {
      const next = await this.#replayOn(held, { until: Infinity, wantsMore, stop })
      if (next === null)
        throw new Unreachable(null, `the log cannot be replayed up to ${commandIdText(stop)}`)
      held.next = next
    })
  }

  async #stateOf(source: Source): Promise<Held> {
    if (this.#held?.source === source && !this.#held.isSpent) return this.#held
    const held = this.#hold(source)
    held.next = await replay(this.#catalog, source.history, held.machine, { stop: source.stop })
    return held
  }

  /** @returns the slots that each shard had when it was first seen */
  async #replayMeta(history: History): Promise<Map<ShardId, Ranges>> {
    const { meta } = this
    const founded = new Map<ShardId, Ranges>()
    const after = (): void => {
      for (const { id, ranges } of meta.takeChanged() ? meta.map.shards.values() : [])
        if (!founded.has(id)) founded.set(id, ranges)
    }
    await replay(this.#catalog, history, meta, { stop: this.moment.stopOf(META_SHARD), after })
    return founded
  }
}

/** A cluster without slots has one shard. */
function wholeOf(sources: Iterable<Source>): Map<Source, Ranges> {
  return new Map(Array.from(sources, source => [source, ALL_SLOTS]))
}
