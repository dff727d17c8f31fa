// A sorted set against a sorted array, and against a twin that is restored from its cuts again and again.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Reader, Writer } from '../../../../src/base/bytes.ts'
import type { Cut } from '../../../../src/machine/encoding/part.ts'
import { Prng } from '../../../../src/machine/prng.ts'
import { SortedSet } from '../../../../src/machine/zset/sorted-set.ts'
import { SortedSetBuilder } from '../../../../src/machine/zset/sorted-set-builder.ts'
import { Prng as Chance } from '../../../sim/prng.ts'

type Entry = readonly [member: string, score: number]

const PART_BYTES = 4096
const { ZSET_SEEDS = '1' } = process.env

const bytesOf = (member: string) => [Buffer.from(member, 'latin1'), 0, member.length] as const
const isBefore = ([a, x]: Entry, [b, y]: Entry): boolean => x < y || (x === y && a < b)

function entriesOf(set: SortedSet, first = 0, count = set.size, isReverse = false): Entry[] {
  const entries: Entry[] = []
  set.visit(first, count, isReverse, (bytes, from, to, score) =>
    entries.push([bytes.latin1Slice(from, to), score]),
  )
  return entries
}

function partsOf(cut: Cut): Buffer[] {
  const parts: Buffer[] = []
  for (let isLast = false; !isLast;) {
    const writer = new Writer()
    isLast = cut.write(writer, PART_BYTES)
    parts.push(writer.take())
  }
  return parts
}

function built(parts: readonly Buffer[]): SortedSet | string {
  const builder = new SortedSetBuilder()
  for (const part of parts) {
    const flaw = builder.read(new Reader(part, 0, part.length, true))
    if (flaw !== null) return flaw
  }
  return builder.finish()
}

class Rig {
  readonly model: Entry[] = []
  readonly scores = new Map<string, number>()
  readonly set = new SortedSet()
  twin = new SortedSet()
  readonly #prngs = [new Prng(), new Prng()] as const

  /** Number of entries of the model for which `isLow` holds. They must be its first ones. */
  countOf(isLow: (entry: Entry) => boolean): number {
    let low = 0
    for (let high = this.model.length; low < high;) {
      const middle = (low + high) >> 1
      if (isLow(this.model[middle] as Entry)) low = middle + 1
      else high = middle
    }
    return low
  }

