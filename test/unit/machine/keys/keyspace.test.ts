import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Keyspace } from '../../../../src/machine/keys/keyspace.ts'
import type { Value } from '../../../../src/machine/keys/value.ts'
import { wrongType } from '../../../../src/machine/replies/reply.ts'
import { Stream } from '../../../../src/machine/stream/stream.ts'

/** A value of another type than a stream. */
function other(): Value {
  return {
    type: 'list',
    encoding: 'quicklist',
    memoryBytes: () => 0,
    cut: () => ({ write: () => true }),
    copy: other,
  }
}

test('a lookup by type returns the value, or tells that the type is another', () => {
  const keyspace = new Keyspace()
  const stream = new Stream()
  const list = other()
  keyspace.put('s', stream)
  keyspace.put('l', list)
  assert.equal(keyspace.stream('s'), stream)
  assert.equal(keyspace.stream('l'), wrongType)
  assert.equal(keyspace.list('l'), list)
  assert.equal(keyspace.list('s'), wrongType)
  assert.equal(keyspace.set('l'), wrongType)
  assert.equal(keyspace.text('none'), null)
  assert.equal(keyspace.value('l'), list)
  assert.equal(keyspace.peek('l')?.type, 'list')
  assert.equal(keyspace.peek('none'), null)
})

test('a replaced value keeps its place, and ends the waits on its key if the type changes', () => {
  const keyspace = new Keyspace()
  keyspace.put('a', new Stream())
  keyspace.put('b', new Stream())
  keyspace.replace('a', new Stream())
  assert.deepEqual(keyspace.shared.touched.take(), [])
  keyspace.replace('a', other())
  keyspace.replace('c', other())
  assert.deepEqual(keyspace.shared.touched.take(), ['a'])
  const order: string[] = []
  keyspace.scan(0, 10, key => order.push(key))
  assert.deepEqual(order, ['a', 'b', 'c'])
})

test('a lookup tells the guards before the value can change', () => {
  const keyspace = new Keyspace()
  keyspace.put('a', new Stream())
  const told: [string, string][] = []
  keyspace.guards.add({ beforeChange: ({ key, value }) => told.push([key, value.type]) })
  keyspace.stream('a')
  keyspace.list('a')
  keyspace.value('a')
  keyspace.replace('a', other())
  assert.deepEqual(
    told,
    Array.from({ length: 4 }, () => ['a', 'stream']),
  )
  keyspace.peek('a')?.type
  assert.equal(told.length, 4)
})
