// A replay runs each job once also if the queue was restored, or is on disk.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pastKeys } from '../../../../../src/backup/restore/past-keys.ts'
import { reshape } from '../../../../../src/backup/restore/reshape.ts'
import { FENCE_LEVEL } from '../../../../../src/base/level.ts'
import { Layout } from '../../../../../src/broker/jobs/layout.ts'
import { readGlob } from '../../../../../src/machine/glob.ts'
import { ALL_SLOTS } from '../../../../../src/machine/slot-states.ts'
import { lagCounter } from '../../../../../src/machine/stream/delivery/figures.ts'
import { StoredMachine } from '../../../../support/memory-extents.ts'
import { LoadingShard, storedKey, storedOf } from '../../load/loading-shard.ts'

const SETTINGS = '{"keepFinished":-1}'

class Queue extends LoadingShard {
  readonly keys: readonly string[]

  constructor(partitions = 0, machine = undefined) {
    super(FENCE_LEVEL)
    this.machine = machine ?? this.machine
    this.keys = new Layout('q', partitions).keys
    if (partitions > 0) this.lines(`XJOB CREATE q ${partitions} ${SETTINGS}`)
    for (const key of this.keys) this.lines(`XJOB DEFINE ${key} ${SETTINGS}`)
  }

  /** Each character is a job. */
  add(jobs: string, key = 'q'): void {
    for (const data of jobs) this.lines(`XADD ${key} * data ${data}`)
  }

  /** Runs all that the workers get. @returns the jobs in their order */
  work(dying = '', keys = this.keys): string {
    let ran = ''
    for (const key of keys) {
      const reply = this.lines(`XREADGROUP GROUP workers w STREAMS ${key} >`)
      for (const [, id, data] of JSON.stringify(reply).matchAll(/"(\d+-\d+)",\["data","(.)"/g)) {
        ran += data
        this.lines(
          dying.includes(data)
            ? `XNACK ${key} workers FATAL IDS 1 ${id}`
            : `XACK ${key} workers ${id}`,
        )
      }
    }
    return ran
  }

  redrive(): void {
    for (const key of this.keys) this.lines(`XGROUP REDRIVE ${key} workers`)
  }

  replay(): string {
    for (const key of this.keys) this.lines(`XGROUP SETID ${key} workers 0`)
    return this.work()
  }
}

/** The jobs 1 to 4 are done, and 2 was retried. */
function retried(): Queue {
  const q = new Queue()
  q.add('1')
  q.now += 1
  q.add('234')
  q.work('2')
  q.redrive()
  assert.equal(q.work(), '2')
  return q
}

function restore(live: Queue, stored, how): void {
  live.begin({ isExclusive: false })
  live.put(storedKey('q', stored, how))
  live.restart()
}

test('a restored queue knows its retries', () => {
  for (const [how, added] of [
    ['replace', ''],
    ['join', ''],
    ['join', 'ab'],
    ['merge', 'ab'],
  ]) {
    const live = new Queue()
    live.now += 1_000
    live.add(added)
    restore(live, retried().stored('q'), how)
    assert.equal(live.replay(), `1234${added}`, how)
  }
})

test('a restore that undoes a trim brings the retries back', () => {
  const q = retried()
  const stored = q.stored('q')
  q.add('a')
  q.work('a')
  q.lines('XTRIM q MAXLEN 1')
  q.redrive()
  q.work()
  restore(q, stored, 'merge')
  assert.equal(q.replay(), '1234a')
})

test('a new job that has the ID of an old retry is not taken for it', () => {
  const live = new Queue()
  live.now += 1
  live.add('abcde')
  restore(live, retried().stored('q'), 'join')
  assert.equal(live.work(), 'abcde')
  assert.equal(live.replay(), '1abcde234')
})

for (const count of [0, 3])
  test(`no job is taken for a dead one when two partitions are restored as ${count}`, () => {
    const old = new Queue(2)
    const [first, second] = old.keys
    old.add('abcdefgh', first)
    old.add('1234', second)
    old.work('2', [second])
    old.redrive()
    old.work('', [second])
    old.add('56', second)
    old.work('56', [second])
    const keys = [...pastKeys(old.machine, ALL_SLOTS, { time: old.now, patterns: [readGlob('*')] })]
    const live = new Queue(count)
    live.begin({ isExclusive: false })
    for (const { record } of reshape(keys, { database: 0, name: 'q', count }, FENCE_LEVEL))
      if (record.value.type === 'stream')
        live.put(storedKey(record.key, storedOf(record.value), 'join'))
    live.redrive()
    const sorted = (jobs: string): string => [...jobs].sort().join('')
    assert.equal(sorted(live.work()), '56abcdefgh')
    assert.equal(sorted(live.replay()), '123456abcdefgh')
  })

test('counting the jobs of a replay loads no block for the entries that it skips', () => {
  const stored = new StoredMachine()
  const q = new Queue(0, stored.machine)
  q.lines('slotcast.block-entries 4')
  q.add('1223'.repeat(50))
  q.work('2')
  q.lines('XGROUP REDRIVE q workers COUNT 100', 'XGROUP SETID q workers 0')
  for (let n = 1; n <= 20; n += 1) q.lines(`slotcast.close q ${String(n).padStart(16, '0')} 200`)
  const stream = q.machine.keyspace.inspect('q')
  assert.ok(stream.storedBytes > 0)
  const before = stored.cache.counts.unforeseen
  const lag = lagCounter(stream)('workers', stream.groups.get('workers'))
  assert.equal(lag, 200)
  // The group's position and its redrive take a few reads, however many entries it skips.
  assert.ok(stored.cache.counts.unforeseen - before < 20)
})
