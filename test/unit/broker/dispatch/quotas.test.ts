// Quotas of users at the broker: what exceeds them is refused with a time, and others are served.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { Rig, type RigClient } from '../rig.ts'

function textOf(reply: Reply): string {
  if ('text' in reply) return reply.text
  return 'bytes' in reply ? Buffer.from(reply.bytes).toString('latin1') : reply.kind
}

function say(client: RigClient, line: string): string {
  return textOf(client.await(...line.split(' ')))
}

/** A client of the user `shop`, who has `quotas`, and an administrator. */
function limited(
  quotas: string,
  mode: 'cluster' | 'standalone' = 'standalone',
): { rig: Rig; admin: RigClient; shop: RigClient } {
  const rig = new Rig({ mode })
  const admin = rig.client()
  assert.equal(say(admin, 'ACL SETUSER shop on >s ~* &* +@all'), 'OK')
  assert.equal(say(admin, `ACL QUOTA shop ${quotas}`), 'OK')
  return { rig, admin, shop: login(rig) }
}

function login(rig: Rig): RigClient {
  const client = rig.client()
  assert.equal(say(client, 'AUTH shop s'), 'OK')
  return client
}

/** `[limit, used, refused]` of a quota. */
function quotaOf(admin: RigClient, name: string): readonly unknown[] {
  const reply = admin.await('ACL', 'QUOTA', 'shop')
  assert.equal(reply.kind, 'map')
  const items = reply.kind === 'map' ? reply.items : []
  const row = items[items.findIndex(item => textOf(item) === name) + 1]
  const fields = row?.kind === 'map' ? row.items : []
  return fields.flatMap(item => (item.kind === 'integer' ? [Number(item.value)] : []))
}

test('commands beyond the quota of a second are refused, and nothing of them is done', () => {
  const { rig, admin, shop } = limited('commands 3')
  for (const value of [1, 2, 3]) assert.equal(say(shop, `SET k ${value}`), 'OK')
  const refused = shop.ask('SET', 'k', '4')
  assert.equal(refused.kind, 'error')
  assert.match(
    textOf(refused),
    /^TRYAGAIN the quota of user 'shop' on this node is 3 commands per second, try again in 334 ms$/,
  )
  assert.equal(refused.kind === 'error' && refused.retryMs, 334)
  assert.equal(say(admin, 'GET k'), '3')
  assert.deepEqual(quotaOf(admin, 'commands'), [3, 3, 1])
  // Its connection is read no further meanwhile.
  assert.equal(shop.session.paused, true)
  rig.clock.advance(1_000)
  assert.equal(shop.session.paused, false)
  assert.equal(say(shop, 'SET k 5'), 'OK')
})

test('commands that do not exist count, too', () => {
  const { shop } = limited('commands 2')
  assert.match(say(shop, 'NONSENSE'), /^ERR unknown/)
  assert.match(say(shop, 'GET'), /^ERR wrong number/)
  assert.match(textOf(shop.ask('NONSENSE')), /^TRYAGAIN/)
})

test('a command larger than the quota on bytes passes, and time makes up for it', () => {
  const { rig, shop } = limited('bytes 1000')
  assert.equal(textOf(shop.ask('SET', 'k', 'x'.repeat(3_000))), 'OK')
  assert.match(textOf(shop.ask('GET', 'k')), /1000 bytes per second, try again in 20\d\d ms$/)
  rig.clock.advance(1_000)
  assert.match(textOf(shop.ask('GET', 'k')), /^TRYAGAIN/)
  rig.clock.advance(2_000)
  assert.equal(say(shop, 'STRLEN k'), 'integer')
})

test('a transaction counts when it is queued, and a refused command aborts it', () => {
  const { rig, shop } = limited('commands 3')
  for (const line of ['MULTI', 'SET k 1', 'SET k 2']) say(shop, line)
  assert.equal(shop.ask('EXEC').kind, 'array')
  rig.clock.advance(1_000)
  for (const line of ['MULTI', 'SET k 3', 'SET k 4']) say(shop, line)
  assert.match(textOf(shop.ask('SET', 'k', '5')), /^TRYAGAIN/)
  rig.clock.advance(1_000)
  assert.match(textOf(shop.ask('EXEC')), /^EXECABORT/)
  assert.equal(say(shop, 'GET k'), '2')
})

test('stuck-in-multi: a client beyond its quota can still give up what it has', () => {
  const { rig, shop } = limited('commands 2')
  const [other, third] = [login(rig), login(rig)]
  for (const line of ['WATCH k', 'MULTI']) say(shop, line)
  assert.match(textOf(shop.ask('GET', 'k')), /^TRYAGAIN/)
  const asked: string[] = []
  for (const [client, word] of [
    [shop, 'DISCARD'],
    [shop, 'UNWATCH'],
    [shop, 'RESET'],
    [third, 'QUIT'],
  ] as const) {
    rig.clock.advance(2_000)
    while (!textOf(other.ask('PING')).startsWith('TRYAGAIN'));
    asked.push(textOf(client.ask(word)))
    assert.equal(client.session.paused, true, 'a flood of them is slow')
  }
  assert.deepEqual(asked, ['OK', 'OK', 'RESET', 'OK'])
  assert.equal(shop.session.transaction, null)
})

