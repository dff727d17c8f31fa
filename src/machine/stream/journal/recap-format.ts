// The cells of a recap, as `XJOB RECAP` packs them into one string. A reply object for each would cost far more.
//
//   cell    := u8 kind, u8 flags, name, varint of the rank, after, varint of lingerMs, varint of the size, [children]
//              [content]
//   children := queue, token, varint of the digest, varint of their number
//   content := the value, or for each child: u8 state, text

import { Reader, type Writer } from '../../../base/bytes.ts'
import type { Ms } from '../../../base/types.ts'
import { type Cell, isAlone, type Order } from './cell.ts'
import {
  CELL_KINDS,
  type CellKind,
  CHILD_STATES,
  type ChildOutcome,
  type ChildState,
} from './format.ts'

/** A page has at most so many bytes of content, and so has a cell. */
export const RECAP_PAGE_BYTES = 1024 * 1024

const FLAG = { content: 1, timedOut: 2, caught: 4, outlasted: 8, alone: 16 } as const

export type RecapOutcome = { readonly state: ChildState; readonly text: Buffer }

export type RecapCell = Order & {
  readonly kind: CellKind
  readonly name: string
  readonly isTimedOut: boolean
  readonly isCaught: boolean
  readonly isOutlasted: boolean
  readonly isAlone: boolean
  readonly lingerMs: Ms
  /** The size of its content. */
  readonly bytes: number
  readonly children: {
    readonly queue: string
    readonly token: string
    readonly digest: number
    readonly count: number
  } | null
  /** Null: the reply has left it out. */
  content: Buffer | RecapOutcome[] | null
}

export function writeRecapCell(
  writer: Writer,
  cell: Cell,
  bytes: number,
  content: string | readonly ChildOutcome[] | null,
): void {
  const { children } = cell
  const order = cell.order as Order
  writer.u8(CELL_KINDS.indexOf(cell.kind))
  writer.u8(
    (content === null ? 0 : FLAG.content) |
      (cell.isTimedOut ? FLAG.timedOut : 0) |
      (cell.isCaught ? FLAG.caught : 0) |
      (cell.isOutlasted ? FLAG.outlasted : 0) |
      (isAlone(order) ? FLAG.alone : 0),
  )
  writer.latin1(cell.name)
  writer.varint(isAlone(order) ? 0 : order.rank)
  writer.latin1(order.after)
  writer.varint(cell.lingerMs)
  writer.varint(bytes)
  if (children !== null) {
    writer.latin1(children.queue)
    writer.latin1(children.token)
    writer.varint(children.digest)
    writer.varint(children.marks.length)
  }
  if (typeof content === 'string') writer.latin1(content)
  else
    for (const { state, text } of content ?? []) {
      writer.u8(CHILD_STATES.indexOf(state))
      writer.latin1(text)
    }
}

/** Reads without copying, so the contents are parts of its bytes. */
class CellReader {
  readonly #bytes: Buffer
  readonly #reader: Reader

  constructor(bytes: Buffer) {
    this.#bytes = bytes
    this.#reader = new Reader(bytes)
  }

  all(): RecapCell[] {
    const cells: RecapCell[] = []
    while (this.#reader.left > 0) cells.push(this.#cell())
    return cells
  }

  /** Skips a string. @returns where it begins */
  #pass(): number {
    const length = this.#reader.count()
    this.#reader.skip(length)
    return this.#reader.at - length
  }

  #text(): string {
    return this.#bytes.toString('utf8', this.#pass(), this.#reader.at)
  }

  #value(): Buffer {
    return this.#bytes.subarray(this.#pass(), this.#reader.at)
  }

  #cell(): RecapCell {
    const reader = this.#reader
    const kind = CELL_KINDS[reader.u8()] as CellKind
    const flags = reader.u8()
    const cell: RecapCell = {
      kind,
      name: this.#text(),
      rank: reader.count(),
      after: this.#text(),
      lingerMs: reader.count(),
      bytes: reader.count(),
      children: kind === 'children' ? this.#children() : null,
      isTimedOut: (flags & FLAG.timedOut) !== 0,
      isCaught: (flags & FLAG.caught) !== 0,
      isOutlasted: (flags & FLAG.outlasted) !== 0,
      isAlone: (flags & FLAG.alone) !== 0,
      content: null,
    }
    if (flags & FLAG.content)
      cell.content = cell.children ? this.#outcomes(cell.children.count) : this.#value()
    return cell
  }

  #children(): RecapCell['children'] {
    const [queue, token] = [this.#text(), this.#text()]
    return { queue, token, digest: this.#reader.count(), count: this.#reader.count() }
  }

  #outcomes(length: number): RecapOutcome[] {
    return Array.from({ length }, () => ({
      state: CHILD_STATES[this.#reader.u8()] as ChildState,
      text: this.#value(),
    }))
  }
}

export function readRecapCells(bytes: Buffer): RecapCell[] {
  return new CellReader(bytes).all()
}
