// Which addresses a connection gets, and which lookups that takes.

import assert from 'node:assert/strict'
import dns from 'node:dns'
import { test } from 'node:test'
import { Resolver } from '../../../src/transport/resolver.ts'

const [A, B, C] = ['127.0.0.1', '127.0.0.2', '127.0.0.3']

function rig(t) {
  const resolver = new Resolver()
  const open = []
  let now = 0
  t.mock.timers.enable({ apis: ['setTimeout'] })
  t.mock.method(performance, 'now', () => now)
  t.mock.method(dns, 'lookup', (host, _options, done) => open.push({ host, done }))
  /** Ends the oldest lookup. */
  const answer = (addresses, ms = 0) => {
    now += ms
    open.shift().done(
      addresses === null ? { code: 'ENOTFOUND' } : null,
      addresses?.map(address => ({ address })),
    )
  }
  const ask = (host = 'n', meanwhile = () => t.mock.timers.tick(100)) => {
    let got = null
    resolver.lookup(host, { all: true }, (error, found) => {
      got = error?.code ?? found.map(({ address }) => address)
    })
    meanwhile()
    return got
  }
  return { resolver, open, answer, ask }
}

test('a name has one lookup at a time, whose late answer serves the next connections', t => {
  const { resolver, open, answer, ask } = rig(t)
  assert.deepEqual([ask(), ask(), open.length], [null, null, 1])
  answer([A], 5_000)
  assert.deepEqual([...resolver.slowOf(['n'])], [['n', 5_000]])
  assert.deepEqual(ask(), [A])
  assert.deepEqual(
    ask('n', () => answer(null)),
    [A],
  )
  assert.deepEqual(
    ask('n', () => answer([B])),
    [B],
  )
  assert.equal(resolver.slowOf(['n']).size, 0)
})

test('the address that has worked comes first, and one where another node answers last', t => {
  const { resolver, answer, ask } = rig(t)
  ask('n', () => answer([A, B]))
  resolver.prefer('n', B)
  assert.deepEqual(
    ask('n', () => answer([A, B])),
    [B, A],
  )
  resolver.noteSource('n', `::ffff:${C}`)
  resolver.demote('n', B)
  assert.deepEqual(ask(), [A, C, B])
  answer(null)
  for (const address of [A, B, C]) resolver.demote('n', address)
  assert.equal(
    ask('n', () => answer(null)),
    'ENOTFOUND',
  )
})

test('the address from which a peer has connected is tried although a cache answers with its old one', t => {
  const { resolver, answer, ask } = rig(t)
  const askCache = () => ask('n', () => answer([A]))
  resolver.noteSource('n', B)
  assert.deepEqual(askCache(), [A, B])
  // Another process has got the old address.
  resolver.demote('n', A)
  assert.deepEqual(askCache(), [B, A])
  resolver.noteSource('n', C)
  assert.deepEqual(askCache(), [A, C])
})

test('names that fail slowly share one thread', t => {
  const { open, answer, ask } = rig(t)
  for (const host of ['x', 'y']) ask(host, () => answer(null, 10_000))
  for (const host of ['x', 'y', 'y', 'live']) ask(host)
  assert.deepEqual(
    open.map(({ host }) => host),
    ['x', 'live'],
  )
  answer(null, 10_000)
  ask('x')
  assert.deepEqual(
    open.map(({ host }) => host),
    ['live', 'y'],
  )
})
