// How many clients a node has room for.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Descriptors } from '../../../src/server/descriptors.ts'

test('clients are limited by open files or by memory, whichever is less', () => {
  const { clientsMax } = new Descriptors(10_000)
  assert.ok(clientsMax > 5_000 && clientsMax < 10_000)
  assert.equal(new Descriptors(10_000, clientsMax + 1).clientsMax, clientsMax)
  const few = new Descriptors(10_000, 2)
  assert.deepEqual([few.take(), few.take(), few.take()], [true, true, false])
  few.release()
  assert.equal(few.take(), true)
})
