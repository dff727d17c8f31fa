// GroupService.Consume on a real broker and state machine: leases, delivery counts, new calls, and priorities.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { DELIVERY_LEVEL } from '../../../../src/base/level.ts'
import {
  ConsumeRequest,
  type DeepPartial,
  NackMode,
} from '../../../../src/gen/slotcast/v1/consume.ts'
import { ArgvBuilder } from '../../../../src/server/grpc/argv-builder.ts'
import type { ClientStream } from '../../../../src/server/grpc/client-stream.ts'
import { ConsumeCall } from '../../../../src/server/grpc/consume/consume-call.ts'
import * as read from '../../../../src/server/grpc/mapping/reading.ts'
import { Rig } from '../../broker/rig.ts'
import { FakeChannel } from './consume-channel.ts'

type Frame = DeepPartial<ConsumeRequest>

const b = (text: string): Buffer => Buffer.from(text)
/** In a slot of the shard that the rig leads. */
const KEY = 'orders'
const key = b(KEY)
const channels: FakeChannel[] = []

afterEach(() => {
  for (const channel of channels.splice(0)) channel.emit('close')
})

/** A node with the group `g` on KEY. @param settings of the group; empty: it is plain */
function begin(settings = '') {
  const rig = new Rig({ level: DELIVERY_LEVEL })
  const admin = rig.client()
  const gathered = new Set<ClientStream>()
  const tools = {
    broker: rig.broker,
    args: new ArgvBuilder(),
    nodeName: 'n1',
    gathered: (call: ClientStream) => gathered.add(call),
  }
  /** Turns, until no call has anything to do. */
  const settle = (): void => {
    for (let turn = 0; turn === 0 || gathered.size > 0; turn += 1) {
      assert.ok(turn < 1000, 'the calls come to rest')
      const calls = [...gathered]
      gathered.clear()
      for (const call of calls) call.flush()
      rig.broker.flush()
    }
  }
  const run = (command: string) => {
    const reply = admin.ask(...command.split(' '))
    assert.ok(reply.kind !== 'error', `${command}: ${'text' in reply && reply.text}`)
    settle()
    return reply
  }
  const consume = (consumer: string, frame: Frame = {}) => {
    const channel = Object.assign(new FakeChannel(), { certificateUser: null })
    channels.push(channel)
    new ConsumeCall(channel as never, tools, 's:1')
    const send = (next: Frame): void => {
      channel.emit('data', ConsumeRequest.fromPartial(next))
      settle()
    }
    const open = { group: b('g'), consumer: b(consumer), ...frame.open }
    send({ add: [{ key }], credit: { entries: 100n }, ...frame, open })
    const entries = () => channel.frames.flatMap(f => f.entries).flatMap(batch => batch.entries)
    return {
      channel,
      send,
      entries,
      /** As `id before lease`, with a `*` if it is redelivered. */
      got: () =>
        entries().map(
          ({ entry, redelivered, deliveriesBefore, lease }) =>
            `${entry?.id}${redelivered ? '*' : ''} ${deliveriesBefore} ${lease?.seconds}`,
        ),
      settled: () => channel.frames.flatMap(f => f.settled).at(-1),
      resumed: () => ({ add: [{ key, resumeToken: b(channel.token(KEY)) }] }),
      close: () => channel.emit('close'),
    }
  }
  /** Pending entries as `id consumer deliveries`. */
  const pending = () =>
    read.items(run(`XPENDING ${KEY} g - + 100`)).map(row => {
      const [id, consumer, , deliveries] = read.items(row)
      return `${read.text(id)} ${read.text(consumer)} ${read.integer(deliveries)}`
    })
  const dead = () => read.entries(run(`XRANGE {${KEY}}:dead:g - +`))
  const add = (...ids: number[]): void => {
    for (const id of ids) run(`XADD ${KEY} ${id}-0 n ${id}`)
  }
  run(`XGROUP CREATE ${KEY} g 0 MKSTREAM`)
  // Leases that begin at an election last longer.
  rig.clock.advance(60_000)
  if (settings !== '') run(`XGROUP CFGSET ${KEY} g BACKOFF 0 0 ${settings}`)
  return { rig, run, consume, pending, dead, add }
}

test('entries have their lease and count, and those of a dead consumer come without claim_min_idle', () => {
  const { rig, consume, add } = begin('LEASE 5000')
  add(1)
  const first = consume('a')
  assert.deepEqual(first.got(), ['1-0 0 5'])
  first.close()
  rig.clock.advance(5001)
  const second = consume('b')
  add(2)
  assert.deepEqual(second.got(), ['1-0* 1 5', '2-0 0 5'])
  const [again] = second.entries()
  assert.deepEqual([again?.idleBefore, again?.entry?.history], [undefined, undefined])
})

