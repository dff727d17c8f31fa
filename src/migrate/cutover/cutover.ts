// Moves the writes from the source to the target: pauses them, compares what has changed, and ends the load.
//
// The end of the load is the decision. Before it, every way out lets the source take writes again. From the moment at
// which it is asked for, the source stays paused, and another run finishes the rest.

import { setTimeout as sleep } from 'node:timers/promises'
import { Refused } from '../../base/errors.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { spellAge, spellKey } from '../../base/readable.ts'
import type { OnProgress } from '../import/survey.ts'
import type { Primary } from '../source/source.ts'
import { compareKeys, type Differences, sourceKeys } from '../verify/compare-keys.ts'
import type { Drift } from '../verify/compare-stream.ts'
import { type KeyId, parseKeyId } from '../verify/sides.ts'
import { compareCounts, isEqual, lasting, type Outcome, verify } from '../verify/verify.ts'
import type { Watch } from '../verify/watch.ts'
import type { Pause } from './pause.ts'

const LAG_MS_MAX = 1_000
/** Changed keys are compared before the pause, in rounds, until so few are left or their number stops falling. */
const FEW_KEYS = 200
const ROUNDS_MAX = 8
const WRITES_AT_ONCE = 500
/** With `--writers-stopped`, the source must take no write for so long. */
const QUIET_MS = 250
const SLOW_OPENING_MS = 1_000

export type CutoverOptions = {
  /** The longest pause. */
  readonly timeoutMs: number
  /** The operator has stopped all writers, and the source's settings stay as they are. */
  readonly writersStopped?: boolean
  readonly onProgress?: OnProgress
  readonly say?: (text: string) => void
}

export type CutoverOutcome = Outcome & {
  /** Until the target took writes, or the source did again. */
  readonly pausedMs: number
}

/**
 * The source is open again unless the outcome is equal, or `pause.isDecided` after an error.
 *
 * @throws Refused if it is too early or takes too long, and the reason of the watch's signal
 */
export async function cutOver(
  watch: Watch,
  pause: Pause,
  options: CutoverOptions,
): Promise<CutoverOutcome> {
  const { loadId, primaries } = await watch.status()
  if (!watch.restore(loadId)) throw new Refused('a cut-over needs a passed `migrate verify`')
  const lagMs = primaries.reduce((most, primary) => Math.max(most, primary.lagMs), 0)
  if (lagMs >= LAG_MS_MAX)
    throw new Refused(`the follower is ${spellAge(lagMs)} behind, and must be less than a second`)
  const streams = new Set<KeyId>()
  let outcome = await untilAborted(watch, prepare(watch, loadId, streams, options))
  if (!isEqual(outcome)) return { ...outcome, pausedMs: 0 }
  const began = performance.now()
  const late = new Refused(
    `the cut-over has taken more than ${spellAge(options.timeoutMs)} (--timeout)`,
  )
  const timer = setTimeout(() => watch.abort(late), options.timeoutMs)
  try {
    outcome = await untilAborted(watch, pauseAndCompare(watch, pause, streams, options))
    if (isEqual(outcome)) pause.decide()
  } finally {
    clearTimeout(timer)
    if (!pause.isDecided) await pause.undo()
  }
  if (pause.isDecided) await openTarget(watch, options)
  else watch.forget()
  return { ...outcome, pausedMs: Math.round(performance.now() - began) }
}

/** `--timeout` cannot end this wait: the target may take writes at any moment, so the source must not. */
async function openTarget({ follower }: Watch, { say }: CutoverOptions): Promise<void> {
  const text =
    'the target is slow to open. It may take over at any moment, so the source refuses writes beyond --timeout: see `slotcast ctl health`, and bring back its nodes'
  const timer = setTimeout(() => say?.(text), SLOW_OPENING_MS)
  await follower.end().finally(() => clearTimeout(timer))
}

/** Does all that needs no pause, and fills `streams`. */
async function prepare(
  watch: Watch,
  loadId: number,
  streams: Set<KeyId>,
  { onProgress, say }: CutoverOptions,
): Promise<Outcome> {
  watch.saveUnknown(loadId)
  await watch.collect()
  if (watch.changed === null) {
    say?.('it is not known which keys have changed since `verify`, so all are compared again')
    const outcome = await verify(watch, onProgress)
    if (!isEqual(outcome)) return outcome
    watch.saveUnknown(loadId)
  }
  // Reading pending entries again changes a stream without a word to the follower.
  for await (const { ids } of sourceKeys(watch.sides, 'stream'))
    for (const id of ids) streams.add(id)
  let differences: Differences = new Map()
  for (let round = 0, last = Number.POSITIVE_INFINITY; round < ROUNDS_MAX; round += 1) {
    await watch.catchUp()
    await watch.collect()
    const ids = [...(watch.changed ?? [])]
    if (ids.length <= FEW_KEYS || ids.length >= last || differences.size > 0) break
    last = ids.length
    watch.changed = new Set()
    differences = await lasting(watch, ids, { isQuick: true, onStream: id => streams.add(id) })
  }
  if (differences.size > 0) watch.forget()
  return { keys: differences.size, differences, countDifference: null }
}

