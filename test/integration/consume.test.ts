// GroupService.Consume on real nodes: entries as they come, the work of a dead consumer, a leader that goes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ConsumeResponse } from '../../src/gen/slotcast/v1/consume.ts'
import { LocalCluster, PATIENT } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'
import { Consumer } from './consumer.ts'

const WAIT_MS = 10_000
const b = (text: string): Buffer => Buffer.from(text)

const open = (consumer: string) => ({
  group: b('g'),
  consumer: b(consumer),
  createFrom: '0',
  claimMinIdle: { seconds: 1n, nanos: 0 },
  // Redeliveries count as heartbeats. So the interval is much shorter than the time between them.
  heartbeat: { seconds: 0n, nanos: 200_000_000 },
})

test('a consumer of many streams gets what is there and what comes, and never again what it acknowledged', {
  timeout: 120_000,
}, async () => {
  await LocalCluster.run({ settings: PATIENT }, async cluster => {
    const keys = await cluster.keyOfEach('orders')
    const [key = '', other = ''] = keys
    const leader = await cluster.leaderOf(key)
    const resp = await Connection.open(cluster.respPort(leader))
    const add = (i: number) => resp.ask(['XADD', key, `${i}-0`, 'item', String(i)], WAIT_MS)
    for (let i = 1; i <= 5; i += 1) await add(i)

    const first = new Consumer(cluster.grpcAddress(leader), {
      open: open('first'),
      add: [{ key: b(key) }, { key: b(other) }],
      credit: { entries: 1_000n, bytes: 0n },
    })
    await until(() => first.ids(key).length === 5, 'the backlog', WAIT_MS)
    await add(6)
    await until(() => first.ids(key).length === 6, 'a new entry', WAIT_MS)
    assert.deepEqual(first.ids(key), ['1-0', '2-0', '3-0', '4-0', '5-0', '6-0'])
    await until(() => first.frames.some(({ ended }) => ended.length > 0), 'the redirect', WAIT_MS)
    const [elsewhere] = first.frames.flatMap(({ ended }) => ended)
    assert.equal(elsewhere?.key.toString(), other)
    assert.equal(elsewhere?.reason?.$case, 'redirect')
    const moved = elsewhere?.reason?.$case === 'redirect' ? elsewhere.reason.value.moved : undefined
    assert.equal(moved?.leader?.nodeId, `n${await cluster.leaderOf(other)}`)

    first.send({
      acks: [
        { tag: 1n, key: b(key), ids: ['1-0', '2-0'] },
        { tag: 2n, key: b(key), ids: ['2-0'] },
      ],
      nacks: [{ tag: 3n, key: b(key), ids: ['3-0'], mode: 2 }],
    })
    await until(() => first.settled.length === 3, 'the settlements', WAIT_MS)
    assert.deepEqual(first.settled, ['1=2', '2=0', '3=1'])
    // What it gave back comes again: to itself, since nobody else is there.
    await until(
      () => first.ids(key).filter(id => id === '3-0').length === 2,
      'what was given back',
      WAIT_MS,
    )

    // Nothing new comes: the work of the dead is taken over because it idles.
    first.close()
    const second = new Consumer(cluster.grpcAddress(leader), {
      open: open('second'),
      add: [{ key: b(key) }],
      credit: { entries: 1_000n, bytes: 0n },
    })
    await until(() => second.ids(key).length >= 4, 'the work of the dead', WAIT_MS)
    assert.deepEqual([...second.ids(key)].sort(), ['3-0', '4-0', '5-0', '6-0'])
    await until(() => second.frames.filter(isBeat).length >= 2, 'two heartbeats', WAIT_MS)

    // The leader dies: whatever was delivered and not acknowledged is there at the next.
    second.send({ acks: [{ tag: 9n, key: b(key), ids: ['3-0', '4-0'] }] })
    await until(() => second.settled.length === 1, 'the ack', WAIT_MS)
    await cluster.node(leader).kill()
    await until(() => second.isOver, 'the end of the call', WAIT_MS)
    const successor = await cluster.leaderOf(key)
    assert.notEqual(successor, leader)
    const third = new Consumer(cluster.grpcAddress(successor), {
      open: open('second'),
      add: [{ key: b(key) }],
      credit: { entries: 1_000n, bytes: 0n },
    })
    await until(() => third.ids(key).length >= 2, 'what is pending', WAIT_MS)
    assert.deepEqual(third.ids(key).slice(0, 2), ['5-0', '6-0'])
    third.close()
    second.close()
    resp.close()
  })
})

fullTest(
  'a cancelled call leaves no waiter and takes no entry that comes later',
  {
    timeout: 120_000,
  },
  async () => {
    await LocalCluster.run({ nodes: 1 }, async cluster => {
      const resp = await Connection.open(cluster.respPort(1))
      const keys = Array.from({ length: 20 }, (_, i) => `k${i}`)
      const consumer = new Consumer(cluster.grpcAddress(1), {
        open: open('me'),
        add: keys.map(key => ({ key: b(key) })),
        credit: { entries: 100n, bytes: 0n },
      })
      const blocked = async (): Promise<number> => {
        const info = String(await resp.ask(['INFO', 'clients'], WAIT_MS))
        return Number(/blocked_clients:(\d+)/.exec(info)?.[1])
      }
      for (let i = 0; i < 100 && (await blocked()) < keys.length; i += 1) await sleep(50)
      assert.equal(await blocked(), keys.length)
      consumer.close()
      for (let i = 0; i < 100 && (await blocked()) > 0; i += 1) await sleep(50)
      assert.equal(await blocked(), 0)
      await resp.ask(['XADD', 'k0', '*', 'item', '1'], WAIT_MS)
      assert.deepEqual(await resp.ask(['XPENDING', 'k0', 'g'], WAIT_MS), [0, null, null, null])
      resp.close()
    })
  },
)

function isBeat({ opened, entries, settled, ended, goAway }: ConsumeResponse): boolean {
  return !opened && !goAway && entries.length + settled.length + ended.length === 0
}
