import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import {
  AGAIN_MARK,
  PAYLOAD_HEADER_BYTES,
  PRODUCER_MARK,
  writePayloadHeader,
} from '../../../../src/base/payload.ts'
import { writeTransaction } from '../../../../src/base/transaction.ts'
import type { Wait } from '../../../../src/base/wait.ts'
import type { CommandSpec } from '../../../../src/machine/command.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import {
  ALL_REPLY_BYTES_MAX,
  PRODUCER_KEPT_MS,
  PRODUCERS_MAX,
  ProducerSessions,
  ProducerState,
} from '../../../../src/machine/producers/sessions.ts'
import { bulk, type Reply } from '../../../../src/machine/replies/reply.ts'
import { REPLY_BYTES_MAX } from '../../../../src/machine/replies/reply-room.ts'
import { collect } from '../../../support/collect.ts'
import { plain, Runner, restored, snapshotBytes } from '../run.ts'

type Send = {
  readonly id?: string
  readonly epoch?: number
  readonly sequence: number | bigint
  readonly words?: readonly string[]
}

function marked(send: Send): Buffer {
  const id = Buffer.from(send.id ?? 'p')
  const head = Buffer.alloc(2 + id.length + 12)
  head[0] = PRODUCER_MARK
  head[1] = id.length
  id.copy(head, 2)
  head.writeUInt32LE(send.epoch ?? 1, 2 + id.length)
  head.writeBigUInt64LE(BigInt(send.sequence), 6 + id.length)
  return Buffer.concat([head, Argv.of(...(send.words ?? ['XADD', 'k', '*', 'f', 'v'])).buffer])
}

class Shard {
  machine = new Machine()
  index = 0
  /** Extra time between entries, besides one millisecond each. */
  later = 0

  send(...sends: Send[]): unknown[] {
    this.index += 1
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), ...sends.map(marked)])
    writePayloadHeader(payload, 1000 + this.index + this.later, sends.length, REPLY_BYTES_MAX)
    const outcomes: (Reply | Wait)[] = []
    this.machine.apply(payload, this.index, outcomes)
    return outcomes.map(plain)
  }
}

const STALE = '!ERR producer epoch is older than the one this producer began'
const FORGOTTEN =
  '!INDOUBT the reply to this producer sequence is no longer remembered, the command may have been applied'

test('a repeated sequence gets the first reply and changes nothing', () => {
  const shard = new Shard()
  assert.deepEqual(shard.send({ sequence: 1 }, { sequence: 1 }), ['1001-0', '1001-0'])
  assert.deepEqual(shard.send({ sequence: 1 }, { sequence: 2 }), ['1001-0', '1002-0'])
  assert.deepEqual(shard.send({ sequence: 9, words: ['XDEL', 'k', '1001-0'] }), [1])
  assert.deepEqual(shard.send({ sequence: 9, words: ['XDEL', 'k', '1001-0'] }), [1])
  assert.deepEqual(
    shard.send({ sequence: 10, words: ['XADD', 'k', '1-1', 'f', 'v'] }),
    shard.send({ sequence: 10 }),
  )
  assert.deepEqual(shard.send({ sequence: 1 }), ['1001-0'], 'even of an entry that is gone')
})

test('numbers may have gaps and come late', () => {
  const shard = new Shard()
  assert.deepEqual(shard.send({ sequence: 5 }, { sequence: 100 }), ['1001-0', '1001-1'])
  assert.deepEqual(shard.send({ sequence: 3 }, { sequence: 5 }), ['1002-0', '1001-0'])
})

test('a higher epoch drops the replies of the old one, and a lower epoch is refused', () => {
  const shard = new Shard()
  shard.send({ sequence: 1 })
  assert.deepEqual(shard.send({ epoch: 2, sequence: 1 }), ['1002-0'])
  assert.deepEqual(shard.send({ epoch: 1, sequence: 1 }, { epoch: 1, sequence: 2 }), [STALE, STALE])
  assert.deepEqual(shard.send({ id: 'other', epoch: 1, sequence: 1 }), ['1004-0'])
})

