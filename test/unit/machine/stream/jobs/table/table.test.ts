import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../../../src/base/argv.ts'
import { TABLE_LEVEL } from '../../../../../../src/base/level.ts'
import { Wait } from '../../../../../../src/base/wait.ts'
import { REMEMBER_DEFAULT } from '../../../../../../src/machine/stream/jobs/format.ts'
import { mapOf } from '../../../../../support/delivery/answers.ts'
import { shown } from '../../../../../support/delivery/leader.ts'
import { DAY, TableQueue } from '../../../../../support/delivery/table-queue.ts'
import { useSmallTables } from '../../../../../support/small-tables.ts'

const UNIQUE = { fields: 'id-unique unfinished' }
const replacing = (data, more = '') => ({
  options: 'DELAY 5000',
  data,
  fields: `id-replace 1 ${more}`,
})
const fieldsOf = job => mapOf(job.fields)

function fill(q, prefix, count, ms) {
  const entries = Array.from({ length: count }, (_, i) => `2 data 1 id ${prefix}${i}`)
  const [, [first]] = q.run(`XADDMANY q ${count} JOB ${ms} TABLE * ${entries.join(' ')}`)
  q.run(`XREADGROUP GROUP workers w COUNT ${count} STREAMS q >`)
  assert.equal(q.run(`XACK q workers SERIES ${first} ${count}`), count)
}

test('a table makes no strings, and only the broker changes it', () => {
  const q = new TableQueue()
  const [entry] = q.add('a')
  assert.deepEqual(q.run('KEYS *').sort(), ['q', '{q}:@jobs'])
  for (const line of [
    'XADD KEY * id a',
    'XTRIM KEY MAXLEN 0',
    'XGROUP CREATE KEY g 0',
    'XSETID KEY 9-9',
  ])
    assert.match(q.run(line.replace('KEY', '{q}:@jobs')), /^!WRONGTYPE .*table of ids/)
  assert.deepEqual(q.add('a', { word: '' }), [entry, 1])
  assert.ok(q.outcome('XJOB WAIT q a 0') instanceof Wait)
  assert.equal(q.run('DEL {q}:@jobs'), 1)
  q.run('SET {q}:@jobs mine')
  assert.match(q.add('b'), /^!WRONGTYPE the key of the table/)
  assert.equal(q.run('XLEN q'), 1)
})

test('bad options are refused, and so is the table below its version', () => {
  const q = new TableQueue()
  assert.match(q.run('XADD q TABLE * data 1 id a'), /TABLE needs JOB/)
  assert.match(q.add('a', { fields: 'id-unique always' }), /only value of the option unique/)
  assert.match(q.add('a', { fields: `id-request ${'r'.repeat(257)}` }), /1 to 256 bytes/)
  q.level = TABLE_LEVEL - 1
  assert.match(q.add('a'), /^!ERR Invalid stream ID/)
  assert.deepEqual(q.run('KEYS *'), ['q'])
})

test('the queues q and {q} do not share ids', () => {
  const q = new TableQueue()
  for (const word of ['TABLE', '']) {
    const id = `a${word}`
    assert.equal(q.add(id, { word })[1], 0)
    assert.equal(q.run(`XADD {q} JOB 1000 TABLE * data 1 id ${id}`)[1], 0)
    assert.equal(q.add(id)[1], 1)
  }
  assert.deepEqual(q.run('XJOB KEYS {q} 0')[1], ['{q}', '{q}:@jobs2'])
})

test('a job in the table spares keys that only have the names of its strings', () => {
  const q = new TableQueue()
  q.run('XADD {q}:id:a * mine 1')
  q.run('HSET {q}:job:a mine 1')
  q.run(`XADD {q} JOB ${DAY} * data 1 id b`)
  for (const id of ['a', 'b']) {
    assert.equal(q.add(id, { ...UNIQUE, options: 'DELAY 5000' })[1], 0)
    for (const action of ['RETRY', 'REMOVE']) assert.equal(q.run(`XJOB ${action} q ID ${id}`), 1)
  }
  assert.deepEqual(
    ['XLEN {q}:id:a', 'HLEN {q}:job:a', 'PTTL {q}:id:b', 'PTTL {q}:job:b'].map(line => q.run(line)),
    [1, 1, DAY, DAY],
  )
})

