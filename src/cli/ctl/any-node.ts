// Asks the node at `--address`, and other nodes of its cluster if that one ends or cannot answer.

import { setTimeout as sleep } from 'node:timers/promises'
import { status as codes, type ServiceError } from '@grpc/grpc-js'
import { OperationalError } from '../../base/errors.ts'
import { addressOf } from '../../client/routes/slot-cache.ts'
import type { Topology } from '../../gen/slotcast/v1/topology.ts'
import {
  askTopology,
  asOperational,
  call,
  type Method,
  PROBE_MS,
  redirected,
  topologyOf,
} from './calls.ts'

/** Longer than a node waits for the meta shard. */
const ANSWER_MS = 8_000
/** How long nodes are asked in turn. An election takes much less. */
const PATIENCE_MS = 15_000
const RETRY_MS = 100

/** After these a call may succeed later or elsewhere. All calls of operators can be repeated. */
const PASSING: ReadonlySet<number> = new Set([
  codes.UNAVAILABLE,
  codes.DEADLINE_EXCEEDED,
  codes.UNKNOWN,
  codes.CANCELLED,
  codes.INTERNAL,
  codes.RESOURCE_EXHAUSTED,
  codes.UNIMPLEMENTED,
])

export class AnyNode {
  /** The first is the one that is asked. */
  #addresses: Set<string>
  /** As the node at `--address` had it. */
  readonly #map: Topology
  /** Whether the node that is asked is known to belong to the cluster. */
  #isChecked = true

  private constructor(address: string, map: Topology) {
    this.#addresses = new Set([address])
    this.#map = map
    this.#learn(map)
  }

  /** @throws OperationalError if the node at `address` does not answer */
  static async at(address: string): Promise<AnyNode> {
    return new AnyNode(address, await topologyOf(address))
  }

  /** @throws OperationalError as `run` */
  ask<Q, R>(method: Method<Q, R>, request: NoInfer<Q>): Promise<R> {
    return this.run(address => call(address, method, request, ANSWER_MS))
  }

  /** The same for a call about a key, which its leader answers. A write needs a producer, since it may be repeated. */
  askLeader<Q, R>(method: Method<Q, R>, request: NoInfer<Q>): Promise<R> {
    return this.run(address => redirected(address, at => call(at, method, request, ANSWER_MS)))
  }

  /**
   * Makes calls to one node.
   *
   * @param calls throws an Error without a code to have another node asked
   * @throws OperationalError with the refusal of a node, or if none answers for 15 seconds
   */
  async run<R>(calls: (address: string) => Promise<R>): Promise<R> {
    const end = performance.now() + PATIENCE_MS
    const older = new Set<string>()
    let first: OperationalError | null = null
    for (;;) {
      const [address = ''] = this.#addresses
      try {
        if (!this.#isChecked) this.#learn(await askTopology(address, PROBE_MS))
        return await calls(address)
      } catch (error) {
        const { code = codes.UNAVAILABLE, details = '' } = error as Partial<ServiceError>
        if (details.startsWith('ERR '))
          throw new OperationalError('CONFIG', details.replace('ERR ', ''))
        if (!PASSING.has(code)) throw asOperational(address, error)
        if (code === codes.UNIMPLEMENTED) older.add(address)
        first ??= asOperational(
          address,
          older.has(address) ? new Error('its build is too old for this command') : error,
        )
        if (performance.now() > end || older.size === this.#addresses.size) throw first
      }
      this.#next()
      await sleep(RETRY_MS)
    }
  }

  /** Begins with another node, if `--address` is that of `node`. */
  avoid(node: string): void {
    if (node === this.#map.nodeId) this.#next()
  }

  /** Begins with a node that has the keys of `slot`. Others can only guess its size. */
  preferOwnerOf(slot: number): void {
    const { shards, nodes, nodeId } = this.#map
    const shard = shards.find(({ ranges }) =>
      ranges.some(({ first, last }) => first <= slot && slot <= last),
    )
    const leader = nodes.find(node => node.nodeId === shard?.leaderNodeId)
    if (leader === undefined || shard?.replicaNodeIds.includes(nodeId)) return
    this.#addresses = new Set([addressOf(leader.grpc), ...this.#addresses])
    this.#isChecked = false
  }

  #next(): void {
    const [address = ''] = this.#addresses
    this.#addresses.delete(address)
    this.#addresses.add(address)
    this.#isChecked = false
  }

  #learn({ clusterId, nodes }: Topology): void {
    // Seen through a tunnel, the address of a node may be that of another cluster.
    if (clusterId !== this.#map.clusterId) throw new Error('it belongs to another cluster')
    this.#isChecked = true
    for (const { grpc } of nodes) this.#addresses.add(addressOf(grpc))
  }
}
