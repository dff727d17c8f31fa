// The rules and limits of slot moves. test/fuzz/slot-moves.test.ts compares the moved data.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { moveCommand } from '../../../../src/base/move-steps.ts'
import { slotOfKey } from '../../../../src/base/slot.ts'
import { type Watched, writeTransaction } from '../../../../src/base/transaction.ts'
import { COMMANDS } from '../../../../src/machine/commands/table.ts'
import {
  BACKLOG_BYTES_MAX,
  FILL_ITEMS_MAX,
  SILENT_PRODUCERS_MAX,
} from '../../../../src/machine/moves/exporter.ts'
import { VAIN_ROUNDS_MAX } from '../../../../src/machine/moves/extent-copy.ts'
import { LEDGERS_MAX } from '../../../../src/machine/moves/ledgers.ts'
import { SWEPT_KEYS_MAX } from '../../../../src/machine/moves/steps.ts'
import { PRODUCER_KEPT_MS } from '../../../../src/machine/producers/sessions.ts'
import { markOf, plain, restored, snapshotBytes, type Word } from '../run.ts'
import { Move, rangesOfTags, Shard, wire } from '../shard.ts'

const A = rangesOfTags('a')
const HELD = '!TRYAGAIN the slot is moving to another shard'
const MOVED = '!TRYAGAIN the slot belongs to another shard'

/** The source has the slots of `a` and `b`, the target that of `c`. */
function shards(): [Shard, Shard] {
  return [Shard.owning(rangesOfTags('ab')), Shard.owning(rangesOfTags('c'))]
}

function setKeys(shard: Shard, count: number, ...more: Word[]): void {
  shard.apply(Array.from({ length: count }, (_, i) => wire(['SET', `{a}${i}`, i, ...more])))
}

function send(shard: Shard, sequence: number, line: string, epoch = 1): unknown {
  const mark = markOf({ id: 'p', epoch, sequence })
  return shard.apply([Buffer.concat([mark, wire(line.split(' '))])]).map(plain)[0]
}

function sendMany(shard: Shard, from: number, count: number, line: string): void {
  for (let i = 0; i < count; i += 1) send(shard, from + i, line)
}

function mergeLedgers(shard: Shard): void {
  shard.now += PRODUCER_KEPT_MS
  assert.ok(shard.tidy() > 0)
}

test('a stamp spares the checks only while the ownership is that of its entry', () => {
  const [source] = shards()
  const { stamp } = source.machine.ownership
  const incr = wire(['INCR', 'a'])
  const fence = moveCommand({ kind: 'fence', move: 1, ranges: A }).buffer
  assert.deepEqual(source.apply([wire(['DEL', 'c'])], stamp).map(plain), [0])
  assert.deepEqual(source.apply([incr, fence, incr, wire(['INCR', 'b'])], stamp).map(plain), [
    1,
    '+OK',
    HELD,
    1,
  ])
  source.must({ kind: 'drop', move: 1 })
  assert.deepEqual(source.apply([incr], stamp).map(plain), [MOVED])
  assert.equal(source.run('INCR', 'a'), MOVED, 'in an entry of level 1')
})

test('steps that are out of turn are refused', () => {
  const [source, target] = shards()
  assert.ok(!Shard.owning(null).step({ kind: 'fence', move: 1, ranges: A }))
  assert.ok(!source.step({ kind: 'own', ranges: [] }))
  assert.ok(!source.step({ kind: 'arrive', move: 1, attempt: 1, ranges: A }))
  assert.ok(!target.step({ kind: 'fence', move: 1, ranges: A }))
  assert.equal(target.machine.exportSlots(1, A), null)
  const move = new Move(source, target, A)
  move.copy()
  assert.ok(!target.step({ kind: 'take', move: 1 }), 'before the last fill')
  assert.ok(!target.step({ kind: 'fence', move: 2, ranges: rangesOfTags('c') }), 'two at a time')
  move.fence()
  move.copy()
  assert.ok(!target.step({ kind: 'arrive', move: 1, attempt: 2, ranges: A }), 'when it is whole')
  assert.deepEqual([source.run('FLUSHALL'), target.run('FLUSHDB')], [HELD, HELD])
  move.finish()
})

