// Finds the replays of a group in the trail of its stream (replay-ranges.ts).

import type { Group } from '../groups/group.ts'
import type { Stream } from '../stream.ts'
import type { GroupReplays } from './replay-ranges.ts'
import { Trail } from './trail.ts'

export function openReplays(stream: Stream, name: string): GroupReplays {
  stream.trail ??= new Trail()
  return stream.trail.replays.open(name, each => stream.groups.has(each))
}

/** The replays of `group`, if a seek has found jobs there that are still unfinished. */
export function unfinishedReplaysOf({ trail, groups }: Stream, group: Group): GroupReplays | null {
  if (trail === null || trail.replays.groups.size === 0) return null
  for (const [name, own] of trail.replays.groups)
    if (own.unfinished.size > 0 && groups.is(name, group)) return own
  return null
}
