// Decides whether the results of an XACK have room. If not, it is refused, and its jobs stay with their worker.
//
// Results may use the first half of the reserve, since the second is kept for reads. After that, an ack passes only if
// its results are smaller than its jobs, because a backlog could otherwise never be drained.

import { PENDING_BYTES } from '../delivery/growth.ts'
import { bytesOfWords } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import { cellTableOf, isBehind } from '../journal/cell-table.ts'
import type { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import { RESULT_BYTES_MAX } from './format.ts'
import { JobTable } from './table/job-table.ts'

/** A grant may be smaller than one result, so a command of up to this size may overdraw it. */
const OVERDRAWN_BYTES_MAX = 2 * RESULT_BYTES_MAX

/** The size of the result of each entry. */
export type ResultSizes = readonly { readonly id: StreamId; readonly bytes: number }[]

export function hasRoomFor(step: DeliveryStep, group: Group, sizes: ResultSizes): boolean {
  const { state, key, stream } = step
  const { growth } = state.shared
  const pending = sizes.filter(({ id }) => group.pending.seek(id))
  const bytes = pending.reduce((sum, each) => sum + each.bytes, 0)
  if (pending.length === 0 || growth.spares(bytes)) return true
  if (!growth.isShort && bytes <= OVERDRAWN_BYTES_MAX && growth.bytes > 0) return true
  if (isBehind(state, JobTable.of(state, key)) || isBehind(state, cellTableOf(state, key)))
    return false
  return bytes <= pending.reduce((sum, { id }) => sum + PENDING_BYTES + sizeOf(stream, id), 0)
}

function sizeOf(stream: Stream, id: StreamId): number {
  const entry = stream.get(id)
  return entry === null ? 0 : bytesOfWords(entry)
}
