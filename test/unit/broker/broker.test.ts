// Commands at the broker: order, pauses, redirects, refusals, lost proposals.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { slotOf } from '../../../src/base/slot.ts'
import { LogLines } from '../../support/logger.ts'
import { Rig } from './rig.ts'

/** A key of each shard. */
const [ONE, TWO, THREE] = ['b', 'c', 'a'] as const

test('the keys of these tests belong to shards 1, 2 and 3', () => {
  const map = new Rig().map
  const owners = [ONE, TWO, THREE].map(key => map.ownerOf(slotOf(Buffer.from(key))))
  assert.deepEqual(owners, [1, 2, 3])
})

test('an ordered session gets replies in the order of its commands', () => {
  const rig = new Rig()
  const client = rig.client()
  rig.shard().manual = true
  client.send('XADD', ONE, '1-1', 'f', 'v')
  client.send('PING')
  client.send('XADD', ONE, '2-1', 'f', 'v')
  client.send('ECHO', 'x')
  assert.deepEqual(client.heard, [])
  rig.shard().run(1)
  assert.deepEqual(client.heard, ['id', 'PONG'])
  rig.shard().run()
  assert.deepEqual(
    client.answers.map(({ tag }) => tag),
    [1, 2, 3, 4],
  )
})

test('an unordered session gets replies as soon as they are there', () => {
  const rig = new Rig()
  const client = rig.client(false, 'grpc')
  rig.shard().manual = true
  client.send('XADD', ONE, '*', 'f', 'v')
  client.send('PING')
  assert.deepEqual(
    client.answers.map(({ tag }) => tag),
    [2],
  )
  rig.shard().run()
  assert.deepEqual(
    client.answers.map(({ tag }) => tag),
    [2, 1],
  )
})

test('positions are used again and keep their tags when the queue grows', () => {
  for (const ordered of [true, false]) {
    const rig = new Rig()
    const client = rig.client(ordered)
    rig.shard().manual = true
    for (let round = 0; round < 3; round += 1) {
      for (let i = 0; i < 100; i += 1) client.send('XADD', ONE, '*', 'f', 'v')
      rig.shard().run(70)
    }
    rig.shard().run()
    const tags = client.answers.map(({ tag }) => tag)
    assert.deepEqual(
      tags,
      Array.from({ length: 300 }, (_, i) => i + 1),
    )
  }
})

test('a write waits for earlier reads; reads, and writes, are pipelined among themselves', () => {
  const rig = new Rig()
  const client = rig.client()
  const shard = rig.shard()
  shard.manual = true
  assert.ok(client.send('XADD', ONE, '1-1', 'f', 'v'))
  assert.ok(client.send('XLEN', ONE))
  assert.ok(client.send('XLEN', ONE))
  assert.equal(shard.queue[1]?.afterWrites, true, 'a read sees the writes before it')
  assert.equal(client.send('XADD', ONE, '2-1', 'f', 'v'), false)
  assert.equal(shard.queue.length, 3, 'the write is held')
  shard.run()
  rig.clock.turn()
  assert.equal(shard.queue.length, 1, 'the write goes on at the end of the turn')
  assert.ok(client.resumed > 0, 'the session goes on')
  shard.run()
  const lengths = client.answers.map(({ reply }) => (reply.kind === 'integer' ? reply.value : null))
  assert.deepEqual(lengths, [null, 1, 1, null])
})

test('a read without earlier writes does not wait for any', () => {
  const rig = new Rig()
  const client = rig.client()
  rig.shard().manual = true
  client.send('XLEN', ONE)
  client.send('XLEN', ONE)
  assert.deepEqual(
    rig.shard().queue.map(work => work.afterWrites),
    [false, false],
  )
})

