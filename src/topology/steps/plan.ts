// The dry run: asks placement again and again on a copy of the map, as if every step succeeded at once.

import type { Ms, ShardId } from '../../base/types.ts'
import { applyCommand } from '../apply-command.ts'
import type { ClusterView, ShardView } from '../cluster-view.ts'
import { homeOf } from '../map-queries.ts'
import type { MetaCommand } from '../meta-command.ts'
import type { ShardRecord, SlotMap } from '../slot-map.ts'
import { countSlots } from '../slot-ranges.ts'
import { nextStep } from './next-step.ts'
import type { Obstacle, PlacementStep } from './situation.ts'

export type Plan = {
  /** Without the changes and moves that have begun. */
  readonly steps: readonly PlacementStep[]
  /** What stays undone after the steps. */
  readonly obstacles: readonly Obstacle[]
  /** Estimate of the data to copy, and of the time for it at the cluster's copy rate. */
  readonly bytes: number
  readonly ms: Ms
  /** More steps follow, which would take too long to compute. */
  readonly isCut: boolean
  /** The map after the steps. */
  readonly map: SlotMap
}

/** Steps times shards times nodes. The node serves nobody during a dry run. */
const WORK_MAX = 100_000
const STEPS_MIN = 4
const STEPS_MAX = 500

/**
 * @param now Unix time
 * @param first a command to assume before, such as REBALANCE. If it is refused, that is the only obstacle
 */
export function plan(
  map: SlotMap,
  view: ClusterView,
  now: Ms,
  first: MetaCommand | null = null,
): Plan {
  const run = new DryRun(map, view, now)
  const steps: PlacementStep[] = []
  const end = (obstacles: readonly Obstacle[], isCut = false): Plan => ({
    steps,
    obstacles,
    ...costOf(steps, map),
    isCut,
    map: run.map,
  })
  let refusal = first === null ? null : run.apply(first)
  const stepsMax = Math.min(
    STEPS_MAX,
    Math.max(STEPS_MIN, WORK_MAX / (map.shards.size * map.nodes.size)),
  )
  const { lastRequest } = run.map
  for (let count = 0; refusal === null; count += 1) {
    run.finishWork()
    const { step, obstacles } = nextStep(run.map, run.view(), now)
    if (step === null || count >= stepsMax) return end(obstacles, step !== null)
    const { command } = step
    const isPartOfStep = command.kind === 'MOVE' && command.request > lastRequest
    if (!isPartOfStep && command.kind !== 'END-REBALANCE') steps.push(step)
    refusal = run.apply(command)
  }
  return end([{ shard: null, node: null, reason: refusal }])
}

/** A plan that was made for the map `before`, without as many steps as have begun since. It costs no dry run. */
export function restOf(made: Plan, before: SlotMap, map: SlotMap): Plan {
  const changesIn = (each: SlotMap): number =>
    each.allShards().reduce((sum, shard) => sum + shard.lastChange, 0)
  const begun = new Map<MetaCommand['kind'], number>([
    ['CHANGE', changesIn(map) - changesIn(before)],
    ['REQUEST', map.lastRequest - before.lastRequest],
    ['SHARD', map.shards.size - before.shards.size],
  ])
  const steps = made.steps.filter(({ command: { kind } }) => {
    const count = begun.get(kind) ?? 0
    begun.set(kind, count - 1)
    return count <= 0
  })
  return { ...made, steps, ...costOf(steps, map) }
}

function costOf(
  steps: readonly PlacementStep[],
  { settings }: SlotMap,
): Pick<Plan, 'bytes' | 'ms'> {
  const bytes = steps.reduce((sum, step) => sum + step.bytes, 0)
  return { bytes, ms: Math.ceil((1000 * bytes) / settings.copyBytesPerSecond) }
}

/** A cluster in which the nodes that are up do their work at once. */
export class DryRun {
  map: SlotMap
  readonly #view: ClusterView
  readonly #now: Ms
  readonly #bytes: Map<ShardId, number>
  readonly #diskBytes: Map<ShardId, number>

  constructor(map: SlotMap, view: ClusterView, now: Ms) {
    this.map = map
    this.#view = view
    this.#now = now
    this.#bytes = new Map([...view.shards].map(([id, { bytes }]) => [id, bytes]))
    this.#diskBytes = new Map([...view.shards].map(([id, { diskBytes = 0 }]) => [id, diskBytes]))
  }

  /** @returns null, or why it is refused */
  apply(command: MetaCommand): string | null {
    const result = applyCommand(this.map, command, this.#now)
    if (typeof result === 'string') return result
    this.map = result.map
    return null
  }

  view(): ClusterView {
    const { silent } = this.#view
    const learnersInSync = [...this.map.nodes.keys()].filter(node => !silent.has(node))
    const shards = new Map<ShardId, ShardView>()
    for (const shard of this.map.allShards()) {
      if (!this.#hasMajority(shard)) continue
      const { id, voters } = shard
      const inSync = voters.filter(node => !silent.has(node))
      const [bytes, load] = [this.#bytes.get(id) ?? 0, this.#view.shards.get(id)?.load ?? 0]
      shards.set(id, {
        leader: homeOf(shard),
        inSync,
        learnersInSync,
        bytes,
        diskBytes: this.#diskBytes.get(id) ?? 0,
        keys: 0,
        load,
        copy: null,
      })
    }
    return { ...this.#view, shards }
  }

  /** Ends the changes and moves of all shards that have a majority. */
  finishWork(): void {
    for (const shard of this.map.allShards())
      if (shard.change !== null && this.#hasMajority(shard)) this.#finishChange(shard)
    for (const { id, from, to, ranges, state } of this.map.moves.values()) {
      const working = [from, to].filter(shard => this.#hasMajority(this.map.shards.get(shard)))
      if (state === 'copying' && working.length === 2) {
        const owned = countSlots(this.map.shards.get(from)?.ranges ?? ranges)
        for (const sizes of [this.#bytes, this.#diskBytes]) {
          const had = sizes.get(from) ?? 0
          const bytes = Math.floor((had * countSlots(ranges)) / owned)
          sizes.set(from, had - bytes).set(to, (sizes.get(to) ?? 0) + bytes)
        }
        this.apply({ kind: 'COMMIT', move: id })
      }
      for (const shard of working) this.apply({ kind: 'DONE', move: id, shard })
    }
  }

  #finishChange({ id, members, change }: ShardRecord): void {
    if (change === null) return
    const voters = new Set(members.voters)
    if (!change.isCancelled && change.add !== null) voters.add(change.add)
    if (!change.isCancelled && change.remove !== null) voters.delete(change.remove)
    const next = { voters: [...voters], learners: [], index: members.index + 1 }
    this.apply({ kind: 'MEMBERS', shard: id, members: next, ended: change.id })
  }

  #hasMajority(shard: ShardRecord | undefined): boolean {
    const voters = shard?.voters ?? []
    return voters.filter(node => this.#view.silent.has(node)).length * 2 < voters.length
  }
}
