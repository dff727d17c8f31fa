// The meta commands of a load (docs/internals/load.md). It is ended or aborted, never both: the first entry counts.

import { BROKEN_LOAD } from '../base/error-texts.ts'
import { REDIS_8_LEVEL } from '../base/level.ts'
import { type Rule, storedReason } from './map-edits.ts'
import { openRequests } from './map-queries.ts'
import type { LoadRecord, SlotMap } from './slot-map.ts'

/** The load that a shard has yet to finish, if there is one. */
export function runningLoad({ load }: SlotMap): LoadRecord | undefined {
  return load?.state === 'ended' || load?.state === 'aborted' ? undefined : load
}

/** Why slots cannot move and no shard can be made now, or null. */
export function loadObstacle(map: SlotMap): string | null {
  const load = runningLoad(map)
  return load === undefined ? null : `no slots move until load ${load.id} has ended`
}

export const beginLoad: Rule<'BEGIN-LOAD'> = (map, { name, isExclusive }, at) => {
  if (map.level < REDIS_8_LEVEL)
    return `a load needs cluster version ${REDIS_8_LEVEL}, and the cluster has version ${map.level}`
  const running = runningLoad(map)
  if (running !== undefined) {
    const { id, state, flaw, attempt } = running
    if (state !== 'open') return `load ${id} is still ${state}`
    if (flaw !== '') return `${BROKEN_LOAD.text(id)}, and must be aborted first: ${flaw}`
    if (running.name !== name || running.isExclusive !== isExclusive)
      return `load ${id} (${running.name}) is open: wait for it, or end or abort it`
    return { map: map.with({ load: { ...running, attempt: attempt + 1 } }), id }
  }
  if (map.moves.size > 0 || openRequests(map).length > 0 || map.rebalance?.movesSlots === true)
    return 'slots are moving: wait for the end, or cancel the moves'
  const id = (map.load?.id ?? 0) + 1
  const load: LoadRecord = {
    id,
    attempt: 1,
    name,
    isExclusive,
    state: 'open',
    flaw: '',
    done: [],
    at,
  }
  return { map: map.with({ load }), id }
}

export const breakLoad: Rule<'BREAK-LOAD'> = (map, { load: id, reason }) => {
  const { load } = map
  if (load?.id !== id || load.state !== 'open' || load.flaw !== '') return { map }
  return { map: map.with({ load: { ...load, flaw: storedReason(reason) } }) }
}

export const endLoad: Rule<'END-LOAD'> = (map, { load: id, isAborted }) => {
  const { load } = map
  if (load?.id !== id) return `there is no load ${id}`
  if (load.state !== 'open') {
    const wasAborted = load.state === 'aborting' || load.state === 'aborted'
    return wasAborted === isAborted ? { map } : `load ${id} was ${wasAborted ? 'aborted' : 'ended'}`
  }
  if (!isAborted && load.flaw !== '')
    return `${BROKEN_LOAD.text(id)}, and can only be aborted: ${load.flaw}`
  return { map: map.with({ load: { ...load, state: isAborted ? 'aborting' : 'ending' } }) }
}

export const finishLoad: Rule<'LOAD-DONE'> = (map, { load: id, shard }) => {
  const load = runningLoad(map)
  if (load?.id !== id || load.state === 'open' || load.done.includes(shard)) return { map }
  const done = [...load.done, shard]
  if ([...map.shards.keys()].some(each => !done.includes(each)))
    return { map: map.with({ load: { ...load, done } }) }
  const state = load.state === 'ending' ? 'ended' : 'aborted'
  return { map: map.with({ load: { ...load, state, done: [] } }) }
}
