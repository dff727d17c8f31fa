// GroupService.Consume at its node: credit, replay, and how streams and the call end.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { ConsumeRequest, type DeepPartial } from '../../../../src/gen/slotcast/v1/consume.ts'
import {
  array,
  bulk,
  fail,
  integer,
  NULL_ARRAY,
  type Reply,
} from '../../../../src/machine/replies/reply.ts'
import { ArgvBuilder } from '../../../../src/server/grpc/argv-builder.ts'
import type { ClientStream } from '../../../../src/server/grpc/client-stream.ts'
import { ConsumeCall, type ConsumeTools } from '../../../../src/server/grpc/consume/consume-call.ts'
import { FakeChannel } from './consume-channel.ts'
import { FakeBroker } from './fake-broker.ts'

type Frame = DeepPartial<ConsumeRequest>

const b = (text: string): Buffer => Buffer.from(text)
const open = { group: b('g'), consumer: b('me') }
const row = (id: string, ...more: Reply[]): Reply => {
  const [ms, seq] = id.split('-').map(Number)
  const fields = { kind: 'bulks', bytes: b('item7'), bounds: [0, 4, 4, 5] }
  return array([{ kind: 'id', id: { ms, seq } }, fields, ...more])
}

/** What XREADGROUP answers of one key. */
const entriesReply = (key: string, ...rows: Reply[]): Reply => ({
  kind: 'pairs',
  items: [bulk(b(key)), array(rows)],
})

/** The open calls of a test, which do not end by themselves. */
const channels: FakeChannel[] = []

afterEach(() => {
  for (const channel of channels.splice(0)) channel.emit('close')
})

function begin() {
  const broker = new FakeBroker()
  const gathered = new Set<ClientStream>()
  const tools: ConsumeTools = {
    broker,
    args: new ArgvBuilder(),
    nodeName: 'n1',
    gathered: call => gathered.add(call),
  }
  broker.onFlush(() => {
    const calls = [...gathered]
    gathered.clear()
    for (const call of calls) call.flush()
  })
  // Nothing is there to be read; a wait is never answered.
  broker.script = args => (args.includes('BLOCK') ? null : NULL_ARRAY)
  const channel = new FakeChannel()
  channels.push(channel)
  const call = new ConsumeCall(channel as never, tools, 's:1')
  const send = (frame: Frame): void => {
    channel.emit('data', ConsumeRequest.fromPartial(frame))
  }
  const asked = (): string[] => broker.asked.map(({ args }) => args.join(' '))
  return { broker, channel, call, send, asked }
}

async function turns(count = 6): Promise<void> {
  for (let i = 0; i < count; i += 1) await new Promise(resolve => setImmediate(resolve))
}

test('pending entries are sent first, then the stream waits for new ones with a share of the credit', async () => {
  const { channel, send, asked, broker } = begin()
  const replies = [entriesReply('a', row('1-0'), row('2-0')), entriesReply('a')]
  broker.script = args => (args.includes('BLOCK') ? null : (replies.shift() ?? NULL_ARRAY))
  send({ open, add: [{ key: b('a') }], credit: { entries: 10n } })
  await turns()
  assert.deepEqual(asked(), [
    'XREADGROUP GROUP g me COUNT 5 MAXSIZE 1048576 STREAMS a 0',
    'XREADGROUP GROUP g me COUNT 4 MAXSIZE 1048576 STREAMS a 2-0',
    'XREADGROUP GROUP g me COUNT 4 MAXSIZE 1048576 BLOCK 0 STREAMS a >',
  ])
  assert.deepEqual(channel.entries, ['a:1-0*', 'a:2-0*'])
  assert.equal(channel.frames[0]?.opened?.nodeId, 'n1')
})