test('no command of clients is a step, and a malformed step changes nothing', () => {
  assert.deepEqual(
    COMMANDS.filter(({ name }) => name.startsWith('slotcast')),
    [],
  )
  const shard = Shard.owning(null)
  const own = moveCommand({ kind: 'own', ranges: A })
  shard.apply([writeTransaction([], 1, own.buffer)])
  for (let length = 0; length < own.length(1); length += 1)
    shard.run(own.bytes(0), own.bytes(1).subarray(0, length))
  shard.step({ kind: 'own', ranges: [{ first: 0, last: 2 ** 40 }] })
  assert.equal(shard.machine.ownership.isKnown, false)
})

test('fills of two exports break the attempt', () => {
  const [source, target] = shards()
  setKeys(source, 2 * FILL_ITEMS_MAX)
  const move = new Move(source, target, A)
  move.copy(1)
  source.run('SET', '{a}0', 'new')
  const other = source.machine.exportSlots(move.move, A)
  other?.next()
  assert.ok(!target.step(target.fillOf(other?.next() ?? assert.fail())))
  assert.equal(target.machine.ownership.importing?.phase, 'broken')
})

test('imported keys are not counted, do not expire and have no events', () => {
  const [source, target] = shards()
  const { keyspace } = target.machine
  const events: string[] = []
  keyspace.shared.listener = {
    classes: -1,
    onEvent: (event, key) => events.push(`${event} ${key}`),
  }
  setKeys(source, 5000, 'PX', 10)
  const move = new Move(source, target, A)
  source.run('SET', 'a', 1)
  move.copy()
  assert.deepEqual(events, [])
  target.run('SET', 'c', 1)
  target.run('SET', '{c}brief', 1, 'PX', 20)
  target.now += 100
  assert.equal(target.tidy(), 1)
  const counts = () => [keyspace.size, keyspace.expiring, keyspace.countInSlot(slotOfKey('a'))]
  assert.deepEqual(counts(), [1, 0, 0])
  assert.deepEqual(keyspace.keysInSlot(slotOfKey('a'), 9), [])
  assert.equal(target.run('RANDOMKEY'), 'c')
  move.finish()
  assert.deepEqual(counts(), [5002, 5000, 5001])
  target.tidy()
  assert.deepEqual(counts(), [2, 0, 1])
})

test('a fill and a sweep have a limited number of keys, also of one transaction', () => {
  const [source, target] = shards()
  setKeys(source, 3 * FILL_ITEMS_MAX)
  const move = new Move(source, target, A)
  const sets = Array.from({ length: 3 * FILL_ITEMS_MAX }, (_, i) => wire(['SET', `{a}n${i}`, 1]))
  source.apply([writeTransaction([], sets.length, Buffer.concat(sets))])
  const { keyspace } = target.machine
  for (let before = 0; move.copy(1) > 0; before = keyspace.stored)
    assert.ok(keyspace.stored - before <= FILL_ITEMS_MAX)
  move.finish()
  assert.equal(source.tidy(), (6 * FILL_ITEMS_MAX) / SWEPT_KEYS_MAX)
  assert.equal(source.machine.keyspace.stored, 0)
})

test('another attempt takes no fill until the keys of the one before are swept', () => {
  const [source, target] = shards()
  setKeys(source, 3 * SWEPT_KEYS_MAX)
  new Move(source, target, A).copy()
  source.run('DEL', '{a}1400')
  const again = new Move(source, target, A)
  const fill = target.fillOf(again.export.next() ?? assert.fail())
  assert.ok(!target.step(fill))
  assert.ok(target.machine.reload())
  target.tidy()
  target.must(fill)
  again.finish()
})

