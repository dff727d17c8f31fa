// Which nodes `slotcast dev` starts in a cluster that may have grown or shrunk since its first start.

import { join } from 'node:path'
import { asOperationalError } from '../../storage/disk.ts'
import { NodeDisk } from '../../storage/node-disk.ts'
import { type Belonging, readBelonging } from '../../storage/roster-file.ts'
import { commandOf, parentOf } from '../../system/processes.ts'
import { LOCAL_NODES_MAX, type LocalClusterOptions } from './local-cluster.ts'
import { holderOf } from './start-checks.ts'

/** The founders and the nodes that have joined, without those that were removed or that a `slotcast join` runs. */
export function localNumbers({ nodes: founders, dataDir }: LocalClusterOptions): readonly number[] {
  const all = Array.from({ length: LOCAL_NODES_MAX }, (_, i) => {
    const own = join(dataDir, `n${i + 1}`)
    return { number: i + 1, dataDir: own, ...belongingOf(own) }
  })
  const clusterId = all.find(({ roster }) => roster !== null)?.roster?.clusterId
  const members = all.filter(({ roster }) => roster !== null && roster.clusterId === clusterId)
  const removed = new Set(members.flatMap(({ roster }) => roster?.removed ?? []))
  return all
    .filter(node => node.number <= founders || (members.includes(node) && !isOfJoin(node)))
    .map(({ number }) => number)
    .filter(number => !removed.has(number))
}

function isOfJoin(node: { readonly dataDir: string }): boolean {
  const pid = holderOf(node)
  return pid !== 0 && commandOf(parentOf(pid))?.includes('join') === true
}

function belongingOf(directory: string): Belonging {
  try {
    return readBelonging(new NodeDisk(), directory)
  } catch (error) {
    throw asOperationalError(error, directory)
  }
}
