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
import {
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
import { type Moment, Unreachable } from './moment.ts'
import { SlotSources, watchDrops } from './slot-sources.ts'

/** A replay goes on for at most so much of the log's time, since a day of a busy log takes hours. */
const BEYOND_MS_MAX: Ms = 3_600_000

/** A shard up to a stop. */
type Source = { readonly history: History; readonly stop: Stop | null }

/** The keys of `ranges` in `machine` are those of the cluster. It may have others too. */
export type Piece = { readonly machine: Machine; readonly ranges: Ranges }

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
  #held: { readonly source: Source; readonly machine: Machine } | null = null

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
    inspect: (machine: Machine, replayOn: ReplayOn) => Promise<T>,
    onProgress: OnProgress,
    replaysOn = false,
  ): Promise<{ readonly found: T; readonly ranges: Ranges }[]> {
    const { start, end, time, stopOf } = this.moment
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
    for (const history of histories) {
      const source = { history, stop: stopOf(history.shard) }
      const machine = this.#hold(source)
      const after = watchDrops(machine.ownership, (index, fence) =>
        sources.addDropped({ history, stop: { index, position: 0 } }, fence),
      )
      const next = await replay(this.#catalog, history, machine, {
        stop: source.stop,
        after,
        onBytes,
      })
      sources.add(source, machine.ownership, founded.get(history.shard) ?? [])
      findings.set(source, await inspect(machine, this.#replayOn(source, machine, next)))
    }
    const slots = end.mode === 'cluster' ? sources.assign() : wholeOf(findings.keys())
    if (slots === null) throw new Unreachable(time, 'slots were moving just when a base was taken')
    const results = []
    for (const [source, ranges] of slots) {
      if (!findings.has(source)) {
        const machine = this.#hold(source)
        const next = await replay(this.#catalog, source.history, machine, { stop: source.stop })
        findings.set(source, await inspect(machine, this.#replayOn(source, machine, next)))
      }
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
    for (const [source, ranges] of this.#slots)
      await take({ machine: await this.#stateOf(source), ranges })
  }

  /** Frees the temporary space of the last replay. */
  close(): void {
    if (this.#held !== null) discard(this.#held.machine)
    this.#held = null
  }

  #hold(source: Source): Machine {
    this.close()
    this.#held = { source, machine: newMachine(this.#workDir) }
    return this.#held.machine
  }

  #replayOn({ history }: Source, machine: Machine, next: NextCommand): ReplayOn {
    const { end, time } = this.moment
    const from = { ...next, point: next.point ?? end.number + 1 }
    return async wantsMore => {
      const bounds = { until: time + BEYOND_MS_MAX, wantsMore }
      await replayOn(this.#catalog, history.shard, machine, from, bounds)
      // The machine no longer has the state of the moment.
      this.close()
    }
  }

  async #stateOf(source: Source): Promise<Machine> {
    if (this.#held?.source === source) return this.#held.machine
    const machine = this.#hold(source)
    await replay(this.#catalog, source.history, machine, { stop: source.stop })
    return machine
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
