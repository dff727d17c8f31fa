// The extents that one replica knows, and the way to their bytes (docs/internals/extents.md).
//
// Reading an extent is a pure function, so it never changes a result, only the time. Within `attempt` nothing touches
// the disk: what is not in memory is noted, and the command is tried again once it is loaded. Anywhere else a missing
// piece is read at once, which blocks the node.

import { sizeOfAll } from '../../../base/extent.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import type { Block } from '../block.ts'
import { formatId } from '../stream-id.ts'
import { Extent, type ExtentFacts, type ExtentOwner, type IdRange, nameOf } from './extent.ts'
import { alone, ExtentCache, FILE, type Piece } from './extent-cache.ts'
import { type ExtentIndex, INDEX } from './extent-file.ts'
import { Fetch } from './fetch.ts'
import { SMALL_FILE_BYTES } from './resident.ts'

/** The files of one replica. */
export interface ExtentFiles {
  /** Reads at once. Returns less than `length` bytes if the file is short, missing or unreadable. */
  readNow(extent: Extent, offset: number, length: number): Buffer
  /** `extent` has come with its image, which is to be written. */
  added(extent: Extent): void
  /** `extent` needs a repair. @param isNews false: that was known, and a command waits for it */
  damaged(extent: Extent, isNews: boolean): void
  /** An entry is applied in part and cannot go on without `extent`. The machine is given up. */
  failed(extent: Extent): void
  /** A hold has ended. */
  released(): void
  /** Whether so many images wait for the disk that no more should come. */
  isBacklogged(): boolean
}

/** A part of an extent is damaged, and the reader cannot wait for its repair. */
export class Unreadable extends Error {
  readonly extent: Extent
  /** The entries of the damaged block; null: it is not known which. */
  readonly range: IdRange | null

  constructor(extent: Extent, range: IdRange | null) {
    super(`extent ${extent.name} is damaged`)
    this.extent = extent
    this.range = range
  }

  get reply(): ErrorReply {
    const { extent, range } = this
    const ids = (range ?? extent.ids)?.map(formatId).join(' to ')
    const isWhole = range !== null || extent.hasFlawAt(INDEX)
    const entries = ids === undefined ? 'entries' : `${isWhole ? '' : 'some of '}the entries ${ids}`
    const what = `${entries} are damaged on disk (extent ${extent.name})`
    return extent.isLostForGood
      ? fail(`DATALOSS ${what}, and no replica has a sound copy: see docs/recovery.md`)
      : fail(`TRYAGAIN ${what}, and no other replica has sent them yet`)
  }
}

/** Ends an attempt. It is no Error, because a stack trace would cost more than the attempt. */
const LACKING = Symbol('lacking')
const NO_BYTES = Buffer.alloc(0)

export class ExtentTable implements ExtentOwner {
  /** Null: the images stay in memory. */
  files: ExtentFiles | null = null
  cache = new ExtentCache({ capacity: () => 0 })
  /** A slot move sends files together up to this size. */
  batchBytes = 0
  /** All that the state names or has named since the last sweep, and those of snapshots that arrive. */
  readonly known = new Map<string, Extent>()
  /** How many of them are small. */
  smallCount = 0
  /** Rises with each extent that the state gets. */
  serial = 0
  /** An entry is being applied, so a read that fails must not become a reply. */
  isInEntry = false
  /** Lists whose files must stay, beside those of the state and its snapshots. */
  readonly holds = new Set<readonly Extent[]>()
  /** Damaged ones that have stopped a write halfway. No entry is applied until they are repaired. */
  readonly suspects = new Set<Extent>()
  /** Those that were found damaged, until they are whole again. */
  readonly damaged = new Set<Extent>()
  /** The attempt that is under way. */
  #fetch: Fetch | null = null

  /** Whether a command may have to wait for an extent. */
  get mayDefer(): boolean {
    return this.known.size > 0 && this.cache.isLoading
  }

  get isAttempting(): boolean {
    return this.#fetch !== null
  }

  /** Bytes of all known files. */
  get bytes(): number {
    return sizeOfAll(this.known.values())
  }

  /** The one object for an extent that a state gets. @param image its file, unless that is here already */
  adopt(facts: ExtentFacts, image: Buffer | null = null): Extent {
    const extent = this.known.get(nameOf(facts)) ?? new Extent(this, facts)
    if (extent.serial === 0 && extent.size < SMALL_FILE_BYTES) this.smallCount += 1
    this.known.set(extent.name, extent)
    this.serial += 1
    extent.serial = this.serial
    if (image === null || extent.image !== null) return extent
    extent.image = image
    this.files?.added(extent)
    return extent
  }

  /** Its file was removed. */
  forget(extent: Extent): void {
    if (this.known.delete(extent.name) && extent.size < SMALL_FILE_BYTES) this.smallCount -= 1
    this.noteSound(extent)
  }

  /** Keeps the files of `extents`. @returns what ends that */
  hold(extents: readonly Extent[]): () => void {
    const own = [...extents]
    this.holds.add(own)
    return () => {
      if (this.holds.delete(own) && own.length > 0) this.files?.released()
    }
  }

  noteFlaws(extent: Extent, flaws: readonly number[]): void {
    if (this.known.get(extent.name) !== extent || extent.image !== null) return
    const isNews = extent.flaws === null
    this.damaged.add(extent)
    extent.flaws ??= new Set()
    for (const flaw of flaws) extent.flaws.add(flaw)
    this.files?.damaged(extent, isNews)
  }

  /** A repair has left exactly `flaws`. Commands that wait for the extent try again. */
  replaceFlaws(extent: Extent, flaws: readonly number[]): void {
    const had = extent.flaws
    if (had?.size === flaws.length && flaws.every(flaw => had.has(flaw))) return
    extent.flaws = new Set(flaws)
    this.cache.forget(extent)
  }

