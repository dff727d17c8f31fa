// No command may be slower because of data that it does not need.
//
// Each command runs many times in one transaction, on the same key, on a small state and on a large one. If
// its cost grows with the state, such a transaction blocks every replica, and again at each start. The test
// measures CPU time with wide limits, because the cost of a command that visits everything grows a lot.
//
// SLOTCAST_GROWTH=100000 compares with a larger state.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { COMMANDS } from '../../../../src/machine/commands/table.ts'
import { fullTest } from '../../../support/full.ts'
import { type Ask, CASES, WHOLE } from './cases.ts'
import { World } from './world.ts'

const SMALL = 1_000
const { SLOTCAST_GROWTH = '20000' } = process.env
const LARGE = Number(SLOTCAST_GROWTH)
/** Commands of one transaction, and transactions. */
const COMMANDS_EACH = 100
const ROUNDS = 5
/** Other processes and garbage collection disturb the measurement, so a failed case is repeated. */
const TRIES = 3
const GROWTH_MAX = 5
/** Per command. CPU caches and search trees make a large state somewhat slower. */
const MICROS_FREE = 50

const names = COMMANDS.flatMap(spec =>
  spec.subcommands === undefined
    ? [spec.name]
    : [...spec.subcommands.keys()].map(sub => `${spec.name}|${sub}`),
)

test('each command has a test case, or a reason why its cost grows with the state', () => {
  assert.deepEqual([...Object.keys(CASES), ...Object.keys(WHOLE)].sort(), [...names].sort())
})

fullTest('no command is slower on a larger state @long', { timeout: 600_000 }, () => {
  const small = new World(SMALL)
  const large = new World(LARGE)
  let turn = 0
  /** Microseconds a command. */
  const cost = (world: World, ask: Ask): number => {
    let ms = 0
    for (let round = 0; round < ROUNDS; round += 1) {
      const from = (turn * ROUNDS + round) * COMMANDS_EACH
      ms += world.apply(
        Array.from({ length: COMMANDS_EACH }, (_, i) => ask(from + i, world.size)),
      ).ms
    }
    return (ms * 1000) / (ROUNDS * COMMANDS_EACH)
  }
  const failures: string[] = []
  for (const [name, asks] of Object.entries(CASES))
    for (const [k, ask] of asks.entries()) {
      let said = ''
      for (let attempt = 0; attempt < TRIES; attempt += 1) {
        const few = cost(small, ask)
        const many = cost(large, ask)
        turn += 1
        said = `${name} (${k}): ${few.toFixed(1)} us of ${SMALL}, ${many.toFixed(1)} us of ${LARGE}`
        if (many <= GROWTH_MAX * few + MICROS_FREE) {
          said = ''
          break
        }
      }
      if (said !== '') failures.push(said)
    }
  assert.deepEqual(failures, [])
})
