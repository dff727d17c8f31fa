// A pod that its StatefulSet no longer counts moves its replicas to other nodes, and has its node removed.
//
// Kubernetes stops all such pods at once. Without this, two of them could take a shard's majority with them.

import type { Logger } from '../../base/log.ts'
import type { Ms, NodeId } from '../../base/types.ts'
import { attempts, type RetryClock } from '../../system/retry.ts'
import type { AskMeta, MetaCommands } from '../../topology/meta-command.ts'
import type { SlotMap } from '../../topology/slot-map.ts'
import { type Api, ApiError } from './api.ts'
import type { Pod } from './pod.ts'

/** The part of a node that leaving needs. */
export type LeavingNode = {
  readonly facts: { readonly id: NodeId }
  readonly control: { readonly requestMeta: AskMeta }
  readonly isRemoved: boolean
  map(): SlotMap
}

export type LeavingPorts = {
  readonly api: Api
  readonly clock: RetryClock
  readonly logger: Logger
}

type StateChange = Omit<MetaCommands['STATE'], 'node'>

const DRAIN: StateChange = {
  state: 'draining',
  removeWhenEmpty: true,
  reason: 'its pod is scaled away',
}
const UNAUTHORIZED = 401
const POLL_MS: Ms = 1_000
/** The API and the cluster get so long to answer. A slower cluster has no majority, so no drain would end. */
const REQUEST_MS: Ms = 60_000

export class Leaving {
  readonly #ports: LeavingPorts
  readonly #pod: Pod
  /** The node, once its pod is known to be scaled away. */
  #drained: LeavingNode | null = null

  constructor(ports: LeavingPorts, pod: Pod) {
    this.#ports = ports
    this.#pod = pod
  }

  /** Whether the node was removed after its drain. */
  get hasLeft(): boolean {
    return this.#drained?.isRemoved === true
  }

  /** Returns at once in a pod that is only replaced. Otherwise it returns when the node is removed, or has to stay. */
  async leaveIfScaledAway(node: LeavingNode, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#ports
    const begunAt = clock.monotonic()
    const isLate = (): boolean => clock.monotonic() - begunAt > REQUEST_MS
    let pods: number | null = null
    let isDraining = false
    let hasAsked = false
    for await (const _ of attempts(clock, { deadlineMs: Infinity, pauseMs: POLL_MS, signal })) {
      try {
        pods = await this.#wantedPods()
      } catch (error) {
        // A drain that has begun goes on while the API does not answer.
        if (pods === null && (isLate() || !(error instanceof ApiError && error.mayPass)))
          throw error
      }
      if (pods === null) continue
      const map = node.map()
      if (node.isRemoved) return
      // With fewer pods than a shard has replicas, the replicas have nowhere to go.
      if (this.#pod.ordinal < pods || pods < map.settings.replicas) {
        // A removal that an operator has ordered goes on.
        if (hasAsked)
          await setState(node, { state: 'active', reason: 'its pod has called off its drain' })
        return
      }
      if (this.#drained === null)
        logger.info({ pods }, 'this pod is scaled away, so its node drains and leaves')
      this.#drained = node
      const own = map.nodes.get(node.facts.id)
      if (own?.removeWhenEmpty === true) isDraining = true
      // An operator has activated the node, or the cluster takes no requests.
      else if (isDraining || isLate()) return
      // A node that has just started has yet to find itself in its map.
      else if (own !== undefined) {
        hasAsked = true
        await setState(node, DRAIN)
      }
    }
  }

  /** How many pods the StatefulSet is to have. */
  async #wantedPods(): Promise<number> {
    try {
      const found = await this.#ports.api.get('StatefulSet', this.#pod.set)
      return found?.metadata?.deletionTimestamp === undefined ? (found?.spec?.replicas ?? 0) : 0
    } catch (error) {
      // An uninstall deletes the service account too.
      if (error instanceof ApiError && error.status === UNAUTHORIZED) return 0
      throw error
    }
  }
}

function setState(node: LeavingNode, change: StateChange): Promise<unknown> {
  const command = { kind: 'STATE', node: node.facts.id, ...change } as const
  return new Promise(done => node.control.requestMeta(command, done))
}
