// The rules of XADD EVERY: intervals with units, and errors that say what to write.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { SHARED_QUEUES_LEVEL } from '../../../../src/base/level.ts'
import { isError } from '../../../../src/machine/command.ts'
import { machineTable } from '../../../../src/machine/commands/table.ts'
import { calendar } from '../../../../src/system/calendar.ts'
import { mapOf } from '../../../support/delivery/answers.ts'
import { BEGIN, Leader } from '../../../support/delivery/leader.ts'

function refusalOf(rule: string): string {
  const argv = Argv.from(['XADD', 'q', 'EVERY', 'tick', rule, '*', 'data', '1'])
  const spec = machineTable.find(argv)
  const args = spec.parse(argv)
  const outcome = isError(args) ? args : spec.prepared(args, argv, calendar, { now: () => BEGIN })
  return isError(outcome) ? outcome.text : 'none'
}

test('each kind of bad rule is named, with an example', () => {
  for (const [rule, says] of [
    ['5', /5 ms, but the shortest is 100 ms.*5s/],
    ['50ms', /50 ms, but the shortest/],
    ['99999d', /more than 100 years.*30d/],
    ...['', '5 minutes', '1.5h', '5M', '@daily'].map(each => [each, /neither an interval.*5m/]),
    ['0 9 * *', /has 4 fields.*'0 9 \* \* 1-5/],
    ['0 0 9 * * *', /has 6 fields.*30s/],
    ['0 24 * * *', /invalid hour: '24'.*0 to 23/],
    ['0 9 * * FUN', /invalid day of the week: 'FUN'/],
    ['0 9 * * * Berlin', /unknown time zone: 'Berlin'.*Europe\/Berlin/],
    ['0 0 30 2 *', /never comes/],
    ['1'.repeat(300), /more than 256 bytes/],
    ...['5m', '100ms', '0 9 * * 1-5 Europe/Berlin'].map(each => [each, /^none$/]),
  ])
    assert.match(refusalOf(rule), says, rule)
})

test('5m recurs every five minutes, and is the same rule as 300000', () => {
  const q = new Leader()
  q.level = SHARED_QUEUES_LEVEL
  q.run('XADD q EVERY tick 5m * data 1')
  q.passUntil(BEGIN + 660_000)
  q.run('XADD q EVERY tick 300000 * data 1')
  const { rule, 'due-at': dueAt } = mapOf(q.run('XJOB GET q SCHEDULE tick'))
  assert.deepEqual([q.run('XLEN q'), rule, dueAt], [2, '300000', BEGIN + 900_000])
})
