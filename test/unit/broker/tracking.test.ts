// CLIENT TRACKING where Redis is no model: the order of messages, bounds, rights, and replicas that cannot be trusted.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { limits } from '../../../src/base/limits.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { listOf, plainOf, Refused } from '../../sim/plain.ts'
import { Rig } from './rig.ts'

const ON = 'CLIENT TRACKING ON'
const ALL = 'invalidate *'
/** In slots of the shards 1 and 2. */
const [LED, FOLLOWED] = ['b', 'c']

function standalone(): Rig {
  return new Rig({ mode: 'standalone', level: SCRIPTING_LEVEL })
}

function connect(rig: Rig, ...setup: readonly string[]) {
  const client = rig.client()
  const heard: string[] = []
  Object.assign(client, {
    answer: (_tag: number, reply: Reply) => {
      const plain = plainOf(reply)
      heard.push(plain instanceof Refused ? `-${plain.text}` : `${plain}`)
    },
    push: (reply: Reply) => {
      for (const message of listOf(plainOf(reply)))
        heard.push(
          listOf(message)
            .map(word => `${word ?? '*'}`)
            .join(' '),
        )
    },
  })
  /** Sends commands, ends the turn, and returns all that has come since the last call. */
  const say = (...lines: readonly string[]): string[] => {
    for (const line of lines) client.send(...line.split(' '))
    rig.broker.flush()
    return heard.splice(0)
  }
  say('HELLO 3', ...setup)
  return Object.assign(say, { client })
}

test('an invalidation waits for a reply that waits for an earlier one', () => {
  const rig = new Rig({ homes: [1, 1, 3] })
  rig.shard(2).isLeader = true
  const [reader, writer] = [connect(rig, ON), connect(rig)]
  writer(`SET ${LED} old`)
  rig.shard(2).manual = true
  reader(`GET ${FOLLOWED}`, `GET ${LED}`)
  writer(`SET ${LED} new`)
  assert.deepEqual(reader(), [])
  rig.shard(2).run()
  assert.deepEqual(reader(), ['null', 'old', `invalidate ${LED}`])
})

test('a read that has seen a change is not invalidated by it', () => {
  const rig = standalone()
  const reader = connect(rig, ON)
  rig.shard().manual = true
  reader('SET k 1', 'GET k')
  rig.shard().run()
  rig.shard().manual = false
  assert.deepEqual(reader(), ['OK', '1'])
  assert.deepEqual(reader('DEL k'), ['1', 'invalidate k'])
})

test('what replaces the keys invalidates all', () => {
  const rig = standalone()
  const [reader, writer] = [connect(rig, ON), connect(rig)]
  const replacements = [
    () => writer('FLUSHALL'),
    () => writer('FLUSHDB'),
    () => writer('SWAPDB 0 1'),
    () => writer('SWAPDB 0 1', 'SWAPDB 0 1'),
    () => rig.shard().machine.reload(),
  ]
  for (const replace of replacements) {
    assert.deepEqual(reader('GET k'), ['null'])
    replace()
    assert.deepEqual(reader(), [ALL], `${replace}`)
  }
  assert.deepEqual(reader('SELECT 9', 'GET k'), ['OK', 'null'])
})

test('a replica that cannot be trusted invalidates all, and then each read at once', () => {
  for (const fault of [{ isCutOff: true }, { isDamaged: true }]) {
    const rig = standalone()
    const [reader, other] = [connect(rig, ON, 'GET k'), connect(rig, ON)]
    Object.assign(rig.shard(), fault)
    assert.deepEqual([reader(), other()], [[ALL], []])
    assert.deepEqual(reader('GET k'), ['null', 'invalidate k'])
  }
})

test('a follower that cannot prove that it keeps up invalidates all', () => {
  const rig = new Rig()
  const reader = connect(rig, ON, 'READONLY', `GET ${FOLLOWED}`)
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= 50) rig.clock.advance(50)
  }
  pass(5_000)
  assert.deepEqual(reader(), [])
  rig.shard(2).manual = true
  pass(1_250)
  assert.deepEqual(reader(), [ALL])
})

test('a key that expires is invalidated also for the NOLOOP client whose write finds that out', () => {
  const rig = standalone()
  const reader = connect(rig, `${ON} NOLOOP`, 'SET k 1 PX 50', 'GET k')
  rig.clock.advance(100)
  assert.deepEqual(reader('DEL k'), ['0', 'invalidate k'])
})

