// Hands a library the cells that its handler has passed in earlier runs, and learns which of them it has used.
//
// The first page lists the cells, and has the short answers. The library asks for the others when it comes to them.

import { RECAP_LEVEL } from '../../../base/level.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import { parseId } from '../../../machine/stream/id-text.ts'
import { CELLS_MAX } from '../../../machine/stream/journal/format.ts'
import { inQueue } from '../../../machine/stream/journal/journals.ts'
import {
  RECAP_PAGE_BYTES,
  type RecapCell,
  readRecapCells,
} from '../../../machine/stream/journal/recap-format.ts'
import { Stream } from '../../../machine/stream/stream.ts'
import type { JobCommands, Word } from '../commands.ts'
import { bytesIn, itemsOf, numberIn } from '../replies.ts'
import { type Answer, EMPTY, type RecappedCell } from './cell-messages.ts'
import { ChildResults } from './child-results.ts'

/** A shorter journal is cheaper to read cell by cell, since those reads share their commands with other jobs. */
const CELLS_MIN = 8
/** A library gets no answers ahead of their calls while it has so many bytes of unused ones. */
const UNUSED_BYTES_MAX = 4 * RECAP_PAGE_BYTES

/** Whether the worker should ask for the recap of a job with a journal. This node's replica may lag, or be missing. */
export function isWorthRecap(commands: JobCommands, key: Buffer, entry: string): boolean {
  const { ports, caller } = commands
  if (ports.directory.map().level < RECAP_LEVEL) return false
  const value = ports.localValue(key.latin1Slice(), caller.database)
  const id = parseId(commands.argvOf([entry]), 0)
  const row = value instanceof Stream && id ? value.queue?.journals?.at(inQueue(id)) : null
  return (row?.cellCount ?? CELLS_MIN) >= CELLS_MIN
}

/** Leaves out a cell whose order the node must judge: the cell before it is not passed, or has run again since. */
function inOrder(cells: readonly RecapCell[]): readonly RecapCell[] {
  if (cells.every(({ after }) => after === '')) return cells
  const ranks = new Map<string, number>()
  for (const { name, rank, after } of cells.toSorted((a, b) => a.rank - b.rank))
    if (after === '' || (ranks.get(after) ?? rank) < rank) ranks.set(name, rank)
  return cells.filter(({ name }) => ranks.has(name))
}

function answerOf({
  name,
  kind,
  content,
  children,
  isCaught,
  isTimedOut,
}: RecapCell): Answer | null {
  if (content === null) return null
  if (Array.isArray(content))
    return new ChildResults(name, children?.token ?? '', content.length).partOf(content)
  if (kind === 'sleep' || isTimedOut) return EMPTY
  return { kind: isCaught ? 'thrown' : 'value', value: content }
}

export class Recap {
  /** A request is being served. A library has one at a time. */
  isBusy = false
  /** How many cells the journal has, passed or not. Null: no reply has told that. */
  storedCount: number | null = null
  readonly #commands: JobCommands
  readonly #job: readonly Word[]
  /** The cells that the library has not used, oldest first. */
  readonly #unused = new Map<string, RecapCell>()
  /** The unused cells whose answers the library has not got. */
  readonly #unsent = new Set<RecapCell>()
  #unusedBytes = 0

  /** @param job its key, worker, entry and delivery */
  constructor(commands: JobCommands, job: readonly Word[]) {
    this.#commands = commands
    this.#job = job
  }

  /** @param name empty: the first page @param done gets no cells after any failure, and the library then asks */
  read(name: string, done: (cells: RecappedCell[]) => void): void {
    const names = this.#namesFrom(name)
    if (name === '') this.#readList(0, [], done)
    else if (names.length === 0) done([])
    else this.#readAnswers(names, done)
  }

  #ask(words: readonly string[], take: (cells: RecapCell[] | null, next: number) => void): void {
    this.#commands.persist(['XJOB', 'RECAP', ...this.#job, ...words], (reply: Reply) => {
      const [next, packed, count] = itemsOf(reply)
      if (count !== undefined) this.storedCount = numberIn(count)
      take(reply.kind === 'array' ? readRecapCells(bytesIn(packed)) : null, numberIn(next))
    })
  }

  /** @param parts those before, each with its newest cell first */
  #readList(cursor: number, parts: RecapCell[][], done: (cells: RecappedCell[]) => void): void {
    this.#ask([String(cursor)], (cells, next) => {
      if (cells === null) return done([])
      parts.push(cells)
      const all = parts.flat()
      // Forged cells may form a circle.
      if (all.length > CELLS_MAX || parts.length > CELLS_MAX) return done([])
      if (next !== 0) return this.#readList(next, parts, done)
      this.#unused.clear()
      this.#unsent.clear()
      this.#unusedBytes = 0
      done(inOrder(all.reverse()).map(cell => this.#list(cell)))
    })
  }

  #list(cell: RecapCell): RecappedCell {
    const { name, kind, after, children, isAlone } = cell
    const answer = answerOf(cell)
    // The content is a part of the whole reply, which must not stay in memory.
    cell.content = null
    this.#unused.set(name, cell)
    if (answer === null) this.#unsent.add(cell)
    else this.#unusedBytes += cell.bytes
    const asked = children ? `${kind} ${children.count} ${children.digest} ${children.queue}` : kind
    return { name, kind: asked, after, beside: !isAlone, answer }
  }

  /** The cell `first`, and those after it that fit into a page. */
  #namesFrom(first: string): string[] {
    const names: string[] = []
    let left = Math.min(RECAP_PAGE_BYTES, UNUSED_BYTES_MAX - this.#unusedBytes)
    for (const { name, bytes } of this.#unsent) {
      if (names.length === 0 && name !== first) continue
      if (bytes > (names.length === 0 ? RECAP_PAGE_BYTES : left)) break
      names.push(name)
      left -= bytes
    }
    return names
  }

  #readAnswers(names: readonly string[], done: (cells: RecappedCell[]) => void): void {
    this.#ask(['0', ...names], cells =>
      done(
        (cells ?? []).map(cell => {
          const listed = this.#unused.get(cell.name)
          if (listed && this.#unsent.delete(listed)) this.#unusedBytes += listed.bytes
          return { name: cell.name, kind: '', after: '', beside: false, answer: answerOf(cell) }
        }),
      ),
    )
  }

  /** The library has answered the call `name`. @returns undefined: it has got that cell from another node */
  takeUsed(name: string): RecapCell | undefined {
    const cell = this.#unused.get(name)
    this.#unused.delete(name)
    if (cell !== undefined && !this.#unsent.delete(cell)) this.#unusedBytes -= cell.bytes
    return cell
  }
}