test('a forgotten reply is in doubt, and a sequence beyond 2^53 is refused', () => {
  const shard = new Shard()
  for (let i = 0; i < 1100; i += 1) shard.send({ sequence: i + 1 })
  assert.deepEqual(shard.send({ sequence: 76 }), [FORGOTTEN])
  assert.deepEqual(shard.send({ sequence: 77 }), ['1077-0'])
  assert.deepEqual(shard.send({ sequence: 2n ** 53n }), ['!ERR producer sequence is out of range'])
})

test('large replies are forgotten sooner, and a remembered reply has its own memory', () => {
  const shard = new Shard()
  const field = 'x'.repeat(30_000)
  shard.send({ sequence: 1, words: ['XADD', 'k', '5-5', 'f', field] })
  shard.send({ sequence: 2, words: ['XGROUP', 'CREATE', 'k', 'g', '0'] })
  const read = ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'k', '0']
  const history = ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'k', '>']
  const first = shard.send({ sequence: 3, words: history })
  assert.deepEqual(shard.send({ sequence: 3, words: history }), first)
  assert.ok(JSON.stringify(first).length > 30_000)
  for (let i = 4; i < 14; i += 1) shard.send({ sequence: i, words: read })
  assert.deepEqual(shard.send({ sequence: 3, words: history }), [FORGOTTEN])
})

test('a waiting command has no remembered reply', () => {
  const shard = new Shard()
  shard.send({ sequence: 1, words: ['XGROUP', 'CREATE', 'k', 'g', '0', 'MKSTREAM'] })
  const read = {
    sequence: 2,
    words: ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 'k', '>'],
  }
  assert.deepEqual(shard.send(read), ['wait 0 k'])
  shard.send({ sequence: 3, words: ['XADD', 'k', '5-5', 'f', 'v'] })
  assert.deepEqual(shard.send(read), [['k', [['5-5', ['f', 'v']]]]])
  assert.deepEqual(shard.send(read), [['k', [['5-5', ['f', 'v']]]]])
})

test('a waiting command is applied when it runs again, however many numbers came in between', () => {
  const shard = new Shard()
  const pop = { sequence: 1, words: ['BLPOP', 'l', '0'] }
  assert.deepEqual(shard.send(pop), ['wait 0 l'])
  for (let i = 2; i < 1200; i += 1) shard.send({ sequence: i })
  const copy = new Shard()
  copy.machine = restored(snapshotBytes(shard.machine))
  copy.index = shard.index
  for (const each of [shard, copy]) {
    assert.deepEqual(each.send(pop), ['wait 0 l'])
    each.send({ sequence: 1200, words: ['RPUSH', 'l', 'a', 'b'] })
    assert.deepEqual(each.send(pop), [['l', 'a']])
    assert.deepEqual(each.send(pop), [['l', 'a']], 'now it is remembered')
    for (let i = 1201; i < 2500; i += 1) each.send({ sequence: i })
    assert.deepEqual(each.send(pop), [FORGOTTEN])
  }
})

test('the number of remembered waits per producer is limited', () => {
  const shard = new Shard()
  const pop = (sequence: number) => ({ sequence, words: ['BLPOP', 'l', '0'] })
  for (let i = 1; i <= 300; i += 1) shard.send(pop(i))
  for (let i = 301; i < 1700; i += 1) shard.send({ sequence: i })
  assert.deepEqual(shard.send(pop(44)), [FORGOTTEN])
  assert.deepEqual(shard.send(pop(45)), ['wait 0 l'])
})

test('a new producer replaces an old one, but not while that one may still repeat a command', () => {
  const shard = new Shard()
  const ids = Array.from({ length: PRODUCERS_MAX }, (_, i) => `p${i}`)
  for (let i = 0; i < ids.length; i += 1024)
    shard.send(...ids.slice(i, i + 1024).map(id => ({ id, sequence: 1, words: ['INCR', 'n'] })))
  const repeat = (id: string) => shard.send({ id, sequence: 1, words: ['INCR', 'n'] })
  assert.match(
    String(repeat('new')),
    /^!TRYAGAIN the shard remembers too many producers of this user/,
  )
  assert.deepEqual(repeat('p0'), [1], 'it is not done again')
  shard.later = PRODUCER_KEPT_MS
  assert.deepEqual(repeat('new'), [PRODUCERS_MAX + 1])
  assert.deepEqual(repeat('p0'), [1], 'others were silent for longer')
  assert.match(String(repeat('p1')), /^65538$/, 'it was silent for the longest')
})

