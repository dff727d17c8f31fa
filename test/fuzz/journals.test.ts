// Random commands on the journals of a queue whose jobs are each other's children, among all else that a client can do
// to its keys. No command may fail an assertion, the followers must stay equal, and in the end nothing may be left.
//
// SLOTCAST_JOURNAL_RUNS sets the number of runs, and SLOTCAST_SEED chooses others.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { cellLimits } from '../../src/machine/stream/journal/cell-table.ts'
import { ENDINGS } from '../../src/machine/stream/journal/format.ts'
import { hashLimits } from '../../src/machine/stream/journal/journal.ts'
import {
  RECALL_WORDS,
  wordsOfLetter,
  wordsOfReport,
} from '../../src/machine/stream/journal/letters.ts'
import { Prng } from '../sim/prng.ts'
import { deliveredOf } from '../support/delivery/answers.ts'
import { DAY, TableQueue } from '../support/delivery/table-queue.ts'
import { IS_FULL } from '../support/full.ts'
import { useSmallTables } from '../support/small-tables.ts'
import { useSmallWindows } from '../support/small-windows.ts'

const { SLOTCAST_JOURNAL_RUNS = IS_FULL ? '300' : '8', SLOTCAST_SEED = '1' } = process.env
const STEPS = 300
const KEYS = ['q', '{q}:later', '{q}:dead:workers', '{q}:@jobs', '{q}:@cells', '{q}:@tenant:t']
const USUAL = [{ ...hashLimits }, { ...cellLimits }]
afterEach(() => {
  Object.assign(hashLimits, USUAL[0])
  Object.assign(cellLimits, USUAL[1])
})

/** Commands with random arguments. @param seen gets the notable words of their replies */
function commandsOn(q, random, seen) {
  const held = []
  const run = (...words) => {
    const reply = q.run(words.map(word => `"${word}"`).join(' '))
    for (const [word] of JSON.stringify(reply ?? 0).matchAll(/accepted|late|failed|timeout|retry/g))
      seen.add(word)
    return reply
  }
  const job = () => ['ID', random.below(6), ...(random.chance(0.3) ? ['TENANT', 't'] : [])]
  const add = (id, tenant, ...fields) => {
    const delay = random.chance(0.2) ? ['DELAY', 50] : []
    const of = tenant === '' ? [] : ['@tenant', tenant]
    run(
      'XADD',
      'q',
      'JOB',
      100,
      'TABLE',
      'TENANTS',
      ...delay,
      '*',
      'data',
      1,
      'id',
      id,
      ...of,
      ...fields,
    )
  }
  const attempt = () => {
    const id = held.at(-1 - random.below(3)) ?? '1-1'
    const group = q.machine.keyspace.inspect('q')?.groups?.get('workers')
    const [ms, seq] = id.split('-').map(Number)
    const count = group?.pending.seek({ ms, seq })
      ? run('XPENDING', 'q', 'workers', id, id, 1)[0]?.[3]
      : 1
    return [id, count ?? 1]
  }
  const name = () => random.pick(['step', 'sleep', 'signal', 'children'])
  const time = () => random.pick(['', '0', '40'])
  const take = (count = 2) => {
    const reply = run('XREADGROUP', 'GROUP', 'workers', 'w', 'COUNT', count, 'STREAMS', 'q', '>')
    if (Array.isArray(reply)) for (const { id } of deliveredOf(reply)) held.push(id)
  }
  return { run, job, add, attempt, name, time, take }
}

/** What the nodes do for children. */
function nodeStepsOn(q, random, { run, add, attempt, time, take }) {
  const children = () => {
    const [own, token] = [attempt(), `k${random.below(1e9)}`]
    const [cell] = run(
      'XJOB',
      'OPEN',
      'q',
      'w',
      ...own,
      'children',
      'children',
      `${time()} 2 0 ${token} q`,
    )
    if (!Array.isArray(cell) || cell[0] !== 'waiting') return
    const [, , , stored, , marks, phase, tenant, link] = cell
    run('XJOB', 'CHILDREN', 'q', phase === 'retry' ? 'RETRY' : 'LOOK', stored, tenant, marks, 0)
    for (const index of [0, 1]) add(`${stored}:${index}`, tenant, '@parent', link)
    if (random.chance(0.5)) run('XJOB', 'FILL', 'q', 'w', ...own, 'children', 1, 'lost', 'gone')
    if (random.chance(0.8)) run('XJOB', 'SEAL', 'q', 'w', ...own, 'children')
  }
  const carry = (forgets = random.chance(0.7)) => {
    for (const route of q.machine.keyspace.inspect('q')?.queue?.letters?.dueRoutes(q.now) ?? []) {
      const items = run('XJOB', 'LETTERS', 'q', route)
      for (let i = 0; i < items.length; i += 3) {
        const words = wordsOfLetter(items[i + 1])
        const [key, a, b, c, d, e] = words
        if (words.length === RECALL_WORDS)
          run('XJOB', 'CHILDREN', key, 'REMOVE', a, b, c, 0, 'q', d, e)
        else if (d !== undefined)
          run('XJOB', 'REPORT', key, 'q', ...wordsOfReport(words, items[i + 2]))
        if (forgets) run('XJOB', 'SENT', 'q', items[i])
      }
    }
  }
  const revive = () => {
    run('XNACK', 'q', 'workers', 'FATAL', 'IDS', 1, attempt()[0])
    run('XGROUP', 'REDRIVE', 'q', 'workers')
    take(100)
    children()
  }
  return [children, children, revive, () => carry()]
}

