// A machine that knows its slots, for tests of slot moves.

import assert from 'node:assert/strict'
import { Argv } from '../../../src/base/argv.ts'
import { ELASTIC_LEVEL } from '../../../src/base/level.ts'
import { type MoveStep, moveCommand } from '../../../src/base/move-steps.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../src/base/payload.ts'
import { slotOfKey } from '../../../src/base/slot.ts'
import { type Ranges, rangesOfSlots, type SlotExport } from '../../../src/base/slot-ownership.ts'
import type { Wait } from '../../../src/base/wait.ts'
import { OK, type Reply } from '../../../src/machine/replies/reply.ts'
import { Runner, type Word } from './run.ts'

export function wire(words: readonly Word[]): Buffer {
  return Argv.from(words.map(word => (typeof word === 'number' ? String(word) : word))).buffer
}

export function rangesOfTags(tags: Iterable<string>): Ranges {
  return rangesOfSlots(Array.from(tags, slotOfKey).sort((a, b) => a - b))
}

export class Shard extends Runner {
  /** For the headers of its entries. */
  replyBytes = 0

  constructor(level = ELASTIC_LEVEL) {
    super(level)
  }

  /** @param ranges its slots; null: it does not know them */
  static owning(ranges: Ranges | null): Shard {
    const shard = new Shard()
    if (ranges !== null) shard.must({ kind: 'own', ranges })
    return shard
  }

  /** Applies one entry. */
  apply(commands: readonly Buffer[], stamp = 0): (Reply | Wait)[] {
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), ...commands])
    writePayloadHeader(payload, this.now, commands.length, this.replyBytes, this.level, stamp)
    this.index += 1
    return this.applyPayload(payload)
  }

  protected applyPayload(payload: Buffer): (Reply | Wait)[] {
    const outcomes: (Reply | Wait)[] = []
    this.machine.apply(payload, this.index, outcomes)
    return outcomes
  }

  /** @returns whether the step was in turn */
  step(step: MoveStep): boolean {
    return this.apply([moveCommand(step).buffer])[0] === OK
  }

  must(step: MoveStep): void {
    assert.ok(this.step(step), `${step.kind} is in turn`)
  }

  /** Applies leader tasks until none is due. @returns their number */
  tidy(): number {
    for (let count = 0; ; count += 1) {
      const task = this.machine.leaderTask(this.now)
      if (task === null) return count
      assert.ok(count < 1000, 'leader tasks end')
      this.apply([task.buffer])
    }
  }

  /** The step that would give it `bytes` as its next fill. */
  fillOf(bytes: Buffer): MoveStep {
    const { move, attempt, fills } = this.machine.ownership.importing ?? assert.fail('no import')
    return { kind: 'fill', move, attempt, number: fills + 1, bytes }
  }
}

/** One attempt of a move. It begins with `arrive` and the cut. */
export class Move {
  readonly source: Shard
  readonly target: Shard
  readonly move: number
  readonly ranges: Ranges
  readonly export: SlotExport

  constructor(source: Shard, target: Shard, ranges: Ranges) {
    const { importing, lastMove } = target.machine.ownership
    this.source = source
    this.target = target
    this.ranges = ranges
    this.move = importing?.move ?? Math.max(source.machine.ownership.lastMove, lastMove) + 1
    target.must({ kind: 'arrive', move: this.move, attempt: (importing?.attempt ?? 0) + 1, ranges })
    this.export = source.machine.exportSlots(this.move, ranges) ?? assert.fail('no export')
  }

  /** Applies at most `most` fills. @returns their number */
  copy(most = Number.POSITIVE_INFINITY, bytesMax?: number): number {
    for (let count = 0; ; count += 1) {
      const bytes = count < most ? this.export.next(bytesMax) : null
      if (bytes === null) return count
      this.target.must(this.target.fillOf(bytes))
    }
  }

  fence(): void {
    this.source.must({ kind: 'fence', move: this.move, ranges: this.ranges })
  }

  /** All steps that are left, but for sweeping. */
  finish(): void {
    const { source, target, move, ranges } = this
    if (source.machine.ownership.fence === null) this.fence()
    this.copy()
    assert.equal(target.machine.slotChecksum(ranges), source.machine.slotChecksum(ranges))
    target.must({ kind: 'take', move })
    source.must({ kind: 'drop', move })
  }
}
