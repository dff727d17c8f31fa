// A snapshot of the meta shard with users, frozen: in every later build they must still get in, with the same rights.
//
// Made anew, on purpose: GOLDEN_WRITE=1 npx node --test test/golden/formats/users.test.ts

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { firstUserRules } from '../../../src/broker/acl/first-user.ts'
import { NO_QUOTAS } from '../../../src/broker/acl/quotas.ts'
import { User } from '../../../src/broker/acl/user.ts'
import { storedText, userOf } from '../../../src/broker/acl/user-text.ts'
import { isError } from '../../../src/machine/command.ts'
import { ProposalBatch } from '../../../src/replica/batch.ts'
import { sha256 } from '../../../src/system/sha256.ts'
import {
  bootstrapCommand,
  MetaMachine,
  type MetaReply,
  usersCommand,
} from '../../../src/topology/meta-machine.ts'
import { dryRun, index, userWith } from '../../unit/broker/acl/rig.ts'

const PATH = new URL('./users.txt', import.meta.url)
const REQUESTER = { closed: false, answer() {}, fail() {} }
const SHOP = 'on >secret ~orders:* %R~stock:* &orders:* +@stream -@dangerous +cluster|shards'

function snapshot(): string {
  const user = userWith(...SHOP.split(' '), '(~prices:* +get)')
  const shop = storedText(new User('shop', { ...user, quotas: { ...NO_QUOTAS, commands: 100 } }))
  const defaultRules = firstUserRules('first', sha256)
  const batch = new ProposalBatch<MetaReply>()
  const cluster = { clusterId: 'c'.repeat(32), nodes: [], shards: [], defaultRules }
  batch.add(REQUESTER, 0, bootstrapCommand(cluster), null)
  batch.add(REQUESTER, 0, usersCommand({ id: '1', base: 1, edits: [['shop', shop]] }), null)
  const machine = new MetaMachine()
  machine.begin(batch.seal(1_700_000_000_000).payload, 1, null)
  return Buffer.from(machine.snapshot().next(1_000_000) ?? []).toString()
}

test('the users of a released snapshot can log in, and have the rights that they had', () => {
  const { GOLDEN_WRITE } = process.env
  if (GOLDEN_WRITE === '1') writeFileSync(PATH, `${snapshot()}\n`)
  const frozen = readFileSync(PATH, 'utf8')
  assert.equal(`${snapshot()}\n`, frozen)
  const machine = new MetaMachine()
  const restoring = machine.restore()
  restoring.write(Buffer.from(frozen))
  restoring.finish()
  const login = (name: string, password: string): User => {
    const user = userOf(name, machine.users.rows.get(name)?.rules ?? '', index.acl)
    assert.ok(!isError(user) && user.isOn, name)
    assert.notEqual(user.proofOf(Buffer.from(password), sha256), null)
    return user
  }
  assert.ok(login('default', 'first').isUnrestricted)
  const shop = login('shop', 'secret')
  for (const line of ['XADD orders:1 * a 1', 'XLEN stock:1', 'GET prices:1', 'CLUSTER SHARDS'])
    assert.equal(dryRun(shop, ...line.split(' ')), 'OK', line)
  for (const line of ['XADD stock:1 * a 1', 'GET orders:1', 'CLIENT PAUSE 1'])
    assert.notEqual(dryRun(shop, ...line.split(' ')), 'OK', line)
  assert.equal(shop.quotas.commands, 100)
})
