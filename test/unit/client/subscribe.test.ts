// Subscriptions against simulated nodes: gaps, leaders that change, silence, refusals, limits.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { status } from '@grpc/grpc-js'
import {
  AbortedError,
  ReplyError,
  SlowSubscriberError,
  UsageError,
} from '../../../src/client/errors.ts'
import type { Gap, Message } from '../../../src/client/subscribe/message.ts'
import type { Subscription } from '../../../src/client/subscribe/subscription.ts'
import { SubscriptionKind } from '../../../src/gen/slotcast/v1/pubsub.ts'
import { until } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const shown = (event: Message | Gap): string =>
  event.type === 'gap'
    ? `gap ${event.kind} ${event.name} ${event.reason} ${event.missed}`
    : event.text

/** Writes down what comes. */
function listen(subscription: Subscription): string[] {
  const seen: string[] = []
  const read = async (): Promise<void> => {
    for await (const event of subscription) seen.push(shown(event))
  }
  read().catch(error => seen.push(`${(error as Error).name}`))
  return seen
}

const heads = (nodes: readonly { readonly asked: readonly string[] }[]): string[] =>
  nodes.flatMap(({ asked }) => asked).sort()

test('each add waits for a channel that is not active yet, or not active again', async () => {
  await PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const subscription = (await cluster.client()).subscribe({
      channels: ['a'],
      heartbeatMs: 60_000,
    })
    await subscription.ready
    node.answer = () => []
    const room = { sharded: ['room'] }
    const kind = SubscriptionKind.SUBSCRIPTION_KIND_SHARDED
    const name = Buffer.from('room')
    const tell = event => node.say(node.subscribers[0], { events: [{ event }] })
    const asked = (count: number) =>
      until(() => node.asked.filter(each => each === '+sharded room').length === count, 'a request')

    let added = 0
    const add = () => subscription.add(room).then(() => (added += 1))
    const both = [add(), add()]
    await asked(1)
    assert.equal(added, 0)
    tell({ $case: 'started', value: { kind, name } })
    await Promise.all(both)

    tell({ $case: 'moved', value: { channel: name, moved: cluster.moved('n1') } })
    await asked(2)
    const third = add()
    node.publish('a', 1)
    await subscription.next()
    assert.equal(added, 2)
    tell({ $case: 'started', value: { kind, name } })
    await third
  })
})

test('one node serves channels and patterns, the leader sharded channels', async () => {
  await PlayedCluster.run(3, async cluster => {
    cluster.leader = 'n2'
    const client = await cluster.client()
    const subscription = client.subscribe({
      channels: ['a', 'b'],
      patterns: ['p*'],
      sharded: ['s'],
    })
    await subscription.ready
    assert.deepEqual(heads(cluster.nodes), [
      '+channel a',
      '+channel b',
      '+pattern p*',
      '+sharded s',
    ])
    assert.ok(cluster.node(2).asked.includes('+sharded s'))
    assert.equal(
      cluster.nodes.filter(
        ({ asked }) => asked.includes('+channel a') && asked.includes('+pattern p*'),
      ).length,
      1,
    )
    const seen = listen(subscription)
    await subscription.add({ channels: ['a', 'c'] })
    assert.equal(heads(cluster.nodes).filter(name => name === '+channel a').length, 1)
    for (const node of cluster.nodes) node.publish('c', 1)
    await until(() => seen.length === 1, 'a message')
    subscription.remove({ channels: ['c'] })
    await until(() => heads(cluster.nodes).includes('-channel c'), 'the end of it')
    for (const node of cluster.nodes) node.publish('c', 2)
    cluster.node(2).publish('s', 1, { sharded: true })
    await until(() => seen.length === 2, 'another')
    assert.deepEqual(seen, ['c 1', 's 1'])
  })
})

test('missing numbers are reported as a gap, by origin, channel and pattern', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const subscription = client.subscribe({ channels: ['a'], patterns: ['*'] })
    await subscription.ready
    const seen = listen(subscription)
    const node = cluster.node(1)
    for (const sequence of [5, 6, 9, 2, 3]) node.publish('a', sequence)
    node.publish('a', 7, { pattern: '*' })
    node.publish('b', 1, { pattern: '*' })
    node.publish('a', 8, { pattern: '*' })
    node.publish('a', 1, { origin: 'n9' })
    node.publish('a', 4)
    await until(() => seen.at(-1) === 'a 4', 'all')
    assert.deepEqual(seen, [
      ...['a 5', 'a 6', 'gap channel a skipped 2', 'a 9', 'gap channel a restarted null', 'a 2'],
      ...['a 3', 'a 7', 'b 1', 'a 8', 'a 1', 'a 4'],
    ])
  })
})

