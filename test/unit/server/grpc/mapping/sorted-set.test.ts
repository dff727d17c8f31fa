// SortedSetService: its calls are run as commands by a state machine.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Wait } from '../../../../../src/base/wait.ts'
import {
  MemberCondition,
  ScoreAggregate,
  ScoreComparison,
  SetOperation,
  SortedSetServiceService,
} from '../../../../../src/gen/slotcast/v1/sorted_set_service.ts'
import { ArgvBuilder } from '../../../../../src/server/grpc/argv-builder.ts'
import { sortedSetMappings } from '../../../../../src/server/grpc/mapping/sorted-set.ts'
import { writeCommand } from '../../../../../src/server/grpc/mapping/writing.ts'
import type { Mapping } from '../../../../../src/server/grpc/unary.ts'
import { Runner } from '../../../machine/run.ts'
import { goldenOf, waits } from './golden.ts'

type Mappings = typeof sortedSetMappings
type Request<N extends keyof Mappings> = Parameters<Mappings[N]['answer']>[1]

const b = (value: string): Buffer => Buffer.from(value)
const key = b('z')
const other = b('y')
const scored = (...pairs: [string, number][]) =>
  pairs.map(([name, score]) => ({ member: b(name), score }))
const ALL = scored(['a', -Infinity], ['b', 0.1], ['c', 2], ['d', 1e300])
const closed = { excludeMin: false, excludeMax: false }
const scores = (value: object) =>
  ({ by: { $case: 'scores', value: { ...closed, ...value } } }) as const
const names = (value: object) =>
  ({ by: { $case: 'members', value: { ...closed, ...value } } }) as const
const ranks = (start: bigint, stop?: bigint) =>
  ({ by: { $case: 'ranks', value: { start, stop } } }) as const

/** Calls to a machine in which `key` has ALL. What a request does not name is unset. */
function service() {
  const runner = new Runner()
  const call = <N extends keyof Mappings>(name: N, given: Partial<Request<N>>): unknown => {
    const mapping = sortedSetMappings[name] as Mapping<object, unknown>
    const request = {
      ...SortedSetServiceService[name].requestDeserialize(Buffer.alloc(0)),
      ...given,
    }
    const args = new ArgvBuilder()
    args.begin()
    assert.equal(writeCommand(mapping.command, request, args) ?? args.finish(), null)
    const reply = runner.reply(...Array.from({ length: args.count }, (_, i) => args.argv.bytes(i)))
    assert.ok(!(reply instanceof Wait))
    return reply.kind === 'error' ? reply.text : mapping.answer(reply, request)
  }
  assert.deepEqual(call('add', { key, members: ALL }), { count: 4n })
  return call
}

test('members are written under conditions, and read one by one', () => {
  const call = service()
  const members = scored(['b', 0], ['c', 3], ['new', 1])
  const condition = MemberCondition.MEMBER_CONDITION_PRESENT
  const comparison = ScoreComparison.SCORE_COMPARISON_GREATER
  assert.deepEqual(call('add', { key, members, condition, comparison, countChanged: true }), {
    count: 1n,
  })
  assert.deepEqual(call('increment', { key, member: b('c'), amount: -0.5 }), { score: 2.5 })
  const refused = { key, member: b('c'), amount: -1, comparison }
  assert.deepEqual(call('increment', refused), { score: undefined })
  assert.deepEqual(call('remove', { key, members: [b('b'), b('new')] }), { removed: 1n })
  assert.deepEqual(call('scores', { key, members: [b('a'), b('b')] }), {
    scores: [{ score: -Infinity }, { score: undefined }],
  })
  assert.deepEqual(call('rank', { key, member: b('d') }), { rank: 2n, score: 1e300 })
  assert.deepEqual(call('rank', { key, member: b('d'), reverse: true }), { rank: 0n, score: 1e300 })
  assert.deepEqual(call('rank', { key, member: b('b') }), { rank: undefined, score: 0 })
  assert.match(String(call('add', { key, members: scored(['x', NaN]) })), /not a valid float/)
})

