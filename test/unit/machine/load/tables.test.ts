// Tables of ids that a load brings or joins, and those that full memory or a stopped script leaves.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../../src/base/level.ts'
import { mapOf } from '../../../support/delivery/answers.ts'
import { TableQueue } from '../../../support/delivery/table-queue.ts'
import { runOf, TEST_LIMITS, withScripts } from '../../../support/scripts.ts'
import { useSmallTables } from '../../../support/small-tables.ts'
import { rangesOfTags } from '../shard.ts'
import { LoadingShard, type Stored, sentOf, storedKey } from './loading-shard.ts'

const TABLE = '{q}:@jobs'
const HOUR = 3_600_000

class Queue extends LoadingShard {
  constructor(now: number) {
    super(LEVELS.max)
    this.now = now
    this.lines('XJOB DEFINE q {}')
  }

  /** How many of the ids were new. */
  add(prefix: string, count: number): number {
    const lines = Array.from({ length: count }, (_, i) => `data 1 id ${prefix}${i}`)
    return lines.filter(line => this.lines(`XADD q JOB ${HOUR} TABLE * ${line}`)[1] === 0).length
  }

  finish(): void {
    const read = this.lines('XREADGROUP GROUP workers w COUNT 1000 STREAMS q >')
    this.lines(
      `XACK q workers ${JSON.stringify(read)
        .match(/\d+-\d+/g)
        ?.join(' ')}`,
    )
  }

  stateOf(id: string): unknown {
    const job = this.lines(`XJOB GET q ID ${id}`)
    return job && mapOf(job).state
  }

  get sent(): Stored {
    return sentOf(this.machine.keyspace.inspect(TABLE))
  }

  join(table: Stored): void {
    assert.ok(Array.isArray(this.put(storedKey(TABLE, table, 'join'))))
    this.restart()
  }
}

test('a node may restart between any two parts of a table, which is swept in its time', t => {
  t.after(useSmallTables())
  const [old, live] = [new Queue(1_000), new Queue(2_000)]
  old.add('a', 400)
  old.finish()
  live.begin({ isExclusive: false })
  live.put(frames => frames.key(0, Buffer.from(TABLE), 'stored stream', 0, 'fail'))
  assert.ok(old.sent.parts.length > 5)
  for (const part of old.sent.parts) {
    live.put(frames => frames.part(part))
    live.restart()
  }
  live.put(frames => frames.endKey())
  assert.deepEqual([live.add('a', 401), live.stateOf('a0')], [1, 'done'])
  live.finish()
  live.now += 2 * HOUR
  for (let left = 200; left > 0; left -= 1)
    for (const command of live.machine.alarms.fireDue(live.now, 1)) live.apply([command.buffer])
  assert.equal(live.lines(`EXISTS ${TABLE}`), 0)
})

test('a join keeps live records, takes a later state of the backup, and can be repeated', t => {
  t.after(useSmallTables())
  const [old, live] = [new Queue(1_000), new Queue(9_000)]
  old.add('a', 100)
  old.add('both', 1)
  old.finish()
  const early = old.sent
  old.add('b', 300)
  live.add('both', 1)
  live.begin({ isExclusive: false })
  for (const [round, table] of [early, early, old.sent, early, old.sent].entries()) {
    live.join(table)
    assert.deepEqual([live.add('a', 100), live.add('c', round + 1)], [0, 1])
    if (round >= 2) assert.equal(live.add('b', 300), 0)
    assert.equal(live.stateOf('both0'), 'waiting')
  }
  assert.deepEqual([live.machine.load.state.loaded, live.machine.load.state.kept], [2, 3])
})

test('tables whose histories have parted get the longer state of each generation', () => {
  const [first, second, third] = [new Queue(1_000), new Queue(2_000), new Queue(3_000)]
  first.add('a', 200)
  for (const [name, queue] of Object.entries({ second, third })) {
    queue.begin({ isExclusive: false })
    queue.join(first.sent)
    queue.add(name, 200)
    first.add(`after-${name}`, 200)
  }
  third.join(second.sent)
  second.join(third.sent)
  for (const queue of [second, third])
    for (const prefix of ['a', 'second', 'after-second', 'third'])
      assert.equal(queue.add(prefix, 200), 0, prefix)
})

test('a table takes the place of a stream that has never had an entry', () => {
  const [old, live] = [new Queue(1_000), new Queue(2_000)]
  old.add('a', 1)
  live.lines(`XGROUP CREATE ${TABLE} g 0 MKSTREAM`)
  live.begin({ isExclusive: false })
  live.join(old.sent)
  assert.equal(live.add('a', 1), 0)
})

test('while memory is full, progress does not make a table grow', () => {
  const q = new TableQueue()
  q.add('a')
  const entry = q.take()
  q.run(`XCLAIM q workers w RENEW ${entry} 1 10`)
  q.grant = { bytes: 0, isShort: true }
  for (const progress of [11, 100]) q.run(`XCLAIM q workers w RENEW ${entry} 1 ${progress}`)
  assert.deepEqual([q.table.length, q.job('a').progress], [2, '10'])
})

test('a script that is stopped leaves its ids free, and their earlier records as they were', t => {
  t.after(useSmallTables())
  for (const earlier of [0, 250]) {
    const q = new Queue(1_000)
    withScripts(q.machine)
    q.add('a', earlier)
    if (earlier > 0) q.finish()
    const checksum = () => q.machine.slotChecksum(rangesOfTags(['q']))
    const before = checksum()
    const adds = `for i = 0, 299 do
      redis.call('XADD', 'q', 'JOB', 1000, 'TABLE', '*', 'data', 1, 'id', 'a' .. i, 'id-unique', 'unfinished')
    end`
    const stop = "if redis.call('XLEN', 'q') >= 300 then while true do end end"
    const run = runOf(`${adds} ${stop}`, ['1', 'q'], 0, '', { ...TEST_LIMITS, work: 1e7 })
    const words = Array.from({ length: run.count }, (_, i) => run.bytes(i))
    assert.match(q.run(...words), /^!ERR script stopped/)
    assert.equal(checksum(), before)
    assert.deepEqual([q.stateOf('a0'), q.stateOf('a299')], [earlier > 0 ? 'done' : null, null])
    assert.equal(q.add('a', 300), 300 - earlier)
  }
})
