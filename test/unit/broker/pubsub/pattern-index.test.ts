// The pattern index finds the same patterns as trying each one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { MatchTime } from '../../../../src/broker/pubsub/match-time.ts'
import { PatternIndex } from '../../../../src/broker/pubsub/pattern-index.ts'
import { Glob } from '../../../../src/machine/glob.ts'
import { Ear, WiredNode } from './subscribers.ts'

const time = new MatchTime({ monotonic: () => 0 })

const pattern = fc
  .array(fc.constantFrom('a', 'b', 'ab', '*', '?', '[ab]', '\\*', 'x'.repeat(40)), { maxLength: 4 })
  .map(parts => parts.join(''))
const name = fc
  .array(fc.constantFrom('a', 'b', '*', 'x'.repeat(40)), { maxLength: 5 })
  .map(parts => parts.join(''))

test('matching patterns are found after any additions and removals', async () => {
  await fc.assert(
    fc.property(
      fc.array(pattern, { maxLength: 20 }),
      fc.array(pattern, { maxLength: 10 }),
      fc.array(name, { minLength: 1, maxLength: 10 }),
      (added, removed, names) => {
        const index = new PatternIndex<string>()
        const kept = new Set(added)
        for (const one of added) index.set(one, one)
        for (const one of removed) {
          index.delete(one)
          kept.delete(one)
        }
        assert.equal(index.size, kept.size)
        assert.deepEqual([...index.patterns()].sort(), [...kept].sort())
        for (const one of names) {
          const wanted = [...kept].filter(other => new Glob(other).matches(one)).sort()
          assert.deepEqual(index.matching(one, time, []).sort(), wanted, one)
          assert.equal(index.mayMatch(one, time), wanted.length > 0)
        }
      },
    ),
    { seed: 1, numRuns: 500 },
  )
})

test('a subscriber whose patterns use up the time for matching is closed, and the time grows back', () => {
  const node = new WiredNode(1)
  const [costly, modest, later] = [new Ear(), new Ear(), new Ear()] as const
  const subscribe = (ear: Ear, text: string) =>
    node.pubsub.subscriptions.subscribe('patterns', ear.listener, text)
  for (let i = 0; i < 100; i += 1) subscribe(costly, `*${'a'.repeat(1010)}?*${i}*`)
  subscribe(modest, '*c')
  const channel = `${'a'.repeat(1000)}c`.repeat(60)
  assert.equal(node.publish(channel, 'm'), 1)
  assert.deepEqual(
    [costly.closedFor, modest.closedFor],
    ['its pattern takes too long to match', null],
  )
  node.now += 100
  subscribe(later, '*cc*')
  assert.equal(node.publish(`${channel}c`, 'm'), 2)
})
