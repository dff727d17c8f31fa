// `npm run chaos -- --compare`: its counting, its options, and a short round against real servers.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { isInstalled } from '../../bench/processes.ts'
import { ONLY_FULL } from '../support/full.ts'
import { nats } from './compare/nats.ts'
import { redis } from './compare/redis.ts'
import { type Plan, runRound } from './compare/round.ts'
import { Servers } from './compare/servers.ts'
import { slotcast } from './compare/slotcast.ts'
import type { System } from './compare/system.ts'
import { tableOf } from './compare/table.ts'
import { tallyOf } from './compare/tally.ts'

const SHORT: Plan = { beforeMs: 500, pauseMs: 500, faultMs: 0, afterMs: 500 }

const lacking = (program: string): string | false => !isInstalled(program) && `no ${program}`

test('the tally finds lost and doubled writes, and adds up the outages', () => {
  const acknowledged = new Map(Object.entries({ a: 0, b: 1_050, c: 3_050, d: 3_060, e: 3_500 }))
  // x and y were never acknowledged.
  const stored = ['a', 'a', 'a', 'c', 'x', 'e', 'y', 'y']
  assert.deepEqual(tallyOf(acknowledged, stored, { from: 1_000, to: 4_000 }), {
    acknowledged: 5,
    lost: 2,
    doubled: 2,
    secondsWithoutService: 2 + (440 + 500) / 1000,
  })
})

test('the table sums the rounds, and shows those that failed', () => {
  const round = { acknowledged: 900, lost: 2, doubled: 1, secondsWithoutService: 1 }
  const table = tableOf([
    { fault: 'cut', system: 'A', rounds: [round, { ...round, secondsWithoutService: 2 }, null] },
    { fault: 'cut', system: 'B', rounds: [null] },
  ])
  assert.deepEqual(table.split('\n').slice(2), [
    '| Cut off the primary | A (1 of 3 rounds failed) | 1,800 | 4 | 2 | 1.5 (1.0 to 2.0) |',
    '| | B (1 of 1 rounds failed) | | | | |',
  ])
})

test('a wrong option or a missing server ends the command with the cause', () => {
  for (const [args, cause] of [
    ['--compare --faults kill,flood', /"flood" is not one of kill, pause, cut/],
    ['--rounds 2', /--rounds needs --compare/],
    ['--compare --systems nats --nats-server ./absent', /\.\/absent was not found/],
  ] as const) {
    const command = [join(import.meta.dirname, 'main.ts'), ...args.split(' ')]
    const { status, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8' })
    assert.match(stderr, cause)
    assert.equal(status, 2)
  }
})

/**
 * Sends the first write again under another name, as a retry without IDMP would. It comes last, because the round
 * compares a paused replica's length with the writes that it has sent itself.
 */
function doubling(system: System): System {
  return {
    ...system,
    async deploy(servers) {
      const deployment = await system.deploy(servers)
      const readAll = deployment.readAll.bind(deployment)
      deployment.readAll = async primary => {
        const client = await deployment.connect(primary)
        await client.append({ writer: 'twin', id: 'w0-1' }).finally(() => client.close())
        return readAll(primary)
      }
      return deployment
    },
  }
}

describe('real servers', { concurrency: true, skip: ONLY_FULL }, () => {
  test('Slotcast loses nothing that a paused replica missed; a planted double is found', async () => {
    const { acknowledged, lost, doubled } = await runRound(doubling(slotcast()), 'pause', SHORT)
    assert.ok(acknowledged > 0)
    assert.deepEqual({ lost, doubled }, { lost: 0, doubled: 1 })
  })

  test('a Redis primary that is cut off loses writes', {
    skip: lacking('redis-server'),
  }, async () => {
    const system = redis({ program: 'redis-server', replicas: 1, waits: false })
    const { acknowledged, lost, secondsWithoutService } = await runRound(system, 'cut', SHORT)
    assert.ok(0 < lost && lost < acknowledged, `lost ${lost} of ${acknowledged}`)
    assert.ok(secondsWithoutService > 0)
  })

  // An election would take up to 9 s more.
  test('NATS stores a repeated write once', { skip: lacking('nats-server') }, async () => {
    const system = nats('nats-server')
    await Servers.run(system.serverCount, async servers => {
      const deployment = await system.deploy(servers)
      const stored = await servers.retry('three writes', async () => {
        const { primary } = await deployment.roles()
        const client = await deployment.connect(primary)
        for (const id of ['a', 'a', 'b']) await client.append({ writer: 'w', id })
        client.close()
        return deployment.readAll(primary)
      })
      assert.deepEqual(stored, ['a', 'b'])
    })
  })
})
