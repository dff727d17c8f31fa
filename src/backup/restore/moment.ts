// Chooses the points that a restore needs, and where the replay of each shard stops.

import { isoTime } from '../../base/clock.ts'
import { Refused } from '../../base/errors.ts'
import { payloadCount, payloadNow } from '../../base/payload.ts'
import { visitCommands } from '../../base/payload-commands.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import { entriesIn } from '../../replica/backups/log-bytes.ts'
import { type Catalog, Damage, type Extent } from '../store/catalog.ts'
import type { Point } from '../store/format.ts'
import { restorableText, survey } from '../store/survey.ts'
import { type CommandId, commandIdText } from './commands.ts'
import { type Step, stepOf } from './deletions.ts'
import { sweepsOf } from './find.ts'
import type { Stop } from './history.ts'
import { findSweeps, type Sweeps } from './last-states.ts'

/** With none of its fields: the newest complete point. */
export type Wanted = {
  readonly at?: Ms | undefined
  readonly before?: readonly CommandId[] | undefined
  /** The point that counts as the newest. */
  readonly point?: number | undefined
  /** The partitions of a queue whose deletion `before` names are taken from just before their own deletion. */
  readonly followsDeletions?: boolean
}

export type Moment = {
  readonly time: Ms
  /** The complete points whose bases and whose ends are used. */
  readonly start: Point
  readonly end: Point
  readonly stopOf: (shard: ShardId) => Stop | null
  /** Absent: all keys are taken at the stops. */
  readonly later?: Sweeps
}

/** A command with the number of its point. */
type Located = CommandId & {
  readonly number: number
  readonly time: Ms
  readonly step: Step | null
}

/** The backup lacks that time. */
export class Unreachable extends Refused {
  readonly time: Ms | null

  constructor(time: Ms | null, why: string) {
    super(time === null ? why : `${isoTime(time)} cannot be restored: ${why}`)
    this.time = time
  }
}

/** Runs a restore. If the backup cannot give what it needs, the refusal names the times that can be restored. */
export async function namingTimes<T>(catalog: Catalog, work: () => Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    if (!(error instanceof Damage || error instanceof Unreachable)) throw error
    const { spans } = await survey(catalog, error instanceof Damage ? { known: error } : {})
    const time = error instanceof Unreachable ? error.time : null
    throw new Refused(`${error.message}.\n${restorableText(spans, time)}`, { cause: error })
  }
}

/** @throws Unreachable, Damage, Refused */
export async function momentOf(catalog: Catalog, wanted: Wanted): Promise<Moment> {
  const { at, before, point } = wanted
  const extent = await catalog.extent()
  if (before !== undefined) return momentBefore(catalog, extent, before, wanted)
  if (at !== undefined) return momentAt(catalog, extent, at)
  // A damaged point is not passed over, since the user would get older data without a word.
  for (
    let number = Math.min(point ?? Infinity, extent.newest);
    number >= extent.first;
    number -= 1
  ) {
    const end = await catalog.point(number)
    if (end.isComplete) return { time: end.time, start: end, end, stopOf: () => null }
  }
  throw new Unreachable(null, 'the backup has no complete point yet')
}

async function momentAt(catalog: Catalog, extent: Extent, time: Ms): Promise<Moment> {
  const start = await catalog.completeAt(time, extent)
  if (start === null) throw new Unreachable(time, 'it is before the backup begins')
  const stopOf = (): Stop => ({ time })
  if (start.time === time) return { time, start, end: start, stopOf }
  const end = await catalog.firstComplete(start.number + 1, extent.newest, 1)
  if (end === null) throw new Unreachable(time, 'it is after the newest point of the backup')
  const gap = await gapBetween(catalog, start, end)
  if (gap !== null) throw new Unreachable(time, `it is in a gap, because ${gap}`)
  return { time, start, end, stopOf }
}

