// The client's slot map, as consumers and subscriptions use it.

import type { SlotMoved } from '../../gen/slotcast/v1/topology.ts'
import type { RefusedError } from '../errors.ts'

export interface ClusterMap {
  /** gRPC addresses of all nodes of the map. */
  addresses(): readonly string[]
  /** The address of the slot's leader; empty if none is known. */
  leaderOf(slot: number): string
  /** @returns false: it is older than the map, or empty */
  redirect(moved: SlotMoved | undefined): boolean
  /** A leader is missing, or seems to be wrong. */
  refresh(): void
  /** A call to the node broke, or it was silent for too long. The map is taken from another node. */
  suspect(address: string, reason: Error): void
  /** The node has let a call begin. */
  reached(address: string): void
  /** Why no node tells the map to this user, or null. */
  refusal(): RefusedError | null
  /** Calls the listener after each change of the map. @returns ends that */
  onTopology(listener: () => void): () => void
}
