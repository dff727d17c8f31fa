// Finds a node for a call of JobService. Any node serves any queue, and its leader needs no forwarding.

import { type ServiceError, status } from '@grpc/grpc-js'
import { clientErrorOf } from '../../base/errors.ts'
import { CODE_TRAILER } from '../../grpc/grpc-message.ts'
import { ReplyError } from '../errors.ts'
import { slotOfKey } from '../key-slot.ts'
import { fullJitter } from '../routes/backoff.ts'
import type { ClusterMap } from '../routes/cluster-map.ts'

const AGAIN_BASE_MS = 25
const AGAIN_CAP_MS = 1_000
const DOUBLINGS_MAX = 3
const OLD = 'ERR the node has no JobService: nodes must be upgraded before client libraries'

export class NodeSearch {
  readonly #clusterMap: ClusterMap
  readonly #slot: number
  /** The nodes that have failed in this round, and whether that was for their age. */
  readonly #failed = new Map<string, boolean>()
  #failures = 0
  #rounds = 0

  constructor(clusterMap: ClusterMap, queue: string) {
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

  next(): string {
    const all = this.#clusterMap.addresses()
    if (all.every(address => this.#failed.has(address))) {
      this.#failed.clear()
      this.#rounds += 1
    }
    const leader = this.#clusterMap.leaderOf(this.#slot)
    if (leader !== '' && !this.#failed.has(leader)) return leader
    const others = all.filter(address => !this.#failed.has(address))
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
    const { code, details = '', metadata } = reason as Partial<ServiceError>
    this.#failures += 1
    this.#failed.set(address, code === status.UNIMPLEMENTED)
    if (code === status.UNIMPLEMENTED)
      return new ReplyError(
        OLD,
        !this.#clusterMap.addresses().every(each => this.#failed.get(each)),
      )
    if (metadata?.get(CODE_TRAILER).length)
      return new ReplyError(details, clientErrorOf(details).retry !== 'useless')
    this.#clusterMap.suspect(address, reason)
    this.#clusterMap.refresh()
    return null
  }
}
