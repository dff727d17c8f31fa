// The order in which the benchmark gives its contenders the machine.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Contender, compete } from '../../../bench/contender.ts'

test('systems take turns to go first, and a load that needs the one before it stays behind that one', async () => {
  const turns: string[] = []
  const contender = (name: string, commands: number, followsPrevious = false): Contender => ({
    name,
    followsPrevious,
    isWarm: true,
    processes: () => [],
    drive: async () => {
      turns.push(name)
      return { commands, seconds: 1 }
    },
    hold() {},
    release() {},
  })
  const rounds = await compete(
    [contender('add a', 1), contender('work a', 2, true), contender('b', 3)],
    { rounds: 2, seconds: 1, warmUpSeconds: 1 },
  )
  assert.deepEqual(turns, ['add a', 'work a', 'b', 'b', 'add a', 'work a'])
  assert.deepEqual(
    rounds.map(each => each.map(round => round.perSecond).join()),
    ['1,1', '2,2', '3,3'],
  )
})
