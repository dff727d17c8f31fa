// The first part of an export: the extents of the moving slots, as frames of fill-format.ts.
//
// Extents never change, so they go before the keys are cut, and no writes pile up meanwhile. Those that are closed
// during one round go in the next, until a round finds none.

import { Writer } from '../../base/bytes.ts'
import { batchesOf, sizeOfAll } from '../../base/extent.ts'
import { slotOfKey } from '../../base/slot.ts'
import type { Slot } from '../../base/types.ts'
import { beginFrame, endFrame } from '../encoding/frames.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import { type Extent, writeFacts } from '../stream/extents/extent.ts'
import { Fetch } from '../stream/extents/fetch.ts'
import { storedStreams } from '../stream/extents/named.ts'
import { wholeFiles } from '../stream/extents/whole-file.ts'
import { FRAME } from './fill-format.ts'

/** More than a frame has beside the file. */
const HEAD_BYTES = 64
/** So many rounds may be no smaller than the one before. Then the writes are at least as fast as the copy. */
export const VAIN_ROUNDS_MAX = 100
const VAIN_BYTES = 8 * 1024 * 1024

export class ExtentCopy {
  /** Number of rounds that have begun. */
  rounds = 0
  #vainRounds = 0
  #roundBytes = 0
  readonly #keyspace: Keyspace
  readonly #slots: ReadonlySet<Slot>
  readonly #sent = new Set<string>()
  /** The rest of this round, the next batch last. */
  #left: Extent[][] = []
  #release = (): void => {}
  readonly #fetch: Fetch

  constructor(keyspace: Keyspace, slots: ReadonlySet<Slot>) {
    this.#keyspace = keyspace
    this.#slots = slots
    this.#fetch = new Fetch(keyspace.shared.extents.cache, true)
  }

  get isRoundOver(): boolean {
    return this.#left.length === 0
  }

  /** Why the copy cannot end; null: it may. */
  get failure(): string | null {
    const { lost } = this.#fetch
    if (lost !== null) return `extent ${lost.name} is damaged on all replicas that are up`
    return this.#vainRounds > VAIN_ROUNDS_MAX
      ? 'its streams grow faster than they are copied'
      : null
  }

  /** @returns false: the slots have no extent that was not sent */
  beginRound(): boolean {
    const left = new Set<Extent>()
    for (const [key, { runs }] of storedStreams(this.#keyspace))
      for (const { extent } of this.#slots.has(slotOfKey(key)) ? runs.stored() : [])
        if (!this.#sent.has(extent.name)) left.add(extent)
    this.close()
    const table = this.#keyspace.shared.extents
    this.#left = batchesOf(left, table.batchBytes).reverse()
    this.#release = table.hold([...left])
    const bytes = sizeOfAll(left)
    // A round that is larger counts for more, or a hundred of them could take days.
    if (this.rounds > 1 && bytes >= this.#roundBytes)
      this.#vainRounds += 1 + (bytes - this.#roundBytes) / VAIN_BYTES
    this.#roundBytes = bytes
    this.rounds += 1
    return left.size > 0
  }

  /** The next frames of the round; null: their files are being read. */
  next(): Buffer | null {
    const batch = this.#left.at(-1)
    const files = batch && wholeFiles(batch, this.#fetch)
    if (!files) return null
    this.#left.pop()
    const writer = new Writer(batch.length * HEAD_BYTES + sizeOfAll(batch))
    for (const [i, extent] of batch.entries()) {
      this.#sent.add(extent.name)
      const from = beginFrame(writer, FRAME.EXTENT)
      writeFacts(writer, extent)
      writer.raw(files[i] as Buffer)
      endFrame(writer, from)
    }
    return writer.view(0, writer.length)
  }

  close(): void {
    this.#fetch.release()
    this.#release()
  }
}
