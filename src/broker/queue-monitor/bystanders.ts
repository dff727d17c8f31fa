// Entries that may have failed only because they were read together with a poison entry.
//
// A worker that crashes on one entry leaves the rest of its batch pending, with as many deliveries. When that entry has
// become a dead letter, the others get one more delivery before they count as poison entries themselves.

import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { deadLetterKeyOf } from '../../machine/stream/delivery/companions.ts'
import { numberOf, readNotes } from '../../machine/stream/delivery/notes.ts'
import { type Bystanders, isPoison } from './survey.ts'
import { type TrackedGroup, timeOfId } from './tracked-group.ts'

/** @returns null: the newest dead letter of the group is no poison entry, or not a recent one */
export function bystandersOf(
  { key, name, group }: TrackedGroup,
  { keyspace, now, stuckAfter }: { keyspace: Keyspace; now: Ms; stuckAfter: Ms },
): Bystanders | null {
  const { management, pending } = group
  if (management === null || pending.size === 0) return null
  const deadKey = deadLetterKeyOf(key, name, group)
  const dead = deadKey === null ? null : keyspace.inspect(deadKey)
  if (dead?.type !== 'stream' || dead.length === 0) return null
  const id = dead.topId()
  // A client may have written an ID that is no time.
  const until = (timeOfId(id) ?? 0) + management.settings.backoffMax + stuckAfter
  const letter = now < until ? dead.get(id) : null
  const notes = letter === null ? undefined : readNotes(letter)?.notes
  if (notes?.get('@key') !== key || notes.get('@group') !== name) return null
  const deliveries = numberOf(notes, '@deliveries', Number.MAX_SAFE_INTEGER) ?? 0
  return isPoison(deliveries, group) ? { deliveriesMax: deliveries + 1, until } : null
}
