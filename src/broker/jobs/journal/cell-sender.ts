// Takes the reads and writes of cells to one queue, many in one command, and repeats them until they have arrived.

import { isError } from '../../../machine/command.ts'
import { type ErrorReply, type Reply, ZERO } from '../../../machine/replies/reply.ts'
import type { CellKind, Ending } from '../../../machine/stream/journal/format.ts'
import { reasonOf, type Word } from '../commands.ts'
import { itemsOf } from '../replies.ts'
import type { Attempt } from '../work/attempt.ts'
import type { QueueLink } from '../work/link.ts'

/** Reads and writes each have so many commands in flight. */
const COMMANDS_MAX = 4
const CELLS_MAX = 256
/** A recap has its own commands, and a reply to each may have more than a MiB. */
const RECAPS_MAX = 8
const BYTES_SOFT_MAX = 256 * 1024

/** Without an argument it is a read. See machine/stream/journal/commands/cells.ts. */
export type CellCommand = {
  readonly attempt: Attempt
  readonly name: string
  readonly kind: CellKind | Ending
  readonly argument: Word | null
  /** An error is OOM, DATALOSS, or the shard's refusal of this cell. */
  done(reply: Reply): void
}

type Lane = { readonly name: 'CELL' | 'OPEN'; waiting: CellCommand[][]; inFlight: number }

export class CellSender {
  readonly #link: QueueLink
  readonly #reads: Lane = { name: 'CELL', waiting: [], inFlight: 0 }
  readonly #writes: Lane = { name: 'OPEN', waiting: [], inFlight: 0 }
  /** The batch of each lane that still takes cells. */
  readonly #open = new Map<Lane, { readonly cells: CellCommand[]; bytes: number }>()
  readonly #recaps: ((end: () => void) => void)[] = []
  #recapCount = 0

  constructor(link: QueueLink) {
    this.#link = link
  }

  add(cell: CellCommand): void {
    const lane = cell.argument === null ? this.#reads : this.#writes
    let batch = this.#open.get(lane)
    if (batch === undefined || batch.cells.length >= CELLS_MAX || batch.bytes >= BYTES_SOFT_MAX) {
      batch = { cells: [], bytes: 0 }
      this.#open.set(lane, batch)
      lane.waiting.push(batch.cells)
    }
    batch.cells.push(cell)
    batch.bytes += cell.argument?.length ?? 0
  }

  /** @param read is called once there is room for its replies */
  addRecap(read: (end: () => void) => void): void {
    this.#recaps.push(read)
  }

  /** @param mayRead false: the worker does not take the answers that it has */
  flush(mayRead: boolean): void {
    for (const lane of mayRead ? [this.#writes, this.#reads] : [this.#writes])
      while (lane.inFlight < COMMANDS_MAX && lane.waiting.length > 0) {
        const cells = lane.waiting.shift() as CellCommand[]
        if (this.#open.get(lane)?.cells === cells) this.#open.delete(lane)
        lane.inFlight += 1
        this.#send(lane, cells)
      }
    while (mayRead && this.#recapCount < RECAPS_MAX && this.#recaps.length > 0) {
      const { host } = this.#link
      this.#recapCount += 1
      this.#recaps.shift()?.(() => {
        this.#recapCount -= 1
        host.commands.soon(() => host.proceed())
      })
    }
  }

  #send(lane: Lane, cells: readonly CellCommand[]): void {
    const link = this.#link
    const { commands, open } = link.host
    const words: Word[] = ['XJOB', lane.name, link.key, open.worker]
    for (const { attempt, name, kind, argument } of cells) {
      words.push(attempt.entry, attempt.delivery, name, kind)
      if (argument !== null) words.push(argument)
    }
    commands.run(words, reply => {
      const delay = isError(reply) ? this.#retryDelay(lane, reply) : null
      if (delay !== null && cells.some(({ attempt }) => attempt.isLeased)) {
        commands.after(delay, () => this.#send(lane, cells))
        return
      }
      lane.inFlight -= 1
      if (isError(reply)) this.#fail(lane, cells, reply)
      else this.#take(lane, cells, itemsOf(reply))
      link.host.proceed()
    })
  }

  /** @returns null: the error is an answer */
  #retryDelay(lane: Lane, error: ErrorReply): number | null {
    return isOfOneCell(lane, error) ? null : this.#link.failed(error)
  }

  /** One cell may have caused the error, so each gets its own command. Any other error ends their attempts. */
  #fail(lane: Lane, cells: readonly CellCommand[], error: ErrorReply): void {
    if (cells.length > 1 && isOfOneCell(lane, error))
      lane.waiting = cells.map(cell => [cell]).concat(lane.waiting)
    else for (const cell of cells) cell.done(isOfOneCell(lane, error) ? error : ZERO)
  }

  #take(lane: Lane, cells: readonly CellCommand[], replies: readonly Reply[]): void {
    this.#link.succeeded()
    if (replies.length < cells.length) lane.waiting.unshift(cells.slice(replies.length))
    for (const [i, reply] of replies.entries()) cells[i]?.done(reply)
  }
}

/** A full node refuses a read if one of its jobs has no journal. */
function isOfOneCell({ name }: Lane, error: ErrorReply): boolean {
  const reason = reasonOf(error)
  return reason === 'DATALOSS' || (name === 'CELL' && reason === 'OOM')
}