  noteAwaited(extent: Extent): void {
    if (extent.flaws !== null) this.files?.damaged(extent, false)
  }

  noteSound(extent: Extent): void {
    this.damaged.delete(extent)
    extent.flaws = null
    extent.keptIndex = null
    extent.isLost = false
    extent.isLostForGood = false
    this.suspects.delete(extent)
    this.cache.forget(extent)
  }

  /**
   * Runs `read`, which must change nothing, without the disk. `fetch` pins what it has used. Before it is tried
   * again, call `fetch.begin`.
   *
   * @returns undefined: `fetch` lacks something, which is now on its way. Try again when it is ready
   */
  attempt<T>(fetch: Fetch, read: () => T): T | undefined {
    const result = this.#try(fetch, read)
    if (fetch.isLacking) this.cache.enqueue(fetch)
    this.cache.load()
    return fetch.isLacking ? undefined : result
  }

  /** The result of `read` if all that it needs is in memory, else `otherwise`. The rest is loaded for the next time. */
  orElse<T>(read: () => T, otherwise: T): T {
    if (!this.mayDefer) return read()
    const fetch = new Fetch(this.cache, true)
    const result = this.#try(fetch, read)
    const { isLacking } = fetch
    fetch.releaseAsHints()
    return isLacking ? otherwise : (result as T)
  }

  #try<T>(fetch: Fetch, read: () => T): T | undefined {
    const outer = this.#fetch
    this.#fetch = this.cache.isLoading ? fetch : null
    try {
      return read()
    } catch (error) {
      if (error !== LACKING) throw error
      return undefined
    } finally {
      this.#fetch = outer
    }
  }

  // ── reading ─────────────────────────────────────────────────────────────────

  index(extent: Extent): ExtentIndex {
    if (extent.keptIndex !== null) return extent.keptIndex
    return (this.#read(extent, INDEX, null, INDEX).content ?? this.#fail(extent)) as ExtentIndex
  }

  block(extent: Extent, index: ExtentIndex, i: number): Block {
    const { blocks } = this.#read(extent, this.#pieceOf(extent, index, i), index, i)
    return blocks.get(i) ?? this.#fail(extent, [index.first(i), index.last(i)])
  }

  /** The whole file, checked. */
  file(extent: Extent): Buffer {
    if (extent.image !== null) return extent.image
    if (extent.flaws !== null) return this.#fail(extent)
    return (this.#read(extent, FILE, null, INDEX).content ?? this.#fail(extent)) as Buffer
  }

  /** For a forecast: the index, if it is in memory. @param isHint the command can run without it */
  foreseeIndex(extent: Extent, isHint: boolean): ExtentIndex | null {
    if (extent.keptIndex !== null) return extent.keptIndex
    return this.#foresee(extent, INDEX, null, INDEX, isHint)?.content as ExtentIndex | null
  }

  foreseeBlock(extent: Extent, index: ExtentIndex, i: number, isHint: boolean): void {
    this.#foresee(extent, this.spanOf(index, i), index, i, isHint)
  }

  /** Asks for block i without the rest of its span. */
  foreseeAlone(extent: Extent, index: ExtentIndex, i: number): void {
    const span = this.spanOf(index, i)
    this.#foresee(extent, this.cache.has(extent, span) ? span : alone(i), index, i, false)
  }

  #pieceOf(extent: Extent, index: ExtentIndex, i: number): number {
    return this.cache.has(extent, alone(i)) ? alone(i) : this.spanOf(index, i)
  }

  spanOf(index: ExtentIndex, i: number): number {
    return Math.floor(index.offsetAt(i) / this.cache.spanBytes)
  }

  #foresee(
    extent: Extent,
    number: number,
    index: ExtentIndex | null,
    part: number,
    isHint: boolean,
  ): Pick<Piece, 'content'> {
    if (extent.hasFlawAt(part)) {
      if (!isHint) this.#fetch?.addFlawed(extent, index && [index.first(part), index.last(part)])
      return { content: null }
    }
    const piece = this.cache.piece(extent, number, index)
    if (!isHint) this.#pin(piece)
    else if (extent.image === null) this.cache.hint(piece)
    else this.#fillFromImage(piece)
    return piece
  }

  #pin(piece: Piece): void {
    this.#fillFromImage(piece)
    this.#fetch?.add(piece)
  }

  /** With a copy, so that the image is freed once it is written. */
  #fillFromImage(piece: Piece): void {
    const { extent, offset, length } = piece
    if (extent.image === null || !piece.isAwaited) return
    const bytes = Buffer.allocUnsafeSlow(length)
    extent.image.copy(bytes, 0, offset)
    this.cache.fill(piece, bytes)
  }

  #read(
    extent: Extent,
    number: number,
    index: ExtentIndex | null,
    part: number,
  ): Pick<Piece, 'content' | 'blocks'> {
    if (extent.hasFlawAt(part)) return { content: null, blocks: new Map() }
    const piece = this.cache.piece(extent, number, index)
    this.#pin(piece)
    if (!piece.isAwaited) return piece
    if (this.#fetch !== null) throw LACKING
    this.cache.counts.unforeseen += 1
    this.cache.fill(piece, this.files?.readNow(extent, piece.offset, piece.length) ?? NO_BYTES)
    return piece
  }

  #fail(extent: Extent, range: IdRange | null = null): never {
    this.#fetch?.addFlawed(extent, range)
    if (this.#fetch?.isLacking === true) throw LACKING
    this.noteAwaited(extent)
    throw new Unreadable(extent, range)
  }
}
