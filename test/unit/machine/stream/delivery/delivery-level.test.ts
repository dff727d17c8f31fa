// A leader of an earlier build may put the new words into the log, within a transaction. All builds must answer alike.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Runner } from '../../run.ts'

test('below their level the new words get the errors of earlier builds, and change nothing', () => {
  const runner = new Runner()
  const run = (line: string) => runner.run(...line.split(' '))
  run('XADD q 1-0 n 1')
  run('XGROUP CREATE q g 0')
  const before = JSON.stringify(run('XINFO STREAM q FULL'))
  const errors = {
    'XADD q TTL 5 * n 2': 'Invalid stream ID specified as stream command argument',
    'XADD q DELAY 5 * n 2': 'Invalid stream ID specified as stream command argument',
    'XNACK q g FAIL IDS 1 1-0 FORCE DELAY 5': "Unrecognized XNACK option 'DELAY'",
    'XCFGSET q MAXLEN 5': 'syntax error',
    'XREADGROUP GROUP g a RESUME STREAMS q >': 'syntax error',
    'XCLAIM q g a 0 1-0 OWNED': "Unrecognized XCLAIM option 'OWNED'",
  }
  for (const [line, error] of Object.entries(errors)) assert.equal(run(line), `!ERR ${error}`, line)
  assert.equal(JSON.stringify(run('XINFO STREAM q FULL')), before)
  assert.equal(runner.machine.size, 1)
})
