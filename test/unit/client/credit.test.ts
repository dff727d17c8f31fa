// What a consumer holds and what its nodes may still send stay within its credit, whatever happens to its calls.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { ConsumeResponse } from '../../../src/gen/slotcast/v1/consume.ts'
import { until } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const CONSUMER = { group: 'g', consumer: 'c', streams: ['s'], heartbeatMs: 60_000, stopMs: 0 }
const FIELDS = [{ name: Buffer.from('f'), value: Buffer.alloc(67) }]
const ENTRY_COST = 100

const say = (node, frame) => node.consumers.at(-1).write(ConsumeResponse.fromPartial(frame))

/** Sends `count` entries, and returns their deliveries. */
async function hold(consumer, node, count, lease = undefined) {
  const entries = Array.from({ length: count }, (_, n) => ({
    entry: { id: `${n + 1}-0`, fields: FIELDS },
    lease,
  }))
  say(node, { entries: [{ key: Buffer.from('s'), entries, resumeToken: Buffer.from('t') }] })
  const held = []
  while (held.length < count) held.push((await consumer.next()).value)
  return held
}

/** The entries and bytes that the node's last call was granted. */
function granted(node) {
  const frames = node.consumed.slice(node.consumed.findLastIndex(frame => frame.open))
  const sum = unit => frames.reduce((all, { credit }) => all + Number(credit?.[unit] ?? 0), 0)
  return [sum('entries'), sum('bytes')]
}

const opened = (node, count) =>
  until(() => node.consumed.filter(frame => frame.open).length === count, `call ${count} begins`)

for (const [kind, lease] of [['plain'], ['managed', { seconds: 600n }]])
  test(`in a ${kind} group, a new call gets only the credit that is not held`, async () => {
    await PlayedCluster.run(1, async cluster => {
      const node = cluster.node(1)
      const consumer = (await cluster.client()).consume({ ...CONSUMER, credit: 10 })
      await opened(node, 1)
      const held = await hold(consumer, node, 10, lease)
      for (const call of [2, 3, 4]) {
        node.consumers.at(-1).end()
        await opened(node, call)
        assert.deepEqual(granted(node), [0, 0])
      }
      for (const delivery of held.slice(0, 3)) delivery.release()
      await until(() => granted(node)[0] > 0, 'there is room again')
      assert.deepEqual(granted(node), [3, 0])
    })
  })

test('a call that cannot be granted bytes gets no entries, whose bytes would be unlimited', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const options = { ...CONSUMER, credit: 10, creditBytes: 2 * ENTRY_COST }
    const consumer = (await cluster.client()).consume(options)
    await opened(node, 1)
    const [first] = await hold(consumer, node, 2)
    node.consumers.at(-1).end()
    await opened(node, 2)
    assert.deepEqual(granted(node), [0, 0])
    first.release()
    await until(() => granted(node)[0] > 0, 'there is room again')
    assert.deepEqual(granted(node), [9, ENTRY_COST])
  })
})

test('credit that stays behind at a former leader is taken back before it is granted again', async () => {
  await PlayedCluster.run(2, async cluster => {
    const [former, next] = cluster.nodes
    const events = []
    const onEvent = ({ type }) => events.push(type)
    const consumer = (await cluster.client()).consume({ ...CONSUMER, credit: 10, onEvent })
    await opened(former, 1)
    await hold(consumer, former, 4)
    let isHalfClosed = false
    former.consumers[0].on('end', () => {
      isHalfClosed = true
    })
    cluster.shard = 2
    cluster.lead('n2')
    const reason = { $case: 'redirect', value: { text: 'MOVED', moved: cluster.moved('n2') } }
    say(former, { ended: [{ key: Buffer.from('s'), reason }] })
    await opened(next, 1)
    await until(() => isHalfClosed, 'the former call is ended')
    assert.deepEqual(granted(next), [0, 0])
    say(former, { goAway: { reason: 'the client has ended the call' } })
    former.consumers[0].end()
    await until(() => granted(next)[0] > 0, 'the credit has come back')
    assert.deepEqual(granted(next), [6, 0])
    await sleep(50)
    assert.deepEqual(events, ['served', 'moved', 'served'])
  })
})
