// Small commands that would make a stream with settings take much memory or time, or reach the keys of others.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../../src/base/argv.ts'
import { DELIVERY_LEVEL } from '../../../../../src/base/level.ts'
import { limits } from '../../../../../src/base/limits.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../../../src/base/payload.ts'
import { writeTransaction } from '../../../../../src/base/transaction.ts'
import { Wait } from '../../../../../src/base/wait.ts'
import { dump } from '../../../../../src/machine/encoding/dump.ts'
import type { Reply } from '../../../../../src/machine/replies/reply.ts'
import { attemptOf } from '../../../../../src/machine/stream/delivery/attempts.ts'
import { Redrives } from '../../../../../src/machine/stream/delivery/redrives.ts'
import { Stream } from '../../../../../src/machine/stream/stream.ts'
import { plain, Runner, restored, snapshotBytes } from '../../run.ts'

const MiB = 1024 * 1024
const LARGE = 'x'.repeat(MiB)

class Liner extends Runner {
  constructor(...lines: readonly string[]) {
    super(DELIVERY_LEVEL)
    for (const line of lines) assert.doesNotMatch(String(this.ask(line)), /^!/)
  }

  ask(line: string): unknown {
    return this.run(...line.split(' '))
  }

  /** Applies one entry. @param replyBytes the most that a command may take; 0: the default */
  apply(commands: Buffer, replyBytes = 0): Reply | Wait {
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), commands])
    writePayloadHeader(payload, this.now, 1, replyBytes, DELIVERY_LEVEL)
    const outcomes: (Reply | Wait)[] = []
    this.index += 1
    this.machine.apply(payload, this.index, outcomes)
    return outcomes[0] ?? assert.fail('the command has an outcome')
  }

  transact(lines: readonly string[]): unknown[] {
    const commands = Buffer.concat(lines.map(commandOf))
    return plain(this.apply(writeTransaction([], lines.length, commands))) as unknown[]
  }

  stream(key: string): Stream {
    const value = this.machine.keyspace.peek(key)
    return value instanceof Stream ? value : assert.fail(`${key} is a stream`)
  }
}

const commandOf = (line: string): Buffer => Argv.from(line.split(' ')).buffer

function withGroup(settings: string, value = '1'): Liner {
  return new Liner(`XADD q 1-0 n ${value}`, 'XGROUP CREATE q g 0', `XGROUP CFGSET q g ${settings}`)
}

test('XNACK FORCE makes one dead letter of an ID that it names many times', () => {
  const runner = withGroup('LEASE 1000')
  assert.equal(runner.ask('XNACK q g FATAL IDS 3 1-0 1-0 1-0 FORCE'), 1)
  assert.equal(runner.ask('XLEN {q}:dead:g'), 1)
})

test('the dead letters of a transaction are bounded in bytes', () => {
  const ways = [
    ['XNACK q g FATAL IDS 1 1-0 FORCE'],
    ['XCLAIM q g a 0 1-0 FORCE JUSTID IDLE 1000 RETRYCOUNT 1', 'XREADGROUP GROUP g a STREAMS q >'],
  ]
  for (const lines of ways) {
    const runner = withGroup('LEASE 1000 MAXDELIVERIES 1', LARGE)
    runner.ask('XGROUP SETID q g $')
    runner.now += 60_000
    const replies = runner.transact(Array.from({ length: 50 }, () => lines).flat())
    assert.equal(runner.ask('XLEN {q}:dead:g'), 32)
    if (lines.length === 1) assert.match(String(replies.at(-1)), /^!ERR .* transaction/)
  }
})

test('a blocked read whose dead letters have used up its room goes on at once', () => {
  const runner = withGroup('LEASE 1000 MAXDELIVERIES 1', LARGE.repeat(3))
  runner.ask('XREADGROUP GROUP g a STREAMS q >')
  runner.ask('XADD q 2-0 n 2')
  runner.now += 1_000
  const outcome = runner.apply(commandOf('XREADGROUP GROUP g b BLOCK 0 STREAMS q >'), 2 * MiB)
  assert.equal(outcome instanceof Wait ? outcome.dueAt : runner.now, runner.now)
})

test('XNACK takes fewer IDs if each dead letter repeats long names', () => {
  const name = 'g'.repeat(limits.keyBytesMax)
  const runner = new Liner(
    `XGROUP CREATE q ${name} 0 MKSTREAM`,
    `XGROUP CFGSET q ${name} DEADLETTER {q}d`,
  )
  const nack = (count: number) =>
    runner.ask(`XNACK q ${name} FATAL IDS ${count}${' 1-0'.repeat(count)}`)
  assert.equal(nack(1_000), 0)
  assert.match(String(nack(1_024)), /at most 1023 failures/)
})

