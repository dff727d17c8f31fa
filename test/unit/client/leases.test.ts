// The leases of a consumer against simulated nodes: the orders of events that a real cluster produces only by chance.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Consumer, Delivery } from '../../../src/client/index.ts'
import { ConsumeResponse, type DeepPartial } from '../../../src/gen/slotcast/v1/consume.ts'
import { until } from '../../support/until.ts'
import { PlayedCluster, type PlayedNode } from './played-nodes.ts'

type Frame = DeepPartial<ConsumeResponse>

const SHORT = { seconds: 0n, nanos: 150_000_000 }
const HOUR = { seconds: 3_600n, nanos: 0 }
const options = {
  ...{ group: 'g', consumer: 'c', streams: ['s'] },
  ...{ heartbeatMs: 60_000, stopMs: 20, maxHoldMs: Infinity },
}

function entries(ids: readonly string[], lease = HOUR, deliveriesBefore = 0n, key = 's'): Frame {
  const found = ids.map(id => ({ entry: { id }, lease, deliveriesBefore }))
  return { entries: [{ key: Buffer.from(key), entries: found, resumeToken: Buffer.from('t') }] }
}

function counted(tag = 0n, more: { lostIds?: string[]; lease?: typeof HOUR } = {}): Frame {
  return { settled: [{ tag, outcome: { $case: 'count', value: 1n }, ...more }] }
}

function say(node: PlayedNode, ...parts: readonly Frame[]): void {
  const frame = parts.reduce((all, part) => Object.assign(all, part), {})
  node.consumers.at(-1)?.write(ConsumeResponse.fromPartial(frame))
}

const claims = (node: PlayedNode) => node.consumed.flatMap(frame => frame.claims)
const next = async (consumer: Consumer) => (await consumer.next()).value as Delivery
const begun = (node: PlayedNode) => until(() => node.consumed.length > 0, 'the call')

test('a renewal that is redirected takes its stream to the new leader', async () => {
  await PlayedCluster.run(2, async cluster => {
    const [old, leader] = [cluster.node(1), cluster.node(2)]
    ;(await cluster.client()).consume(options)
    await begun(old)
    say(old, entries(['1-0'], SHORT))
    await until(() => claims(old).length === 1, 'the renewal')
    const value = { text: 'MOVED', moved: cluster.moved('n2') }
    cluster.lead('n2')
    say(old, {
      settled: [{ tag: claims(old)[0]?.tag ?? 0n, outcome: { $case: 'redirect', value } }],
    })
    await until(() => claims(leader).length === 1, 'the renewal at the new leader')
    assert.deepEqual([claims(leader)[0]?.ids, claims(leader)[0]?.renew], [['1-0'], true])
    assert.deepEqual(
      leader.consumed.flatMap(({ add }) => add.map(one => String(one.resumeToken))),
      ['t'],
    )
    await until(() => old.consumed.some(({ remove }) => remove.length === 1), 'the removal')
  })
})

test('leases are renewed as soon as a broken call is replaced', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const consumer = (await cluster.client()).consume(options)
    await begun(node)
    say(node, entries(['1-0', '2-0']))
    await next(consumer)
    node.consumers.at(-1)?.emit('error', new Error('gone'))
    await until(() => claims(node).length === 1, 'the renewal')
    assert.deepEqual(claims(node)[0]?.ids, ['1-0', '2-0'])
  })
})

test('a consumer without the right to renew fails, and does not let its leases end unnoticed', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const consumer = (await cluster.client()).consume(options)
    await begun(node)
    say(node, entries(['1-0'], SHORT))
    await next(consumer)
    let fault = ''
    consumer.next().catch(error => {
      fault = error.code
    })
    // Other errors may pass before the next renewal.
    for (const [i, code] of ['ERR', 'NOPERM'].entries()) {
      await until(() => claims(node).length > i, 'the renewal')
      assert.equal(fault, '')
      const outcome = { $case: 'error', value: { code, text: `${code} not XCLAIM` } } as const
      say(node, { settled: [{ tag: claims(node)[i]?.tag ?? 0n, outcome }] })
    }
    await until(() => fault === 'NOPERM', 'the error')
  })
})

