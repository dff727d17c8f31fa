// XADDMANY PACKED stores what the same entries store as words, and a malformed word adds nothing.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../../src/base/argv.ts'
import { LEVELS } from '../../../../../src/base/level.ts'
import { dump } from '../../../../../src/machine/encoding/dump.ts'
import { xaddmany } from '../../../../../src/machine/stream/commands/xaddmany.ts'
import { Prng } from '../../../../sim/prng.ts'
import { packed } from '../../../../support/packed-entries.ts'
import { Runner } from '../../run.ts'

const SHAPES = [['f'], ['f'], ['f', 'g'], ['', 'n'.repeat(200)], ['g']]
const SIZES = [0, 1, 23, 29, 30, 31, 47, 62, 63, 127, 128, 200, 255, 257, 3_000, 17_000]

test('packed entries give the blocks and replies of their words', () => {
  const random = new Prng('packed')
  const [words, packs] = [new Runner(LEVELS.max), new Runner(LEVELS.max)]
  const randomBytes = (size: number) =>
    Buffer.from(Array.from({ length: size }, () => random.below(256)))
  const blocksOf = ({ machine }: Runner) => dump(machine.keyspace.inspect('s'), 1e9)
  for (let round = 0; round < 150; round += 1) {
    let [names, size] = [random.pick(SHAPES), random.pick(SIZES)]
    const entries = Array.from({ length: 1 + random.below(size > 300 ? 9 : 300) }, () => {
      if (random.chance(0.02)) [names, size] = [random.pick(SHAPES), random.pick(SIZES) % 300]
      return names.flatMap(name => [name, randomBytes(size)])
    })
    const head = ['XADDMANY', 's', entries.length, ...random.pick([[], [], ['MAXLEN', 250]]), '*']
    const [elapsed, blockEntries] = [random.pick([0, 0, 1, 200]), random.pick([100, 100, 7, 0])]
    for (const r of [words, packs]) {
      r.now += elapsed
      r.machine.keyspace.shared.blockEntries = blockEntries
    }
    assert.deepEqual(
      packs.run(...head, 'PACKED', packed(entries)),
      words.run(...head, ...entries.flatMap(fields => [fields.length / 2, ...fields])),
    )
    assert.deepEqual(blocksOf(packs), blocksOf(words), `round ${round}`)
  }
})

test('a packed word that is cut, changed or too long is stored whole or not at all', () => {
  const r = new Runner(LEVELS.max)
  const good = packed([
    ['a', 'x'.repeat(130)],
    ['a', ''],
    ['b', '1', 'c', '2'],
  ])
  const run = (bytes: Buffer, count = 3) => r.run('XADDMANY', 's', count, '*', 'PACKED', bytes)
  for (let end = 0; end < good.length; end += 1)
    assert.match(`${run(good.subarray(0, end))}`, /entry \d of 3 is not packed well/)
  assert.match(`${run(good, 2)}`, /has bytes after its entry 2/)
  assert.match(`${run(good, 4)}`, /entry 4 of 4 .* the bytes end before it/)
  for (const [bytes, cause] of [
    [[0, 1, 97], /the names of its fields must come first/],
    [[1, 5, 97], /one of its names is cut off/],
    [[1, 1, 97, 1, 97], /a zero byte must follow its names/],
    [[1, 1, 97, 0, 0x81, 0, 97], /one of its values .* its shortest form/],
  ])
    assert.match(`${run(Buffer.from(bytes), 1)}`, cause)
  assert.equal(r.run('EXISTS', 's'), 0)
  for (let at = 0; at < good.length; at += 1)
    for (const byte of [0, 1, 2, 0x7f, 0x80, 0xff]) {
      const isError = /None was added/.test(`${run(Buffer.from(good).fill(byte, at, at + 1))}`)
      assert.equal(r.run('XRANGE', 's', '-', '+').length, isError ? 0 : 3)
      r.run('DEL', 's')
    }
})