test('a group with settings has a name no longer than a key', () => {
  const name = 'g'.repeat(limits.keyBytesMax + 1)
  const runner = withGroup('LEASE 1000')
  runner.ask(`XGROUP CREATE q ${name} 0`)
  assert.match(String(runner.ask(`XGROUP CFGSET q ${name} LEASE 5`)), /^!ERR the name of a group/)
  const forged = new Stream()
  forged.groups.add(name, runner.stream('q').groups.get('g') ?? assert.fail())
  const bytes = dump(forged, MiB) ?? assert.fail()
  assert.match(String(runner.run('RESTORE', 'r', 0, bytes)), /^!ERR Bad data format/)
})

test('a dump with too long a history cannot make a snapshot unreadable', () => {
  const runner = withGroup('HISTORY 5')
  runner.ask('XREADGROUP GROUP g a STREAMS q >')
  const attempts = Array.from({ length: 9 }, () => attemptOf('a', 1, 'nack'))
  const { management } = runner.stream('q').groups.get('g') ?? assert.fail()
  management?.attempts.failing.set({ id: { ms: 1, seq: 0 }, attempts, deliveries: 9, failure: '' })
  runner.run('RESTORE', 'r', 0, dump(runner.stream('q'), MiB) ?? assert.fail())
  runner.ask('DEL q')
  assert.equal(runner.ask('XACK r g 1-0'), 1)
  const bytes = snapshotBytes(runner.machine)
  assert.deepEqual(snapshotBytes(restored(bytes)), bytes)
})

test('a copy does not write to the dead-letter streams that its original names', () => {
  const runner = withGroup('DEADLETTER {q}theirs')
  runner.ask('XCFGSET q DEADLETTER {q}theirs')
  assert.equal(runner.ask('COPY q {q}own'), 1)
  runner.ask('XADD {q}own TTL 1 2-0 n 2')
  runner.ask('XNACK {q}own g FATAL IDS 1 1-0 FORCE')
  runner.now += 1
  runner.ask('XREADGROUP GROUP g a STREAMS {q}own >')
  const lengths = ['{q}theirs', '{q}own:dead', '{q}own:dead:g'].map(key => runner.run('XLEN', key))
  assert.deepEqual(lengths, [0, 1, 1])
  runner.ask('XNACK q g FATAL IDS 1 1-0 FORCE')
  assert.equal(runner.ask('XLEN {q}theirs'), 1)
})

test('a recurring entry is small, because it is copied without a request', () => {
  const runner = new Liner()
  assert.match(String(runner.ask(`XADD q EVERY a 100 * n ${LARGE}`)), /^!ERR a recurring entry/)
  assert.equal(runner.machine.size, 0)
  assert.equal(runner.ask(`XADD q EVERY a 100 * n ${LARGE.slice(100)}`), '1000-0')
  assert.equal(runner.ask(`XADD q DELAY 100 * n ${LARGE}`), '1000-1')
})

test('a read with CLAIM lists no more leases than its reply can have', t => {
  const runner = withGroup('LEASE 1000')
  for (let i = 0; i < 500; i += 1) runner.ask('XADD q * n 1')
  runner.ask('XREADGROUP GROUP g a STREAMS q >')
  const leases = t.mock.method(runner.stream('q').groups.get('g')?.order ?? assert.fail(), 'leases')
  const reply = runner.ask('XREADGROUP GROUP g b CLAIM 0 MAXSIZE 500 STREAMS q >') as unknown[][]
  assert.equal(reply[1]?.length, 10)
  assert.ok(leases.mock.calls.every(({ result = [] }) => result.length < 50))
})

test('the lag of a group does not visit the redrives that it has passed', () => {
  const idOf = (ms: number) => ({ ms, seq: 0 })
  const redrives = new Redrives()
  for (let i = 0; i < 1_000; i += 1)
    redrives.add({ after: idOf(i * 10), last: idOf(i * 10 + 2), group: i % 2 === 0 ? 'g' : 'h' })
  let counts = 0
  const forOthers = redrives.counter(({ ms }) => {
    counts += 1
    return 10_000 - Number(ms)
  })
  assert.equal(forOthers('g', idOf(9_971)), 3)
  assert.equal(forOthers('h', idOf(9_971)), 2)
  assert.ok(counts < 30, String(counts))
  assert.equal(forOthers('g', idOf(0)), 1_000)
  assert.equal(forOthers('h', idOf(9_981)), 1)
})
