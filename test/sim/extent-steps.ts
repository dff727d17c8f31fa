// What a run does for its extents: small blocks at its beginning, and a last sweep at its end.

import type { NodeId } from '../../src/base/types.ts'
import type { Cluster } from './cluster.ts'
import type { ArgvBuilder } from './connection.ts'
import { EXTENTS_DIR } from './extent-invariants.ts'
import { NodeReader } from './final-reads.ts'
import type { Us } from './scheduler.ts'

const DEFAULT_BLOCK_ENTRIES = 100
const ROUND: Us = 300_000
/** The leaders may go on closing and rewriting for some seconds. */
const ROUNDS_MAX = 40

function tell(cluster: Cluster, node: NodeId, args: ArgvBuilder): void {
  const reader = new NodeReader(cluster, node)
  reader.tryAsk(args)
  reader.close()
}

/** Has `node` put the setting of the knobs into the log of each shard that it leads. */
export function setBlockEntries(cluster: Cluster, node: NodeId): void {
  const { blockEntries = DEFAULT_BLOCK_ENTRIES } = cluster.knobs
  tell(cluster, node, ['CONFIG', 'SET', 'stream-node-max-entries', `${blockEntries}`])
}

/** Has `nodes` take snapshots, and expects that they then have the files that their states name, and no others. */
export function expectSwept(cluster: Cluster, nodes: readonly NodeId[]): void {
  const { scheduler, extents } = cluster
  const hosts = nodes.map(id => cluster.machine(id))
  if (!hosts.some(({ disk }) => disk.hasDirectory(EXTENTS_DIR))) return
  const old = new Set(hosts.flatMap(({ disk }) => disk.paths()))
  for (let round = 0; ; round += 1) {
    // A stream that never rests always has some new files that wait for the next snapshot.
    const among = round === ROUNDS_MAX ? old : undefined
    const left = hosts.map(host => extents.leftover(host, among)).find(each => each !== null)
    if (left === undefined) return
    if (round === ROUNDS_MAX) throw new Error(left)
    for (const { id, up } of hosts) {
      if (!up) continue
      // A shard without a new entry takes no snapshot.
      setBlockEntries(cluster, id)
      tell(cluster, id, ['SAVE'])
    }
    scheduler.runUntil(scheduler.now + ROUND)
  }
}
