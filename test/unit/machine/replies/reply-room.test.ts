import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Runner } from '../run.ts'

const KiB = 1024

test('an entry takes room for each of its words, also for empty ones', () => {
  const runner = new Runner()
  runner.machine.replyBytesMax = () => 512 * KiB
  for (let i = 1; i <= 10; i += 1)
    runner.run('XADD', 's', `${i}-1`, ...new Array<string>(5_000).fill(''))
  assert.match(String(runner.run('XRANGE', 's', '-', '+')), /^!ERR the reply is too large/)
  assert.equal((runner.run('XRANGE', 's', '-', '+', 'COUNT', 2) as unknown[]).length, 2)
})
