// The extents that a state names.

import type { Keyspace } from '../../keys/keyspace.ts'
import type { Runs } from '../runs.ts'
import type { Stream } from '../stream.ts'
import type { Extent } from './extent.ts'

type Owned = {
  readonly keyspace: Keyspace
  readonly importing: { readonly extents: readonly Extent[] } | null
}
type Loading = { readonly open: { readonly runs: Runs | null } | null }

/** The streams of a database that have extents, also expired and hidden ones, with their keys. */
export function* storedStreams(keyspace: Keyspace): Generator<readonly [string, Stream]> {
  for (const key of keyspace.table.longStreams.stored) {
    const value = keyspace.inspect(key)
    if (value?.type === 'stream' && value.storedBytes > 0) yield [key, value]
  }
}

/** Each once, by name. */
export function extentsOf(owned: Owned, load: Loading): Extent[] {
  return [...extentSetOf(owned, load)].sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** @param among only these count. To build the set of all takes most of the time */
export function extentSetOf(
  { keyspace, importing }: Owned,
  load: Loading,
  among?: ReadonlySet<Extent>,
): Set<Extent> {
  const extents = new Set(importing?.extents)
  for (const { extent } of load.open?.runs?.stored() ?? []) extents.add(extent)
  for (const extent of extents) if (among?.has(extent) === false) extents.delete(extent)
  for (const database of keyspace.databases)
    for (const [, { runs }] of storedStreams(database))
      for (const { extent } of runs.stored()) if (among?.has(extent) !== false) extents.add(extent)
  return extents
}