test('a lost entry leaves the queue or has its signal aborted, unless it has arrived again', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const consumer = (await cluster.client()).consume(options)
    await begun(node)
    say(node, entries(['1-0', '2-0', '3-0', '4-0'], SHORT))
    const [lost, back] = [await next(consumer), await next(consumer)]
    await until(() => claims(node).length === 1, 'the renewal')
    const result = counted(claims(node)[0]?.tag, { lostIds: ['1-0', '2-0', '3-0'], lease: SHORT })
    say(node, result, entries(['2-0'], SHORT, 1n))
    await until(() => claims(node).length === 2, 'the next renewal')
    assert.deepEqual(claims(node)[1]?.ids, ['2-0', '4-0'])
    assert.deepEqual([lost.signal.aborted, back.signal.aborted], [true, false])
    assert.equal((await next(consumer)).id, '4-0')
    // The nack of the lost delivery must not fail the later one.
    say(node, entries(['1-0'], SHORT, 1n))
    assert.equal((await next(consumer)).deliveriesBefore, 1)
    assert.equal(await lost.nack(), false)
    assert.deepEqual(
      node.consumed.flatMap(({ nacks }) => nacks),
      [],
    )
  })
})

test('a replayed entry with an ack or nack under way is dropped, and one that follows its nack is not', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const consumer = (await cluster.client()).consume(options)
    await begun(node)
    say(node, entries(['1-0', '2-0']))
    const [acked, failed] = [await next(consumer), await next(consumer)]
    void acked.ack()
    void failed.nack({ reason: 'why', delayMs: 1_500 })
    await until(() => node.consumed.some(({ acks }) => acks.length > 0), 'the ack')
    const [ack] = node.consumed.flatMap(({ acks }) => acks)
    const [nack] = node.consumed.flatMap(({ nacks }) => nacks)
    assert.deepEqual([nack?.reason, nack?.delay], ['why', { seconds: 1n, nanos: 500_000_000 }])
    say(node, counted(ack?.tag), entries(['1-0', '2-0']))
    say(node, counted(nack?.tag), entries(['2-0'], HOUR, 1n))
    const again = await next(consumer)
    assert.deepEqual([again.id, again.deliveriesBefore], ['2-0', 1])
  })
})

test('a replay does not bring back an entry that was held for too long', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const consumer = (await cluster.client()).consume({ ...options, maxHoldMs: 0 })
    await begun(node)
    const [first, second] = [next(consumer), next(consumer)]
    say(node, entries(['1-0'], SHORT))
    const { signal } = await first
    await until(() => signal.aborted, 'the end of the hold')
    say(node, entries(['1-0']))
    say(node, entries(['1-0'], HOUR, 1n))
    assert.equal((await second).deliveriesBefore, 1)
    assert.deepEqual(claims(node), [])
  })
})

test('queued entries are handed out by the priority of their streams', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const client = await cluster.client()
    const priorities = { high: 5, low: -1 }
    const consumer = client.consume({ ...options, streams: ['low', 's', 'high'], priorities })
    await begun(node)
    assert.deepEqual(
      node.consumed[0]?.add.map(({ priority }) => priority),
      [-1, 0, 5],
    )
    for (const key of ['low', 's', 'high']) say(node, entries(['1-0', '2-0'], SHORT, 0n, key))
    await until(() => claims(node).length === 3, 'all have arrived')
    const order: string[] = []
    for (let i = 0; i < 6; i += 1)
      await next(consumer).then(({ stream, id }) => order.push(`${stream} ${id}`))
    assert.deepEqual(order, ['high 1-0', 'high 2-0', 's 1-0', 's 2-0', 'low 1-0', 'low 2-0'])
    assert.throws(() => client.consume({ ...options, priorities }), /high is not in streams/)
    assert.throws(
      () => client.consume({ ...options, priorities: { s: 0.5 } }),
      /is not a 32-bit integer/,
    )
  })
})
