// Protected mode: without a password, only clients on this machine are served.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Rig, type RigClient } from '../rig.ts'

const DENIED = /^DENIED Slotcast is running in protected mode because no password is set/
const NOAUTH = /^NOAUTH /

function say(client: RigClient, command: string): string {
  const reply = client.ask(...command.split(' '))
  return 'text' in reply ? reply.text : reply.kind
}

function clients(rig: Rig): { readonly near: RigClient; readonly far: RigClient } {
  return {
    near: rig.client(true, 'resp', '::ffff:127.0.0.1:5000'),
    far: rig.client(true, 'resp', '10.0.0.1:5000'),
  }
}

function protectedRig(): Rig {
  const rig = new Rig({ clusterEnabled: false })
  rig.broker.settings.protectedMode = true
  rig.broker.settings.changed()
  return rig
}

test('a client on another machine is refused whatever it sends, and one on this machine is served', () => {
  const rig = protectedRig()
  const { near } = clients(rig)
  for (const command of [
    'PING',
    'QUIT',
    'NOTHING',
    'GET key',
    'HELLO 3',
    'HELLO 3 AUTH default any',
    'AUTH default any',
    'AUTH any',
    'MULTI',
    'SUBSCRIBE news',
    'CLUSTER SLOTS',
    'CONFIG SET protected-mode no',
  ]) {
    const { far } = clients(rig)
    assert.match(say(far, command), DENIED, command)
    assert.equal(far.closed, 'protected mode')
  }
  assert.equal(say(near, 'PING'), 'PONG')
})

test('a password ends protected mode for clients that are connected, too', () => {
  const rig = protectedRig()
  const { near, far } = clients(rig)
  assert.equal(say(near, 'CONFIG SET requirepass secret'), 'OK')
  rig.broker.flush()
  assert.match(say(far, 'PING'), NOAUTH)
  assert.equal(say(far, 'AUTH secret'), 'OK')
  assert.equal(say(far, 'PING'), 'PONG')
})

test('a password that is removed shuts out clients that had not logged in, and new logins', () => {
  const rig = protectedRig()
  const { near, far } = clients(rig)
  say(near, 'ACL SETUSER alice on >alice ~* +@all')
  say(near, 'CONFIG SET requirepass secret')
  rig.broker.flush()
  const other = clients(rig).far
  assert.equal(say(other, 'AUTH alice alice'), 'OK')
  assert.match(say(far, 'PING'), NOAUTH)
  say(near, 'ACL SETUSER default nopass')
  rig.broker.flush()
  assert.match(say(far, 'PING'), DENIED)
  assert.match(say(clients(rig).far, 'AUTH alice alice'), DENIED)
  // As in Redis it stays logged in. But it becomes nobody else.
  assert.equal(say(other, 'PING'), 'PONG')
  assert.match(say(other, 'AUTH default any'), DENIED)
})

test('a default user that may not run everything is no reason to serve others', () => {
  const rig = protectedRig()
  const { near, far } = clients(rig)
  assert.equal(say(near, 'ACL SETUSER default -flushall'), 'OK')
  rig.broker.flush()
  assert.match(say(far, 'PING'), DENIED)
  assert.match(say(clients(rig).far, 'PING'), DENIED)
})

test('CONFIG SET protected-mode changes it while the node runs', () => {
  const rig = protectedRig()
  const { near, far } = clients(rig)
  assert.equal(say(near, 'CONFIG SET protected-mode no'), 'OK')
  assert.equal(say(far, 'PING'), 'PONG')
  assert.equal(say(near, 'CONFIG SET protected-mode yes'), 'OK')
  assert.match(say(far, 'PING'), DENIED)
  assert.match(say(clients(rig).far, 'PING'), DENIED)
})