async function pauseAndCompare(
  watch: Watch,
  pause: Pause,
  streams: ReadonlySet<KeyId>,
  { writersStopped, say }: CutoverOptions,
): Promise<Outcome> {
  if (!writersStopped)
    say?.('pausing writes at the source. If this process is killed, run it again')
  await (writersStopped ? checkQuiet(watch) : pause.begin(watch.sides.primaries))
  const outcome = await compareAtRest(watch, streams)
  if (isEqual(outcome)) await (writersStopped ? checkQuiet(watch) : checkPaused(watch, pause))
  return outcome
}

/** Compares the changed keys, all groups, and the numbers of keys. Keys still expire meanwhile. */
async function compareAtRest(watch: Watch, streams: ReadonlySet<KeyId>): Promise<Outcome> {
  const { sides, signal } = watch
  await watch.catchUp()
  await watch.collect()
  const ids = new Set(watch.changed)
  if (watch.changed === null)
    for await (const batch of sourceKeys(sides)) for (const id of batch.ids) ids.add(id)
  const drifts = new Map<KeyId, Drift[]>()
  const onDrift = (id: KeyId, drift: Drift): void =>
    void getOrMake(drifts, id, () => []).push(drift)
  const unchanged = [...streams].filter(id => !ids.has(id))
  const found = await Promise.all([
    compareKeys(sides, ids, { isQuick: true, onDrift, signal }),
    compareKeys(sides, unchanged, { isForGroups: true, onDrift, signal }),
  ])
  const suspects = found.flatMap(each => [...each.keys()])
  let differences: Differences = new Map()
  if (suspects.length > 0) {
    for (const id of suspects) drifts.delete(id)
    differences = await recompare(watch, suspects, onDrift)
  }
  if (differences.size === 0) differences = await removeDrifts(watch, drifts)
  let countDifference: string | null | undefined
  while (differences.size === 0 && countDifference === undefined)
    countDifference = await compareCounts(watch)
  return { keys: ids.size, differences, countDifference: countDifference ?? null }
}

/** Compares `ids` until they are equal, or differ without having changed. */
async function recompare(
  watch: Watch,
  ids: readonly KeyId[],
  onDrift: (id: KeyId, drift: Drift) => void,
): Promise<Differences> {
  for (let left = ids; ;) {
    await watch.collect()
    await watch.catchUp()
    const differences = await compareKeys(watch.sides, left, {
      isQuick: true,
      onDrift,
      signal: watch.signal,
    })
    if (differences.size === 0) return differences
    await watch.catchUp()
    const recent = await watch.collect()
    left = [...differences.keys()]
    if (recent !== null && !left.some(id => recent.has(id))) return differences
  }
}

/** Copies what the replication stream lacks. @returns what differs even so */
async function removeDrifts(
  watch: Watch,
  drifts: ReadonlyMap<KeyId, readonly Drift[]>,
): Promise<Differences> {
  const byDatabase = new Map<number, Drift['write'][]>()
  for (const [id, ofKey] of drifts) {
    const writes = getOrMake(
      byDatabase,
      watch.sides.selection.databaseOf(parseKeyId(id).database),
      () => [],
    )
    for (const { write } of ofKey) writes.push(write)
  }
  for (const [database, writes] of byDatabase)
    for (let first = 0; first < writes.length; first += WRITES_AT_ONCE) {
      watch.signal.throwIfAborted()
      await watch.follower.write(database, writes.slice(first, first + WRITES_AT_ONCE))
    }
  const left: Differences = new Map()
  const onDrift = (id: KeyId, { text }: Drift): void => void left.set(id, text)
  const others = await compareKeys(watch.sides, drifts.keys(), { isForGroups: true, onDrift })
  return new Map([...left, ...others])
}

async function checkPaused(watch: Watch, pause: Pause): Promise<void> {
  const { source, primaries } = watch.sides
  const [now, holds] = await Promise.all([source.discover(), pause.holds(primaries)])
  const places = (all: readonly Primary[]): string =>
    `${all.map(each => [each.address, each.slots])}`
  if (!holds || places(now.primaries) !== places(primaries))
    throw new Refused(
      'the source has restarted, failed over or moved slots during the pause: try again',
    )
  await pause.prove(primaries)
  await watch.catchUp()
}

async function checkQuiet(watch: Watch): Promise<void> {
  await watch.catchUp()
  await watch.collect()
  await sleep(QUIET_MS)
  await watch.catchUp()
  const recent = await watch.collect()
  if (recent === null) throw new Refused('the source is still written to')
  for (const id of recent) {
    const { key, source } = await watch.sides.readsOf(id)
    // A key that is gone may just have expired.
    if ((await source(['EXISTS', key])) === '1')
      throw new Refused(`the source is still written to: ${spellKey(key)} has just changed`)
  }
}

/** The result of `work`, unless the watch is aborted first. Then the work stops at its next step. */
function untilAborted<T>({ signal }: Watch, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) reject(signal.reason)
    signal.addEventListener('abort', () => reject(signal.reason), { once: true })
    work.then(resolve, reject)
  })
}