test('a refused read is not tracked', () => {
  const rig = new Rig()
  const reader = connect(rig, ON)
  assert.match(reader(`GET ${FOLLOWED}`).join(), /^-MOVED [^,]*$/)
  assert.match(reader('INFO stats').join(), /tracking_total_items:0/)
})

test('reads in the transaction that turns tracking on are invalidated', () => {
  assert.deepEqual(connect(standalone())('MULTI', ON, 'GET k', 'EXEC').slice(3), ['OK,', ALL])
})

test('a change without a notification invalidates, and is not announced', () => {
  const rig = standalone()
  const reader = connect(rig, 'CONFIG SET notify-keyspace-events KEA', 'XADD s 1 f v', ON, 'XLEN s')
  const subscriber = connect(rig, 'PSUBSCRIBE *')
  Object.assign(subscriber.client, { deliver: () => assert.fail('a notification') })
  assert.deepEqual(reader('XCFGSET s IDMP-MAXSIZE 5'), ['OK', 'invalidate s'])
})

test('a broadcast names only keys that the user may read', () => {
  const rig = standalone()
  const admin = connect(rig, 'ACL SETUSER ann on >secret +@all %R~own:* %W~drop:*')
  const ann = connect(rig, 'AUTH ann secret', `${ON} BCAST`)
  admin('MSET own:1 v drop:1 v other v')
  assert.deepEqual(ann(), ['invalidate own:1'])
  admin('ACL SETUSER ann resetkeys ~other')
  assert.deepEqual(ann(), [ALL])
  admin('MSET own:1 v other v')
  assert.deepEqual(ann(), ['invalidate other'])
})

test('a full table invalidates its oldest keys', () => {
  const reader = connect(standalone(), ON)
  const keyOf = (i: number): string => `${i}`.padEnd(limits.keyBytesMax, '.')
  const count = limits.trackedBytesMax / limits.keyBytesMax
  const evicted: number[] = []
  for (let i = 0; i < count; i += 1)
    for (const message of reader(`EXISTS ${keyOf(i)}`).slice(1))
      evicted.push(Number.parseInt(message.slice('invalidate '.length), 10))
  assert.ok(evicted.length > 0 && evicted.length < count / 8)
  assert.deepEqual(evicted, [...evicted.keys()])
  assert.match(reader('INFO stats').join(), RegExp(`total_keys:${count - evicted.length}\\b`))
})

test('too many invalidations in one turn become one', () => {
  const rig = standalone()
  const reader = connect(rig, `${ON} BCAST`)
  const length = limits.invalidationBytesMax / limits.keyBytesMax
  const writes = Array.from({ length }, (_, i) => `INCR ${`${i}`.padEnd(limits.keyBytesMax, '.')}`)
  connect(rig, ...writes)
  assert.deepEqual(reader(), [ALL])
})

test('prefixes are bounded', () => {
  const say = connect(standalone())
  const long = 'p'.repeat(limits.prefixBytesMax + 1)
  assert.match(say(`${ON} BCAST PREFIX ${long}`).join(), /^-ERR a prefix is longer/)
  const prefixes = Array.from({ length: limits.clientPrefixesMax }, (_, i) => `PREFIX ${i}:`)
  assert.deepEqual(say(`${ON} BCAST ${prefixes.join(' ')}`), ['OK'])
  assert.match(say(`${ON} BCAST PREFIX x`).join(), /^-ERR too many prefixes/)
})

test('nothing is left when the last client has gone', () => {
  const rig = standalone()
  const [first, second] = [connect(rig, ON, 'MGET a b'), connect(rig, `${ON} BCAST PREFIX p`)]
  const counts = () => `${second('INFO')}`.match(/(?<=^tracking_\w+:)\d+/gm)?.join()
  assert.equal(counts(), '2,2,2,1')
  rig.broker.disconnect(first.client.session)
  second('RESET')
  assert.equal(counts(), '0,0,0,0')
  assert.equal(rig.shard().machine.keyspace.shared.listener, null)
})

test('only RESP clients track, or get the messages of others', () => {
  const rig = standalone()
  const grpc = rig.client(true, 'grpc')
  for (const line of ['TRACKING ON', 'CACHING YES', 'GETREDIR', 'TRACKINGINFO'])
    grpc.send('CLIENT', ...line.split(' '))
  assert.deepEqual(grpc.heard, Array(4).fill('ERR client-side caching needs a RESP connection'))
  assert.match(connect(rig)(`${ON} REDIRECT ${grpc.session.id}`).join(), /does not exist/)
})
