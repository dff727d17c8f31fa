// Removes what no restore of the kept time needs. It counts from the newest point, so a stopped backup never ages out.

import { dirname } from 'node:path/posix'
import type { Ms } from '../../base/types.ts'
import { asStoreError, type StoreError } from '../../objects/object-store.ts'
import type { Catalog } from './catalog.ts'
import { firstNeeded, numberName, pointName } from './format.ts'
import { inOrder } from './in-order.ts'

/** A base that no point names may be on its way into the next one. */
const UNNAMED_MS_MAX: Ms = 24 * 60 * 60_000
const REMOVALS_AT_ONCE = 8

/** @returns the number of objects that were removed */
export async function prune(catalog: Catalog, keepMs: Ms): Promise<number> {
  const extent = await catalog.extent()
  const newest = await catalog.newestComplete(extent)
  const oldest = newest && (await catalog.completeAt(newest.time - keepMs, extent))
  if (oldest === null) return 0
  // This comes first, so that nobody takes the removed objects for damage.
  await catalog.create(`kept/${numberName(oldest.number)}`, Buffer.from(`${oldest.number}`))
  const below = async (folder: 'points/' | 'kept/', limit: number): Promise<number[]> =>
    (await catalog.numbersIn(folder)).filter(number => number < limit)
  const names = (await below('points/', firstNeeded(oldest))).map(pointName)
  for (const folder of await catalog.list('bases/')) {
    // A later point names the same base of a shard, or one whose upload began later.
    const base = oldest.shards.find(({ shard }) => `${shard}/` === folder)?.base
    const limit = base?.time ?? oldest.time - UNNAMED_MS_MAX
    for (const name of /^\d+\/$/.test(folder) ? await catalog.list(`bases/${folder}`) : [])
      if (Number(/^(\d+)-.*\.zst$/.exec(name)?.[1]) < limit) names.push(`bases/${folder}${name}`)
  }
  const markers = (await below('kept/', oldest.number)).map(number => `kept/${numberName(number)}`)
  await removeAll(catalog, [...names, ...markers])
  return names.length
}

/** A locked bucket may refuse the younger objects of a folder. That must not keep the old ones of the next folder. */
async function removeAll(catalog: Catalog, names: readonly string[]): Promise<void> {
  const failures: StoreError[] = []
  for (const folder of Map.groupBy(names, name => dirname(name)).values()) {
    try {
      for await (const _ of inOrder(folder, REMOVALS_AT_ONCE, name => catalog.remove(name)));
    } catch (error) {
      failures.push(asStoreError(error))
    }
  }
  if (failures.length > 0) throw failures[0]
}
