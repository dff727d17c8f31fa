// The check of log lines sees what it is for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { doubleKeys } from '../../support/log-lines.ts'

test('duplicate keys are found, and nothing else', () => {
  assert.deepEqual(doubleKeys('{"node":"n1","pid":1,"node":"v24","x":{"pid":2}}'), ['node'])
  assert.deepEqual(doubleKeys('{"a":"\\"a\\":{","b":[{"a":1},{"a":2}],"c":"b"}'), [])
})
