// The meta shard's machine: the map changes by commands in the log, and nothing else.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Argv } from '../../../src/base/argv.ts'
import { crc32c } from '../../../src/base/crc32c.ts'
import { limits } from '../../../src/base/limits.ts'
import { fitsEntry } from '../../../src/base/multibulk.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../src/base/payload.ts'
import {
  acknowledgeRecoveryCommand,
  bootstrapCommand,
  MetaMachine,
  type MetaReply,
  registerCommand,
  usersCommand,
} from '../../../src/topology/meta-machine.ts'
import { place } from '../../../src/topology/placement.ts'
import type { NodeInfo } from '../../../src/topology/slot-map.ts'

const node = (id: number, over: Partial<NodeInfo> = {}): NodeInfo => ({
  id,
  name: `n${id}`,
  incarnation: `${id}`.repeat(32),
  hostLabel: `h${id}`,
  resp: { host: '127.0.0.1', port: 7000 + id },
  grpc: { host: '127.0.0.1', port: 7100 + id },
  peer: { host: '127.0.0.1', port: 7200 + id },
  admin: { host: '127.0.0.1', port: 7300 + id },
  ...over,
})

function payloadOf(...commands: Argv[]): Buffer {
  const header = Buffer.alloc(PAYLOAD_HEADER_BYTES)
  writePayloadHeader(header, 1000, commands.length)
  return Buffer.concat([
    header,
    ...commands.map(each => each.buffer.subarray(each.start, each.end)),
  ])
}

function apply(machine: MetaMachine, ...commands: Argv[]): MetaReply[] {
  const outcomes: MetaReply[] = []
  machine.begin(payloadOf(...commands), 1, outcomes)
  return outcomes
}

const nodes = [node(1), node(2), node(3)]
const bootstrap = bootstrapCommand({ clusterId: 'c'.repeat(32), nodes, shards: place(nodes, 3, 3) })

test('the first bootstrap creates the map at epoch 1, a second one is refused', () => {
  const machine = new MetaMachine()
  assert.equal(machine.map.epoch, 0)
  assert.deepEqual(
    apply(machine, bootstrap, bootstrap).map(reply => reply.refused),
    [null, 'the cluster exists'],
  )
  assert.equal(machine.map.epoch, 1)
  assert.equal(machine.map.ownerOf(0), 1)
  assert.equal(machine.map.ownerOf(16383), 3)
})

test('the entry that makes the cluster sets the password of `default`, and no other one does', () => {
  const machine = new MetaMachine()
  const facts = { clusterId: 'c'.repeat(32), nodes, shards: place(nodes, 3, 3) }
  const closed = bootstrapCommand({ ...facts, defaultRules: 'on #hash' })
  apply(machine, closed, bootstrapCommand({ ...facts, defaultRules: 'on #other' }))
  const row = { name: 'default', rules: 'on #hash', since: 1 }
  assert.deepEqual([...machine.users.rows.values()], [row])
  assert.equal(machine.users.version, 1)
  assert.equal(apply(machine, usersCommand({ id: 'a', base: 1, edits: [] }))[0]?.refused, null)
})

test('a change of addresses increases the epoch', () => {
  const machine = new MetaMachine()
  apply(machine, bootstrap)
  const moved = node(2, { resp: { host: '10.0.0.2', port: 7002 } })
  assert.deepEqual(apply(machine, registerCommand(moved)), [{ refused: null }])
  assert.equal(machine.map.epoch, 2)
  assert.deepEqual(machine.map.nodes.get(2)?.resp, { host: '10.0.0.2', port: 7002 })
  assert.deepEqual([...machine.map.nodes.keys()], [1, 2, 3])
})

test('a node with another data directory is not accepted as the member', () => {
  const machine = new MetaMachine()
  apply(machine, bootstrap)
  const [reply] = apply(machine, registerCommand(node(2, { incarnation: 'f'.repeat(32) })))
  assert.match(reply?.refused ?? '', /another data directory/)
  assert.equal(machine.map.nodes.get(2)?.incarnation, '2'.repeat(32))
})

test('a snapshot read in small pieces restores the same map and digest', () => {
  const machine = new MetaMachine()
  apply(machine, bootstrap)
  const reader = machine.snapshot()
  const restored = new MetaMachine()
  const writer = restored.restore()
  for (let chunk = reader.next(7); chunk !== null; chunk = reader.next(7)) writer.write(chunk)
  writer.finish()
  assert.equal(restored.digest(), machine.digest())
  assert.deepEqual(restored.map, machine.map)
})