test('a user with too many producers is refused, and others still begin theirs', () => {
  const ids = (digit: string) => (i: number) => `${digit.repeat(16)} p${i}`
  const sessions = new ProducerSessions()
  /** How many new producers a user gets. */
  const begin = (idOf: (i: number) => string, now: number): number => {
    let count = 0
    while (sessions.begin(idOf(count), 1, 1, now) instanceof ProducerState) count += 1
    return count
  }
  assert.equal(begin(ids('e'), 0), PRODUCERS_MAX)
  assert.ok(begin(ids('b'), 1) > 7_000)
  assert.ok(begin(i => `p${i}`, 1) > 700)
  assert.equal(sessions.begin(ids('e')(0), 1, 1, 2) instanceof ProducerState, true, 'it is known')
  const copy = new ProducerSessions()
  for (const producer of sessions.producers()) copy.adopt(producer)
  assert.equal(
    begin(i => ids('e')(PRODUCERS_MAX + i), 2),
    0,
  )
  assert.ok(!(copy.begin(ids('e')(PRODUCERS_MAX), 1, 1, 2) instanceof ProducerState))
  assert.ok(copy.begin(ids('c')(0), 1, 1, 2) instanceof ProducerState)
})

test('the bytes of all replies are limited, and dropped replies are in doubt @long', () => {
  const shard = new Shard()
  const value = 'x'.repeat(1024 * 1024)
  const pop = (i: number) => ({ id: `p${i}`, sequence: 1, words: ['LPOP', 'l'] })
  const count = 100
  shard.send({ id: 'small', sequence: 1 })
  let copy = new Shard()
  for (let i = 0; i < count; i += 1) {
    const push = { id: `p${i}`, sequence: 0, words: ['RPUSH', 'l', value, String(i)] }
    for (const each of i < count / 2 ? [shard] : [shard, copy]) {
      each.send(push)
      assert.deepEqual(each.send(pop(i)), [value])
      assert.deepEqual(each.send({ ...pop(i), sequence: 2 }), [String(i)])
    }
    if (i !== count / 2 - 1) continue
    copy = new Shard()
    copy.machine = restored(snapshotBytes(shard.machine))
    copy.index = shard.index
  }
  const bytes = snapshotBytes(shard.machine)
  assert.ok(bytes.length < ALL_REPLY_BYTES_MAX, `${bytes.length} bytes`)
  assert.deepEqual(
    snapshotBytes(copy.machine),
    bytes,
    'a replica that began with a snapshot agrees',
  )
  shard.send({ id: 'p0', sequence: 3, words: ['RPUSH', 'l', 'another'] })
  assert.deepEqual(shard.send(pop(0)), [FORGOTTEN], 'and nothing is taken a second time')
  assert.deepEqual(shard.send({ id: 'small', sequence: 1 }), ['1001-0'], 'others had more')
})

/** Commands of `count` producers, each at its time. */
function crowd(
  count: number,
  act: (sessions: ProducerSessions, producer: ProducerState) => void,
): ProducerSessions {
  const sessions = new ProducerSessions()
  for (let i = 0; i < count; i += 1) {
    const producer = sessions.begin(`p${i}`, 1, 1, i)
    assert.ok(producer instanceof ProducerState)
    act(sessions, producer)
  }
  return sessions
}

