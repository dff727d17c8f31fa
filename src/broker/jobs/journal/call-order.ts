// Ends the calls of one attempt in the same order in every run, so that a race keeps its winner.
//
// A call that was open when another one ended stores that one's name. When the handler runs again, its answer waits
// for the other's. A call that ends for the first time comes after all recorded ones. Sequential calls store `ALONE`.

import { getOrMake } from '../../../base/get-or-make.ts'
import type { Ms } from '../../../base/types.ts'
import { ALONE, type Order } from '../../../machine/stream/journal/cell.ts'
import type { Cancel } from '../../forwarding/port.ts'
import type { JobCommands } from '../commands.ts'

/** A changed handler may never make the call that an answer waits for. It pays this time once in each run. */
const PATIENCE_MS: Ms = 1_000
/** A branch gets this long to ask for its next recorded call. */
const NEXT_CALL_MS: Ms = 100
/**
 * The last part of each such time follows the answer to a ping, so that a worker's stall or distance does not count.
 */
const HEARD_MS: Ms = 50
/** The rank of a call that has ended at another node. It is above that of any call in one attempt. */
const UNKNOWN_RANK = 10_000
const RANK_MAX = 999_999_999

export const UNORDERED: Order = { rank: 0, after: '' }

export type OrderHost = {
  readonly commands: JobCommands
  /** Pings the worker, and calls `resume` once it has answered. */
  whenHeard(resume: () => void): Cancel
}

/** The calls that one step's function makes, or those outside of all steps. */
type Scope = { last: OrderedCall | null; openCount: number }

/**
 * `reading`: it may be recorded, or about to be complete. `opening`: its wait is being made. `running`: its step's
 * function runs. `waiting`: its wait is not over. `ready`: it waits for its turn. `due`: it has had its turn.
 */
type Phase = 'reading' | 'opening' | 'running' | 'waiting' | 'ready' | 'due' | 'ended'

/** A call that is complete. */
export type Completion = {
  /** Null: the handler learns of it for the first time. */
  readonly order: Order | null
  readonly at: Ms
  /** It is a wait, which may have been complete for a long time. */
  readonly isWait: boolean
  /** @param order null: it is stored already, or cannot be known */
  takeTurn(order: Order | null): void
}

export class OrderedCall {
  readonly name: string
  readonly scope: Scope
  /** How many calls had ended when it began. */
  began: number
  /** How many calls had ended once it had. */
  ended = Number.POSITIVE_INFINITY
  phase: Phase = 'ended'
  /** What the worker has last told as `previous`. */
  previous = ''
  rank = 0
  /** No other call was open when it had its turn. */
  wasAlone = false
  completion: Completion | null = null
  /** Sends its answer, once that is known. */
  send: (() => void) | null = null

  constructor(name: string, scope: Scope, began: number) {
    this.name = name
    this.scope = scope
    this.began = began
  }
}

/** The node does not know the scope of a call that a library has answered from its recap. */
const RECAPPED: Scope = { last: null, openCount: 0 }

function byRankAndTime(a: OrderedCall, b: OrderedCall): number {
  const [first, second] = [a.completion as Completion, b.completion as Completion]
  return a.rank - b.rank || first.at - second.at
}

export class CallOrder {
  readonly #host: OrderHost
  readonly #changed: () => void
  readonly #calls = new Map<string, OrderedCall>()
  readonly #scopes = new Map<number, Scope>()
  readonly #counts = { reading: 0, opening: 0, running: 0, waiting: 0, ready: 0, due: 0, ended: 0 }
  readonly #ready = new Set<OrderedCall>()
  /** The calls that have had their turns, in that order. */
  readonly #due: OrderedCall[] = []
  #endedCount = 0
  /** How many cells the journal had at the first read; -1: that is not known yet. */
  #storedCount = -1
  #foundCount = 0
  /** A recorded call has ended beside another one, and its branch has not had its time since. */
  #hasReplayed = false
  #patienceMs = PATIENCE_MS
  #stopTimer: Cancel | null = null

  /** @param changed is called after a timer has ended calls */
  constructor(host: OrderHost, changed: () => void) {
    this.#host = host
    this.#changed = changed
  }

  get endedCount(): number {
    return this.#endedCount
  }

  /** How many calls are under way in the node, and so need nothing from the handler to end. */
  get busyCount(): number {
    const { reading, opening, ready, due } = this.#counts
    return reading + opening + ready + due
  }

  get runningCount(): number {
    return this.#counts.running
  }

  find(name: string): OrderedCall | undefined {
    return this.#calls.get(name)
  }

