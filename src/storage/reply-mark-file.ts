// The file `reply-mark`: the highest reply mark that this node knows (replica/redelivery/unanswered-pops.ts).
//
// Each change is written at once to the page cache, which outlives the process. It is synced in the background, so a
// loss of power leaves an older mark. A new term is synced at once, because pops of other terms are not put back.
// A file that is missing or damaged has no mark.
//
// One line, filled with spaces to one sector: checksum, index, ended, terms. For example `1a2b3c4d 907 903 4 5`. The
// checksum also covers the incarnation, so a file that is left from an earlier directory does not count.

import type { Clock, Timer } from '../base/clock.ts'
import { crc32c } from '../base/crc32c.ts'
import type { Logger } from '../base/log.ts'
import type { Index, Ms, Term } from '../base/types.ts'
import type { DataDir } from './data-dir.ts'
import {
  asDiskError,
  type Disk,
  type DiskError,
  type DiskFile,
  removeLeftover,
  replaceFile,
} from './disk.ts'

export type StoredMark = {
  readonly index: Index
  readonly ended: Index
  readonly terms: readonly Term[]
}

export type ReplyMarkFilePorts = {
  readonly disk: Disk
  readonly clock: Pick<Clock, 'after'>
  readonly logger: Logger
}

const NAME = 'reply-mark'
const FILE_BYTES = 512
/** The newest terms are stored. Each election within one failure adds one. */
const TERMS_MAX = 16
const SYNC_AFTER_MS: Ms = 100

/** A node that stores no more marks must remove its last one. A later start would repeat all pops since then. */
export function removeReplyMarkFile(disk: Disk, directory: string): void {
  if (disk.exists(`${directory}/${NAME}`)) removeLeftover(disk, `${directory}/${NAME}`)
}

export class ReplyMarkFile {
  /** What the file held at the start; null: no mark. */
  readonly found: StoredMark | null = null
  readonly #ports: ReplyMarkFilePorts
  readonly #directory: string
  readonly #incarnation: string
  /** Null: it is closed, or the disk has failed. */
  #file: DiskFile | null = null
  /** The numbers of the line: the newest, and those in the file. */
  #newest = ''
  #written = ''
  /** The highest term: of the newest mark, and of the one whose sync began last. */
  #term: Term = 0
  #syncedTerm: Term = 0
  #timer: Timer | null = null
  /** Some file systems let a write wait for the sync of its page. So no write begins during a sync. */
  #isSyncing = false

  constructor(
    ports: ReplyMarkFilePorts,
    { path, incarnation }: Pick<DataDir, 'path' | 'incarnation'>,
  ) {
    this.#ports = ports
    this.#directory = path
    this.#incarnation = incarnation
    const { disk } = ports
    try {
      const bytes = disk.readFile(`${path}/${NAME}`)
      if (bytes?.length === FILE_BYTES) this.found = this.#parse(bytes.toString('latin1'))
      else replaceFile(disk, path, NAME, this.#lineOf(''))
      this.#file = disk.open(`${path}/${NAME}`, 'write')
    } catch (error) {
      this.#fail(asDiskError(error))
    }
  }

  note({ index, ended, terms }: StoredMark): void {
    const newest = terms.toSorted((a, b) => a - b).slice(-TERMS_MAX)
    this.#newest = `${index} ${ended} ${newest.join(' ')}`.trimEnd()
    this.#term = newest.at(-1) ?? 0
    if (!this.#isSyncing) this.#write()
  }

  /** Writes and syncs the newest mark. */
  close(): void {
    this.#write()
    try {
      this.#file?.sync()
    } catch (error) {
      this.#fail(asDiskError(error))
    }
    this.#release()
  }

  #write(): void {
    if (this.#file === null || this.#newest === this.#written) return
    try {
      this.#file.write(Buffer.from(this.#lineOf(this.#newest), 'latin1'), 0)
      this.#written = this.#newest
      if (this.#term > this.#syncedTerm) this.#sync()
      else this.#timer ??= this.#ports.clock.after(SYNC_AFTER_MS, () => this.#sync())
    } catch (error) {
      this.#fail(asDiskError(error))
    }
  }

  #sync(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#syncedTerm = this.#term
    this.#isSyncing = true
    this.#file?.syncLater(error => {
      this.#isSyncing = false
      if (error === null) this.#write()
      else if (this.#file !== null) this.#fail(error)
    })
  }

  /** The node goes on without the file. */
  #fail({ message }: DiskError): void {
    this.#ports.logger.warn({ error: message }, 'cannot write the file `reply-mark`')
    this.#release()
    removeReplyMarkFile(this.#ports.disk, this.#directory)
  }

  #release(): void {
    this.#timer?.cancel()
    this.#file?.close()
    this.#file = null
  }

  #lineOf(numbers: string): string {
    const checksum = crc32c(Buffer.from(this.#incarnation + numbers)).toString(16)
    return `${`${checksum} ${numbers}`.padEnd(FILE_BYTES - 1)}\n`
  }

  #parse(line: string): StoredMark | null {
    const numbers = line.slice(line.indexOf(' ') + 1).trimEnd()
    if (numbers === '' || line !== this.#lineOf(numbers)) return null
    const [index = 0, ended = 0, ...terms] = numbers.split(' ').map(Number)
    return { index, ended, terms }
  }
}
