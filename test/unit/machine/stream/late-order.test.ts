// ORDERBY for a group that has delivered entries before it had settings.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LATE_ORDER_LEVEL } from '../../../../src/base/level.ts'
import { Runner } from '../run.ts'

const ORDER = 'XGROUP CFGSET q g ORDERBY k'

function withPending(count, level = LATE_ORDER_LEVEL) {
  const runner = new Runner(level)
  const run = line => runner.run(...line.split(' '))
  const read = () => JSON.stringify(run('XREADGROUP GROUP g c STREAMS q >')).match(/\d+-0/g)
  run('XGROUP CREATE q g 0 MKSTREAM')
  for (let i = 1; i <= count; i += 1) run(`XADD q ${i} k A`)
  assert.equal(read().length, count)
  return { runner, run, read }
}

test('later entries wait for all pending ones with their value, also after a snapshot', () => {
  for (const [first, second] of ['12', '21']) {
    const { runner, run, read } = withPending(3)
    run('XDEL q 3')
    assert.match(run(ORDER), /OK$/)
    assert.ok(runner.machine.reload())
    run('XADD q 4 k A')
    run('XADD q 5 k B')
    assert.deepEqual(read(), ['5-0'])
    run(`XACK q g ${first}`)
    assert.equal(read(), null)
    run(`XACK q g ${second}`)
    assert.deepEqual(read(), ['4-0'])
  }
})

test('it is refused with too many pending entries, and below its level', () => {
  assert.match(withPending(1_001).run(ORDER), /while nothing is pending/)
  assert.match(withPending(1, LATE_ORDER_LEVEL - 1).run(ORDER), /while nothing is pending/)
})
