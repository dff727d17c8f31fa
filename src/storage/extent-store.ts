// The files of a node's extents: extents/SHARD-NAME.ext. Their bytes mean nothing here.
//
// A file is written under another name, synced and renamed, so one with its name is complete. An empty file beside it,
// a *mark*, tells the next start of its damage.
//
// The log's writes share the four threads of the process with these files. So two are read at a time and one is
// written, or up to three small ones while nothing is read. Files that are written together share a directory sync.

import { EXTENT_NAME } from '../base/extent.ts'
import { getOrMake } from '../base/get-or-make.ts'
import type { ShardId } from '../base/types.ts'
import {
  asDiskError,
  type Disk,
  type DiskDone,
  type DiskError,
  type DiskFile,
  removeLeftover,
} from './disk.ts'

const FILE_NAME = /^(\d+)-(.+)\.(ext|suspect|partial)$/
/** A write of the log waits for at most so much on the same disk. */
export const WRITE_BYTES = 1024 * 1024
export const READS_MAX = 2
const THREADS_MAX = READS_MAX + 1
/** Each removal takes a thread too, so the next ones wait for a directory sync behind them. */
const REMOVALS_MAX = 32
/** An uncached size takes a read of the disk. So many are asked for at a start, and in a turn. */
const MEASURED_AT_START = 1_024
const MEASURED_LATER = 8
const NO_BYTES = Buffer.alloc(0)
const NO_FILES: ReadonlyMap<string, number> = new Map()

/** `suspect`: it was found damaged while an entry was applied. `partial`: it waits for the repair of some blocks. */
const MARKS = ['suspect', 'partial'] as const
type Mark = (typeof MARKS)[number]

/** Gets less than was asked for if the file is short, missing or unreadable. */
type ReadDone = (bytes: Buffer) => void

export type NewFile = { readonly shard: ShardId; readonly name: string; readonly bytes: Buffer }

export class ExtentStore {
  /** Of all files. */
  bytes = 0
  count = 0
  readonly #disk: Disk
  readonly #parent: string
  readonly #directory: string
  /** The sizes of the durable files of each shard, by name. */
  readonly #files = new Map<ShardId, Map<string, number>>()
  readonly #marks = new Set<string>()
  readonly #reads: (() => void)[] = []
  /** Paths of the files that count as removed, and are still there. */
  readonly #doomed = new Set<string>()
  /** Paths of the files that are renamed, until the directory is synced. A removal cancels that. */
  readonly #unsynced = new Set<string>()
  /** The files from before the start that count as empty, because nobody has asked for their size yet. */
  readonly #unmeasured = new Map<ShardId, Set<string>>()
  #removals = 0
  #reading = 0
  #hasDirectory = false
  #isClosed = false

