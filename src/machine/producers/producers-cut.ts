// Producer sessions as of one entry, a frame for each. A session that is about to change is written early.

import { Writer } from '../../base/bytes.ts'
import { beginFrame, endFrame, type Frames, framesOf } from '../encoding/frames.ts'
import type { SlotFilter } from './kept-replies.ts'
import {
  type ProducerGuard,
  type ProducerSessions,
  type ProducerState,
  writeProducer,
} from './sessions.ts'

/** The frame with the budget of `sessions`, if they have one. */
export function cutBudget(type: number, { budget }: ProducerSessions): Frames {
  const writer = new Writer()
  writer.varint(budget)
  return framesOf(type, budget === 0 ? [] : [writer.take()])
}

export class ProducersCut implements Frames, ProducerGuard {
  readonly #type: number
  readonly #sessions: ProducerSessions
  readonly #slots: SlotFilter | null
  readonly #producers: readonly ProducerState[]
  readonly #pending: Set<ProducerState>
  readonly #early = new Map<ProducerState, Buffer>()
  #next = 0

  /**
   * @param type      of the frames
   * @param slots     as for `writeProducer`
   * @param producers those of `sessions` that are written
   */
  constructor(
    type: number,
    sessions: ProducerSessions,
    slots: SlotFilter | null,
    producers = sessions.producers(),
  ) {
    this.#type = type
    this.#sessions = sessions
    this.#slots = slots
    this.#producers = producers
    this.#pending = new Set(producers)
    sessions.guard(this)
  }

  beforeProducer(producer: ProducerState): void {
    if (!this.#pending.delete(producer)) return
    const writer = new Writer()
    writeProducer(writer, producer, this.#slots)
    this.#early.set(producer, writer.take())
  }

  write(writer: Writer): boolean {
    const producer = this.#producers[this.#next]
    if (producer === undefined) return false
    const from = beginFrame(writer, this.#type)
    const early = this.#early.get(producer)
    if (early === undefined) writeProducer(writer, producer, this.#slots)
    else writer.raw(early)
    endFrame(writer, from)
    this.#pending.delete(producer)
    this.#early.delete(producer)
    this.#next += 1
    return true
  }

  close(): void {
    this.#early.clear()
    this.#sessions.unguard(this)
  }
}