test('a recovered cluster keeps the notice of possible losses until it is acknowledged', () => {
  const machine = new MetaMachine()
  apply(machine, bootstrap)
  const recovery = { at: '2026-01-02T03:04:05.000Z', losses: ['shard 1: all'] }
  const incarnations = new Map([1, 2, 3].map(id => [id, `${id + 6}`.repeat(32)]))
  machine.recover({ clusterId: 'd'.repeat(32), incarnations, forgetsUsers: false, recovery })
  assert.deepEqual([machine.map.epoch, machine.map.clusterId], [2, 'd'.repeat(32)])
  assert.equal(machine.map.nodes.get(3)?.incarnation, '9'.repeat(32))

  const restored = new MetaMachine()
  const writer = restored.restore()
  writer.write(machine.snapshot().next(1_000_000) ?? new Uint8Array())
  writer.finish()
  apply(restored, registerCommand({ ...node(2), incarnation: '8'.repeat(32), hostLabel: 'x' }))
  assert.deepEqual(restored.map.recovery, recovery)
  const [early, late] = apply(
    restored,
    acknowledgeRecoveryCommand('2025-01-02T03:04:05.000Z'),
    acknowledgeRecoveryCommand(recovery.at),
  )
  assert.match(early?.refused ?? '', /no recovery of that time/)
  assert.equal(late?.refused, null)
  assert.equal(restored.map.recovery, null)
})

function restoredFrom(machine: MetaMachine): MetaMachine {
  const copy = new MetaMachine()
  const writer = copy.restore()
  const reader = machine.snapshot()
  for (let chunk = reader.next(7); chunk !== null; chunk = reader.next(7)) writer.write(chunk)
  writer.finish()
  return copy
}

function snapshotText(machine: MetaMachine): string {
  return Buffer.from(machine.snapshot().next(1 << 20) ?? []).toString()
}

test('users do not raise the epoch of the map, and are in snapshots once there are any', () => {
  const machine = new MetaMachine()
  apply(machine, bootstrap)
  machine.takeChanged()
  assert.doesNotMatch(snapshotText(machine), /users/)
  const edits = [['ann\xff', 'on ~*']] as const
  assert.deepEqual(apply(machine, usersCommand({ id: 'a', base: 0, edits })), [{ refused: null }])
  assert.equal(machine.map.epoch, 1)
  assert.equal(machine.takeChanged(), false)
  assert.deepEqual(restoredFrom(machine).users, machine.users)
  assert.equal(machine.users.rows.get('ann\xff')?.rules, 'on ~*')
})

test('a change that is applied twice takes effect once, and the observer hears of both', () => {
  const machine = new MetaMachine()
  const heard: unknown[] = []
  machine.observer = { changed: (...what) => heard.push(what), replaced: () => {} }
  const change = usersCommand({ id: 'a', base: 0, edits: [['ann', 'on']] })
  apply(machine, change, change)
  assert.equal(machine.users.version, 1)
  assert.deepEqual(heard, [
    ['a', null, 1000],
    ['a', 'the users have changed meanwhile', 1000],
  ])
})

test('a recovered cluster keeps its users', () => {
  const machine = new MetaMachine()
  apply(machine, bootstrap, usersCommand({ id: 'a', base: 0, edits: [['ann', 'on']] }))
  const incarnations = new Map(nodes.map(({ id }) => [id, 'f'.repeat(32)]))
  const recovery = { at: '2026-01-01T00:00:00.000Z', losses: [] }
  machine.recover({ clusterId: 'd'.repeat(32), incarnations, forgetsUsers: false, recovery })
  assert.deepEqual([...restoredFrom(machine).users.rows.keys()], ['ann'])
  machine.recover({ clusterId: 'e'.repeat(32), incarnations, forgetsUsers: true, recovery })
  assert.deepEqual([machine.users.rows.size, machine.users.version], [0, 2])
})

test('the longest name that a user may have fits an entry, whatever its bytes', () => {
  const machine = new MetaMachine()
  const name = '\x01'.repeat(limits.userNameBytesMax)
  const rules = `~${'\x01'.repeat(limits.userRulesBytesMax - 1)}`
  const command = usersCommand({ id: 'a', base: 0, edits: [[name, rules]] })
  assert.ok(command.end <= limits.userChangeBytesMax && fitsEntry(command))
  assert.deepEqual(apply(machine, command), [{ refused: null }])
})

test('a build that does not know users can neither restore them nor look the same', () => {
  const machine = new MetaMachine()
  assert.match(snapshotText(machine), /^{"version":1,/)
  const change = usersCommand({ id: 'a', base: 0, edits: [['ann', 'on']] })
  apply(machine, change)
  assert.match(snapshotText(machine), /^{"version":2,/)
  // Such a build passes over the command, and counts the entry.
  assert.notEqual(machine.digest(), crc32c(payloadOf(change), 0))
})
