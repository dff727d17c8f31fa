// Asks the node at `--address`, and other nodes of its cluster if that one ends or cannot answer.

import { OperationalError } from '../../base/errors.ts'
import { addressOf } from '../../client/routes/slot-cache.ts'
import { AdminServiceService as admin } from '../../gen/slotcast/v1/admin_service.ts'
import { Topology } from '../../gen/slotcast/v1/topology.ts'
import { STATUS } from '../../grpc/grpc-status.ts'
import { attempts, retryClock } from '../../system/retry.ts'
import {
  askTopology,
  asOperational,
  call,
  chooseAgain,
  codeOf,
  type Method,
  redirected,
  topologyOf,
} from './calls.ts'
import { CallError, PROBE_MS } from './connection.ts'
import { safeText } from './output/untrusted.ts'
import { isWaiting, mayPass, patiently, waitLeftMs } from './patience.ts'

/** Longer than a node waits for the meta shard. */
const ANSWER_MS = 8_000
/** How long nodes are asked in turn. An election takes much less. */
const RETRY_TIMEOUT_MS = 15_000
const RETRY_MS = 100
const NO_CLUSTER = 'the node is not in a cluster yet'

/** After these a call may succeed later or elsewhere. All calls of operators can be repeated. */
const PASSING: ReadonlySet<number> = new Set([
  STATUS.UNAVAILABLE,
  STATUS.DEADLINE_EXCEEDED,
  STATUS.UNKNOWN,
  STATUS.CANCELLED,
  STATUS.INTERNAL,
  STATUS.RESOURCE_EXHAUSTED,
  STATUS.UNIMPLEMENTED,
])

/** Whether a call that has failed with `error` may succeed later or elsewhere. */
export function isTransient(error: unknown): boolean {
  const { message } = ((error as Error).cause ?? error) as Error
  if (error instanceof OperationalError && error.code === 'CONFIG') return false
  // During an election, nodes may redirect to each other.
  return PASSING.has(codeOf(error)) || message.startsWith('MOVED ')
}

/** The error for a node without a map, with what it waits for. */
async function notInCluster(address: string): Promise<CallError> {
  const health = await call(address, admin.getHealth, {}, PROBE_MS).catch(() => null)
  const reason = health?.problems[0]?.text ?? 'its /readyz says why'
  return new CallError(STATUS.UNAVAILABLE, `${NO_CLUSTER}: ${reason}`)
}

export class AnyNode {
  /** The first is the one that is asked. */
  #addresses: Set<string>
  /** As the node at `--address` had it. Empty unless `seesMap`. */
  readonly map: Topology
  /** Whether the user may see the map. If not, only redirects tell of other nodes. */
  readonly seesMap: boolean
  /** Whether the node that is asked is known to belong to the cluster. */
  #isChecked = true

  private constructor(address: string, map: Topology | null) {
    this.#addresses = new Set([address])
    this.map = map ?? Topology.create()
    this.seesMap = map !== null
    this.#learn(this.map)
  }

  /** @throws OperationalError if the node at `address` does not answer */
  static at(first: string): Promise<AnyNode> {
    let isFirst = true
    return patiently(async () => {
      const address = isFirst ? first : await chooseAgain(first)
      isFirst = false
      const map = await topologyOf(address).catch((error: unknown) => {
        if (codeOf(error) === STATUS.PERMISSION_DENIED) return null
        throw error
      })
      if (isWaiting() && map?.shards.length === 0)
        throw asOperational(address, await notInCluster(address))
      return new AnyNode(address, map)
    })
  }

  /** Address of the node that is asked first. */
  get address(): string {
    return this.#addresses.values().next().value ?? ''
  }

  /** @throws OperationalError as `run` */
  request<Q, R>(method: Method<Q, R>, request: NoInfer<Q>): Promise<R> {
    return this.run(address => call(address, method, request, ANSWER_MS))
  }

  /** Makes a call about a key at the key's leader. A write needs a producer, since it may be repeated. */
  requestLeader<Q, R>(
    method: Method<Q, R>,
    request: NoInfer<Q>,
    timeoutMs = RETRY_TIMEOUT_MS,
  ): Promise<R> {
    const answerMs = Math.min(ANSWER_MS, timeoutMs)
    return this.atLeader(address => call(address, method, request, answerMs), timeoutMs)
  }