test('without credit nothing is read, and never more than the credit is sent', async () => {
  const { channel, send, asked, broker } = begin()
  let next = 0
  broker.script = args => {
    const count = Number(args[args.indexOf('COUNT') + 1])
    const rows = Array.from({ length: count }, (_, i) => row(`${next + i + 1}-0`))
    next += count
    return entriesReply(args.at(-2) ?? '', ...rows)
  }
  const add = ['a', 'b', 'c'].map(key => ({ key: b(key), onlyNew: true }))
  send({ open, add })
  await turns()
  assert.deepEqual(asked(), [])
  send({ credit: { entries: 20n } })
  await turns(40)
  assert.equal(channel.entries.length, 20)
  send({ credit: { entries: 5n } })
  await turns(40)
  assert.equal(channel.entries.length, 25)
})

test('with less credit than streams, the streams take turns and all are read', async () => {
  const { send, asked, broker } = begin()
  // A wait that ends without anything, as if its time were over.
  broker.script = () => NULL_ARRAY
  send({
    open,
    add: ['a', 'b', 'c'].map(key => ({ key: b(key), onlyNew: true })),
    credit: { entries: 1n },
  })
  await turns(12)
  const keys = new Set(asked().map(args => args.split(' ').at(-2)))
  assert.deepEqual([...keys], ['a', 'b', 'c'])
  assert.ok(asked().every(args => args.includes('COUNT 1 ') && args.includes('BLOCK 500 ')))
})

test('bytes are limited only after credit in bytes was given, and one entry may exceed it', async () => {
  const { send, asked, broker, channel } = begin()
  broker.script = args =>
    args.includes('BLOCK') && asked().length <= 2 ? entriesReply('a', row('1-0')) : null
  send({
    open,
    add: [{ key: b('a'), onlyNew: true }],
    credit: { entries: 1_000n, bytes: 40n },
  })
  await turns()
  // One entry is 32 bytes and its 5: of 40 bytes 3 are left, then none.
  assert.deepEqual(
    asked().map(args => args.slice(args.indexOf('MAXSIZE'), args.indexOf(' BLOCK'))),
    ['MAXSIZE 20', 'MAXSIZE 1'],
  )
  assert.equal(channel.entries.length, 2)
  send({ credit: { bytes: 1_000n } })
  await turns()
  assert.equal(asked().length, 3)
})

test('claimed entries are marked, and the token stays before them', async () => {
  const { channel, send, asked, broker } = begin()
  const rows = [
    row('1-0', integer(60_000), integer(2)),
    row('9-0', integer(0), integer(0)),
    row('4-0', integer(70_000), integer(0)),
  ]
  const replies = [entriesReply('a', ...rows)]
  broker.script = () => replies.shift() ?? null
  send({
    open: { ...open, claimMinIdle: { seconds: 60n } },
    add: [{ key: b('a'), resumeToken: b('8-0'), onlyNew: true }],
    credit: { entries: 100n },
  })
  await turns()
  assert.match(asked()[0] ?? '', /BLOCK 0 CLAIM 60000 STREAMS a >$/)
  assert.deepEqual(channel.entries, ['a:1-0*', 'a:9-0', 'a:4-0*'])
  assert.equal(channel.token('a'), '9-0')
  const taken = channel.frames.flatMap(({ entries }) => entries)[0]?.entries[0]
  assert.equal(taken?.deliveriesBefore, 2n)
  assert.equal(taken?.idleBefore?.seconds, 60n)
})

test('a resumed stream continues after its token', async () => {
  const { send, asked } = begin()
  send({ open, add: [{ key: b('a'), resumeToken: b('5-3') }], credit: { entries: 2n } })
  await turns()
  assert.match(asked()[0] ?? '', /STREAMS a 5-3$/)
})

test('a missing group is created if requested, and an existing one is not an error', async () => {
  const { send, asked, broker, channel } = begin()
  broker.script = args =>
    args[0] === 'XGROUP' ? fail('BUSYGROUP Consumer Group name already exists') : null
  send({ open: { ...open, createFrom: '0' }, add: [{ key: b('a') }], credit: { entries: 2n } })
  await turns()
  assert.equal(asked()[0], 'XGROUP CREATE a g 0 MKSTREAM')
  assert.match(asked()[1] ?? '', /^XREADGROUP/)
  assert.deepEqual(channel.ends, [])
})

