// What a library does with recaps (docs/reference/job-service.md#recaps), between a simulated worker and its handlers.

import { crc32 } from '@node-rs/crc32'
import type { CellRequest, RecappedCell } from '../../src/broker/jobs/journal/cell-messages.ts'
import type { Scheduler } from './scheduler.ts'

const PAGE_CALL = 0
const TURN_US = 10
const HOLD_US = 50_000

type Ports = {
  readonly scheduler: Scheduler
  send(request: object): void
  answer(answer: object): void
}

function kindOf(request: CellRequest): string {
  if (request.kind !== 'children') return request.kind
  const { jobs, queue } = request
  const digest = jobs.reduce((sum, { data }) => crc32(data, crc32(`${data.length}`, sum)), 0)
  return `children ${jobs.length} ${digest} ${queue}`
}

export class SimRecap {
  /** The names that the node has not been told. */
  readonly used: string[] = []
  readonly #token: string
  readonly #ports: Ports
  #cells: Map<string, RecappedCell> | null = null
  #newest = ''
  #isUnderWay = false
  readonly #wanted = new Set<string>()
  readonly #held = new Map<number, CellRequest>()
  /** The requests that are open at the node. */
  readonly #sent = new Map<number, object>()
  /** Changes whenever the held requests have moved on. */
  #progress = 0

  constructor(token: string, ports: Ports) {
    this.#token = token
    this.#ports = ports
  }

  ask(request: CellRequest): void {
    if (this.#sent.has(request.call)) this.#ports.send(request)
    else if (!this.#held.has(request.call)) this.#held.set(request.call, request)
    this.#advanceSoon()
  }

  /** A new call of Work needs the request for a page again. The handlers repeat their own. */
  repeat(): void {
    const page = this.#sent.get(PAGE_CALL)
    if (page !== undefined) this.#ports.send(page)
  }

  /** @returns whether the answer is for a handler */
  hear(answer: { call: number; kind: string; more?: boolean; cells?: RecappedCell[] }): boolean {
    if (!answer.more) this.#sent.delete(answer.call)
    if (answer.kind !== 'recap') return true
    const { cells = [] } = answer
    if (this.#cells === null) {
      this.#cells = new Map(cells.map(cell => [cell.name, cell]))
      this.#newest = cells.at(-1)?.name ?? ''
      this.#isUnderWay = cells.length > 0
    } else
      for (const { name, answer } of cells) Object.assign(this.#cells.get(name) ?? {}, { answer })
    this.#advanceSoon()
    return false
  }

  #advanceSoon(): void {
    this.#ports.scheduler.after(TURN_US, 0, 'recap', () => this.#advance())
  }

  #advance(): void {
    const [held, cells] = [[...this.#held.values()], this.#cells]
    if (held.length === 0 || this.#sent.has(PAGE_CALL)) return
    const next = held.find(request => this.#isNext(request))
    if (this.#sent.size > 0 || held.some(({ caught }) => caught?.length)) this.#release()
    else if (cells === null) this.#askForPage('')
    else if (next !== undefined) this.#serve(next, cells)
    else if (this.#isUnderWay || held.some(({ name }) => cells.has(name))) {
      const progress = this.#progress
      const giveUp = (): unknown => progress === this.#progress && this.#release()
      this.#ports.scheduler.after(HOLD_US, 0, 'recap', giveUp)
    } else this.#release()
  }

  #isNext(request: CellRequest): boolean {
    const cell = this.#cells?.get(request.name)
    if (cell?.kind !== kindOf(request) || this.#cells?.has(cell.after)) return false
    return cell.answer !== null || !this.#wanted.has(cell.name)
  }

  #serve({ name, call }: CellRequest, cells: Map<string, RecappedCell>): void {
    const { answer } = cells.get(name) as RecappedCell
    this.#progress += 1
    if (answer === null) {
      this.#askForPage(name)
      return
    }
    cells.delete(name)
    this.used.push(name)
    this.#isUnderWay = name !== this.#newest
    this.#held.delete(call)
    for (const [other, request] of this.#held) this.#held.set(other, { ...request, previous: name })
    this.#ports.answer({ token: this.#token, call, ...answer })
    this.#advanceSoon()
  }

  #askForPage(name: string): void {
    this.#wanted.add(name)
    this.#send({ token: this.#token, call: PAGE_CALL, name, kind: 'recap' })
  }

  #release(): void {
    for (const request of this.#held.values()) {
      this.#cells?.delete(request.name)
      this.#send(request)
    }
    this.#held.clear()
    this.#isUnderWay = false
    this.#progress += 1
  }

  #send(request: { readonly call: number } & Record<string, unknown>): void {
    this.#sent.set(request.call, request)
    this.#ports.send({ ...request, recapped: this.used.splice(0) })
  }
}
