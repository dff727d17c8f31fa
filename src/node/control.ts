// A node's part in changing the cluster: its meta requests, dry runs, and the controller while it leads the meta shard.

import type { Argv } from '../base/argv.ts'
import type { Clock } from '../base/clock.ts'
import { LEVELS } from '../base/level.ts'
import type { Logger } from '../base/log.ts'
import type { Counter, Metrics } from '../base/metrics.ts'
import type { Random } from '../base/random.ts'
import type { NodeId } from '../base/types.ts'
import { Controller } from '../control/controller.ts'
import { type LevelsOf, levelCommand } from '../control/levels.ts'
import { addMapGauges, logMapChange } from '../control/map-report.ts'
import { MetaRequests } from '../control/meta-requests.ts'
import type { ClusterView } from '../topology/cluster-view.ts'
import type { AskMeta, MetaCommands, MetaOutcome } from '../topology/meta-command.ts'
import type { MetaMachine } from '../topology/meta-machine.ts'
import type { SlotMap } from '../topology/slot-map.ts'
import { type Plan, plan } from '../topology/steps/plan.ts'

export type ControlPorts = {
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly metrics: Metrics
  readonly self: NodeId
  readonly replicas: {
    readonly meta: MetaMachine
    readonly leadsMeta: boolean
    tellMetaLeader(command: Argv): boolean
  }
  readonly view: () => ClusterView
  readonly peerLevels: LevelsOf
}

export class NodeControl {
  readonly requestMeta: AskMeta = (command, done) => this.#requests.request(command, done)
  readonly levelsOf: LevelsOf = node =>
    node === this.#ports.self ? LEVELS : this.#ports.peerLevels(node)
  readonly #ports: ControlPorts
  readonly #requests: MetaRequests
  readonly #steps: Counter
  #controller: Controller | null = null
  /** The map whose changes are logged. */
  #logged: SlotMap
  #isStopped = false

  constructor(ports: ControlPorts) {
    const { clock, random, metrics, self, replicas } = ports
    const { meta } = replicas
    const tell = (command: Argv): boolean => replicas.tellMetaLeader(command)
    this.#ports = ports
    this.#logged = meta.map
    this.#requests = new MetaRequests({
      clock,
      random,
      self,
      meta,
      sendToLeader: tell,
      levelsOf: this.levelsOf,
    })
    meta.requestObserver = this.#requests
    addMapGauges(metrics, () => meta.map)
    this.#steps = metrics.counter(
      'controller_steps_total',
      'Steps that this node took as the controller.',
    )
    metrics.gauge({
      name: 'controller_obstacles',
      help: 'Changes that are due and cannot be made. Only the leader of the meta shard counts them.',
      read: () => this.#controller?.obstacles.length ?? 0,
    })
  }

  /** A dry run of a rebalance. Null: of what the controller does anyway, such as a drain. */
  plan(rebalance: MetaCommands['REBALANCE'] | null): Plan {
    const { replicas, view, clock } = this.#ports
    return plan(
      replicas.meta.map,
      view(),
      clock.now(),
      rebalance && { kind: 'REBALANCE', ...rebalance },
    )
  }

  /** Raises the level to the highest that all nodes know, also if it is held. */
  raiseLevel(done: (outcome: MetaOutcome) => void): void {
    this.requestMeta(levelCommand(this.#ports.replicas.meta.map, this.levelsOf), done)
  }

  /** Runs at the end of every turn. */
  reconcile(): void {
    const { logger, replicas } = this.#ports
    const { map } = replicas.meta
    if (map !== this.#logged) logMapChange(logger, this.#logged, map)
    this.#logged = map
    this.#requests.settle()
    if (replicas.leadsMeta && !this.#isStopped) {
      this.#controller ??= this.#makeController()
      this.#controller.reconcile()
    } else {
      this.#controller?.stop()
      this.#controller = null
    }
  }

  stop(): void {
    this.#isStopped = true
    this.#controller?.stop()
  }

  #makeController(): Controller {
    const { clock, logger, view, replicas } = this.#ports
    const { requestMeta: ask, levelsOf } = this
    return new Controller({
      clock,
      logger,
      view,
      ask,
      levelsOf,
      steps: this.#steps,
      map: () => replicas.meta.map,
    })
  }
}
