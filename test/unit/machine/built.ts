// Restores a value from its parts as a snapshot does: each part complete, in a buffer that is reused.

import assert from 'node:assert/strict'
import { Reader, Writer } from '../../../src/base/bytes.ts'
import type { Builder, Cut } from '../../../src/machine/encoding/part.ts'

/** The parts that a cut writes, each of about `bytesMax`. */
export function* partsOf(cut: Cut, bytesMax: number): Generator<Buffer> {
  for (let last = false; !last;) {
    const writer = new Writer()
    last = cut.write(writer, bytesMax)
    yield writer.take()
  }
}

export function built<T extends object>(builder: Builder<T>, parts: Iterable<Buffer>): T {
  for (const part of parts) {
    const bytes = Buffer.from(part)
    assert.equal(builder.read(new Reader(bytes)), null)
    bytes.fill(0xee)
  }
  const value = builder.finish()
  assert.ok(typeof value !== 'string', String(value))
  return value
}
