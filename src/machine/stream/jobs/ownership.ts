// Tells which of the keys that are named like a queue's companions belong to it, so that deleting it spares the others.
//
// The name proves nothing: `{t}:mail:dead` may be a queue of its own, and `q` and `{q}` have the same companions.

import type { Keyspace } from '../../keys/keyspace.ts'
import { laterKeyOf, targetKeysOf } from '../delivery/companions.ts'
import { type EntryFields, readNotes } from '../delivery/notes.ts'
import type { Stream } from '../stream.ts'
import { MAX_ID } from '../stream-id.ts'
import { backlogNameOf } from '../tenants/names.ts'
import { WORKERS } from './format.ts'
import { holdsLocation } from './new-job.ts'
import { decodeRecord, ownedRecordOf } from './record.ts'
import { queueOfTable } from './table/table-key.ts'

/** Entries that one `Ownership` looks at, beside the newest of each stream. */
const ENTRIES_MAX = 2_000
/** The most positions in the key of an id at which the name of its queue is taken to end. */
const SPLITS_MAX = 8

/** `shared`: a stream that may have entries of this queue and of another. */
export type Owner = 'queue' | 'other' | 'shared'

/** Whether the broker has put the entry into a companion for `queue`. */
export function isEntryOf(queue: string, entry: EntryFields): boolean {
  return readNotes(entry)?.notes.get('@key') === queue
}

export class Ownership {
  readonly #state: Keyspace
  readonly #queue: string
  #entriesLeft = ENTRIES_MAX

  constructor(state: Keyspace, queue: string) {
    this.#state = state
    this.#queue = queue
  }

  /** @param suffix what follows the prefix of the queue's companions in `key` */
  ownerOf(key: string, suffix: string): Owner {
    const value = this.#state.inspect(key)
    if (queueOfTable(key) === this.#queue || backlogNameOf(key)?.queue === this.#queue)
      return value?.type === 'stream' ? 'queue' : 'other'
    if (suffix.startsWith('job:')) return decodeRecord(this.#queue, value) ? 'queue' : 'other'
    if (suffix.startsWith('id:')) return holdsLocation(value) ? this.#ownerOfId(key) : 'other'
    const isNamed = /^(?:later$|dead$|dead:)/.test(suffix)
    return isNamed && value?.type === 'stream' ? this.#ownerOfStream(value, suffix) : 'other'
  }

  /** The record beside an id tells whose it is. Clients of 0.3 write none. */
  #ownerOfId(key: string): Owner {
    for (const { index } of [...key.matchAll(/:(?=id:)/g)].slice(0, SPLITS_MAX)) {
      const recordKey = `${key.slice(0, index)}:job:${key.slice(index + ':id:'.length)}`
      const owned = ownedRecordOf(recordKey, this.#state.inspect(recordKey))
      if (owned !== null) return owned.queue === this.#queue ? 'queue' : 'other'
    }
    return 'queue'
  }

  /** Reads only the newest entries, which are in memory. So a queue with a lost block can be deleted. */
  #ownerOfStream(stream: Stream, suffix: string): Owner {
    // Somebody works on a stream with groups. It stays unless it has the dead letters of this queue.
    const hasGroups = stream.groups.size > 0
    // The queue lists whatever is in the stream of its dead letters, also entries that a client has added.
    const takesDeadLetters = suffix === `dead:${WORKERS}` || this.#hasGroup(suffix)
    if (stream.length === 0) return hasGroups && !takesDeadLetters ? 'other' : 'queue'
    let [own, seen] = [0, 0]
    const count = Math.max(1, this.#entriesLeft)
    stream.range(stream.runs.tail.first, MAX_ID, count, true, (_, bytes, bounds) => {
      seen += 1
      const owner = readNotes({ bytes, bounds })?.notes.get('@key')
      if (owner === undefined ? takesDeadLetters : owner === this.#queue) own += 1
    })
    this.#entriesLeft -= seen
    if (own > 0 && own < seen) return 'shared'
    if (seen === stream.length) return own > 0 ? 'queue' : 'other'
    if (own > 0) return this.#hasTwin() ? 'shared' : 'queue'
    const mayHaveOwn = suffix === 'later' ? (stream.delivery?.ends.size ?? 0) > 0 : this.#hasTwin()
    return mayHaveOwn ? 'shared' : 'other'
  }

  /** Whether the queue has the group whose dead letters go to `suffix`. */
  #hasGroup(suffix: string): boolean {
    const queue = this.#state.inspect(this.#queue)
    const [, name] = /^dead:(.*)$/s.exec(suffix) ?? []
    return name !== undefined && queue?.type === 'stream' && queue.groups.has(name)
  }

  /** Whether another stream has the same companions. */
  #hasTwin(): boolean {
    return targetKeysOf(laterKeyOf(this.#queue) ?? '').some(
      key => key !== this.#queue && this.#state.inspect(key)?.type === 'stream',
    )
  }
}
