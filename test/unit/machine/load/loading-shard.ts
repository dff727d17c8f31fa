// A machine that takes the steps of a load.

import { REDIS_8_LEVEL } from '../../../../src/base/level.ts'
import type { KeyKind } from '../../../../src/machine/load/frames.ts'
import { type LoadStep, loadCommand } from '../../../../src/machine/load/steps.ts'
import { FrameWriter } from '../../../../src/migrate/load/frame-writer.ts'
import { plain, restored, snapshotBytes } from '../run.ts'
import { Shard } from '../shard.ts'

export type Fill = (frames: FrameWriter) => void

export function framesOf(fill: Fill): Buffer {
  const frames = new FrameWriter()
  fill(frames)
  return frames.take()
}

export function addKey(
  frames: FrameWriter,
  key: string,
  kind: KeyKind,
  words: readonly string[],
  expiry = 0,
): void {
  frames.key(0, Buffer.from(key), kind, expiry, 'fail')
  for (const word of words) frames.word(Buffer.from(word))
  frames.endKey()
}

export class LoadingShard extends Shard {
  constructor(level = REDIS_8_LEVEL) {
    super(level)
  }

  take(step: LoadStep): unknown {
    return this.apply([loadCommand(step).buffer]).map(plain)[0]
  }

  begin(more: Partial<Extract<LoadStep, { kind: 'begin' }>> = {}): unknown {
    return this.take({
      kind: 'begin',
      load: 1,
      attempt: 1,
      isExclusive: true,
      hasSlots: false,
      ...more,
    })
  }

  /** The next PUT of the present attempt, unless `more` says otherwise. */
  put(frames: Fill | Buffer, more: { number?: number; attempt?: number } = {}): unknown {
    const { id: load, attempt, puts } = this.machine.load.state
    const pieces = [typeof frames === 'function' ? framesOf(frames) : frames]
    return this.take({ kind: 'put', load, attempt, number: puts + 1, pieces, ...more })
  }

  /** Each line is a command whose words are separated by spaces. */
  write(...lines: readonly string[]): unknown {
    return this.put(frames => {
      for (const line of lines) frames.write(0, line.split(' '))
    })
  }

  restart(): void {
    this.machine = restored(snapshotBytes(this.machine), 1000)
  }
}
