// Pub/sub between nodes: what subscribers get, what is sent between nodes, and what happens when links fail.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { Metrics } from '../../../../src/base/metrics.ts'
import { channelHash } from '../../../../src/broker/pubsub/channel-hash.ts'
import { Peers, PUBSUB_BATCH_BYTES_MAX } from '../../../../src/broker/pubsub/peers.ts'
import { Publication } from '../../../../src/broker/pubsub/publication.ts'
import { readPubSubBatch } from '../../../../src/broker/pubsub/pubsub-batch.ts'
import { SubscriptionTable } from '../../../../src/broker/pubsub/subscription-table.ts'
import { Ear, settle, type WiredNode, wired } from './subscribers.ts'

function three(): [WiredNode, WiredNode, WiredNode] {
  return wired(3) as [WiredNode, WiredNode, WiredNode]
}

test('a message reaches channels and patterns on every node, once for each subscription', () => {
  const [a, b, c] = three()
  const subscribers = [a, b, c].map(node => {
    const ear = new Ear()
    node.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
    node.pubsub.subscriptions.subscribe('patterns', ear.listener, 'n*')
    return ear
  })
  settle([a, b, c])
  assert.equal(a.publish('news', 'hello'), 2, 'deliveries on this node')
  assert.equal(a.publish('name', 'x'), 1)
  settle([a, b, c])
  const expected = ['message news hello', 'pmessage n* news hello', 'pmessage n* name x']
  for (const ear of subscribers) assert.deepEqual(ear.heard, expected)
})

test('a node without subscribers is sent nothing', () => {
  const [a, b, c] = three()
  const ear = new Ear()
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
  settle([a, b, c])
  const before = c.count('pubsub_peer_received_bytes_total')
  for (let i = 0; i < 10; i += 1) a.publish('news', String(i))
  a.publish('other', 'nobody')
  settle([a, b, c])
  assert.equal(ear.heard.length, 10)
  assert.equal(c.count('pubsub_peer_received_bytes_total'), before)
  assert.equal(a.count('pubsub_peer_sent_messages_total'), 10)
})

test('a message is sent once to a node with many subscribers', () => {
  const [a, b, c] = three()
  const subscribers = Array.from({ length: 100 }, () => new Ear())
  for (const ear of subscribers) {
    b.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
    b.pubsub.subscriptions.subscribe('patterns', ear.listener, '*')
  }
  settle([a, b, c])
  a.publish('news', 'x')
  settle([a, b, c])
  assert.equal(a.count('pubsub_peer_sent_messages_total'), 1)
  for (const ear of subscribers) assert.equal(ear.heard.length, 2)
})

test('a subscriber that left gets no more messages, and its node is sent none', () => {
  const [a, b, c] = three()
  const [one, two] = [new Ear(), new Ear()]
  b.pubsub.subscriptions.subscribe('channels', one.listener, 'news')
  b.pubsub.subscriptions.subscribe('channels', two.listener, 'news')
  settle([a, b, c])
  b.pubsub.subscriptions.leave(one.listener)
  a.publish('news', '1')
  settle([a, b, c])
  assert.deepEqual([one.heard, two.heard], [[], ['message news 1']])
  b.pubsub.subscriptions.unsubscribe('channels', two.listener, 'news')
  settle([a, b, c])
  a.publish('news', '2')
  settle([a, b, c])
  assert.equal(two.heard.length, 1)
  assert.equal(a.count('pubsub_peer_sent_messages_total'), 1)
  assert.equal(b.pubsub.subscriptions.subscribers, 0)
})

test('after a link broke, the peer gets the subscriptions that changed meanwhile', () => {
  const [a, b, c] = three()
  const ear = new Ear()
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'old')
  settle([a, b, c])
  // Words get lost on the way, and b does not notice.
  const wire = b.peers.get(1) as WiredNode
  b.peers.delete(1)
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'new')
  b.pubsub.subscriptions.unsubscribe('channels', ear.listener, 'old')
  b.turn()
  b.peers.set(1, wire)
  a.pubsub.down(2, false)
  a.publish('old', 'lost')
  assert.equal(a.count('pubsub_peer_dropped_messages_total'), 1)
  a.pubsub.up(2)
  settle([a, b, c])
  a.publish('new', 'x')
  a.publish('old', 'y')
  settle([a, b, c])
  assert.deepEqual(ear.heard, ['message new x'])
})

