import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pastKeys } from '../../../src/backup/restore/past-keys.ts'
import { SHARED_QUEUES_LEVEL } from '../../../src/base/level.ts'
import { SLOT_COUNT } from '../../../src/base/slot.ts'
import { Leader } from '../../support/delivery/leader.ts'

test('a restore takes the record of an unfinished job that was not renewed in time', () => {
  const q = new Leader()
  q.level = SHARED_QUEUES_LEVEL
  q.run('XJOB JOIN q workers a {}')
  q.run('XADD q JOB 1000 1 data 1 id done')
  q.run('XREADGROUP GROUP workers w STREAMS q >')
  q.run('XACK q workers 1')
  q.run('XADD q JOB 1000 2 data 1 id waiting')
  const filter = { time: q.now + 5_000, patterns: null }
  const keys = pastKeys(q.machine, [{ first: 0, last: SLOT_COUNT - 1 }], filter)
  assert.deepEqual(
    Array.from(keys, ({ record }) => record.key),
    ['q', '{q}:job:waiting'],
  )
})
