// A queue whose ids are in a table, or of both kinds, answers as one whose ids are strings.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inspect } from 'node:util'
import { REMEMBER_DEFAULT } from '../../../../../../src/machine/stream/jobs/format.ts'
import { Prng } from '../../../../../sim/prng.ts'
import { deliveredOf } from '../../../../../support/delivery/answers.ts'
import { DAY, TableQueue } from '../../../../../support/delivery/table-queue.ts'
import { useSmallTables } from '../../../../../support/small-tables.ts'

const PERIODS = [1_000, 1_000, 20_000, 30 * DAY, REMEMBER_DEFAULT]

/** Each stream draws the source of its jobs' origins by chance. */
const sourceless = reply =>
  inspect(reply, { depth: null, maxArrayLength: null }).replaceAll(/\b[\da-f]{16}\./g, '')

function play(seed, stringShare) {
  const random = new Prng(seed)
  const [strings, table] = [new TableQueue(seed, 0), new TableQueue(seed, 0.01)]
  const both = (line, word = '') => {
    const expected = strings.run(line.replace('TABLE', ''))
    assert.deepEqual(
      sourceless(table.run(line.replace('TABLE', word))),
      sourceless(expected),
      `${seed}: ${line}`,
    )
    return expected
  }
  const running = []
  const anyId = () => `j${random.below(random.pick([5, 150]))}`
  const held = () => running.splice(random.below(running.length || 1), 1)[0] ?? '0-1'
  const head = () => `JOB ${random.pick(PERIODS)} TABLE ${random.chance(0.2) ? 'DELAY 3000' : ''} *`
  const word = () => (random.chance(stringShare) ? '' : 'TABLE')
  const take = count => {
    const reply = both(`XREADGROUP GROUP workers w COUNT ${count} STREAMS q >`)
    return deliveredOf(reply).map(({ id }) => id)
  }
  const steps = [
    () => both(`XADD q ${head()} data 1 id ${anyId()} keep-result 1`, word()),
    () => {
      const entries = Array.from({ length: 9 }, () => `2 data 1 id ${anyId()}`)
      both(`XADDMANY q 9 ${head()} ${entries.join(' ')}`, word())
    },
    () => running.push(...take(2)),
    () => both(`XACK q workers ${[...take(12), '0-1'].join(' ')}`),
    () => both(`XACK q workers RESULTS ${held()} VALUE r${random.below(100)}`),
    () => both(`XNACK q workers ${random.pick(['FAIL', 'FATAL'])} IDS 1 ${held()}`),
    () => both(`XCLAIM q workers w RENEW ${running[0] ?? '0-1'} 1 p${random.below(3)}`),
    () => both(`XJOB ${random.pick(['RETRY', 'REMOVE'])} q ID ${anyId()}`),
    () => both('XGROUP REDRIVE q workers COUNT 2'),
    () => both(`${random.pick(['GET', 'EXISTS', 'PTTL', 'PTTL', 'DEL'])} {q}:id:${anyId()}`),
    () => both(`${random.pick(['GET', 'EXISTS'])} {q}:job:${anyId()}`),
    () => {
      const ms = random.chance(0.01) ? DAY : random.pick([1, 300, 2_500])
      for (const q of [strings, table]) q.pass(ms)
    },
  ]
  for (let step = 0; step < 1_500; step += 1) {
    random.pick(steps)()
    both(`XJOB GET q ID ${anyId()}`)
    if (step % 100 > 0) continue
    assert.deepEqual(table.done(7).sort(), strings.done(1_000).sort())
    assert.deepEqual(table.done(50, 'NEWEST').sort(), strings.done(1_000).sort())
    table.followers.swap()
  }
  assert.ok(
    table.table.firstId().seq > 0 || table.table.entriesAdded > table.table.length,
    'it was swept',
  )
  for (let id = 0; id < 150; id += 1) both(`XJOB REMOVE q ID j${id}`)
  table.pass(40 * DAY)
  assert.equal(table.table, null, 'an empty table is deleted')
  table.followers.compare()
}

for (const [kinds, stringShare] of [
  ['in the table', 0],
  ['of both kinds', 0.3],
])
  test(`ids ${kinds} behave like strings, with hashes of six bits and generations of 256 records`, t => {
    t.after(useSmallTables())
    for (let seed = 0; seed < 2; seed += 1) play(`${kinds} ${seed}`, stringShare)
  })
