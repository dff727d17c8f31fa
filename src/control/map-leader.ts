// Changes of the map that an operator asks for are made by the leader of the meta shard.

import type { Argv } from '../base/argv.ts'
import { NOT_MAP_LEADER } from '../base/error-texts.ts'
import { NO_NODE, type NodeId } from '../base/types.ts'
import type { SlotMap } from '../topology/slot-map.ts'

export type MapPorts = {
  readonly map: () => SlotMap
  readonly leadsMeta: () => boolean
  readonly metaLeader: () => NodeId
  /** @param done gets null once the command is applied, or the reason why it was refused */
  readonly propose: (command: Argv, done: (refusal: string | null) => void) => void
}

/** Null when this node leads the meta shard, otherwise a sentence that names the leader. */
export function mapLeaderElsewhere({ map, leadsMeta, metaLeader }: MapPorts): string | null {
  // If all nodes have lost their directories, they elect a leader that has no map.
  const leader = map().epoch === 0 ? NO_NODE : metaLeader()
  if (leader === NO_NODE) return NOT_MAP_LEADER.text(null)
  return leadsMeta() ? null : NOT_MAP_LEADER.text(leader)
}
