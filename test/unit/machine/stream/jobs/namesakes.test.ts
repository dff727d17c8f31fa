import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NAMESAKES_LEVEL } from '../../../../../src/base/level.ts'
import { ExtentCache } from '../../../../../src/machine/stream/extents/extent-cache.ts'
import { searchLimits } from '../../../../../src/machine/stream/jobs/earlier-jobs.ts'
import { deliveredOf, mapOf } from '../../../../support/delivery/answers.ts'
import { Leader } from '../../../../support/delivery/leader.ts'
import { DAY, TableQueue } from '../../../../support/delivery/table-queue.ts'
import { StoredMachine } from '../../../../support/memory-extents.ts'
import { useSmallTables } from '../../../../support/small-tables.ts'
import { snapshotBytes } from '../../run.ts'

const SUPERSEDED = /^!ERR the job is superseded: a newer job has taken its id/
const unique = data => ({ data, fields: 'id-unique unfinished' })
const edit = (data, options = '', more = '') => ({
  ...{ data, options },
  fields: `id-replace 1 order a ${more}`,
})

function queueAt(level = NAMESAKES_LEVEL) {
  return Object.assign(new TableQueue(), { level })
}

const take = (q, group = 'workers') =>
  deliveredOf(q.run(`XREADGROUP GROUP ${group} w COUNT 1 STREAMS q >`))[0]?.id
const kill = (q, group = 'workers') =>
  assert.equal(q.run(`XNACK q ${group} FATAL IDS 1 ${take(q, group)}`), 1)
const listed = (q, state, more = '') =>
  q.run(`XJOB LIST q ${state} 0 1000 ${more}`)[1].map(job => mapOf(job))
const dataOf = (q, state, more = '') => listed(q, state, more).map(job => mapOf(job.fields).data)
const redrive = (q, group = 'workers', count = 100) =>
  q.run(`XGROUP REDRIVE q ${group} COUNT ${count} CURSOR 0 WITHSUPERSEDED`).slice(1)

function withGroup(q) {
  q.run('XGROUP CREATE q audit 0')
  q.run('XGROUP CFGSET q audit MAXDELIVERIES 2 ORDERBY order')
  return q
}

for (const level of [NAMESAKES_LEVEL - 1, NAMESAKES_LEVEL]) {
  const stored = `that version ${level} has stored`

  test(`of unique jobs ${stored}, a retry takes only the one that has the id`, () => {
    const q = queueAt(level)
    for (const data of ['1', '2', '3']) {
      q.add('ann', unique(data))
      kill(q)
    }
    q.level = NAMESAKES_LEVEL
    assert.match(q.run(`XJOB RETRY q ENTRY ${listed(q, 'dead')[0].entry}`), SUPERSEDED)
    assert.equal(q.run('XGROUP REDRIVE q workers COUNT 1'), 1)
    assert.deepEqual(dataOf(q, 'waiting'), ['3'])
    kill(q)
    q.add('ann', unique('4'))
    take(q)
    assert.deepEqual(redrive(q), [0, 3])
    assert.deepEqual(q.run('XGROUP REDRIVE q workers CURSOR 0'), ['0', 0])
    assert.deepEqual(dataOf(q, 'dead'), ['1', '2', '3'])
  })

  for (const [fate, end] of Object.entries({
    'is done': () => {},
    'is forgotten': q => q.pass(3 * DAY),
    'was removed': q => [q.run('XJOB REMOVE q ID a'), q.pass(3 * DAY)],
    'was followed by a plain job': q => [q.pass(DAY), q.add('a'), q.finish(), q.pass(DAY)],
  }))
    for (const [kind, old] of Object.entries({ edit: edit('old'), 'plain job': { data: 'old' } }))
      test(`a dead ${kind} ${stored} stays dead if the edit after it ${fate}`, () => {
        const q = queueAt(level)
        q.add('a', old)
        kill(q)
        q.pass(5)
        q.add('a', edit('new'))
        q.finish()
        q.level = NAMESAKES_LEVEL
        end(q)
        assert.deepEqual(redrive(q), [0, 1])
        q.run('DEL {q}:dead:workers')
        q.pass(DAY)
        assert.equal(q.table, null)
      })

  test(`an additional group retries only the last edit ${stored}`, () => {
    const q = withGroup(queueAt(level))
    for (const data of ['old', 'new']) {
      q.add('a', edit(data))
      q.finish()
      kill(q, 'audit')
    }
    q.level = NAMESAKES_LEVEL
    q.pass(3 * DAY)
    const [old] = listed(q, 'dead', 'GROUP audit')
    assert.match(q.run(`XJOB RETRY q ENTRY ${old.entry} GROUP audit`), SUPERSEDED)
    assert.deepEqual(redrive(q, 'audit'), [1, 1])
    kill(q, 'audit')
    assert.deepEqual(redrive(q, 'audit'), [1, 1])
    assert.deepEqual(dataOf(q, 'waiting', 'GROUP audit'), ['new'])
  })

  test(`a removal by id ends all edits ${stored}, and no other job`, () => {
    const q = queueAt(level)
    q.add('a', edit('running'))
    const running = take(q)
    for (const data of ['1', '2', '3', '4']) {
      q.add('a', edit(data))
      q.add(`b${data}`, { data: 'other' })
    }
    q.add('a', edit('acme', '', '@tenant acme'))
    q.add('a', edit('delayed', 'DELAY 5000'))
    q.level = NAMESAKES_LEVEL
    assert.deepEqual([q.run('XJOB REMOVE q ID a'), q.run('XJOB REMOVE q ID a')], [1, 0])
    assert.deepEqual(dataOf(q, 'waiting'), ['other', 'other', 'other', 'other', 'acme'])
    assert.deepEqual(dataOf(q, 'delayed'), [])
    assert.deepEqual(q.run(`XRANGE q ${running} ${running}`), [])
  })
}

