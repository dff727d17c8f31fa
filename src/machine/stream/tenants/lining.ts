// Puts the entries that a group comes to into the lines of their tenants.

import { limits } from '../../../base/limits.ts'
import { halfSipOfText } from '../../encoding/half-sip.ts'
import { hashOf, type Lanes } from '../delivery/lanes.ts'
import type { Management } from '../delivery/management.ts'
import type { EntryFields } from '../delivery/notes.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import type { Stream } from '../stream.ts'
import { equalIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { tenantsOf } from './configuring.ts'
import { backlogIdOf, tenantOf } from './names.ts'
import { TENANT_BYTES, type Turns } from './turns.ts'

/** A read passes over so many new entries. That decides the state, so it changes only with a level. */
export const LINED_MAX = 4 * limits.deliveryTasksMax
/** This follows from the other bound (`TaskBudget`). */
export const LINED_BYTES_MAX = 4 * limits.deliveryBytesMax

/** Gives a new entry of a group that takes turns its row. One with a busy ordering key joins its line later. */
export function enterLine(
  stream: Stream,
  group: Group,
  id: StreamId,
  entry: EntryFields,
  name = tenantOf(entry),
): 'ready' | 'held' {
  const { lanes, settings } = group.management as Management & { readonly lanes: Lanes }
  const turns = lanes.turns as Turns
  const tenant = turns.named(name) ?? turns.add(name, tenantsOf(stream).limitsOf(name))
  const order = hashOf(lanes, entry, settings.orderBy)
  // An ordering key belongs to its tenant.
  const hash =
    order === null || name === ''
      ? order
      : (order ^ halfSipOfText(lanes.secret[0], lanes.secret[1], name)) >>> 0
  const state = hash === null || lanes.makesWayFor(id, hash) ? 'ready' : 'held'
  if (lanes.add(id, hash, state, tenant.number)) group.references?.note(id, group.number)
  return state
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

  /** Whether the job was still in a backlog when the group sought beyond all jobs. */
  isSkipped(id: StreamId, entry: EntryFields): boolean {
    const { skipsTo } = this.#turns
    const from = equalIds(skipsTo, MIN_ID) ? null : backlogIdOf(entry)
    if (from === null || !this.#turns.skips(from)) return false
    return (this.#step.stream.delivery?.redrives.groupOf(id) ?? null) === null
  }

  add(id: StreamId, entry: EntryFields): void {
    const { state, stream } = this.#step
    const [lanes, name] = [this.#lanes, tenantOf(entry)]
    tenantsOf(stream).noteRead(id, name)
    if (this.#group.pending.seek(id)) {
      // The group has sought back. This delivery goes on, and the entry then waits for its turn.
      lanes.add(id, null, 'taken')
      lanes.repeat(id)
    } else if (lanes.stateOf(id) === null) {
      if (this.#turns.named(name) === undefined) state.shared.growth.take(TENANT_BYTES)
      enterLine(stream, this.#group, id, entry, name)
    }
  }
}
