// OOM names the node and the limit.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nearestLimit, reachedText } from '../../../../src/broker/memory/nearest-limit.ts'
import { OomReplies } from '../../../../src/broker/memory/oom-replies.ts'
import { outOfMemory, scriptOutOfMemory } from '../../../../src/machine/replies/refusals.ts'
import { idleProcess } from '../../../support/idle-process.ts'

const MiB = 2 ** 20

function replies(full: number | null, cause = 'why'): OomReplies {
  const ports = { self: 1, statusOf: () => undefined, smallness: () => null }
  return new OomReplies({ ...ports, fullNode: () => full, ownCause: () => cause })
}

test('the limit with the highest use is named', () => {
  for (const [heap, buffers, resident, expected] of [
    [10, 900, 920, /n1 is full: .* data limit \(maxmemory\), with 910 MiB of 900 MiB/],
    [830, 10, 900, /JavaScript heap, with 830 MiB of 819 MiB/],
    [10, 500, 930, /resident memory .* with 930 MiB of 922 MiB/],
  ] as const) {
    const memory = {
      heap: heap * MiB,
      buffers: buffers * MiB,
      resident: resident * MiB,
      heapReserved: 0,
    }
    const limit = nearestLimit({ ...idleProcess, memory: () => memory }, 900 * MiB)
    assert.match(replies(1, reachedText(limit)).refusal(1).text, expected)
  }
})

test('a peer with an earlier build is named without its limit', () => {
  assert.equal(replies(2).refusal(1).text, `${outOfMemory.text} The memory of n2 is full.`)
})

test('the replies of machines get their cause once', () => {
  assert.match(replies(null).explained(outOfMemory, 1).text, /'maxmemory'\. The reserve of n1/)
  const ofScript = replies(1).explained(scriptOutOfMemory, 1)
  assert.equal(ofScript.text, `${outOfMemory.text} The memory of n1 is full: why.`)
  assert.equal(replies(2).explained(ofScript, 1), ofScript)
})