test('below its version a retry and a removal do what they did', () => {
  const q = queueAt(NAMESAKES_LEVEL - 1)
  for (const data of ['1', '2']) {
    q.add('a', edit(data))
    kill(q)
  }
  assert.match(q.run('XGROUP REDRIVE q workers CURSOR 0 WITHSUPERSEDED'), /^!ERR syntax/)
  assert.deepEqual(q.run('XGROUP REDRIVE q workers CURSOR 0'), ['0', 2])
  assert.equal(q.run('XJOB REMOVE q ID a'), 1)
  assert.deepEqual(dataOf(q, 'waiting'), ['1'])
})

test('a job that dies in an additional group after its record has expired still yields to a later one', () => {
  const q = withGroup(queueAt())
  q.add('a', unique('old'))
  q.finish()
  q.pass(DAY)
  kill(q, 'audit')
  q.pass(DAY)
  q.add('a', unique('new'))
  q.finish()
  q.run(`XACK q audit ${take(q, 'audit')}`)
  q.pass(DAY)
  assert.deepEqual(redrive(q, 'audit'), [0, 1])
})

test('an edit that dies after its successor was added is superseded, but only within its tenant', () => {
  const q = queueAt()
  q.add('a', edit('old', '', '@tenant acme'))
  q.add('a', edit('bolt', '', '@tenant bolt'))
  q.add('a', edit('new', 'DELAY 5000', '@tenant acme'))
  kill(q)
  kill(q)
  assert.deepEqual(redrive(q), [1, 1])
  assert.deepEqual(dataOf(q, 'waiting'), ['bolt'])
})

test('a dead job whose plain id was used again is retried, and a removal by id ends both', () => {
  const q = queueAt()
  q.add('a', { data: 'first' })
  kill(q)
  q.pass(2_000)
  q.add('a', { data: 'second', options: `DELAY ${DAY}` })
  q.pass(2_000)
  q.add('a', { data: 'third' })
  assert.deepEqual(redrive(q), [1, 0])
  assert.equal(q.run('XJOB REMOVE q ID a'), 1)
  assert.deepEqual([...dataOf(q, 'waiting'), ...dataOf(q, 'delayed')], [])
})

test('a removal goes on in steps through a long queue and a backlog', t => {
  const { entries } = searchLimits
  t.after(() => Object.assign(searchLimits, { entries }))
  searchLimits.entries = 300
  const q = queueAt()
  for (let i = 0; i < 1_500; i += 1)
    if (i % 100 === 0) q.add('a', edit('edit', 'TENANTS', '@tenant acme'))
    else q.add(`b${i}`, { options: 'TENANTS', fields: '@tenant acme' })
  assert.ok(q.run('XLEN {q}:@tenant:acme') > 300)
  const replies = [q.run('XJOB REMOVE q ID a TENANT acme')]
  while (replies.at(-1) === 2) replies.push(q.run('XJOB REMOVE q ID a TENANT acme'))
  assert.match(replies.join(''), /^2+1$/)
  assert.equal(q.run('XLEN q') + q.run('XLEN {q}:@tenant:acme'), 1_485)
})