test('ranges are read, counted, stored and removed', () => {
  const call = service()
  assert.deepEqual(call('range', { key }), { members: ALL })
  assert.deepEqual(call('range', { key, range: ranks(0n, 0n), reverse: true }), {
    members: ALL.slice(3),
  })
  const range = scores({ min: 0.1, excludeMin: true })
  assert.deepEqual(call('range', { key, range, reverse: true, offset: 1n }), { members: [ALL[2]] })
  assert.deepEqual(call('count', { key }), { count: 4n })
  assert.deepEqual(call('count', { key, range }), { count: 2n })
  assert.deepEqual(call('storeRange', { key, destination: other, range, limit: 1n }), { count: 1n })
  assert.deepEqual(call('range', { key: other }), { members: [ALL[2]] })
  assert.deepEqual(call('removeRange', { key, range }), { removed: 2n })
  assert.deepEqual(call('removeRange', { key, range: ranks(1n) }), { removed: 1n })
  const lex = b('lex')
  call('add', { key: lex, members: scored(['a', 0], ['b', 0], ['c', 0]) })
  const some = { key: lex, range: names({ min: b('a'), max: b('c'), excludeMax: true }) }
  assert.deepEqual(call('range', { ...some, reverse: true }), {
    members: scored(['b', 0], ['a', 0]),
  })
  assert.deepEqual(call('count', { key: lex, range: names({}) }), { count: 3n })
  assert.deepEqual(call('removeRange', some), { removed: 2n })
})

test('sets are combined, scanned, drawn from and popped', () => {
  const call = service()
  call('add', { key: other, members: scored(['c', 5], ['e', 1]) })
  const keys = [other, key]
  const common = { keys, operation: SetOperation.SET_OPERATION_INTERSECTION, weights: [1, 0.5] }
  assert.deepEqual(call('combine', common), { members: scored(['c', 6]) })
  const aggregate = ScoreAggregate.SCORE_AGGREGATE_MIN
  assert.deepEqual(call('combine', { ...common, aggregate }), { members: scored(['c', 1]) })
  assert.deepEqual(call('countCommon', { keys: [key, key], limit: 3n }), { count: 3n })
  const union = { keys, operation: SetOperation.SET_OPERATION_UNION, destination: b('union') }
  assert.deepEqual(call('storeCombined', union), { count: 5n })
  const rest = { keys, operation: SetOperation.SET_OPERATION_DIFFERENCE, destination: other }
  assert.deepEqual(call('storeCombined', rest), { count: 1n })
  const twice = { key: other, count: 2n, allowRepeats: true }
  assert.deepEqual(call('randomMembers', twice), { members: scored(['e', 1], ['e', 1]) })
  assert.deepEqual(call('scan', { key, match: b('[ab]') }), {
    members: ALL.slice(0, 2),
    nextPageToken: '',
  })
  assert.deepEqual(call('pop', { keys }), { key: other, members: scored(['e', 1]) })
  assert.deepEqual(call('pop', { keys, highest: true, count: 9n }), {
    key,
    members: ALL.toReversed(),
  })
  assert.deepEqual(call('pop', { keys }), { key: b(''), members: [] })
})

test('only a pop with a time waits, and requests that make no sense are refused', () => {
  const golden = goldenOf(sortedSetMappings, SortedSetServiceService)
  const block = { seconds: 1n, nanos: 500_000_000 }
  golden('pop', { keys: [key], block }, 'BZMPOP 1.500 1 z MIN COUNT 1')
  assert.deepEqual(
    [{ block }, {}].map(each => waits(sortedSetMappings.pop, each)),
    [true, false],
  )
  golden('add', { key }, 'fault: members is empty')
  golden('count', { key, range: ranks(0n) }, 'fault: range must be of scores or members')
  golden('range', { key, limit: 1n }, 'fault: offset and limit need a range of scores or members')
  golden('removeRange', { key, range: { by: undefined } }, 'fault: range is required')
  golden('combine', { keys: [key] }, 'fault: operation is required')
  const { SET_OPERATION_UNION: union, SET_OPERATION_DIFFERENCE: difference } = SetOperation
  golden(
    'combine',
    { keys: [key], operation: union, weights: [1, 2] },
    'fault: weights needs one for each key',
  )
  golden(
    'combine',
    { keys: [key], operation: difference, weights: [1] },
    'fault: a difference has no weights and no aggregate',
  )
})
