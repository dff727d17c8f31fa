// Every peer repeats its status, so turns for that would grow with the cluster.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Envelope } from '../../../../src/replica/ports.ts'
import { EMPTY, TurnRig } from './turn-rig.ts'

test('the status of a peer takes a turn only if it is news', () => {
  const rig = new TurnRig()
  const turnsFor = (status: Partial<Envelope>): number => {
    let turns = 0
    rig.afterTurn = () => {
      turns += 1
    }
    rig.turn.receive(2, { ...EMPTY, condition: 'fit', ...status })
    rig.pass(1)
    return turns
  }
  const leads = [{ shard: 1, term: 1, applied: 0, digest: 0, acknowledged: [] }]
  const told: Partial<Envelope>[] = [{}, {}, { leads }, { leads }, { condition: 'slow' }, {}, {}]
  assert.deepEqual(told.map(turnsFor), [1, 0, 1, 0, 1, 1, 0])
})
