// What level 15 adds to snapshots. `GOLDEN_WRITE=1` writes the file anew.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../../src/base/level.ts'
import { Leader } from '../../support/delivery/leader.ts'
import { assertFrozenSnapshot } from './frozen-snapshot.ts'

test('the options of groups, lasting records and the trail of jobs have not changed', () => {
  const leader = new Leader()
  leader.level = SHARED_QUEUES_LEVEL
  for (const line of [
    'XJOB DEFINE q {"timeoutMs":900,"groups":["audit"]}',
    'XJOB JOIN q workers a {"leaseMs":9000,"keepFinished":3}',
    'XJOB JOIN q search b {"timeoutMs":700}',
    ...[1, 2, 3].map(n => `XADD q JOB 60000 ${n} data 1 id j${n} order k${n % 2}`),
    'XADD q DELAY 500 * data 1',
    'XREADGROUP GROUP workers w STREAMS q >',
    'XREADGROUP GROUP search w STREAMS q >',
    'XNACK q workers FATAL IDS 1 2-0 REASON why FAILURE stack',
    'XCLAIM q search w RENEW 1-0 1 ""',
    'XNACK q search FAIL IDS 1 2-0 FAILURE stack',
    'XJOB REMOVE q ID j1',
    'XGROUP SETID q search 0',
  ]) {
    leader.now += 1
    assert.doesNotMatch(String(leader.run(line)), /^!/, line)
  }
  leader.passUntil(leader.now + 600)
  assertFrozenSnapshot(leader.machine, 'shared-queues.hex')
})

test('the latest done jobs have not changed', () => {
  const leader = new Leader()
  leader.level = SHARED_QUEUES_LEVEL
  for (const line of [
    'XJOB JOIN q workers a {}',
    ...[1, 2].map(n => `XADD q JOB 60000 ${n} data 1 id j${n}`),
    'XREADGROUP GROUP workers w STREAMS q >',
    'XACK q workers 2-0',
    'XACK q workers 1-0',
  ]) {
    leader.now += 1
    assert.doesNotMatch(String(leader.run(line)), /^!/, line)
  }
  assertFrozenSnapshot(leader.machine, 'latest-done.hex')
})
