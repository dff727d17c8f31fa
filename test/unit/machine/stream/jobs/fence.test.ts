// XACK with OWNER and DELIVERY.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FENCE_LEVEL } from '../../../../../src/base/level.ts'
import { Leader } from '../../../../support/delivery/leader.ts'

/** Consumer `b` holds the second delivery of 1-0. */
function takenOver(level = FENCE_LEVEL): Leader {
  const q = new Leader()
  q.level = level
  q.run('XGROUP CREATE q workers 0 MKSTREAM')
  q.run('XGROUP CFGSET q workers LEASE 100 BACKOFF 0 0')
  q.run('XADD q 1-0 data 1')
  q.run('XREADGROUP GROUP workers a STREAMS q >')
  q.passUntil(q.now + 20_000)
  q.run('XREADGROUP GROUP workers b STREAMS q >')
  return q
}

for (const ids of ['1-0', 'SERIES 1-0 9', 'RESULTS 1-0 VALUE 7'])
  test(`an ack of ${ids} is ignored only while another delivery holds the lease`, () => {
    const ack = (q: Leader, fence: string) => q.run(`XACK q workers ${fence} ${ids}`)
    const others = ['OWNER a DELIVERY 1', 'DELIVERY 1 OWNER b', 'OWNER a DELIVERY 2', 'OWNER a']
    for (const fence of [...others, 'OWNER nobody', 'DELIVERY 0', 'DELIVERY -1']) {
      const q = takenOver()
      assert.equal(ack(q, fence), 0, fence)
      q.run('XNACK q workers FAIL IDS 1 1-0')
      assert.deepEqual([ack(q, fence), ack(q, fence)], [1, 0], fence)
    }
    for (const fence of ['OWNER b DELIVERY 2', 'delivery 2 owner b', 'OWNER b', 'DELIVERY 2', ''])
      assert.equal(ack(takenOver(), fence), 1, fence)
  })

test('the options apply to a group without settings too', () => {
  const q = takenOver()
  q.run('XGROUP CREATE q plain 0')
  q.run('XREADGROUP GROUP plain a STREAMS q >')
  assert.equal(q.run('XACK q plain OWNER b 1-0'), 0)
  assert.equal(q.run('XACK q plain OWNER a DELIVERY 1 1-0'), 1)
})

test('a malformed option acknowledges nothing', () => {
  const q = takenOver()
  for (const rest of ['OWNER', 'OWNER b', 'OWNER b DELIVERY', 'OWNER b DELIVERY 2', 'DELIVERY 1-0'])
    assert.match(String(q.run(`XACK q workers ${rest}`)), /need a value each, and then IDs/)
  assert.match(String(q.run('XACK q workers DELIVERY x 1-0')), /not an integer/)
  assert.match(String(q.run('XACK q workers OWNER b OWNER b 1-0')), /Invalid stream ID/)
  assert.match(String(q.run('XACK q workers OWNER b SERIES')), /needs an ID and a count/)
  assert.match(String(q.run('XACK q workers OWNER b RESULTS')), /syntax error/)
  assert.equal(q.run('XACK q workers 1-0'), 1)
})

test('earlier versions know neither option', () => {
  const q = takenOver(FENCE_LEVEL - 1)
  assert.match(String(q.run('XACK q workers OWNER b SERIES 1-0 1')), /Invalid stream ID/)
})
