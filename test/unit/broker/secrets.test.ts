// Passwords that clients send are neither kept nor shown.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { Rig } from './rig.ts'

const SECRET = 'hunter2'

/** Commands with a secret, valid and invalid ones. */
const SAID: readonly (readonly string[])[] = [
  ['AUTH', SECRET],
  ['AUTH', 'default', SECRET],
  ['AUTH', 'default', SECRET, SECRET],
  ['auth', 'nobody', SECRET],
  ['HELLO', '3', 'AUTH', 'default', SECRET],
  ['HELLO', '3', 'SETNAME', 'me', 'auth', 'nobody', SECRET],
  ['HELLO', '2', 'AUTH', SECRET],
  ['HELLO', '2', 'AUTH', 'a', 'b', SECRET],
  ['CONFIG', 'SET', 'requirepass', SECRET],
  ['config', 'set', 'maxmemory', '0', 'RequirePass', SECRET],
  ['CONFIG', 'SET', 'requirepas', SECRET],
  ['CONFIG', 'SET', 'masterauth', SECRET, 'maxmemory', '0'],
  ['CONFIG', 'SET', SECRET, 'requirepass'],
  ['CONFIG', 'SET', 'maxmemory', '0', SECRET],
  ['CONFIG', 'SETT', 'requirepass', SECRET],
  ['ACL', 'SETUSER', 'joe', 'on', `>${SECRET}`],
  ['ACL', 'SETUSER', SECRET],
  ['ACL', 'DRYRUN', 'default', 'AUTH', SECRET],
  ['COMMAND', 'GETKEYS', 'AUTH', SECRET],
  ['COMMAND', 'GETKEYSANDFLAGS', 'AUTH', SECRET],
  ['MIGRATE', 'h', '1', 'k', '0', '10', 'AUTH', SECRET],
  ['MONITOR', SECRET],
]

/** Everything that a node keeps and shows of commands. */
const SHOWN: readonly (readonly string[])[] = [
  ['SLOWLOG', 'GET', '-1'],
  ['CLIENT', 'LIST'],
  ['CLIENT', 'INFO'],
  ['ACL', 'LOG'],
  ['INFO', 'everything'],
  ['LATENCY', 'LATEST'],
  ['LATENCY', 'HISTOGRAM'],
  ['LATENCY', 'DOCTOR'],
  ['CONFIG', 'GET', '*'],
]

function bytesOf(reply: Reply): string {
  return JSON.stringify(reply, (_key, value: unknown) => {
    if (typeof value === 'bigint') return String(value)
    const { type, data } = (value ?? {}) as { type?: string; data?: number[] }
    return type === 'Buffer' ? Buffer.from(data ?? []).toString('latin1') : value
  })
}

test('no secret is kept or shown, whatever command contains it', () => {
  const rig = new Rig({ mode: 'standalone' })
  const setup = rig.client()
  const monitored: Reply[] = []
  Object.assign(rig.client(), { push: (line: Reply) => monitored.push(line) }).ask('MONITOR')
  setup.ask('CONFIG', 'SET', 'slowlog-log-slower-than', '0')
  setup.ask('CONFIG', 'SET', 'slowlog-max-len', '10000')
  // One of the commands closes the default user.
  const open = (): unknown => setup.ask('ACL', 'SETUSER', 'default', 'nopass')
  for (const server of ['resp', 'grpc'] as const) {
    for (const args of SAID) {
      open()
      rig.client(server === 'resp', server).await(...args)
    }
  }
  for (const args of SAID) {
    open()
    const client = rig.client()
    client.ask('MULTI')
    client.await(...args)
    client.ask('PING')
    client.await('EXEC')
  }
  const slow = bytesOf(setup.ask('SLOWLOG', 'GET', '-1'))
  assert.match(slow, /requirepass/i)
  assert.match(slow, /setuser/i)
  const lines = monitored.map(bytesOf).join()
  assert.match(lines, /HELLO.*GETKEYSANDFLAGS.*EXEC/)
  assert.doesNotMatch(lines, new RegExp(SECRET))
  for (const args of SHOWN)
    assert.doesNotMatch(bytesOf(setup.ask(...args)), new RegExp(SECRET), args.join(' '))
})