test('HELLO waits for earlier replies in the old protocol', () => {
  const rig = new Rig()
  const client = rig.client()
  rig.shard().manual = true
  client.send('XADD', ONE, '*', 'f', 'v')
  assert.equal(client.send('HELLO', '3'), false)
  assert.equal(client.session.protocol, 2)
  rig.shard().run()
  rig.clock.turn()
  assert.deepEqual(client.heard, ['id', 'map'])
  assert.equal(client.session.protocol, 3)
})

test('a blocking command pauses an ordered session until it is answered', () => {
  const rig = new Rig()
  const client = rig.client()
  const other = rig.client()
  assert.equal(client.send('XREAD', 'BLOCK', '0', 'STREAMS', ONE, '$'), false)
  other.send('XADD', ONE, '*', 'f', 'v')
  assert.deepEqual(client.heard, ['pairs'])
  rig.clock.turn()
  assert.ok(client.resumed > 0, 'the session goes on')
  assert.ok(client.send('XREAD', 'STREAMS', ONE, '0'), 'without BLOCK nothing is paused')
})

test('a wait ends with a null array after its timeout', () => {
  const rig = new Rig()
  const client = rig.client()
  client.send('XREAD', 'BLOCK', '50', 'STREAMS', ONE, '$')
  rig.clock.advance(51)
  assert.deepEqual(client.heard, ['null-array'])
  assert.ok(client.resumed > 0, 'the session goes on')
})

test('CLIENT UNBLOCK ends a wait like a timeout or with an error', () => {
  const rig = new Rig()
  const admin = rig.client()
  for (const [reason, heard] of [
    ['TIMEOUT', 'null-array'],
    ['ERROR', 'UNBLOCKED client unblocked via CLIENT UNBLOCK'],
  ] as const) {
    const client = rig.client()
    client.send('XREAD', 'BLOCK', '0', 'STREAMS', ONE, '$')
    const id = String(client.session.id)
    assert.deepEqual(admin.ask('CLIENT', 'UNBLOCK', id, reason), { kind: 'integer', value: 1 })
    assert.deepEqual(client.heard, [heard])
    assert.deepEqual(admin.ask('CLIENT', 'UNBLOCK', id), { kind: 'integer', value: 0 })
  }
})

test('a slot with another leader is answered with MOVED and the address of the same server', () => {
  const rig = new Rig()
  const slot = slotOf(Buffer.from(TWO))
  const resp = rig.client().ask('XADD', TWO, '*', 'f', 'v')
  assert.deepEqual(resp, {
    kind: 'error',
    text: `MOVED ${slot} 127.0.0.1:7002`,
    redirect: { kind: 'MOVED', slot, epoch: 7, shard: 2, leader: 2 },
  })
  const grpc = rig.client(false, 'grpc').ask('XLEN', TWO)
  assert.equal(grpc.kind === 'error' && grpc.text, `MOVED ${slot} 127.0.0.1:7102`)
})

test('CROSSSLOT comes before MOVED, and MOVED before errors in the arguments', () => {
  const rig = new Rig()
  const client = rig.client()
  client.send('DEL', TWO, THREE)
  client.send('XADD', TWO, 'no-id', 'f', 'v')
  client.send('XADD', ONE, 'no-id', 'f', 'v')
  assert.deepEqual(client.heard, [
    "CROSSSLOT Keys in request don't hash to the same slot",
    `MOVED ${slotOf(Buffer.from(TWO))} 127.0.0.1:7002`,
    'ERR Invalid stream ID specified as stream command argument',
  ])
})

test('a command waits for its shard to have a leader and is then redirected to it', () => {
  const rig = new Rig()
  const client = rig.client()
  rig.leaders.delete(2)
  assert.equal(client.send('XLEN', TWO), false, 'the session is paused')
  rig.clock.advance(300)
  assert.deepEqual(client.heard, [])
  rig.leaders.set(2, 3)
  rig.broker.topologyChanged()
  rig.clock.turn()
  assert.deepEqual(client.heard, [`MOVED ${slotOf(Buffer.from(TWO))} 127.0.0.1:7003`])
  assert.ok(client.resumed > 0, 'the session goes on')
})