test('topics of a failed node are subscribed to at another one, after a gap', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client()
    const notices: string[] = []
    const onEvent = ({ type }: { type: string }): void => void notices.push(type)
    const subscription = client.subscribe({ channels: ['a'], sharded: ['s'], onEvent })
    await subscription.ready
    const seen = listen(subscription)
    cluster.node(1).publish('s', 1, { sharded: true })
    await until(() => seen.length === 1, 'a message')
    cluster.node(1).kill()
    cluster.lead('n2')
    await until(() => cluster.node(2).asked.length >= 2, 'both elsewhere')
    cluster.node(2).publish('s', 1, { sharded: true })
    cluster.node(2).publish('a', 1)
    await until(
      () => seen.includes('a 1') && seen.filter(one => one === 's 1').length === 2,
      'both messages',
    )
    assert.ok(seen.indexOf('gap sharded s broken null') < seen.lastIndexOf('s 1'), String(seen))
    assert.ok(notices.includes('broken'))
    assert.equal(notices.filter(type => type === 'subscribed').length >= 3, true)
  })
})

test('a sharded channel that moved is subscribed to at its new leader at once, after a gap', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client()
    const subscription = client.subscribe({ sharded: ['s'] })
    await subscription.ready
    const seen = listen(subscription)
    cluster.leader = 'n2'
    const value = { channel: Buffer.from('s'), moved: cluster.moved('n2') }
    const [call] = cluster.node(1).subscribers
    assert.ok(call !== undefined)
    cluster.node(1).say(call, { events: [{ event: { $case: 'moved', value } }] })
    await until(() => seen.length === 1, 'it stands')
    assert.deepEqual(seen, ['gap sharded s moved null'])
    assert.deepEqual(cluster.node(2).asked, ['+sharded s'])
    await until(() => cluster.node(1).subscribers.length === 0, 'nothing is left there')
  })
})

test('a redirect is followed without a gap and without asking for the map', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client()
    cluster.leader = 'n2'
    cluster.node(1).answer = name => [
      {
        event: {
          $case: 'refused',
          value: {
            ...{ kind: 3, name: Buffer.from(name) },
            reason: {
              $case: 'redirect',
              value: { text: 'MOVED 1 x:1', moved: cluster.moved('n2') },
            },
          },
        },
      },
    ]
    const subscription = client.subscribe({ sharded: ['s'] })
    await subscription.ready
    const seen = listen(subscription)
    cluster.node(2).publish('s', 3, { sharded: true })
    await until(() => seen.length === 1, 'a message')
    assert.deepEqual(seen, ['s 3'])
    assert.equal(
      cluster.nodes.reduce((sum, { questions }) => sum + questions, 0),
      0,
    )
  })
})

test('a node that is silent for two heartbeats counts as down, but not while the client does not read', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client()
    cluster.node(1).isMute = true
    const subscription = client.subscribe({ sharded: ['s'], heartbeatMs: 100 })
    await until(() => cluster.node(1).asked.length > 0, 'it was asked')
    cluster.lead('n2')
    await subscription.ready
    assert.deepEqual(cluster.node(2).asked, ['+sharded s'])
    const beat = setInterval(() => {
      for (const call of cluster.node(2).subscribers) cluster.node(2).say(call, {})
    }, 50)
    await new Promise(resolve => setTimeout(resolve, 400))
    assert.equal(cluster.node(2).begun, 1)
    clearInterval(beat)
    await until(() => cluster.node(2).begun > 1, 'it is asked again')

    const broken: string[] = []
    const onEvent = ({ type }: { type: string }): void =>
      void (type === 'broken' && broken.push(type))
    cluster.node(1).isMute = false
    const full = client.subscribe({ channels: ['c'], heartbeatMs: 100, maxQueuedBytes: 1, onEvent })
    await full.ready
    for (const node of cluster.nodes) node.publish('c', 1)
    await new Promise(resolve => setTimeout(resolve, 400))
    assert.deepEqual(broken, [])
    await full.stop()
  })
})

test('an application that takes no messages holds them back, and misses none', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const subscription = client.subscribe({
      channels: ['c'],
      maxQueuedBytes: 200_000,
      heartbeatMs: 60_000,
    })
    await subscription.ready
    const payload = Buffer.alloc(50_000)
    const [call] = cluster.node(1).subscribers
    assert.ok(call !== undefined)
    for (let i = 1; i <= 400; i += 1) cluster.node(1).publish('c', i, { payload })
    await new Promise(resolve => setTimeout(resolve, 300))
    // 20 MB were told: a queue, grpc's own and a window are far less.
    assert.ok(call.writableLength > 100, `${call.writableLength} messages wait at the node`)
    for (let i = 0; i < 400; i += 1) {
      const { value } = await subscription.next()
      assert.equal(value?.type, 'message')
    }
  })
})

test('with whenFull fail, the iteration ends with a typed error after the received messages', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const subscription = client.subscribe({
      channels: ['c'],
      maxQueuedBytes: 1_000,
      whenFull: 'fail',
    })
    await subscription.ready
    for (let i = 1; i <= 50; i += 1) cluster.node(1).publish('c', i)
    await until(() => cluster.node(1).subscribers.length === 0, 'it is left')
    const seen = listen(subscription)
    await until(() => seen.at(-1) === 'SlowSubscriberError', 'the end')
    assert.deepEqual(seen.slice(0, 2), ['c 1', 'c 2'])
    assert.ok(new SlowSubscriberError(1).retryable)
  })
})

