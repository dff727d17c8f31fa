// Readers that wait at the same ID share one reply, and nobody else gets it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { Wait } from '../../../../src/base/wait.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { xread } from '../../../../src/machine/stream/commands/xread.ts'
import { ProposalBatch } from '../../../../src/replica/batch.ts'
import { Encoder } from '../../../../src/server/resp/encoder.ts'

const NOW = 1_700_000_000_000
const argvOf = (words: string): Argv => Argv.from(words.split(' '))

function begin() {
  const machine = new Machine()
  let index = 0
  const write = (words: string): void => {
    const batch = new ProposalBatch()
    batch.add({ closed: false, answer: () => {}, fail: () => {} }, 0, argvOf(words), null)
    index += 1
    machine.apply(batch.seal(NOW).payload, index, null)
  }
  const reader = (words: string) => {
    const args = xread.parse(argvOf(`XREAD BLOCK 0 ${words}`))
    return () => machine.query(xread, args, NOW) as Reply
  }
  const waiter = (words: string) => {
    const run = reader(words)
    assert.ok(run() instanceof Wait)
    return run
  }
  return { write, reader, waiter }
}

function encoded(reply: Reply): string {
  const encoder = new Encoder()
  for (const protocol of [2, 3] as const) encoder.encode(reply, protocol)
  return encoder.last().latin1Slice()
}

test('a thousand readers get two replies between them', () => {
  const { write, waiter } = begin()
  const waiters = Array.from({ length: 1000 }, () => waiter('STREAMS s $'))
  write('XADD s 1-1 f v')
  assert.equal(new Set(waiters.map(run => run())).size, 2)
})

test('each gets the bytes that it would get alone, also after a further write', () => {
  const limited = ['COUNT 1', 'MAXCOUNT 1', 'MAXSIZE 1'].map(limit => `${limit} STREAMS s 0`)
  const reads = [...limited, 'STREAMS s 0', 'STREAMS s 1-1', 'STREAMS t 0', 'STREAMS s t 0 0']
  for (const first of reads)
    for (const second of reads) {
      const { write, reader, waiter } = begin()
      const all = [first, first, first, second, second]
      const waiters = all.map(waiter)
      for (const each of ['s 1-1', 's 1-2', 't 1-3']) write(`XADD ${each} f v`)
      for (const [i, words] of all.entries()) {
        if (i === 4) write('XADD s 1-4 f v')
        assert.equal(encoded(waiters[i]()), encoded(reader(words)()), `${first}, then ${second}`)
      }
    }
})
