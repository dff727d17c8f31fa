// Finds the streams of partitioned queues in the shards that this node leads, without a walk.

import type { KeyVisibility } from './key-visibility.ts'
import type { Member } from './partition-keys.ts'
import type { ShardTracker } from './shard-tracker.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import type { TrackedGroup } from './tracked-group.ts'

type Scope = {
  readonly trackers: readonly ShardTracker[]
  readonly visibility: KeyVisibility
  readonly slicer: ReportSlicer
}

/** Some partitioned queues. Without fields: all. */
export type Selection = {
  readonly names?: readonly string[] | undefined
  readonly filter?: { matches(name: string): boolean; cost(name: string): number }
}

export type Located = Member & { readonly key: string; readonly tracker: ShardTracker }

/** Visits the streams of the selected queues that the user sees under the queue's name. */
export function* eachMember(
  { trackers, visibility, slicer }: Scope,
  { names, filter }: Selection,
  visit: (member: Located) => Sliced,
): Sliced {
  for (const tracker of trackers) {
    const { members } = tracker.census
    if (members.size === 0) continue
    for (const name of names ?? [...members.keys()]) {
      if (slicer.spend(visibility.cost(name) + (filter?.cost(name) ?? 0))) yield
      if (!visibility.sees(name) || filter?.matches(name) === false) continue
      for (const [key, member] of [...(members.get(name) ?? [])]) {
        if (slicer.spend(visibility.cost(key))) yield
        if (visibility.sees(key)) yield* visit({ ...member, key, tracker })
      }
    }
  }
}

export function groupsOf({ tracker, key, rest }: Located): readonly TrackedGroup[] {
  return rest === '' ? (tracker.streams.get(key)?.groups ?? []) : []
}