test('a command that waits for a leader runs here if this node becomes the leader', () => {
  const rig = new Rig()
  const client = rig.client()
  rig.shard().isLeader = false
  client.send('XADD', ONE, '1-1', 'f', 'v')
  rig.shard().isLeader = true
  rig.broker.topologyChanged()
  rig.clock.turn()
  assert.deepEqual(client.heard, ['id'])
})

test('a shard without a leader is answered with CLUSTERDOWN, for unordered sessions at once', () => {
  const rig = new Rig()
  const client = rig.client()
  rig.leaders.delete(2)
  client.send('XLEN', TWO)
  for (let ms = 0; ms < 1_100; ms += 50) rig.clock.advance(50)
  rig.shard().isLeader = false
  client.send('XLEN', ONE)
  for (let ms = 0; ms < 1_100; ms += 50) rig.clock.advance(50)
  assert.deepEqual(client.heard, Array(2).fill('CLUSTERDOWN The cluster is down'))
  const unordered = rig.client(false, 'grpc')
  unordered.send('XLEN', TWO)
  assert.deepEqual(unordered.heard, ['CLUSTERDOWN The cluster is down'])
})

test('the advice with CLUSTERDOWN grows with the time since the leader was lost', () => {
  const rig = new Rig()
  const client = rig.client(false, 'grpc')
  rig.leaders.delete(2)
  const adviceAfter = (ms: number): unknown => {
    rig.clock.advance(ms)
    const reply = client.ask('XLEN', TWO)
    return reply.kind === 'error' && reply.retryMs
  }
  rig.broker.topologyChanged()
  assert.deepEqual([1, 29, 2_000].map(adviceAfter), [5, 30, 100])
  rig.broker.topologyChanged()
  assert.equal(adviceAfter(1), 5)
})

test('a standalone node answers neither CROSSSLOT nor MOVED', () => {
  const client = new Rig({ mode: 'standalone' }).client()
  assert.deepEqual(client.ask('DEL', ONE, TWO, THREE), { kind: 'integer', value: 0 })
  assert.deepEqual(client.ask('XADD', THREE, '1-1', 'f', 'v').kind, 'id')
  client.ask('READONLY')
  assert.equal(client.heard.at(-1), 'ERR This instance has cluster support disabled')
})

test('after READONLY a follower serves reads, also those that wait, and no writes', () => {
  const rig = new Rig()
  const client = rig.client()
  const read = ['XREAD', 'BLOCK', '7', 'STREAMS', TWO, '$']
  client.send('READONLY')
  client.send('XLEN', TWO)
  client.send(...read)
  assert.equal(client.heard.length, 2)
  assert.equal(client.session.blocked.size, 1)
  rig.clock.advance(7)
  client.send('XADD', TWO, '*', 'f', 'v')
  client.send('XREADGROUP', 'GROUP', 'g', 'c', ...read.slice(1, -1), '>')
  client.send('READWRITE')
  client.send('XLEN', TWO)
  client.send(...read)
  const args = client.heard.map(text => text.split(' ')[0])
  const moved = 'MOVED'
  assert.deepEqual(args, ['OK', 'integer', 'null-array', moved, moved, 'OK', moved, moved])
})

test('a damaged replica does not even serve stale reads', () => {
  const rig = new Rig()
  const client = rig.client()
  client.send('READONLY')
  rig.shard(2).isDamaged = true
  client.send('XLEN', TWO)
  assert.equal(client.heard[1]?.split(' ')[0], 'MOVED')
})

