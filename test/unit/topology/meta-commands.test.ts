// The guards of the meta commands. test/golden/formats/meta.test.ts has the effect of each.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { replicaId } from '../../../src/base/replica-id.ts'
import { applyCommand } from '../../../src/topology/apply-command.ts'
import type { MetaCommand } from '../../../src/topology/meta-command.ts'
import { ABORTS_MAX } from '../../../src/topology/move-rules.ts'
import type { SlotMap } from '../../../src/topology/slot-map.ts'
import { after, founded, HASH, HISTORY, joining, mapOf, NOW, onThree, state } from './rig.ts'

const FOUR = mapOf('abcd', onThree())

function refuses(map: SlotMap, command: MetaCommand, reason: RegExp, at = NOW): void {
  const result = applyCommand(map, command, at)
  assert.match(typeof result === 'string' ? result : 'taken', reason)
}

const change = (add: number | null, remove: number | null, shard = 1): MetaCommand => ({
  kind: 'CHANGE',
  shard,
  add,
  remove,
  reason: '',
})
const members = (
  voters: number[],
  index: number,
  ended: number,
  learners: number[] = [],
): MetaCommand => ({ kind: 'MEMBERS', shard: 1, members: { voters, learners, index }, ended })
const request = (first: number, last: number, to = 2): MetaCommand => ({
  kind: 'REQUEST',
  ranges: [{ first, last }],
  to,
})
const piece = (first: number, last: number, id = 1): MetaCommand => ({
  kind: 'MOVE',
  request: id,
  ranges: [{ first, last }],
})
const done = (move: number): MetaCommand[] => [1, 2].map(shard => ({ kind: 'DONE', move, shard }))

/** Copies of `value`, each with one part replaced by something odd. */
function* damaged(value: unknown): Generator<unknown> {
  yield* [undefined, null, -1, 0, 1.5, 77, 2 ** 53, '', 'x'.repeat(300), true, [], [null], {}]
  if (typeof value !== 'object' || value === null) return
  for (const [key, part] of Object.entries(value))
    for (const other of damaged(part)) yield Object.assign(structuredClone(value), { [key]: other })
}

test('no field and no order of commands makes an entry throw, or leaves a slot without an owner', () => {
  let { map } = founded(1)
  for (const command of HISTORY) {
    const odd = [...damaged(command)].map(
      fields => ({ ...(fields as object), kind: command.kind }) as MetaCommand,
    )
    for (const each of [...odd, ...HISTORY]) {
      const result = applyCommand(map, each, NOW)
      assert.ok(typeof result === 'string' || !result.map.owners.includes(0))
    }
    map = after(map, command)
  }
})

test('a value out of bounds is refused with its name', () => {
  refuses(FOUR, request(0, 16_384), /^last must be a whole number from 0 to 16383/)
  refuses(FOUR, request(9, 8), /rising order/)
  refuses(FOUR, { kind: 'SET', settings: { replicas: 2 } }, /^replicas must be one of 1, 3, 5/)
  refuses(FOUR, { kind: 'SET', settings: { replicas: 5 } }, /there are 4/)
  refuses(FOUR, { ...request(1, 2), version: 7 }, /the map has changed/)
})

test('level 1 takes only LEVEL, and only if every node knows the level', () => {
  const { map } = founded(1)
  for (const command of HISTORY.slice(1)) refuses(map, command, /needs level 2/)
  const raise = (...highest: number[]): MetaCommand<'LEVEL'> => ({
    kind: 'LEVEL',
    level: 2,
    nodes: highest.map((max, i) => ({ id: i + 1, levels: { min: 1, max } })),
  })
  refuses(map, raise(2, 2), /n3 is down/)
  refuses(map, raise(2, 1, 2), /n2 knows only level 1/)
  refuses(map.with({ isLevelHeld: true }), { ...raise(2, 2, 2), unlessHeld: true }, /holds/)
  refuses(after(map, raise(2, 2, 2)), { ...raise(2, 2, 2), level: 1 }, /never falls/)
})

test('a token admits as many nodes as it says until it expires, and a node may ask twice', () => {
  const map = after(FOUR, { kind: 'TOKEN', hash: HASH, uses: 1, ttlMs: 1_000 })
  const join = { ...joining(5), tokenHash: HASH }
  refuses(map, join, /expired/, NOW + 1_000)
  refuses(map, { ...join, tokenHash: 'b'.repeat(64) }, /unknown/)
  refuses(map, { ...join, levels: { min: 3, max: 4 } }, /level 2.*levels 3 to 4/)
  const joined = after(map, join)
  assert.deepEqual(applyCommand(joined, join, NOW), { map: joined, id: 5 })
  refuses(joined, { ...joining(6), tokenHash: HASH }, /used up/)
})

test('the map keeps 256 tokens, and drops the expired ones with the next', () => {
  const token = (i: number) =>
    ({ kind: 'TOKEN', hash: String(i).padStart(64, '0'), uses: 1, ttlMs: 1_000 }) as const
  const map = after(FOUR, ...Array.from({ length: 256 }, (_, i) => token(i)))
  refuses(map, token(256), /256 join tokens/)
  const later = applyCommand(map, token(256), NOW + 1_000)
  assert.equal(typeof later === 'string' ? later : later.map.tokens.length, 1)
})

