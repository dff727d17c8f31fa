import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../../src/base/argv.ts'
import { Reader } from '../../../../src/base/bytes.ts'
import { foundBytes, type VisitMember } from '../../../../src/machine/encoding/member-page.ts'
import { keep, valuesOf } from '../../../../src/machine/hash/alike-hashes.ts'
import { Hash, HashBuilder } from '../../../../src/machine/hash/hash.ts'
import { Prng } from '../../../../src/machine/prng.ts'
import { built, partsOf } from '../built.ts'
import { assertSound } from '../soundness.ts'

type Pair = readonly [string, string]

const prng = new Prng()

function set(hash: Hash, ...pairs: readonly Pair[]): number {
  return hash.setAll(Argv.from(pairs.flat()), 0, prng)
}

function into(pairs: Pair[]): VisitMember {
  return (bytes, from, to, value, valueFrom, valueTo) => {
    pairs.push([bytes.latin1Slice(from, to), value.latin1Slice(valueFrom, valueTo)])
  }
}

function pairsOf(hash: Hash): Pair[] {
  const pairs: Pair[] = []
  hash.each(into(pairs))
  return pairs
}

function filled(count: number, value = (i: number) => `v${i}`): Hash {
  const hash = new Hash()
  for (let i = 0; i < count; i += 1) set(hash, [`f${i}`, value(i)])
  return hash
}

test('a hash equals a JS Map while it changes, and is cut, restored and copied', async () => {
  const length = fc.oneof(
    { weight: 30, arbitrary: fc.integer({ min: 0, max: 20 }) },
    fc.constantFrom(64, 65, 127, 128, 1024, 1025, 3000),
  )
  const step = fc.record({ name: fc.nat(300), length, isSet: fc.constantFrom(true, true, false) })
  const phase = fc.array(step, { minLength: 1, maxLength: 400, size: 'max' })
  await fc.assert(
    fc.property(phase, phase, (first, second) => {
      const hash = new Hash()
      const model = new Map([['stays', '']])
      set(hash, ['stays', ''])
      const play = (steps: typeof first) => {
        for (const [i, { name, length, isSet }] of steps.entries()) {
          const field = `${name}`.padEnd(name === 7 ? 200 : 0, '.')
          const value = ''.padEnd(length, `${i}`)
          if (isSet) assert.equal(set(hash, [field, value]), model.has(field) ? 0 : 1)
          else assert.equal(hash.removeAll(Argv.of(field), 0, prng), model.delete(field) ? 1 : 0)
          if (isSet) model.set(field, value)
        }
      }
      play(first)
      const then = { pairs: pairsOf(hash), bytes: hash.memoryBytes(), encoding: hash.encoding }
      const [cut, copy] = [hash.cut(), hash.copy()]
      play(second)
      assert.deepEqual(new Map(pairsOf(hash)), model)
      if (hash.encoding === 'listpack') assert.deepEqual(pairsOf(hash), [...model])
      assertSound(hash)
      for (const old of [built(new HashBuilder(), partsOf(cut, 500)), copy]) {
        const now = { pairs: pairsOf(old), bytes: old.memoryBytes(), encoding: old.encoding }
        assert.deepEqual(now, then)
        assertSound(old)
      }
    }),
    { seed: 3, numRuns: 60 },
  )
})

test('the largest listpack of Redis keeps the order of insertion', () => {
  const pairs = Array.from({ length: 512 }, (_, i): Pair => {
    const word = `${i}`.padEnd(64, '.')
    return [word, word]
  })
  const hash = new Hash()
  for (const pair of pairs) set(hash, pair)
  assert.equal(hash.encoding, 'listpack')
  assert.deepEqual(pairsOf(built(new HashBuilder(), partsOf(hash.cut(), 100))), pairs)
  set(hash, ['one more', ''])
  assert.equal(hash.encoding, 'hashtable')
  assert.deepEqual(new Map(pairsOf(hash)), new Map([...pairs, ['one more', '']]))
})

test('a value that was read does not change afterwards', () => {
  for (const [count, length] of [
    [1, 5],
    [1, 2000],
    [600, 5],
    [600, 2000],
  ] as const) {
    const hash = filled(count)
    set(hash, ['f0', 'a'.repeat(length)])
    assert.ok(hash.get(Buffer.from('f0')))
    const read = foundBytes()
    set(hash, ['f0', 'b'.repeat(length)])
    assert.equal(String(read), 'a'.repeat(length))
  }
})

