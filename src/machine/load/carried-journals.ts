// A restore sends delayed jobs, dead letters and backlogs with the rows of their journals, which belong into their
// queue.
//
// The queue's own copy has those rows too. But it may not be sent, and cannot tell which IDs such jobs get.

import { slotOfKey } from '../../base/slot.ts'
import { type ApplyContext, isError } from '../command.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Value } from '../keys/value.ts'
import { readNotes } from '../stream/delivery/notes.ts'
import { TaskBudget } from '../stream/delivery/step.ts'
import { targetOf } from '../stream/delivery/target.ts'
import { Trail } from '../stream/jobs/trail.ts'
import { takeCarried } from '../stream/journal/joining.ts'
import type { Journals } from '../stream/journal/journals.ts'
import type { NewIdOf } from '../stream/lineage.ts'
import { Stream } from '../stream/stream.ts'
import { equalIds, laterId } from '../stream/stream-id.ts'
import { backlogNameOf } from '../stream/tenants/names.ts'
import type { OpenKey } from './open-key.ts'

/** The queue whose delayed jobs or dead letters in `stream` have these journals; null: they are the stream's own. */
export function ownerOf(stream: Stream, journals: Journals): string | null {
  for (const row of journals.all()) {
    const place = journals.whereIs(row)
    const entry = place.stream === 'queue' ? null : stream.get(place.entryId)
    return (entry && readNotes(entry)?.notes.get('@key')) ?? null
  }
  return null
}

export class CarriedJournals {
  readonly #state: Keyspace
  readonly #head: OpenKey['head']
  readonly #queue: string
  readonly #journals: Journals
  readonly #at: ApplyContext

  private constructor(
    state: Keyspace,
    head: OpenKey['head'],
    queue: string,
    journals: Journals,
    at: ApplyContext,
  ) {
    this.#state = state
    this.#head = head
    this.#queue = queue
    this.#journals = journals
    this.#at = at
  }

  /** Removes them from `value`. @returns null: it carries none */
  static takeFrom(
    state: Keyspace,
    head: OpenKey['head'],
    value: Value,
    at: ApplyContext,
  ): CarriedJournals | null {
    if (!(value instanceof Stream) || !value.queue?.journals) return null
    const { journals } = value.queue
    const queue = backlogNameOf(head.key)?.queue ?? ownerOf(value, journals)
    if (queue === null || queue === head.key) return null
    if (value.groups.size === 0) value.queue = null
    else value.queue.journals = null
    const isBeside = slotOfKey(queue) === slotOfKey(head.key) || state.has(queue)
    return isBeside ? new CarriedJournals(state, head, queue, journals, at) : null
  }

  /** Gives the queue the journals of the jobs that have come back. */
  hand(newIdOf: NewIdOf): void {
    const [state, at, journals] = [this.#state, this.#at, this.#journals]
    const { key, ifExists } = this.#head
    // Only a join lets the queue's own copy, which has these rows too, take the place of a blank stream.
    if (!state.has(this.#queue) && ifExists !== 'join' && ifExists !== 'merge') return
    const step = targetOf({ state, at, budget: new TaskBudget() }, this.#queue)
    if (isError(step)) return
    const stream = state.stream(key) as Stream
    takeCarried(step, journals, id => {
      const newId = newIdOf(id)
      if (newId === null || equalIds(newId, id)) return newId
      // The rows in the queue's own copy name strangers now.
      stream.trail ??= new Trail()
      stream.trail.reusedUpTo = laterId(stream.trail.reusedUpTo, id)
      return newId
    })
  }
}