test('the reply for a lost command says what is known of it', () => {
  const rig = new Rig()
  const client = rig.client()
  const shard = rig.shard()
  shard.manual = true
  for (const why of ['moved', 'in-doubt', 'unblocked', 'timeout'] as const) {
    client.send('XADD', ONE, '*', 'f', 'v')
    rig.leaders.set(1, 3)
    shard.fail(why)
  }
  client.send('XADD', ONE, '*', 'f', 'v')
  rig.leaders.delete(1)
  shard.fail('moved')
  const [moved, inDoubt, unblocked, timeout, down] = client.heard
  assert.equal(moved, `MOVED ${slotOf(Buffer.from(ONE))} 127.0.0.1:7003`)
  assert.match(inDoubt ?? '', /^INDOUBT /)
  assert.match(unblocked ?? '', /^UNBLOCKED force unblock from blocking operation, instance state/)
  assert.equal(timeout, 'null-array')
  assert.equal(down, 'CLUSTERDOWN The cluster is down')
})

test('full memory or a full disk refuses commands that add data, and no others', () => {
  const rig = new Rig()
  const client = rig.client()
  rig.memoryFull = true
  client.send('XADD', ONE, '*', 'f', 'v')
  client.send('XTRIM', ONE, 'MAXLEN', '0')
  rig.memoryFull = false
  rig.shard().refusal = 'disk-full'
  client.send('XADD', ONE, '*', 'f', 'v')
  rig.shard().refusal = 'overloaded'
  client.send('XADD', ONE, '*', 'f', 'v')
  const args = client.heard.map(text => text.split(' ')[0])
  assert.deepEqual(args, ['OOM', 'integer', 'MISCONF', 'TRYAGAIN'])
})

/** Each runs after SETUP, with full memory. */
const DRAINS = `
LPOP l
RPOP l
LMPOP 1 l LEFT
LMOVE l m LEFT RIGHT
RPOPLPUSH l m
BLPOP l 0
BLMPOP 0 1 l LEFT
BLMOVE l m LEFT RIGHT 0
BRPOPLPUSH l m 0
LREM l 0 a
LTRIM l 1 1
SPOP s
SREM s a
SMOVE s t a
GETDEL k
DEL k
UNLINK k
EXPIRE k 1
XREADGROUP GROUP g d STREAMS x >
XACK x g 1-1
XCLAIM x g d 0 1-1
XAUTOCLAIM x g d 0 0
XDEL x 1-1
XTRIM x MAXLEN 0
XGROUP CREATE x g 0 MKSTREAM
XGROUP CREATECONSUMER x g c
XGROUP DELCONSUMER x g c
XGROUP DESTROY x g`
  .trim()
  .split('\n')

const SETUP = `
RPUSH l a b c
SADD s a b c
SET k v
XADD x 1-1 f v
XADD x 1-2 f v
XGROUP CREATE x g 0
XREADGROUP GROUP g c COUNT 1 STREAMS x >`
  .trim()
  .split('\n')

test('consumers can empty queues when memory is full, also in transactions', () => {
  const refused: string[] = []
  for (const server of ['resp', 'grpc', 'multi']) {
    for (const line of DRAINS) {
      const rig = new Rig({ mode: 'standalone' })
      const client = rig.client(server !== 'grpc')
      for (const step of SETUP) client.send(...step.split(' '))
      assert.ok(client.answers.every(({ reply }) => reply.kind !== 'error'))
      rig.memoryFull = true
      if (server === 'multi') client.send('MULTI')
      client.send(...line.split(' '))
      if (server === 'multi') client.send('EXEC')
      if (client.heard.some(text => /^(OOM|EXECABORT)/.test(text)))
        refused.push(`${server} ${line}`)
    }
  }
  assert.deepEqual(refused, [
    'multi XGROUP CREATE x g 0 MKSTREAM',
    'multi XGROUP CREATECONSUMER x g c',
  ])
})