test('an error ends only its stream, and returns the token to continue from', async () => {
  const { send, broker, channel, asked } = begin()
  const moved: Reply = {
    kind: 'error',
    text: 'MOVED 9000 127.0.0.1:7102',
    redirect: { slot: 9000, shard: 2, leader: 2, epoch: 7, ask: false } as never,
  }
  const fates: Record<string, Reply | null> = {
    a: fail('NOGROUP No such key'),
    b: moved,
    c: fail('CLUSTERDOWN no leader'),
    d: null,
  }
  broker.script = args => fates[args.at(-2) ?? ''] ?? null
  const add = ['a', 'b', 'c', 'd'].map(key => ({ key: b(key), onlyNew: true }))
  send({ open, add, credit: { entries: 100n } })
  await turns()
  assert.deepEqual(channel.ends, [
    'a:error:NOGROUP No such key',
    'b:redirect:MOVED 9000 127.0.0.1:7102',
    'c:error:CLUSTERDOWN no leader',
  ])
  const ended = channel.frames.flatMap(frame => frame.ended)
  const [nogroup, redirect, down] = ended.map(({ reason }) => reason)
  assert.equal(nogroup?.$case === 'error' && nogroup.value.retryDelay, undefined)
  assert.equal(redirect?.$case === 'redirect' && redirect.value.moved?.leader?.nodeId, 'n2')
  assert.equal(down?.$case === 'error' && down.value.retryDelay?.nanos, 100_000_000)
  assert.equal(channel.ended, false)
  // What ended may come back.
  send({ add: [{ key: b('c'), onlyNew: true }] })
  await turns()
  assert.equal(asked().filter(args => args.includes('STREAMS c')).length, 2)
})

test('acks, nacks and claims have results with their tags, in the order in which they were sent', async () => {
  const { send, broker, channel, asked } = begin()
  broker.script = args => {
    if (args[0] === 'XACK') return integer(2)
    if (args[0] === 'XNACK') return fail('NOGROUP No such key')
    return args[0] === 'XCLAIM' ? array([bulk(b('5-0'))]) : null
  }
  send({ open })
  send({
    acks: [{ tag: 1n, key: b('a'), ids: ['1-0', '2-0'] }],
    nacks: [{ tag: 2n, key: b('a'), ids: ['3-0'], mode: 3 }],
    claims: [{ tag: 3n, key: b('a'), ids: ['5-0'] }],
  })
  await turns()
  assert.deepEqual(asked(), [
    'XACK a g 1-0 2-0',
    'XNACK a g FATAL IDS 1 3-0',
    'XCLAIM a g me 0 5-0 JUSTID',
  ])
  const settled = channel.frames.flatMap(frame => frame.settled)
  assert.deepEqual(
    settled.map(({ tag, outcome }) => [tag, outcome?.$case]),
    [
      [1n, 'count'],
      [2n, 'error'],
      [3n, 'count'],
    ],
  )
})

test('an ack in doubt may be repeated after a delay, a nack may not', async () => {
  const { send, broker, channel } = begin()
  broker.script = ([name]) =>
    name === 'XACK' || name === 'XNACK' ? fail('INDOUBT the leader is gone') : null
  send({ open })
  send({
    acks: [{ tag: 1n, key: b('a'), ids: ['1-0'] }],
    nacks: [{ tag: 2n, key: b('a'), ids: ['3-0'], mode: 3 }],
  })
  await turns()
  const delays = channel.frames
    .flatMap(frame => frame.settled)
    .map(({ outcome }) => outcome?.$case === 'error' && outcome.value.retryDelay !== undefined)
  assert.deepEqual(delays, [true, false])
})

test('a client that does not read is sent no more entries, and its frames wait', async () => {
  const { send, broker, channel, asked } = begin()
  let next = 0
  broker.script = () => {
    next += 1
    return entriesReply('a', row(`${next}-0`))
  }
  channel.room = false
  send({ open, add: [{ key: b('a'), onlyNew: true }], credit: { entries: 1_000n } })
  await turns(20)
  assert.equal(channel.paused, true)
  const before = asked().length
  assert.ok(before <= 1, `${before} reads`)
  channel.room = true
  channel.emit('drain')
  await turns()
  assert.ok(asked().length > before)
  assert.equal(channel.paused, false)
})