test('connections beyond the quota are closed, and closed ones make room', () => {
  const { rig, admin, shop } = limited('connections 2')
  login(rig)
  const third = rig.client()
  assert.match(say(third, 'AUTH shop s'), /^TRYAGAIN the quota of .* is 2 connections/)
  assert.notEqual(third.session.closing, null)
  assert.deepEqual(quotaOf(admin, 'connections'), [2, 2, 1])
  // Logging in again is no other connection.
  assert.equal(say(shop, 'AUTH shop s'), 'OK')
  rig.broker.disconnect(shop.session)
  login(rig)
  assert.deepEqual(quotaOf(admin, 'connections'), [2, 2, 1])
})

test('waits beyond the quota are refused, and ended ones make room', () => {
  const { rig, admin, shop } = limited('waits 1')
  shop.send('BLPOP', 'queue', '0')
  const other = login(rig)
  assert.match(textOf(other.ask('BLPOP', 'queue', '0')), /^TRYAGAIN .* is 1 waiting commands/)
  rig.clock.advance(100)
  assert.equal(say(other, 'SET k 1'), 'OK')
  rig.broker.disconnect(shop.session)
  assert.deepEqual(quotaOf(admin, 'waits'), [1, 0, 1])
  other.send('BLPOP', 'queue', '0')
  assert.deepEqual(quotaOf(admin, 'waits'), [1, 1, 1])
})

test('a command that waits for a leader counts once, however often it is tried', () => {
  const { rig, admin, shop } = limited('commands 1', 'cluster')
  rig.leaders.delete(3)
  shop.send('SET', 'foo', '1')
  rig.clock.advance(500)
  assert.deepEqual(shop.heard.slice(1), [])
  rig.leaders.set(3, 3)
  rig.clock.advance(100)
  assert.match(shop.heard[1] ?? '', /^MOVED/)
  assert.equal(quotaOf(admin, 'commands')[2], 0)
})

test('a user with too much in queues is refused, and its largest client is cut off', () => {
  const { rig, admin, shop } = limited('memory 1000')
  assert.equal(say(shop, 'PING'), 'PONG')
  const reader = login(rig)
  rig.broker.setUnreadBytes(reader.session, 1_500)
  rig.clock.advance(100)
  assert.match(textOf(shop.ask('PING')), /^TRYAGAIN .* is 1000 bytes in queues/)
  assert.equal(reader.session.unread.closed, false)
  rig.broker.setUnreadBytes(reader.session, 2_500)
  rig.clock.advance(100)
  assert.equal(reader.session.unread.closed, true)
  assert.equal(shop.session.closing, null)
  rig.clock.advance(100)
  assert.equal(say(shop, 'PING'), 'PONG')
  assert.equal(say(admin, 'PING'), 'PONG')
})

test('commands that run are answered whatever their size, but a blocked one is cut off', () => {
  const { rig, shop } = limited('memory 2000')
  const [second, third] = [login(rig), login(rig)]
  const large = 'x'.repeat(5_000)
  rig.shard().manual = true
  for (const client of [shop, second]) client.send('SET', 'k', large)
  for (let i = 0; i < 110; i += 1) rig.clock.advance(100)
  assert.match(textOf(third.ask('PING')), /^TRYAGAIN .* is 2000 bytes in queues/)
  rig.shard().run()
  rig.shard().manual = false
  rig.clock.advance(100)
  assert.deepEqual([shop.heard.at(-1), second.heard.at(-1), shop.heard.length], ['OK', 'OK', 2])
  shop.send('BLPOP', large, '0')
  rig.clock.advance(100)
  assert.deepEqual([shop.session.received.closed, second.session.received.closed], [true, false])
})

test('one large command may be on its way in, for ten seconds', () => {
  const { rig, shop } = limited('memory 2000')
  const second = login(rig)
  shop.session.received.take(6_000)
  second.session.received.take(5_000)
  for (let i = 0; i < 90; i += 1) rig.clock.advance(100)
  assert.deepEqual([shop.session.received.closed, second.session.received.closed], [false, true])
  for (let i = 0; i < 12; i += 1) rig.clock.advance(100)
  assert.equal(shop.session.received.closed, true)
})

test('quotas are no rules: ACL LIST is as in Redis, and ACL SETUSER keeps them', () => {
  const { admin } = limited('commands 3 memory 5000')
  const list = admin.await('ACL', 'LIST')
  assert.equal(JSON.stringify(list).includes('quota'), false)
  assert.equal(say(admin, 'ACL SETUSER shop reset on >s +@all ~*'), 'OK')
  assert.deepEqual(quotaOf(admin, 'memory').slice(0, 1), [5000])
  assert.equal(say(admin, 'ACL QUOTA shop memory 0'), 'OK')
  assert.deepEqual(quotaOf(admin, 'memory').slice(0, 1), [0])
  assert.deepEqual(quotaOf(admin, 'commands').slice(0, 1), [3])
  assert.match(say(admin, 'ACL QUOTA shop speed 1'), /^ERR Unknown quota 'speed'/)
  assert.match(say(admin, 'ACL QUOTA shop commands many'), /^ERR The quota 'commands' must be/)
  assert.match(say(admin, 'ACL QUOTA nobody commands 1'), /^ERR User 'nobody' not found/)
  assert.match(say(admin, 'ACL QUOTA shop commands'), /^ERR syntax/)
})