test('beyond the limit an eighth of all replies is dropped at once, also if all producers have equal shares', () => {
  const part = ALL_REPLY_BYTES_MAX / PRODUCERS_MAX
  const value = Buffer.alloc(part - 99)
  const sessions = crowd(PRODUCERS_MAX, (all, producer) => all.remember(producer, 1, bulk(value)))
  const last = sessions.producers().at(-1) as ProducerState
  for (let i = 2; i < 10; i += 1) sessions.remember(last, i, bulk(value))
  assert.ok(sessions.bytes < ALL_REPLY_BYTES_MAX * 0.9, `${sessions.bytes} bytes`)
})

test('waiting commands count towards the limit', () => {
  const sessions = crowd(16_000, (all, producer) => {
    for (let i = 1; i <= 256; i += 1) all.noteWait(producer, i)
  })
  const waits = sessions.producers().reduce((sum, { waiting }) => sum + waiting.size, 0)
  assert.ok(waits * 20 < ALL_REPLY_BYTES_MAX, `${waits} waits`)
})

test('a reply that is remembered keeps no memory of others', () => {
  const external = (): number => {
    collect()
    return process.memoryUsage().arrayBuffers
  }
  const before = external()
  const sessions = crowd(1, (all, producer) => {
    for (let i = 0; i < 40; i += 1)
      all.remember(
        producer,
        i,
        bulk(Buffer.alloc(1024 * 1024).subarray(0, i % 2 === 0 ? 1 : 5_000)),
      )
  })
  const kept = external() - before
  assert.ok(kept < 1024 * 1024, `${kept} bytes`)
  assert.equal(sessions.producers()[0]?.replies.size, 40)
})

test('a reply above the total limit is in doubt at once', () => {
  const shard = new Shard()
  const value = 'x'.repeat(16 * 1024 * 1024)
  shard.send({ sequence: 1, words: ['SET', 'k', value] })
  const gets = Array.from({ length: 5 }, () => ['GET', 'k'])
  const outcomes: (Reply | Wait)[] = []
  for (const index of [2, 3])
    shard.machine.apply(markedTransaction(9000, 2, ['INCR', 'n'], ...gets), index, outcomes)
  assert.equal((outcomes[0] as Reply).kind, 'array')
  assert.deepEqual(outcomes.slice(1).map(plain), [FORGOTTEN])
})

test('sessions are in snapshots, as of the cut', () => {
  const shard = new Shard()
  shard.send({ sequence: 1 }, { id: 'q', sequence: 7, words: ['XGROUP', 'CREATE', 'k', 'g', '0'] })
  shard.send({ id: 'r', sequence: 1, words: ['XADD', 'k', '1-1', 'f', 'v'] })
  const expected = snapshotBytes(shard.machine)
  const reader = shard.machine.snapshot()
  shard.send({ sequence: 2 }, { id: 'r', epoch: 5, sequence: 1 }, { id: 'new', sequence: 1 })
  assert.deepEqual(Buffer.from(reader.next(1 << 20) ?? []), expected)
  reader.close()
  const copy = new Shard()
  copy.machine = restored(expected, 3)
  copy.index = 2
  assert.deepEqual(snapshotBytes(copy.machine), expected)
  assert.deepEqual(copy.send({ sequence: 1 }, { id: 'q', sequence: 7 }, { sequence: 2 }), [
    '1001-0',
    '+OK',
    '1003-0',
  ])
})

test('skipped-again: a waiting command that runs again is skipped if its producer has the reply', () => {
  const shard = new Shard()
  assert.deepEqual(shard.send({ sequence: 1 }), ['1001-0'])
  const again = marked({ sequence: 1 })
  const at = again.indexOf('*5')
  const whole = Buffer.concat([
    again.subarray(0, at),
    Buffer.from([AGAIN_MARK]),
    again.subarray(at),
  ])
  const payload = Buffer.concat([
    Buffer.alloc(PAYLOAD_HEADER_BYTES),
    whole,
    marked({ sequence: 2 }),
  ])
  writePayloadHeader(payload, 2000, 2, REPLY_BYTES_MAX)
  const outcomes: (Reply | Wait)[] = []
  shard.machine.apply(payload, 2, outcomes)
  assert.deepEqual(outcomes.map(plain), ['1001-0', '2000-0'])
})

