// RESTORE makes a table of any stream whose entries look like records. Whatever they say, the queue must answer, its
// replicas must agree, and the sweep must come to rest.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import { fieldsOfRecord, newTableRecord } from '../../src/machine/stream/jobs/table/table-record.ts'
import { Prng } from '../sim/prng.ts'
import { deliveredOf } from '../support/delivery/answers.ts'
import { DAY, TableQueue } from '../support/delivery/table-queue.ts'
import { IS_FULL } from '../support/full.ts'
import { useSmallTables } from '../support/small-tables.ts'
import { Runner } from '../unit/machine/run.ts'

const { SLOTCAST_FORGERIES = IS_FULL ? '600' : '40' } = process.env
const IDS = ['a', 'b', 'c', 'd', 'e', '1 ra', '']

/** A record whose parts contradict each other and the queue. Some also have a wrong byte. */
function forgedRecord(random: Prng, now: number): Buffer {
  const time = () => random.pick([0, 1, now - DAY, now, now + 500, now + DAY, 2 ** 50 - 1])
  const entryId = () => ({ ms: random.pick([now, now, 0, 2 ** 53 - 1]), seq: random.below(6) })
  const first = { location: random.pick(['queue', 'later'] as const), entryId: entryId() }
  const record = newTableRecord('', first, random.pick([1, 1_000, 400 * DAY]), time())
  record.location = random.pick(['queue', 'later', 'dead', 'done'] as const)
  record.entryId = entryId()
  record.deliveries = random.pick([0, 2, 2 ** 53 - 1])
  for (const flag of ['isGone', 'isUnique', 'isCopy', 'isRequest'])
    record[flag] = random.chance(0.2)
  for (const name of ['takenUntil', 'keptUntil', 'addedAt', 'startedAt', 'endedAt'])
    record[name] = time()
  for (const name of ['worker', 'progress', 'result', 'error'])
    record[name] = random.pick(['', '', 'x', '{"', '\xff'.repeat(300)])
  const bytes = Buffer.from(fieldsOfRecord(record).latin1(3), 'latin1')
  if (random.chance(0.1)) bytes[random.below(Math.min(bytes.length, 40))] = random.below(256)
  return bytes
}

function forgedDump(random: Prng, { now, level }: TableQueue): Buffer {
  const maker = new Runner(level)
  let [ms, seq] = [random.pick([1, now, now + DAY, 2 ** 50 - 9]), random.pick([0, 1, 2 ** 32 - 9])]
  for (let left = random.between(1, 12); left > 0; left -= 1) {
    const record = forgedRecord(random, now)
    maker.run('XADD', 't', `${ms}-${seq}`, 'id', random.pick(IDS), 'record', record)
    if (random.chance(0.2)) ms += 1
    seq += random.pick([1, 1, 3])
  }
  return Buffer.from(maker.reply('DUMP', 't').bytes)
}

function use(q: TableQueue, random: Prng): void {
  const id = random.pick(IDS.slice(0, 5))
  const take = () => deliveredOf(q.run('XREADGROUP GROUP workers w COUNT 6 STREAMS q >'))
  const taken = () => [...take().map(job => job.id), '0-1']
  const fields = random.pick(['', 'id-unique unfinished', 'id-replace 1', 'id-request r'])
  random.pick([
    () => q.add(id, { fields, options: random.pick(['', 'DELAY 300']) }),
    () => q.add(id, { word: '' }),
    () => q.run(`XACK q workers ${taken().join(' ')}`),
    () => q.run(`XACK q workers RESULTS ${taken()[0]} VALUE r`),
    () => q.run(`XNACK q workers FATAL IDS 1 ${taken()[0]}`),
    () => q.run(`XJOB ${random.pick(['GET', 'GET', 'RETRY', 'REMOVE'])} q ID ${id}`),
    () => q.run(`${random.pick(['GET', 'PTTL', 'DEL'])} {q}:${random.pick(['id', 'job'])}:${id}`),
    () => q.run(random.pick(['XGROUP REDRIVE q workers', 'XJOB SHORTEN q 5', 'XJOB DESCRIBE q'])),
    () => q.done(2, random.pick(['', 'NEWEST'])),
    () => q.pass(random.pick([400, 2_000, 2 * DAY])),
    () => q.followers.swap(),
  ])()
}

test('a table of forged records breaks no machine', t => {
  t.after(useSmallTables({ hashes: 2, records: 8 }))
  let tables = 0
  for (let seed = 0; seed < Number(SLOTCAST_FORGERIES); seed += 1) {
    const random = new Prng(`forged ${seed}`)
    const q = new TableQueue(`${seed}`)
    try {
      for (const id of IDS.slice(0, 4)) q.add(id, { options: id === 'd' ? 'DELAY 300' : '' })
      const { buffer, start, end } = Argv.of(
        'RESTORE',
        '{q}:@jobs',
        '0',
        forgedDump(random, q),
        'REPLACE',
      )
      assert.equal(q.apply([buffer.subarray(start, end)])[0].kind, 'simple')
      if (q.table.jobIndex !== null) tables += 1
      for (let step = 0; step < 30; step += 1) use(q, random)
      q.followers.compare()
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause })
    }
  }
  assert.ok(tables > Number(SLOTCAST_FORGERIES) / 4, `only ${tables} dumps became tables`)
})
