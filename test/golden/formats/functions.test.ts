// The bytes of a function's call in a shard's log, and of libraries in the meta shard (docs/internals/formats.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { libraryId } from '../../../src/machine/lua/library.ts'
import { calleeWord } from '../../../src/machine/scripts/callee.ts'
import { librariesCommand } from '../../../src/topology/meta-machine.ts'
import { decodeMetaState, encodeMetaState } from '../../../src/topology/meta-snapshot.ts'

const ROW =
  '{"name":"l","code":"IyE=","functions":[{"name":"f","description":null,"flags":["no-writes"]}]}'

test('a call names its library, its flags and its function', () => {
  const id = libraryId('0123456789'.repeat(4))
  const flags = ['no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys']
  assert.equal(id, 'L123456789012345678901234567890123456789')
  assert.deepEqual(
    flags.map(flag => calleeWord(id, 'f', [flag]).slice(id.length)),
    ['01f', '02f', '04f', '08f', '16f'],
  )
})

test('the meta shard keeps libraries in version 4 of its snapshot', () => {
  const command = librariesCommand({ id: 'a', base: 0, removed: ['m'], added: [JSON.parse(ROW)] })
  assert.equal(command.latin1(0), 'LIBRARIES')
  assert.equal(command.key(1), `{"id":"a","base":0,"removed":["m"],"added":[${ROW}]}`)

  const map = '{"level":8,"nodes":[],"removed":[],"shards":[],"requests":[],"moves":[]}'
  const libraries = `"libraries":{"version":1,"lastId":"a","rows":[${ROW}]}`
  const state = decodeMetaState(Buffer.from(`{"version":4,"digest":7,"map":${map},${libraries}}`))
  const written = encodeMetaState(state).toString()
  assert.ok(written.startsWith('{"version":4,') && written.endsWith(`,${libraries}}`), written)
})
