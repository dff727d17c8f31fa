// Checks the names of queues and tenants, numbers of partitions, and whether the cluster's version allows a call.

import { NOT_UPGRADED } from '../../base/error-texts.ts'
import { type Level, PARTITIONS_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { canHavePartitions, PARTITIONS_MAX } from '../../base/partitions.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { companionOf } from '../../machine/stream/delivery/companions.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { badPartitionedName } from '../../machine/stream/jobs/partition-list.ts'
import { latin1Of, rangeFault } from '../../machine/stream/jobs/queue-settings.ts'
import { tenantFault } from '../../machine/stream/tenants/tenant-name.ts'

const badName = fail(
  'ERR the name of a queue must not be empty or over 64 KiB, and may have a } only with a hash tag',
)

export function nameFault(queue: string): ErrorReply | null {
  const isValid =
    queue.length <= limits.keyBytesMax && companionOf(latin1Of(queue), `dead:${WORKERS}`) !== null
  return isValid ? null : badName
}

export function levelFault(level: Level, needed: Level): ErrorReply | null {
  if (level >= needed) return null
  return fail(
    `${NOT_UPGRADED.text()}: this needs cluster version ${needed}. See \`slotcast ctl upgrade\``,
  )
}

/** The empty name stands for no tenant, which every version knows. */
export function tenantNameFault(tenant: string | undefined, level: Level): ErrorReply | null {
  if (!tenant) return null
  // Half of a surrogate pair would become U+FFFD, and so several names would be one.
  const bytes = tenant.isWellFormed() ? latin1Of(tenant) : '\xff'
  return tenantFault(bytes) ?? levelFault(level, TENANTS_LEVEL)
}

export function countFault(
  queue: string,
  partitions: number | undefined,
  level: Level,
): ErrorReply | null {
  if (partitions === undefined) return null
  return (
    rangeFault('the number of partitions', partitions, 1, PARTITIONS_MAX) ??
    (canHavePartitions(latin1Of(queue)) ? levelFault(level, PARTITIONS_LEVEL) : badPartitionedName)
  )
}
