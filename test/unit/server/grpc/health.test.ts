// The verdict of GetHealth for a `ctl` of 0.4, whose `--wait` and exit code both go by `healthy`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { record } from '../../../../src/broker/record.ts'
import { array } from '../../../../src/machine/replies/reply.ts'
import { operationMappings } from '../../../../src/server/grpc/mapping/operations.ts'

function isHealthy(isEarlierCtl: boolean, ...kinds: string[]): boolean {
  const problems = array(kinds.map(kind => record({ text: 'a problem', kind })))
  const reply = record({ healthy: Number(kinds.length === 0), problems })
  return operationMappings.getHealth.answer(reply, {}, { isEarlierCtl }).healthy
}

test('an earlier ctl keeps its verdict: full memory is healthy, and a full disk is not', () => {
  assert.equal(isHealthy(true, 'memory-full', 'exclusive-load'), true)
  assert.equal(isHealthy(false, 'memory-full'), false)
  for (const kind of ['disk-full', 'paused', ''])
    assert.equal(isHealthy(true, 'memory-full', kind), false)
})
