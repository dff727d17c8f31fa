// What handlers asked for and were told, and what services did to their jobs. The rules judge only this record.

import type { ChildResult } from '../../../../src/broker/jobs/journal/cell-messages.ts'
import type { Call, QueueHistory, Span, Timeline } from '../history.ts'

/** One cell that a handler asks for. */
export type Item = {
  readonly kind: 'step' | 'sleep' | 'signal' | 'children'
  readonly name: string
  /** How long a step or a sleep takes, or the timeout of a wait. */
  readonly ms: number | undefined
  readonly queue: string
  readonly children: Flow[]
  /** The handler goes on although children have failed. */
  readonly catches: boolean
  asks: Ask[]
}

/** A job and its plan. A child is one flow, however often it is added. */
export type Flow = {
  /** The job's data, which no other job has. A child's begins with its parent's. */
  readonly name: string
  readonly queue: string
  readonly tenant: string
  readonly order: string
  readonly delayMs: number
  /** The handler asks for the items of one stage together. */
  readonly stages: Item[][]
  /** The handler gives up before this stage, or after the last one. -1: it never does. */
  readonly poisonStage: number
  /** How often it will still do that. */
  poisonLeft: number
  readonly parent: { readonly flow: Flow; readonly item: Item; readonly index: number } | null
  /** When each name of the job became known. A job without a parent has one: its `id`, or else its entry. */
  readonly ids: Map<string, number>
  runs: Run[]
  acts: Act[]
}

/** The span lasts from the job's delivery to the end of its handler. */
export type Run = Span & {
  readonly flow: Flow
  /** Empty unless the job is a child. */
  readonly id: string
  readonly entry: string
  readonly delivery: number
  /** Its result or its reason. No other run has the same. */
  readonly text: string
  outcome: 'done' | 'failed' | 'rejected' | 'released' | 'parked' | null
  readonly parkedFor: string[]
  confirmedAt: number
  /** It was cancelled, or its worker has stalled or opened a new call. So its outcome may not count. */
  isShaken: boolean
}

/** The span lasts from a request until its whole answer. */
export type Ask = Span & {
  readonly run: Run
  /** The result of a step's function. Undefined: the request sends none. */
  readonly sent: string | undefined
  readonly ms: number | undefined
  answer: 'value' | 'empty' | 'park' | 'children' | 'error' | 'refusal' | null
  /** The value, the summary of failed children, or the error. */
  text: string
  outcomes: ChildResult[]
}

/** A call on one job. */
export type Act = {
  readonly call: Call
  /** As in `Run`. */
  readonly id: string
  readonly signal?: { readonly name: string; readonly value: string } | undefined
}

export class FlowHistory {
  readonly timeline: Timeline
  readonly queues: ReadonlyMap<string, QueueHistory>
  /** The number of partitions of each queue. Undefined: it is plain. */
  readonly partitions: ReadonlyMap<string, number | undefined>
  /** 0: a job dies only if its handler gives up. */
  readonly maxDeliveries: number
  /** By their names, parents before their children. */
  readonly flows = new Map<string, Flow>()
  /** The calls that delete or redrive a whole queue. */
  sweeping: { readonly queue: string; readonly call: Call }[] = []
  /** A restore has put some queues back in time, and left others as they were. */
  isMixed = false
  #serial = 0

  constructor(
    queues: readonly QueueHistory[],
    partitions: ReadonlyMap<string, number | undefined>,
    maxDeliveries: number,
  ) {
    this.timeline = (queues[0] as QueueHistory).timeline
    this.queues = new Map(queues.map(queue => [queue.name, queue]))
    this.partitions = partitions
    this.maxDeliveries = maxDeliveries
  }

  get all(): Flow[] {
    return [...this.flows.values()]
  }

  nextSerial(): number {
    this.#serial += 1
    return this.#serial
  }

  learn(flow: Flow, id: string): void {
    if (!flow.ids.has(id)) flow.ids.set(id, this.timeline.now)
  }

  /** Forgets all that has happened since `at`, when no handler ran and no call was open. */
  rewind(at: number): void {
    this.sweeping = this.sweeping.filter(({ call }) => call.begin < at)
    for (const flow of this.all) {
      flow.runs = flow.runs.filter(({ begin }) => begin < at)
      flow.acts = flow.acts.filter(({ call }) => call.begin < at)
      for (const item of flow.stages.flat()) item.asks = item.asks.filter(({ begin }) => begin < at)
      for (const [id, knownAt] of flow.ids) if (knownAt >= at) flow.ids.delete(id)
    }
  }
}

export function actsOf({ acts }: Flow, ...methods: readonly string[]): Act[] {
  return acts.filter(({ call }) => methods.includes(call.method))
}

export function itemOf({ stages }: Flow, name: string): Item | undefined {
  return stages.flat().find(item => item.name === name)
}
