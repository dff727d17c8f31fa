// MONITOR where it differs from Redis or needs a cluster. test/compat/conformance/oracle-monitor.test.ts compares the rest.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lineStart } from '../../../../src/broker/stats/monitor-line.ts'
import { MONITORS_MAX } from '../../../../src/broker/stats/monitors.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { Rig, type RigClient } from '../rig.ts'

/** Its `lines` have neither time nor address. */
function monitor(rig: Rig, ...login: string[]): RigClient & { readonly lines: string[] } {
  const lines: string[] = []
  const push = (line: Reply) => lines.push('text' in line ? line.text.replace(/^.*?\] /, '') : '')
  const client = Object.assign(rig.client(), { lines, push })
  if (login.length > 0) client.ask('AUTH', ...login)
  client.ask('MONITOR')
  return client
}

test('a line begins with the time in microseconds and the address, in brackets for IPv6', () => {
  assert.equal(lineStart(1_700_000_000_001.5, 0, '10.0.0.1:5'), '1700000000.001500 [0 10.0.0.1:5] ')
  assert.equal(lineStart(1000, 0, '::1:5'), '1.000000 [0 [::1]:5] ')
  assert.equal(lineStart(1000, 0, '[::1]:5'), '1.000000 [0 [::1]:5] ')
})

test('commands of all servers are shown once, and those that go elsewhere are not', () => {
  const rig = new Rig()
  const { lines } = monitor(rig)
  rig.client(false, 'grpc').ask('SET', '{b}', '1')
  rig.client().ask('SET', '{a}', 'moved')
  // The write is held until the read has its reply.
  rig.shard().manual = true
  const client = rig.client()
  client.send('GET', '{b}')
  client.send('DEL', '{b}')
  rig.shard().run()
  rig.broker.flush()
  assert.deepEqual(lines, ['"SET" "{b}" "1"', '"GET" "{b}"', '"DEL" "{b}"'])
})

test('long arguments, commands and transactions are cut', () => {
  const rig = new Rig({ mode: 'standalone' })
  const { lines } = monitor(rig)
  const client = rig.client()
  client.ask('SET', 'k', 'v'.repeat(5000))
  assert.equal(lines.pop(), `"SET" "k" "${'v'.repeat(4096)}... (904 more bytes)"`)
  client.ask('RPUSH', 'l', ...Array.from({ length: 10_000 }, () => ''))
  assert.match(
    lines.pop() ?? '',
    /^"RPUSH" "l"( ""){4000,4100} "\.\.\. \(59\d\d more arguments\)"$/,
  )
  client.ask('MULTI')
  for (let i = 0; i < 100; i += 1) client.ask('SET', 'k', 'v'.repeat(4096))
  client.ask('EXEC')
  assert.deepEqual(lines.slice(-2), ['"... (36 more commands)"', '"EXEC"'])
})

test('a monitor is closed when its user loses the right, before it sees another command', () => {
  const rig = new Rig()
  const admin = rig.client()
  admin.await('ACL', 'SETUSER', 'ann', 'on', '>pw', '+monitor')
  admin.await('ACL', 'SETUSER', 'bob', 'on', '>pw', '+ping')
  assert.match(monitor(rig, 'bob', 'pw').heard.at(-1) ?? '', /^NOPERM /)
  const [ann, changed] = [monitor(rig, 'ann', 'pw'), monitor(rig)]
  changed.send('AUTH', 'bob', 'pw')
  assert.match(changed.closed ?? '', /lost the permission to monitor/)
  admin.await('ACL', 'SETUSER', 'ann', '+ping')
  rig.broker.flush()
  assert.equal(ann.closed, null)
  admin.await('ACL', 'SETUSER', 'ann', '-monitor')
  rig.broker.flush()
  assert.match(ann.closed ?? '', /lost the permission to monitor/)
  admin.ask('PING')
  assert.deepEqual(ann.lines, ['"AUTH" "(redacted)" "(redacted)"'])
  assert.deepEqual(changed.lines, [])
})

test('a node takes few monitors, on RESP only, and a place is free again when one leaves', () => {
  const rig = new Rig()
  const [first] = Array.from({ length: MONITORS_MAX }, () => monitor(rig))
  assert.deepEqual(monitor(rig).heard, [`ERR this node already has ${MONITORS_MAX} monitors`])
  first?.close('it has left')
  assert.deepEqual(monitor(rig).heard, ['OK'])
  const grpc = rig.client(false, 'grpc')
  grpc.ask('MONITOR')
  assert.deepEqual(grpc.heard, ['ERR MONITOR needs a RESP connection'])
})

test('a silent monitor is not idle', () => {
  const rig = new Rig()
  const [watching, idle] = [monitor(rig), rig.client()]
  idle.ask('CONFIG', 'SET', 'timeout', '1')
  rig.clock.advance(5_000)
  assert.deepEqual([watching.closed, idle.closed], [null, 'idle for too long'])
})
