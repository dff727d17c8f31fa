// Pub/sub at the broker of a cluster's node: sharded channels and their slots, transactions, limits, order.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { limits } from '../../../../src/base/limits.ts'
import { slotOf } from '../../../../src/base/slot.ts'
import type { Publication } from '../../../../src/broker/pubsub/publication.ts'
import type { SessionClient } from '../../../../src/broker/sessions/session-client.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { Rig, RigClient } from '../rig.ts'
import { Ear } from './subscribers.ts'

/** A client that messages can be pushed to; all it is sent, in order. */
class PushClient extends RigClient implements SessionClient {
  readonly sent: string[] = []
  #held: string[] | null = null

  override answer(tag: number, reply: Reply): void {
    super.answer(tag, reply)
    this.sent.push(say(reply))
  }

  deliver({ source, kind, channelFrom, channelTo, payloadFrom, payloadTo }: Publication): void {
    const channel = source.toString('latin1', channelFrom, channelTo)
    const payload = source.toString('latin1', payloadFrom, payloadTo)
    ;(this.#held ?? this.sent).push(`${kind} ${channel} ${payload}`)
  }

  push(reply: Reply): void {
    this.sent.push(say(reply))
  }

  holdMessages(): void {
    this.#held = []
  }

  releaseMessages(): void {
    this.sent.push(...(this.#held ?? []))
    this.#held = null
  }
}

function say(reply: Reply): string {
  switch (reply.kind) {
    case 'pushes':
      return reply.pushes.map(items => items.map(say).join(' ')).join(', ')
    case 'array':
      return `[${reply.items.map(say).join(', ')}]`
    case 'bulk':
      return Buffer.from(reply.bytes).toString('latin1')
    case 'integer':
      return String(reply.value)
    default:
      return 'text' in reply ? reply.text : reply.kind
  }
}

function pushClient(rig: Rig): PushClient {
  return new PushClient(rig.broker, true, 'resp', rig.clock)
}

/** Names of channels whose slots node 1, 2 and 3 own. */
function channelOf(node: 1 | 2 | 3): string {
  for (let i = 0; ; i += 1) {
    const name = `channel ${i}`
    if (Math.floor(slotOf(Buffer.from(name)) / 5462) + 1 === node) return name
  }
}

const here = channelOf(1)
const there = channelOf(2)

test('a sharded channel is served only by the leader of its slot', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  const slot = slotOf(Buffer.from(there))
  client.send('SSUBSCRIBE', here)
  client.send('SSUBSCRIBE', there)
  client.send('SSUBSCRIBE', here, there)
  client.send('SUNSUBSCRIBE', there)
  const other = pushClient(rig)
  other.send('SPUBLISH', here, 'm')
  other.send('SPUBLISH', there, 'm')
  const moved = `MOVED ${slot} 127.0.0.1:7002`
  assert.deepEqual(client.sent, [
    `ssubscribe ${here} 1`,
    moved,
    "CROSSSLOT Keys in request don't hash to the same slot",
    moved,
    `smessage ${here} m`,
  ])
  assert.deepEqual(other.sent, ['1', moved])
})

test('when the leader changes, its subscribers are told and get no more messages', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  client.send('SSUBSCRIBE', here)
  client.send('SUBSCRIBE', 'plain')
  rig.leaders.set(1, 2)
  rig.broker.topologyChanged()
  assert.deepEqual(client.sent.at(-1), `sunsubscribe ${here} 0`)
  client.send('SPUBLISH', here, 'm')
  assert.match(client.sent.at(-1) ?? '', /Can't execute 'spublish'|^MOVED/)
  const other = pushClient(rig)
  other.send('PUBLISH', 'plain', 'still')
  assert.equal(client.sent.at(-1), 'message plain still')
})

test('a deposed leader that does not know it yet still ends its subscriptions', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  client.send('SSUBSCRIBE', here)
  // Its replica still says that it leads; another node announced a higher term.
  rig.leaders.set(1, 3)
  rig.broker.topologyChanged()
  assert.equal(client.sent.at(-1), `sunsubscribe ${here} 0`)
  client.send('UNSUBSCRIBE')
  client.send('SSUBSCRIBE', here)
  assert.match(client.sent.at(-1) ?? '', /^MOVED .*:7003$/)
})

test('in a transaction a sharded channel counts as a key of its slot', () => {
  const rig = new Rig()
  const ear = pushClient(rig)
  ear.send('SSUBSCRIBE', here)
  const client = pushClient(rig)
  client.send('MULTI')
  client.send('SPUBLISH', here, 'm')
  client.send('SET', `{${here}}key`, 'v')
  client.send('EXEC')
  assert.equal(client.sent.at(-1), '[1, OK]')
  client.send('MULTI')
  client.send('SPUBLISH', there, 'm')
  assert.match(client.sent.at(-1) ?? '', /^MOVED/)
  client.send('EXEC')
  assert.match(client.sent.at(-1) ?? '', /^EXECABORT/)
  client.send('MULTI')
  client.send('SPUBLISH', here, 'late')
  rig.leaders.set(1, 2)
  client.send('EXEC')
  assert.match(client.sent.at(-1) ?? '', /^MOVED/)
  assert.deepEqual(ear.sent, [`ssubscribe ${here} 1`, `smessage ${here} m`])
})

test('a message that a client publishes to itself comes after the reply, and after all replies of EXEC', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  client.session.protocol = 3
  client.send('SUBSCRIBE', 'a')
  client.send('PUBLISH', 'a', '1')
  client.send('MULTI')
  client.send('PUBLISH', 'a', '2')
  client.send('PUBLISH', 'b', '3')
  client.send('EXEC')
  assert.deepEqual(client.sent, [
    'subscribe a 1',
    '1',
    'message a 1',
    'OK',
    'QUEUED',
    'QUEUED',
    '[1, 0]',
    'message a 2',
  ])
})

