// Sorted sets on whole nodes: workers that wait for them while slots move and leaders change.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Line, MOVING, MoveScenario, SOURCE, TARGET } from './move-scenario.ts'
import { listOf, Refused } from './plain.ts'

const KEY = `${MOVING}due`
const WAITS = [
  ['BZPOPMIN', KEY, '0'],
  ['BZPOPMAX', KEY, '0'],
  ['BZMPOP', '0', '1', KEY, 'MIN'],
]

function waitAt(story: MoveScenario, node: number, args: readonly string[]): Line {
  const line = story.line(node)
  line.send(...args)
  story.pass(10)
  assert.deepEqual(line.replies, [])
  return line
}

function redirects(lines: readonly Line[]): unknown[] {
  return lines.map(
    ({ replies: [reply] }) => reply instanceof Refused && `${reply.word} ${reply.leader}`,
  )
}

test('waiting pops get the members of a ZADD before the next command of its pipeline', () => {
  const story = new MoveScenario('fed')
  const workers = WAITS.map(args => waitAt(story, 2, args))
  const writer = story.line(2)
  writer.send('ZADD', KEY, '1', 'a', '2', 'b', '3', 'c', '4', 'd')
  writer.send('ZPOPMIN', KEY, '9')
  story.until('both are answered', () => writer.replies.length === 2)
  assert.deepEqual(writer.replies, [4, ['c', '3']])
  assert.deepEqual(
    workers.map(({ replies }) => replies),
    [[[KEY, 'a', '1']], [[KEY, 'd', '4']], [[KEY, [['b', '2']]]]],
  )
})

test('waiting pops are redirected to a new leader, and to the new owner of their slot', () => {
  const story = new MoveScenario('redirected')
  const first = WAITS.map(args => waitAt(story, 2, args))
  story.lead(SOURCE, 1)
  story.until('they are answered', () => first.every(({ replies }) => replies.length > 0))
  assert.deepEqual(redirects(first), ['MOVED 1', 'MOVED 1', 'MOVED 1'])
  const second = WAITS.map(args => waitAt(story, 1, args))
  story.begin()
  story.finishMove()
  assert.deepEqual(redirects(second), ['MOVED 3', 'MOVED 3', 'MOVED 3'])
})

test('what a pop took for a client that left just before the fence is put back', () => {
  const story = new MoveScenario('put back')
  const worker = waitAt(story, 2, ['BZPOPMIN', KEY, '0'])
  const feed = story.starve(SOURCE)
  story.line(2).send('ZADD', KEY, '0.1', 'job')
  story.begin()
  story.until(
    'the slot is closed',
    () => story.replica(2, SOURCE)?.requests.slots.isSwitching === true,
  )
  worker.hangUp()
  feed()
  story.finishMove()
  const { reply } = story.ask(story.client(), ['ZRANGE', KEY, '0', '-1', 'WITHSCORES'])
  assert.deepEqual(reply, ['job', '0.1'])
})

test('a large set that changes during its move arrives whole', () => {
  const story = new MoveScenario('large')
  story.lead(TARGET, 2)
  story.pad(8)
  const line = story.line(2)
  const size = 5_000
  story.say(line, 'ZADD', KEY, ...Array.from({ length: size * 2 }, (_, i) => `${i >> 1}`))
  story.begin()
  let popped = 0
  for (; story.ownerOf(KEY) === SOURCE; popped += 1) {
    assert.deepEqual(story.say(line, 'ZPOPMIN', KEY), [`${popped}`, `${popped}`])
    assert.equal(story.say(line, 'ZADD', KEY, `${size + popped}`, `${size + popped}`), 1)
  }
  story.finishMove()
  assert.ok(popped > 1, 'the set was changed while it moved')
  const members = listOf(story.say(line, 'ZRANGE', KEY, '0', '-1'))
  assert.deepEqual(
    members,
    Array.from({ length: size }, (_, i) => `${popped + i}`),
  )
})
