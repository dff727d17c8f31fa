// Quicker ways for the later entries of a batch, which give the state that XADD would give.
//
// Whether a replica takes them may depend on what is no part of the state, such as its listeners. The fuzzer
// test/fuzz/batches.test.ts compares both ways.

import { ByteCopier } from '../../../base/byte-copier.ts'
import { writeVarint } from '../../../base/bytes.ts'
import { limits } from '../../../base/limits.ts'
import { slotOfKey } from '../../../base/slot.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext } from '../../command.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { PackedText } from '../../keys/packed-text.ts'
import { digitsOf, writeDigits } from '../../list/element.ts'
import { jobIdWord, REMEMBER_DEFAULT, REMEMBER_DEFAULT_MS } from '../jobs/format.ts'
import { idKeyOf, newRecord, recordAround, recordKeyOf } from '../jobs/record.ts'
import type { Stream } from '../stream.ts'
import { type BatchEntries, PackedEntries } from './batch-entries.ts'
import type { XaddArgs } from './xadd.ts'

export interface Shortcut {
  /**
   * Adds the current entry, and perhaps later ones, under the IDs after the stream's last.
   *
   * @returns how many it has added; 0: XADD must add the current one
   */
  append(entries: BatchEntries): number
}

/** To be called after an entry with the options `head` was added to the stream at `key`. */
export function shortcutFor(
  state: Keyspace,
  key: string,
  { delivery, producer, id }: XaddArgs,
  at: ApplyContext,
): Shortcut | null {
  if (producer > 0 || id !== null || delivery?.isDelayed === true) return null
  const stream = state.stream(key) as Stream
  // With so much room, all IDs of the batch are exact numbers with the same time, and ReplyRuns folds them.
  if (!Number.isSafeInteger(Number(stream.lastId.seq) + 2 * limits.batchEntriesMax)) return null
  const entries = new NextEntries(state, key, stream, at)
  if (delivery === null) return entries
  const { rememberMs, ttl } = delivery
  // Listeners and savepoints have to see each new key.
  const isWatched = state.shared.listener !== null || state.shared.savepoint !== null
  if (rememberMs === null || ttl !== null || isWatched) return null
  const ms = rememberMs === REMEMBER_DEFAULT ? REMEMBER_DEFAULT_MS : rememberMs
  return new NextJobs(state, key, entries, ms, at.now)
}

/** Plain entries need none of the look-ups of XADD. */
class NextEntries implements Shortcut {
  readonly stream: Stream
  readonly #state: Keyspace
  readonly #key: string
  readonly #at: ApplyContext
  readonly #copier = new ByteCopier()

  constructor(state: Keyspace, key: string, stream: Stream, at: ApplyContext) {
    this.#state = state
    this.#key = key
    this.stream = stream
    this.#at = at
  }

  append(entries: BatchEntries): number {
    const { shared, queues } = this.#state
    this.appendOne(entries)
    if (!(entries instanceof PackedEntries) || shared.listener !== null) return 1
    const more = this.stream.appendPacked(entries, shared.blockEntries, this.#copier)
    if (more > 0) queues?.wrote(this.#key, this.stream, more, this.#at)
    return 1 + more
  }

  appendOne(entries: BatchEntries): void {
    const { stream } = this
    const state = this.#state
    const { blockEntries } = state.shared
    const isCopied =
      entries instanceof PackedEntries &&
      stream.appendPacked(entries.current(), blockEntries, this.#copier) > 0
    if (!isCopied) {
      const { ms, seq } = stream.lastId
      const id = { ms, seq: (seq as number) + 1 }
      if (stream.append(id, entries.entry, entries.firstField, blockEntries))
        state.table.longStreams.note(this.#key, stream)
    }
    state.queues?.wrote(this.#key, stream, 1, this.#at)
    if (state.shared.listener !== null) state.notify(EVENT.STREAM, 'xadd', this.#key)
  }
}

/** A job whose `id` is new gets the two keys of `addOnce`, written straight into their page. */
class NextJobs implements Shortcut {
  readonly #state: Keyspace
  readonly #entries: NextEntries
  readonly #idKey: PackedText
  readonly #recordKey: PackedText
  readonly #recordTail: Buffer
  readonly #expiry: Ms

  constructor(state: Keyspace, key: string, entries: NextEntries, rememberMs: Ms, now: Ms) {
    const { index, age } = state.shared
    const entryId = entries.stream.lastId
    const keyOf = (prefix: string | null, valueHead: Buffer): PackedText =>
      new PackedText(prefix as string, valueHead, slotOfKey(key), index, age)
    const record = newRecord({ location: 'queue', entryId }, rememberMs, now)
    const [recordHead, recordTail] = recordAround(key, record)
    this.#state = state
    this.#entries = entries
    this.#idKey = keyOf(idKeyOf(key, ''), Buffer.from(`${entryId.ms}-`))
    this.#recordKey = keyOf(recordKeyOf(key, ''), recordHead)
    this.#recordTail = recordTail
    this.#expiry = now + rememberMs
  }

  append(entries: BatchEntries): number {
    const { entry, firstField } = entries
    const { table, store } = this.#state
    const idKey = this.#idKey
    const recordKey = this.#recordKey
    const word = jobIdWord(entry, firstField, entry.count)
    const from = entry.from(word)
    const to = entry.to(word)
    if (!idKey.begin(entry.buffer, from, to) || !recordKey.begin(entry.buffer, from, to)) return 0
    const idHash = store.hashOf(idKey.bytes, 1, idKey.nameEnd)
    const recordHash = store.hashOf(recordKey.bytes, 1, recordKey.nameEnd)
    if (store.mayHave(idHash) || store.mayHave(recordHash)) return 0
    this.#entries.appendOne(entries)
    const seq = this.#entries.stream.lastId.seq as number
    const digits = digitsOf(seq)
    writeDigits(idKey.bytes, idKey.size, seq, digits)
    idKey.size += digits
    recordKey.size = writeVarint(recordKey.bytes, recordKey.size, seq)
    recordKey.write(this.#recordTail)
    table.addPacked(idKey, idHash, this.#expiry)
    table.addPacked(recordKey, recordHash, this.#expiry)
    return 1
  }
}