test('commands from a time without a limit do not count once there is one', () => {
  const { rig, admin, shop } = limited('commands 5 waits 9')
  say(shop, 'PING')
  assert.equal(say(admin, 'ACL QUOTA shop commands 0'), 'OK')
  for (let i = 0; i < 1_000; i += 1) assert.equal(textOf(shop.ask('PING')), 'PONG')
  assert.equal(say(admin, 'ACL QUOTA shop commands 5'), 'OK')
  rig.clock.advance(1_000)
  assert.equal(textOf(shop.ask('PING')), 'PONG')
})

test('commands that were held do not wait beyond the quota', () => {
  const { rig, admin, shop } = limited('waits 1', 'cluster')
  const other = login(rig)
  rig.leaders.delete(1)
  rig.shard().isLeader = false
  for (const client of [shop, other]) client.send('BLPOP', 'bar', '0')
  rig.leaders.set(1, 1)
  rig.shard().isLeader = true
  rig.broker.topologyChanged()
  rig.clock.advance(50)
  assert.deepEqual(quotaOf(admin, 'waits'), [1, 1, 1])
})

test('a client that reads nothing does not stop the others of its user forever', () => {
  const { rig, shop } = limited('memory 1000')
  const reader = login(rig)
  rig.broker.setUnreadBytes(reader.session, 1_500)
  rig.clock.advance(100)
  assert.match(textOf(shop.ask('PING')), /^TRYAGAIN/)
  rig.clock.advance(5_000)
  assert.equal(reader.session.unread.closed, false)
  rig.clock.advance(6_000)
  assert.equal(reader.session.unread.closed, true)
  rig.clock.advance(100)
  assert.equal(textOf(shop.ask('PING')), 'PONG')
})

test('a quota on memory also holds for clients that send nothing after it was set', () => {
  const { rig, admin } = limited('commands 100')
  const reader = login(rig)
  assert.equal(say(admin, 'ACL QUOTA shop memory 1000'), 'OK')
  rig.broker.setUnreadBytes(reader.session, 2_500)
  rig.clock.advance(200)
  assert.equal(reader.session.unread.closed, true)
})

test('clients without a login cannot keep others from logging in', () => {
  const { rig, admin } = limited('commands 100')
  const stranger = rig.client()
  assert.equal(say(admin, 'ACL QUOTA default connections 2 commands 2'), 'OK')
  for (const words of [['PING'], ['PING'], ['PING']]) stranger.send(...words)
  assert.match(stranger.heard.at(-1) ?? '', /^TRYAGAIN/)
  const client = rig.client()
  assert.equal(textOf(client.ask('AUTH', 'shop', 's')), 'OK')
  assert.equal(textOf(client.ask('PING')), 'PONG')
  // Without a login it would be one too many, also after RESET.
  assert.match(textOf(rig.client().ask('PING')), /is 2 connections/)
  assert.equal(textOf(client.ask('RESET')), 'RESET')
  assert.match(textOf(client.ask('PING')), /is 2 connections/)
  assert.notEqual(client.closed, null)
  rig.broker.disconnect(stranger.session)
  rig.clock.advance(1_000)
  assert.equal(textOf(rig.client().ask('PING')), 'PONG')
})

test('reset-then-auth: a pooled connection logs in again although strangers have used up the quotas', () => {
  const { rig, admin, shop } = limited('commands 100')
  const stranger = rig.client()
  assert.equal(say(admin, 'ACL QUOTA default connections 2 commands 2'), 'OK')
  for (let i = 0; i < 9; i += 1) say(shop, 'PING')
  for (let i = 0; i < 3; i += 1) stranger.send('PING')
  assert.equal(textOf(shop.ask('RESET')), 'RESET')
  assert.equal(textOf(shop.ask('AUTH', 'shop', 's')), 'OK')
  assert.equal(textOf(shop.ask('PING')), 'PONG')
  // Without a login RESET gives no more of them.
  assert.equal(textOf(shop.ask('RESET')), 'RESET')
  for (let i = 0; i < 4; i += 1) assert.equal(textOf(shop.ask('RESET')), 'RESET')
  assert.match(textOf(shop.ask('AUTH', 'shop', 's')), /^TRYAGAIN/)
})

test('logins without a password count once a connection has made some', () => {
  const { rig, admin } = limited('commands 100')
  assert.equal(say(admin, 'ACL QUOTA default commands 2'), 'OK')
  const stranger = rig.client()
  for (let i = 0; i < 6; i += 1) assert.notEqual(stranger.ask('HELLO', '3').kind, 'error')
  assert.match(textOf(stranger.ask('HELLO', '3')), /^TRYAGAIN/)
})
