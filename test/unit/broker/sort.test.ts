// What the broker decides about SORT, and about commands that add more bytes than they bring.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SCRIPTING_LEVEL as level } from '../../../src/base/level.ts'
import { limits } from '../../../src/base/limits.ts'
import { sealed } from '../machine/encoding/rdb/payloads.ts'
import { plain } from '../machine/run.ts'
import { Rig, type RigClient } from './rig.ts'

function ask(client: RigClient, line: string): unknown {
  return plain(client.await(...line.split(' ')))
}

test('in a cluster a pattern must name keys of the same slot, whatever the element is', () => {
  const client = new Rig({ level }).client()
  ask(client, 'RPUSH {b}l 1 2')
  ask(client, 'MSET {b}w1 9 {b}w2 8')
  assert.deepEqual(ask(client, 'SORT {b}l BY {b}w* GET # GET {b}w*'), ['2', '8', '1', '9'])
  assert.deepEqual(ask(client, 'SORT_RO {b}l BY nosort DESC'), ['2', '1'])
  for (const pattern of ['w*', '{c}w*', '*{b}', '{b*}', '{}{b}*', '{{b}*'])
    for (const option of ['BY', 'GET'])
      assert.match(
        String(ask(client, `SORT_RO {b}l ${option} ${pattern}`)),
        new RegExp(`^!ERR ${option} option of SORT denied in Cluster mode`),
        pattern,
      )
  assert.match(String(ask(client, 'SORT {b}l STORE {f}l')), /^!CROSSSLOT/)
  ask(client, 'MULTI')
  ask(client, 'SORT {b}l GET w*')
  assert.match(String(ask(client, 'EXEC')), /EXECABORT|denied in Cluster mode/)
})

test('a pattern needs the right to read all keys, and STORE the right to write its key', () => {
  const rig = new Rig({ level })
  const [admin, client] = [rig.client(), rig.client()]
  ask(admin, 'RPUSH {b}l 1')
  ask(admin, 'SET {b}secret1 7')
  ask(admin, 'ACL SETUSER u on nopass +sort +sort_ro ~{b}l %W~{b}out')
  ask(client, 'AUTH u any')
  for (const option of ['BY', 'GET'])
    assert.equal(
      ask(client, `SORT_RO {b}l ${option} {b}secret*`),
      `!ERR ${option} option of SORT denied due to insufficient ACL permissions.`,
    )
  assert.equal(ask(client, 'SORT {b}l BY nosort STORE {b}out'), 1)
  assert.match(String(ask(client, 'SORT {b}l STORE {b}out STORE {b}secret1')), /^!NOPERM/)
  ask(admin, 'ACL SETUSER u %R~*')
  assert.deepEqual(ask(client, 'SORT {b}l GET {b}secret*'), ['7'])
})

test('SORT refuses to read too many keys, and leaves its destination as it was', () => {
  const client = new Rig({ level }).client()
  const size = 1000
  ask(client, `RPUSH {b}l${' 1'.repeat(size)}`)
  ask(client, 'SET {b}out old')
  const getters = ' GET #'.repeat(limits.sortReadsMax / size)
  assert.match(String(ask(client, `SORT {b}l${getters} STORE {b}out`)), /^!ERR SORT would read/)
  ask(client, 'SETRANGE {b}w1 1000000 x')
  for (const use of ['GET {b}w*', 'ALPHA BY {b}w*'])
    assert.match(
      String(ask(client, `SORT {b}l ${use} STORE {b}out`)),
      /^!ERR the reply is too large/,
    )
  assert.equal(ask(client, 'GET {b}out'), 'old')
  assert.equal(
    ask(client, `SORT {b}l${getters} LIMIT 0 1 STORE {b}out`),
    limits.sortReadsMax / size,
  )
})

test('zeros before an offset and compressed strings count as memory, alone and in transactions', () => {
  const client = new Rig({ level }).client()
  ask(client, 'CONFIG SET maxmemory 2500000')
  assert.match(String(ask(client, 'SETRANGE b 9000000 x')), /^!OOM/)
  assert.match(String(ask(client, 'SETBIT b 72000000 1')), /^!OOM/)
  const runs = Buffer.alloc(30_000 * 3, 'e0ff00', 'hex')
  const payload = sealed(['00 c3 8000015f92 800078d981 0061', runs])
  assert.match(String(plain(client.await('RESTORE', 'b', '0', payload))), /^!OOM/)
  ask(client, 'MULTI')
  for (let i = 0; i < 9; i += 1) ask(client, `SETRANGE {b}${i} 1000000 x`)
  assert.match(String(ask(client, 'EXEC')), /^!EXECABORT .*OOM/)
  assert.equal(ask(client, 'SETRANGE b 1000000 x'), 1_000_001)
})

test('hashes, SORT and parts of strings wait until all nodes know them', () => {
  const client = new Rig({ level: level - 1 }).client()
  for (const line of ['HSET b f v', 'HGET b f', 'SORT b', 'SORT_RO b', 'SETBIT b 0 1', 'LCS b b'])
    assert.equal(ask(client, line), '!ERR not before all nodes are upgraded', line)
})
