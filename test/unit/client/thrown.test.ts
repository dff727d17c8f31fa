// What the library makes of thrown values, and of the notes of dead letters.

import assert from 'node:assert/strict'
import { isUtf8 } from 'node:buffer'
import { test } from 'node:test'
import { Entry } from '../../../src/client/entry.ts'
import { failureOf } from '../../../src/client/jobs/thrown.ts'
import { deadLetterOf } from '../../../src/client/typed/dead-letter.ts'
import { JobFailure } from '../../../src/gen/slotcast/v1/job.ts'

test('a failure has the class, the message, only the frames, and the nearest cause first', () => {
  class Declined extends Error {}
  const group = new AggregateError([new RangeError('a', { cause: 'deep' }), 7], 'both')
  const failure = failureOf(new Declined('no\n    at fake (x.js:1:1)', { cause: group }))
  assert.deepEqual(
    [failure, ...failure.causes].map(({ type, message }) => `${type}: ${message}`),
    [
      'Declined: no\n    at fake (x.js:1:1)',
      'AggregateError: both',
      'RangeError: a',
      'number: 7',
      'string: deep',
    ],
  )
  assert.match(failure.stack, /^ {4}at .*thrown\.test\.ts/)
  assert.match(String(failure), /^Declined: no\n.*\nCaused by: AggregateError: both\n {4}at /s)
  assert.equal(failure.truncated, false)
})

test('cycles end, and long chains and texts are cut', () => {
  const loop = new Error('a')
  loop.cause = new Error('b', { cause: loop })
  assert.deepEqual([failureOf(loop).causes.length, failureOf(loop).truncated], [1, false])
  for (const [count, truncated] of [
    [8, false],
    [9, true],
    [10_000, true],
  ]) {
    let chain = { message: 'root' }
    for (let i = 0; i < count; i += 1) chain = { message: 'link', cause: chain }
    assert.deepEqual([failureOf(chain).causes.length, failureOf(chain).truncated], [8, truncated])
  }
  const long = failureOf(new Error(`head${'x'.repeat(50e6)}tail`))
  assert.ok(long.message.length <= 8_000)
  assert.match(String(long), /^Error: headx+\n.*cut.*\nx+tail\n {4}at .*\(truncated\)$/s)
})

test('any value is described, and is valid UTF-8 on the wire', () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  const angry = new Proxy({}, { get: () => assert.fail(), getPrototypeOf: () => assert.fail() })
  const values = [null, undefined, Symbol('s'), Object.create(null), proxy, angry, '\ud800']
  const types = values.map(value => failureOf(value).type)
  assert.deepEqual(types, ['null', 'undefined', 'symbol', 'Object', 'Object', 'Object', 'string'])
  assert.ok(isUtf8(JobFailure.encode(failureOf('a\ud800')).finish()))
})

test('a dead letter of an older cluster has attempts, and a broken note is no failure', () => {
  const history = 'w 1 1700000000000 first 2\nw2 1700000000001 a b'
  const words = ['@reason', 'a\nb', '@history', history, '@failure', '{"causes":3}', '@notes', '3']
  const { failure, attempts } = deadLetterOf(
    new Entry(
      '1-0',
      words.map(each => Buffer.from(each)),
    ),
  )
  assert.equal(failure, undefined)
  assert.deepEqual(attempts, [
    { worker: 'w 1', startedAt: undefined, endedAt: 1700000000000, reason: 'first 2' },
    { worker: 'w2', startedAt: undefined, endedAt: 1700000000001, reason: 'a\nb' },
  ])
})