test('a unique job is the only one while it is unfinished, even for a hundred periods', () => {
  const q = new TableQueue()
  const [entry] = q.add('a', { ...UNIQUE, ms: DAY })
  q.pass(100 * DAY)
  assert.equal(q.job('a').state, 'waiting')
  for (const options of [UNIQUE, {}]) assert.deepEqual(q.add('a', options), [entry, 1])
  q.finish()
  assert.equal(q.add('a')[1], 1, 'an add without the option can be repeated')
  assert.equal(q.add('a', UNIQUE)[1], 0)
  q.run(`XNACK q workers FATAL IDS 1 ${q.take()}`)
  const [later] = q.add('a', { ...UNIQUE, options: 'DELAY 9000' })
  assert.deepEqual(q.add('a', UNIQUE), [later, 1])
  assert.equal(q.run(`XDEL {q}:later ${later.slice('later:'.length)}`), 1)
  assert.equal(q.add('a', UNIQUE)[1], 0, 'a job whose entry is gone has finished')
  q.followers.compare()
})

test('the state of a job with strings decides an add with options, which then deletes them', () => {
  const q = new TableQueue()
  const [entry] = q.add('a', { word: '' })
  assert.deepEqual(q.add('a', UNIQUE), [entry, 1])
  q.finish()
  assert.equal(q.add('a', UNIQUE)[1], 0)
  q.add('b', { word: '', options: 'DELAY 5000' })
  assert.equal(q.add('b', replacing('2'))[1], 2)
  assert.deepEqual(q.run('KEYS {q}:[ij]*'), [])
})

test('options see the job of a producer of 0.3, which has an id key and no record', () => {
  const q = new TableQueue()
  const [entry] = q.add('a', { word: '' })
  q.add('b', { word: '', options: 'DELAY 5000' })
  assert.equal(q.run('DEL {q}:job:a {q}:job:b'), 2)
  assert.deepEqual(q.add('a', UNIQUE), [entry, 1])
  q.finish()
  assert.equal(q.add('a', UNIQUE)[1], 0)
  assert.equal(q.add('b', replacing('2'))[1], 2)
  assert.equal(q.run('XLEN {q}:later'), 1)
})

test('a removal frees an id that has outlasted its record', () => {
  const q = new TableQueue()
  q.add('a', { ms: DAY })
  q.finish()
  q.add('a', { ...UNIQUE, ms: 1000 })
  q.finish()
  q.pass(5000)
  assert.equal(q.run('XJOB GET q ID a'), null)
  assert.equal(q.add('a')[1], 1)
  assert.equal(q.run('XJOB REMOVE q ID a'), 1)
  assert.equal(q.add('a')[1], 0)
})

test('the removal of a replayed job that has died frees its id', () => {
  for (const word of ['', 'TABLE']) {
    const q = new TableQueue()
    q.run('XCFGSET q MAXLEN 10 ACKED')
    const [entry] = q.add('a', { word, ms: DAY })
    q.finish()
    q.run('XGROUP SETID q workers 0')
    assert.equal(q.run(`XNACK q workers FATAL IDS 1 ${q.take()}`), 1)
    assert.equal(q.run(`XJOB REMOVE q ENTRY ${entry}`), 1)
    assert.equal(q.add('a', { word })[1], 0)
  }
})

test('replace changes a job just before it arrives, and adds one behind it just after', () => {
  const q = new TableQueue()
  assert.equal(q.add('a', replacing('1'))[1], 0)
  q.pass(4_999)
  assert.equal(q.add('a', replacing('2'))[1], 2)
  q.pass(4_999)
  assert.equal(q.take(), undefined)
  q.pass(1)
  const { '@origin': _, ...fields } = fieldsOf(q.job('a'))
  assert.deepEqual(fields, { data: '2', order: 'a', id: 'a', 'id-replace': '1' })
  const running = q.take()
  assert.equal(q.add('a', replacing('3'))[1], 0)
  q.pass(5_000)
  assert.equal(q.take(), undefined, 'the runs do not overlap')
  q.run(`XACK q workers ${running}`)
  assert.equal(fieldsOf(q.job('a')).data, '3')
  q.finish()
  assert.equal(q.job('a').state, 'done')
  assert.equal(mapOf(q.run('XJOB DESCRIBE q')).done, 2)
})

