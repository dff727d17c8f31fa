// Retries of an endless script, which are in the log before its first run is stopped.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MOVING, MoveScenario, SOURCE } from './move-scenario.ts'
import { formatPlain } from './plain.ts'

const ENDLESS = ['EVAL', 'while true do end', '1', MOVING]
const REFUSED = /did not run: it was just stopped/

test('an endless script runs once, whatever is retried, elected or restarted', () => {
  const story = new MoveScenario('endless retries')
  for (const node of story.running)
    story.say(story.line(node), 'CONFIG', 'SET', 'script-work-max', '100')
  const leader = story.leaderOf(SOURCE)
  const lines = [story.line(leader), story.line(leader)]
  lines[0].send(...ENDLESS)
  const { raft } = story.replica(leader, SOURCE)
  story.until('it is proposed', () => raft.lastIndex > raft.applied)
  const { lastIndex } = raft
  lines[1].send(...ENDLESS)
  story.until('both are answered', () => lines.every(({ replies }) => replies.length > 0))
  assert.match(formatPlain(lines[0].replies[0]), /script stopped/)
  assert.match(formatPlain(lines[1].replies[0]), REFUSED)
  story.pass(1_000)
  story.cluster.crash(leader, 'kill')
  story.pass(3_000)
  assert.match(formatPlain(story.say(story.line(story.leaderOf(SOURCE)), ...ENDLESS)), REFUSED)
  story.cluster.start(leader)
  story.settle()
  assert.ok(story.node(leader).storage.snapshots.newest(SOURCE).index >= lastIndex)
  story.cluster.invariants.compareStates(story.running)
})

test('a function is refused inside MULTI too, and the others of its library are not', () => {
  const story = new MoveScenario('endless function')
  const line = story.line(story.leaderOf(SOURCE))
  const ask = (...args) => story.say(line, ...args)
  ask('CONFIG', 'SET', 'script-work-max', '60')
  const library = `#!lua name=l
    redis.register_function('spin', function() while true do end end)
    redis.register_function('one', function() return 1 end)`
  ask('FUNCTION', 'LOAD', library)
  assert.match(formatPlain(ask('FCALL', 'spin', '1', MOVING)), /script stopped/)
  ask('MULTI')
  for (const name of ['spin', 'one']) ask('FCALL', name, '1', MOVING)
  const [refusal, one] = ask('EXEC')
  assert.match(formatPlain(refusal), REFUSED)
  assert.equal(one, 1)
})
