// CLIENT PAUSE: which commands are held, for how long, and in which order they continue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Rig } from '../rig.ts'

function standalone(): Rig {
  return new Rig({ clusterEnabled: false })
}

test('ALL holds every command until the pause ends', () => {
  const rig = standalone()
  const [admin, client] = [rig.client(), rig.client()]
  admin.ask('CLIENT', 'PAUSE', '100')
  assert.equal(client.send('PING'), false, 'the session takes no more')
  rig.clock.advance(99)
  assert.deepEqual(client.heard, [])
  rig.clock.advance(1)
  assert.deepEqual(client.heard, ['PONG'])
  assert.equal(client.resumed, 1)
})

test('WRITE holds writes, and later commands of the same session', () => {
  const rig = standalone()
  const [admin, client] = [rig.client(), rig.client()]
  admin.ask('CLIENT', 'PAUSE', '1000', 'WRITE')
  assert.equal(client.ask('XLEN', 's').kind, 'integer')
  client.send('XADD', 's', '1-1', 'f', 'v')
  assert.equal(client.answers.length, 1)
  assert.match(String('text' in admin.ask('INFO', 'clients')), /true/)
  admin.ask('CLIENT', 'UNPAUSE')
  rig.clock.turn()
  assert.equal(client.answers.length, 2)
})

test('a held client is shown as blocked, and is removed when it disconnects', () => {
  const rig = standalone()
  const [admin, client] = [rig.client(), rig.client()]
  admin.ask('CLIENT', 'PAUSE', '1000', 'WRITE')
  client.send('XADD', 's', '1-1', 'f', 'v')
  const info = admin.ask('INFO', 'clients')
  assert.match('text' in info ? info.text : '', /blocked_clients:1/)
  client.close('gone')
  const after = admin.ask('INFO', 'clients')
  assert.match('text' in after ? after.text : '', /blocked_clients:0/)
  admin.ask('CLIENT', 'UNPAUSE')
  rig.clock.turn()
  assert.equal(rig.shard().machine.size, 0, 'what it held is not done')
})

test('killed-while-held: a call that waits for its answers gets them when it is closed', () => {
  const rig = standalone()
  const [admin, call] = [rig.client(), rig.client(false, 'grpc')]
  let reason = ''
  call.close = why => {
    reason = why
  }
  admin.ask('CLIENT', 'PAUSE', '1000000', 'WRITE')
  call.send('XADD', 's', '1-1', 'f', 'v')
  admin.ask('CLIENT', 'KILL', 'ID', String(call.session.id))
  rig.clock.turn()
  assert.deepEqual(
    [reason, ...call.heard],
    ['killed by CLIENT KILL', 'TRYAGAIN The session was closed before the command began'],
  )
  admin.ask('CLIENT', 'UNPAUSE')
  rig.clock.turn()
  assert.equal(call.answers.length, 1)
  assert.equal(rig.shard().machine.size, 0)
})

test('ALL holds stale reads of a follower too', () => {
  const rig = new Rig()
  const [admin, client] = [rig.client(), rig.client()]
  client.ask('READONLY')
  assert.equal(client.ask('XLEN', 'a').kind, 'integer')
  admin.ask('CLIENT', 'PAUSE', '100', 'ALL')
  assert.equal(client.send('XLEN', 'a'), false, 'the session takes no more')
  assert.equal(client.answers.length, 2)
  rig.clock.advance(100)
  assert.equal(client.answers.length, 3)
})

test('a later pause can extend and widen the current one, and never shortens it', () => {
  const rig = standalone()
  const [admin, client] = [rig.client(), rig.client()]
  admin.ask('CLIENT', 'PAUSE', '1000', 'WRITE')
  admin.ask('CLIENT', 'PAUSE', '10', 'WRITE')
  client.send('DEL', 's')
  rig.clock.advance(500)
  assert.deepEqual(client.heard, [])
  admin.ask('CLIENT', 'PAUSE', '100', 'ALL')
  admin.send('PING')
  rig.clock.advance(499)
  assert.deepEqual(client.heard, [])
  rig.clock.advance(1)
  assert.deepEqual(client.heard, ['integer'])
})

test('errors and redirects are answered during a pause', () => {
  const rig = new Rig()
  const [admin, client] = [rig.client(), rig.client()]
  admin.ask('CLIENT', 'PAUSE', '1000', 'WRITE')
  client.send('XADD', 's')
  client.send('NOSUCH')
  client.send('XADD', 'a', '1-1', 'f', 'v')
  assert.equal(client.answers.length, 3)
  assert.match(client.heard[2] ?? '', /^MOVED/)
})

test('WRITE holds a transaction that writes, and EXEC if its commands were queued before', () => {
  const rig = standalone()
  const [admin, client, reader] = [rig.client(), rig.client(), rig.client()]
  client.ask('MULTI')
  client.ask('SET', 'k', 'v')
  reader.ask('MULTI')
  reader.ask('GET', 'k')
  admin.ask('CLIENT', 'PAUSE', '1000', 'WRITE')
  assert.equal(client.send('EXEC'), false)
  reader.send('EXEC')
  rig.clock.turn()
  assert.equal(reader.heard.at(-1), 'array')
  assert.equal(client.answers.length, 2)
  admin.ask('CLIENT', 'UNPAUSE')
  rig.clock.turn()
  assert.equal(client.heard.at(-1), 'array')
  assert.equal(rig.shard().machine.size, 1)
})
