// Takes the journals and letters of a queue that is reshaped (reshape.ts) into its new partitions, with their records.

import type { Ms } from '../../base/types.ts'
import type { JobLocation } from '../../machine/stream/jobs/job-record.ts'
import { queueStateOf } from '../../machine/stream/jobs/queue-state.ts'
import { Journals, type Place } from '../../machine/stream/journal/journals.ts'
import { letterIdOf } from '../../machine/stream/journal/letters.ts'
import { UnsentLetters } from '../../machine/stream/journal/unsent-letters.ts'
import type { Stream } from '../../machine/stream/stream.ts'
import { formatId, nextId, type StreamId } from '../../machine/stream/stream-id.ts'
import { NewTable, newestIn, type Table } from './past-tables.ts'

/** A new partition, and an ID in it. */
type Home = { readonly index: number; readonly entryId: StreamId }

export class MovedJournals {
  readonly tables: readonly NewTable[]
  readonly #queues: readonly Stream[]

  /** @param queues the new partitions @param ms of the new tables */
  constructor(queues: readonly Stream[], ms: Ms) {
    this.#queues = queues
    this.tables = queues.map(() => new NewTable(ms))
  }

  /** @param old a former partition @param homeOf where a job of it is now; undefined: it is gone */
  take(old: Stream, table: Table | undefined, homeOf: (place: Place) => Home | undefined): void {
    const { journals, letters } = old.queue ?? {}
    /** The new names of the journals, by how the ids of their records begin. */
    const names = new Map<string, Home>()
    for (const row of journals?.all() ?? []) {
      const from = (journals as Journals).whereIs(row)
      const home = homeOf(from)
      if (home === undefined) continue
      const queue = queueStateOf(this.#queues[home.index] as Stream)
      queue.journals ??= new Journals()
      const place = { ...from, entryId: home.entryId }
      let { name } = row
      if (!queue.journals.add(row, place)) {
        // A journal of another partition has the name.
        name = queue.journals.begin(place, row.nonce, Number(name.ms)).name
        queue.journals.store({ ...row, name })
      }
      names.set(`${formatId(row.name)}.${row.nonce}`, { index: home.index, entryId: name })
    }
    for (const record of table === undefined ? [] : newestIn(table)) {
      const { id, entryId: owner } = record
      const home = names.get(id.slice(0, id.indexOf(':')))
      if (home !== undefined) {
        const { index, entryId } = home
        const renamed = formatId(entryId) + id.slice(id.indexOf('.'))
        this.tables[index]?.add({ ...record, id: renamed, entryId, first: firstAt(entryId) })
      } else if (id === letterIdOf(owner) && letters?.has(owner) === true) {
        const entryId = this.#post(owner)
        this.tables[0]?.add({
          ...record,
          id: letterIdOf(entryId),
          entryId,
          first: firstAt(entryId),
        })
      }
    }
  }

  /** Any partition can send a letter. @returns its key in the first one */
  #post(former: StreamId): StreamId {
    const queue = queueStateOf(this.#queues[0] as Stream)
    queue.letters ??= new UnsentLetters()
    let key = former
    while (!queue.letters.adopt(key)) key = nextId(key) as StreamId
    return key
  }
}

function firstAt(entryId: StreamId): JobLocation {
  return { location: 'queue', entryId }
}
