// Planted bugs: some cost one command, others end the process.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FatalError, Faults } from '../../../src/base/faults.ts'
import type { LogFields } from '../../../src/base/log.ts'
import { Metrics } from '../../../src/base/metrics.ts'
import { COMMANDS } from '../../../src/machine/commands/table.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { FakeClock } from '../../support/clock.ts'
import { quiet } from '../../support/logger.ts'
import { Rig } from './rig.ts'

const SECRET = 'hunter2'

type Stage = 'parse' | 'query' | 'apply'

/** Makes a stage of a command throw while `work` runs. */
function planted(name: string, stage: Stage, work: () => void): void {
  const spec = [...COMMANDS].find(one => one.name === name) as unknown as Record<Stage, unknown>
  const sound = spec[stage]
  spec[stage] = () => {
    throw new SyntaxError(`a bug that quotes ${SECRET}`)
  }
  try {
    work()
  } finally {
    spec[stage] = sound
  }
}

function rigged() {
  const lines: LogFields[] = []
  const logger = { ...quiet, error: (fields: LogFields) => void lines.push(fields) }
  const faults = new Faults({ clock: new FakeClock(), logger, metrics: new Metrics() })
  return { rig: new Rig({ clusterEnabled: false, faults }), faults, lines }
}

const texts = (reply: Reply): unknown =>
  reply.kind === 'array' ? reply.items.map(texts) : 'text' in reply ? reply.text : reply.kind

test('a bug in a read is an error reply, and the session continues', () => {
  const { rig, faults, lines } = rigged()
  const client = rig.client()
  planted('get', 'query', () => {
    assert.equal(texts(client.ask('GET', 'k')), 'ERR internal error')
  })
  assert.equal(texts(client.ask('GET', 'k')), 'null')
  assert.equal(client.closed, null)
  assert.equal(client.session.unanswered, 0)
  assert.equal(faults.count, 1)
  assert.equal(lines.length, 1)
  assert.equal(lines[0]?.['where'], 'get')
  assert.match(String(lines[0]?.['stack']), /faults\.test/)
  assert.doesNotMatch(JSON.stringify(lines), new RegExp(SECRET))
})

test('a bug in a parser is an error at the broker, also between MULTI and EXEC, and reaches no replica', () => {
  const { rig, faults } = rigged()
  const client = rig.client()
  planted('set', 'parse', () => {
    assert.equal(texts(client.ask('SET', 'k', 'v')), 'ERR internal error')
    client.ask('MULTI')
    assert.equal(texts(client.ask('SET', 'k', 'v')), 'ERR internal error')
    assert.match(String(texts(client.ask('EXEC'))), /^EXECABORT/)
  })
  assert.equal(rig.shard().applied, 0)
  assert.equal(faults.count, 2)
  assert.equal(client.session.unanswered, 0)
})

test('a bug in one read of a transaction is the reply to that read', () => {
  const { rig, faults } = rigged()
  rig.shard().machine.faults = faults
  const client = rig.client()
  planted('get', 'query', () => {
    client.ask('MULTI')
    client.ask('SET', 'k', 'v')
    client.ask('GET', 'k')
    client.ask('INCR', 'n')
    assert.deepEqual(texts(client.ask('EXEC')), ['OK', 'ERR internal error', 'integer'])
    client.ask('MULTI')
    client.ask('GET', 'k')
    assert.equal(texts(client.ask('EXEC')), 'ERR internal error')
  })
  assert.equal(faults.count, 2)
})

test('a bug in work on replicated state ends the process, wherever it is caught', () => {
  const { faults } = rigged()
  assert.throws(() => faults.survive(new FatalError(new Error('half')), 'x'), FatalError)
  assert.equal(faults.count, 0)
})

test('a reply that cannot be sent ends the connection of this client only', () => {
  const { rig, faults } = rigged()
  const broken = rig.client()
  const other = rig.client()
  let ended = 0
  Object.assign(broken, {
    answer: () => {
      throw new RangeError('Invalid string length')
    },
    broken: () => {
      ended += 1
    },
  })
  broken.send('PING')
  assert.equal(ended, 1)
  assert.equal(texts(other.ask('PING')), 'PONG')
  assert.equal(faults.count, 1)
})

test('many bugs are all counted, but only some are logged', () => {
  const { faults, lines } = rigged()
  for (let i = 0; i < 1000; i += 1) faults.survive(new Error('x'.repeat(100_000)), 'flood')
  assert.equal(faults.count, 1000)
  assert.ok(lines.length <= 10)
  assert.ok(JSON.stringify(lines).length < 50_000)
})
