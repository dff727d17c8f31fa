// What the library makes of thrown values, and of the notes of dead letters.

import assert from 'node:assert/strict'
import { isUtf8 } from 'node:buffer'
import { test } from 'node:test'
import { Entry } from '../../../src/client/entry.ts'
import { UnrecoverableError } from '../../../src/client/errors.ts'
import { RetryLater } from '../../../src/client/jobs/job.ts'
import { failureOf, shownFailureOf, verdictOf } from '../../../src/client/jobs/thrown.ts'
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

test('a long chain keeps its root, and an endless one ends', () => {
  let chain = new Error('0')
  for (let i = 1; i <= 10; i += 1) chain = new Error(`${i}`, { cause: chain })
  assert.equal(
    failureOf(chain)
      .causes.map(each => each.message)
      .join(' '),
    '9 8 7 6 3 2 1 0',
  )
  const endless = () => ({
    message: 'link',
    get cause() {
      return endless()
    },
  })
  assert.equal(failureOf(endless()).causes.length, 8)
})

test('an error that a disposal has suppressed is listed', async () => {
  const charge = async () => {
    await using _ = { [Symbol.asyncDispose]: () => Promise.reject(new Error('cannot close')) }
    throw new Error('card declined')
  }
  const { causes } = failureOf(await charge().catch(error => error))
  assert.deepEqual(
    causes.map(each => each.message),
    ['card declined', 'cannot close'],
  )
})

test('a group of errors asks for something only if all its members do', () => {
  const [soon, late, fatal] = [new RetryLater(5), new RetryLater(90), new UnrecoverableError()]
  const group = (...members) => new AggregateError(members)
  const loop = group()
  loop.errors.push(loop)
  const cases = [
    [group(soon, group(late), soon), 90],
    [new SuppressedError(soon, late), 90],
    [group(soon, fatal), 'unrecoverable'],
    [group(fatal, new Error()), null],
    [group(soon, group()), null],
    [loop, null],
    [new Error('translated', { cause: fatal }), null],
    [{ name: 'RetryLater', delayMs: 1 }, null],
  ]
  assert.deepEqual(
    cases.map(([error]) => verdictOf(error)),
    cases.map(([, verdict]) => verdict),
  )
})

test('the errors of release 0.5, which have no mark, are known by their names', () => {
  const named = (name, more) => Object.assign(new Error('any'), { name }, more)
  const errors = [named('RetryLater', { delayMs: 7 }), named('UnrecoverableError')]
  const others = [named('RetryLater'), new Error('UnrecoverableError')]
  assert.deepEqual([...errors, ...others].map(verdictOf), [7, 'unrecoverable', null, null])
})

test('logs and spans show no properties, also of a cause that is no error', () => {
  const error = new Error('503', { cause: { headers: { authorization: 'token' } } })
  assert.match(String(shownFailureOf(error)), /^Error: 503\n.*\nCaused by: Object$/s)
  assert.equal(String(shownFailureOf({ token: 1 })), 'Object')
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
