// Puts the entries that a group comes to into the lines of their tenants.

import { type Level, OWN_KEYS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Lane } from '../delivery/lane-hash.ts'
import type { Lanes } from '../delivery/lanes.ts'
import type { Management } from '../delivery/management.ts'
import type { EntryFields } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import type { Rows } from '../rows.ts'
import type { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import { tenantsOf, turnOn } from './configuring.ts'
import { backlogIdOf, tenantOf } from './names.ts'
import { TENANT_BYTES, Turns } from './turns.ts'

/** A read passes over so many new entries. That decides the state, so it changes only with a level. */
export const LINED_MAX = 4 * limits.deliveryTasksMax
/** This follows from the other bound (`TaskBudget`). */
export const LINED_BYTES_MAX = 4 * limits.deliveryBytesMax

/** The lane in which the jobs with the key of `entry` are, if the group has any. */
export function laneOf(
  lanes: Lanes,
  entry: EntryFields,
  orderBy: string,
  tenant: string,
): Lane | null {
  return lanes.laneOf(entry, orderBy, tenant, OWN_KEYS_LEVEL)
}

/**
 * Gives the pending entries of a plain group rows in its new `lanes`, as after an import.
 *
 * @returns false: neither they nor the stream's newest entry have a tenant, so nothing was done
 */
export function linePending(
  stream: Stream,
  pending: Rows,
  lanes: Lanes,
  orderBy: string,
  level: Level,
): boolean {
  const jobs: [StreamId, EntryFields, string][] = []
  for (pending.first(); pending.valid; pending.next()) {
    const entry = stream.get(pending.id())
    if (entry !== null) jobs.push([pending.id(), entry, tenantOf(entry)])
  }
  const newest = stream.runs.tail.count > 0 ? stream.get(stream.topId()) : null
  if (jobs.every(([, , name]) => name === '') && (newest === null || tenantOf(newest) === ''))
    return false
  const [tenants, turns] = [turnOn(stream), new Turns()]
  turns.add('', tenants.limitsOf(''))
  for (const [id, entry, name] of jobs) {
    const { number } = turns.named(name) ?? turns.add(name, tenants.limitsOf(name))
    lanes.add(id, lanes.laneOf(entry, orderBy, name, level), 'taken', number)
  }
  lanes.takeTurns(turns, pending)
  turns.fileAll()
  return true
}

/** Gives a new entry of a group that takes turns its row. One with a busy ordering key joins its line later. */
export function enterLine(
  stream: Stream,
  group: Group,
  id: StreamId,
  entry: EntryFields,
  level: Level,
  name = tenantOf(entry),
): 'ready' | 'held' {
  const { lanes, settings } = group.management as Management & { readonly lanes: Lanes }
  const turns = lanes.turns as Turns
  const tenant = turns.named(name) ?? turns.add(name, tenantsOf(stream).limitsOf(name))
  const lane = lanes.laneOf(entry, settings.orderBy, name, level)
  const state = lane === null || lanes.makesWayFor(id, lane) ? 'ready' : 'held'
  if (lanes.add(id, lane, state, tenant.number)) group.references?.note(id, group.number)
  // A held job leaves the window, so its tenant's backlog may have room now.
  if (state === 'held') turns.drained.add(name)
  return state
}

/** Whether the job was still in a backlog when the group sought beyond all jobs. */
export function isSoughtPast(
  stream: Stream,
  group: Group,
  id: StreamId,
  entry: EntryFields,
): boolean {
  const { turns } = group
  const from = turns?.skipsAny ? backlogIdOf(entry) : null
  if (from === null || !turns?.skips(from)) return false
  return (stream.delivery?.redrives.groupOf(id) ?? null) === null
}

/** One read's pass over the new entries of a group that takes turns. */
export class Lining {
  readonly #step: DeliveryStep
  readonly #group: Group
  readonly #lanes: Lanes
  readonly #turns: Turns

  constructor(step: DeliveryStep, group: Group) {
    this.#step = step
    this.#group = group
    this.#lanes = group.management?.lanes as Lanes
    this.#turns = group.turns as Turns
  }

  isSkipped(id: StreamId, entry: EntryFields): boolean {
    return isSoughtPast(this.#step.stream, this.#group, id, entry)
  }

  add(id: StreamId, entry: EntryFields): void {
    const { state, stream, at } = this.#step
    const [lanes, name] = [this.#lanes, tenantOf(entry)]
    tenantsOf(stream).noteRead(id, name)
    if (this.#group.pending.seek(id)) {
      // The group has sought back. This delivery goes on, and the entry then waits for its turn.
      lanes.add(id, null, 'taken')
      lanes.repeat(id)
    } else if (lanes.stateOf(id) === null) {
      if (this.#turns.named(name) === undefined) state.shared.growth.take(TENANT_BYTES)
      enterLine(stream, this.#group, id, entry, at.level, name)
    }
  }
}
