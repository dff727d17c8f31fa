// Invalid arguments are refused before they break the connection and other calls on it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runInNewContext } from 'node:vm'
import { limits } from '../../../src/base/limits.ts'
import { checkList, wrongWords } from '../../../src/client/arguments.ts'
import type { Word } from '../../../src/client/session/call.ts'
import { PlayedCluster } from './played-nodes.ts'

const { valueBytesMax, commandBytesMax } = limits

test('invalid arguments are named', () => {
  const wrong = [undefined, null, {}, ['a'], new Date(), new Float64Array(1), () => 'a']
  for (const word of wrong) {
    const error = wrongWords(['SET', 'k', word as unknown as Word])
    assert.match(String(error?.message), /^argument 3 of SET is /)
    assert.equal(error?.code, 'USAGE')
  }
  const foreign = runInNewContext('new Uint8Array(3)')
  for (const word of ['', 'é', 0, 1.5, 7n, Buffer.alloc(0), new Uint8Array(2), foreign])
    assert.equal(wrongWords(['SET', 'k', word]), null)
})

test('a single name is not a list of streams', () => {
  assert.throws(() => checkList('orders' as unknown as string[]), /an array of names/)
  checkList(['orders'])
})

test('text, bytes and collections are not taken apart into fields', () =>
  PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const calls = [
      fields => client.streams.append('k', fields),
      fields => client.hashes.set('k', fields),
      fields => client.request('k', fields, { timeoutMs: 1_000 }),
    ]
    const lists = [['to', 'me'], [['a', 1, 'b', 2]]]
    for (const fields of ['text', Buffer.from('ab'), new Map([['a', 1]]), 7, null, ...lists])
      for (const call of calls)
        await assert.rejects(async () => call(fields), { code: 'USAGE', message: /^fields / })
    assert.equal(client.stats.sent, 0)
  }))

test('the size limit counts the bytes that are sent', () => {
  assert.equal(wrongWords(['SET', 'k', 'a'.repeat(valueBytesMax)]), null)
  assert.equal(wrongWords(['SET', 'k', Buffer.alloc(valueBytesMax)]), null)
  assert.equal(
    wrongWords(['SET', 'k', Buffer.alloc(valueBytesMax + 1)])?.message,
    `a value has ${valueBytesMax + 1} bytes; the limit is ${valueBytesMax}`,
  )
  assert.match(String(wrongWords(['SET', 'k', 'é'.repeat(valueBytesMax / 2 + 1)])), /the limit is/)
  const half = Buffer.alloc(commandBytesMax / 2)
  assert.match(String(wrongWords(['RPUSH', 'k', half, half])), /the limit is/)
})
