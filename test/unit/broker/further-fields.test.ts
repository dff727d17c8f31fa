// A worker gets every field that a job may be added with.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { FURTHER_FIELDS_MAX } from '../../../src/base/job-options.ts'
import { fieldsIn } from '../../../src/broker/jobs/replies.ts'

test('the order of a job does not take the place of its last further field', () => {
  const names = Array.from({ length: FURTHER_FIELDS_MAX + 1 }, (_, i) => `f${i}`)
  const { buffer, bounds, count } = Argv.from(
    ['data', 'order', ...names].flatMap(name => [name, '1']),
  )
  const { others } = fieldsIn({
    kind: 'bulks',
    bytes: buffer,
    bounds: [...bounds.slice(0, 2 * count)],
  })
  assert.deepEqual(
    others.map(({ name }) => `${name}`),
    ['order', ...names.slice(0, -1)],
  )
})