  /** @param within the call of the innermost step around it; 0: none */
  callOf(name: string, within: number): OrderedCall {
    const scopeOf = (): Scope =>
      getOrMake(this.#scopes, within, () => ({ last: null, openCount: 0 }))
    return getOrMake(this.#calls, name, () => new OrderedCall(name, scopeOf(), this.#endedCount))
  }

  enter(call: OrderedCall, phase: Phase): void {
    call.scope.openCount += Number(call.phase === 'ended') - Number(phase === 'ended')
    this.#counts[call.phase] -= 1
    this.#counts[phase] += 1
    if (call.phase === 'ready') this.#ready.delete(call)
    call.phase = phase
  }

  /** Notes the first reply for a call. @param storedCount the cells of the journal, if the reply tells */
  noteRead(isFound: boolean, storedCount: number | null): void {
    if (isFound) this.#foundCount += 1
    if (this.#storedCount < 0) this.#storedCount = storedCount ?? -1
  }

  /** The library has ended a recorded call by itself (recap.ts). Open calls learn of it from their `previous`. */
  noteRecapped(name: string, rank: number, wasAlone: boolean): void {
    const call = new OrderedCall(name, RECAPPED, this.#endedCount)
    this.#calls.set(name, call)
    this.#foundCount += 1
    this.#endedCount += 1
    this.#hasReplayed ||= !wasAlone
    call.ended = this.#endedCount
    call.rank = rank
    for (const scope of this.#scopes.values()) scope.last = null
  }

  /** A library holds requests back during its recap, so `call` may have begun long before the node has heard of it. */
  notePrevious(call: OrderedCall, previous: string): void {
    const before = this.#calls.get(previous)
    call.previous = previous
    if (before?.scope === RECAPPED) call.began = Math.min(call.began, before.began)
  }

  /** Lets `call` wait for its turn. `advance` must follow. */
  complete(call: OrderedCall, completion: Completion): void {
    this.enter(call, 'ready')
    call.completion = completion
    call.rank = completion.order?.rank ?? 0
    this.#ready.add(call)
  }

  /** A call that has had its turn is answered after those before it, and any other at once. */
  end(call: OrderedCall, send: () => void): void {
    if (call.phase !== 'due') this.#finish(call, send)
    else call.send = send
    for (let first = this.#due[0]; first?.send; first = this.#due[0]) {
      this.#due.shift()
      this.#finish(first, first.send)
    }
  }

  #finish(call: OrderedCall, send: () => void): void {
    this.enter(call, 'ended')
    call.send = null
    this.#endedCount += 1
    call.ended = this.#endedCount
    send()
  }

  /** Gives their turns to all calls that can have them. */
  advance(): void {
    // Calls that were asked for together are read together, and their times then decide.
    if (this.#counts.reading > 0 && this.#mayBeRecorded) return
    for (let isMoving = true; isMoving && this.#ready.size > 0;) {
      isMoving = false
      const all = [...this.#ready].sort(byRankAndTime)
      const recorded = all.filter(call => call.completion?.order)
      const awaited = new Set(recorded.map(call => call.completion?.order?.after))
      const isQuiet = recorded.length === 0 && !this.#isReplaying
      for (const call of all) {
        const order = call.completion?.order
        const mayEnd = order ? this.#isNext(call, order) : isQuiet || awaited.has(call.name)
        if (call.phase !== 'ready' || !mayEnd) continue
        this.#giveTurn(call, order ?? (isQuiet ? null : UNORDERED))
        isMoving = true
      }
    }
    this.#watch()
  }

  get #mayBeRecorded(): boolean {
    if (this.#storedCount < 0 || this.#foundCount < this.#storedCount) return true
    return this.#ready.values().some(({ completion }) => completion?.order || completion?.isWait)
  }

  /** Whether a branch may be about to ask for further recorded calls. */
  get #isReplaying(): boolean {
    return this.#hasReplayed && this.#foundCount < this.#storedCount
  }

  #isNext(call: OrderedCall, { after, rank }: Order): boolean {
    if (after === '' || after === call.previous) return true
    const before = this.#calls.get(after)
    if (before === undefined || before.phase === 'reading') return false
    // A step whose error was rethrown has run again since, and has then got a higher rank.
    return before.phase !== 'ready' || before.rank >= rank
  }

  /** @param known null: the call follows whichever has ended while it was open */
  #giveTurn(call: OrderedCall, known: Order | null): void {
    const { scope } = call
    const completion = call.completion as Completion
    const order = known ?? this.#orderOf(call)
    const isAlone = scope.openCount === 1 && order.after === ''
    this.#hasReplayed ||= known !== null && !isAlone
    this.enter(call, 'due')
    this.#due.push(call)
    call.completion = null
    call.rank = order.rank
    call.wasAlone = isAlone
    scope.last = call
    this.#stopTimer?.()
    this.#stopTimer = null
    completion.takeTurn(known !== null ? null : isAlone ? ALONE : order)
  }

  #orderOf(call: OrderedCall): Order {
    const { last } = call.scope
    const isBeside = last !== null && last !== call && last.ended > call.began
    return this.#orderAfter(isBeside ? last.name : call.previous)
  }

  /** The order to store with the error of the call `name`, which has ended. */
  orderOfCaught(name: string, previous: string): Order {
    return previous === '' && this.#calls.get(name)?.wasAlone ? ALONE : this.#orderAfter(previous)
  }

  #orderAfter(after: string): Order {
    if (after === '') return UNORDERED
    return { after, rank: Math.min(RANK_MAX, (this.#calls.get(after)?.rank ?? UNKNOWN_RANK) + 1) }
  }

  #giveWorker(ms: Ms, next: () => void): void {
    const { commands } = this.#host
    this.#stopTimer = commands.after(ms - HEARD_MS, () => {
      this.#stopTimer = this.#host.whenHeard(() => {
        this.#stopTimer = commands.after(HEARD_MS, next)
      })
    })
  }

  /** Whatever a ready call waits for may never come. */
  #watch(): void {
    if (this.#ready.size === 0 || this.#stopTimer !== null) return
    const hasRecorded = this.#ready.values().some(({ completion }) => completion?.order)
    this.#giveWorker(hasRecorded ? this.#patienceMs : NEXT_CALL_MS, () => {
      this.#stopTimer = null
      if (!hasRecorded) this.#hasReplayed = false
      const [first] = [...this.#ready].filter(call => call.completion?.order).sort(byRankAndTime)
      if (hasRecorded && first !== undefined && this.#counts.reading === 0) {
        this.#patienceMs = NEXT_CALL_MS
        this.#giveTurn(first, first.completion?.order ?? null)
      }
      this.#changed()
    })
  }
}
