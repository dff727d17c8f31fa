// The work of the scripts of one transaction, which share a bound. Readers have to wait for a whole transaction.
//
// A run does not count its compilation, because that depends on the cache of each node. A transaction counts what may
// be needed with any cache.

import type { Argv } from '../../base/argv.ts'
import { type CommandSpec, isError } from '../command.ts'
import { isSearching, MICROSECOND, unseenWork } from '../cost/work.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Script } from '../lua/engine.ts'
import { isLibraryId } from '../lua/library.ts'
import { LIBRARY_WORK_MAX, RUN_WORK_MAX } from '../lua/limits.ts'
import { fail } from '../replies/reply.ts'

export const transactionSpent = fail(
  'ERR the scripts of this transaction have reached the bound on their work',
)

const KIB = 1024
/** No further script begins after so much work. */
const WORK_MAX = 4 * RUN_WORK_MAX
/** The work for a byte of a text that has to be compiled, and for a byte of a reply. */
const COMPILED_BYTE = 500
const REPLY_BYTE = 4
/** Each run copies the image of its script. That counts for the bytes of a text beyond the usual ones. */
const IMAGE_BYTE = 4
const USUAL_TEXT_BYTES = 64 * KIB
/** The images of so many bytes of texts fit the cache together. An empty text has an image too. */
const CACHED_BYTES_MAX = 1024 * KIB
const EMPTY_TEXT_BYTES = 8 * KIB
/** The image of a library may take a quarter of the cache, whatever its text. */
const LIBRARY_TEXT_BYTES = CACHED_BYTES_MAX / 4

export class SharedWork {
  /** Whether a script has run. */
  hasRun = false
  #work = 0
  #workMax = WORK_MAX
  /** The part of it that other commands have taken. */
  #searchWork = 0
  /** The SHA-1 of each script so far, and the bytes of their texts. */
  readonly #seen = new Set<string>()
  #seenBytes = 0

  get isSpent(): boolean {
    return this.#work >= this.#workMax
  }

  /**
   * Counts what it takes to get the image of `script`, which is about to run.
   *
   * @param runWork the limit of one run from UNDO_LEVEL on, which the transaction gets too; null: below
   */
  prepare({ sha, text }: Script, runWork: number | null): void {
    if (runWork !== null) this.#workMax = runWork
    const isNew = !this.#seen.has(sha)
    this.#seen.add(sha)
    const isLibrary = isLibraryId(sha)
    if (isNew) this.#seenBytes += isLibrary ? LIBRARY_TEXT_BYTES : EMPTY_TEXT_BYTES + text.length
    const mayBeEvicted = this.#seenBytes > CACHED_BYTES_MAX
    if (isNew || mayBeEvicted) this.#work += text.length * COMPILED_BYTE
    // The first few libraries load for free. Otherwise a low limit would allow only one call.
    if (isLibrary && mayBeEvicted) this.#work += LIBRARY_WORK_MAX
    this.#work += Math.max(0, text.length - USUAL_TEXT_BYTES) * IMAGE_BYTE
  }

  /**
   * Counts a command that follows a script. The leader's estimate (work.ts) did not know the values that this has made.
   *
   * @returns false: it must not run
   */
  admits(state: Keyspace, spec: CommandSpec, argv: Argv): boolean {
    if (!this.hasRun || !isSearching(spec, argv)) return true
    // These cannot pause, so they keep the lower bound.
    if (this.isSpent || this.#searchWork >= WORK_MAX) return false
    const args = spec.parse?.(argv)
    const work = isError(args) ? 0 : unseenWork(state, spec, argv, args) * MICROSECOND
    this.#work += work
    this.#searchWork += work
    return true
  }

  ran(work: number, replyBytes: number): void {
    this.hasRun = true
    this.#work += work + replyBytes * REPLY_BYTE
  }
}