test('large values and commands come in small fills, with a snapshot after any of them', () => {
  const [source, target] = shards()
  source.run('RPUSH', 'a', 'x'.repeat(600_000), 'y'.repeat(300_000))
  const move = new Move(source, target, A)
  source.run('LPUSH', 'a', 'z'.repeat(600_000))
  for (let bytes = move.export.next(); bytes !== null; bytes = move.export.next()) {
    assert.ok(bytes.length <= 256 * 1024)
    target.must(target.fillOf(bytes))
    target.machine = restored(snapshotBytes(target.machine), 50_000)
  }
  move.finish()
})

test('an export fails when a stream gets extents as fast as they are copied', () => {
  const [source, target] = shards()
  let extents = 0
  const grow = () => {
    extents += 1
    source.run('XADD', 'a', `${100 + extents}-0`, 'f', 'x'.repeat(20_000))
    source.run('slotcast.close', 'a', String(extents).padStart(16, '0'), 1)
  }
  grow()
  grow()
  const move = new Move(source, target, A)
  while (extents < 2 * VAIN_ROUNDS_MAX && move.export.next() !== null) grow()
  assert.match(move.export.failure, /grow faster than they are copied/)
  assert.ok(extents > VAIN_ROUNDS_MAX)
})

test('an export fails when it cannot tell all changes', () => {
  const value = Buffer.alloc(BACKLOG_BYTES_MAX / 8)
  const causes: readonly [RegExp, (move: Move) => unknown][] = [
    [
      /64 MiB of changes/,
      ({ source }) => Array.from({ length: 8 }, () => source.run('SET', 'a', value)),
    ],
    [/all keys/, ({ source }) => source.run('FLUSHALL')],
    [/snapshot/, ({ source }) => source.machine.reload()],
    [/lifted/, move => [move.fence(), move.source.must({ kind: 'lift', move: 1 })]],
    [/have left/, move => [move.fence(), move.source.must({ kind: 'drop', move: 1 })]],
  ]
  for (const [reason, cause] of causes) {
    const move = new Move(...shards(), A)
    cause(move)
    assert.match(move.export.failure ?? '', reason)
    assert.deepEqual([move.export.next(), move.export.backlog], [null, 0])
  }
})

test('a watch fails if its key came and went in another shard, and holds for other slots', () => {
  const [source, target] = shards()
  const watches = ['a', 'b'].map(key => source.machine.watch(key, source.now))
  const exec = (watch: Watched) => writeTransaction([watch], 0, Buffer.alloc(0))
  new Move(source, target, A).finish()
  target.run('SET', 'a', 1)
  target.run('DEL', 'a')
  new Move(target, source, A).finish()
  assert.deepEqual(source.apply(watches.map(exec)).map(plain), ['null-array', []])
  mergeLedgers(source)
  assert.equal(source.apply(watches.map(exec)).map(plain)[0], 'null-array')
})

test("a producer's commands for moved slots do not meet the floor of the target", () => {
  const [source, target] = shards()
  send(source, 1, 'INCR a')
  const move = new Move(source, target, A)
  send(source, 2, 'INCR a')
  move.fence()
  assert.equal(send(source, 3, 'INCR a'), HELD)
  move.finish()
  sendMany(target, 4, 3000, 'INCR c')
  assert.deepEqual(
    [3, 2, 1].map(sequence => send(target, sequence, 'INCR a')),
    [3, 2, 1],
  )
  assert.equal(send(target, 4000, 'INCR a'), 4)
  mergeLedgers(target)
  assert.equal(target.machine.producers.size, 1)
  assert.match(String(send(target, 1, 'INCR a')), /^!INDOUBT/)
  assert.deepEqual([send(target, 4000, 'INCR a'), send(target, 3003, 'INCR c')], [4, 3000])
})

test('forgotten-by-a-jump: the producers that were heard last move with a slot, however long ago that seems', () => {
  const [source, target] = shards()
  const increment = (shard: Shard, id: number) =>
    shard.apply([
      Buffer.concat([markOf({ id: `${id}`, epoch: 1, sequence: 1 }), wire(['INCR', 'a'])]),
    ])
  for (let id = 0; id <= SILENT_PRODUCERS_MAX; id += 1) increment(source, id)
  source.now += PRODUCER_KEPT_MS
  source.run('SET', 'b', 1)
  new Move(source, target, A).finish()
  assert.deepEqual(increment(target, 1).map(plain), [2])
  assert.deepEqual(increment(target, 0).map(plain), [SILENT_PRODUCERS_MAX + 2])
})

