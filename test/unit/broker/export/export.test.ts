// SYNC and SLOTCAST EXPORT at one broker: what is in a cut, who may have it, and when it ends.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../../src/base/level.ts'
import { type MoveStep, moveCommand } from '../../../../src/base/move-steps.ts'
import { slotOfKey } from '../../../../src/base/slot.ts'
import { SILENT_MS_MAX } from '../../../../src/broker/export/node-export.ts'
import { RdbFileWriter } from '../../../../src/machine/export/rdb-file.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { plain } from '../../machine/run.ts'
import { Rig, type RigClient } from '../rig.ts'

function standalone(): { rig: Rig; client: RigClient } {
  const rig = new Rig({ mode: 'standalone', level: LEVELS.max })
  return { rig, client: rig.client() }
}

function begin(rig: Rig, id = 'x'): unknown {
  const client = rig.client()
  client.send('SLOTCAST', 'EXPORT', 'BEGIN', id)
  for (let i = 0; i < 10 && client.answers.length === 0; i += 1) rig.clock.advance(50)
  return plain(client.answers[0]?.reply as Reply)
}

/** The RDB file of the export `x`. */
function fileOf(rig: Rig): { text: string; keys: number } {
  const file = new RdbFileWriter(11)
  const pieces: Buffer[] = []
  for (let offset = 0; file.nodes === 0;) {
    const reply = rig.client().ask('SLOTCAST', 'EXPORT', 'READ', 'x', String(offset))
    assert.equal(reply.kind, 'bulk')
    offset += reply.bytes.length
    pieces.push(...file.write(reply.bytes))
  }
  return { text: Buffer.concat([...pieces, ...file.finish()]).latin1Slice(), keys: file.keys }
}

/** A client of SYNC that takes a piece only when the test says so. */
function syncing(rig: Rig): { client: RigClient; pieces: Buffer[]; take(): void } {
  const client = rig.client()
  const pieces: Buffer[] = []
  let written = (): void => {}
  Object.assign(client, {
    sendRaw(bytes: Buffer, done: () => void) {
      pieces.push(bytes)
      written = done
    },
    cut: (reason: string) => client.close(reason),
  })
  client.ask('REPLCONF', 'capa', 'eof', 'rdb-only', '1')
  client.send('SYNC')
  for (let i = 0; i < 3; i += 1) rig.clock.advance(50)
  const take = (): void => {
    written()
    rig.clock.turn()
  }
  return { client, pieces, take }
}

function isCut(rig: Rig): boolean {
  return rig.shard().machine.keyspace.guards.isActive
}

test('an export has all databases as of its beginning, without what had expired', () => {
  const { rig, client } = standalone()
  client.ask('MSET', 'changed', 'old-1', 'removed', 'old-2')
  client.ask('SET', 'expired', 'new-1', 'PX', '1')
  client.ask('SELECT', '3')
  client.ask('RPUSH', 'third', 'old-3')
  rig.clock.advance(5)
  assert.deepEqual(begin(rig), [0, 16_383])
  client.ask('RPUSH', 'third', 'new-2')
  client.ask('SWAPDB', '0', '3')
  client.ask('MSET', 'changed', 'new-3', 'added', 'new-4')
  client.ask('FLUSHALL')
  const { text, keys } = fileOf(rig)
  assert.deepEqual([keys, text.match(/(old|new)-\d/g)], [3, ['old-1', 'old-2', 'old-3']])
  assert.ok(text.includes('\xfe\x03\x01\x05third'))
})

test('slots that are fenced or have left are not in an export', () => {
  const rig = new Rig({ level: LEVELS.max })
  const step = (move: MoveStep): unknown =>
    rig
      .shard()
      .propose({ closed: false, answer() {}, fail() {} }, 0, moveCommand(move), null, false)
  const slot = slotOfKey('b')
  step({ kind: 'own', ranges: [{ first: 0, last: 5460 }] })
  for (const key of ['b', 'f']) assert.equal(plain(rig.client().ask('SET', key, '1')), '+OK')
  step({ kind: 'fence', move: 1, ranges: [{ first: slot, last: slot }] })
  for (const next of [null, { kind: 'drop', move: 1 } as const]) {
    if (next !== null) step(next)
    assert.deepEqual(begin(rig), [0, slot - 1, slot + 1, 5460])
    assert.equal(fileOf(rig).keys, 1)
  }
})

