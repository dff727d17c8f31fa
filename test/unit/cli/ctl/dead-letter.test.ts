// Dead letters in `slotcast ctl`: their notes are counted, and nothing in them can control a terminal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deadLetterOf } from '../../../../src/cli/ctl/dead-letter.ts'
import { toJson } from '../../../../src/cli/ctl/output/output.ts'
import { printDeadLetter } from '../../../../src/cli/ctl/output/print-delivery.ts'
import { shown } from '../../../../src/cli/ctl/output/untrusted.ts'

/** Escape, bell, carriage return, delete, the one-byte escape sequence, a change of direction, and a hidden tag. */
const HOSTILE = '\x1b[2J\x07\r\x7f\x9b\u202e\u{e0041}'

function letter(...pairs: (readonly [string, string | Buffer])[]) {
  const fields = pairs.map(([name, value]) => ({
    name: Buffer.from(name),
    value: Buffer.from(value),
  }))
  return deadLetterOf({ id: '9-0', fields, deleted: false, history: undefined })
}

test('own fields may have the names of notes, and any bytes', () => {
  const found = letter(['@reason', Buffer.of(0xff)], ['@reason', 'lease'], ['@notes', '1'])
  assert.equal(found?.reason, 'lease')
  assert.deepEqual(
    found?.fields.map(({ base64 }) => base64),
    ['/w=='],
  )
})

test('an entry without notes, or with a wrong count of them, is no dead letter', () => {
  assert.equal(letter(['n', '1']), null)
  for (const count of ['2', 'x', '0.5']) assert.equal(letter(['n', '1'], ['@notes', count]), null)
})

test('no control character gets into text or JSON, and JSON keeps the value', () => {
  const names = ['@key', '@group', '@id', '@consumer', '@deliveries', '@at', '@reason']
  const notes = names.map(name => [name, HOSTILE] as const)
  const history = `${HOSTILE} 1700000000000 ${HOSTILE}\n${HOSTILE} ${'9'.repeat(30)} x\n${HOSTILE}`
  const found = letter([HOSTILE, `a\n${HOSTILE}`], ...notes, ['@history', history], ['@notes', '8'])
  assert.ok(found !== null)
  const text = printDeadLetter(found)
  assert.equal(text.split('\n').length, 5)
  for (const output of [text, toJson(found)]) assert.match(output, /^[\n -~]+$/)
  assert.equal(JSON.parse(toJson(found)).fields[0].value, `a\n${HOSTILE}`)
  assert.equal(found.history[0]?.time, '2023-11-14T22:13:20.000Z')
})

test('a long text is cut, and other languages stay readable', () => {
  assert.equal(shown('ä'.repeat(300)), `"${'ä'.repeat(256)}"... (600 bytes)`)
  assert.equal(shown(''), '""')
})

test('a failure is shown with its frames and causes, indented and without control characters', () => {
  const failure = JSON.stringify({
    type: 'KeyError',
    message: `two\nlines${HOSTILE}`,
    stack: `  File "a.py"\r\n    charge()\n`,
    causes: [{ type: HOSTILE, message: 'reset', stack: `\tat B.run(${HOSTILE})` }],
    truncated: true,
  })
  const found = letter(['@failure', failure], ['@notes', '1'])
  assert.ok(found !== null)
  const text = printDeadLetter(found)
  assert.match(text, /^[\n -~]+$/)
  assert.match(
    text,
    /\n {2}KeyError: two\n {4}lines.*\n {6}File "a.py"\n {8}charge\(\)\n {2}Caused by: .*: reset\n {6}at B.run.*\n {2}\(This error was too long/,
  )
})
