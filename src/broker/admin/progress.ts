// Estimates how much of a copy is left, and how long it will take.

import { nodeOf } from '../../base/replica-id.ts'
import type { Ms } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { ShardView } from '../../topology/cluster-view.ts'
import type { ShardRecord, SlotMap, SlotRange, SlotRequest } from '../../topology/slot-map.ts'
import { countSlots, intersect } from '../../topology/slot-ranges.ts'
import { record } from '../record.ts'
import type { AdminOperation } from './operation.ts'
import { total } from './reports.ts'

export type CopyEstimate = {
  readonly bytesLeft: number
  /** Bytes per second. */
  readonly rate: number
  /** Of `bytesLeft`: those of steps that have not begun. */
  readonly planned?: number
}

export const NO_PROGRESS: CopyEstimate = { bytesLeft: 0, rate: 0 }

const SECOND: Ms = 1000
/** A rate counts as typical from this part of the highest allowed one on. */
const TYPICAL_SHARE = 0.02

/** The bytes of `SlotRequest.left`. Sampling takes milliseconds, so it is done once after each move. */
const sampled = new WeakMap<readonly SlotRange[], number>()

export function progressReply(
  { settings }: SlotMap,
  { bytesLeft, rate, planned = 0 }: CopyEstimate,
): Reply {
  const limit = settings.copyBytesPerSecond
  // The rate of an almost empty copy says nothing about the next one.
  const later = rate < limit * TYPICAL_SHARE ? limit : rate
  const seconds = (bytesLeft - planned) / (Math.round(rate) || limit) + planned / later
  return record({
    bytes_left: Math.round(bytesLeft),
    bytes_per_second: Math.round(rate),
    time_left_ms: Math.ceil(SECOND * seconds),
  })
}

/** Samples the replicas on this node. The slots of other shards count as equally large. */
export function sizeOf(
  { map, ports, cluster }: AdminOperation,
  ranges: readonly SlotRange[],
): { keys: number; bytes: number } {
  const view = cluster.view()
  const parts = [...map.shards.values()].flatMap(shard => {
    const slots = intersect(shard.ranges, ranges)
    if (slots.length === 0) return []
    const { keys = 0, bytes = 0, inSync = [] } = view.shards.get(shard.id) ?? {}
    const own = inSync.includes(ports.self) ? ports.shard(shard.id) : undefined
    const share = countSlots(slots) / countSlots(shard.ranges)
    return own?.machine.estimate(slots) ?? { keys: keys * share, bytes: bytes * share }
  })
  return { keys: total(parts, part => part.keys), bytes: total(parts, part => part.bytes) }
}

export function requestProgress(
  operation: AdminOperation,
  { id, state, left }: SlotRequest,
): CopyEstimate {
  if (state !== 'open' || left.length === 0) return NO_PROGRESS
  const { map, cluster, ports } = operation
  const bytes = sampled.get(left) ?? sizeOf(operation, left).bytes
  sampled.set(left, bytes)
  const move = [...map.moves.values()].find(each => each.request === id && each.state === 'copying')
  const told = cluster.moves.progress().find(each => each.move === move?.id)
  if (told !== undefined)
    return { bytesLeft: Math.max(0, bytes - told.bytes), rate: told.bytesPerSecond }
  // Short moves end before they report, so their pace is taken from the map.
  const ended = map.finishedMoves.filter(each => each.request === id && each.state === 'committed')
  const elapsed = Math.max(1, ports.clock.now() - (ended[0]?.at ?? 0))
  const moved = (total(ended, each => countSlots(each.ranges)) * bytes) / countSlots(left)
  return { bytesLeft: bytes, rate: (SECOND * moved) / elapsed }
}

export function changeProgress({ change }: ShardRecord, view: ShardView | undefined): CopyEstimate {
  if (view === undefined || !change?.add || change.isCancelled) return NO_PROGRESS
  const { copy, bytes, inSync, learnersInSync } = view
  if (copy !== null)
    return { bytesLeft: Math.max(0, copy.bytesTotal - copy.bytesSent), rate: copy.bytesPerSecond }
  return [...inSync, ...learnersInSync].includes(nodeOf(change.add))
    ? NO_PROGRESS
    : { bytesLeft: bytes, rate: 0 }
}