test('while the broker takes no commands, acks wait in order', async () => {
  const { send, broker, channel, asked } = begin()
  broker.script = args => (args[0] === 'XACK' ? integer(1) : null)
  send({ open })
  broker.takesMax = 1
  const ack = (tag: number) => ({ tag: BigInt(tag), key: b('a'), ids: [`${tag}-0`] })
  send({ acks: [ack(1), ack(2), ack(3)] })
  await turns()
  assert.equal(channel.paused, true)
  assert.equal(asked().length, 1)
  broker.takesMax = 100
  broker.sessions[0]?.client.resume()
  broker.turn()
  await turns()
  assert.deepEqual(
    channel.frames.flatMap(frame => frame.settled).map(({ tag }) => tag),
    [1n, 2n, 3n],
  )
  assert.equal(channel.paused, false)
})

test('a closing server delivers no more entries, settles all acks and reports it', async () => {
  const { send, broker, channel, call } = begin()
  broker.script = args => (args[0] === 'XACK' ? integer(1) : null)
  send({ open, add: [{ key: b('a'), onlyNew: true }], credit: { entries: 10n } })
  send({ acks: [{ tag: 1n, key: b('a'), ids: ['1-0'] }] })
  call.finish('the node stops')
  await turns()
  assert.equal(channel.frames.at(-1)?.settled.length === 1 || channel.ended, true)
  assert.equal(channel.frames.find(frame => frame.goAway)?.goAway?.reason, 'the node stops')
  assert.deepEqual(
    channel.frames.flatMap(frame => frame.settled).map(({ tag }) => tag),
    [1n],
  )
  assert.equal(channel.ended, true)
  assert.ok(broker.sessions.every(session => session.ended))
})

test('a call whose session the broker has ended answers what is under way, and ends', async () => {
  const { send, broker, channel } = begin()
  broker.script = () => null
  send({ open })
  const ack = (tag: number, key: string) => ({ tag: BigInt(tag), key: b(key), ids: [`${tag}-0`] })
  send({ acks: [ack(1, 'a')] })
  await turns()
  const [session] = broker.sessions
  // As after ACL DELUSER: the session takes no more commands, and is never resumed.
  broker.takesMax = 0
  session?.client.close('its user was removed')
  send({ acks: [ack(2, 'a'), ack(3, 'c')] })
  await turns()
  assert.equal(channel.ended, false)
  session?.client.answer(1, integer(1))
  broker.turn()
  await turns()
  assert.equal(channel.ended, true)
  assert.deepEqual(
    channel.frames.flatMap(frame => frame.settled).map(({ tag }) => tag),
    [1n],
  )
})

test('all sessions of a call end when its client disconnects', async () => {
  const { send, broker, channel } = begin()
  send({ open, add: [{ key: b('a') }, { key: b('c') }], credit: { entries: 10n } })
  await turns()
  channel.emit('close')
  assert.equal(broker.sessions.length, 3)
  assert.ok(broker.sessions.every(session => session.ended))
})

test('the wait of a removed stream is cancelled, and its credit is free again', async () => {
  const { send, broker, asked } = begin()
  send({ open, add: [{ key: b('a'), onlyNew: true }], credit: { entries: 1n } })
  await turns()
  send({ remove: [b('a')], add: [{ key: b('c'), onlyNew: true }] })
  await turns()
  assert.equal(broker.sessions[1]?.ended, true)
  assert.match(asked().at(-1) ?? '', /COUNT 1 .*STREAMS c >$/)
})

test('an empty frame is sent as a heartbeat', async () => {
  const { send, channel } = begin()
  send({ open: { ...open, heartbeat: { nanos: 100_000_000 } } })
  const before = channel.frames.length
  await new Promise(resolve => setTimeout(resolve, 350))
  const beats = channel.frames.slice(before)
  assert.ok(beats.length >= 1, `${beats.length} beats`)
  assert.ok(beats.every(({ entries, settled }) => entries.length + settled.length === 0))
})

