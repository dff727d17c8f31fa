// Gives dead letters back to the group that has failed them (XGROUP REDRIVE).

import { type Level, NAMESAKES_LEVEL, TENANTS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import { isError } from '../../command.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import type { Group } from '../groups/group.ts'
import { retrying } from '../jobs/origins.ts'
import { type DeadLetter, isSuperseded } from '../jobs/superseding.ts'
import { moveJob } from '../jobs/transitions.ts'
import type { Stream } from '../stream.ts'
import { compareIds, equalIds, idAt, MIN_ID, type StreamId } from '../stream-id.ts'
import { noteEntered } from '../tenants/backlogs.ts'
import { tenantOf } from '../tenants/names.ts'
import { deadLetterKeyOf } from './companions.ts'
import { deliveryOf } from './due-entries.ts'
import { PENDING_BYTES } from './growth.ts'
import { idOf, readNotes } from './notes.ts'
import { trimAndReschedule } from './reschedule.ts'
import { type DeliveryStep, stepOn } from './step.ts'
import { append, idsExhausted, movedBytes, remove } from './target.ts'

/** Dead letters that one command looks at. Several groups may share their stream. */
const SEARCHED_MAX = 10_000
/** Most bytes of the letters that one command moves, except for the first one. */
const MOVED_BYTES_MAX = 4 * limits.deliveryBytesMax

const tooManyRedrives = fail(
  `ERR a group of this stream has not read its last ${limits.redrivesMax} redrives yet`,
)

/** The letters above `after` and up to `last`. A search moves `after` past those that it has looked at. */
export type LetterRange = { after: StreamId; readonly last: StreamId }
/**
 * So many of the oldest letters, perhaps only in a range. A search counts the `superseded` ones that it passes over.
 */
export type Oldest = {
  readonly count: number
  readonly range: LetterRange | null
  superseded: number
}
type OnQueue = Pick<DeliveryStep, 'state' | 'key'> & { readonly at: { readonly level: Level } }

/** It changes only `wanted` and `range`, so forecasts use it too. */
export function lettersIn(
  { state, key, at }: OnQueue,
  dead: Stream,
  name: string,
  wanted: Oldest,
  range: LetterRange,
): DeadLetter[] {
  const { count } = wanted
  const letters: DeadLetter[] = []
  let searched = 0
  let bytes = 0
  let isCut = false
  dead.after(range.after, entry => {
    const id = { ms: entry.ms, seq: entry.seq }
    if (compareIds(id, range.last) > 0) return false
    range.after = id
    const noted = readNotes({ bytes: entry.bytes, bounds: entry.bounds() })
    if (noted?.notes.get('@key') === key && noted.notes.get('@group') === name) {
      const letter = { id, ...noted }
      if (at.level >= NAMESAKES_LEVEL && isSuperseded(state, key, name, letter))
        wanted.superseded += 1
      else letters.push(letter)
    }
    searched += 1
    bytes += entry.wordBytes + entry.wordCount
    isCut = letters.length >= count || searched >= SEARCHED_MAX || bytes >= MOVED_BYTES_MAX
    return !isCut
  })
  if (!isCut) range.after = range.last
  return letters
}

/** The oldest letters of the group `name`. Without a range, a search that finds none goes on at the next call. */
function findLetters(
  step: DeliveryStep,
  dead: Stream,
  name: string,
  { management }: Group,
  wanted: Oldest,
): DeadLetter[] {
  if (wanted.range !== null) return lettersIn(step, dead, name, wanted, wanted.range)
  const searchedTo = management?.searchedTo ?? MIN_ID
  const last = dead.topId()
  const rest = { after: compareIds(searchedTo, last) < 0 ? searchedTo : MIN_ID, last }
  const letters = lettersIn(step, dead, name, wanted, rest)
  if (management !== null) management.searchedTo = equalIds(rest.after, last) ? MIN_ID : rest.after
  return letters
}

/** Makes room for one more redrive. @returns false: a group needs all that are remembered */
function makeRoom(stream: Stream): boolean {
  const redrives = stream.delivery?.redrives
  if (redrives === undefined) return true
  if (stream.length === 0) redrives.dropAfter(MIN_ID)
  else redrives.dropBefore(stream.firstId())
  if (redrives.size < limits.redrivesMax) return true
  let lowest = stream.lastId
  for (const { lastId } of stream.groups.values())
    if (compareIds(lastId, lowest) < 0) lowest = lastId
  redrives.dropBefore(lowest)
  return redrives.size < limits.redrivesMax
}

/** Groups that had read up to `top` move past the redriven entries, so that a work queue does not keep them. */
function moveOthersOn(stream: Stream, name: string, top: StreamId): void {
  for (const [other, { lastId }] of stream.groups) {
    if (other === name || compareIds(lastId, top) < 0) continue
    if (compareIds(lastId, stream.lastId) >= 0) continue
    const group = stream.groups.get(other) as Group
    group.lastId = stream.lastId
    group.entriesRead = stream.entriesAdded
  }
}

/** @param wanted how many of the oldest letters, or which one @returns how many entries were appended */
export function redrive(
  step: DeliveryStep,
  name: string,
  group: Group,
  wanted: Oldest | DeadLetter,
): number | ErrorReply {
  const { state, key, stream, at } = step
  const deadKey = deadLetterKeyOf(key, name, group)
  const dead = deadKey === null ? null : state.stream(deadKey)
  if (isError(dead)) return dead
  if (deadKey === null || dead === null) return 0
  if (idAt(stream.lastId, at.now) === null) return idsExhausted
  if (!makeRoom(stream)) return tooManyRedrives
  const source = stepOn(state, deadKey, dead, at)
  const after = stream.lastId
  const top = stream.topId()
  let moved = 0
  let isInReplay = false
  // A run of redriven entries keeps the name of its group.
  const refusal = state.shared.growth.tryTake(PENDING_BYTES + name.length)
  if (refusal !== null) return refusal
  const letters = 'count' in wanted ? findLetters(step, dead, name, group, wanted) : [wanted]
  for (const { id, own, notes } of letters) {
    state.shared.growth.take(movedBytes(own))
    if (idAt(stream.lastId, at.now) === null) break
    const entryId = append(step, retrying(step, own, notes))
    if (at.level >= TENANTS_LEVEL) noteEntered(stream, tenantOf(own))
    const diedAs = notes === undefined ? null : idOf(notes, '@id')
    moveJob(step, { kind: 'retry', groupName: name, entry: own, from: id, entryId, diedAs })
    isInReplay ||= diedAs !== null && compareIds(diedAs, group.lastId) > 0
    remove(source, id)
    moved += 1
  }
  if (moved === 0) return 0
  deliveryOf(stream).redrives.add({ after, last: stream.lastId, group: name })
  if (isInReplay) moveJob(step, { kind: 'retries-in-replay', groupName: name, group })
  moveOthersOn(stream, name, top)
  trimAndReschedule(source)
  trimAndReschedule(step)
  if (at.counters !== null) at.counters.redriven += moved
  return moved
}