  #rankOf(entry: Entry): number {
    return this.countOf(other => isBefore(other, entry))
  }

  put(member: string, score: number): void {
    const old = this.scores.get(member)
    for (const [i, set] of [this.set, this.twin].entries()) {
      assert.equal(set.score(...bytesOf(member)), old ?? Number.NaN)
      if (old === undefined) set.add(...bytesOf(member), score, this.#prngs[i] as Prng)
      else set.move(...bytesOf(member), old, score)
    }
    if (old !== undefined) this.model.splice(this.#rankOf([member, old]), 1)
    const rank = this.#rankOf([member, score])
    this.model.splice(rank, 0, [member, score + 0])
    this.scores.set(member, score + 0)
    assert.equal(this.set.rank(...bytesOf(member), score), rank)
  }

  remove(member: string): void {
    const old = this.scores.get(member)
    for (const set of [this.set, this.twin])
      assert.equal(set.remove(...bytesOf(member)), old !== undefined)
    if (old !== undefined) this.model.splice(this.#rankOf([member, old]), 1)
    this.scores.delete(member)
  }

  removeRange(first: number, count: number): void {
    for (const set of [this.set, this.twin]) set.removeRange(first, count)
    for (const [member] of this.model.splice(first, count)) this.scores.delete(member)
  }

  /** Compares all entries, and replaces the twin by what its cut restores. */
  check(): void {
    assert.deepEqual(entriesOf(this.set), this.model)
    const scanned = new Map<string, number>()
    this.set.scan(0, 1e9, (bytes, from, to, score) =>
      scanned.set(bytes.latin1Slice(from, to), score),
    )
    assert.deepEqual(scanned, this.scores)
    if (this.set.size === 0) return
    const parts = partsOf(this.twin.cut())
    assert.deepEqual(partsOf(this.set.copy().cut()), parts)
    this.twin = built(parts) as SortedSet
    assert.equal(this.twin.memoryBytes(), this.set.memoryBytes())
  }
}

type Style = {
  readonly size: number
  score(i: number, chance: Chance): number
  member?(n: number): string
}

const STYLES: Readonly<Record<string, Style>> = {
  'a small set': { size: 100, score: (_, chance) => chance.below(9) - 4 },
  'rising scores': { size: 30_000, score: i => 1.7e12 + i },
  'falling scores between two others': { size: 9_000, score: i => (i < 200 ? i * 1e6 : -i + 64e6) },
  'random scores': { size: 25_000, score: (_, chance) => (chance.below(1e6) - 5e5) / 7 },
  'equal scores': { size: 12_000, score: () => 0 },
  'long members': {
    size: 300,
    score: (_, chance) => chance.below(5),
    member: n => `${n}`.padStart([1, 15, 16, 70, 2048, 9000, 20_000][n % 7] as number, '\xff'),
  },
}

function checkReads(rig: Rig, chance: Chance, hasEqualScores: boolean): void {
  const { set, model } = rig
  const first = chance.below(model.length)
  const [member, score] = model[first] as Entry
  const some = model.slice(first, first + chance.below(200))
  assert.deepEqual(entriesOf(set, first, some.length), some)
  assert.deepEqual(entriesOf(set, first, some.length, true), some.toReversed())
  assert.equal(
    set.countBelow(score, false),
    rig.countOf(entry => entry[1] < score),
  )
  assert.equal(
    set.countBelow(score, true),
    rig.countOf(entry => entry[1] <= score),
  )
  const [bytes] = bytesOf(member)
  for (const orEqual of [false, true]) {
    // With different scores the answer has no meaning, but replicas must agree.
    const wanted = hasEqualScores ? first + Number(orEqual) : rig.twin.countBefore(bytes, orEqual)
    assert.equal(set.countBefore(bytes, orEqual), wanted)
  }
}

function growAndShrink(
  { size, score, member = String }: Style,
  seed: string,
  isEqual: boolean,
): void {
  const chance = new Chance(seed)
  const rig = new Rig()
  const cuts: [Cut, Entry[]][] = []
  for (let i = 0; i < size || rig.model.length > 0; i += 1) {
    const name = member(chance.below(size))
    if (i < size) rig.put(name, score(i, chance))
    if (rig.model.length === 0) continue
    if (chance.chance(0.02)) checkReads(rig, chance, isEqual)
    if (i % (size / 4) === 1) {
      rig.check()
      cuts.push([rig.set.cut(), [...rig.model]])
    }
    if (i < size && chance.chance(0.97)) continue
    const count = Math.min(rig.model.length, i >= size && chance.chance(0.005) ? 150 : 1)
    const last = rig.model.length - count
    if (chance.chance(0.5)) rig.remove(name)
    else
      rig.removeRange(chance.pick([0, last, chance.below(last + 1), chance.below(last + 1)]), count)
  }
  rig.check()
  for (const [cut, entries] of cuts)
    assert.deepEqual(entriesOf(built(partsOf(cut)) as SortedSet), entries)
  assert.ok(rig.set.memoryBytes() < 2_000, 'an empty set keeps no blocks')
}

for (const [name, style] of Object.entries(STYLES))
  test(`${name}: the set equals a sorted array, and its cuts keep what it was`, () => {
    for (let seed = 0; seed < Number(ZSET_SEEDS); seed += 1)
      growAndShrink(style, `${name}/${seed}`, name === 'equal scores')
  })

test('any doubles are kept exactly, and in their order', async () => {
  const scores = fc.array(fc.double({ noNaN: true }), { maxLength: 200, size: 'max' })
  const property = fc.property(scores, all => {
    const rig = new Rig()
    for (const [i, score] of all.entries()) rig.put(`${i}`, score)
    rig.check()
  })
  await fc.assert(property, { seed: 1, numRuns: 60 })
})

test('a set becomes large with its 129th member or one of 65 bytes, and stays so', () => {
  const [many, long] = [new Rig(), new Rig()]
  for (let i = 0; i < 128; i += 1) many.put(`${i}`.padEnd(64, '.'), Math.PI * i)
  assert.equal(many.set.encoding, 'listpack')
  many.put('one more', 0)
  many.removeRange(1, 128)
  long.put('x'.repeat(65), 0)
  assert.deepEqual([many.set.encoding, long.set.encoding], ['skiplist', 'skiplist'])
})

test('members that come in order, or against it, leave full blocks', () => {
  const bytesWith = (score: (i: number) => number): number => {
    const rig = new Rig()
    for (let i = 0; i < 6_400; i += 1) rig.put(`${i}`, 1e9 + score(i))
    return rig.set.memoryBytes() / rig.set.size
  }
  const orders = [
    (i: number) => i,
    (i: number) => -i,
    (i: number) => (i < 128 ? i * 1e6 : 64e6 - i),
  ]
  for (const order of orders) assert.ok(bytesWith(order) < 37, String(bytesWith(order)))
})

test('a cut that lacks a part, or whose part is short, is refused', () => {
  for (const size of [3, 1_000]) {
    const rig = new Rig()
    for (let i = 0; i < size; i += 1) rig.put(`${i}`, i)
    const parts = partsOf(rig.set.cut())
    for (const [i, part] of parts.entries()) {
      assert.equal(typeof built(parts.toSpliced(i, 1)), 'string')
      assert.equal(typeof built(parts.with(i, part.subarray(0, -1))), 'string')
    }
  }
})
