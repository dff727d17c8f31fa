// A machine that takes the steps of a load.

import assert from 'node:assert/strict'
import { Writer } from '../../../../src/base/bytes.ts'
import { REDIS_8_LEVEL } from '../../../../src/base/level.ts'
import { FrameWriter } from '../../../../src/load/frame-writer.ts'
import type { Value, ValueType } from '../../../../src/machine/keys/value.ts'
import type { IfExists, KeyKind } from '../../../../src/machine/load/frames.ts'
import { type LoadStep, loadCommand } from '../../../../src/machine/load/steps.ts'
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

/** A value as a backup has it. */
export type Stored = { readonly type: ValueType; readonly parts: readonly Buffer[] }

export function storedOf(value: Value | null, partBytes = 256, isSent = false): Stored {
  assert.ok(value !== null)
  const cut = value.cut()
  if (isSent) cut.inline?.()
  const parts: Buffer[] = []
  for (let isLast = false; !isLast;) {
    const writer = new Writer()
    isLast = cut.write(writer, partBytes)
    parts.push(writer.take())
  }
  return { type: value.type, parts }
}

/** As a restore sends it: without the index of a table. */
export function sentOf(value: Value | null): Stored {
  return storedOf(value, 256, true)
}

export function storedKey(key: string, { type, parts }: Stored, ifExists: IfExists = 'fail'): Fill {
  return frames => {
    frames.key(0, Buffer.from(key), `stored ${type}`, 0, ifExists)
    for (const part of parts) frames.part(part)
    frames.endKey()
  }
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

  /** Runs lines as for `write`, but as a client. None may fail. @returns the last reply */
  lines(...lines: readonly string[]): unknown {
    const replies = lines.map(line => this.run(...line.split(' ')))
    assert.doesNotMatch(replies.filter(reply => typeof reply === 'string').join('\n'), /^!/m)
    return replies.at(-1)
  }

  stored(key: string): Stored {
    return storedOf(this.machine.keyspace.inspect(key))
  }

  restart(): void {
    this.machine = restored(snapshotBytes(this.machine), 1000)
  }
}