test('the id goes back to the earlier edit if the newest is removed by its entry', () => {
  const q = queueAt()
  q.add('a', edit('first'))
  q.add('a', edit('second'))
  const [newest] = q.add('a', edit('third', 'DELAY 5000'))
  assert.equal(q.run(`XJOB REMOVE q ENTRY ${newest} IF delayed`), 1)
  assert.equal(mapOf(q.job('a').fields).data, 'second')
  assert.equal(q.run('XJOB REMOVE q ID a'), 1)
  assert.deepEqual(dataOf(q, 'waiting'), [])
})

test('after its newest job was cancelled, an id still reaches the earlier one', () => {
  const q = queueAt()
  q.add('a', edit('first'))
  const [newest] = q.add('a', edit('second', 'DELAY 5000'))
  q.run(`XDEL {q}:later ${newest.slice('later:'.length)}`)
  q.pass(3 * DAY)
  assert.equal(q.run('XJOB SIGNAL q ID a approval 1'), 'accepted')
  assert.equal(q.run('XJOB REMOVE q ID a'), 1)
  assert.deepEqual(dataOf(q, 'waiting'), [])
})

test('removing the done jobs spares an unfinished job with the same id', () => {
  const q = queueAt()
  q.add('a', { data: 'slow', options: `DELAY ${DAY}` })
  q.pass(2_000)
  q.add('a')
  q.finish()
  assert.equal(q.run('XJOB REMOVE q ID a IF done'), 1)
  assert.deepEqual(dataOf(q, 'delayed'), ['slow'])
})

for (const options of ['DELAY 5000', ''])
  test(`replace keeps an accepted signal, ${options ? 'with' : 'without'} a delay`, () => {
    const q = queueAt()
    q.add('a', edit('old', 'DELAY 5000'))
    assert.equal(q.run('XJOB SIGNAL q ID a approval 1'), 'accepted')
    assert.equal(q.add('a', edit('new', options))[1], 2)
    q.pass(6_000)
    assert.equal(q.run(`XJOB SIGNAL q ENTRY ${take(q)} approval 2`), 'duplicate')
  })

test('a signal by id also reaches an earlier edit that has yet to wait for it', () => {
  const q = queueAt()
  const entries = ['old', 'new'].map(data => q.add('a', edit(data))[0])
  take(q)
  assert.equal(q.run('XJOB SIGNAL q ID a approval 1'), 'accepted')
  for (const entry of entries)
    assert.equal(q.run(`XJOB SIGNAL q ENTRY ${entry} approval 2`), 'duplicate')
})

test('a unique job that a replay has killed is retried, also after its record has expired', () => {
  const q = queueAt()
  q.run('XCFGSET q MAXLEN 100 ACKED')
  q.add('a', unique('1'))
  q.finish()
  q.pass(DAY)
  assert.equal(q.table, null)
  q.run('XGROUP SETID q workers 0')
  for (const _ of [1, 2]) {
    kill(q)
    q.pass(DAY)
    assert.deepEqual(redrive(q), [1, 0])
  }
})