test('a session with too many commands in flight is paused, and a node with too many refuses more', () => {
  const rig = new Rig({ sessionInFlightMax: 3, nodeInFlightMax: 5 })
  rig.shard().manual = true
  const first = rig.client()
  const second = rig.client(false)
  const send = (client: typeof first) => client.send('XADD', ONE, '*', 'f', 'v')
  assert.deepEqual([send(first), send(first), send(first)], [true, true, false])
  assert.deepEqual([send(second), send(second)], [true, true])
  assert.equal(send(rig.client()), true)
  const third = rig.client()
  assert.match(third.ask('XLEN', ONE).kind, /error/)
  assert.equal(third.heard[0], 'TRYAGAIN Too many commands are in flight, try again')
  assert.equal(third.ask('PING').kind, 'simple', 'what the broker answers itself goes on')
  rig.shard().run()
  rig.clock.turn()
  assert.deepEqual([first.resumed, second.resumed], [1, 0])
  assert.ok(send(third))
})

test('a disconnected client loses all its waits and gets no late replies', () => {
  const rig = new Rig({ nodeInFlightMax: 4 })
  const client = rig.client()
  client.send('XREAD', 'BLOCK', '0', 'STREAMS', ONE, '$')
  rig.broker.disconnect(client.session)
  assert.deepEqual(rig.shard().forgotten, [client.session])
  const late = rig.client()
  rig.shard().manual = true
  for (let i = 0; i < 4; i += 1) late.send('XADD', ONE, '*', 'f', 'v')
  rig.broker.disconnect(late.session)
  rig.shard().run()
  assert.deepEqual(late.answers, [])
  rig.shard().manual = false
  assert.equal(rig.client().ask('XLEN', ONE).kind, 'integer', 'nothing is counted in flight')
})

test('unknown names, wrong arity, empty commands and long keys get the errors of Redis', () => {
  const rig = new Rig()
  const client = rig.client()
  client.send('FOO')
  client.send('foo', 'bar')
  client.send('XGROUP', 'foo')
  client.send('XGROUP')
  client.send('XGROUP', 'CREATE')
  client.send('CLIENT', 'MAINT_NOTIFICATIONS', 'ON')
  client.send()
  client.send('XLEN', Buffer.alloc(65_537, 'k'))
  assert.deepEqual(client.heard, [
    "ERR unknown command 'FOO'",
    "ERR unknown command 'foo', with args beginning with: 'bar' ",
    "ERR unknown subcommand 'foo'. Try XGROUP HELP.",
    "ERR wrong number of arguments for 'xgroup' command",
    "ERR wrong number of arguments for 'xgroup|create' command",
    "ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP.",
    'ERR empty command',
    'ERR key is longer than 65536 bytes',
  ])
})

test('wrong arguments cost no log entry', () => {
  const rig = new Rig()
  rig.client().ask('XADD', ONE, 'no-id', 'f', 'v')
  assert.equal(rig.shard().applied, 0)
})

test('servers write once a turn, however many replies there are', () => {
  const rig = new Rig()
  let flushes = 0
  rig.broker.onFlush(() => {
    flushes += 1
  })
  const client = rig.client()
  for (let i = 0; i < 10; i += 1) client.send('PING')
  assert.equal(flushes, 0)
  rig.clock.turn()
  assert.equal(flushes, 1)
})

test('the log names the client that is cut off, not the one for which its session was opened', () => {
  const log = new LogLines()
  const rig = new Rig({ mode: 'standalone', logger: log })
  const { session } = rig.client(false, 'grpc', '10.0.0.1:5000')
  rig.broker.assume(session, session.account, '10.0.0.9:6000')
  session.received.cut('it sends too much')
  assert.ok(log.has('"address":"10.0.0.9:6000"'), log.lines.join())
})

test('a read for a group that is called streams is known to wait', () => {
  const rig = new Rig({ mode: 'standalone' })
  const client = rig.client()
  client.ask('XGROUP', 'CREATE', 'k', 'streams', '$', 'MKSTREAM')
  client.send('XREADGROUP', 'GROUP', 'streams', 'c', 'BLOCK', '0', 'STREAMS', 'k', '>')
  assert.equal(client.session.waitsForOthers, true)
  rig.broker.disconnect(client.session)
  assert.deepEqual(
    [...rig.shards.values()].map(shard => shard.waiting.length),
    [0],
  )
})
