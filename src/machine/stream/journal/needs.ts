// Tells the sweep which records of a table of cells are needed.
//
// Trims, XDEL and DEL end no journal. So the sweep looks for the job of each one, and ends it if the job is gone.

import type { Ms } from '../../../base/types.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { entryPresenceOf } from '../jobs/record-expiry.ts'
import type { TableRecord } from '../jobs/table/table-record.ts'
import { compareIds, earlierId, MAX_ID, type StreamId } from '../stream-id.ts'
import { backlogIn } from '../tenants/backlogs.ts'
import { Journal, journalsOf } from './journal.ts'
import type { Journals, Place } from './journals.ts'

/** It serves one step of the sweep. */
export class CellNeeds {
  readonly #state: Keyspace
  readonly #queue: string
  readonly #now: Ms
  #journals: Journals | null = null
  #backlogsFrom: StreamId | null = null

  constructor(state: Keyspace, queue: string, now: Ms) {
    this.#state = state
    this.#queue = queue
    this.#now = now
  }

  /** Whether the whole table can go without a look at its records. */
  get needsNone(): boolean {
    const value = this.#state.inspect(this.#queue)
    const queue = value?.type === 'stream' ? value.queue : null
    return this.#state.shared.load === 0 && !queue?.journals?.size && !queue?.letters?.size
  }

  isNeeded({ id, entryId, deliveries: nonce }: TableRecord): boolean {
    const [state, queue] = [this.#state, this.#queue]
    // A restore counts on the records that it has found here, and their rows or jobs may come much later.
    if (state.shared.load !== 0) return true
    if (id.startsWith('@')) {
      const value = state.inspect(queue)
      return value?.type === 'stream' && value.queue?.letters?.has(entryId) === true
    }
    this.#journals ??= journalsOf(state, queue)
    const journals = this.#journals
    const row = journals?.named(entryId, nonce)
    if (!journals || !row) return false
    if (this.#hasJob(journals.whereIs(row))) return true
    state.stream(queue)
    new Journal(state, queue, journals, row).end(this.#now)
    state.noteChange(queue)
    return false
  }

  #hasJob({ stream, entryId }: Place): boolean {
    const [state, queue] = [this.#state, this.#queue]
    if (stream !== 'backlog')
      return entryPresenceOf(state, queue, { location: stream, entryId }, () => true) !== false
    // A row does not name its tenant, so its job counts as gone only when no backlog has one that old.
    this.#backlogsFrom ??= [...state.table.backlogs.of(queue).keys()].reduce(
      (first, tenant) => earlierId(first, backlogIn(state, queue, tenant)?.firstId() ?? MAX_ID),
      MAX_ID,
    )
    return compareIds(entryId, this.#backlogsFrom) >= 0
  }
}
