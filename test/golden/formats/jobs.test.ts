// What jobs add to snapshots. `GOLDEN_WRITE=1` writes the files anew.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FENCE_LEVEL, JOBS_LEVEL, SHARED_QUEUES_LEVEL } from '../../../src/base/level.ts'
import { Leader } from '../../support/delivery/leader.ts'
import { assertFrozenSnapshot } from './frozen-snapshot.ts'

test('records of jobs and the state of a queue have not changed', () => {
  const leader = new Leader()
  leader.level = JOBS_LEVEL
  for (const line of [
    'XGROUP CREATE q workers 0 MKSTREAM',
    'XGROUP CFGSET q workers PIN LEASE 9000 BACKOFF 1 2',
    'XCFGSET q PIN MAXLEN 3 ACKED JOBTIMEOUT 700',
    ...[1, 2, 3, 4].map(n => `XADD q JOB 60000 ${n} data 1 id j${n} keep-result 1`),
    'XADD q JOB 60000 DELAY 500 * data 1 id later',
    'XADD q EVERY tick 1000 SKIP * data 1',
    'XREADGROUP GROUP workers w STREAMS q >',
    'XCLAIM q workers w RENEW 1-0 1 40',
    'XACK q workers RESULTS 2-0 VALUE 7',
    'XNACK q workers FATAL IDS 1 3-0 REASON why',
    'XJOB REMOVE q ID j4',
  ]) {
    leader.now += 1
    assert.doesNotMatch(String(leader.run(line)), /^(!|0$)/, line)
  }
  assertFrozenSnapshot(leader.machine, 'jobs.hex')
})

test('the trail of a queue has not changed', () => {
  const leader = new Leader()
  leader.level = SHARED_QUEUES_LEVEL
  leader.run('XADD q DELAY 5 * data 1')
  leader.passUntil(leader.now + 5)
  for (const line of [
    'XGROUP CREATE q workers 0',
    'XGROUP CFGSET q workers MAXDELIVERIES 1',
    'XREADGROUP GROUP workers w STREAMS q >',
    `XNACK q workers FATAL IDS 1 ${leader.now}-0`,
    'XGROUP REDRIVE q workers',
  ]) {
    leader.now += 1
    assert.doesNotMatch(String(leader.run(line)), /^(!|0$)/, line)
  }
  assertFrozenSnapshot(leader.machine, 'job-trail.hex')
})

test('the retries of a queue and the skips of its replay have not changed', () => {
  const leader = new Leader()
  leader.level = FENCE_LEVEL
  const died = leader.run('XADD q * data 1')
  for (const line of [
    'XGROUP CREATE q workers 0',
    'XGROUP CFGSET q workers MAXDELIVERIES 1',
    'XREADGROUP GROUP workers w STREAMS q >',
    `XNACK q workers FATAL IDS 1 ${died}`,
    'XGROUP REDRIVE q workers',
    'XGROUP SETID q workers 0',
  ]) {
    leader.now += 1
    assert.doesNotMatch(String(leader.run(line)), /^(!|0$)/, line)
  }
  const { trail, lineage } = leader.machine.keyspace.peek('q')
  assert.deepEqual([trail.retries.size, lineage.skips.size], [1, 1])
  assertFrozenSnapshot(leader.machine, 'job-retries.hex')
})
