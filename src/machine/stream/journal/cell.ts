// A cell, and its bytes in a record of the table of cells. The record's `result` is its value, and `progress` the rest:
//
//   cell     := u8 kind, u8 flags, name, varint x 4, [children], [order], [varint of lingerMs]
//   children := queue, token, tenant, varint x 4, ID of the recall, a byte for four marks each
//   order    := varint, name
//
// The numbers are in the order of the types below. Clients can load any bytes as such a record.

import { Reader, Writer } from '../../../base/bytes.ts'
import type { Ms } from '../../../base/types.ts'
import { readId, writeId } from '../../encoding/tagged-parts.ts'
import type { TableRecord } from '../jobs/table/table-record.ts'
import type { StreamId } from '../stream-id.ts'
import { CELL_KINDS, type CellKind, CHILDREN_MAX, MARK } from './format.ts'

const FLAG = {
  timedOut: 1,
  sealed: 2,
  reopened: 4,
  caught: 8,
  ordered: 16,
  outlasted: 32,
  lingers: 64,
  late: 128,
} as const
const DIGIT_ZERO = 0x30

export type Children = {
  readonly queue: string
  readonly token: string
  readonly tenant: string
  /** A checksum of their data. */
  readonly digest: number
  /** The round of the journal in which the cell was last opened. */
  round: number
  resultBytes: number
  marks: string
  /** The key of the letter that has recalled them at the timeout; 0-0: there was none. */
  recall: StreamId
  /** All of them were added. */
  isSealed: boolean
  /** Some have failed in an earlier round. */
  isReopened: boolean
}

/** The place of a call among those that were open at the same time (broker/jobs/journal/call-order.ts). */
export type Order = {
  /** It is higher than the rank that `after` had then. */
  readonly rank: number
  /** The name of the call that has ended just before; empty: none. */
  readonly after: string
}

/** Stands for the order of a call that has ended while no other was open. No real order has a rank without a name. */
export const ALONE: Order = { rank: 1, after: '' }

export function isAlone({ rank, after }: Order): boolean {
  return rank > 0 && after === ''
}

/** Texts are latin1. */
export type Cell = {
  readonly hash: number
  readonly kind: CellKind
  readonly name: string
  /** The hash of the cell that was made before it. */
  readonly previous: number
  readonly startedAt: Ms
  /** 0: it has no deadline. */
  dueAt: Ms
  /** 0: it is not complete. */
  endedAt: Ms
  isTimedOut: boolean
  /** The handler has gone on past its failure. The value of such a step is its error. */
  isCaught: boolean
  /** An attempt has failed since that error was caught. */
  isOutlasted: boolean
  /** Null: no handler is known to have passed it, or its worker does not tell the order of calls. */
  order: Order | null
  /** How long its wait stands for a branch that has come too late before; 0: none has. */
  lingerMs: Ms
  /** That branch has not had its run yet. */
  hasLateBranch: boolean
  children: Children | null
  readonly record: TableRecord
}

export type CellState = 'waiting' | 'done' | 'timeout' | 'failed'

export function stateOf({ endedAt, isTimedOut, isCaught, children }: Cell): CellState {
  if (endedAt === 0) return 'waiting'
  if (isCaught) return 'failed'
  if (children === null) return isTimedOut ? 'timeout' : 'done'
  return isTimedOut || children.marks.includes(MARK.failed) ? 'failed' : 'done'
}

const writer = new Writer()

export function encodeCell(cell: Cell): string {
  const { children, order } = cell
  writer.clear()
  writer.u8(CELL_KINDS.indexOf(cell.kind))
  writer.u8(
    (cell.isTimedOut ? FLAG.timedOut : 0) |
      (children?.isSealed ? FLAG.sealed : 0) |
      (children?.isReopened ? FLAG.reopened : 0) |
      (cell.isCaught ? FLAG.caught : 0) |
      (cell.isOutlasted ? FLAG.outlasted : 0) |
      (cell.lingerMs > 0 ? FLAG.lingers : 0) |
      (cell.hasLateBranch ? FLAG.late : 0) |
      (order === null ? 0 : FLAG.ordered),
  )
  writer.latin1(cell.name)
  writer.varint(cell.previous)
  writer.varint(cell.startedAt)
  writer.varint(cell.dueAt)
  writer.varint(cell.endedAt)
  if (children !== null) writeChildren(children)
  if (order !== null) {
    writer.varint(order.rank)
    writer.latin1(order.after)
  }
  if (cell.lingerMs > 0) writer.varint(cell.lingerMs)
  return writer.text()
}

function writeChildren(children: Children): void {
  const { queue, token, tenant, digest, round, resultBytes, marks } = children
  for (const text of [queue, token, tenant]) writer.latin1(text)
  for (const value of [digest, round, resultBytes, marks.length]) writer.varint(value)
  writeId(writer, children.recall)
  for (let i = 0; i < marks.length; i += 4) {
    let byte = 0
    for (let k = 0; k < 4; k += 1) byte |= (marks.charCodeAt(i + k) & 3) << (2 * k)
    writer.u8(byte)
  }
}

/** @returns null: the record is no cell */
export function decodeCell(hash: number, record: TableRecord): Cell | null {
  const bytes = Buffer.from(record.progress, 'latin1')
  const reader = new Reader(bytes, 0, bytes.length, true)
  const [kind, flags] = [CELL_KINDS[reader.u8()], reader.u8()]
  if (kind === undefined) return null
  const cell: Cell = {
    hash,
    kind,
    name: reader.latin1(),
    previous: reader.count(),
    startedAt: reader.count(),
    dueAt: reader.count(),
    endedAt: reader.count(),
    isTimedOut: (flags & FLAG.timedOut) !== 0,
    children: kind === 'children' ? readChildren(reader, flags) : null,
    isCaught: (flags & FLAG.caught) !== 0,
    isOutlasted: (flags & FLAG.outlasted) !== 0,
    order: flags & FLAG.ordered ? { rank: reader.count(), after: reader.latin1() } : null,
    lingerMs: flags & FLAG.lingers ? reader.count() : 0,
    hasLateBranch: (flags & FLAG.late) !== 0,
    record,
  }
  return reader.flaw === null ? cell : null
}

function readChildren(reader: Reader, flags: number): Children {
  const names = { queue: reader.latin1(), token: reader.latin1(), tenant: reader.latin1() }
  const numbers = { digest: reader.count(), round: reader.count(), resultBytes: reader.count() }
  const marks = Buffer.allocUnsafe(Math.min(reader.count(), CHILDREN_MAX))
  const recall = readId(reader)
  for (let i = 0, byte = 0; i < marks.length; i += 1, byte >>>= 2) {
    if (i % 4 === 0) byte = reader.u8()
    marks[i] = DIGIT_ZERO + (byte & 3)
  }
  const [isSealed, isReopened] = [(flags & FLAG.sealed) !== 0, (flags & FLAG.reopened) !== 0]
  return { ...names, ...numbers, marks: marks.latin1Slice(), recall, isSealed, isReopened }
}
