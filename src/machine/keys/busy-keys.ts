// The small keys that stay open because they are used again and again. Not part of the state.
//
// To open a key and to pack it again takes a fifth of the time of a pipelined read. A review passes all busy keys every
// few seconds. Those that no command has used since the pass before are packed again.

import type { Ms } from '../../base/types.ts'
import { NO_PLACE } from '../heap.ts'
import type { KeyRecord } from './key-record.ts'

/** From the end of one pass to the start of the next. */
const PASS_EVERY_MS: Ms = 5_000

export class BusyKeys {
  readonly #records: KeyRecord[] = []
  /** The pass has yet to come to the places below this one. */
  #left = 0
  #passAt: Ms = 0

  add(record: KeyRecord): void {
    record.busy = this.#records.push(record) - 1
  }

  /** Removes `record` if it is here. */
  remove(record: KeyRecord): void {
    if (record.busy === NO_PLACE) return
    const last = this.#records.pop() as KeyRecord
    if (last !== record) {
      this.#records[record.busy] = last
      last.busy = record.busy
    }
    record.busy = NO_PLACE
  }

  /**
   * Goes on with the review, for at most `most` keys.
   *
   * @param now     of a monotonic clock
   * @param hasRoom false: memory is short, so no key stays
   * @param ended   gets the records that are not busy any more
   */
  review(now: Ms, hasRoom: boolean, most: number, ended: (record: KeyRecord) => void): void {
    const records = this.#records
    if (!hasRoom || (this.#left === 0 && now >= this.#passAt)) this.#left = records.length
    if (this.#left === 0) return
    this.#left = Math.min(this.#left, records.length)
    for (const end = Math.max(0, this.#left - most); this.#left > end; this.#left -= 1) {
      const record = records[this.#left - 1] as KeyRecord
      const stays = hasRoom && record.isUsed
      record.isUsed = false
      if (stays) continue
      this.remove(record)
      ended(record)
    }
    this.#passAt = now + PASS_EVERY_MS
  }
}