test('a replica foresees what it reads of namesakes on disk', t => {
  t.after(useSmallTables({ blockRecords: 2 }))
  const [leader, follower] = [
    new StoredMachine(new ExtentCache({ capacity: () => 2 ** 20, spanBytes: 1, onWanted() {} })),
    new StoredMachine(),
  ]
  const unforeseen = t.mock.method(follower.machine.extents.files, 'readNow')
  const q = Object.assign(new Leader(), { level: NAMESAKES_LEVEL, machine: leader.machine })
  q.onEntry = ({ payload, index, term }) => {
    leader.load()
    follower.machine.begin(payload, index, null, term)
    while (!follower.machine.resume(10)) follower.load()
  }
  const add = (id, options = '') =>
    q.run(`XADD q JOB ${DAY} TABLE ${options} * data 1 id ${id} id-replace 1 order ${id}`)
  const addOthers = () => {
    for (let i = 0; i < 8; i += 1) add(`other-${q.index}`)
  }
  const close = () => {
    for (const key of ['q', '{q}:@jobs', '{q}:dead:workers', '{q}:dead:audit'])
      q.run(`slotcast.close ${key} ${q.index.toString(16).padStart(16, '0')} 1`)
  }
  q.run('slotcast.block-entries 2')
  q.run('XJOB DEFINE q {}')
  withGroup(q)
  for (const id of ['a', 'b', 'c', 'a', 'b', 'c', 'd', 'e', 'f']) add(id)
  close()
  for (const group of ['workers', 'audit']) for (let i = 0; i < 9; i += 1) kill(q, group)
  for (const id of ['x', 'y', 'z', 'x', 'y', 'z']) {
    add(id)
    addOthers()
  }
  const [newest] = add('z', 'DELAY 5000')
  addOthers()
  close()
  assert.ok(q.machine.keyspace.inspect('{q}:@jobs').storedBytes > 0)
  assert.match(
    q.run(
      `XJOB RETRY q ENTRY dead:${q.machine.keyspace.inspect('{q}:dead:audit').firstId().ms}-0 GROUP audit`,
    ),
    SUPERSEDED,
  )
  assert.deepEqual(
    [redrive(q, 'workers', 1), redrive(q, 'audit', 1)],
    [
      [1, 3],
      [1, 3],
    ],
  )
  assert.equal(q.run('XJOB SIGNAL q ID x approval 1'), 'accepted')
  assert.equal(q.run('XJOB REMOVE q ID y'), 1)
  assert.equal(q.run(`XJOB REMOVE q ENTRY ${newest}`), 1)
  assert.equal(q.run('XJOB REMOVE q ID z'), 1)
  assert.equal(unforeseen.mock.callCount(), 0)
  assert.ok(snapshotBytes(follower.machine).equals(snapshotBytes(q.machine)))
})

test('an id reaches an earlier edit with another ordering key after the newest has ended', () => {
  const q = queueAt()
  q.add('a', edit('slow'))
  take(q)
  for (const data of ['1', '2']) {
    q.add('a', { data, fields: 'id-replace 1 order b' })
    q.finish()
  }
  q.pass(3 * DAY)
  assert.equal(q.run('XJOB SIGNAL q ID a approval 1'), 'accepted')
  assert.equal(q.run('XJOB REMOVE q ID a'), 1)
  assert.equal(q.run('XLEN q'), 0)
})

function keeping() {
  const q = queueAt()
  q.run('XCFGSET q MAXLEN 100 ACKED')
  return q
}

for (const [kind, job] of Object.entries({ edit, 'unique job': unique }))
  for (const newestDies of [true, false])
    test(`an old ${kind} that a late replay has killed yields to a newer one that ${newestDies ? 'dies' : 'is done'}`, () => {
      const q = keeping()
      for (const data of ['oldest', 'old', 'new']) {
        q.add('a', job(data))
        q.finish()
      }
      q.pass(DAY)
      assert.equal(q.table, null)
      q.run('XGROUP SETID q workers 0')
      kill(q)
      kill(q)
      if (newestDies) kill(q)
      else q.finish()
      q.pass(DAY)
      assert.deepEqual(redrive(q), [Number(newestDies), 2])
      assert.deepEqual(dataOf(q, 'waiting'), newestDies ? ['new'] : [])
    })

test('in a replay, a signal by id wakes the earlier edit that holds up the newest', () => {
  const q = keeping()
  for (const data of ['old', 'new']) {
    q.add('a', edit(data))
    q.finish()
  }
  q.run('XGROUP SETID q workers 0')
  const old = take(q)
  q.run(`XJOB OPEN q w ${old} 1 go SIGNAL ${DAY}`)
  q.run(`XJOB PARK q w ${old} 1 1 go`)
  assert.equal(take(q), undefined)
  assert.equal(q.run('XJOB SIGNAL q ID a go 1'), 'accepted')
  assert.equal(take(q), old)
})

test('a removal by id ends the replay of the newest job, and an earlier job that is unfinished', () => {
  const q = keeping()
  q.add('a', { data: 'slow', options: `DELAY ${DAY}` })
  q.pass(2_000)
  q.add('a')
  q.finish()
  q.run('XGROUP SETID q workers 0')
  assert.deepEqual([q.run('XJOB REMOVE q ID a'), q.run('XJOB REMOVE q ID a')], [1, 0])
  assert.deepEqual([...dataOf(q, 'waiting'), ...dataOf(q, 'delayed')], [])
})

test('a dead job whose id is a string is retried although the table has an older edit', () => {
  const q = queueAt()
  q.add('a', edit('old'))
  q.finish()
  // The record has expired, but no sweep has come yet.
  q.now += 5_000
  q.add('a', { data: 'new', word: '' })
  kill(q)
  assert.deepEqual(redrive(q), [1, 0])
})