test('settings that change while a read waits show in the next entry', () => {
  const { run, consume, add } = begin()
  const call = consume('a')
  add(1)
  call.send({ nacks: [{ key, ids: ['1-0'] }] })
  run(`XGROUP CFGSET ${KEY} g LEASE 7000`)
  add(2)
  run(`XGROUP CFGSET ${KEY} g LEASE 9000`)
  add(3)
  run(`XGROUP CFGSET ${KEY} g LEASE 0`)
  add(4)
  run(`XGROUP CFGSET ${KEY} g RESET`)
  add(5)
  assert.deepEqual(call.got(), [
    '1-0 undefined undefined',
    '1-0* 1 7',
    '2-0 0 7',
    '3-0 0 9',
    '4-0 0 0',
    '5-0 undefined undefined',
  ])
})

test('a renewal keeps what the consumer has, and names what it has lost', () => {
  const { rig, run, consume, add, pending } = begin('LEASE 5000')
  add(1, 2)
  const slow = consume('a', { credit: { entries: 2n } })
  rig.clock.advance(4000)
  slow.send({ claims: [{ key, ids: ['1-0'], renew: true }] })
  rig.clock.advance(4000)
  assert.deepEqual(consume('b').got(), ['2-0* 1 5'])
  run(`XGROUP CFGSET ${KEY} g LEASE 8000`)
  slow.send({ claims: [{ tag: 7n, key, ids: ['1', '2-0'], renew: true }] })
  assert.deepEqual(slow.settled(), {
    tag: 7n,
    outcome: { $case: 'count', value: 1n },
    lostIds: ['2-0'],
    lease: { seconds: 8n, nanos: 0 },
  })
  slow.send({ nacks: [{ key, ids: ['2-0'], mode: NackMode.NACK_MODE_FATAL }] })
  assert.deepEqual(slow.settled()?.outcome, { $case: 'count', value: 0n })
  assert.deepEqual(pending(), ['1-0 a 1', '2-0 b 2'])
  slow.send({ claims: [{ key, ids: ['2-0'] }] })
  assert.deepEqual(pending(), ['1-0 a 1', '2-0 a 2'])
})

test('a nack has a delay and a reason, also for a stream that the call does not consume', () => {
  const { rig, consume, add, dead } = begin('LEASE 5000 MAXDELIVERIES 2')
  add(1)
  consume('a').close()
  const other = consume('a', { add: [] })
  other.send({ nacks: [{ key, ids: ['1-0'], delay: { seconds: 3n }, reason: 'busy' }] })
  const early = consume('a')
  assert.deepEqual(early.got(), [])
  early.close()
  rig.clock.advance(3000)
  assert.deepEqual(consume('a').got(), ['1-0* 1 5'])
  other.send({ nacks: [{ key, ids: ['1-0'], reason: 'HTTP 500' }] })
  const notes = dead()[0]?.fields.map(({ name, value }) => `${name}=${value}`)
  assert.match(notes?.join() ?? '', /@reason=HTTP 500,@history=a \d+ busy\na \d+ HTTP 500,/)
})

test('a plain group refuses a reason, and takes a renewal as a claim', () => {
  const { consume, add } = begin()
  add(1)
  const call = consume('a')
  call.send({ nacks: [{ key, ids: ['1-0'], reason: 'busy' }] })
  assert.match(JSON.stringify(call.settled()?.outcome), /need a group with settings/)
  call.send({ claims: [{ key, ids: ['1-0'], renew: true }] })
  assert.deepEqual(call.settled()?.outcome, { $case: 'count', value: 1n })
  assert.equal(call.settled()?.lease, undefined)
})

test('new calls renew what the consumer has, and use up none of its deliveries', () => {
  const { rig, consume, add, pending, dead } = begin('LEASE 5000 MAXDELIVERIES 2')
  add(1, 2)
  let call = consume('a')
  for (let i = 0; i < 5; i += 1) {
    call.close()
    rig.clock.advance(3000)
    call = consume('a', call.resumed())
    assert.deepEqual(call.got(), ['1-0* 0 5', '2-0* 0 5'])
  }
  assert.deepEqual(pending(), ['1-0 a 1', '2-0 a 1'])
  call.send({ nacks: [{ key, ids: ['1-0'] }] })
  assert.deepEqual([call.got().at(-1), dead()], ['1-0* 1 5', []])
})

test('the first entries come again if they were lost with their call', () => {
  const { consume, add } = begin('LEASE 5000 MAXDELIVERIES 1')
  const lost = consume('a')
  const resumed = lost.resumed()
  add(1)
  lost.close()
  assert.deepEqual(consume('a', resumed).got(), ['1-0* 0 5'])
})