test('the number of a removed node is not given again', () => {
  const map = after(FOUR, joining(5), { kind: 'REMOVE', node: 5 })
  refuses(map, joining(5), /n5 was removed/)
  refuses(map, { ...joining(6), wanted: 5 }, /n5 was removed/)
  refuses(map, state(5, 'active'), /n5 was removed/)
  assert.deepEqual([...after(map, joining(9)).nodes.keys()], [1, 2, 3, 4, 6])
})

test('a node is not removed while the configuration of a shard may name it', () => {
  refuses(FOUR, { kind: 'REMOVE', node: 4 }, /the meta shard: drain it/)
  const remove = { kind: 'REMOVE', node: 5 } as const
  const cancel = { kind: 'CANCEL-CHANGE', shard: 1, change: 1, reason: '' } as const
  const map = after(FOUR, joining(5), state(5, 'active'), change(5, 3), cancel)
  refuses(map, remove, /shard 1/)
  refuses(after(map, members([1, 2, 3], 5, 1, [replicaId(5, 1)])), remove, /shard 1/)
  assert.ok(after(map, members([1, 2, 3], 6, 1), remove).removed.has(5))
})

test('a replica that returns to a node has a new id, and a late report ends no later change', () => {
  const report = members([1, 2, replicaId(4, 1)], 9, 1)
  const map = after(FOUR, change(4, 3), report, change(3, 4), report)
  assert.equal(map.shard(1)?.change?.add, replicaId(3, 2))
  assert.equal(map.shard(1)?.change?.remove, replicaId(4, 1))
  refuses(map, members([1, 2, 3], 8, 2), /newer members/)
})

test('a lost voter goes before a live one, and no change begins without a majority', () => {
  const map = after(FOUR, state(3, 'lost'))
  refuses(map, change(4, 2), /n3 is lost/)
  refuses(map, change(null, 2), /majority/)
  refuses(after(map, state(2, 'lost')), change(4, 3), /majority/)
  refuses(after(map, state(4, 'draining')), change(4, 3), /not active/)
  refuses(mapOf('ab', [[1]]), change(null, 1), /1 to 7 voters/)
})

test('a shard has one change or one move at a time', () => {
  const map = after(FOUR, request(0, 9), request(10, 19, 3))
  refuses(after(map, change(4, 3)), change(4, 2), /changing/)
  refuses(after(map, piece(0, 9)), piece(10, 19, 2), /move 1/)
  for (const shard of [1, 2]) {
    refuses(after(map, change(4, 3, shard)), piece(0, 9), /changing/)
    refuses(after(map, piece(0, 9)), change(4, 3, shard), /move 1/)
  }
})

test('the first of COMMIT and ABORT holds, and only COMMIT makes a new epoch', () => {
  const map = after(FOUR, request(0, 9), piece(0, 9))
  const commit = { kind: 'COMMIT', move: 1 } as const
  const abort = { kind: 'ABORT', move: 1, reason: 'late' } as const
  refuses(map, { kind: 'DONE', move: 1, shard: 1 }, /neither/)
  refuses(after(map, { kind: 'CANCEL', request: 1 }), commit, /cancelled/)
  for (const end of [[], done(1)]) {
    const committed = after(map, commit, ...end, commit)
    const aborted = after(map, abort, ...end, abort)
    refuses(committed, abort, /was committed/)
    refuses(aborted, commit, /was aborted: late/)
    assert.deepEqual(
      [committed.ownerOf(9), committed.epoch, aborted.ownerOf(9), aborted.epoch],
      [2, 2, 1, 1],
    )
    assert.equal(committed.requests.get(1)?.state, end.length === 0 ? 'open' : 'done')
  }
})

test('requests are compared by their slots, and a move has slots of its request from one shard', () => {
  const map = after(FOUR, request(5_000, 6_000, 3))
  const ranges = [
    { first: 5_011, last: 6_000 },
    { first: 5_000, last: 5_010 },
  ]
  assert.equal(after(map, { kind: 'REQUEST', ranges, to: 3 }), map)
  refuses(map, request(6_000, 6_001, 1), /request 1 moves slots 6000 to shard 3/)
  refuses(map, piece(4_999, 5_000), /does not wait/)
  refuses(map, piece(5_400, 5_500), /one owner/)
  refuses(map, piece(5_470, 6_000), /512 slots/)
})

test('a request fails with the reason of its last abort', () => {
  let map = after(FOUR, request(0, 9))
  for (let move = 1; move <= ABORTS_MAX; move += 1)
    map = after(map, piece(0, 9), { kind: 'ABORT', move, reason: `full\r\n${move}` }, ...done(move))
  assert.deepEqual(
    [map.requests.get(1)?.state, map.requests.get(1)?.reason],
    ['failed', 'full  10'],
  )
})

test('the map keeps 64 ended requests and moves, and takes 64 open requests', () => {
  let map = FOUR
  for (let id = 1; id <= 100; id += 1)
    map = after(map, request(id, id), piece(id, id, id), { kind: 'COMMIT', move: id }, ...done(id))
  for (let slot = 200; slot < 264; slot += 1) map = after(map, request(slot, slot))
  assert.deepEqual([map.requests.size, map.finishedMoves.length], [128, 64])
  refuses(map, request(300, 300), /64 requests are open/)
})
