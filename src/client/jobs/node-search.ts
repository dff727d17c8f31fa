// Finds a node for a call of JobService. Any node serves any queue, and its leader needs no forwarding.
// A partitioned queue has many leaders, so its calls take the nodes in turn.

import type { Metadata, ServiceError } from '@grpc/grpc-js'
import { clientErrorOf } from '../../base/errors.ts'
import { ErrorInfo } from '../../gen/google/rpc/error_details.ts'
import { Status } from '../../gen/google/rpc/status.ts'
import { CODE_TRAILER } from '../../grpc/grpc-message.ts'
import { ReplyError } from '../errors.ts'
import { slotOfKey } from '../key-slot.ts'
import { fullJitter } from '../routes/backoff.ts'
import type { ClusterMap } from '../routes/cluster-map.ts'

const AGAIN_BASE_MS = 25
const AGAIN_CAP_MS = 1_000
const DOUBLINGS_MAX = 3
/** How long a node that gave no answer loses its turns. */
const SKIP_MS = 10_000

/** The reason of the ErrorInfo in a failed call's trailers. It is empty if a proxy has dropped them. */
function reasonIn(trailers: Metadata): string {
  const [packed] = trailers.get('grpc-status-details-bin')
  const details = Buffer.isBuffer(packed) ? Status.decode(packed).details : []
  const info = details.find(({ typeUrl }) => typeUrl.endsWith('/google.rpc.ErrorInfo'))
  return info ? ErrorInfo.decode(info.value).reason : ''
}

export class NodeTurns {
  readonly #failedAt = new Map<string, number>()
  #turn = Math.floor(Math.random() * 2 ** 30)

  next(addresses: readonly string[]): string {
    for (const [address, at] of this.#failedAt)
      if (performance.now() - at > SKIP_MS) this.#failedAt.delete(address)
    const well = addresses.filter(address => !this.#failedAt.has(address))
    const choice = well.length > 0 ? well : addresses
    this.#turn += 1
    return choice[this.#turn % choice.length] as string
  }

  failed(address: string): void {
    this.#failedAt.set(address, performance.now())
  }
}

export class NodeSearch {
  readonly #turns: NodeTurns
  readonly #clusterMap: ClusterMap
  readonly #slot: number
  /** The nodes that have failed in this round. */
  readonly #failed = new Set<string>()
  #failures = 0
  #rounds = 0

  constructor(clusterMap: ClusterMap, turns: NodeTurns, queue: string) {
    this.#turns = turns
    this.#clusterMap = clusterMap
    this.#slot = slotOfKey(queue)
  }

  /** The pause before the next attempt. */
  get pauseMs(): number {
    return fullJitter(this.#failures, AGAIN_BASE_MS, AGAIN_CAP_MS, Math.random)
  }

  /** A factor for `silenceMs`. If all nodes seem silent, they or this process may be overloaded. */
  get patience(): number {
    return 2 ** Math.min(this.#rounds, DOUBLINGS_MAX)
  }

  next(hasPartitions: boolean): string {
    const all = this.#clusterMap.addresses()
    if (all.every(address => this.#failed.has(address))) {
      this.#failed.clear()
      this.#rounds += 1
    }
    const leader = this.#clusterMap.leaderOf(this.#slot)
    if (!hasPartitions && leader !== '' && !this.#failed.has(leader)) return leader
    const others = all.filter(address => !this.#failed.has(address))
    if (hasPartitions) return this.#turns.next(others)
    return others[Math.floor(Math.random() * others.length)] as string
  }

  succeeded(address: string): void {
    this.#clusterMap.reached(address)
    this.#failed.clear()
    this.#failures = 0
    this.#rounds = 0
  }

  /** @returns the node's answer, `retryable` if another attempt may help. Null: it gave none */
  failed(address: string, reason: Error): ReplyError | null {
    const { details = '', metadata } = reason as Partial<ServiceError>
    this.#failures += 1
    this.#failed.add(address)
    if (metadata?.get(CODE_TRAILER).length)
      return new ReplyError(details, clientErrorOf(details).retry !== 'useless', reasonIn(metadata))
    this.#turns.failed(address)
    this.#clusterMap.suspect(address, reason)
    this.#clusterMap.refresh()
    return null
  }
}
