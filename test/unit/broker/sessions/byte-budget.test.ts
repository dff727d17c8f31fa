// Budgets of clients: the largest share is cut first, and large replies are split.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ByteBudget } from '../../../../src/broker/sessions/byte-budget.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { Rig } from '../rig.ts'

test('the client with the largest share is cut first, until the rest fits', () => {
  const budget = new ByteBudget('unread', 100)
  const cut: string[] = []
  const open = (name: string) => budget.open(() => cut.push(name))
  const [small, large, larger] = [open('small'), open('large'), open('larger')]
  assert.ok(small.take(10) && large.take(40) && larger.take(50))
  assert.equal(budget.free, 0)
  assert.equal(small.take(5), true, 'others have more')
  assert.deepEqual(cut, ['larger'])
  assert.equal(budget.bytes, 55)
  assert.equal(larger.take(1000), false, 'it is gone')
  assert.equal(large.take(100), false)
  assert.deepEqual(cut, ['larger', 'large'])
  small.take(-10)
  small.close()
  assert.equal(budget.bytes, 0)
})

test('queued commands, waits and subscriptions count as long as the session keeps them', () => {
  const rig = new Rig({ clusterEnabled: false })
  const client = rig.client()
  const { received } = rig.broker
  const long = 'x'.repeat(100_000)
  const stages: readonly (readonly [string[][], number])[] = [
    [[['MULTI'], ['SET', 'k', long]], 100_000],
    [[['DISCARD']], 0],
    [[['WATCH', long.slice(0, 50_000)]], 50_000],
    [[['UNWATCH']], 0],
    [[['BLPOP', long.slice(0, 60_000), '0']], 60_000],
  ]
  for (const [commands, least] of stages) {
    for (const args of commands) client.send(...args)
    assert.ok(received.bytes >= least && received.bytes <= least * 3 + 1, `${commands[0]?.[0]}`)
  }
  const other = Object.assign(rig.client(), { deliver() {}, push() {} })
  other.send('RPUSH', long.slice(0, 60_000), 'v')
  other.send('SUBSCRIBE', long.slice(0, 60_000))
  assert.ok(received.bytes >= 60_000)
  rig.broker.disconnect(client.session)
  rig.broker.disconnect(other.session)
  assert.equal(received.bytes, 0)
})

test('a transaction counts once, even if EXEC waits, and no longer after its reply', () => {
  const rig = new Rig({ clusterEnabled: false })
  const client = rig.client()
  const { received } = rig.broker
  for (const pauseMs of ['0', '100']) {
    client.ask('MULTI')
    client.ask('SET', 'k', 'x'.repeat(100_000))
    const queued = received.bytes
    assert.ok(queued >= 100_000)
    rig.client().ask('CLIENT', 'PAUSE', pauseMs)
    rig.shard().manual = true
    client.send('EXEC')
    assert.equal(received.bytes, queued, 'held, or on its way')
    rig.clock.advance(200)
    assert.equal(received.bytes, queued, 'on its way')
    rig.shard().manual = false
    rig.shard().run()
    assert.equal(received.bytes, 0, `paused for ${pauseMs} ms`)
  }
})

test('XREADGROUP without a limit gets one, and the next call returns the rest', () => {
  const rig = new Rig({ clusterEnabled: false })
  // An odd number, so that its share has a fraction.
  rig.broker.settings.unreadBytesMax = 400_001
  const client = rig.client()
  for (let i = 1; i <= 3; i += 1) client.ask('XADD', 's', `${i}-1`, 'f', 'x'.repeat(90_000))
  client.ask('XGROUP', 'CREATE', 's', 'STREAMS', '0')
  const read = (): number => {
    const reply = client.ask('XREADGROUP', 'GROUP', 'STREAMS', 'c', 'STREAMS', 's', '>')
    const items = (each: Reply | undefined) =>
      each !== undefined && 'items' in each ? each.items : []
    return items(items(reply)[1]).length
  }
  assert.equal(read(), 2)
  assert.equal(read(), 1)
  assert.equal(read(), 0)
})
