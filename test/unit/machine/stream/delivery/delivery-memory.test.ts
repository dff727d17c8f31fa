// Delivery takes no more memory in a log entry than its header grants, on every replica alike.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { grantCode, grantOf, UNBOUNDED } from '../../../../../src/base/grant.ts'
import { BACKLOG_LEVEL, UNDO_LEVEL } from '../../../../../src/base/level.ts'
import { Wait } from '../../../../../src/base/wait.ts'
import type { Reply } from '../../../../../src/machine/replies/reply.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf, itemsOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { commandOf, Leader, payloadOf, shown } from '../../../../support/delivery/leader.ts'
import { Move, rangesOfTags, Shard } from '../../shard.ts'

const KiB = 1024
const LARGE = 'v'.repeat(100 * KiB)
const OOM = /^!OOM /
const NOTHING = { bytes: 0, isShort: true }
/** For two large dead letters. */
const SOME = { bytes: 256 * KiB, isShort: false }

class Node extends Leader {
  readonly followers = new Followers(this, new Prng('memory'), 0.3)

  constructor(...lines: readonly string[]) {
    super()
    this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
    this.all(['XGROUP CREATE q g 0 MKSTREAM', ...lines])
  }

  /** In one entry. */
  all(lines: readonly string[]): string[] {
    return this.apply(lines.map(commandOf)).map(outcome => String(shown(outcome)))
  }

  pending(group = 'g'): unknown {
    return itemsOf(this.run(`XPENDING q ${group}`))[0]
  }
}

function times(count: number, line: string): string[] {
  return Array.from({ length: count }, (_, i) => line.replaceAll('#', String(i + 1)))
}

test('a grant is rounded down by at most a fifth', () => {
  for (let bytes = 16 * KiB; bytes < 512 * KiB * KiB; bytes = Math.ceil(bytes * 1.07)) {
    const read = grantOf(grantCode({ bytes, isShort: bytes % 2 === 0 }))
    assert.ok(read.bytes <= bytes && read.bytes >= bytes * 0.8, `${read.bytes} for ${bytes}`)
    assert.equal(read.isShort, bytes % 2 === 0)
  }
  assert.equal(grantOf(grantCode({ bytes: 100, isShort: false })).bytes, 0)
})

for (const [level, made] of [
  [UNDO_LEVEL, 2],
  [BACKLOG_LEVEL, 5],
] as const)
  test(`at cluster version ${level} the nacks of one entry make ${made} dead letters`, () => {
    const node = new Node(`XADD q 1-0 f ${LARGE}`, 'XGROUP CFGSET q g LEASE 100')
    node.level = level
    node.grant = SOME
    const replies = node.all(times(5, 'XNACK q g FATAL IDS 1 1-0 FORCE'))
    assert.equal(replies.filter(reply => OOM.test(reply)).length, 5 - made)
    assert.deepEqual([node.run('XLEN {q}:dead:g'), node.pending()], [made, 0])
    node.followers.compare()
  })

test('a nack of several entries fits as a whole, or changes nothing', () => {
  const node = new Node(...times(3, `XADD q #-0 f ${LARGE}`), 'XGROUP CFGSET q g LEASE 100')
  node.run('XREADGROUP GROUP g a STREAMS q >')
  node.grant = SOME
  assert.match(String(node.run('XNACK q g FATAL IDS 3 1-0 2-0 3-0')), OOM)
  assert.deepEqual([node.run('EXISTS {q}:dead:g'), node.pending()], [0, 3])
  assert.equal(node.run('XNACK q g FATAL IDS 2 1-0 2-0'), 2)
})

