// The journal of one job, for the length of a command: it finds cells, and writes them (docs/internals/journals.md).
//
// A write must have got the queue's stream from `Keyspace.stream` before.

import { Argv } from '../../../base/argv.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext } from '../../command.ts'
import { halfSipOfText } from '../../encoding/half-sip.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import { parseId } from '../id-text.ts'
import { queueStateOf } from '../jobs/queue-state.ts'
import { foreseeRecord } from '../jobs/table/forecasts.ts'
import type { Generation } from '../jobs/table/generation.ts'
import type { JobTable } from '../jobs/table/job-table.ts'
import type { TableRecord } from '../jobs/table/table-record.ts'
import { formatId } from '../stream-id.ts'
import { type Cell, decodeCell, encodeCell } from './cell.ts'
import {
  cellTableOf,
  mayHaveCells,
  newRecord,
  noteOrphans,
  openCellTable,
  recordIdOf,
} from './cell-table.ts'
import { cellsAreComing, noCellTable, tooManyCells } from './errors.ts'
import { CELLS_MAX, type CellKind, CHILD_STATES, type ChildOutcome } from './format.ts'
import { type JournalRow, Journals, type Place } from './journals.ts'

/** This decides the state, so only a level or a test changes it. */
export const hashLimits = { hashes: 0xffff_ffff }

/** Null: the queue has none. This changes nothing, so forecasts may use it. */
export function journalsOf(state: Keyspace, queue: string): Journals | null {
  const value = state.inspect(queue)
  return value?.type === 'stream' ? (value.queue?.journals ?? null) : null
}

/** Whether a load that has brought journals or letters of `queue` may still bring their cells, parents or children. */
export function isBeingRestored(state: Keyspace, queue: string): boolean {
  const { load } = state.shared
  const value = load === 0 ? null : state.inspect(queue)
  return value?.type === 'stream' && value.queue?.load === load
}

export class Journal {
  readonly state: Keyspace
  readonly queue: string
  /** `save` writes it back. */
  readonly row: JournalRow
  readonly #journals: Journals
  #table: JobTable | null
  /** The last name that has no cell, with its free hash and the id of that record. */
  #free: readonly [name: string, hash: number, id: string] | null = null

  constructor(
    state: Keyspace,
    queue: string,
    journals: Journals,
    row: JournalRow,
    table = cellTableOf(state, queue),
  ) {
    this.state = state
    this.queue = queue
    this.row = row
    this.#journals = journals
    this.#table = table
  }

  static at(state: Keyspace, queue: string, place: Place): Journal | null {
    const journals = journalsOf(state, queue)
    const row = journals?.at(place)
    return journals && row ? new Journal(state, queue, journals, row) : null
  }

  /** Like `at` for another job of the same queue, within the same command. It shares the table. */
  beside(place: Place): Journal | null {
    const row = this.#journals.at(place)
    const table = this.#table ?? cellTableOf(this.state, this.queue)
    return row && new Journal(this.state, this.queue, this.#journals, row, table)
  }

  /** @param text as in `text` */
  static named(state: Keyspace, queue: string, text: string): Journal | null {
    const [name = '', nonce] = text.split('.')
    const [journals, id] = [journalsOf(state, queue), parseId(Argv.of(name), 0)]
    const row = id && journals?.named(id, Number(nonce))
    return journals && row ? new Journal(state, queue, journals, row) : null
  }

  /** Why a job of `queue` with this journal cannot get another cell, or null. */
  static refusalOf(state: Keyspace, queue: string, journal: Journal | null): ErrorReply | null {
    if (!journal?.table && !mayHaveCells(state, queue)) return noCellTable
    if (journal !== null && isBeingRestored(state, queue) && !journal.hasCells)
      return cellsAreComing
    return (journal?.row.cellCount ?? 0) >= CELLS_MAX ? tooManyCells : null
  }

  /** A cell must follow, or no sweep would ever come to the row. */
  static begin({ state, key, stream, at }: DeliveryStep, place: Place): Journal {
    const queue = queueStateOf(stream)
    queue.journals ??= new Journals()
    const row = queue.journals.begin(place, at.prng.next(), at.now)
    return new Journal(state, key, queue.journals, row)
  }

  /** Names it in records and in the links of children. */
  get text(): string {
    return `${formatId(this.row.name)}.${this.row.nonce}`
  }

  get table(): JobTable | null {
    return this.#table
  }

  get place(): Place {
    return this.#journals.whereIs(this.row)
  }

  /** Whether the table has its newest cell. This reads no record. */
  get hasCells(): boolean {
    return this.generationsWith(this.row.newest).length > 0
  }

  /** The generations of the table that may have a record of the cell `hash`. */
  generationsWith(hash: number): Generation[] {
    const id = recordIdOf(this.row, hash)
    return this.#table?.index.generations.filter(each => each.candidatesOf(id).length > 0) ?? []
  }

  /** 0 stands for no cell. */
  #hashOf(name: string): number {
    return ((halfSipOfText(this.row.nonce, 0, name) >>> 0) % hashLimits.hashes) + 1
  }