/** Each named shard stops before its first named command, and the others at the time of the earliest one. */
async function momentBefore(
  catalog: Catalog,
  extent: Extent,
  commands: readonly CommandId[],
  { point = extent.newest, followsDeletions = false }: Wanted,
): Promise<Moment> {
  const named = await locate(catalog, extent, [...firstsOf(commands).values()])
  const sweeps = await sweepsAfter(catalog, extent, named)
  const stops = firstsOf([...commands, ...sweeps])
  const found = sweeps.length === 0 ? named : await locate(catalog, extent, [...stops.values()])
  const time = found.reduce((least, each) => Math.min(least, each.time), Infinity)
  const [first = 0, last = 0] = [found.at(-1)?.number, found[0]?.number]
  const end = await catalog.firstComplete(Math.max(last, extent.first), extent.newest, 1)
  if (end === null) throw new Unreachable(time, 'no complete point follows it yet')
  const stopOf = (shard: ShardId): Stop => stops.get(shard) ?? { time }
  const begins = named.flatMap(({ step }) => (step?.kind === 'begin' ? step : []))
  const range = { first, newest: Math.min(point, extent.newest) }
  // A shard does not go past another named command, which may have harmed its partitions.
  const halted = new Set(named.flatMap(({ shard, step }) => (step === null ? shard : [])))
  const starts = { end, stopOf: (shard: ShardId) => (halted.has(shard) ? null : stopOf(shard)) }
  const moment =
    followsDeletions && begins.length > 0
      ? { time, end, stopOf, later: await findSweeps(catalog, begins, starts, range) }
      : { time, end, stopOf }
  const earlier = await catalog.completeAt(time, { first: extent.first, newest: first - 1 })
  if (earlier !== null && (await gapBetween(catalog, earlier, end)) === null)
    return { ...moment, start: earlier }
  // The log since a base reaches back to before the point that has it first.
  const isEarlier = end.shards.every(({ shard, base }) => {
    const stop = stops.get(shard)
    return base === null || (stop === undefined ? base.time <= time : base.index < stop.index)
  })
  if (!isEarlier) throw new Unreachable(time, 'the backup has no state from before it')
  return { ...moment, start: end }
}

function firstsOf(commands: readonly CommandId[]): Map<ShardId, CommandId> {
  const sorted = commands.toSorted((a, b) => b.index - a.index || b.position - a.position)
  return new Map(sorted.map(({ shard, index, position }) => [shard, { shard, index, position }]))
}

/** By the time of its own shard, a partition may be gone when the deletion of its queue begins. */
async function sweepsAfter(
  catalog: Catalog,
  { first, newest }: Extent,
  named: readonly Located[],
): Promise<CommandId[]> {
  const sweeps: CommandId[][] = []
  for (const begin of named.filter(({ step }) => step?.kind === 'begin')) {
    const end = await catalog.firstComplete(Math.max(named[0]?.number ?? 0, first), newest, 1)
    if (end !== null) sweeps.push(await sweepsOf(catalog, begin, end.number))
  }
  return sweeps.flat()
}

/** The point and time of each command, the newest first. After a return to old data, a newer entry counts. */
export async function locate(
  catalog: Catalog,
  { newest }: Extent,
  commands: readonly CommandId[],
): Promise<Located[]> {
  const [oldest = newest] = await catalog.numbersIn('points/')
  const missing = new Set(commands)
  const found: Located[] = []
  let damage: Damage | null = null
  for await (const point of catalog.points(newest, oldest, -1)) {
    if (point instanceof Damage) {
      damage ??= point
      continue
    }
    for (const id of missing) {
      const { section = null, last = 0 } = point.shards.find(each => each.shard === id.shard) ?? {}
      if (section === null || id.index < section.first || id.index > last) continue
      const entries = entriesIn(await catalog.entries(point, section), section.first)
      const payload = [...entries][id.index - section.first]?.payload ?? null
      if (payload === null || id.position >= payloadCount(payload)) throw unknown(id)
      let step: Step | null = null
      visitCommands(payload, id.position + 1, (argv, position) => {
        if (position === id.position) step ??= stepOf(argv)
      })
      found.push({ ...id, number: point.number, time: Math.floor(payloadNow(payload)), step })
      missing.delete(id)
    }
    if (missing.size === 0) return found
  }
  throw damage ?? unknown([...missing][0] as CommandId)
}

function unknown(id: CommandId): Unreachable {
  const text = `the backup has no command ${commandIdText(id)}: \`slotcast backup find\` shows them`
  return new Unreachable(null, text)
}

/** @throws Damage */
async function gapBetween(catalog: Catalog, start: Point, end: Point): Promise<string | null> {
  for await (const point of catalog.points(start.number + 1, end.number)) {
    if (point instanceof Damage) throw point
    if (point.gap !== null) return point.gap
  }
  return null
}