test('a peer that died is sent nothing until it has sent its subscriptions', () => {
  const [a, b, c] = three()
  const ear = new Ear()
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
  settle([a, b, c])
  a.pubsub.down(2, true)
  a.publish('news', 'x')
  assert.equal(a.count('pubsub_peer_dropped_messages_total'), 0)
  a.pubsub.up(2)
  settle([a, b, c])
  a.publish('news', 'y')
  settle([a, b, c])
  assert.deepEqual(ear.heard, ['message news y'])
})

test('a subscription update that a full link did not take is sent again', () => {
  const [a, b, c] = three()
  const ear = new Ear()
  b.refuses = true
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
  b.turn()
  b.refuses = false
  settle([a, b, c])
  a.publish('news', 'x')
  settle([a, b, c])
  assert.deepEqual(ear.heard, ['message news x'])
})

test('a link that takes nothing loses messages, which are counted, but no subscription updates', () => {
  const [a, b, c] = three()
  const ear = new Ear()
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
  settle([a, b, c])
  a.room = 0
  const own = new Ear()
  a.pubsub.subscriptions.subscribe('channels', own.listener, 'back')
  for (let i = 0; i < 5; i += 1) a.publish('news', 'x')
  a.turn()
  assert.equal(ear.heard.length, 0)
  assert.equal(a.count('pubsub_peer_dropped_messages_total'), 5)
  a.room = Number.POSITIVE_INFINITY
  a.publish('news', 'y')
  settle([a, b, c])
  assert.deepEqual(ear.heard, ['message news y'])
  b.publish('back', 'z')
  settle([a, b, c])
  assert.deepEqual(own.heard, ['message back z'])
})

test('one turn keeps a bounded number of bytes for a peer', () => {
  const [a, b, c] = three()
  const ear = new Ear()
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
  settle([a, b, c])
  const big = 'x'.repeat(PUBSUB_BATCH_BYTES_MAX / 4)
  for (let i = 0; i < 10; i += 1) a.publish('news', big)
  settle([a, b, c])
  assert.ok(ear.heard.length >= 3 && ear.heard.length <= 5, String(ear.heard.length))
  assert.equal(a.count('pubsub_peer_dropped_messages_total'), 10 - ear.heard.length)
})

test('messages are numbered by channel and publishing node, so a subscriber sees a gap', () => {
  const [a, b, c] = three()
  const ear = new Ear()
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
  settle([a, b, c])
  a.publish('news', '1')
  a.publish('other', 'x')
  c.publish('news', '2')
  settle([a, b, c])
  a.room = 0
  a.publish('news', '3')
  a.turn()
  a.room = Number.POSITIVE_INFINITY
  a.publish('news', '4')
  settle([a, b, c])
  assert.deepEqual(ear.sequences, ['n1:1', 'n3:1', 'n1:3'])
})

test('two channels with the same hash are subscribed to independently', () => {
  const metrics = new Metrics()
  const peers = new Peers(new SubscriptionTable(() => {}), metrics, 7, 0)
  peers.peer(2).up = true
  const collect = (): string[] => {
    const told: string[] = []
    peers.collect(
      0,
      () => Number.POSITIVE_INFINITY,
      (_to, bytes) => {
        readPubSubBatch(bytes, new Publication(), {
          publication: () => {},
          subscriptionsRequested: () => {},
          subscriptionUpdate: ({ channels, leftChannels }) =>
            told.push(`${channels.length} came, ${leftChannels.length} left`),
        })
      },
    )
    return told
  }
  // One name twice stands for two names with one hash.
  peers.changed('channels', 'x', true)
  peers.changed('channels', 'x', true)
  assert.deepEqual(collect(), ['1 came, 0 left'])
  peers.changed('channels', 'x', false)
  assert.deepEqual(collect(), [])
  peers.changed('channels', 'x', false)
  assert.deepEqual(collect(), ['0 came, 1 left'])
})

test('channel hashes are whole numbers of 52 bits, and differ', () => {
  const seen = new Set<number>()
  for (let i = 0; i < 200_000; i += 1) seen.add(channelHash(`user:${i}:events`))
  assert.equal(seen.size, 200_000)
  for (const hash of seen) assert.ok(Number.isInteger(hash) && hash >= 0 && hash < 2 ** 52)
})

