// The commands that `groups.redrive` sends when groups share a dead-letter stream.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Groups } from '../../../src/client/typed/groups.ts'

test('a redrive searches on past the dead letters of other groups, and ends when all are searched', async () => {
  const settings = ['dead', 25_000, 'backoff', [0, 0], 'filter', null, 'rate', null]
  const answers = [0, 0, 100, 7]
  let commands = 0
  const groups = new Groups({
    execute([name]) {
      commands += 1
      assert.ok(commands < 100, 'it ends')
      return Promise.resolve(name === 'XINFO' ? settings : (answers.shift() ?? 0))
    },
  })
  assert.equal(await groups.redrive('s', 'g'), 107)
})
