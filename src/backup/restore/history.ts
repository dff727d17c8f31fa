// What a store has of each shard between two complete points, and its replay into a state machine.

import { tmpdir } from 'node:os'
import { payloadNow } from '../../base/payload.ts'
import type { Index, Ms, ShardId, Term } from '../../base/types.ts'
import type { Machine } from '../../machine/machine.ts'
import { ReplayFiles } from '../../machine/stream/extents/replay-files.ts'
import {
  applyEntry,
  emptyMachine,
  filesOf,
  loadSnapshot,
  type Replayed,
} from '../../replay/replay.ts'
import { entriesIn } from '../../replica/backups/log-bytes.ts'
import { ScratchFile } from '../../system/scratch-file.ts'
import { asDamage, type Catalog, Damage } from '../store/catalog.ts'
import {
  type Base,
  firstNeeded,
  type Point,
  partName,
  pointName,
  type Section,
} from '../store/format.ts'
import { inOrder } from '../store/in-order.ts'
import { BaseReader } from './base-reader.ts'
import { type CommandId, remainder, shortened } from './commands.ts'

const SECTIONS_AT_ONCE = 8

/** The entries of a shard in one point. */
type Step = Pick<Point, 'number' | 'headerBytes'> & {
  readonly section: Section
  readonly last: Index
  readonly digest: number | null
}

export type History = {
  readonly shard: ShardId
  readonly base: Base | null
  readonly steps: Step[]
  /** The bases that later points name. */
  readonly laterBases: Base[]
}

/** Where a replay stops: before a command, or before the first entry that is later than `time`. */
export type Stop = { readonly time: Ms } | Pick<CommandId, 'index' | 'position'>

/** The first command that a replay has not applied, and the first point that may have it. */
export type NextCommand = Pick<CommandId, 'index' | 'position'> & { readonly point: number | null }

export type ReplayOptions = {
  /** Null: after the last entry. */
  readonly stop: Stop | null
  /** Runs after the base, and after each entry. */
  readonly after?: (index: Index) => void | Promise<void>
  /** Is told of the bytes that were read. */
  readonly onBytes?: (bytes: number) => void
}

/**
 * An empty machine of a shard that can apply every entry.
 *
 * @param workDir holds its extents until `discard`; absent: the directory for temporary files does
 */
export function newMachine(workDir?: string): Machine {
  const machine = emptyMachine()
  const remedy = workDir === undefined ? 'set TMPDIR to another one' : 'name another --work-dir'
  machine.extents.files = new ReplayFiles(machine, new ScratchFile(workDir ?? tmpdir(), remedy))
  return machine
}

export function discard(machine: Replayed): void {
  filesOf(machine)?.close()
}

/**
 * The shards of `end`, from the bases of `start` on. No gap may lie between the two.
 *
 * @throws Damage
 */
export async function historiesOf(catalog: Catalog, start: Point, end: Point): Promise<History[]> {
  const starts = new Map(start.shards.map(record => [record.shard, record]))
  const histories = new Map<ShardId, History>()
  for (const { shard } of end.shards)
    histories.set(shard, {
      shard,
      base: starts.get(shard)?.base ?? null,
      steps: [],
      laterBases: [],
    })
  let before: Point | null = null
  for await (const point of catalog.points(firstNeeded(start), end.number)) {
    if (point instanceof Damage) throw point
    const { number, headerBytes, previous } = point
    if (before !== null && previous !== before.hash)
      throw new Damage(catalog, pointName(number), 'does not follow the point before it')
    before = point
    for (const { shard, section, last, digest, base } of point.shards) {
      const history = histories.get(shard)
      if (history === undefined || number < (starts.get(shard)?.from ?? start.number)) continue
      const newest = history.laterBases.at(-1) ?? history.base
      if (base !== null && base.index > (newest?.index ?? 0)) history.laterBases.push(base)
      if (section !== null && last > (history.base?.index ?? 0))
        history.steps.push({ number, headerBytes, section, last, digest })
    }
  }
  return [...histories.values()]
}

export function bytesOf({ base, steps }: History): number {
  return steps.reduce((sum, { section }) => sum + section.bytes, base?.bytes ?? 0)
}