test('messages of a sharded channel stay on its node; its subscribers are told when another node leads the slot', () => {
  const [a, b, c] = three()
  const [here, there] = [new Ear(), new Ear()]
  a.pubsub.subscriptions.subscribe('shardChannels', here.listener, 'orders')
  a.pubsub.subscriptions.subscribe('shardChannels', here.listener, '{orders}:2')
  a.pubsub.subscriptions.subscribe('shardChannels', here.listener, 'another')
  b.pubsub.subscriptions.subscribe('shardChannels', there.listener, 'orders')
  settle([a, b, c])
  const message = Argv.of('SPUBLISH', 'orders', 'x')
  assert.equal(a.pubsub.publishSharded(message), 1)
  settle([a, b, c])
  assert.deepEqual([here.heard, there.heard], [['smessage orders x'], []])
  assert.equal(a.count('pubsub_peer_sent_messages_total'), 0)
  a.pubsub.moveShards(() => true)
  assert.equal(here.lost.length, 0)
  a.pubsub.moveShards(() => false)
  assert.deepEqual(
    here.lost.map(({ channel, left }) => `${channel} ${left}`),
    ['orders 2', '{orders}:2 1', 'another 0'],
  )
  assert.equal(a.pubsub.publishSharded(message), 0)
  assert.equal(a.pubsub.subscriptions.subscribers, 0)
})

test('ten thousand subscribers get one message each', () => {
  const [a] = three()
  const subscribers = Array.from({ length: 10_000 }, () => new Ear())
  for (const [i, ear] of subscribers.entries()) {
    a.pubsub.subscriptions.subscribe('channels', ear.listener, 'all')
    a.pubsub.subscriptions.subscribe('channels', ear.listener, `own:${i}`)
  }
  assert.equal(a.publish('all', 'x'), 10_000)
  assert.equal(a.publish('own:77', 'y'), 1)
  assert.deepEqual(subscribers[77]?.heard, ['message all x', 'message own:77 y'])
})

test('a subscription update that was lost silently is asked for within a second', () => {
  const [a, b, c] = three()
  const ear = new Ear()
  const wire = b.peers.get(1) as WiredNode
  b.peers.delete(1)
  b.pubsub.subscriptions.subscribe('channels', ear.listener, 'news')
  b.turn()
  b.peers.set(1, wire)
  settle([a, b, c])
  a.publish('news', 'missed')
  settle([a, b, c])
  assert.equal(ear.heard.length, 0)
  b.now += 1_000
  settle([a, b, c])
  a.publish('news', 'heard')
  settle([a, b, c])
  assert.deepEqual(ear.heard, ['message news heard'])
})

/** @returns whether the other nodes are known to have the new subscription */
function subscribed(node: WiredNode, ear: Ear, name: string): () => boolean {
  node.pubsub.subscriptions.subscribe('channels', ear.listener, name)
  const wait = node.pubsub.untilKnown()
  let isKnown = wait === null
  wait?.waiters.push(() => {
    isKnown = true
  })
  return () => isKnown
}

test('a subscription counts as known only when every node would forward its messages', () => {
  const [a, b, c] = three()
  const [ear, second] = [new Ear(), new Ear()]
  const isKnown = subscribed(a, ear, 'news')
  a.turn()
  const isSecondKnown = subscribed(a, second, 'news')
  settle([a, b])
  assert.deepEqual([isKnown(), isSecondKnown()], [false, false])
  settle([c, a])
  assert.deepEqual([isKnown(), isSecondKnown()], [true, true])
  assert.equal(subscribed(a, new Ear(), 'news')(), true)
})

test('a node that hangs holds up one subscription for half a second, and one that is down holds up none', () => {
  const [a, b, c] = three()
  const isKnown = subscribed(a, new Ear(), 'first')
  settle([a, b])
  a.now += 500
  a.turn()
  const isNextKnown = subscribed(a, new Ear(), 'second')
  settle([a, b])
  assert.deepEqual([isKnown(), isNextKnown()], [true, true])
  settle([a, b, c])
  const isLastKnown = subscribed(a, new Ear(), 'third')
  settle([a, b])
  assert.equal(isLastKnown(), false)
  a.pubsub.down(c.id, false)
  a.turn()
  assert.equal(isLastKnown(), true)
})