  /** Lists the files, and removes unfinished ones. It opens none. @param parent the data directory */
  constructor(disk: Disk, parent: string) {
    this.#disk = disk
    this.#parent = parent
    this.#directory = `${parent}/extents`
    const entries = disk.list(this.#directory)
    for (const entry of entries) {
      const [, shard, name = '', kind] = FILE_NAME.exec(entry) ?? []
      if (entry.endsWith('.tmp')) removeLeftover(disk, `${this.#directory}/${entry}`)
      else if (!EXTENT_NAME.test(name)) continue
      else if (kind !== 'ext') this.#marks.add(this.#path(Number(shard), name, kind))
      else {
        this.#note(Number(shard), name, 0)
        getOrMake(this.#unmeasured, Number(shard), () => new Set<string>()).add(name)
      }
    }
    this.measure(MEASURED_AT_START)
    // The last process may have ended between a rename and its sync.
    if (entries.length > 0) disk.syncDirectory(this.#directory)
  }

  get isMeasured(): boolean {
    return this.#unmeasured.size === 0
  }

  shards(): readonly ShardId[] {
    return [...this.#files.keys()]
  }

  /** Names and sizes, as far as they are measured. A file may have zeros after its end. */
  filesOf(shard: ShardId): ReadonlyMap<string, number> {
    return this.#files.get(shard) ?? NO_FILES
  }

  /**
   * @param expected is believed if the file is not measured yet. A read or the scrubber finds one that is shorter
   * @returns undefined: there is no such file
   */
  sizeOf(shard: ShardId, name: string, expected?: number): number | undefined {
    if (this.#unmeasured.get(shard)?.has(name))
      this.#note(shard, name, expected ?? sizeOrZero(this.#disk, this.#path(shard, name)))
    return this.filesOf(shard).get(name)
  }

  /** Measures some more of the files from before the start. */
  measure(most = MEASURED_LATER): void {
    let left = most
    for (const [shard, names] of this.#unmeasured) {
      for (const name of names) {
        if (left === 0) return
        left -= 1
        this.sizeOf(shard, name)
      }
      this.#unmeasured.delete(shard)
    }
  }

  /**
   * Writes or replaces files, durably. One call at a time.
   *
   * @param done may run at once with an error. After an error, some of the files may be there all the same
   */
  writeAll(files: readonly NewFile[], done: DiskDone): void {
    const left = files.toReversed()
    const renamed: NewFile[] = []
    let writing = 0
    let failure: DiskError | null = null
    const goOn = (): void => {
      while (left.length > 0 && (writing === 0 || writing + this.#reading < THREADS_MAX)) {
        const file = left.pop() as NewFile
        writing += 1
        this.#put(file, error => {
          writing -= 1
          failure ??= error
          if (error === null) renamed.push(file)
          if (error !== null || this.#isClosed) left.length = 0
          if (writing > 0 || left.length > 0) goOn()
          else if (renamed.length === 0) done(failure)
          else this.#commit(renamed, syncError => done(failure ?? syncError))
        })
      }
    }
    goOn()
  }

  #commit(files: readonly NewFile[], done: DiskDone): void {
    this.#disk.syncDirectoryLater(this.#directory, failure => {
      for (const { shard, name, bytes } of files)
        if (this.#unsynced.delete(this.#path(shard, name)) && failure === null)
          this.#note(shard, name, bytes.length)
      done(failure)
    })
  }

  /** Writes one file, and gives it its name. */
  #put({ shard, name, bytes }: NewFile, done: DiskDone): void {
    const disk = this.#disk
    const temporary = this.#path(shard, name, 'tmp')
    let file: DiskFile
    try {
      this.#makeDirectory()
      if (disk.exists(temporary)) disk.remove(temporary)
      file = disk.open(temporary, 'create')
    } catch (error) {
      done(asDiskError(error))
      return
    }
    writeAndSync(file, bytes, 0, error => {
      file.close()
      try {
        if (error !== null) throw error
        disk.rename(temporary, this.#path(shard, name))
      } catch (failure) {
        removeLeftover(disk, temporary)
        done(asDiskError(failure))
        return
      }
      this.#doomed.delete(this.#path(shard, name))
      this.#unsynced.add(this.#path(shard, name))
      done(null)
    })
  }

  /** @param done may run at once */
  read(shard: ShardId, name: string, offset: number, length: number, done: ReadDone): void {
    this.#reads.push(() => {
      const isBegun = this.#use(shard, name, file => {
        file.readLater(offset, length, (error, bytes) => {
          this.#reading -= 1
          this.#readNext()
          done(error === null ? bytes : NO_BYTES)
        })
        this.#reading += 1
        return true
      })
      if (isBegun === null) done(NO_BYTES)
    })
    this.#readNext()
  }

  readNow(shard: ShardId, name: string, offset: number, length: number): Buffer {
    return this.#use(shard, name, file => file.read(offset, length)) ?? NO_BYTES
  }

  remove(shard: ShardId, name: string): void {
    const files = this.#files.get(shard)
    const isMarked = MARKS.some(mark => this.isMarked(shard, name, mark))
    this.clearMarks(shard, name)
    if (files === undefined || !files.has(name)) return
    this.bytes -= files.get(name) as number
    files.delete(name)
    this.count -= 1
    this.#unmeasured.get(shard)?.delete(name)
    this.#unsynced.delete(this.#path(shard, name))
    // A start would take a damaged file without its mark for sound.
    if (isMarked) this.#disk.removeLater(this.#path(shard, name))
    else this.#doomed.add(this.#path(shard, name))
    this.#removeNext()
  }

  /** Another process may have the directory from now on. Its first sweep removes what is left. */
  close(): void {
    this.#isClosed = true
    this.#doomed.clear()
  }

  #removeNext(): void {
    if (this.#removals === REMOVALS_MAX) return
    for (const path of this.#doomed) {
      this.#doomed.delete(path)
      this.#disk.removeLater(path)
      this.#removals += 1
      if (this.#removals < REMOVALS_MAX) continue
      this.#disk.syncDirectoryLater(this.#directory, () => {
        this.#removals = 0
        this.#removeNext()
      })
      return
    }
  }

  dropAll(shard: ShardId): void {
    for (const name of this.filesOf(shard).keys()) this.remove(shard, name)
    this.#files.delete(shard)
  }

  isMarked(shard: ShardId, name: string, mark: Mark): boolean {
    return this.#marks.size > 0 && this.#marks.has(this.#path(shard, name, mark))
  }

  /** `suspect` is durable at once, `partial` with the next file. If the disk fails, a read finds the damage again. */
  mark(shard: ShardId, name: string, mark: Mark): void {
    const path = this.#path(shard, name, mark)
    if (this.#marks.has(path)) return
    // Without it, a replica on a full disk would be loaded again and again.
    if (mark === 'suspect') this.#marks.add(path)
    try {
      this.#makeDirectory()
      if (!this.#disk.exists(path)) this.#disk.open(path, 'create').close()
      this.#marks.add(path)
      if (mark === 'suspect') this.#disk.syncDirectory(this.#directory)
    } catch (error) {
      asDiskError(error)
    }
  }

  clearMarks(shard: ShardId, name: string): void {
    if (this.#marks.size === 0) return
    for (const path of MARKS.map(mark => this.#path(shard, name, mark)))
      if (this.#marks.delete(path)) removeLeftover(this.#disk, path)
  }

  #readNext(): void {
    while (this.#reading < READS_MAX && this.#reads.length > 0) this.#reads.shift()?.()
  }

  /** A read in flight keeps the file open. @returns null: it cannot be opened or read */
  #use<T>(shard: ShardId, name: string, use: (file: DiskFile) => T): T | null {
    let file: DiskFile | null = null
    try {
      file = this.#disk.open(this.#path(shard, name), 'read')
      return use(file)
    } catch (error) {
      asDiskError(error)
      return null
    } finally {
      file?.close()
    }
  }

  #note(shard: ShardId, name: string, size: number): void {
    const files = getOrMake(this.#files, shard, () => new Map<string, number>())
    this.bytes += size - (files.get(name) ?? 0)
    this.count += Number(!files.has(name))
    files.set(name, size)
    this.#unmeasured.get(shard)?.delete(name)
  }

  #makeDirectory(): void {
    if (this.#hasDirectory && this.#disk.exists(this.#directory)) return
    this.#disk.makeDirectory(this.#directory)
    this.#disk.syncDirectory(this.#parent)
    this.#hasDirectory = true
  }

  #path(shard: ShardId, name: string, kind = 'ext'): string {
    return `${this.#directory}/${shard}-${name}.${kind}`
  }
}

function sizeOrZero(disk: Disk, path: string): number {
  try {
    return disk.sizeOf(path)
  } catch (error) {
    asDiskError(error)
    return 0
  }
}

function writeAndSync(file: DiskFile, bytes: Buffer, at: number, done: DiskDone): void {
  if (bytes.length <= WRITE_BYTES) file.writeDurably([bytes], 0, done)
  else if (at >= bytes.length) file.syncLater(done)
  else
    file.writeLater(bytes.subarray(at, at + WRITE_BYTES), at, error =>
      error === null ? writeAndSync(file, bytes, at + WRITE_BYTES, done) : done(error),
    )
}
