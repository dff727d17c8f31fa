import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { VisitMember } from '../../../../src/machine/encoding/member-page.ts'
import type { Cut } from '../../../../src/machine/encoding/part.ts'
import { Prng } from '../../../../src/machine/prng.ts'
import { MemberSet, MemberSetBuilder } from '../../../../src/machine/set/member-set.ts'
import { built, partsOf } from '../built.ts'

function add(set: MemberSet, member: string): boolean {
  const bytes = Buffer.from(member, 'latin1')
  return set.add(bytes, 0, bytes.length)
}

function remove(set: MemberSet, member: string): boolean {
  const bytes = Buffer.from(member, 'latin1')
  return set.remove(bytes, 0, bytes.length)
}

function members(set: MemberSet): string[] {
  const found: string[] = []
  set.each((bytes, from, to) => found.push(bytes.latin1Slice(from, to)))
  return found
}

/** Restores a set from the parts of a cut. Reuses the parts' memory, as a snapshot does. */
function rebuilt(cut: Cut, partBytes = 100): MemberSet {
  return built(new MemberSetBuilder(), partsOf(cut, partBytes))
}

function filled(count: number): MemberSet {
  const set = new MemberSet(1, 2)
  for (let i = 0; i < count; i += 1) add(set, `m${i}`)
  return set
}

test('a set equals a JS Set while it grows, shrinks, and is cut and restored', async () => {
  const member = fc.oneof(
    fc.integer({ min: 0, max: 900 }).map(String),
    fc.integer({ min: 0, max: 300 }).map(n => 'x'.repeat(n)),
  )
  const step = fc.record({ adds: fc.boolean(), member })
  const phase = fc.array(step, { minLength: 1, maxLength: 600, size: 'max' })
  await fc.assert(
    fc.property(phase, phase, (first, second) => {
      const set = new MemberSet(7, 8)
      const model = new Set<string>()
      for (const { adds, member } of first) {
        if (adds) assert.equal(add(set, member), !model.has(member))
        else assert.equal(remove(set, member), model.has(member))
        if (adds) model.add(member)
        else model.delete(member)
      }
      const cut = set.cut()
      const then = [...model].sort()
      for (const { adds, member } of second) {
        if (adds) add(set, member)
        else remove(set, member)
        if (adds) model.add(member)
        else model.delete(member)
      }
      assert.deepEqual(members(set).sort(), [...model].sort())
      assert.equal(set.size, model.size)
      assert.deepEqual(members(rebuilt(cut)).sort(), then)
    }),
    { seed: 3, numRuns: 40 },
  )
})

test('a set is complete at every size while it is filled and emptied', () => {
  const count = 20_000
  const set = filled(count)
  for (let i = 0; i < count; i += 1) assert.ok(set.has(Buffer.from(`m${i}`)))
  for (let i = 0; i < count - 5; i += 1) assert.ok(remove(set, `m${i}`))
  assert.deepEqual(
    members(set).sort(),
    [5, 4, 3, 2, 1].map(i => `m${count - i}`),
  )
})

test('equal sets pop equal members, each of them once', () => {
  const set = filled(3000)
  const other = rebuilt(set.cut(), 500)
  const prngs = [new Prng(), new Prng()] as const
  for (const prng of prngs) prng.seed(99)
  const popped = new Set<string>()
  for (let i = 0; i < 3000; i += 1) {
    const both: string[] = []
    set.pop(prngs[0], (bytes, from, to) => both.push(bytes.latin1Slice(from, to)) > 0)
    other.pop(prngs[1], (bytes, from, to) => both.push(bytes.latin1Slice(from, to)) > 0)
    assert.equal(both[0], both[1])
    popped.add(both[0] as string)
  }
  assert.equal(popped.size, 3000)
  assert.equal(set.size, 0)
})

test('random members are uniformly distributed', () => {
  // Pages of several depths.
  const set = filled(480)
  const prng = new Prng()
  prng.seed(5)
  const counts = new Map<string, number>()
  for (let i = 0; i < 480 * 300; i += 1)
    set.random(prng, (bytes, from, to) => {
      const member = bytes.latin1Slice(from, to)
      counts.set(member, (counts.get(member) ?? 0) + 1)
    })
  assert.equal(counts.size, 480)
  for (const [member, count] of counts)
    assert.ok(count > 210 && count < 390, `${member}: ${count} of about 300`)
})