test('a slow subscriber that is cut off gets the reason, and the node does not count as down', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const subscription = client.subscribe({ channels: ['c'] })
    await subscription.ready
    const seen = listen(subscription)
    cluster.node(1).publish('c', 9)
    await until(() => seen.length === 1, 'the first')
    const [call] = cluster.node(1).subscribers
    call?.emit('error', Object.assign(new Error('slow'), { code: status.RESOURCE_EXHAUSTED }))
    await until(() => seen.length === 2, 'the gap')
    cluster.node(1).publish('c', 3)
    await until(() => seen.length === 3, 'the next')
    assert.deepEqual(seen, ['c 9', 'gap channel c slow null', 'c 3'])
    assert.equal(cluster.node(1).watches, 1)
  })
})

test('gaps that were not taken are merged', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const subscription = client.subscribe({ channels: ['c'] })
    await subscription.ready
    for (let i = 1; i <= 3; i += 1) {
      const [call] = cluster.node(1).subscribers
      call?.emit('error', Object.assign(new Error('slow'), { code: status.RESOURCE_EXHAUSTED }))
      await until(() => cluster.node(1).asked.length === 1 + i, 'again')
      await new Promise(resolve => setTimeout(resolve, 20))
    }
    const seen = listen(subscription)
    cluster.node(1).publish('c', 1)
    await until(() => seen.at(-1) === 'c 1', 'the message')
    assert.deepEqual(seen, ['gap channel c slow null', 'c 1'])
  })
})

test('a subscription that is refused permanently rejects the call that asked for it', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const subscription = client.subscribe({ channels: ['c'] })
    await subscription.ready
    cluster.node(1).answer = name => [
      {
        event: {
          $case: 'refused',
          value: {
            ...{ kind: 1, name: Buffer.from(name) },
            reason: { $case: 'error', value: { code: 'NOPERM', text: 'NOPERM no' } },
          },
        },
      },
    ]
    await assert.rejects(subscription.add({ channels: ['secret'] }), ReplyError)
    const seen = listen(subscription)
    cluster.node(1).publish('c', 1)
    await until(() => seen.length === 1, 'the others go on')
    const refused = client.subscribe({ channels: ['secret'] })
    await assert.rejects(refused.ready, ReplyError)
    await assert.rejects(refused.next(), ReplyError)
    assert.throws(() => client.subscribe({ channels: [''] }), UsageError)
    assert.throws(() => client.subscribe({ patterns: ['x'.repeat(1_025)] }), UsageError)
    assert.throws(() => client.subscribe({ heartbeatMs: 1 }), UsageError)
  })
})

test('a signal ends the iteration and all of its calls', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const abort = new AbortController()
    const subscription = client.subscribe({ channels: ['c'], signal: abort.signal })
    await subscription.ready
    const waiting = subscription.next()
    abort.abort()
    assert.deepEqual(await waiting, { done: true, value: undefined })
    await until(() => cluster.node(1).subscribers.length === 0, 'it is left')
    const late = client.subscribe({ channels: ['c'], signal: abort.signal })
    await assert.rejects(late.ready, AbortedError)
    assert.equal((await late.next()).done, true)
    const consumer = client.consume({
      ...{ group: 'g', consumer: 'c', streams: ['s'], signal: abort.signal },
    })
    assert.equal((await consumer.next()).done, true)
  })
})

test('when the map names another leader, a call that was not answered is given up', async () => {
  await PlayedCluster.run(2, async cluster => {
    const client = await cluster.client()
    cluster.node(1).isMute = true
    const subscription = client.subscribe({ sharded: ['s'], heartbeatMs: 60_000 })
    await until(() => cluster.node(1).asked.length > 0, 'it was asked')
    cluster.lead('n2')
    await subscription.ready
    await until(() => cluster.node(1).subscribers.length === 0, 'nobody is asked in vain')
  })
})

test('if a name is added and removed in one turn, the last call counts', async () => {
  await PlayedCluster.run(1, async cluster => {
    const client = await cluster.client()
    const subscription = client.subscribe({ channels: ['c'] })
    await subscription.ready
    let asked = 0
    cluster.node(1).answer = name => {
      asked += 1
      const error = { code: 'ERR', text: 'ERR not yet' }
      const value = {
        ...{ kind: 1 as const, name: Buffer.from(name) },
        reason: { $case: 'error' as const, value: error },
      }
      return asked === 1 ? [{ event: { $case: 'refused', value } }] : null
    }
    const first = subscription.add({ channels: ['d'] })
    subscription.remove({ channels: ['d'] })
    await Promise.all([first, subscription.add({ channels: ['d'] })])
    assert.equal(asked, 2)
    cluster.node(1).publish('c', 1)
    cluster.node(1).publish('d', 1)
    cluster.node(1).publish('c', 2)
    await new Promise(resolve => setTimeout(resolve, 50))
    subscription.remove({ channels: ['c'] })
    const seen = listen(subscription)
    await until(() => seen.length > 0, 'what is left')
    assert.deepEqual(seen, ['d 1'], 'what was removed does not come any more, although it was here')
  })
})
