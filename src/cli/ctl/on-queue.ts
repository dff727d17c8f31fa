// What the commands of `slotcast ctl` on one queue of jobs share: its name, its groups, its tenants and filters.

import { isUtf8 } from 'node:buffer'
import { KEEPING_LEVEL, type Level, TENANTS_LEVEL } from '../../base/level.ts'
import { ClusterServiceService } from '../../gen/slotcast/v1/cluster_service.ts'
import type { JobFilter } from '../../gen/slotcast/v1/job.ts'
import { AnyNode } from './any-node.ts'
import type { ControlCommand, ControlFlags } from './flags.ts'
import { refuse } from './output/output.ts'
import { parseName } from './shell-words.ts'

export type OnQueue = {
  readonly flags: ControlFlags
  readonly cluster: AnyNode
  readonly queue: string
}

export function onQueue(
  work: (on: OnQueue, argument: string, more: readonly string[]) => Promise<void>,
): ControlCommand {
  return async (flags, [queue = '', argument = '', ...more]) =>
    work(
      { flags, queue: parseText(queue), cluster: await AnyNode.at(flags.address) },
      argument,
      more,
    )
}

export function parseText(word: string): string {
  return textOfName(parseName(word))
}

export function textOfName(name: Buffer): string {
  return isUtf8(name)
    ? name.toString()
    : refuse('the names of queues, jobs and tenants must be UTF-8')
}

/** An older node would ignore the fields that it does not know. @param what such as `--tenant needs` */
export async function requireVersion(on: OnQueue, version: Level, what: string): Promise<void> {
  const { topology } = await on.cluster.request(ClusterServiceService.getTopology, {})
  if ((topology?.clusterVersion ?? 0) < version)
    refuse(`${what} cluster version ${version}: see \`${on.flags.invocation} upgrade\``)
}

/** The tenant that `--tenant` names, if any. */
export async function tenantOf(on: OnQueue): Promise<string | undefined> {
  if (on.flags.tenant === undefined) return undefined
  await requireVersion(on, TENANTS_LEVEL, '--tenant needs')
  return parseText(on.flags.tenant)
}

/** @returns undefined: no flag sets a part of it */
export async function filterOf(on: OnQueue): Promise<JobFilter | undefined> {
  const { tenant, idPrefix, error, parked } = on.flags
  // An unset variable of a script must not make the filter fit all jobs.
  if (idPrefix === '' || error === '')
    refuse(`${error === '' ? '--error' : '--id-prefix'} must not be empty`)
  if ((tenant ?? idPrefix ?? error ?? parked) === undefined) return undefined
  if (parked === undefined) await requireVersion(on, TENANTS_LEVEL, 'a filter needs')
  else await requireVersion(on, KEEPING_LEVEL, '--parked and --no-parked need')
  return {
    tenant: tenant === undefined ? undefined : parseText(tenant),
    idPrefix: parseText(idPrefix ?? ''),
    errorContains: error ?? '',
    parked,
  }
}