test('chosen members are distinct, can be removed together, and are the same on equal sets', () => {
  // Few and many members: `choose` uses random draws or visits all.
  for (const size of [3, 64, 700, 5000])
    for (const share of [0.001, 0.02, 0.3, 0.97]) {
      const count = Math.min(Math.max(1, Math.floor(size * share)), size - 1)
      const set = filled(size)
      const other = rebuilt(set.cut(), 500)
      const prngs = [new Prng(), new Prng()] as const
      for (const prng of prngs) prng.seed(size + count)
      const gone: string[] = []
      const note: VisitMember = (bytes, from, to) => gone.push(bytes.latin1Slice(from, to))
      const chosen = set.choose(count, prngs[0], note)
      assert.equal(new Set(gone).size, count)
      const cut = set.cut()
      set.removeAll(chosen)
      other.removeAll(other.choose(count, prngs[1], () => {}))
      const left = members(set)
      assert.equal(set.size, size - count)
      assert.equal(left.length, size - count)
      assert.ok(left.every(member => set.has(Buffer.from(member)) && !gone.includes(member)))
      assert.deepEqual([...partsOf(other.cut(), 1000)], [...partsOf(set.cut(), 1000)])
      assert.equal(other.memoryBytes(), set.memoryBytes())
      assert.equal(members(rebuilt(cut)).length, size)
      for (let i = 0; i < size; i += 1) add(set, `m${i}`)
      assert.equal(members(set).length, size)
    }
})

test('chosen members are uniformly distributed', () => {
  for (const count of [2, 160]) {
    const set = filled(480)
    const prng = new Prng()
    prng.seed(6)
    const counts = new Map<string, number>()
    const rounds = (480 * 300) / count
    for (let i = 0; i < rounds; i += 1)
      set.choose(count, prng, (bytes, from, to) => {
        const member = bytes.latin1Slice(from, to)
        counts.set(member, (counts.get(member) ?? 0) + 1)
      })
    assert.equal(counts.size, 480)
    for (const [member, often] of counts)
      assert.ok(often > 210 && often < 390, `${member}: ${often} of about 300`)
  }
})

test('a scan finds all members that are not removed, although the set grows and shrinks', () => {
  const set = filled(2000)
  const seen = new Set<string>()
  let cursor = 0
  let calls = 0
  do {
    cursor = set.scan(cursor, 10, (bytes, from, to) => seen.add(bytes.latin1Slice(from, to)))
    for (let i = 0; i < 40; i += 1) {
      if (calls < 40) add(set, `n${calls * 40 + i}`)
      else remove(set, `m${(calls - 40) * 40 + i + 200}`)
    }
    calls += 1
  } while (cursor !== 0)
  for (let i = 0; i < 200; i += 1) assert.ok(seen.has(`m${i}`), `m${i}`)
  assert.ok(calls > 20)
})

test('the encoding is the one that Redis would use', () => {
  const set = new MemberSet(1, 2)
  for (let i = 0; i < 128; i += 1) add(set, String(i))
  assert.equal(set.encoding, 'intset')
  remove(set, '0')
  add(set, '007')
  assert.equal(set.encoding, 'listpack')
  add(set, 'x')
  assert.equal(set.encoding, 'hashtable')
  assert.equal(rebuilt(set.cut()).encoding, 'hashtable')
  const long = new MemberSet(1, 2)
  add(long, 'x'.repeat(65))
  assert.equal(long.encoding, 'hashtable')
  const numbers = new MemberSet(1, 2)
  for (let i = 0; i < 512; i += 1) add(numbers, String(i))
  assert.equal(numbers.encoding, 'intset')
  add(numbers, '512')
  assert.equal(numbers.encoding, 'hashtable')
})

test('memory grows and shrinks with the members', () => {
  const set = filled(20_000)
  const whole = set.memoryBytes()
  const bytes = members(set).reduce((sum, member) => sum + member.length + 2, 0)
  assert.ok(whole > bytes && whole < bytes * 3, `${whole} for ${bytes}`)
  assert.equal(rebuilt(set.cut()).memoryBytes(), whole)
  for (let i = 1; i < 20_000; i += 1) remove(set, `m${i}`)
  assert.ok(set.memoryBytes() < 1000)
})
