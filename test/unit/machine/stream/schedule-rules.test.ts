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

function prepared(...words: string[]) {
  const argv = Argv.from(words)
  const spec = machineTable.find(argv)
  const args = spec.parse(argv)
  return isError(args) ? args : spec.prepared(args, argv, calendar, { now: () => BEGIN })
}

function refusalOf(rule: string): string {
  const outcome = prepared('XADD', 'q', 'EVERY', 'tick', rule, '*', 'data', '1')
  return isError(outcome) ? outcome.text : 'none'
}

test('each kind of bad rule is named, with an example', () => {
  for (const [rule, says] of [
    ['5', /5 ms, but the shortest is 100 ms.*5s/],
    ['50ms', /50 ms, but the shortest/],
    ['99999d', /more than 100 years.*30d/],
    ...['', '5 minutes', '1.5h', '5M', '@reboot'].map(each => [each, /neither an interval.*5m/]),
    ['0 9 * *', /has 4 fields.*'0 9 \* \* 1-5/],
    ['0 0 9 * * *', /has 6 fields.*30s/],
    ['0 0/15 9 ? * MON-FRI', /has 6 fields.*write '0\/15 9 \? \* MON-FRI'/],
    ['0 30 9 * * * Europe/Berlin', /write '30 9 \* \* \* Europe\/Berlin'/],
    ['*/10 * * * * *', /has 6 fields.*For seconds, write an interval/],
    ['0 0 9 * * ? 2030', /has 7 fields/],
    ['60/5 * * * *', /invalid minute: '60\/5'/],
    ['0/15 24 * * *', /invalid hour/],
    ['0/0 * * * *', /invalid minute/],
    ['0 9 L-3 * *', /invalid day of the month.*L for the last day/],
    ['0 9 * * * BST', /ambiguous time zone: 'BST'.*Europe\/London/],
    ['@daily ist', /ambiguous time zone: 'ist'.*Asia\/Kolkata/],
    ['@daily CEST', /unknown time zone: 'CEST'.*Europe\/Berlin/],
    [`${'0/9,'.repeat(50)}0 * * * *`, /more than 256 bytes/],
    ...['UTC', 'GMT', 'CET', 'EST', 'JST', 'Etc/GMT+1'].map(zone => [`@daily ${zone}`, /^none$/]),
    ...['0 9 ? * FRI#2', '0 9 L * ?', '0 9 LW * *', '0 9 * * 5L'].map(each => [each, /^none$/]),
    ['0 24 * * *', /invalid hour: '24'.*0 to 23/],
    ['0 9 * * FUN', /invalid day of the week: 'FUN'/],
    ['0 9 * * * Berlin', /unknown time zone: 'Berlin'.*Europe\/Berlin/],
    ['0 0 30 2 *', /never comes/],
    ['1'.repeat(300), /more than 256 bytes/],
    ...['5m', '100ms', '0 9 * * 1-5 Europe/Berlin'].map(each => [each, /^none$/]),
  ])
    assert.match(refusalOf(rule), says, rule)
})

test('steps and nicknames enter the log in the form that every release evaluates', () => {
  for (const [rule, logged] of [
    ['0/15 * * * *', '0-59/15 * * * *'],
    ['5/20,7 1/6 2/10 FEB/3 * Asia/Tokyo', '5-59/20,7 1-23/6 2-31/10 FEB-12/3 * Asia/Tokyo'],
    ['0 9 * * MON/2', '0 9 * * MON-7/2'],
    ['@weekly Europe/Berlin', '0 0 * * 0 Europe/Berlin'],
    ['*/5  9-17/2 * * *', '*/5  9-17/2 * * *'],
  ]) {
    const first = String(calendar.next(logged, BEGIN))
    const wordsOf = argv => Array.from({ length: argv.count }, (_, i) => argv.latin1(i))
    assert.deepEqual(wordsOf(prepared('XADD', 'q', 'EVERY', rule, rule, '*', 'data', '1')), [
      'XADD',
      'q',
      'FIRST',
      first,
      'EVERY',
      rule,
      logged,
      '*',
      'data',
      '1',
    ])
  }
  const given = prepared('XADD', 'q', 'FIRST', '5', 'EVERY', 'tick', '@hourly', '*', 'data', '1')
  assert.deepEqual([given.latin1(3), given.latin1(6)], ['5', '0 * * * *'])
})

test('a stored rule with an ambiguous zone keeps its meaning', () => {
  const next = calendar.next('0 9 * * * BST', Date.parse('2027-07-01'))
  assert.equal(next, Date.parse('2027-07-01T03:00Z'))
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