test('what time would copy waits while memory is short, and then happens', () => {
  const node = new Node(
    'XADD q 1-0 f v',
    'XGROUP CFGSET q g LEASE 100 MAXDELIVERIES 1',
    'XREADGROUP GROUP g a STREAMS q >',
    'XADD {q}t TTL 100 * f v',
    'XCFGSET {q}t DEADLETTER {q}expired',
    'XADD {q}r EVERY tick 3000 * f v',
    'XADD {q}t DELAY 100 * f v',
  )
  const lengths = () => ['{q}:dead:g', '{q}expired', '{q}r'].map(key => node.run(`XLEN ${key}`))
  node.grant = { ...SOME, isShort: true }
  node.passUntil(node.now + 3000)
  assert.equal(node.run('XREADGROUP GROUP g a STREAMS q >'), null)
  assert.deepEqual([...lengths(), node.pending()], [0, 0, 0, 1])
  assert.equal(node.run('XLEN {q}t'), 2, 'a delayed entry only moves')
  node.grant = SOME
  node.passUntil(node.now + 1500)
  assert.deepEqual([...lengths(), node.pending()], [1, 1, 1, 0])
  node.followers.compare()
})

test('without memory nothing is added, and a queue can still be drained', () => {
  const node = new Node(
    ...times(3, 'XADD q #-0 f v'),
    'XGROUP CREATE q plain 0',
    'XGROUP CFGSET q g LEASE 100 BACKOFF 0 0 HISTORY 9',
    'XREADGROUP GROUP g a COUNT 1 STREAMS q >',
  )
  node.grant = NOTHING
  const before = node.run('MEMORY USAGE q')
  for (const line of [
    'XREADGROUP GROUP g a STREAMS q >',
    'XREADGROUP GROUP g a BLOCK 0 STREAMS q >',
    'XREADGROUP GROUP g new STREAMS q 0',
    'XCLAIM q g a 0 2-0 FORCE',
    'XCLAIM q g new 0 1-0',
    'XAUTOCLAIM q g new 0 0',
    'XNACK q g SILENT IDS 1 2-0 FORCE',
    'XNACK q plain FAIL IDS 1 2-0 FORCE',
    'XGROUP CFGSET q plain LEASE 100',
    'XGROUP CFGSET q g FILTER f v*',
    'XCFGSET q DEADLETTER {q}expired',
  ])
    assert.match(String(node.run(line)), OOM, line)
  assert.equal(node.run('MEMORY USAGE q'), before)
  assert.deepEqual(
    node.all([
      'XNACK q g FAIL IDS 1 1-0',
      'XREADGROUP GROUP g a STREAMS q >',
      'XACK q g 1-0',
      'XREADGROUP GROUP g a NOACK COUNT 1 STREAMS q >',
      'XGROUP CFGSET q g PAUSE 10',
    ]),
    ['1', 'q,1-0,f,v', '1', 'q,2-0,f,v', 'OK'],
  )
  node.followers.compare()
})

test('a read gets what fits, and a blocked one waits for the next grant', () => {
  const node = new Node(...times(500, 'XADD q #-0 f v'))
  node.grant = { bytes: 16 * KiB, isShort: false }
  const read = commandOf('XREADGROUP GROUP g a BLOCK 0 STREAMS q >')
  const [first, second] = node.apply([read, read])
  assert.equal(deliveredOf(shown(first)).length, 119)
  assert.ok(second instanceof Wait && second.dueAt > node.now)
})

test('acks give back what reads have taken', () => {
  const node = new Node(...times(2, 'XADD q #-0 f v'), 'XGROUP CREATECONSUMER q g a')
  const { tally } = node.machine.keyspace.shared.growth
  node.all(['XREADGROUP GROUP g a STREAMS q >', 'XACK q g 1-0'])
  assert.ok(tally.bytes > 0)
  node.run('XACKDEL q g IDS 1 2-0')
  assert.equal(tally.bytes, 0)
})

test('the target of a slot move refuses what its source has refused', () => {
  const ranges = rangesOfTags(['q'])
  const [source, target] = [Shard.owning(ranges), Shard.owning([])] as const
  const apply = (lines: readonly string[], grant = UNBOUNDED): void => {
    source.index += 1
    source.machine.apply(
      payloadOf(source.now, lines.map(commandOf), UNDO_LEVEL, grant),
      source.index,
      [],
    )
  }
  const move = new Move(source, target, ranges)
  apply(['XGROUP CREATE q g 0 MKSTREAM', `XADD q 1-0 f ${LARGE}`, 'XGROUP CFGSET q g LEASE 100'])
  for (const grant of [SOME, { ...SOME, isShort: true }])
    apply(times(5, 'XNACK q g FATAL IDS 1 1-0 FORCE'), grant)
  move.finish()
  assert.equal(target.run('XLEN', '{q}:dead:g'), 2)
})

