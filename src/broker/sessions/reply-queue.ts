// The replies that a session waits for: one position for each unanswered command.
//
// The replica gets the position as its tag. In an ordered session positions rise, and an early reply is kept until its
// turn. In an unordered session any free position is used, and is free again after the reply. All state is in arrays of
// numbers, so that a command allocates nothing.

import { assert } from '../../base/assert.ts'
import type { Slot } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { CommandTrace } from '../stats/command-trace.ts'

/** Low bits of a position's marks: the slot plus one; 0: no slot. */
const SLOT_BITS = 0x7fff
/** The command reads. A later write of the same session must wait for it. */
export const READS = 0x8000
/** The command may wait for data or for other clients. */
export const WAITS = 0x1_0000
/** The client wants no reply (CLIENT REPLY OFF). */
export const SILENT = 0x2_0000
/** The command is EXEC, so its reply may contain errors. */
export const EXECS = 0x4_0000
/** Its bytes count among those that clients sent and the node keeps (`Session.charge`). */
export const CHARGED = 0x8_0000
/** The audit log tells how the command ends. */
export const AUDITED = 0x10_0000
/** It has a trace. */
export const TRACED = 0x20_0000
/** The time until its reply is measured. */
export const TIMED = 0x100_0000

/** Is called when a timed command has its reply. */
export type Stopwatch = () => void

/** Positions of an ordered session wrap here, to stay small integers. Far fewer are in use at a time. */
const POSITION_MASK = 0x3fff_ffff
const CAPACITY_MIN = 16

export class ReplyQueue {
  readonly #ordered: boolean
  #tags = new Float64Array(CAPACITY_MIN)
  #marks = new Int32Array(CAPACITY_MIN)
  /** Ordered: replies that came before their turn. */
  #early: (Reply | null)[] = new Array<Reply | null>(CAPACITY_MIN).fill(null)
  /** Unordered: a stack of free positions. */
  #free = new Int32Array(CAPACITY_MIN)
  #freeCount = 0
  /** Ordered: the oldest position and the next new one. Unordered: `#tail` positions were used so far. */
  #head = 0
  #tail = 0
  /** Of the few positions that are timed. */
  #stopwatches: Map<number, Stopwatch> | null = null
  /** Of the positions that are traced. */
  #traces: Map<number, CommandTrace> | null = null
  /** Positions in use. Those with an early reply count too. */
  count = 0

  constructor(ordered: boolean) {
    this.#ordered = ordered
  }

  /** Takes a position for a command. */
  open(tag: number): number {
    if (this.count === this.#marks.length) this.#grow()
    this.count += 1
    let position: number
    if (this.#ordered) {
      position = this.#tail
      this.#tail = (position + 1) & POSITION_MASK
    } else if (this.#freeCount > 0) {
      this.#freeCount -= 1
      position = this.#free[this.#freeCount] as number
    } else {
      position = this.#tail
      this.#tail += 1
    }
    const at = position & (this.#marks.length - 1)
    this.#tags[at] = tag
    this.#marks[at] = 0
    return position
  }

  marks(position: number): number {
    return this.#marks[position & (this.#marks.length - 1)] as number
  }

  mark(position: number, bits: number): void {
    const at = position & (this.#marks.length - 1)
    this.#marks[at] = (this.#marks[at] as number) | bits
  }

  unmark(position: number, bits: number): void {
    const at = position & (this.#marks.length - 1)
    this.#marks[at] = (this.#marks[at] as number) & ~bits
  }

  time(position: number, stopwatch: Stopwatch): void {
    this.mark(position, TIMED)
    this.#stopwatches ??= new Map()
    this.#stopwatches.set(position, stopwatch)
  }

  /** A timed command has its reply. @param hasWaited it waited for data, so its time says nothing about the node */
  stopTiming(position: number, hasWaited: boolean): void {
    if (!hasWaited) this.#stopwatches?.get(position)?.()
    this.#stopwatches?.delete(position)
  }

  trace(position: number, trace: CommandTrace): void {
    this.mark(position, TRACED)
    this.#traces ??= new Map()
    this.#traces.set(position, trace)
  }

  traceOf(position: number): CommandTrace | undefined {
    return (this.marks(position) & TRACED) === 0 ? undefined : this.#traces?.get(position)
  }

  traceAnswer(position: number, reply: Reply): void {
    this.traceOf(position)?.answered(reply, this.slot(position))
  }

  /** The client has left: ends the traces of its open commands. */
  endTraces(): void {
    for (const trace of this.#traces?.values() ?? []) trace.end()
    this.#traces = null
  }

  markSlot(position: number, slot: Slot): void {
    this.mark(position, slot + 1)
  }

  /** The slot of the command, or -1. */
  slot(position: number): number {
    return (this.marks(position) & SLOT_BITS) - 1
  }

  tag(position: number): number {
    return this.#tags[position & (this.#marks.length - 1)] as number
  }

  /** Whether the reply at `position` may be sent now. */
  isNext(position: number): boolean {
    return !this.#ordered || position === this.#head
  }

  /** Keeps an early reply until its turn. */
  keep(position: number, reply: Reply): void {
    this.#early[position & (this.#marks.length - 1)] = reply
  }

  /** Frees `position` after its reply. */
  close(position: number): void {
    if (this.#traces !== null) {
      this.#traces.get(position)?.end()
      this.#traces.delete(position)
    }
    this.count -= 1
    if (this.#ordered) {
      assert(position === this.#head, 'a reply was sent before its turn')
      this.#head = (position + 1) & POSITION_MASK
      return
    }
    this.#free[this.#freeCount] = position
    this.#freeCount += 1
  }

  /** The next position if its reply is here already, or -1. */
  nextEarly(): number {
    if (!this.#ordered || this.count === 0) return -1
    return this.#early[this.#head & (this.#marks.length - 1)] === null ? -1 : this.#head
  }

  takeEarly(position: number): Reply {
    const at = position & (this.#marks.length - 1)
    const reply = this.#early[at] as Reply | null
    assert(reply !== null, 'an early reply is gone')
    this.#early[at] = null
    return reply
  }

  #grow(): void {
    const capacity = this.#marks.length
    const tags = new Float64Array(capacity * 2)
    const marks = new Int32Array(capacity * 2)
    const early = new Array<Reply | null>(capacity * 2).fill(null)
    const first = this.#ordered ? this.#head : 0
    for (let i = 0; i < capacity; i += 1) {
      const from = (first + i) & (capacity - 1)
      const to = (first + i) & (capacity * 2 - 1)
      tags[to] = this.#tags[from] as number
      marks[to] = this.#marks[from] as number
      early[to] = this.#early[from] ?? null
    }
    const free = new Int32Array(capacity * 2)
    free.set(this.#free)
    this.#tags = tags
    this.#marks = marks
    this.#early = early
    this.#free = free
  }
}
