// The controller: the leader of the meta shard asks placement for the next step, and proposes it.
//
// A controller lasts for one leadership. All work under way is in the map, so the next one goes on with it. Each step
// names the version of the map that it rests on: a deposed controller, or one that lags, changes nothing.

import type { Clock, Timer } from '../base/clock.ts'
import type { Logger } from '../base/log.ts'
import type { Counter } from '../base/metrics.ts'
import type { Ms } from '../base/types.ts'
import { MAP_CHANGED } from '../topology/apply-command.ts'
import type { ClusterView } from '../topology/cluster-view.ts'
import type { AskMeta } from '../topology/meta-command.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import { nextStep } from '../topology/steps/next-step.ts'
import type { Obstacle, PlacementStep } from '../topology/steps/situation.ts'
import { commonLevel, type LevelsOf, levelCommand } from './levels.ts'
import { SteadyLoads } from './steady-loads.ts'

export type ControllerPorts = {
  readonly clock: Clock
  readonly logger: Logger
  /** Counts the steps that were taken. */
  readonly steps: Counter
  readonly map: () => SlotMap
  readonly view: () => ClusterView
  readonly levelsOf: LevelsOf
  readonly ask: AskMeta
}

const IDLE_MS: Ms = 1_000
/** While a step waits for the view to change. */
const WAITING_MS: Ms = 100
/** The level rises when all nodes have known the next one for so long. Until then the old build can return. */
export const RAISE_AFTER_MS: Ms = 600_000
/** An obstacle is logged when it has lasted so long. A restart causes short ones. */
const OBSTACLE_MS: Ms = 5_000

export class Controller {
  readonly #ports: ControllerPorts
  readonly #loads = new SteadyLoads()
  /** When this node became the leader. This and all other times here are monotonic. */
  readonly #since: Ms
  /** When a node was last seen down, or without a higher level. */
  #notUpgradedAt: Ms
  /** The map of the last decision. */
  #map: SlotMap | null = null
  #timer: Timer | null = null
  #state: 'ready' | 'asking' | 'stopped' = 'ready'
  #obstacles: readonly Obstacle[] = []
  /** When to log the first obstacle. Null: it is logged. */
  #logAt: Ms | null = null

  constructor(ports: ControllerPorts) {
    this.#ports = ports
    this.#since = ports.clock.monotonic()
    this.#notUpgradedAt = this.#since
  }

  /** As of the last time that there was no step. */
  get obstacles(): readonly Obstacle[] {
    return this.#obstacles
  }

  /** Decides if the map has changed. Runs at the end of every turn. */
  reconcile(): void {
    if (this.#state === 'ready' && this.#ports.map() !== this.#map) this.#decide()
  }

  stop(): void {
    this.#state = 'stopped'
    this.#timer?.cancel()
  }

  #decide(): void {
    const { clock } = this.#ports
    const map = this.#ports.map()
    const now = clock.monotonic()
    this.#map = map
    this.#timer?.cancel()
    const decision = nextStep(map, this.#view(map, now), clock.now())
    const step = this.#levelStep(map, now) ?? decision.step
    if (step !== null) {
      this.#take(step, map.version)
      return
    }
    this.#note([...decision.obstacles, ...decision.delays], now)
    this.#decideAfter(decision.isWaiting ? WAITING_MS : IDLE_MS)
  }

  #decideAfter(delay: Ms): void {
    this.#timer = this.#ports.clock.after(delay, () => this.#decide())
  }

  #view(map: SlotMap, now: Ms): ClusterView {
    const { shards, silent, ...rest } = this.#ports.view()
    return {
      ...rest,
      shards: this.#loads.of(shards, map.rebalance !== null, now),
      // Silence counts from the election: before it, this node may have been the one that was cut off.
      silent: new Map([...silent].map(([node, ms]) => [node, Math.min(ms, now - this.#since)])),
    }
  }

  #levelStep(map: SlotMap, now: Ms): PlacementStep | null {
    const { levelsOf } = this.#ports
    if (map.epoch === 0 || commonLevel(map.nodes.keys(), levelsOf) <= map.level)
      this.#notUpgradedAt = now
    if (map.isLevelHeld || now - this.#notUpgradedAt < RAISE_AFTER_MS) return null
    const command = { ...levelCommand(map, levelsOf), unlessHeld: true }
    return {
      command,
      text: `upgrade to cluster version ${command.level}: all nodes support it`,
      bytes: 0,
    }
  }

  #take({ command, text, bytes }: PlacementStep, version: number): void {
    const { ask, logger, steps } = this.#ports
    this.#state = 'asking'
    ask({ ...command, version }, outcome => {
      if (outcome.kind === 'done') {
        steps.add()
        logger.info({ step: text, bytes }, 'the controller takes a step')
      } else if (outcome.kind === 'refused' && outcome.reason !== MAP_CHANGED) {
        logger.warn(
          { step: text, reason: outcome.reason },
          'the meta shard refused a step of the controller',
        )
      }
      if (this.#state === 'stopped') return
      this.#state = 'ready'
      this.#decideAfter(IDLE_MS)
    })
  }

  #note(obstacles: readonly Obstacle[], now: Ms): void {
    const reason = obstacles[0]?.reason
    if (reason !== this.#obstacles[0]?.reason) this.#logAt = now + OBSTACLE_MS
    this.#obstacles = obstacles
    if (reason === undefined || this.#logAt === null || now < this.#logAt) return
    this.#logAt = null
    this.#ports.logger.warn({ reason, obstacles: obstacles.length }, 'the controller cannot go on')
  }
}
