// Makes the calls of services at random nodes, and writes them into the history.

import { clientErrorOf } from '../../../src/base/errors.ts'
import { isError } from '../../../src/machine/command.ts'
import { CLIENTS_FROM, Client } from '../client.ts'
import type { Cluster } from '../cluster.ts'
import { callJobs } from '../job-callers.ts'
import { formatPlain, type Plain, Refused } from '../plain.ts'
import type { Prng } from '../prng.ts'
import type { Call, QueueHistory, Request, Span, Timeline } from './history.ts'

const REPEAT_AFTER_US = 150_000
/** The manual asks to repeat these after an error. */
const REPEATED = new Set([
  'configure',
  'configureTenant',
  'seek',
  'delete',
  'deleteGroup',
  'removeSchedule',
])

/** The calls that another method of JobService serves. */
const SERVED_BY: Readonly<Record<string, string>> = {
  deleteGroup: 'delete',
  addBatch: 'add',
  addSchedule: 'add',
  removeSchedule: 'remove',
  listSchedules: 'list',
}

export type Sending = {
  /** The request as JobService takes it. */
  readonly wire?: object
  /** Whether an outcome that is no error still asks for another try. Such a call is also repeated after errors. */
  readonly isIncomplete?: (outcome: never) => boolean
  /** Gets the call when it has ended, with or without an answer. */
  readonly done?: (call: Call) => void
}

export class Caller {
  readonly #cluster: Cluster
  readonly #timeline: Timeline
  readonly #prng: Prng
  readonly #client: Client
  /** The calls without an answer, each with the node of its try and what happens if that node dies. */
  readonly #open = new Map<Call, { node: number; lost: () => void }>()
  /** These spans end when the cluster is calm again. */
  readonly #inDoubt: Span[] = []

  constructor(cluster: Cluster, timeline: Timeline, prng: Prng) {
    this.#cluster = cluster
    this.#timeline = timeline
    this.#prng = prng
    this.#client = new Client(cluster, prng.fork('client'), CLIENTS_FROM)
    cluster.onDeath.push(dead => {
      this.#client.lost(dead)
      for (const { node, lost } of [...this.#open.values()]) if (node === dead) lost()
    })
  }

  /** The calls that must end by themselves. A wait may last. */
  get open(): Call[] {
    return [...this.#open.keys()].filter(call => call.method !== 'wait')
  }

  anyNode(): number {
    return this.#prng.pick(this.#cluster.nodes.filter(node => this.#cluster.front(node) !== null))
  }

  /** Ends the span now or, during a fault, when the cluster is calm again. */
  endInDoubt(span: Span): void {
    if (this.#timeline.isCalm) span.end = this.#timeline.now
    else this.#inDoubt.push(span)
  }

  endDoubts(): void {
    for (const span of this.#inDoubt.splice(0)) span.end = this.#timeline.now
  }

  begin(queue: QueueHistory, method: string, request: Request): Call {
    const span = { begin: this.#timeline.now, end: Infinity }
    const call = {
      ...request,
      ...span,
      method,
      tries: 0,
      isAcked: false,
      result: undefined,
      error: null,
    }
    queue.record(call)
    return call
  }

  /** @param label the call, for people */
  send(queue: QueueHistory, call: Call, label: string, sending: Sending = {}): void {
    const { wire, isIncomplete, done } = sending
    const { method, group, time, partitions, settings } = call
    const request = { queue: queue.name, group, time, partitions, settings, ...wire }
    const repeats = REPEATED.has(method) || isIncomplete !== undefined
    const node = this.anyNode()
    const tries = ++call.tries
    const take = (outcome: unknown): void => {
      if (call.tries !== tries || this.#open.get(call)?.node !== node) return
      const hasFailed = outcome === undefined || isError(outcome)
      queue.tell(`  ${label} -> ${show(outcome)}`)
      const isOpen = hasFailed
        ? outcome === undefined || mayPassLater(outcome)
        : isIncomplete?.(outcome as never)
      if (isOpen && repeats && this.#timeline.hasFault(call) && tries < 20) {
        this.#open.set(call, { node: 0, lost() {} })
        const again = (): void => this.send(queue, call, label, sending)
        this.#cluster.scheduler.after(REPEAT_AFTER_US, 0, 'repeat', again)
        return
      }
      if (isError(outcome)) call.error = errorOf(outcome.text)
      const isPartial = Array.isArray(outcome) && outcome.some(isError)
      this.#end(call, hasFailed ? undefined : outcome, !hasFailed && !isPartial)
      done?.(call)
    }
    queue.tell(`${label} at n${node}`)
    this.#open.set(call, { node, lost: () => take(undefined) })
    callJobs(this.#cluster, node, SERVED_BY[method] ?? method, request, take)
  }

  /** Sends a command as a library does, which repeats it under its producer mark. */
  command(queue: QueueHistory, call: Call, args: string[], done: (reply?: Plain) => void): void {
    const key = args[args[0] === 'XINFO' ? 2 : 1] ?? ''
    const isRead = args[0] === 'XINFO'
    const producer = isRead
      ? null
      : { id: `${queue.name}${queue.calls.length}`, epoch: 1, sequence: 1 }
    const task = { args, key, producer, repeatable: isRead, block: 0, expects: 'any' } as const
    queue.tell(args.join(' '))
    this.#open.set(call, { node: 0, lost() {} })
    this.#client.begin(task, ({ outcome, reply }) => {
      queue.tell(`  ${args.join(' ')} -> ${outcome === 'ok' ? formatPlain(reply) : outcome}`)
      call.tries = this.#timeline.hasFault(call) ? 2 : 1
      if (reply instanceof Refused) call.error = errorOf(reply.text)
      const isAcked = outcome === 'ok' && call.error === null
      this.#end(call, isAcked ? reply : undefined, isAcked)
      done(outcome === 'ok' ? reply : undefined)
    })
  }

  /** Notes that the one item in the answer to a call is an error. */
  refuse(call: Call, text: string): void {
    call.isAcked = false
    call.error = errorOf(text)
  }

  #end(call: Call, result: unknown, isCertain: boolean): void {
    this.#open.delete(call)
    call.result = result
    call.isAcked = result !== undefined
    if (isCertain && call.tries === 1) call.end = this.#timeline.now
    else this.endInDoubt(call)
  }
}

/** Whether the outcome is an error that another try may not meet. */
export function mayPassLater(outcome: unknown): boolean {
  return isError(outcome) && clientErrorOf(outcome.text).retry !== 'useless'
}

function errorOf(text: string): Call['error'] {
  return { text, reason: clientErrorOf(text).reason }
}

function show(outcome: unknown): string {
  if (outcome === undefined) return 'the node has died'
  if (isError(outcome)) return `-${outcome.text}`
  if (Array.isArray(outcome)) return `[${outcome.map(show).join(', ')}]`
  const { entry, duplicate, replaced, state, data, result, jobs, settings } = (outcome ??
    {}) as Record<string, unknown>
  if (state !== undefined)
    return `${state} ${entry}${data ? `, job ${data}` : ''}${`${result}` && `, result ${result}`}`
  if (jobs !== undefined) return show(jobs)
  if (entry !== undefined)
    return `${entry}${duplicate ? ' (duplicate)' : ''}${replaced ? ' (replaced)' : ''}`
  return JSON.stringify(settings === undefined ? outcome : settings)
}
