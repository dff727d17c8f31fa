import assert from 'node:assert/strict'
import { test } from 'node:test'
import { forecastsOf, unitsOf } from '../../../src/backup/restore/forecast.ts'
import { pastKeys } from '../../../src/backup/restore/past-keys.ts'
import { placed } from '../../../src/backup/restore/placement.ts'
import { TABLE_LEVEL } from '../../../src/base/level.ts'
import { readGlob } from '../../../src/machine/glob.ts'
import { ALL_SLOTS } from '../../../src/machine/slot-states.ts'
import { TableQueue } from '../../support/delivery/table-queue.ts'

function keysOf(q: TableQueue, pattern: string | null) {
  const patterns = pattern === null ? null : [readGlob(pattern)]
  return [...pastKeys(q.machine, ALL_SLOTS, { time: q.now, patterns })]
}

test('a table comes with its own queue, and before its streams', () => {
  const q = new TableQueue()
  q.add('a', { options: 'DELAY 5000' })
  q.run('XADD {q} JOB 1000 TABLE * data 1 id a')
  const namesOf = (pattern: string | null) => keysOf(q, pattern).map(({ record }) => record.key)
  assert.deepEqual(namesOf('q'), ['{q}:@jobs', 'q', '{q}:later'])
  assert.deepEqual(namesOf('{q}'), ['{q}:@jobs2', '{q}:later', '{q}'])
  assert.deepEqual(namesOf(null), ['{q}:@jobs', '{q}:@jobs2', 'q', '{q}:later', '{q}'])
})

test('the room for a table has its index in memory, although its records go to disk', async () => {
  const q = new TableQueue('room', 0)
  for (let batch = 0; batch < 20; batch += 1) {
    const entries = Array.from({ length: 1_000 }, (_, i) => `2 data 1 id ${batch}-${i}`)
    q.run(`XADDMANY q 1000 JOB 1000 TABLE * ${entries.join(' ')}`)
  }
  const target = { level: TABLE_LEVEL, keys: 0 }
  const terms = { now: q.now, extentBytes: 1_000, isRebuilt: () => false }
  const found = await forecastsOf(placed(keysOf(q, '*@jobs'), target, null), target, terms)
  const [{ bytes, stored }] = unitsOf([{ found, ranges: ALL_SLOTS }])[0].sizes.values()
  assert.ok(bytes >= q.table.jobIndex.memoryBytes() && bytes < stored, `${bytes} and ${stored}`)
})
