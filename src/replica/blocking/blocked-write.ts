// A write that has to wait: the command and its producer's mark, copied out of the batch in which it was proposed.

import { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { parseMarked } from '../../base/database.ts'
import { INCOMPLETE } from '../../base/multibulk.ts'
import { PRODUCER_MARK, readProducerMark } from '../../base/payload.ts'
import type { ProducerMark } from '../../base/producer-mark.ts'
import type { SealedBatch } from '../batch.ts'

/** A command to be proposed again, in memory of its own. */
export type BlockedWrite = { readonly argv: Argv; readonly producer: ProducerMark | null }

/** Command `i` of `batch`. */
export function blockedWrite(batch: SealedBatch<unknown>, i: number): BlockedWrite {
  const argv = new Argv()
  const end = parseMarked(argv, batch.payload, batch.starts[i] as number, batch.payload.length)
  assert(end > INCOMPLETE, 'a command of an entry parses')
  const mark = batch.marks[i] as number
  if (batch.payload[mark] !== PRODUCER_MARK) return { argv: argv.copy(), producer: null }
  // It keeps its sequence, so that a client that lost the answer can send the command again.
  const { id, epoch, sequence } = readProducerMark(batch.payload, mark)
  return {
    argv: argv.copy(),
    producer: { id: Buffer.from(id, 'latin1').toString('utf8'), epoch, sequence },
  }
}
