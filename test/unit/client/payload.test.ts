// A value arrives as it was given, or is refused.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'
import { testJob } from '../../../src/client/index.ts'
import { decode, jsonOf, storedValueOf } from '../../../src/client/jobs/payload.ts'
import { PlayedCluster } from './played-nodes.ts'

class Money {
  #cents = 250
  format() {
    return `${this.#cents}`
  }
}
class Price {
  currency = 'EUR'
  #cents = 250
  get cents() {
    return this.#cents
  }
}
const amounts = new WeakMap()
class Compiled {
  constructor() {
    amounts.set(this, 250)
  }
}

test('an instance whose state JSON would lose is refused', async () => {
  const hidden = Object.defineProperty(new (class Hidden {})(), 'cents', { value: 250 })
  for (const [value, message] of [
    [new Money(), /it is an instance of Money, whose private state/],
    [{ total: [new (class Euros extends Money {})()] }, /0 is an instance of Euros/],
    [{ price: new Price() }, /price is an instance of Price/],
    [new Compiled(), /Compiled/],
    [hidden, /Hidden/],
    [Object.create({ cents: 250 }), /private state/],
    [{ state: Symbol('paid') }, /state is a symbol/],
  ])
    assert.throws(() => jsonOf('the data', value), { name: 'UsageError', message })
  await assert.rejects(
    testJob(1).step('price', () => new Money()),
    /instance of Money/,
  )
})

test('an instance that JSON keeps is written', () => {
  class User {
    name = 'ann'
    #password = 'secret'
    get title() {
      return `Dr ${this.name}`
    }
    has(password) {
      return password === this.#password
    }
  }
  class Ping {
    describe() {
      return 'ping'
    }
  }
  const shown = Object.assign(new Money(), { toJSON: () => 250 })
  const values = [new User(), new Ping(), shown, Object.create(null), runInNewContext('({})')]
  assert.equal(jsonOf('the data', values), '[{"name":"ann"},{},250,{},{}]')
})

test('an integer keeps its digits', () => {
  const json = '{"id":9007199254740993,"list":[-1152921504606846976, 9007199254740991]}'
  const exact = { id: 9007199254740993n, list: [-(2n ** 60n), Number.MAX_SAFE_INTEGER] }
  assert.deepEqual(decode(json, null), exact)
  assert.equal(storedValueOf(Buffer.from('9007199254740993')), 9007199254740993n)
  const own = [2 ** 60, 1e20, 1e21, 0.1 + 0.2, ' 9007199254740993']
  assert.deepEqual(decode(jsonOf('the data', own), null), own)
})

test('a signal whose value is undefined is refused, also in a transaction', () =>
  PlayedCluster.run(1, async cluster => {
    const queue = (await cluster.client()).queue('q')
    const refusal = { name: 'UsageError', message: /the value of a signal is undefined/ }
    const db = { query: assert.fail }
    for (const rest of [[undefined], [undefined, { tenant: 'acme' }]]) {
      await assert.rejects(queue.signal('a', 'approved', ...rest), refusal)
      await assert.rejects(queue.signalInTransaction(db, 'a', 'approved', ...rest), refusal)
    }
  }))

test('a test job has an idempotency key of its own, or the given one', () => {
  assert.notEqual(testJob(1, { id: 'a' }).idempotencyKey, testJob(1, { id: 'a' }).idempotencyKey)
  assert.equal(testJob(1, { idempotencyKey: 'k' }).idempotencyKey, 'k')
})

test('a BigInt is written only if it comes back as one, and a typed array is refused', () => {
  const data = { id: 2n ** 53n + 1n, more: [10n ** 30n] }
  assert.deepEqual(storedValueOf(Buffer.from(jsonOf('data', data))), data)
  assert.throws(() => jsonOf('data', [5n]), /the BigInt 5 would arrive as a number/)
  assert.throws(() => jsonOf('data', { b: new Uint8Array([1]) }), /b is a typed array/)
})
