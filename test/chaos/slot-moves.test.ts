// Nodes are killed with SIGKILL while a slot moves under load. The nodes take turns, and the moment is random.
//
// SLOTCAST_CHAOS_MOVES says how many rounds there are.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { slotOf } from '../../src/base/slot.ts'
import { IS_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { Connection, fieldOf, listOf, type Plain, Refused } from './connection.ts'
import { Load } from './load.ts'

const { SLOTCAST_CHAOS_MOVES = IS_FULL ? '3' : '1' } = process.env
const ROUNDS = Number(SLOTCAST_CHAOS_MOVES)
/** In shard 2 at first. */
const KEY = '{c}orders'
/** About the time of a whole move. */
const KILL_WITHIN_MS = 50
const WITHIN_MS = 60_000

test('a slot arrives whole although nodes are killed while it moves', {
  timeout: 120_000 + ROUNDS * 30_000,
}, async () => {
  await LocalCluster.run({}, async cluster => {
    const load = new Load(cluster, [KEY])
    await load.start()
    for (let round = 0; round < ROUNDS; round += 1) {
      const victim = cluster.node(((round + 1) % 3) + 1)
      const operator = await Connection.open(cluster.respPort((victim.number % 3) + 1))
      let reply: Plain = null
      const isAsked = async (): Promise<boolean> => {
        reply = await operator.ask(
          ['SLOTCAST', 'MOVE-SLOTS', slotOf(Buffer.from(KEY)), 3 - (round % 2)],
          WITHIN_MS,
        )
        return !(reply instanceof Refused)
      }
      await until(isAsked, 'the request is taken', WITHIN_MS, 100)
      await sleep(Math.random() * KILL_WITHIN_MS)
      await victim.kill()
      const status = ['CLUSTER', 'MIGRATION', 'STATUS', 'ID', Number(fieldOf(reply, 'request_id'))]
      const state = async (): Promise<Plain> =>
        fieldOf(listOf(await operator.ask(status))[0], 'state')
      await until(
        async () => (await state()) !== 'in_progress',
        'two nodes end the move',
        WITHIN_MS,
        20,
      )
      assert.equal(await state(), 'completed')
      operator.close()
      victim.start()
      await cluster.awaitReady()
    }
    await load.stop()
    console.log(`${ROUNDS} moves, each with a kill: ${await load.judge()}`)
  })
})