test('memory grows and shrinks with long values, and a part has about one of them', () => {
  const hash = filled(300, () => 'v'.repeat(10_000))
  assert.ok(hash.memoryBytes() > 3_000_000 && hash.memoryBytes() < 3_200_000)
  for (const part of partsOf(hash.cut(), 1000)) assert.ok(part.length < 12_000)
  for (let i = 1; i < 300; i += 1) hash.removeAll(Argv.of(`f${i}`), 0, prng)
  assertSound(hash)
  set(hash, ['f0', 'short'])
  assert.ok(hash.memoryBytes() < 1000)
})

test('random fields come with their values, and all are equally likely', () => {
  for (const size of [20, 600]) {
    const hash = filled(size)
    const chosen: Pair[] = []
    const drawn: Pair[] = []
    for (let i = 0; i < size * 20; i += 1) {
      hash.choose(10, prng, into(chosen))
      assert.equal(new Map(chosen.slice(-10)).size, 10)
    }
    const draw = hash.drawer(hash.size, prng, into(drawn))
    for (let i = 0; i < size * 200; i += 1) draw()
    for (const pairs of [chosen, drawn]) {
      const counts = new Map<string, number>()
      for (const pair of pairs) counts.set(pair.join(), (counts.get(pair.join()) ?? 0) + 1)
      for (let i = 0; i < size; i += 1) {
        const count = counts.get(`f${i},v${i}`) ?? 0
        assert.ok(count > 130 && count < 270, `f${i}: ${count} of about 200`)
      }
    }
  }
})

test('a part that was cut short or changed is refused, or gives a hash that can be read', () => {
  for (const hash of [filled(3), filled(3, () => 'v'.repeat(2000))]) {
    const [part = Buffer.alloc(0)] = partsOf(hash.cut(), 1 << 20)
    for (let at = 0; at < 60 && at < part.length; at += 1) {
      const changed = Buffer.from(part).fill(0x7f, at, at + 1)
      for (const bytes of [part.subarray(0, at), changed]) {
        const builder = new HashBuilder()
        const value = builder.read(new Reader(bytes, 0, bytes.length, true)) ?? builder.finish()
        if (typeof value === 'string') continue
        assert.equal(bytes, changed)
        assert.equal(pairsOf(value).length, 3)
      }
    }
  }
})

test('hashes with the same fields keep their own values, however alike those are', async () => {
  const piece = fc.constantFrom('', 'a', 'ab', 'ba', '1700000000', 'x'.repeat(130))
  const value = fc.array(piece, { maxLength: 4 }).map(all => all.join(''))
  const hashes = fc.array(fc.tuple(value, value, value), { minLength: 40, maxLength: 40 })
  await fc.assert(
    fc.property(hashes, all => {
      const pairs = all.map(values => values.map((each, i): Pair => [`alike ${i}`, each]))
      const made = pairs.map(own => {
        const hash = new Hash()
        set(hash, ...own)
        return hash
      })
      for (const [i, hash] of made.entries()) {
        const [part = Buffer.alloc(0)] = partsOf(hash.cut(), 100)
        const back = built(new HashBuilder(), [part])
        for (const each of [hash, back, hash.copy()]) assert.deepEqual(pairsOf(each), pairs[i])
        const bytes = hash.memoryBytes()
        // A change of a value stores the whole text.
        set(hash, pairs[i]?.[0] as Pair)
        assert.equal(hash.memoryBytes(), bytes)
        assert.deepEqual([...partsOf(hash.cut(), 100)], [part])
      }
    }),
    { seed: 4, numRuns: 50 },
  )
})

test('hashes of two kinds keep their values if they differ alike from their samples', () => {
  const kinds = ['a', 'b'].map(letter => ({ letter, values: `\x28${letter.repeat(40)}` }))
  for (let i = 0; i < 40; i += 1) {
    const kept = kinds.map(({ letter, values }) => keep(`the fields of ${letter}`, values))
    const back = kept.map(({ fields, values }) => valuesOf(fields, values))
    assert.deepEqual(
      back,
      kinds.map(({ values }) => values),
    )
  }
})

test('a hash that is like those before it keeps a fraction of its bytes', () => {
  const job = (i: number) => `\x04send\x0d${1_700_000_000_000 + i}\x0e{"attempts":3}`
  const kept = Array.from({ length: 2000 }, (_, i) => keep('the fields of jobs', job(i)))
  for (const [i, { fields, values }] of kept.entries()) {
    assert.equal(valuesOf(fields, values), job(i))
    if (i >= 20) assert.ok(values.length < job(i).length / 2)
  }
})
