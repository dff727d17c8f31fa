// Compares all keys of a source that is still written to with their copies.
//
// A key that differs is read again once the follower has caught up. If it changes meanwhile, nothing can be said of it,
// and it is left to the cut-over, like all keys that change after they were read.

import { isDeepStrictEqual } from 'node:util'
import { counted, grouped, spellKey } from '../../base/readable.ts'
import { inspectTarget } from '../../load/load.ts'
import type { OnProgress } from '../import/survey.ts'
import { type CompareOptions, compareKeys, type Differences, sourceKeys } from './compare-keys.ts'
import { type KeyId, parseKeyId } from './sides.ts'
import type { Watch } from './watch.ts'

/** The comparison stops at so many. */
export const DIFFERENCES_MAX = 1000
/** The follower's set of changed keys is emptied so often, before it can overflow. */
const COLLECT_MS = 1_000
/** With `--skip-keys`, keys are counted one by one, and only up to this number. */
const COUNTED_KEYS_MAX = 200_000

export type Outcome = {
  /** Keys that were compared. */
  readonly keys: number
  readonly differences: Differences
  /** Says how the numbers of keys differ. */
  readonly countDifference: string | null
}

export function isEqual({ differences, countDifference }: Outcome): boolean {
  return differences.size === 0 && countDifference === null
}

/** One line for each difference. */
export function listDifferences({ differences }: Outcome) {
  return [...differences].slice(0, DIFFERENCES_MAX).map(([id, text]) => {
    const { database, key } = parseKeyId(id)
    return { database, key: spellKey(key), text }
  })
}

/** @throws Refused if the follower is not ready */
export async function verify(watch: Watch, onProgress: OnProgress = () => {}): Promise<Outcome> {
  const { sides, signal } = watch
  const { loadId } = await watch.status()
  watch.forget()
  await watch.collect()
  watch.changed = new Set()
  await watch.catchUp()
  const differences: Differences = new Map()
  let suspects: KeyId[] = []
  let collectAt = performance.now() + COLLECT_MS
  let keys = 0
  const settle = async (): Promise<void> => {
    for (const [id, text] of await lasting(watch, suspects)) differences.set(id, text)
    suspects = []
    collectAt = performance.now() + COLLECT_MS
  }
  for await (const { ids, done } of sourceKeys(sides)) {
    for (const id of (await compareKeys(sides, ids, { signal })).keys()) suspects.push(id)
    keys += ids.length
    onProgress('comparing', done)
    if (performance.now() > collectAt) await settle()
    if (differences.size >= DIFFERENCES_MAX) break
  }
  await settle()
  const countDifference = (await compareCounts(watch)) ?? null
  const outcome = { keys, differences, countDifference }
  if (isEqual(outcome)) watch.save(loadId)
  return outcome
}

/** Those of `ids` that differ although the target has all their writes. */
export async function lasting(
  watch: Watch,
  ids: readonly KeyId[],
  options: CompareOptions = {},
): Promise<Differences> {
  await watch.collect()
  if (ids.length === 0) return new Map()
  await watch.catchUp()
  const differences = await compareKeys(watch.sides, ids, { ...options, signal: watch.signal })
  if (differences.size === 0) return differences
  await watch.catchUp()
  const recent = await watch.collect()
  return new Map([...differences].filter(([id]) => recent !== null && !recent.has(id)))
}

/** @returns how the numbers of keys differ; null: they do not; undefined: the source has changed meanwhile */
export async function compareCounts(watch: Watch): Promise<string | null | undefined> {
  const before = await watch.offsets()
  const here = await countKeys(watch)
  if (here === null) return null
  await watch.catchUp()
  const { keys: there } = await inspectTarget(await watch.sides.target())
  if (here === there) return null
  if (!isDeepStrictEqual(before, await watch.offsets())) return undefined
  return `the source has ${counted(here, 'key')}, and the target has ${grouped(there)}`
}

/** Null: there are too many to count. */
async function countKeys({ sides }: Watch): Promise<number | null> {
  let total = 0
  for (const { address } of sides.primaries)
    for (const [, count] of await sides.keyCounts(address)) total += count
  if (!sides.selection.skipsAny) return total
  if (total > COUNTED_KEYS_MAX) return null
  const all = new Set<KeyId>()
  for await (const { ids } of sourceKeys(sides)) for (const id of ids) all.add(id)
  return all.size
}