test('the due time of a replaced job does not keep its id taken', () => {
  for (const word of ['TABLE', '']) {
    const q = new TableQueue()
    q.add('a', { word, ms: REMEMBER_DEFAULT, options: `DELAY ${200 * DAY}` })
    assert.equal(q.add('a', replacing('2'))[1], 2)
    q.pass(DAY - 1)
    q.finish()
    assert.equal(q.add('a')[1], 1, 'the first add can be repeated')
    q.pass(1)
    assert.equal(q.add('a')[1], 0)
  }
})

test('a request that is repeated adds and replaces nothing', () => {
  const q = new TableQueue()
  const requests = [
    { ...replacing('1', 'id-request r1'), ms: DAY },
    { ...replacing('2', 'id-request r2'), ms: DAY },
    { fields: 'id-unique unfinished id-request r3', ms: DAY },
  ]
  assert.deepEqual(
    requests.map(each => q.add('a', each)[1]),
    [0, 2, 1],
  )
  assert.equal(q.add('a', requests[0])[1], 1)
  q.pass(5_000)
  assert.equal(fieldsOf(q.job('a')).data, '2')
  q.finish()
  assert.deepEqual(
    requests.map(each => q.add('a', each)[1]),
    [1, 1, 1],
  )
  assert.equal(q.add('b', requests[0])[1], 0)
  assert.deepEqual(q.done(10), ['a'])
})

test('a large result is copied only for those who need it, and survives a rewrite', t => {
  const q = new TableQueue()
  const result = 'r'.repeat(100_000)
  q.add('a', { ms: DAY, fields: 'keep-result 1' })
  q.run(`XACK q workers RESULTS ${q.take()} VALUE ${result}`)
  const slices = t.mock.method(Buffer.prototype, 'latin1Slice')
  assert.equal(q.run('EXISTS {q}:id:a {q}:job:a'), 2)
  assert.equal(q.add('a')[1], 1)
  assert.ok(slices.mock.calls.every(call => call.result !== result))
  assert.equal(q.run('DEL {q}:id:a'), 1)
  assert.equal(q.job('a').result, result)
  assert.ok(q.run('GET {q}:job:a').includes(result))
  assert.equal(q.run('XJOB REMOVE q ID a'), 1)
  assert.ok(q.table.get(q.table.topId()).bounds.at(-1) < 1_000, 'a removal drops the result')
})

test('a queue with one period is swept without a copy, and its index shrinks', () => {
  const q = new TableQueue('sweep', 0)
  for (let round = 0; round < 20; round += 1) {
    fill(q, `r${round}-`, 1_000, 60_000)
    q.pass(1_000)
  }
  const { 'ids-memory': memory, ids } = mapOf(q.run('XJOB DESCRIBE q'))
  assert.equal(ids, 20_000)
  q.pass(58_500)
  assert.deepEqual([q.table.length, q.table.entriesAdded], [3_000, 40_000])
  assert.equal(q.job('r19-0').state, 'done')
  assert.ok(q.table.jobIndex.generations[0].rows.size < 4_000)
  assert.ok(mapOf(q.run('XJOB DESCRIBE q'))['ids-memory'] < memory / 5)
  q.pass(5_000)
  assert.equal(q.table, null)
  q.followers.compare()
})

test('records of cancelled jobs go, although a dead job stays in front of them', () => {
  const q = new TableQueue()
  q.add('dead')
  q.run(`XNACK q workers FATAL IDS 1 ${q.take()}`)
  for (let i = 0; i < 20; i += 1) q.run(`XDEL q ${q.add(i)[0]}`)
  q.pass(2 * DAY)
  assert.equal(q.table.length, 1)
  assert.equal(q.job('dead').state, 'dead')
})

test('records of cancelled jobs go, although the id of the first is taken for long', () => {
  const q = new TableQueue()
  q.run(`XDEL q ${q.add('long', { ms: 200 * DAY })[0]}`)
  for (let i = 0; i < 20; i += 1) q.run(`XDEL q ${q.add(i)[0]}`)
  q.followers.takeOver()
  q.pass(2 * DAY)
  assert.equal(q.table.length, 1)
  assert.equal(q.add('long')[1], 1)
})

