// The notes in job.proto, from which the options of all libraries are generated.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { optionsIn } from '../../../scripts/docs/job-options.ts'
import { OWN_FIELDS } from '../../../src/base/job-options.ts'
import { JOB_FIELDS } from '../../../src/machine/stream/jobs/format.ts'

const PROTO = readFileSync(new URL('../../../proto/slotcast/v1/job.proto', import.meta.url), 'utf8')
const withField = text => PROTO.replace(/^message NewJob \{\n/m, `$&${text}\n`)

test('a field of NewJob with a note becomes an option', () => {
  const field = `  // It waits
  // for quiet.
  google.protobuf.Duration quiet_time = 99; // Entry field: quiet-ms. Since: 16. Needs: keep_result.`
  assert.deepEqual(optionsIn(withField(field))[0], {
    ...{ name: 'quiet_time', key: 'quietTimeMs', field: 'quiet-ms', kind: 'duration' },
    ...{ needs: 'keepResult', since: 16, comment: 'It waits for quiet.' },
  })
})

test('a field of NewJob that the libraries could not pass on is refused', () => {
  for (const [field, error] of [
    ['  string a = 99;', /NewJob.a needs a note/],
    ['  string a = 99; // Entry field: a.', /NewJob.a needs a note/],
    ['  double a = 99; // Entry field: a. Since: 16.', /NewJob.a must have one of the types/],
    [
      '  bool a = 99; // Entry field: a. Since: 16. Needs: b.',
      /NewJob.a needs b, which is no option/,
    ],
  ])
    assert.throws(() => optionsIn(withField(field)), error)
})

test('the state machine reads the fields that job.proto names', () => {
  assert.deepEqual(
    Object.values(JOB_FIELDS).filter(name => !OWN_FIELDS.includes(name)),
    [],
  )
})
