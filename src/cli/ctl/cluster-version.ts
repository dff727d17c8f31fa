// The version of a cluster, for requests with fields that older nodes ignore.

import type { Level } from '../../base/level.ts'
import { AdminServiceService as admin } from '../../gen/slotcast/v1/admin_service.ts'
import type { AnyNode } from './any-node.ts'
import { CALL_MS, call } from './calls.ts'

/** @returns null: the user may not ask, or the node does not tell */
export function clusterVersion({ address }: AnyNode): Promise<Level | null> {
  return call(address, admin.getUpgrade, {}, CALL_MS).then(
    ({ level }) => level,
    () => null,
  )
}
