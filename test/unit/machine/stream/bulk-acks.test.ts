// One XACK of many entries leaves the same state as an XACK for each, in memory and in extents.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { UNBOUNDED } from '../../../../src/base/grant.ts'
import { LEVELS } from '../../../../src/base/level.ts'
import { StoredRun } from '../../../../src/machine/stream/extents/stored-run.ts'
import { Prng } from '../../../sim/prng.ts'
import { payloadOf } from '../../../support/delivery/leader.ts'
import { StoredMachine } from '../../../support/memory-extents.ts'
import { snapshotBytes } from '../run.ts'

const JOBS = 120

/** A queue whose jobs are all pending. @param extents how many hold its older jobs, about 40 each */
function queueOf(extents: number, settings: readonly string[] = [], blockEntries = 8) {
  const stored = new StoredMachine()
  let index = 0
  const write = (lines: readonly string[]) => {
    const commands = lines.map(line => Argv.from(line.split(' ')).buffer)
    const replies = []
    stored.apply(payloadOf(1, commands, LEVELS.max, UNBOUNDED), ++index, replies)
    assert.deepEqual(
      replies.filter(({ kind }) => kind === 'error'),
      [],
    )
    return replies
  }
  const add = (i: number): string => {
    const fields = `data ${'v'.repeat(90 + (i % 20))}`
    if (i % 3 === 0) return `XADD q JOB 60000 * ${fields} id j${i} keep-result 1`
    return i % 10 === 1 ? `XADD q TTL 60000 * ${fields}` : `XADD q * ${fields}`
  }
  write([
    `slotcast.block-entries ${blockEntries}`,
    'XGROUP CREATE q workers 0 MKSTREAM',
    'XGROUP CFGSET q workers LEASE 1000 HISTORY 5',
    'XCFGSET q MAXLEN 0 ACKED',
  ])
  const ids = Array.from({ length: JOBS }, (_, i) => `1-${i}`)
  write(ids.map((_, i) => add(i)))
  for (let i = 1; i <= extents; i += 1) write([`slotcast.close q 000000000000000${i} 4000`])
  write([...settings, 'XREADGROUP GROUP workers w STREAMS q >'])
  const stream = stored.machine.keyspace.inspect('q')
  assert.equal(stream.runs.stored().length, extents)
  return { stored, write, ids, stream }
}

/** The snapshot without the digest of the log at its head, and without the checksum at its end. */
function stateOf({ machine }: StoredMachine): Buffer {
  return snapshotBytes(machine).subarray(10, -4)
}

/** Mostly rising IDs, with gaps, steps back, repetitions and IDs that are not in the stream. */
function pick(prng: Prng, ids: readonly string[]): string[] {
  const noise = [0, 0.05, 0.5][prng.below(3)]
  const picked: string[] = []
  for (let i = prng.below(JOBS), left = 1 + prng.below(40); left > 0; left -= 1) {
    picked.push(ids[i] ?? '9-9')
    i += prng.chance(noise) ? prng.below(9) - 4 : 1
  }
  return picked
}

for (const [name, settings] of Object.entries({
  'a work queue': [],
  'a queue with deleted jobs': ['XDEL q 1-0 1-9 1-10 1-50 1-118'],
  'a queue with a further group': [
    'XGROUP CREATE q audit 0',
    'XREADGROUP GROUP audit a COUNT 100 STREAMS q >',
    `XACK q audit ${Array.from({ length: 70 }, (_, i) => `1-${Math.floor(i * 1.3)}`).join(' ')}`,
  ],
  'a queue that keeps finished jobs': ['XCFGSET q MAXLEN 50 ACKED'],
}))
  test(`acks in bulk and one by one leave the same state in ${name}`, () => {
    for (let seed = 0; seed < 6; seed += 1) {
      const prng = new Prng(`${name} ${seed}`)
      const [bulk, single] = [queueOf(seed % 3, settings), queueOf(seed % 3, settings)]
      for (const ids of [...Array.from({ length: 8 }, () => pick(prng, bulk.ids)), bulk.ids]) {
        const hasResults = prng.chance(0.3)
        const head = hasResults ? 'XACK q workers RESULTS' : 'XACK q workers'
        const words = ids.map(id => (hasResults ? `${id} VALUE ${id}` : id))
        const [{ value }] = bulk.write([`${head} ${words.join(' ')}`])
        const replies = single.write(words.map(word => `${head} ${word}`))
        assert.equal(value, replies.filter(reply => reply.value === 1).length)
        assert.ok(stateOf(bulk.stored).equals(stateOf(single.stored)), `seed ${seed}: ${ids}`)
      }
      assert.equal(bulk.stream.groups.get('workers').pending.size, 0)
      assert.ok(bulk.stream.length < JOBS / 2)
    }
  })

test('an ack in bulk foresees each block that it reads, and changes it once', t => {
  const { stored, write, ids, stream } = queueOf(2, [], 20)
  const set = t.mock.method(StoredRun.prototype, 'set')
  const { unforeseen } = stored.cache.counts
  write([`XACK q workers ${ids.slice(0, 70).join(' ')}`])
  assert.equal(stream.length, JOBS - 70)
  assert.equal(stored.cache.counts.unforeseen, unforeseen)
  // The last of the four blocks keeps some entries, so the last removal changes it again.
  assert.equal(set.mock.callCount(), 5)
})