function play(random: Prng, seen: Set<string>): void {
  const q = new TableQueue(`${random.below(1e9)}`)
  const commands = commandsOn(q, random, seen)
  const { run, job, add, attempt, name, time, take } = commands
  const usual = [
    () => add(random.below(6), random.pick(['', '', 't'])),
    take,
    take,
    ...nodeStepsOn(q, random, commands),
    () =>
      run(
        'XJOB',
        'OPEN',
        'q',
        'w',
        ...attempt(),
        name(),
        random.pick(['step', 'sleep', 'signal']),
        time(),
      ),
    () => {
      const own = [...attempt(), name()]
      for (const ending of ['caught', random.pick(ENDINGS), random.pick(ENDINGS)])
        run(
          'XJOB',
          'OPEN',
          'q',
          'w',
          ...own,
          ending,
          `${random.below(3)} 4 step${random.pick(['', '1'])}`,
        )
    },
    () => run('XJOB', 'CELL', 'q', 'w', ...attempt(), name(), name()),
    () => run('XJOB', 'PARK', 'q', 'w', ...attempt(), 2, name(), name()),
    () => run('XJOB', 'SIGNAL', 'q', ...job(), 'signal', random.below(2)),
    () => run('XJOB', 'OUTCOMES', 'q', attempt()[0], 'children', 0),
    () => run('XJOB', 'CELLS', 'q', attempt()[0], 0),
    () => run('XACK', 'q', 'workers', 'RESULTS', attempt()[0], 'VALUE', 1),
    () => run('XNACK', 'q', 'workers', random.pick(['FAIL', 'FATAL']), 'IDS', 1, attempt()[0]),
    () => run('XJOB', random.pick(['RETRY', 'RETRY', 'REMOVE', 'GET']), 'q', ...job()),
    () => run('XGROUP', 'REDRIVE', 'q', 'workers'),
    () => q.pass(random.logBetween(1, 2_000)),
  ]
  const wild = [
    () => run('XDEL', 'q', attempt()[0]),
    () => run('XTRIM', random.pick(KEYS), 'MAXLEN', 1),
    () => run('DEL', random.pick(KEYS)),
    () => run('XJOB', 'DEFINE', 'q', '{"maxDeliveries":2,"leaseMs":3000,"keepFinished":3}'),
    () => run('XGROUP', 'SETID', 'q', 'workers', random.pick(['0', '$'])),
    () => run('XGROUP', 'DELCONSUMER', 'q', 'workers', 'w'),
    () => run('COPY', random.pick(KEYS), random.pick(KEYS), 'REPLACE'),
    () => q.followers.takeOver(),
  ].filter(() => random.chance(0.4))
  for (let step = 0; step < STEPS; step += 1) {
    random.pick(wild.length > 0 && random.chance(0.05) ? wild : usual)()
    const journals = q.machine.keyspace.inspect('q')?.queue?.journals
    const parked = [...(journals?.all() ?? [])].filter(({ awaited }) => awaited !== 0)
    assert.equal(journals?.parkedCount ?? 0, parked.length)
    if (parked.length > 0) seen.add('parked')
    if (journals?.all().some(({ hasErrors }) => hasErrors)) seen.add('caught')
  }
  q.followers.compare()
  run('DEL', 'q')
  for (let days = 0; days < 2; days += 1) q.pass(DAY)
  const left = q.machine.keyspace.inspect('{q}:@cells')
  assert.equal(left?.jobIndex ?? null, null)
  q.followers.compare()
}

test('journals stay sound under any commands', t => {
  t.after(useSmallTables())
  t.after(useSmallWindows())
  hashLimits.hashes = 3
  cellLimits.orphansMin = 4
  const seen = new Set<string>()
  for (let run = 0; run < Number(SLOTCAST_JOURNAL_RUNS); run += 1)
    play(new Prng(`journals ${SLOTCAST_SEED} ${run}`), seen)
  assert.deepEqual([...seen].sort(), [
    'accepted',
    'caught',
    'failed',
    'late',
    'parked',
    'retry',
    'timeout',
  ])
})
