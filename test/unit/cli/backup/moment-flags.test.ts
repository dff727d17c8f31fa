import assert from 'node:assert/strict'
import { test } from 'node:test'
import { globOf, pastTimeOf, timeOf, wantedOf } from '../../../../src/cli/backup/moment-flags.ts'

const TIME = Date.UTC(2026, 11, 26, 14, 2)

test('a time may be written as logs and `date` write it', () => {
  for (const [text, laterMs] of [
    ['2026-12-26T14:02:00Z', 0],
    ['2026-12-26t14:02z', 0],
    [' 2026-12-26 14:02:00 UTC\n', 0],
    ['2026-12-26T15:02:00+01:00', 0],
    ['2026-12-26 19:32:00 +0530', 0],
    ['2026-12-26 06:02:00-08', 0],
    ['2026-12-26T10:32-03:30', 0],
    ['2026-12-27T04:02+14:00', 0],
    ['2026-12-26T14:02:11.2Z', 11_200],
    ['2026-12-26T14:02:00,123999999+00:00', 123],
  ] as const)
    assert.equal(timeOf('--at', text), TIME + laterMs, text)
  assert.equal(timeOf('--at', '2028-02-29T00:00Z'), Date.UTC(2028, 1, 29))
})

test('a time that does not exist, or that could mean several, is refused', () => {
  for (const text of [
    '',
    'yesterday',
    '1798293720',
    '2026-12-26',
    '26.12.2026 14:02Z',
    '2026-02-29T14:02Z',
    '2026-04-31T14:02Z',
    '2026-13-01T14:02Z',
    '2026-12-00T14:02Z',
    '2026-12-26T25:02Z',
    '2026-12-26T14:60Z',
    '2026-12-26T14:02:61Z',
    '2026-12-26T14:02+25:00',
    '2026-12-26T14:02 CET',
  ])
    assert.throws(() => timeOf('--at', text), { code: 'CONFIG', message: /^--at must be/ }, text)
  assert.throws(() => timeOf('--at', '2026-12-26T14:02:00'), /--at needs a zone/)
})

test('a past time may be a duration, which needs its unit', t => {
  t.mock.timers.enable({ apis: ['Date'], now: TIME })
  assert.equal(pastTimeOf('--since', '2h'), TIME - 7_200_000)
  assert.equal(pastTimeOf('--since', '2026-12-26T14:01Z'), TIME - 60_000)
  assert.throws(() => pastTimeOf('--since', '2026-12-26T14:01'), /--since needs a zone/)
  for (const text of ['', '5', '-1h', 'soon'])
    assert.throws(() => pastTimeOf('--since', text), /--since must be a duration/, text)
})

test('--before takes commands as words or as lists', () => {
  const commands = [
    { shard: 1, index: 88_123, position: 4 },
    { shard: 2, index: 9, position: 0 },
  ]
  for (const before of [
    ['1/88123+4', '2/9+0'],
    [' 1/88123+4\n2/9+0 '],
    ['1/88123+4,2/9+0'],
    ['1/88123+4,', '2/9+0'],
  ])
    assert.deepEqual(wantedOf({ before }), { at: undefined, before: commands }, `${before}`)
  // An empty variable of a script must not mean the newest state, which has the mistake.
  for (const text of ['', ',', '1/88123', '0/5+0', '1/-5+0', 'FLUSHALL'])
    assert.throws(() => wantedOf({ before: [text] }), /--before takes commands/, text)
  assert.throws(() => wantedOf({ at: '' }), /--at must be/)
})

test('a pattern matches the bytes of a key', () => {
  const glob = globOf('--keys', 'größe:*')
  assert.ok(glob.matches(Buffer.from('größe:1').toString('latin1')))
  assert.ok(!glob.matches('größe:1'))
})
