import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { halfSip } from '../../../../src/machine/encoding/half-sip.ts'
import { KeyIndex } from '../../../../src/machine/keys/key-index.ts'
import { NOWHERE } from '../../../../src/machine/keys/key-record.ts'
import { setKeySecret } from '../../../../src/machine/keys/key-settings.ts'
import { KeyStore } from '../../../../src/machine/keys/key-store.ts'
import { Prng } from '../../../../src/machine/prng.ts'
import { Text } from '../../../../src/machine/string/text.ts'

test('an index keeps its keys while it grows and shrinks, also if many have the same hash', () => {
  const prng = new Prng()
  const index = new KeyIndex({ hasKeyAt: (location, key) => `k${location}` === key })
  const model = new Set<number>()
  // Two parts, and four keys for each hash.
  const hashOf = (i: number): number => Math.imul(i >> 2, 0x9e3779b1) & 0x80ff_ffff
  for (const adding of [90, 2, 60, 0]) {
    for (let step = 0; step < 20_000; step += 1) {
      const i = prng.below(3000)
      const adds = prng.below(100) < adding
      if (adds && !model.has(i)) index.add(hashOf(i), i)
      if (adds) model.add(i)
      else if (model.delete(i)) index.remove(hashOf(i), i)
    }
    assert.equal(index.size, model.size)
    for (let i = 0; i < 3000; i += 1)
      assert.equal(index.find(hashOf(i), `k${i}`), model.has(i) ? i : NOWHERE)
  }
})

test('packed keys with the same hash are told apart by their names', t => {
  t.mock.method(KeyIndex.prototype, 'hashOf', () => 7)
  const store = new KeyStore()
  const keys = ['', ...Array.from({ length: 1100 }, (_, i) => `${1099 - i}`)]
  for (const [i, key] of keys.entries()) store.add(key, new Text(i), i + 1, 0, 0)
  store.pack(false)
  for (const [i, key] of [...keys.entries()].reverse()) assert.equal(store.get(key)?.number, i + 1)
})

test('the hash of a name is HalfSipHash with the secret of the process', () => {
  setKeySecret(Buffer.from([0, 0, 1, 2, 0xff, 0xff, 0xff, 0xfd]))
  const index = new KeyIndex({ hasKeyAt: () => false })
  const bytes = Buffer.from(Array.from({ length: 300 }, (_, i) => (i * 37 + 200) & 0xff))
  for (let length = 0; length <= bytes.length; length += 1)
    assert.equal(index.hashOf(bytes.latin1Slice(0, length)), halfSip(258, -3, bytes, 0, length) | 0)
})

test('a node draws the secret, which no reply shows', () => {
  const source = readFileSync(new URL('../../../../src/node/serve.ts', import.meta.url), 'utf8')
  assert.match(source, /^ {2}setKeySecret\(systemRandom\.bytes\(8\)\)$/m)
})
