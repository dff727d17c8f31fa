// The ways that only a shard with many small streams takes: they change no reply and no byte of a snapshot.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { Writer } from '../../../../src/base/bytes.ts'
import { JOIN_LEVEL } from '../../../../src/base/level.ts'
import type { Cut } from '../../../../src/machine/encoding/part.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import { noteOrigin } from '../../../../src/machine/stream/lineage.ts'
import { Stream } from '../../../../src/machine/stream/stream.ts'
import { BlocksCut, StreamCut } from '../../../../src/machine/stream/stream-cut.ts'
import { ProposalBatch } from '../../../../src/replica/batch.ts'

const NOW = 1_700_000_000_000
const STREAMS = 2_500
const nobody = { closed: false, answer: () => {}, fail: () => {} }

function partsOf(cut: Cut, bytesMax: number): string[] {
  const parts: string[] = []
  for (let isLast = false; !isLast;) {
    const writer = new Writer()
    isLast = cut.write(writer, bytesMax)
    parts.push(Buffer.from(writer.take()).toString('hex'))
  }
  return parts
}

test('the cut of a stream without groups has the parts of the general one, while the stream grows', () => {
  for (const level of [JOIN_LEVEL - 1, JOIN_LEVEL])
    for (const bytesMax of [1, 50, 1000]) {
      const stream = new Stream()
      for (let seq = 0; seq < 20; seq += 1) {
        if (seq === 15) stream.trim(0, null, false, Number.POSITIVE_INFINITY)
        const expected = partsOf(new StreamCut(stream, stream.runs.frozen(), level), bytesMax)
        const cut = stream.cut(level)
        assert.ok(cut instanceof BlocksCut)
        noteOrigin(stream, { ms: NOW, seq }, { level: JOIN_LEVEL, now: NOW })
        stream.append({ ms: NOW, seq }, Argv.of('f', 'v'), 0, 3)
        assert.deepEqual(partsOf(cut, bytesMax), expected)
      }
    }
})

/** Every seventh command comes from a producer. */
function outcomesOf(machine: Machine, commands: readonly string[], perEntry: number): unknown[] {
  const outcomes = []
  const batch = new ProposalBatch()
  for (const [i, words] of commands.entries()) {
    const producer = i % 7 === 0 ? { id: 'p', epoch: 1, sequence: i / 7 } : null
    batch.add(nobody, 0, Argv.from(words.split(' ')), producer)
    if ((i + 1) % perEntry !== 0) continue
    machine.begin(batch.seal(NOW).payload, i + 1, outcomes)
    while (!machine.resume(10));
  }
  return outcomes
}

test('long entries are prefetched, and answered as their commands are one by one', t => {
  const others = [
    'SET # v',
    'DEL #',
    'XTRIM # MAXLEN 0',
    'XGROUP CREATE # g $',
    'XADD # 18446744073709551615-1 f v',
  ]
  const commands = Array.from({ length: 4 * STREAMS }, (_, i) => {
    const words = others[i % 43] ?? `XADD # * f ${'v'.repeat(i % 997 === 0 ? 5000 : 1)}`
    return words.replace('#', String(i % STREAMS).padStart((i % STREAMS) % 80, 'k'))
  })
  const machine = new Machine()
  const { mock } = t.mock.method(machine.keyspace.store, 'likelyRecords')
  assert.deepEqual(outcomesOf(machine, commands, 250), outcomesOf(new Machine(), commands, 1))
  const found = mock.calls.flatMap(({ result }) => result).length
  assert.ok(found > 2 * STREAMS, `${found} keys`)
})