test('an entry that ends its consumer at each start becomes a dead letter', () => {
  const { rig, consume, add, dead } = begin('LEASE 5000 MAXDELIVERIES 2')
  add(1)
  const got: string[] = []
  for (let start = 0; start < 8; start += 1) {
    // A node that does not lead must not hand out a token.
    rig.shard().isLeader = false
    rig.leaders.set(1, 2)
    const redirected = consume('a')
    assert.match(redirected.channel.ends.join(), /MOVED/)
    rig.shard().isLeader = true
    rig.leaders.set(1, 1)
    const call = consume('a', redirected.resumed())
    for (const entry of call.got()) got.push(entry)
    call.close()
    rig.clock.advance(2000)
  }
  assert.deepEqual([got, dead().length], [['1-0 0 5', '1-0* 1 5'], 1])
})

test('without a lease, a consumer that starts anew gets its pending entries', () => {
  const { consume, add, pending } = begin('MAXDELIVERIES 2')
  add(1)
  consume('a').close()
  assert.deepEqual(consume('a').got(), ['1-0* 0 0'])
  assert.deepEqual(pending(), ['1-0 a 1'])
})

test('no lease begins without credit, or while the client does not read', () => {
  const { consume, add, pending } = begin('LEASE 5000')
  add(1, 2, 3, 4, 5, 6)
  const call = consume('a', { credit: { entries: 2n } })
  assert.equal(pending().length, 2)
  call.channel.room = false
  call.send({ credit: { entries: 2n } })
  assert.equal(pending().length, 3)
  assert.equal(call.got().length, 3)
})

test('RESUME counts in a plain group, and is refused before all nodes know it', () => {
  const { run, consume, add, pending } = begin()
  add(1)
  consume('a')
  run(`XREADGROUP GROUP g a RESUME STREAMS ${KEY} 0`)
  assert.deepEqual(pending(), ['1-0 a 2'])
  const old = new Rig().client()
  for (const words of ['g a RESUME STREAMS orders 0', 'RESUME RESUME STREAMS {orders}a 0'])
    old.ask('XREADGROUP', 'GROUP', ...words.split(' '))
  assert.match(old.heard.join('\n'), /^ERR not before all nodes are upgraded\nNOGROUP/)
})

test('looking for a lease does not remove a key that has expired, also within a log entry', () => {
  const { rig, run } = begin('LEASE 5000')
  run(`PEXPIRE ${KEY} 10`)
  const { keyspace } = rig.shard().machine
  const before = keyspace.size
  keyspace.shared.begin(rig.clock.now() + 20, rig.shard().applied + 1)
  rig.broker.managedGroup(KEY, 'g', 0)
  assert.equal(keyspace.size, before)
})

/** Streams with the priorities 2, 1 and 0, which have so many entries. The lowest is added first. */
function ranked(sizes: readonly number[], credit: bigint) {
  const { run, consume } = begin()
  const names = ['high', 'middle', 'low']
  const add = (name: string) => run(`XADD {${KEY}}${name} * n 1`)
  for (const [i, name] of names.entries()) {
    run(`XGROUP CREATE {${KEY}}${name} g 0 MKSTREAM`)
    for (let n = 0; n < (sizes[i] ?? 0); n += 1) add(name)
  }
  const streams = names.map((name, i) => ({ key: b(`{${KEY}}${name}`), priority: 2 - i }))
  const call = consume('a', { add: streams.toReversed(), credit: { entries: credit } })
  /** The first letters of the streams of all entries. */
  const order = () => call.channel.entries.map(text => text[KEY.length + 2]).join('')
  return { call, add, order }
}

test('a stream is read when those with a higher priority have no backlog', () => {
  for (const credit of [1n, 3n, 100n]) {
    const { call, order } = ranked([9, 5, 4], credit)
    for (let i = 0; i < 30; i += 1) call.send({ credit: { entries: credit } })
    assert.equal(order(), 'hhhhhhhhhmmmmmllll', `credit ${credit}`)
  }
})

test('entries with a higher priority pass a backlog of lower ones', () => {
  // Each of the two empty streams reserves one entry of credit.
  const { call, add, order } = ranked([0, 0, 20], 4n)
  for (const name of ['high', 'high', 'high']) add(name)
  for (let i = 0; i < 5; i += 1) call.send({ credit: { entries: 1n } })
  assert.equal(order(), 'llhhhlll')
})

test('streams of all priorities wait for new entries', () => {
  const { add, order } = ranked([0, 0, 0], 100n)
  for (const name of ['low', 'high', 'middle', 'low']) add(name)
  assert.equal(order(), 'lhml')
})