const WRONG: readonly (readonly [string, Frame[], RegExp])[] = [
  ['no open', [{}], /no open/],
  ['two opens', [{ open }, { open }], /not the first/],
  ['no group', [{ open: { consumer: b('me') } }], /group is required/],
  ['no consumer', [{ open: { group: b('g') } }], /consumer is required/],
  ['a heartbeat too short', [{ open: { ...open, heartbeat: { nanos: 1 } } }], /heartbeat/],
  [
    'a negative idle time',
    [{ open: { ...open, claimMinIdle: { seconds: -1n } } }],
    /claim_min_idle/,
  ],
  ['an empty key', [{ open, add: [{}] }], /key is required/],
  ['a stream twice', [{ open, add: [{ key: b('a') }, { key: b('a') }] }], /already/],
  ['a token of somebody else', [{ open, add: [{ key: b('a'), resumeToken: b('x') }] }], /token/],
  ['an ack of nothing', [{ open }, { acks: [{ key: b('a') }] }], /ids is empty/],
  ['a tag too large', [{ open }, { acks: [{ tag: 2n ** 53n, key: b('a'), ids: ['1-0'] }] }], /tag/],
]

for (const [name, frames, expected] of WRONG) {
  test(`${name} ends the call with INVALID_ARGUMENT`, () => {
    const { send, channel, broker } = begin()
    for (const frame of frames) send(frame)
    assert.equal(channel.failure?.code, 3)
    assert.match(channel.failure?.details ?? '', expected)
    assert.ok(broker.sessions.every(session => session.ended))
  })
}

test('a stream with a backlog reads with all the credit and does not wait, until the backlog ends', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const { send, broker, channel } = begin()
  let [next, left] = [0, 200]
  const reads: string[] = []
  broker.script = args => {
    const count = Number(args[args.indexOf('COUNT') + 1])
    reads.push(`${count}${args.includes('BLOCK') ? ' waits' : ''}`)
    if (left === 0) return args.includes('BLOCK') ? null : NULL_ARRAY
    const rows = Array.from({ length: Math.min(count, left) }, () => row(`${++next}-0`))
    left -= rows.length
    return entriesReply('a', ...rows)
  }
  send({ open, add: [{ key: b('a'), onlyNew: true }], credit: { entries: 100n } })
  await turns()
  t.mock.timers.tick(5)
  await turns()
  send({ credit: { entries: 100n } })
  await turns()
  send({ credit: { entries: 100n } })
  await turns()
  assert.deepEqual(reads, ['50 waits', '50', '100', '100', '50 waits'])
  assert.equal(channel.entries.length, 200)
})

test('a large credit is read in two halves, of at most 1,024 entries', async () => {
  for (const [credit, halves] of [
    [1_000n, [500, 500]],
    [4_000n, [1_024, 1_024, 1_024, 928]],
  ] as const) {
    const { send, broker } = begin()
    const counts: number[] = []
    let next = 0
    broker.script = args => {
      const length = Number(args[args.indexOf('COUNT') + 1])
      counts.push(length)
      return entriesReply('a', ...Array.from({ length }, () => row(`${++next}-0`)))
    }
    send({ open, add: [{ key: b('a'), onlyNew: true }], credit: { entries: credit } })
    await turns()
    assert.deepEqual(counts, halves)
  }
})

test('the next read of a backlog goes with the acks of the last one, and with their credit', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const { send, broker } = begin()
  const commands: string[] = []
  let next = 0
  broker.script = args => {
    const length = Number(args[args.indexOf('COUNT') + 1])
    commands.push(args[0] === 'XACK' ? 'ack' : `read ${length}`)
    return args[0] === 'XACK'
      ? null
      : entriesReply('a', ...Array.from({ length }, () => row(`${++next}-0`)))
  }
  send({ open, add: [{ key: b('a'), onlyNew: true }], credit: { entries: 100n } })
  await turns()
  send({ acks: [{ tag: 1n, key: b('a'), ids: ['1-0'] }], credit: { entries: 50n } })
  await turns()
  assert.deepEqual(commands, ['read 50', 'ack', 'read 100'])
})
