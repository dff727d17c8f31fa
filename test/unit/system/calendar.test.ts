import assert from 'node:assert/strict'
import { test } from 'node:test'
import { calendar } from '../../../src/system/calendar.ts'

/** The next `count` occurrences, in UTC to the minute. */
function occurrences(rule: string, from: string, count: number): string[] {
  const found: string[] = []
  for (let at = calendar.next(rule, Date.parse(from)); at !== null; at = calendar.next(rule, at))
    if (found.push(new Date(at).toISOString().slice(5, 16)) === count) break
  return found
}

test('a rule without a zone is in UTC, whatever the zone of the machine', t => {
  const { TZ } = process.env
  t.after(() => Object.assign(process.env, { TZ: TZ ?? 'UTC' }))
  Object.assign(process.env, { TZ: 'Asia/Tokyo' })
  assert.deepEqual(occurrences('0 9 * * 1-5', '2027-01-01T09:00Z', 2), [
    '01-04T09:00',
    '01-05T09:00',
  ])
})

test('a local time that a clock change skips comes at the next minute that exists', () => {
  assert.deepEqual(occurrences('30 2 * * * Europe/Berlin', '2027-03-27T00:00Z', 3), [
    '03-27T01:30',
    '03-28T01:00',
    '03-29T00:30',
  ])
})

test('a local time that occurs twice comes once', () => {
  assert.deepEqual(occurrences('30 2 * * * Europe/Berlin', '2027-10-31T00:00Z', 2), [
    '10-31T00:30',
    '11-01T01:30',
  ])
})

test('several local times within a clock change come once', () => {
  assert.deepEqual(occurrences('15,45 2 * * * Europe/Berlin', '2027-03-28T00:00Z', 2), [
    '03-28T01:00',
    '03-29T00:15',
  ])
  assert.deepEqual(occurrences('0,30 1 * * * America/New_York', '2027-11-07T04:00Z', 3), [
    '11-07T05:00',
    '11-07T05:30',
    '11-08T06:00',
  ])
  assert.deepEqual(occurrences('0 0 * * * America/Santiago', '2027-09-04T12:00Z', 2), [
    '09-05T04:00',
    '09-06T03:00',
  ])
})

test('a rule for every hour goes on while an hour is repeated', () => {
  assert.deepEqual(occurrences('*/30 * * * * Europe/Berlin', '2027-10-31T00:10Z', 4), [
    '10-31T00:30',
    '10-31T01:00',
    '10-31T01:30',
    '10-31T02:00',
  ])
})

test('the rarest days are found', () => {
  const next = (rule: string) => calendar.next(rule, Date.parse('2073-01-01'))
  assert.equal(next('0 0 * 2 1#5'), Date.parse('2112-02-29'))
  assert.equal(next('0 0 29 2 * Asia/Kathmandu'), Date.parse('2076-02-28T18:15Z'))
})

test('a day of the month and a weekday cannot both be required, because that search is slow', () => {
  assert.equal(calendar.next('0 0 13 * +5', Date.parse('2027-01-01')), null)
})

test('a rule that is malformed or never comes has no occurrence', () => {
  const rules = ['', '* * * *', '* * * * * *', '60 * * * *', '* * * * * Mars/Olympus', '0 0 30 2 *']
  for (const rule of [...rules, '@daily', '2030-01-01 00:00 * * *'])
    assert.equal(calendar.next(rule, Date.parse('2027-01-01')), null, rule)
})
