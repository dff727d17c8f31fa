// Producer marks at the broker: each user has producers of its own.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import type { ProducerMark } from '../../../src/broker/ports.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { sha256 } from '../../../src/system/sha256.ts'
import { Rig, type RigClient } from './rig.ts'

const MARK = { id: 'importer', epoch: 3, sequence: 1 }

/** A standalone node, and a login for clients of `billing`, `eve` and `default`. */
function shared(): { rig: Rig; login: (name: string) => RigClient } {
  const rig = new Rig({ clusterEnabled: false })
  for (const name of ['billing', 'eve'])
    rig.client().await('ACL', 'SETUSER', name, 'on', '>s', '~*', '+@all')
  const login = (name: string): RigClient => {
    const client = rig.client()
    if (name !== 'default') client.await('AUTH', name, 's')
    return client
  }
  return { rig, login }
}

function ask(rig: Rig, client: RigClient, mark: ProducerMark, line: string): Reply | undefined {
  rig.broker.execute(client.session, Argv.of(...line.split(' ')), 0, mark)
  return client.answers.at(-1)?.reply
}

const number = (value: number): Reply => ({ kind: 'integer', value })

test('stolen-marks: a user neither takes the numbers of another one nor gets its replies', () => {
  const { rig, login } = shared()
  const clients = ['eve', 'billing', 'default'].map(login)
  const counts = clients.map(client => ask(rig, client, MARK, 'INCR n'))
  assert.deepEqual(counts, [1, 2, 3].map(number))
  // A retry gets the first reply, also on another connection of the same user.
  assert.deepEqual(ask(rig, login('billing'), MARK, 'INCR n'), number(2))
  assert.deepEqual(ask(rig, login('default'), MARK, 'INCR n'), number(3))
})

test('a user fences only its own producers', () => {
  const { rig, login } = shared()
  ask(rig, login('eve'), { ...MARK, epoch: 0xffff_ffff }, 'INCR n')
  assert.deepEqual(ask(rig, login('billing'), MARK, 'INCR n'), number(2))
})

test('the marks of transactions and of held commands belong to their user, too', () => {
  const { rig, login } = shared()
  const [eve, billing] = [login('eve'), login('billing')]
  for (const client of [eve, billing]) {
    client.ask('MULTI')
    client.ask('INCR', 'n')
    ask(rig, client, MARK, 'EXEC')
  }
  assert.deepEqual(billing.answers.at(-1)?.reply, { kind: 'array', items: [number(2)] })
  login('default').ask('CLIENT', 'PAUSE', '100', 'WRITE')
  for (const client of [eve, billing]) ask(rig, client, { ...MARK, sequence: 2 }, 'INCR n')
  rig.clock.advance(100)
  assert.deepEqual(
    [eve, billing].map(client => client.answers.at(-1)?.reply),
    [3, 4].map(number),
  )
})

test('the log has the same id at every node, so that a retry may come to another one', () => {
  const { login } = shared()
  const idOf = (name: string) => login(name).session.account.owned(MARK)?.id
  assert.equal(idOf('default'), 'importer')
  assert.equal(idOf('eve'), `${sha256(Buffer.from('eve')).slice(0, 16)} importer`)
})

test('the longest id of a client fits the log with its user', () => {
  const { rig, login } = shared()
  const billing = login('billing')
  const mark = { ...MARK, id: 'q'.repeat(238) }
  for (let i = 0; i < 2; i += 1) assert.deepEqual(ask(rig, billing, mark, 'INCR n'), number(1))
  assert.deepEqual(ask(rig, billing, { ...mark, id: 'q'.repeat(237) }, 'INCR n'), number(2))
})
