// What one command needs of extents. It is gathered while the command is tried, and pinned until it has run.

import { PendingFetch } from '../../../base/extent.ts'
import type { Extent, IdRange } from './extent.ts'
import type { ExtentCache, Piece } from './extent-cache.ts'

type Flawed = {
  readonly extent: Extent
  readonly range: IdRange | null
  /** The extent gets another set when a repair has brought some of its blocks. */
  readonly flaws: Extent['flaws']
}

export class Fetch extends PendingFetch {
  /** It is for an entry of the log, which all later ones wait for, and which cannot do without a lost block. */
  readonly isUrgent: boolean
  /** How often the command was tried. */
  attempts = 0
  readonly #cache: ExtentCache
  readonly #pinned = new Set<Piece>()
  /** As of the last attempt: the pieces that were not loaded, and the extents that were damaged where it reads. */
  #missing: Piece[] = []
  #flawed: Flawed[] = []

  constructor(cache: ExtentCache, isUrgent: boolean) {
    super()
    this.#cache = cache
    this.isUrgent = isUrgent
  }

  get isEmpty(): boolean {
    return this.#pinned.size === 0 && this.#flawed.length === 0
  }

  /** Whether the last attempt has found something that it must wait for. */
  get isLacking(): boolean {
    return this.#missing.length > 0 || this.#flawed.length > 0
  }

  get pinnedBytes(): number {
    return [...this.#pinned].reduce((sum, { length }) => sum + length, 0)
  }

  get isLoading(): boolean {
    return this.#missing.some(piece => piece.isAwaited)
  }

  get isReady(): boolean {
    return (
      !this.isLoading &&
      !this.#flawed.some(({ extent, flaws }) => extent.flaws === flaws && this.#awaits(extent))
    )
  }

  /** The next piece to load for it. */
  get wanted(): Piece | undefined {
    return this.#missing.find(({ state }) => state === 'wanted')
  }

  /** The extent that it waits for although no replica could repair it. */
  get lost(): Extent | null {
    return this.#flawed.find(({ extent }) => extent.isLost)?.extent ?? null
  }

  /** The entries of the first damaged block that it reads of `extent`; null: not known. */
  rangeOf(extent: Extent): IdRange | null {
    return this.#flawed.find(each => each.extent === extent)?.range ?? null
  }

  begin(): void {
    this.attempts += 1
    this.#missing = []
    this.#flawed = []
  }

  add(piece: Piece): void {
    if (this.#pinned.has(piece)) return
    this.#pinned.add(piece)
    this.#cache.pin(piece)
    this.#cache.counts[piece.isAwaited ? 'misses' : 'hits'] += 1
    if (piece.isAwaited) this.#missing.push(piece)
  }

  /** The command reads a damaged part of `extent`. */
  addFlawed(extent: Extent, range: IdRange | null): void {
    if (!this.#awaits(extent) || this.#flawed.some(each => each.extent === extent)) return
    this.#flawed.push({ extent, range, flaws: extent.flaws })
    extent.owner.noteAwaited(extent)
  }

  /** Nobody waits for it, but what it lacks will probably be needed. */
  releaseAsHints(): void {
    for (const piece of this.#missing) this.#cache.hint(piece)
    this.release()
  }

  release(): void {
    for (const piece of this.#pinned) this.#cache.unpin(piece)
    this.#pinned.clear()
    this.#missing = []
    this.#flawed = []
    this.#cache.dequeue(this)
  }

  #awaits({ flaws, isLost }: Extent): boolean {
    return flaws !== null && (this.isUrgent || !isLost)
  }
}
