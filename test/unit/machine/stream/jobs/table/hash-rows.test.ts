import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Reader, Writer } from '../../../../../../src/base/bytes.ts'
import { cutOf } from '../../../../../../src/machine/encoding/part.ts'
import { HASH_END, HashRows } from '../../../../../../src/machine/stream/jobs/table/hash-rows.ts'
import { NO_NUMBER } from '../../../../../../src/machine/stream/jobs/table/row-changes.ts'
import { Prng } from '../../../../../sim/prng.ts'
import { useSmallTables } from '../../../../../support/small-tables.ts'

function reread(rows) {
  const [cut, copy] = [cutOf(rows.fork().parts(7)), new HashRows()]
  for (let isLast = false; !isLast;) {
    const writer = new Writer()
    isLast = cut.write(writer, 1_001)
    const reader = new Reader(writer.take())
    assert.equal(reader.u8(), 7)
    copy.read(reader)
  }
  assert.deepEqual([copy.size, copy.memoryBytes], [rows.size, rows.memoryBytes])
  return copy
}

function check(rows, model, floor) {
  for (const [hash, numbers] of model) {
    const found = []
    rows.find(hash, floor, found)
    assert.deepEqual(new Set(found), new Set(numbers.filter(number => number >= floor)))
    assert.equal(found.length, new Set(found).size)
  }
}

for (const [name, isSmall, hashes] of [
  ['spread', false, 30_000],
  ['in tiny buckets', true, 3_000],
  ['colliding', true, 40],
])
  test(`rows with hashes that are ${name} equal a map, also in forks and snapshots`, t => {
    if (isSmall) t.after(useSmallTables())
    const random = new Prng(name)
    const drawn = Array.from(
      { length: hashes },
      () => random.below(1024) * 2 ** 32 + random.below(2 ** 32),
    )
    const all = [0, 2 ** 32 - 1, 2 ** 32, HASH_END - 1, ...drawn]
    const model = new Map(all.map(hash => [hash, []]))
    let [rows, floor, earlier] = [new HashRows(), 0, null]
    for (let number = 0; number < (isSmall ? 9_000 : 60_000); number += 1) {
      const hash = random.pick(all)
      const numbers = model.get(hash).filter(each => each >= floor)
      const replaced = numbers.length > 0 && random.chance(0.5) ? random.pick(numbers) : NO_NUMBER
      const added = replaced !== NO_NUMBER && random.chance(0.2) ? NO_NUMBER : number
      rows.put(hash, added, replaced, floor)
      model.set(hash, [...numbers.filter(each => each !== replaced), added])
      if (number % (isSmall ? 1_000 : 15_000) !== 999) continue
      if (earlier !== null) check(earlier.rows, earlier.model, earlier.floor)
      earlier = { rows: rows.fork(), model: new Map(model), floor }
      floor = Math.floor(number / 3)
      if (random.chance(0.5)) rows = reread(rows)
      check(rows, model, floor)
    }
    for (let from = 0; from < HASH_END;) from = rows.compact(from, floor, 5_000)
    check(rows, model, floor)
    assert.equal(rows.size, [...model.values()].flat().filter(number => number >= floor).length)
  })