/** Gives `machine` the state of a base. @throws Damage */
export async function restoreBase(
  catalog: Catalog,
  shard: ShardId,
  base: Base,
  machine: Replayed,
  onBytes?: (bytes: number) => void,
): Promise<void> {
  const files = filesOf(machine)
  const builder = files === null ? machine.restore() : new BaseReader(machine as Machine, files)
  const blame = ({ message }: Error): Damage =>
    new Damage(catalog, partName(shard, base, 0), `begins a base that cannot be read: ${message}`)
  await loadSnapshot(builder, catalog.state(shard, base), blame, onBytes)
}

/** Gives an empty machine the base and the entries. Checks every hash, and the digest at each point. @throws Damage */
export async function replay(
  catalog: Catalog,
  { shard, base, steps }: History,
  machine: Replayed,
  { stop, after, onBytes }: ReplayOptions,
): Promise<NextCommand> {
  if (base !== null) await restoreBase(catalog, shard, base, machine, onBytes)
  let applied = base?.index ?? 0
  await after?.(applied)
  const read = async (step: Step) => ({ step, bytes: await catalog.entries(step, step.section) })
  for await (const { step, bytes } of inOrder(steps, SECTIONS_AT_ONCE, read)) {
    const flawed = (flaw: string): Damage => new Damage(catalog, pointName(step.number), flaw)
    const apply = (payload: Buffer, index: Index, term: Term): void =>
      applyEntry(machine, payload, index, term, cause =>
        flawed(`has entry ${shard}/${index}, which cannot be applied: ${cause}`),
      )
    if (step.section.first > applied + 1) throw flawed(`lacks entry ${shard}/${applied + 1}`)
    for (const { index, term, payload } of entriesIn(bytes, step.section.first)) {
      if (index <= applied) continue
      if (stop !== null && 'index' in stop && stop.index === index) {
        if (payload !== null && stop.position > 0)
          apply(shortened(payload, stop.position), index, term)
        return { index, position: stop.position, point: step.number }
      }
      if (payload !== null) {
        if (stop !== null && 'time' in stop && Math.floor(payloadNow(payload)) > stop.time)
          return { index, position: 0, point: step.number }
        apply(payload, index, term)
      }
      applied = index
      const waited = after?.(index)
      if (waited !== undefined) await waited
    }
    if (step.digest !== null && step.digest !== machine.digest())
      throw flawed(`gives shard ${shard} another state than the cluster had`)
    onBytes?.(bytes.length)
  }
  return { index: applied + 1, position: 0, point: null }
}

/** Where `replayOn` ends. */
export type Bounds = {
  readonly until: Ms
  /** Is asked after each entry, and after the part of one that is before `stop`. */
  readonly wantsMore: () => boolean
  readonly stop?: Pick<CommandId, 'index' | 'position'>
}

/**
 * Goes on with a replay that has stopped. It also ends quietly at the newest point, at a gap and at damage.
 *
 * @returns the command at `stop`; null: it has ended elsewhere
 */
export async function replayOn(
  catalog: Catalog,
  shard: ShardId,
  machine: Replayed,
  next: NextCommand & { readonly point: number },
  { until, wantsMore, stop }: Bounds,
): Promise<NextCommand | null> {
  let { index: wanted, position } = next
  const { newest } = await catalog.extent()
  for await (const point of catalog.points(next.point, newest)) {
    if (point instanceof Damage) return null
    const { section = null, last = 0 } = point.shards.find(each => each.shard === shard) ?? {}
    if (section === null || last < wanted) continue
    const bytes = await catalog.entries(point, section).catch(asDamage)
    if (bytes instanceof Damage || section.first > wanted) return null
    for (const { index, term, payload } of entriesIn(bytes, section.first)) {
      if (index < wanted) continue
      const end = index === stop?.index ? stop.position : null
      if (payload !== null && end !== position) {
        if (payloadNow(payload) > until) return null
        try {
          const front = end === null ? payload : shortened(payload, end)
          applyEntry(
            machine,
            position === 0 ? front : remainder(front, position),
            index,
            term,
            cause => new Damage(catalog, pointName(point.number), `${cause}`),
          )
        } catch (error) {
          asDamage(error)
          return null
        }
      }
      if (!wantsMore()) return null
      if (end !== null) return { index, position: end, point: point.number }
      wanted = index + 1
      position = 0
    }
    if (point.time > until) return null
  }
  return null
}