test('the floor and the epoch of the source move with its slots', () => {
  const [source, target] = shards()
  send(source, 5, 'INCR a')
  sendMany(source, 6, 2000, 'INCR b')
  new Move(source, target, A).finish()
  assert.equal(send(target, 1, 'INCR c'), 1)
  const check = () => {
    assert.match(String(send(target, 5, 'INCR a')), /^!INDOUBT/)
    assert.match(String(send(target, 9000, 'INCR a', 0)), /epoch is older/)
  }
  check()
  mergeLedgers(target)
  check()
})

test('a command that waited passes the floor once, wherever its slot goes', () => {
  const [source, target] = shards()
  send(source, 1, 'BLPOP a 0')
  sendMany(source, 2, 2000, 'INCR b')
  new Move(source, target, A).finish()
  target.run('RPUSH', 'a', 'x', 'y')
  assert.deepEqual(send(target, 1, 'BLPOP a 0'), ['a', 'x'])
  new Move(target, source, A).finish()
  mergeLedgers(source)
  assert.match(String(send(source, 1, 'BLPOP a 0')), /^!INDOUBT/)
})

test('slots that move one by one leave a limited number of ledgers', () => {
  const tags = Array.from({ length: 2 * LEDGERS_MAX }, (_, i) => `k${i}`)
  const source = Shard.owning(rangesOfTags(tags))
  const target = Shard.owning([])
  for (const [i, tag] of tags.entries()) {
    send(source, i, `INCR ${tag}`)
    new Move(source, target, rangesOfTags([tag])).finish()
  }
  target.tidy()
  assert.equal(target.machine.producers.size, LEDGERS_MAX + 1)
  new Move(target, source, rangesOfTags(tags)).finish()
  for (const [i, tag] of tags.entries()) assert.equal(send(source, i, `INCR ${tag}`), 1)
})

test('reset keeps fenced keys and a whole import, and shows no part of one', () => {
  for (const [fills, keys] of [
    [1, 0],
    [9, 1000],
  ]) {
    const [source, target] = shards()
    setKeys(source, 1000)
    const move = new Move(source, target, A)
    move.fence()
    move.copy(fills)
    for (const shard of [source, target]) {
      shard.must({ kind: 'reset', move: 0, ranges: A })
      const { fence, importing, ranges, lastMove } = shard.machine.ownership
      assert.deepEqual([fence, importing, ranges, lastMove], [null, null, A, 0])
    }
    assert.deepEqual([source.run('DBSIZE'), target.run('DBSIZE')], [1000, keys])
  }
})

test('sizes are estimated by samples', () => {
  const [source] = shards()
  const value = 'v'.repeat(1000)
  source.apply(Array.from({ length: 5000 }, (_, i) => wire(['SET', `{a}${i}`, value])))
  source.run('SET', 'b', 'v'.repeat(1_000_000))
  const { keys, bytes } = source.machine.estimate(rangesOfTags('abc'))
  assert.equal(keys, 5001)
  assert.ok(bytes > 6e6 && bytes < 7e6, String(bytes))
})

test('a merge keeps replies that were given out of order, each once', () => {
  const [source, target] = shards()
  const onA = [9, 2, 5]
  const onB = [7, 1, 8]
  const replies = () => [
    ...onA.map(sequence => send(source, sequence, 'INCR a')),
    ...onB.map(sequence => send(source, sequence, 'INCR b')),
  ]
  const first = replies()
  const { producers } = source.machine
  new Move(source, target, A).finish()
  new Move(target, source, A).finish()
  mergeLedgers(source)
  assert.deepEqual([replies(), source.machine.producers], [first, producers])
})