test('a shard is cut only in a read, and a leader that is deposed cuts nothing', () => {
  const { rig, client } = standalone()
  rig.shard().manual = true
  client.send('SLOTCAST', 'EXPORT', 'BEGIN', 'x')
  rig.clock.advance(100)
  assert.deepEqual([client.heard, isCut(rig)], [[], false])
  rig.shard().fail('moved')
  assert.match(client.heard.join(), /^TRYAGAIN/)
})

test('a node has one export, until it is ended, silent, or in the way of writes', () => {
  const { rig, client } = standalone()
  const ask = (...words: string[]) => plain(client.ask('SLOTCAST', 'EXPORT', ...words))
  begin(rig)
  assert.match(String(begin(rig, 'y')), /one export at a time/)
  assert.match(String(ask('READ', 'y', '0')), /no such export/)
  assert.match(String(ask('READ', 'x', '5')), /is at offset 0/)
  rig.clock.advance(SILENT_MS_MAX - 1_000)
  assert.equal(ask('KEEP', 'x'), '+OK')
  rig.clock.advance(SILENT_MS_MAX - 1_000)
  assert.ok(isCut(rig))
  rig.clock.advance(1_000)
  assert.ok(!isCut(rig))
  begin(rig, 'y')
  assert.deepEqual([isCut(rig), ask('END', 'y'), isCut(rig)], [true, '+OK', false])
  begin(rig)
  rig.memoryFull = true
  rig.clock.advance(1_000)
  assert.ok(!isCut(rig))
  // Data must be able to leave a node that is full.
  begin(rig)
  rig.clock.advance(5_000)
  assert.ok(isCut(rig))
})

test('only a user who may read all keys gets them', () => {
  const { rig, client } = standalone()
  client.await('ACL', 'SETUSER', 'some', 'on', 'nopass', '+@all', '~a*', '%W~*')
  client.await('ACL', 'SETUSER', 'all', 'on', 'nopass', '+@all', '%R~*')
  for (const [user, expected] of [
    ['some', /^!NOPERM/],
    ['all', /^!ERR/],
  ] as const) {
    const other = rig.client()
    assert.equal(plain(other.await('AUTH', user, 'any')), '+OK')
    assert.match(String(plain(other.ask('SYNC'))), expected)
    assert.match(String(plain(other.ask('SLOTCAST', 'EXPORT', 'READ', 'x', '0'))), expected)
  }
})

test('SYNC makes a small piece only when the one before is taken', () => {
  const { rig, client } = standalone()
  client.ask('RPUSH', 'list', Buffer.alloc(2_000_000, 'x'), 'y'.repeat(20_000))
  const transfer = syncing(rig)
  const { pieces } = transfer
  for (let count = 1; transfer.client.closed === null; count += 1) {
    assert.equal(pieces.length, count)
    transfer.take()
  }
  assert.ok(pieces.every(({ length }) => length <= 128 * 1024))
  const text = Buffer.concat(pieces).latin1Slice()
  assert.equal(text.slice(0, 56), `$EOF:${text.slice(-40)}\r\nREDIS0011`)
  assert.deepEqual([transfer.client.heard, isCut(rig)], [['OK'], false])
})

test('SYNC ends without its mark when the client is silent, and makes way when it is gone', () => {
  const { rig } = standalone()
  const first = syncing(rig)
  assert.match(syncing(rig).client.heard.join(), /one export at a time/)
  first.client.close('gone')
  const second = syncing(rig)
  rig.clock.advance(SILENT_MS_MAX)
  assert.match(String(second.client.closed), /silent for 60 seconds/)
  assert.deepEqual([second.pieces.length, isCut(rig)], [1, false])
})

test('SYNC is refused to a replica, and by a node that leads nothing', () => {
  const { rig, client } = standalone()
  for (const words of [['SYNC'], ['PSYNC', '?', '-1'], ['REPLCONF', 'listening-port', '1']])
    assert.match(String(plain(client.ask(...words))), /no replication stream/)
  rig.shard().isLeader = false
  assert.match(syncing(rig).client.heard.join(), /leads no shard/)
})
