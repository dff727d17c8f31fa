// The errors of nodes that tools tell apart by their text, each with its predicate.
//
// Released nodes send these words and released tools look for them, so they must not change. A predicate also fits the
// text without its first word, or after an address.

import type { Index, NodeId, ShardId } from './types.ts'

function recognisedBy(phrase: RegExp): (text: string) => boolean {
  return text => phrase.test(text)
}

export const NOT_LEADER = {
  text: (shard: ShardId): string => `TRYAGAIN this node does not lead shard ${shard}`,
  matches: recognisedBy(/does not lead/),
}

export const COMPACTED = {
  text: (last: Index): string => `ERR compacted up to ${last}`,
  matches: recognisedBy(/compacted up to \d/),
}

export const NO_SNAPSHOT = {
  text: (shard: ShardId, wanted: Index): string =>
    `TRYAGAIN shard ${shard} has no snapshot with entry ${wanted} yet`,
  matches: recognisedBy(/has no snapshot/),
}

export const NOT_MAP_LEADER = {
  text: (leader: NodeId | null): string =>
    leader === null
      ? 'nobody known here leads the map: that takes a majority of the nodes, each with its data'
      : `n${leader} leads the map: ask there`,
  matches: recognisedBy(/leads the map/),
}

export const NOT_UPGRADED = {
  text: (): string => 'ERR not before all nodes are upgraded',
  matches: recognisedBy(/not before all nodes are upgraded/),
}

/** The sender adds the cause. */
export const BROKEN_LOAD = {
  text: (load: number): string => `load ${load} is broken`,
  matches: recognisedBy(/load \d+ is broken/),
}
