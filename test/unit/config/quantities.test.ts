// Sizes, durations, numbers, booleans and choices as people write them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import {
  readBoolean,
  readChoice,
  readDuration,
  readFraction,
  readInteger,
  readSize,
  writtenDuration,
  writtenSize,
} from '../../../src/config/quantities.ts'

type Read = (text: string) => unknown
const readMs: Read = text => readDuration(text, 'ms', 'ms')

function reads(read: Read, value: unknown, ...texts: string[]): void {
  for (const text of texts) assert.equal(read(text), value, text)
}

function refuses(read: Read, why: RegExp, ...texts: string[]): void {
  for (const text of texts) assert.match(`${read(text)}`, why, text)
}

test('sizes have the meanings of Redis', () => {
  reads(
    readSize,
    2 ** 30,
    '1gb',
    '1 GB',
    '1GiB',
    '1Gi',
    ' 1024\u00a0mb\r',
    '"1gb"',
    '1073741824',
    '1,073,741,824',
  )
  reads(readSize, 1000, '1k', '1K', '1000b', '1 000 bytes', '1_000')
  reads(readSize, 1536, '1.5kb', '1.50 KiB')
  reads(readSize, 2 ** 27, '0.125gb', '.125gb')
  refuses(readSize, /is ambiguous.*with a point/, '1,5gb', '1.000', '1,000', '1.500gb', '1.000.000')
  refuses(readSize, /whole number of bytes/, '0.1kb', '1.5')
  refuses(readSize, /is a duration, not a size/, '30s', '1h30m')
  refuses(readSize, /is not a size/, '', 'gb', '-1', '1gbit', '1gb 2mb', '1 2', '50%', '1..5gb')
  refuses(readSize, /too large/, '99999999tb')
})

test('durations have units, or that of their option', () => {
  reads(readMs, 5_400_000, '1h30m', '1h 30min', '1.5h', '90 Minutes', '1H30M', '5400000', '5400s')
  reads(text => readDuration(text, 'us', 'us'), 10_000, '10ms', '10000', '10000µs', '0.01s')
  reads(text => readDuration(text, 'ms', null), 0, '0', '0s')
  refuses(text => readDuration(text, 'ms', null), /needs a unit, such as 30s/, '30')
  refuses(readMs, /is ambiguous/, '1,5h', '1.500s', '5M')
  refuses(readMs, /is a size, not a duration/, '1gb')
  refuses(readMs, /whole number of milliseconds/, '1.5', '10us')
  refuses(readMs, /is not a duration/, '', '1h30', '1m30m', '30s1h', '1:30', '-1s', '1 month', 's')
})

test('what is printed is read back', async () => {
  await fc.assert(
    fc.property(fc.nat(), fc.constantFrom(1, 1000, 1024, 60_000, 2 ** 20), (count, unit) => {
      const value = count * unit
      return (
        readSize(writtenSize(value)) === value && readMs(writtenDuration(value, 'ms')) === value
      )
    }),
  )
})

test('numbers, booleans and choices', () => {
  reads(readInteger, 10_000, '10000', '10_000', '10 000', '+10000', '10000.0')
  refuses(readInteger, /is ambiguous/, '10.000', '10,000')
  refuses(readInteger, /is not a whole number/, '10k', '1.5', '')
  reads(readFraction, 0.25, '0.25', '25%', '25 %')
  refuses(readFraction, /from 0 to 1/, '25', '', '%', '0,25')
  reads(readBoolean, true, 'true', 'True', 'YES', 'on', '1', ' y\r')
  reads(readBoolean, false, 'FALSE', 'no', 'Off', '0', "'no'")
  refuses(readBoolean, /must be true or false/, '', '2', 'maybe')
  reads(text => readChoice(text, ['no', 'yes', 'local']), 'no', 'false', 'OFF', 'No')
  reads(text => readChoice(text, ['TLSv1.2', 'TLSv1.3']), 'TLSv1.3', 'tlsv1.3')
  reads(text => readChoice(text, ['info', 'warn']), 'warn', 'WARNING')
  refuses(text => readChoice(text, ['no', 'optional', 'required']), /must be one of/, 'true')
})