test('a node without memory for indexes answers like one that has them', () => {
  const random = new Prng('indexes')
  const [roomy, tight] = [new Leader(), new Leader()] as const
  tight.machine.keyspace.shared.growth.tally.spareBytes = 0
  const both = (line: string): void => assert.deepEqual(tight.run(line), roomy.run(line), line)
  for (const line of [...times(300, 'XADD q #-0 k 1'), ...times(30, 'XGROUP CREATE q g# $')])
    both(line)
  for (const line of [
    'XGROUP SETID q g30 0',
    'XGROUP CFGSET q g30 ORDERBY k',
    'XREADGROUP GROUP g30 a STREAMS q >',
  ])
    both(line)
  for (let step = 0; step < 2000; step += 1) {
    const [group, id] = [`g${random.between(1, 30)}`, `${random.between(1, 300)}-0`]
    both(
      random.pick([
        `XCLAIM q ${group} a 0 ${id} FORCE JUSTID`,
        `XREADGROUP GROUP ${group} a COUNT 2 STREAMS q 0`,
        `XACKDEL q ${group} ACKED IDS 1 ${id}`,
        `XDELEX q ${random.chance(0.1) ? 'DELREF' : 'ACKED'} IDS 1 ${id}`,
        random.chance(0.1) ? 'XTRIM q MAXLEN 100 ACKED' : `XGROUP DELCONSUMER q ${group} a`,
      ]),
    )
  }
  assert.equal(tight.machine.checksum(), roomy.machine.checksum())
})

for (const settings of ['RESET', 'LEASE 100'])
  test(`deleting a consumer with thousands of entries equals doing it in parts: ${settings}`, () => {
    const [whole, parts] = [new Leader(), new Leader()] as const
    const ids = times(3000, '#-0')
    for (const node of [whole, parts]) {
      node.apply(times(3500, 'XADD q #-0 f v').map(commandOf))
      for (const line of ['XGROUP CREATE q g 0', `XGROUP CFGSET q g ${settings}`]) node.run(line)
      node.run('XREADGROUP GROUP g a COUNT 3000 STREAMS q >')
      node.run('XREADGROUP GROUP g b COUNT 400 STREAMS q >')
    }
    assert.equal(whole.run('XGROUP DELCONSUMER q g a'), 3000)
    for (let i = 0; i < ids.length; i += 500) {
      parts.run(`XCLAIM q g part 0 ${ids.slice(i, i + 500).join(' ')} JUSTID`)
      assert.equal(parts.run('XGROUP DELCONSUMER q g part'), 500)
    }
    for (const line of [
      'XPENDING q g - + 9999',
      'XREADGROUP GROUP g b CLAIM 0 STREAMS q >',
      'XPENDING q g - + 9999 b',
    ])
      assert.deepEqual(whole.run(line), parts.run(line), line)
  })

test('XAUTOCLAIM visits a bounded number of entries, and the entry pauses after it', () => {
  const node = new Leader()
  node.apply(times(100_001, 'XADD q #-0 f v').map(commandOf))
  node.run('XGROUP CREATE q g 0')
  node.machine.apply(payloadOf(node.now, [commandOf('XREADGROUP GROUP g a STREAMS q >')]), 3, null)
  const claim = commandOf('XAUTOCLAIM q g b 1000 0 COUNT 9999999')
  const outcomes: (Reply | Wait)[] = []
  node.machine.begin(payloadOf(node.now, [claim, claim]), 4, outcomes)
  assert.equal(node.machine.resume(10), false)
  assert.deepEqual(outcomes.map(shown), [['100001-0', [], []]])
})
