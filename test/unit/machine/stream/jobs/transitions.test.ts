// The table of transitions: each command on a job in each state, with the state that follows and its record.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { LEVELS } from '../../../../../src/base/level.ts'
import { readRecord } from '../../../../../src/machine/stream/jobs/records.ts'
import { mapOf } from '../../../../support/delivery/answers.ts'
import { Leader } from '../../../../support/delivery/leader.ts'

const HOUR_MS = 3_600_000

/** `#` stands for the ID of the job's entry. A number lets so much time pass. */
const EVENTS = {
  add: 'XADD q JOB 86400000 * data 1 id j',
  addDelayed: `XADD q JOB 86400000 DELAY ${HOUR_MS} * data 1 id j`,
  anHour: HOUR_MS,
  read: 'XREADGROUP GROUP workers w STREAMS q >',
  renew: 'XCLAIM q workers w RENEW # 1 half',
  release: 'XNACK q workers SILENT IDS 1 # OWNER w',
  fail: 'XNACK q workers FAIL IDS 1 # OWNER w',
  reject: 'XNACK q workers FATAL IDS 1 # OWNER w',
  ack: 'XACK q workers OWNER w DELIVERY 1 #',
  retry: 'XJOB RETRY q ID j',
  redrive: 'XGROUP REDRIVE q workers',
  remove: 'XJOB REMOVE q ID j',
} as const
type EventName = keyof typeof EVENTS

/** A state is what XJOB GET tells, and the location in the record. */
const [NOTHING, LATER, WAITING, RUNNING, BACKOFF, DONE, DEAD] = [
  'nothing',
  'delayed in later',
  'waiting in queue',
  'running in queue',
  'delayed in queue',
  'done in done',
  'dead in dead',
]

/** How a job gets into each state, and the events that take it out. All others leave it there. */
const TABLE: [string, EventName[], Partial<Record<EventName, string>>][] = [
  [NOTHING, [], { add: WAITING, addDelayed: LATER }],
  [LATER, ['addDelayed'], { anHour: WAITING, retry: WAITING, remove: NOTHING }],
  [WAITING, ['add'], { read: RUNNING, remove: NOTHING }],
  [WAITING, ['addDelayed', 'anHour'], { read: RUNNING, remove: NOTHING }],
  [WAITING, ['add', 'read', 'release'], { read: RUNNING, ack: DONE, remove: NOTHING }],
  [WAITING, ['add', 'read', 'reject', 'retry'], { read: RUNNING, remove: NOTHING }],
  [
    RUNNING,
    ['add', 'read'],
    { anHour: WAITING, release: WAITING, fail: BACKOFF, reject: DEAD, ack: DONE, remove: NOTHING },
  ],
  [
    BACKOFF,
    ['add', 'read', 'fail'],
    { anHour: WAITING, retry: WAITING, ack: DONE, remove: NOTHING },
  ],
  [
    RUNNING,
    ['add', 'read', 'fail', 'retry', 'read'],
    { anHour: DEAD, release: WAITING, fail: DEAD, reject: DEAD, remove: NOTHING },
  ],
  [DONE, ['add', 'read', 'ack'], { remove: NOTHING }],
  [DEAD, ['add', 'read', 'reject'], { retry: WAITING, redrive: WAITING, remove: NOTHING }],
]

function stateAfter(events: readonly EventName[]): string {
  const q = new Leader()
  q.level = LEVELS.max
  q.run(`XJOB JOIN q workers "" ${JSON.stringify({ maxDeliveries: 2 })}`)
  const record = () => readRecord(q.machine.keyspace, 'q', 'j')
  for (const event of events.map(name => EVENTS[name])) {
    const { ms = 1, seq = 1 } = record()?.entryId ?? {}
    if (typeof event === 'number') q.passUntil(q.now + event)
    else assert.doesNotMatch(String(q.run(event.replace('#', `${ms}-${seq}`))), /^!/, event)
  }
  const job = q.run('XJOB GET q ID j')
  assert.equal(q.run('EXISTS {q}:id:j'), Number(job !== null), 'the id is taken')
  return job === null && record() === null
    ? NOTHING
    : `${mapOf(job).state} in ${record()?.location}`
}

for (const [state, path, exits] of TABLE)
  test(`the transitions of a job that is ${state} after ${path.join(', ') || 'no event'}`, () => {
    assert.equal(stateAfter(path), state)
    for (const event of Object.keys(EVENTS) as EventName[])
      assert.equal(stateAfter([...path, event]), exits[event] ?? state, event)
  })

test('delivery reaches jobs only through their transitions and their format', () => {
  const folder = new URL('../../../../../src/machine/stream/delivery/', import.meta.url)
  const imported = readdirSync(folder).flatMap(
    name => readFileSync(new URL(name, folder), 'utf8').match(/(?<='\.\.\/jobs\/)[^']+/g) ?? [],
  )
  // The alarms also ask a table of ids when it needs a sweep.
  const ofTable = ['table/commands.ts', 'table/sweep.ts']
  // Delivery writes the entries that move, so it asks which origin they take along and whether they may move.
  const ofMoves = ['group-replays.ts', 'origins.ts', 'superseding.ts']
  // It also asserts the cheap rules of a queue.
  const expected = ['format.ts', 'invariants.ts', 'transitions.ts', ...ofTable, ...ofMoves]
  assert.deepEqual([...new Set(imported)].sort(), expected.sort())
})