/** An entry with one transaction of a producer. */
function markedTransaction(now: number, sequence: number, ...all: readonly string[][]): Buffer {
  const commands = Buffer.concat(all.map(words => Argv.of(...words).buffer))
  const mark = marked({ sequence })
  const bytes = Buffer.concat([
    Buffer.alloc(PAYLOAD_HEADER_BYTES),
    mark.subarray(0, mark.indexOf('*')),
    writeTransaction([], all.length, commands),
  ])
  writePayloadHeader(bytes, now, 1, REPLY_BYTES_MAX)
  return bytes
}

test('kept-reads: what a producer reads in a transaction is the same on every replica', () => {
  const shard = new Shard()
  const members = Array.from({ length: 60 }, (_, i) => String(i))
  const set = ['SADD', 'k', ...members]
  shard.send({ sequence: 1, words: set })
  // Only the leader has run the query.
  const asked = new Runner()
  for (let i = 0; i < 5; i += 1) asked.run('SRANDMEMBER', 'none')
  const follower = restored(snapshotBytes(shard.machine))
  shard.machine.query(
    ...(Object.values(asked.parsed('SRANDMEMBER', 'k')) as [CommandSpec, unknown]),
    9000,
  )
  const bytes = markedTransaction(99_000, 2, ['SRANDMEMBER', 'k', '9'], ['OBJECT', 'IDLETIME', 'k'])
  shard.machine.apply(bytes, 2, [])
  follower.apply(bytes, 2, null)
  assert.deepEqual(snapshotBytes(follower), snapshotBytes(shard.machine))
})

test('random-key-of-the-past: expired keys that one replica still has do not affect RANDOMKEY of a producer', () => {
  const shard = new Shard()
  for (let i = 0; i < 90; i += 1)
    shard.send({ sequence: i, words: ['SADD', `k${i}`, 'a', 'b', 'c'] })
  for (let i = 0; i < 40; i += 1) shard.send({ sequence: 100 + i, words: ['DEL', `k${i}`] })
  const follower = restored(snapshotBytes(shard.machine))
  // A different number of draws would also change the result of the next command.
  const bytes = markedTransaction(9000, 999, ['RANDOMKEY'], ['SPOP', 'k50'], ['RANDOMKEY'])
  shard.machine.apply(bytes, shard.index + 1, [])
  follower.apply(bytes, shard.index + 1, null)
  assert.deepEqual(snapshotBytes(follower), snapshotBytes(shard.machine))
})

test('memory-of-the-past: MEMORY USAGE of a producer does not count spare capacity', () => {
  const shard = new Shard()
  const long = 'x'.repeat(900)
  const words = [
    ['APPEND', 'text', long],
    ['APPEND', 'text', long],
    ['RPUSH', 'list', ...Array.from({ length: 70 }, () => long)],
    ['LTRIM', 'list', '5', '-7'],
    ['SADD', 'set', ...Array.from({ length: 200 }, (_, i) => `${i}`)],
    ['XADD', 'stream', '*', 'f', long],
    ['XGROUP', 'CREATE', 'stream', 'g', '0'],
    ['XADD', 'stream', '*', 'f', long],
    ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'stream', '>'],
    ['XTRIM', 'stream', 'MAXLEN', '1'],
    // Finds that an entry is gone from the stream.
    ['XREADGROUP', 'GROUP', 'g', 'c', 'CLAIM', '0', 'STREAMS', 'stream', '>'],
  ]
  for (const [sequence, all] of words.entries()) shard.send({ sequence, words: all })
  const follower = restored(snapshotBytes(shard.machine))
  const usages = ['text', 'list', 'set', 'stream'].map(key => ['MEMORY', 'USAGE', key])
  const bytes = markedTransaction(9000, 999, ...usages)
  const [asked, silent]: [(Reply | Wait)[], (Reply | Wait)[]] = [[], []]
  shard.machine.apply(bytes, shard.index + 1, asked)
  follower.apply(bytes, shard.index + 1, silent)
  assert.deepEqual(silent.map(plain), asked.map(plain))
  assert.deepEqual(snapshotBytes(follower), snapshotBytes(shard.machine))
})
