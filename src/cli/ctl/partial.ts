// The lists of `slotcast ctl` that go on while a shard is down, and say what they lack.

import {
  type MissingPartition,
  missingText,
  type PartialPorts,
  readAnswering,
  ShardsDown,
} from '../../api/partial.ts'
import type { Part, Parts } from '../../api/parts.ts'
import { EXIT_REFUSED, OperationalError } from '../../base/errors.ts'
import { slotOf } from '../../base/slot.ts'
import {
  AdminServiceListQueuesRequest,
  AdminServiceService as admin,
} from '../../gen/slotcast/v1/admin_service.ts'
import { type AnyNode, isTransient } from './any-node.ts'
import { runner } from './runner.ts'

/** How long such a list waits for the leader of a stream. An election takes up to two seconds. */
export const PARTIAL_MS = 4_000

/** As `readAnswering`. @throws OperationalError that names the shards if nothing answers */
export function readPartly<T>(
  cluster: AnyNode,
  name: Buffer,
  read: (part: Part, parts: Parts) => Promise<T>,
): ReturnType<typeof readAnswering<T>> {
  const ports: PartialPorts = {
    read: runner(cluster),
    isUnavailable: error => error instanceof OperationalError && isTransient(error),
    shardOf: key => cluster.shardOf(slotOf(key))?.shardId ?? null,
    async partitionsOf(key) {
      const request = AdminServiceListQueuesRequest.create({ keys: [key] })
      return (await cluster.request(admin.listQueues, request)).queues[0]?.partitions
    },
  }
  return readAnswering(ports, name, read).catch((error: unknown) => {
    throw error instanceof ShardsDown ? new OperationalError('PEER', error.message) : error
  })
}

/** Sets the exit code of a partial list. @returns its last line; none if it is whole */
export function markPartial(missing: readonly MissingPartition[]): string[] {
  if (missing.length === 0) return []
  process.exitCode = EXIT_REFUSED
  return [`This list is partial: ${missingText(missing)}.`]
}