  /** The cell `name`, or the free hash for it. A name whose hash is taken has the next one. */
  #probe(name: string, skipsLost: boolean): Cell | number {
    let hash = this.#hashOf(name)
    for (let left = CELLS_MAX; left > 0; left -= 1) {
      const id = recordIdOf(this.row, hash)
      const cell = this.#cellWith(id, hash, skipsLost)
      if (cell === null) this.#free = [name, hash, id]
      if (cell === null || cell.name === name) return cell ?? hash
      hash = (hash % 0xffff_ffff) + 1
    }
    return hash
  }

  /** @param skipsLost see `JobIndex.find` */
  find(name: string, skipsLost = false): Cell | null {
    const found = this.#probe(name, skipsLost)
    return typeof found === 'number' ? null : found
  }

  cellAt(hash: number, skipsLost = false): Cell | null {
    return this.#cellWith(recordIdOf(this.row, hash), hash, skipsLost)
  }

  #cellWith(id: string, hash: number, skipsLost: boolean): Cell | null {
    const record = this.#table?.find(id, false, skipsLost) ?? null
    return record && decodeCell(hash, record)
  }

  /** Its cells, newest first. The list ends at one that is lost, or where forged cells form a circle. */
  *cells(from = this.row.newest): Generator<Cell> {
    const seen = new Set<number>()
    for (let hash = from; hash !== 0 && !seen.has(hash);) {
      seen.add(hash)
      const cell = this.cellAt(hash, true)
      if (cell === null) return
      yield cell
      hash = cell.previous
    }
  }

  /** Makes the cell `name`, which must not exist. `put` must follow. */
  add(name: string, kind: CellKind, now: Ms): Cell {
    const { row } = this
    const free = this.#free?.[0] === name ? this.#free : null
    const hash = free?.[1] ?? (this.#probe(name, false) as number)
    this.#free = null
    const previous = row.newest
    row.newest = hash
    row.cellCount += 1
    const record = newRecord(free?.[2] ?? recordIdOf(this.row, hash), row.name, row.nonce, now)
    return {
      hash,
      kind,
      name,
      previous,
      startedAt: now,
      dueAt: 0,
      endedAt: 0,
      isTimedOut: false,
      isCaught: false,
      isOutlasted: false,
      order: null,
      lingerMs: 0,
      hasLateBranch: false,
      children: null,
      record,
    }
  }

  /** Writes the cell and the row. The object must not be written twice. */
  put(cell: Cell, at: ApplyContext): void {
    const { record } = cell
    record.progress = encodeCell(cell)
    this.#append(record, record.place === null ? null : record, at)
    this.save()
  }

  save(): void {
    this.#journals.store(this.row)
    this.state.noteChange(this.queue)
  }

  /** Its records are left to the sweep. */
  end(now: Ms): void {
    this.#journals.end(this.row)
    noteOrphans(this.#table, this.row.recordCount, now)
  }

  outcomeOf(cell: Cell, index: number, skipsLost = false): ChildOutcome | null {
    const record = this.#table?.find(recordIdOf(this.row, cell.hash, index), false, skipsLost)
    const state = CHILD_STATES.find(each => each === record?.progress)
    return record && state ? { state, text: record.result } : null
  }

  /** `put` must follow for the cell. */
  putOutcome(cell: Cell, index: number, { state, text }: ChildOutcome, at: ApplyContext): void {
    const id = recordIdOf(this.row, cell.hash, index)
    const record = newRecord(id, this.row.name, this.row.nonce, at.now)
    record.progress = state
    record.result = text
    this.#append(record, this.#table?.find(id, false, true) ?? null, at)
  }

  #append(record: TableRecord, replaced: TableRecord | null, at: ApplyContext): void {
    this.#table ??= openCellTable(this.state, this.queue, at)
    this.#table?.append(record, replaced, at.now)
    if (replaced === null) this.row.recordCount += 1
  }

  /** Asks for the block that `find` reads with these arguments, unless another name has the same hash. */
  foresee(name: string, skipsLost = false): void {
    this.foreseeAt(this.#hashOf(name), skipsLost)
  }

  foreseeAt(hash: number, skipsLost = true): void {
    if (this.#table?.stream.storedBytes)
      foreseeRecord(this.#table, recordIdOf(this.row, hash), skipsLost)
  }

  foreseeOutcome(cell: Pick<Cell, 'hash'>, index: number): void {
    if (this.#table?.stream.storedBytes)
      foreseeRecord(this.#table, recordIdOf(this.row, cell.hash, index), true)
  }
}
