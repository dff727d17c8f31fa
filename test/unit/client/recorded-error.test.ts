// A recorded error of a step takes the same branch as the first time, also in a process that has never seen its class.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { inherits, inspect } from 'node:util'
import { UnrecoverableError } from '../../../src/client/errors.ts'
import { RetryLater } from '../../../src/client/jobs/job.ts'
import { recordError, restoreError } from '../../../src/client/jobs/recorded-error.ts'
import { verdictOf } from '../../../src/client/jobs/thrown.ts'

const MODULE = import.meta.resolve('../../../src/client/jobs/recorded-error.ts')
const CLASSES = `
  class PaymentError extends Error { isRetryable() { return this.code !== 'stolen' } }
  class CardDeclined extends PaymentError {
    #bank = 'First'
    code = 'stolen'
    get bank() { return this.#bank }
  }
  class OutOfStock extends Error {}
  const [Bank, Stripe] = [0, 1].map(() => class Failure extends Error {})
  function Old() {}
  Object.setPrototypeOf(Old.prototype, Error.prototype)`

const giveUp = error => {
  throw error
}
const again = error => restoreError('step', recordError(error)(), giveUp)

/** Restores in a new process what `thrown` gives here. @returns what `asked` says there of `error` */
function elsewhere(thrown: string, asked: string, askedHere = '0') {
  const [error, ask] = new Function(`${CLASSES}; return [${thrown}, error => ${askedHere}]`)()
  const encode = recordError(error)
  ask(error)
  const bytes = encode()
  const program = `import { restoreError } from '${MODULE}'; ${CLASSES}
    let error
    try { error = restoreError('card', Buffer.from(process.argv[1]), ${giveUp}) } catch (refusal) { error = refusal }
    console.log(JSON.stringify(${asked}))`
  const words = ['--input-type=module', '--eval', program, String(bytes)]
  return JSON.parse(execFileSync(process.execPath, words, { encoding: 'utf8' }))
}

test('another process finds the classes, fields, getters, methods and causes', () => {
  const asked = `[error instanceof OutOfStock, error instanceof TypeError, error instanceof PaymentError, error.isRetryable(),
    error instanceof CardDeclined, error.bank, error.message, error.cause instanceof OutOfStock, new Error() instanceof OutOfStock]`
  const told = elsewhere(`new CardDeclined('no', { cause: new OutOfStock() })`, asked)
  assert.deepEqual(told, [false, false, true, false, true, 'First', 'no', true, false])
})

test('a class that instanceof cannot find fails the job, and says why', () => {
  const [name, message] = elsewhere('new Old()', '[error.name, error.message]')
  assert.equal(name, 'UnrecoverableError')
  assert.match(message, /"card" has thrown an error in an earlier run.*its class Old/)
  function Known() {}
  inherits(Known, Error)
  assert.ok(again(new Known()) instanceof Known)
})

test('built-in errors, groups, verdicts and other values come back', () => {
  const group = again(new AggregateError([new RangeError('far'), 'text'], 'all'))
  assert.ok(group instanceof AggregateError && group.errors[0] instanceof RangeError)
  assert.equal(group.errors[1], 'text')
  const timeout = again(new DOMException('late', 'TimeoutError'))
  assert.deepEqual([timeout instanceof DOMException, timeout.name], [true, 'TimeoutError'])
  assert.equal(verdictOf(again(new RetryLater(7))), 7)
  assert.equal(verdictOf(again(new UnrecoverableError('no'))), 'unrecoverable')
  for (const value of ['text', 0, null, undefined, { at: new Date(5), big: 2n ** 70n, error: [1] }])
    assert.deepEqual(again(value), value)
})

test('a large or circular error keeps its class and its simple fields', () => {
  const error = Object.assign(new TypeError('x'), { code: 'E', body: 'y'.repeat(1e6) })
  Object.assign(error, { self: error, rows: Array(1e5).fill({ a: 1 }) })
  Object.assign(error, { response: new Response('', { status: 429 }) })
  assert.ok(recordError(error)().length <= 64 * 1024)
  const restored = again(error)
  assert.deepEqual([restored instanceof TypeError, restored.code], [true, 'E'])
  assert.equal(restored.response.status, 429)
  for (const name of ['body', 'rows', 'self'])
    assert.throws(() => restored[name], new RegExp(`lacks its field ${name}`))
  assert.throws(() => restored.response.json(), /lacks its field json/)
  assert.doesNotThrow(() => [inspect(restored), JSON.stringify(restored), again(restored)])
})

test('bytes of another language, or of nobody, fail the job', () => {
  for (const text of ['{"type":"ValueError","message":"x","language":"python"}', 'null', '{'])
    assert.throws(() => restoreError('card', Buffer.from(text), giveUp), UnrecoverableError)
})

test('headers, collections, bytes and long texts come back whole', () => {
  const fields = {
    set: new Set([1]),
    map: new Map([['a', NaN]]),
    bytes: Buffer.from('ab'),
    text: 'x'.repeat(40_000),
  }
  const response = new Response('', { headers: { 'retry-after': '7' } })
  const { response: restored, ...rest } = again(Object.assign(new Error(), fields, { response }))
  assert.deepEqual([rest, restored.headers.get('retry-after')], [fields, '7'])
})

test('two classes with one name stay apart', () => {
  const asked = '[error instanceof Bank, error instanceof Stripe]'
  assert.deepEqual(elsewhere('new Stripe()', asked, asked), [false, true])
  assert.deepEqual(elsewhere('new Bank()', asked, asked), [true, false])
})

test('a method of a class that the process has not met ends the job', () => {
  const asked =
    '(() => { try { return error.isRetryable?.() } catch ({ message }) { return message } })()'
  assert.match(elsewhere('new CardDeclined()', asked), /lacks its method isRetryable/)
})
