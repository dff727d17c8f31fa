// The cells that earlier runs have passed, from which an attempt answers its calls (docs/reference/job-service.md).

import { crc32 } from 'node:zlib'
import { CellRequest, type RecappedCell } from '../../gen/slotcast/v1/work.ts'

/** No call of a handler has this number. */
export const PAGE_CALL = 0

function kindOf({ kind, failed }: CellRequest): string {
  if (kind?.$case !== 'children') return failed ? '' : (kind?.$case ?? '')
  const { jobs, queue } = kind.value
  const digest = jobs.reduce((sum, { data }) => crc32(data, crc32(`${data.length}`, sum)), 0)
  return `children ${jobs.length} ${digest} ${queue}`
}

export class Recap {
  /** The last call that went anywhere was answered from here, and further recorded ones are likely to follow. */
  isUnderWay = false
  readonly #token: string
  /** The cells that are not used yet. Null: the first page has not come. */
  #cells: Map<string, RecappedCell> | null = null
  #newest = ''
  /** The cells whose answers have been asked for. */
  readonly #wanted = new Set<string>()
  /** The failed children that were answered from here. Their errors are stored already. */
  readonly #failed = new Set<string>()
  /** The names that the node has not been told. */
  #used: string[] = []

  constructor(token: string) {
    this.#token = token
  }

  get isListed(): boolean {
    return this.#cells !== null
  }

  /** @param name empty: the first page */
  pageRequest(name: string): CellRequest {
    this.#wanted.add(name)
    const kind = { $case: 'recap', value: true } as const
    return CellRequest.create({ token: this.#token, call: PAGE_CALL, name, kind })
  }

  takePage(cells: readonly RecappedCell[]): void {
    if (this.#cells === null) {
      this.#cells = new Map(cells.map(cell => [cell.name, cell]))
      this.#newest = cells.at(-1)?.name ?? ''
      this.isUnderWay = cells.length > 0
    } else
      for (const { name, answer } of cells) {
        const cell = this.#cells.get(name)
        if (cell !== undefined) cell.answer = answer
      }
  }

  /** Whether the request has an error that the node must store before any further call ends. */
  hasNewError({ caught }: CellRequest): boolean {
    return caught.some(({ name }) => !this.#failed.has(name))
  }

  has({ name }: CellRequest): boolean {
    return this.#cells?.has(name) === true
  }

  /** The cell for `request`, if it is its turn. One without an answer is returned only until its page is asked for. */
  nextFor(request: CellRequest): RecappedCell | null {
    const cell = this.#cells?.get(request.name)
    if (cell === undefined || this.#cells?.has(cell.after)) return null
    const isComing = cell.answer !== undefined || !this.#wanted.has(cell.name)
    return isComing && cell.kind === kindOf(request) ? cell : null
  }

  use({ name, answer }: RecappedCell): void {
    this.#cells?.delete(name)
    this.#used.push(name)
    if (answer?.answer?.$case === 'children' && answer.answer.value.failure !== '')
      this.#failed.add(name)
    this.isUnderWay = name !== this.#newest
  }

  /** The request goes to the node. */
  release(request: CellRequest): void {
    request.recapped = this.takeUsed()
    if (request.call === PAGE_CALL) return
    this.#cells?.delete(request.name)
    this.isUnderWay = false
  }

  takeUsed(): string[] {
    return this.#used.splice(0)
  }
}
