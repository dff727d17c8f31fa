// The audit log: one line for each change by an administrator, without secrets, however it ends.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LogLines } from '../../support/logger.ts'
import { Rig, type RigClient } from './rig.ts'

const SECRET = 'hunter2'

type Line = {
  readonly user: string
  readonly address: string
  readonly door: string
  readonly command: readonly string[]
  readonly outcome: string
  readonly omitted?: number
}

/** A rig, a client that may do everything, and the audit lines so far. */
function audited(): { rig: Rig; admin: RigClient; lines: () => readonly Line[] } {
  const log = new LogLines()
  const rig = new Rig({ mode: 'standalone', logger: log })
  const lines = (): readonly Line[] =>
    log.lines
      .filter(line => line.startsWith('info audit '))
      .map(line => JSON.parse(line.slice('info audit '.length)))
  return { rig, admin: rig.client(), lines }
}

test('changes of users, settings and keys are told, without passwords and payloads', () => {
  const { rig, admin, lines } = audited()
  const commands = [
    ['ACL', 'SETUSER', 'shop', 'on', `>${SECRET}`, '~orders:*', '+get'],
    ['ACL', 'SETUSER', 'shop', SECRET],
    ['ACL', 'QUOTA', 'shop', 'commands', '5'],
    ['CONFIG', 'SET', 'maxmemory', '1gb'],
    ['CONFIG', 'SET', 'requirepass', SECRET],
    ['CLIENT', 'KILL', 'ID', '2'],
    ['ACL', 'DELUSER', 'shop'],
    ['FLUSHALL'],
  ]
  rig.client()
  for (const words of commands) admin.await(...words)
  // Neither ordinary writes are, nor questions, nor what changes nothing.
  for (const words of [
    ['SET', 'k', 'v'],
    ['DEL', 'k'],
    ['CLIENT', 'KILL', 'ID', '99'],
    ['ACL', 'QUOTA'],
    ['CONFIG', 'GET', '*'],
  ])
    admin.await(...words)
  const hidden = '(redacted)'
  assert.deepEqual(
    lines().map(({ command, outcome }) => [outcome, command.join(' ')]),
    [
      ['OK', `ACL SETUSER shop on ${hidden} ~orders:* +get`],
      ['ERR', `ACL SETUSER shop ${hidden}`],
      ['OK', 'ACL QUOTA shop commands 5'],
      ['OK', 'CONFIG SET maxmemory 1gb'],
      ['OK', `CONFIG SET requirepass ${hidden}`],
      ['OK', 'CLIENT KILL ID 2'],
      ['OK', 'ACL DELUSER shop'],
      ['OK', 'FLUSHALL'],
    ],
  )
  const [first] = lines()
  assert.deepEqual([first?.user, first?.address, first?.door], ['default', '10.0.0.1:5000', 'resp'])
  assert.equal(JSON.stringify(lines()).includes(SECRET), false)
})

test('a client that leaves at once, or uses a transaction, is told of, too', () => {
  const { rig, admin, lines } = audited()
  rig.shard().manual = true
  const hasty = rig.client()
  hasty.send('FLUSHALL')
  rig.broker.disconnect(hasty.session)
  assert.deepEqual(lines().at(-1)?.command, ['FLUSHALL'])
  assert.equal(lines().at(-1)?.outcome, 'no reply')
  rig.shard().manual = false
  for (const words of [['MULTI'], ['FLUSHALL'], ['CONFIG', 'SET', 'maxmemory', '1gb'], ['EXEC']])
    admin.await(...words)
  assert.deepEqual(
    lines()
      .slice(1)
      .map(({ command, outcome }) => `${command[0]} ${outcome}`),
    ['FLUSHALL QUEUED', 'CONFIG QUEUED', 'CONFIG OK'],
  )
})

test('refused commands and failed logins are told, and a flood of them is bounded', () => {
  const { rig, admin, lines } = audited()
  admin.await('ACL', 'SETUSER', 'guest', 'on', '>g', '+ping')
  const guest = rig.client()
  guest.await('AUTH', 'guest', 'g')
  guest.await('FLUSHALL')
  guest.await('AUTH', 'guest', SECRET)
  assert.deepEqual(
    lines()
      .slice(1)
      .map(({ user, command, outcome }) => [user, command[0], outcome]),
    [
      ['guest', 'FLUSHALL', 'NOPERM'],
      ['guest', 'AUTH', 'WRONGPASS'],
    ],
  )
  rig.clock.advance(10_000)
  const before = lines().length
  for (let i = 0; i < 100; i += 1) guest.ask('FLUSHALL')
  assert.equal(lines().length, before + 10)
  // What takes effect is told all the same.
  admin.await('FLUSHALL')
  assert.equal(lines().at(-1)?.omitted, 90)
})

test('audit-flood: a command that takes effect a thousand times has a hundred lines a second, and hides no other', () => {
  const { rig, admin, lines } = audited()
  for (let i = 0; i < 1_000; i += 1) admin.ask('CONFIG', 'SET', 'maxmemory', '1gb')
  assert.equal(lines().length, 100)
  admin.await('ACL', 'SETUSER', 'guest', 'on')
  assert.deepEqual([lines().at(-1)?.command[0], lines().at(-1)?.omitted], ['ACL', 900])
  rig.clock.advance(1_000)
  admin.ask('CONFIG', 'SET', 'maxmemory', '1gb')
  assert.equal(lines().length, 102)
})

test('a password in the place of a name is not told', () => {
  const { rig, admin, lines } = audited()
  rig.client().await('AUTH', SECRET, 'default')
  admin.await('ACL', 'SETUSER', `>${SECRET}`)
  assert.deepEqual(
    lines().map(({ user, command }) => [user, command.join(' ')]),
    [
      ['(unknown)', 'AUTH'],
      ['default', 'ACL SETUSER (redacted)'],
    ],
  )
})

test('a wrong AUTH within a gRPC call is told with its server', () => {
  const { rig, lines } = audited()
  rig.client(false, 'grpc').await('AUTH', 'nobody', 'wrong')
  rig.client().await('AUTH', 'nobody', 'wrong')
  assert.deepEqual(
    lines().map(({ door }) => door),
    ['grpc', 'resp'],
  )
})

test('strangers cannot hide what a user tried', () => {
  const { rig, admin, lines } = audited()
  admin.await('ACL', 'SETUSER', 'guest', 'on', '>g', '+ping')
  const guest = rig.client()
  guest.await('AUTH', 'guest', 'g')
  admin.await('ACL', 'SETUSER', 'default', 'resetpass', '>p')
  const stranger = rig.client()
  for (let i = 0; i < 100; i += 1) stranger.ask('FLUSHALL')
  guest.ask('FLUSHALL')
  const failed = lines().filter(({ outcome }) => outcome !== 'OK')
  assert.equal(failed.length, 11)
  assert.deepEqual([failed.at(-1)?.user, failed.at(-1)?.omitted], ['guest', 90])
})
