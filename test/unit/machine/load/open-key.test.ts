// Values that a load gets as the parts of a snapshot.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Hash } from '../../../../src/machine/hash/hash.ts'
import { VALUE_TYPES } from '../../../../src/machine/keys/value.ts'
import { List } from '../../../../src/machine/list/list.ts'
import { MemberSet } from '../../../../src/machine/set/member-set.ts'
import { Text } from '../../../../src/machine/string/text.ts'
import { rangesOfTags } from '../shard.ts'
import { LoadingShard, type Stored, storedKey, storedOf } from './loading-shard.ts'
import { samples } from './samples.ts'

const SAMPLES = samples()

for (const isExclusive of [true, false])
  test(`stored values of all types appear as they were, and their time goes on: ${isExclusive ? 'exclusive' : 'shared'}`, () => {
    assert.equal(new Set([...SAMPLES.values()].map(({ type }) => type)).size, VALUE_TYPES.length)
    const shard = new LoadingShard()
    shard.begin({ isExclusive })
    for (const [key, { type, parts }] of SAMPLES) {
      const half = parts.length >> 1
      shard.put(frames => {
        frames.key(0, Buffer.from(key), `stored ${type}`, 0, 'fail')
        for (const part of parts.slice(0, half)) frames.part(part)
      })
      // A snapshot sets the alarms too, so one of the loads does without.
      if (!isExclusive) shard.restart()
      shard.put(frames => {
        for (const part of parts.slice(half)) frames.part(part)
        frames.endKey()
      })
      assert.equal(shard.machine.load.state.flaw, '')
      assert.deepEqual(shard.stored(key), { type, parts }, key)
    }
    shard.take({ kind: 'end', load: 1 })
    assert.equal(shard.lines('XADD stream IDMP p i * f v'), '1000-0')
    shard.now = 60_000
    shard.tidy()
    for (let pass = 0; pass < 3; pass += 1) {
      shard.now += 2000
      for (const command of shard.machine.alarms.fireDue(shard.now, 1))
        shard.apply([command.buffer])
    }
    const counts = [
      'HLEN expiring',
      'HLEN expiring-table',
      'XLEN stream',
      'XLEN graves',
      'XLEN jobs',
    ]
    assert.deepEqual(
      counts.map(line => shard.lines(line)),
      [1, 1, 1, 1, 1],
    )
  })

test('a part may come in pieces, with a snapshot between any two', () => {
  const stored = SAMPLES.get('set') as Stored
  const shard = new LoadingShard()
  shard.begin()
  shard.put(frames => frames.key(0, Buffer.from('k'), 'stored set', 0, 'fail'))
  for (const part of stored.parts) {
    for (const piece of [part.subarray(0, 1), part.subarray(1, -1)]) {
      shard.put(frames => frames.piece(piece))
      shard.restart()
    }
    shard.put(frames => frames.part(part.subarray(-1)))
  }
  shard.put(frames => frames.endKey())
  assert.deepEqual(shard.stored('k'), stored)
})

test('a piece without its part, or of a value that comes in words, is a flaw', () => {
  const { parts } = SAMPLES.get('few') as Stored
  for (const [kind, flaw] of [
    ['stored set', /its last part is incomplete/],
    ['set', /only a stream or a stored value/],
    [null, /has no KEY/],
  ] as const) {
    const shard = new LoadingShard()
    shard.begin()
    const reply = shard.put(frames => {
      if (kind !== null) frames.key(0, Buffer.from('k'), kind, 0, 'fail')
      if (kind === 'stored set') for (const part of parts) frames.part(part)
      frames.piece(Buffer.of(1))
      frames.endKey()
    })
    assert.match(`${reply}`, flaw)
  }
})

/** The sample `key`, with the first `from` (latin1) replaced. */
function forged(key: string, from: string, to: string): Stored {
  const { type, parts } = SAMPLES.get(key) as Stored
  const at = parts.findIndex(part => part.includes(from, 0, 'latin1'))
  const part = Buffer.from((parts[at] as Buffer).latin1Slice().replace(from, to), 'latin1')
  return { type, parts: parts.with(at, part) }
}

test('a stored value that no command could have made is a flaw', () => {
  const cases: readonly (readonly [Stored, RegExp])[] = [
    [storedOf(new List()), /empty/],
    [storedOf(new MemberSet(1, 2)), /empty/],
    [storedOf(new Hash()), /empty/],
    [{ type: 'zset', parts: [Buffer.of(0, 0)] }, /a few whole entries/],
    [storedOf(new Text(2n ** 63n)), /64 bits/],
    [forged('list', '012', '112'), /normal form/],
    [forged('set', 'm77', 'n77'), /members of its hashes/],
    [forged('table', 'f33', 'g33'), /members of its hashes/],
    [forged('packed', 'b', 'a'), /distinct fields/],
    [forged('expiring', 'a', 'z'), /has its field/],
    [forged('small', 'e', 'a'), /distinct members/],
    [forged('small', 'c', 'z'), /rise/],
    [forged('zset', 'm139', 'm13x'), /the same entries/],
  ]
  for (const [stored, flaw] of cases) {
    const shard = new LoadingShard()
    shard.begin()
    assert.match(`${shard.put(storedKey('k', stored))}`, flaw)
  }
})

test('with slots, the dead-letter keys of a stored stream must be in its slot', () => {
  for (const setting of ['XCFGSET s', 'XGROUP CFGSET s g']) {
    const source = new LoadingShard()
    source.lines('XGROUP CREATE s g 0 MKSTREAM', `${setting} DEADLETTER {a}graves`)
    const shard = new LoadingShard()
    shard.must({ kind: 'own', ranges: rangesOfTags(['a', 'b']) })
    shard.begin({ hasSlots: true })
    assert.deepEqual(shard.put(storedKey('{a}s', source.stored('s'))), [1, 0])
    assert.match(`${shard.put(storedKey('{b}s', source.stored('s')))}`, /"{b}s".*"{a}graves".*slot/)
  }
})