test('names that packing saves count towards the limit and the memory of a batch', () => {
  const batch = (bytes: number) => {
    const first = packed([['n'.repeat(bytes), '']])
    return ['XADDMANY', 's', '1000', '*', 'PACKED', Buffer.concat([first, Buffer.alloc(2 * 999)])]
  }
  assert.ok(xaddmany.expands(Argv.from(batch(1_000))) >= 999_000)
  assert.match(`${new Runner(LEVELS.max).run(...batch(100_000))}`, /with the names of each entry/)
})

test('a packed job without an id fails its whole batch', () => {
  const r = new Runner(LEVELS.max)
  const jobs = packed([
    ['id', 'a'],
    ['id', ''],
  ])
  assert.match(
    `${r.run('XADDMANY', 'q', 2, 'JOB', 500, '*', 'PACKED', jobs)}`,
    /entry 2 of 2 needs/,
  )
  assert.equal(r.run('EXISTS', 'q'), 0)
})

test('a misspelt option is quoted, and one after the ID gets the order of the words', () => {
  const r = new Runner(LEVELS.max)
  const reply = r.run('XADDMANY', 's', 1, 'MAXLN', 5, '*', 1, 'f', 'v')
  assert.match(`${reply}`, /'MAXLN' is neither an ID nor an option/)
  assert.match(
    `${r.run('XADDMANY', 's', 1, '*', 'MAXLEN', 5, 1, 'f', 'v')}`,
    /order is options, an ID/,
  )
  assert.doesNotMatch(`${r.run('XADDMANY', 's', 1, 'MINID', 'x', '*', 1, 'f', 'v')}`, /neither/)
  assert.equal(r.run('EXISTS', 's'), 0)
})

test('jobs whose ids differ in length get the keys that XADD gives them', () => {
  const [singles, batch] = [new Runner(LEVELS.max), new Runner(LEVELS.max)]
  const ids = [5, 40, 40, 3, 3, 41, 300, 41, 1].map((length, n) => `${n}`.repeat(length))
  for (const id of ids) singles.run('XADD', 'q', 'JOB', 500, '*', 'id', id)
  batch.run(
    'XADDMANY',
    'q',
    ids.length,
    'JOB',
    500,
    '*',
    'PACKED',
    packed(ids.map(id => ['id', id])),
  )
  const valuesOf = r =>
    ids.flatMap(id => ['id', 'job'].map(kind => r.run('GET', `{q}:${kind}:${id}`)))
  assert.ok(valuesOf(singles).every(value => value !== null))
  assert.deepEqual(valuesOf(batch), valuesOf(singles))
})

test('an id that cannot be stored is told its limit, from the level of batches on', () => {
  const add = (level, key, bytes) =>
    `${new Runner(level).run('XADD', key, 'JOB', 500, '*', 'id', 'i'.repeat(bytes))}`
  const [, limit] = /too long: it has 70000 bytes, and this queue allows (\d+)/.exec(
    add(15, 'q', 70_000),
  )
  assert.doesNotMatch(add(15, 'q', Number(limit)), /ERR/)
  assert.match(add(15, 'q', Number(limit) + 1), /this queue allows/)
  assert.match(add(15, 'q}', 1), /jobs of this queue cannot have an id/)
  assert.match(add(14, 'q', 70_000), /ERR the id is too long, or the key has no companions$/)
})

test('a recurring entry of a batch has the size limit that it has in XADD', () => {
  const head = ['EVERY', 'e', 1_000, '*']
  const verdicts = new Set()
  for (let bytes = 2 ** 20 - 20; bytes <= 2 ** 20 - 12; bytes += 1) {
    const fields = ['f', 'v'.repeat(bytes)]
    const isRefused = (...words) => /has at most/.test(`${new Runner(LEVELS.max).run(...words)}`)
    const verdict = isRefused('XADD', 's', ...head, ...fields)
    assert.equal(isRefused('XADDMANY', 's', 1, ...head, 1, ...fields), verdict)
    assert.equal(isRefused('XADDMANY', 's', 1, ...head, 'PACKED', packed([fields])), verdict)
    verdicts.add(verdict)
  }
  assert.equal(verdicts.size, 2)
})
