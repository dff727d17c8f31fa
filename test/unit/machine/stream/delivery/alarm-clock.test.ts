import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DELIVERY_LEVEL } from '../../../../../src/base/level.ts'
import { Runner } from '../../run.ts'

test('a backlog goes in small steps, which grow by what producers add meanwhile', () => {
  const runner = new Runner(DELIVERY_LEVEL)
  const add = (count: number): void => {
    for (let i = 0; i < count; i += 1) runner.run('XADD', 'q', 'TTL', 10, '*', 'n', i)
  }
  /** Applies what one ring proposes. @returns how many entries it has removed */
  const ring = (): number => {
    const before = Number(runner.run('XLEN', 'q'))
    for (const argv of runner.machine.alarms.fireDue(runner.now, 1))
      runner.run(...Array.from({ length: argv.count }, (_, i) => argv.bytes(i)))
    return before - Number(runner.run('XLEN', 'q'))
  }
  add(5_000)
  runner.now += 10
  assert.equal(ring(), 1_000)
  runner.now += 1_000
  assert.equal(ring(), 100)
  add(300)
  assert.deepEqual([ring(), ring()], [400, 100])
})