  /** Runs `calls` like `run`, and follows redirects. The node that answers is asked first from then on. */
  atLeader<R>(calls: (address: string) => Promise<R>, timeoutMs = RETRY_TIMEOUT_MS): Promise<R> {
    return this.run(
      first =>
        redirected(first, async address => {
          const result = await calls(address)
          if (address !== first) this.#addresses = new Set([address, ...this.#addresses])
          return result
        }),
      timeoutMs,
    )
  }

  /**
   * Makes calls to one node.
   *
   * @param calls throws an Error that is no CallError to have another node asked
   * @throws OperationalError with the refusal of a node, or if none answers for `timeoutMs`
   */
  run<R>(calls: (address: string) => Promise<R>, timeoutMs = RETRY_TIMEOUT_MS): Promise<R> {
    return patiently(() => this.#askInTurn(calls, isWaiting() ? waitLeftMs() : timeoutMs))
  }

  async #askInTurn<R>(calls: (address: string) => Promise<R>, timeoutMs: number): Promise<R> {
    const older = new Set<string>()
    let first: OperationalError | null = null
    let passing: OperationalError | null = null
    for await (const attempt of attempts(retryClock, {
      deadlineMs: timeoutMs,
      pauseMs: RETRY_MS,
    })) {
      if (attempt > 1) this.#next()
      const { address } = this
      try {
        if (!this.#isChecked && this.seesMap) this.#learn(await askTopology(address, PROBE_MS))
        return await calls(address).catch(error => this.#doubt(address, error))
      } catch (error) {
        const { message } = error as Error
        if (message.startsWith('ERR '))
          throw new OperationalError('CONFIG', safeText(message.replace('ERR ', '')), error)
        if (!isTransient(error)) throw asOperational(address, error)
        if (codeOf(error) === STATUS.UNIMPLEMENTED) older.add(address)
        const cause = older.has(address)
          ? new Error('its build is too old for this command')
          : error
        const failure = asOperational(address, cause)
        first ??= failure
        if (isWaiting() && mayPass(failure)) passing ??= failure
        if (older.size === this.#addresses.size) break
        // A command that waits judges the failures after each round.
        if (isWaiting() && attempt >= this.#addresses.size) break
      }
    }
    throw passing ?? first
  }

  /** A node that has just restarted has no map, so it refuses the names of all nodes and shards. */
  async #doubt(address: string, error: unknown): Promise<never> {
    const isDoubtful = isWaiting() && this.seesMap && codeOf(error) === STATUS.INVALID_ARGUMENT
    if (isDoubtful && (await askTopology(address, ANSWER_MS)).shards.length === 0)
      throw await notInCluster(address)
    throw error
  }

  /** Begins with another node, if `--address` is that of `node`. */
  avoid(node: string): void {
    if (node === this.map.nodeId) this.#next()
  }

  shardOf(slot: number): Topology['shards'][number] | undefined {
    return this.map.shards.find(({ ranges }) =>
      ranges.some(({ first, last }) => first <= slot && slot <= last),
    )
  }

  /** Begins with a node that has the keys of `slot`. Others can only guess its size. */
  preferOwnerOf(slot: number): void {
    const { nodes, nodeId } = this.map
    const shard = this.shardOf(slot)
    const leader = nodes.find(node => node.nodeId === shard?.leaderNodeId)
    if (leader === undefined || shard?.replicaNodeIds.includes(nodeId)) return
    this.#addresses = new Set([addressOf(leader.grpc), ...this.#addresses])
    this.#isChecked = false
  }

  #next(): void {
    const { address } = this
    this.#addresses.delete(address)
    this.#addresses.add(address)
    this.#isChecked = false
  }

  #learn({ clusterId, nodes, shards }: Topology): void {
    if (shards.length === 0 && this.map.shards.length > 0)
      throw new CallError(STATUS.UNAVAILABLE, NO_CLUSTER)
    // Seen through a tunnel, the address of a node may be that of another cluster.
    if (clusterId !== this.map.clusterId) throw new Error('it belongs to another cluster')
    this.#isChecked = true
    for (const { grpc } of nodes) this.#addresses.add(addressOf(grpc))
  }
}