test('SHORTEN applies to present ids at once, and frees them behind a waiting job', () => {
  const q = new TableQueue('shorten', 0)
  q.add('waits', { ms: DAY, options: `DELAY ${DAY}` })
  for (const prefix of ['old', 'older', 'oldest']) fill(q, prefix, 1_000, DAY)
  q.pass(60_000)
  fill(q, 'new', 10, DAY)
  assert.equal(q.run('XJOB SHORTEN q 30000'), 'OK')
  assert.deepEqual(
    [q.run('EXISTS {q}:id:old7 {q}:job:old7'), q.run('PTTL {q}:id:new7')],
    [0, 30_000],
  )
  fill(q, 'later', 1, DAY)
  q.ring()
  assert.equal(mapOf(q.run('XJOB DESCRIBE q')).ids, 12)
  q.pass(30_000)
  assert.deepEqual(q.done(100), ['later0'])
  assert.equal(q.job('waits').state, 'delayed')
  q.followers.compare()
})

test('done jobs are listed newest first across batches, and copies of the sweep last', () => {
  const q = new TableQueue('newest', 0)
  const rounds = Array.from({ length: 12 }, (_, round) => `r${round}-`)
  for (const prefix of rounds) {
    fill(q, prefix, 1_000, DAY)
    q.pass(1)
    if (prefix !== 'r2-') continue
    q.run(`XJOB SHORTEN q ${DAY - 1}`)
    q.ring()
  }
  const expected = rounds.flatMap(prefix => Array.from({ length: 1_000 }, (_, i) => prefix + i))
  assert.deepEqual(q.done(900, 'NEWEST'), expected.toReversed())
})

test('the newest done jobs need few pages behind the records of many waiting jobs', t => {
  const q = new TableQueue('behind', 0)
  fill(q, 'done', 300, DAY)
  for (let i = 0; i < 3_000; i += 1) q.add(`w${i}`, { ms: DAY })
  const pages = t.mock.method(q, 'run')
  assert.equal(q.done(100, 'NEWEST').length, 300)
  assert.ok(pages.mock.callCount() <= 4, `${pages.mock.callCount()} pages`)
})

test('DUMP and RESTORE keep a table whole, and other streams stay what they are', t => {
  t.after(useSmallTables())
  const q = new TableQueue()
  fill(q, 'a', 300, DAY)
  q.run('XJOB REMOVE q ID a7')
  q.run('XADD other * id a record b')
  const restore = (from, to) => {
    const { buffer } = Argv.of('RESTORE', to, '0', q.outcome(`DUMP ${from}`).bytes, 'REPLACE')
    assert.equal(shown(q.apply([buffer])[0]), 'OK')
  }
  restore('{q}:@jobs', '{q}:@jobs')
  assert.equal(mapOf(q.run('XJOB DESCRIBE q')).ids, 299)
  for (let i = 0; i < 300; i += 1) assert.equal(q.add(`a${i}`)[1], Number(i !== 7))
  restore('other', '{q}:@jobs')
  assert.match(q.add('a1'), /^!WRONGTYPE/)
  q.followers.compare()
})

test('a plain add does not take the id of a job with replace that is still delayed', () => {
  const q = new TableQueue()
  const [entry] = q.add('a', replacing('1'))
  q.pass(2_000)
  assert.deepEqual(q.add('a'), [entry, 1])
  assert.equal(q.add('a', replacing('2'))[1], 2)
})

test('a delayed job that comes back behind the back of a later replace does not run', () => {
  const q = new TableQueue()
  for (const id of ['a', 'b']) q.add(id, { ...replacing('old'), ms: DAY })
  q.run('RENAME {q}:later {q}:lost')
  q.run('DEL {q}:@jobs')
  q.pass(1)
  q.add('a', { data: 'new', fields: 'id-replace 1', ms: DAY })
  q.add('b', { data: 'new', ms: DAY })
  q.run('RENAME {q}:lost {q}:later')
  q.pass(5_000)
  const jobs = q
    .run('XRANGE q - +')
    .map(([, fields]) => `${mapOf(fields).id} ${mapOf(fields).data}`)
  assert.deepEqual([jobs, q.run('XLEN {q}:later')], [['a new', 'b new', 'b old'], 0])
})

test('a request is known for an hour, however much the ids are shortened', () => {
  const q = new TableQueue()
  const [old, newer] = ['r1', 'r2'].map(name => ({
    ...replacing(name, `id-request ${name}`),
    ms: DAY,
  }))
  for (const each of [old, newer]) q.add('a', each)
  q.run('XJOB SHORTEN q 1')
  q.pass(3_599_999)
  assert.equal(q.add('a', old)[1], 1)
  q.pass(1)
  assert.equal(q.add('a', old)[1], 0)
})