test('PUBLISH and SUBSCRIBE wait for the commands before them in the pipeline', () => {
  const rig = new Rig()
  const ear = pushClient(rig)
  ear.send('SUBSCRIBE', 'done')
  const client = pushClient(rig)
  const shard = rig.shard()
  shard.manual = true
  assert.ok(client.send('SET', here, 'v'))
  assert.equal(client.send('PUBLISH', 'done', here), false)
  assert.deepEqual(ear.sent, ['subscribe done 1'])
  shard.run()
  rig.broker.flush()
  assert.deepEqual(client.sent, ['OK', '1'])
  assert.deepEqual(ear.sent, ['subscribe done 1', `message done ${here}`])
})

test('a command subscribes to all of its names or, beyond a limit, to none', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  client.send('SUBSCRIBE', 'ok', 'x'.repeat(limits.channelBytesMax + 1))
  client.send('PSUBSCRIBE', 'x'.repeat(limits.patternBytesMax + 1))
  client.send('PUBLISH', 'x'.repeat(limits.channelBytesMax + 1), 'm')
  for (const text of client.sent) assert.match(text, /^ERR (channel|pattern) is longer than/)
  assert.equal(client.session.subscribed, false)
  const { subscriptions } = rig.broker.pubsub
  const { listener } = new Ear()
  const most = limits.subscriptionsPerClientMax
  assert.equal(subscriptions.refusal('shardChannels', listener, most, 1), null)
  assert.match(
    String(subscriptions.refusal('shardChannels', listener, most + 1, 1)?.text),
    /at most/,
  )
  rig.memoryFull = true
  client.send('SUBSCRIBE', 'ok')
  assert.match(client.sent.at(-1) ?? '', /^OOM/)
})

test('a client that cannot take pushes may publish, but not subscribe', () => {
  const rig = new Rig()
  const plain = rig.client(false, 'grpc')
  plain.send('SUBSCRIBE', 'a')
  plain.send('PUBLISH', 'a', 'm')
  assert.match(plain.heard[0] ?? '', /PubSubService/)
  assert.equal(plain.heard[1], 'integer')
})

test('a client that has disconnected is not a subscriber any more', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  client.send('SUBSCRIBE', 'a')
  client.send('PSUBSCRIBE', 'a*')
  rig.broker.disconnect(client.session)
  const other = pushClient(rig)
  other.send('PUBLISH', 'a', 'm')
  assert.deepEqual(other.sent, ['0'])
  assert.equal(rig.broker.pubsub.subscriptions.names, 0)
})

test('RESET ends all subscriptions without a notice', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  client.send('SUBSCRIBE', 'a')
  client.send('SSUBSCRIBE', here)
  client.send('RESET')
  assert.deepEqual(client.sent.slice(2), ['RESET'])
  assert.equal(rig.broker.pubsub.subscriptions.subscribers, 0)
})

test('only the leader publishes keyspace events, after the reply, and only while they are enabled', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  client.session.protocol = 3
  client.send('PSUBSCRIBE', '__key*')
  client.send('SET', here, '1')
  rig.broker.flush()
  client.send('CONFIG', 'SET', 'notify-keyspace-events', 'KEA')
  client.send('SET', here, '2')
  rig.broker.flush()
  assert.deepEqual(client.sent.slice(1), [
    'OK',
    'OK',
    'OK',
    `pmessage __keyspace@0__:${here} set`,
    `pmessage __keyevent@0__:set ${here}`,
  ])
  rig.shard().isLeader = false
  rig.shard().machine.keyspace.notify(1 << 2, 'del', here)
  rig.broker.flush()
  assert.equal(client.sent.length, 6)
  client.send('CONFIG', 'SET', 'notify-keyspace-events', '')
  assert.equal(rig.shard().machine.keyspace.shared.listener, null)
})

test('one command cannot subscribe to more patterns than there is memory for', () => {
  const rig = new Rig()
  const client = pushClient(rig)
  client.send(
    'PSUBSCRIBE',
    'news.*',
    ...Array.from({ length: 2000 }, (_, i) => i + '[ab]'.repeat(250)),
  )
  assert.equal(rig.broker.pubsub.subscriptions.names, 0)
  pushClient(rig).send('PSUBSCRIBE', ...Array.from({ length: 2000 }, (_, i) => `news.${i}.*`))
  assert.equal(rig.broker.pubsub.subscriptions.names, 2000)
})
