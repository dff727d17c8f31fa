// Keeps a late ack from ending another consumer's attempt, from FENCE_LEVEL on.
//
// An attempt that loses its lease has used its number up, so a consumer and a delivery count name one attempt. An ack
// that names its attempt is ignored while another one holds the lease. It still counts while the entry waits for its
// retry, because the work is done and nobody is repeating it.

import type { Consumer, Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import type { Half } from '../stream-id.ts'

/** The attempt that an outcome belongs to. */
export type Fence = {
  /** The group has no consumer of an `unknown` name. */
  readonly owner: Consumer | 'any' | 'unknown'
  /** Null: any delivery. */
  readonly delivery: Half | null
}

/** @param owner null: any consumer. It is looked up once, because a name may be long */
export function fenceOf(group: Group, owner: string | null, delivery: Half | null): Fence {
  return { owner: owner === null ? 'any' : (group.consumer(owner) ?? 'unknown'), delivery }
}

/** Whether the entry under the cursor of `group` is in the attempt that `fence` names. */
export function isOwnAttempt(group: Group, { owner, delivery }: Fence): boolean {
  if (owner !== 'any' && group.ownerHere() !== owner) return false
  return delivery === null || delivery === group.pending.wide(PENDING_COUNT)
}

/** Whether an ack must leave the entry under the cursor of `group` alone. @param fence null: a plain ack */
export function isFencedOff(group: Group, fence: Fence | null): boolean {
  return fence !== null && group.ownerHere() !== null && !isOwnAttempt(group, fence)
}

/** Who has finished the entry under the cursor of `group`. An entry that waits for its retry has no owner. */
export function workerOf(group: Group, fence: Fence | null): string {
  const owner = group.ownerHere() ?? fence?.owner
  return typeof owner === 'object' ? owner.name : ''
}
