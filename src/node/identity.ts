// Which node of which cluster this is. The configuration says so at the first start, and the data directory afterwards.

import { OperationalError } from '../base/errors.ts'
import { knowsLevel, LEVELS, versionsText } from '../base/level.ts'
import { modeOf } from '../base/mode.ts'
import type { Roster } from '../base/roster.ts'
import type { NodeConfig } from '../config/config.ts'
import { asOperationalError, type Disk } from '../storage/disk.ts'
import { type Belonging, readBelonging } from '../storage/roster-file.ts'

export type Identified = { readonly config: NodeConfig; readonly roster: Roster }

/**
 * Completes `given` by the data directory: the number of a node that has joined, and the fingerprint of the founding.
 *
 * @throws OperationalError CONFIG if the directory is not for this configuration or this build; DISK
 */
export function identify(disk: Disk, given: NodeConfig): Identified {
  const { node, cluster } = given
  const { identity, roster } = belongingOf(disk, node.dataDir)
  if (identity === null || roster === null) {
    const founding = {
      name: cluster.name,
      enabled: cluster.enabled,
      founders: node.seeds.map(seed => seed.id),
    }
    return {
      config: given,
      roster: { ...founding, clusterId: '', epoch: 0, level: 0, nodes: [], removed: [] },
    }
  }
  const misfit = misfitOf(roster, cluster)
  if (misfit !== null) throw new OperationalError('CONFIG', `${node.dataDir} ${misfit}`)
  const id = node.id || identity.nodeId
  const name = `n${id}`
  const own = { ...node, id, name, hostLabel: node.hostLabel || name }
  return { config: { ...given, node: own, fingerprint: identity.cluster }, roster }
}

function belongingOf(disk: Disk, directory: string): Belonging {
  try {
    return readBelonging(disk, directory)
  } catch (error) {
    throw asOperationalError(error, directory)
  }
}

function misfitOf(roster: Roster, cluster: NodeConfig['cluster']): string | null {
  const { name, enabled, founders, level } = roster
  if (name !== cluster.name) return `belongs to cluster "${name}", not to "${cluster.name}"`
  if (enabled !== cluster.enabled)
    return `was made with cluster.enabled ${enabled}, which cannot change`
  if (modeOf(enabled, founders.length === 1) !== cluster.mode)
    return cluster.mode === 'standalone'
      ? 'belongs to a cluster without slots, and cannot become standalone: give node.seeds or node.join'
      : 'belongs to a standalone node, which cannot get other nodes'
  if (!knowsLevel(LEVELS, level))
    return `belongs to a cluster of version ${level}, and this build supports ${versionsText(LEVELS)}`
  return null
}
