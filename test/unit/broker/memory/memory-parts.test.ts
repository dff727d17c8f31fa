// What holds the memory, as INFO tells it.

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { DataCensus } from '../../../../src/broker/memory/data-census.ts'
import { Keyspace } from '../../../../src/machine/keys/keyspace.ts'
import { Stream } from '../../../../src/machine/stream/stream.ts'
import { Text } from '../../../../src/machine/string/text.ts'
import { FakeClock } from '../../../support/clock.ts'
import { QueueRig } from '../queue-monitor/rig.ts'

const KINDS = ['entries', 'pending', 'delayed', 'keys']
const VALUE = 'x'.repeat(200)

function rigWithGarbage(t: TestContext) {
  const rig = new QueueRig()
  const memory = { resident: 9e7, heap: 1e7, heapReserved: 1e7, buffers: 5e7 }
  t.mock.method(rig.ports.process, 'memory', () => memory)
  const read = (...parts: string[]): number[] => {
    rig.pass(1)
    const text = String(rig.ask('INFO memory'))
    return parts.map(part => Number(new RegExp(`^used_memory_${part}:(\\d+)`, 'm').exec(text)?.[1]))
  }
  return { rig, read }
}

test('each kind of data grows its own part, and garbage is no data', t => {
  const { rig, read } = rigWithGarbage(t)
  rig.run('XGROUP CREATE {b}s g 0 MKSTREAM')
  for (const [kind, line, least] of [
    ['entries', `XADD {b}s * f ${VALUE}`, 200],
    ['pending', 'XREADGROUP GROUP g c COUNT 1 STREAMS {b}s >', 50],
    ['delayed', `XADD {b}s DELAY 900000 * f ${VALUE}`, 200],
    ['keys', `RPUSH {b}l ${VALUE}`, 200],
    ['keys', `SET {b}# ${VALUE}`, 200],
  ] as const) {
    const before = read(...KINDS)
    for (let i = 0; i < 1000; i += 1) rig.run(line.replace('#', `${i}`))
    for (const [i, bytes] of read(...KINDS).entries()) {
      const each = (bytes - (before[i] as number)) / 1000
      const fits = KINDS[i] === kind ? each >= least && each < 3 * least : each < 5
      assert.ok(fits, `${line.slice(0, 20)} adds ${each} bytes to ${KINDS[i]}`)
    }
  }
  const sum = (...parts: string[]): number => read(...parts).reduce((a, b) => a + b)
  assert.equal(sum('dataset'), sum(...KINDS))
  assert.equal(sum('dataset', 'clients', 'cache', 'rest'), 6e7)
})

test('many keys are counted in slices, and not again until they change', t => {
  const clock = new FakeClock()
  const keyspace = new Keyspace()
  for (let i = 0; i < 10_000; i += 1) keyspace.put(`s${10_000 + i}`, new Stream())
  keyspace.database(3).put('large', new Text(Buffer.alloc(5e6)))
  const { mock } = t.mock.method(keyspace.store.order, 'from')
  const census = new DataCensus(clock, keyspace)
  const first = census.read(1, 1000)
  assert.equal(mock.callCount(), 1, 'one page is counted at once')
  for (let i = 0; i < 20; i += 1) clock.advance(1_000)
  const whole = census.read(1, 1000)
  assert.ok(Math.abs(first.entries / whole.entries - 1) < 0.01, 'the rest was extrapolated')
  assert.ok(whole.keys > 5e6)
  assert.equal(mock.callCount(), 10)
  assert.equal(census.read(2, 1000), whole, 'the last count stands in')
  keyspace.clear()
  clock.advance(1_000)
  assert.equal(census.read(3, 1000).entries, 0)
})
