// A command must not remove data if its reply is too large, on any replica.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../../../src/base/argv.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../../src/base/payload.ts'
import { writeTransaction } from '../../../../src/base/transaction.ts'
import type { Wait } from '../../../../src/base/wait.ts'
import type { List } from '../../../../src/machine/list/list.ts'
import { Machine } from '../../../../src/machine/machine.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import type { MemberSet } from '../../../../src/machine/set/member-set.ts'
import { plain, snapshotBytes } from '../run.ts'

type ArgvBuilder = readonly string[]

const KiB = 1024
const WORD = 'w'.repeat(100)
const TOO_LARGE = /^!ERR the reply is too large/

/** A leader and a follower. The entries contain the limit for replies. */
class Pair {
  readonly machines = [new Machine(), new Machine()] as const
  #index = 0

  #apply(body: Buffer, replyBytes: number): unknown {
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), body])
    writePayloadHeader(payload, 1000, 1, replyBytes)
    this.#index += 1
    const outcomes: (Reply | Wait)[] = []
    this.machines[0].apply(payload, this.#index, outcomes)
    this.machines[1].apply(payload, this.#index, null)
    assert.deepEqual(snapshotBytes(this.machines[1]), snapshotBytes(this.machines[0]))
    return plain(outcomes[0] as Reply | Wait)
  }

  run(args: ArgvBuilder, replyBytes = 0): unknown {
    return this.#apply(Argv.of(...args).buffer, replyBytes)
  }

  /** Elements or members at `key`. */
  size(key: string): number {
    const value = this.machines[1].keyspace.peek(key) as List | MemberSet | null
    if (value === null) return 0
    return value.type === 'list' ? value.length : value.size
  }

  transaction(all: readonly ArgvBuilder[], replyBytes: number): unknown {
    const commands = Buffer.concat(all.map(args => Argv.of(...args).buffer))
    return this.#apply(writeTransaction([], all.length, commands), replyBytes)
  }
}

function filled(): Pair {
  const pair = new Pair()
  const args = Array.from({ length: 1000 }, (_, i) => `${i}${WORD}`)
  pair.run(['RPUSH', 'l', ...args])
  pair.run(['SADD', 's', ...args])
  pair.run(['ZADD', 'z', ...args.flatMap(member => ['1', member])])
  return pair
}

const MANY: readonly (readonly [key: string, args: (count: string) => ArgvBuilder])[] = [
  ['l', count => ['LPOP', 'l', count]],
  ['l', count => ['RPOP', 'l', count]],
  ['l', count => ['LMPOP', '1', 'l', 'LEFT', 'COUNT', count]],
  ['l', count => ['BLMPOP', '0', '1', 'l', 'RIGHT', 'COUNT', count]],
  ['l', count => ['LMOVEM', 'l', 'm', 'LEFT', 'LEFT', 'COUNT', count, 'BULK']],
  ['s', count => ['SPOP', 's', count]],
  ['z', count => ['ZPOPMIN', 'z', count]],
]

test('a pop removes nothing if its reply would be too large', () => {
  for (const [key, args] of MANY) {
    const pair = filled()
    for (const count of ['300', '999', '5000'])
      assert.match(String(pair.run(args(count), 20 * KiB)), TOO_LARGE, args(count).join(' '))
    assert.equal(pair.size(key), 1000)
    assert.doesNotMatch(String(pair.run(args('100'), 20 * KiB)), TOO_LARGE)
    assert.equal(pair.size(key), 900)
  }
})

test('nor does ZMPOP, whose members take more room', () => {
  const pair = filled()
  const pop = (count: string) =>
    String(pair.run(['ZMPOP', '1', 'z', 'MAX', 'COUNT', count], 20 * KiB))
  assert.match(pop('100'), TOO_LARGE)
  assert.doesNotMatch(pop('50'), TOO_LARGE)
  assert.equal(pair.size('z'), 950)
})

test('a transaction removes only what fits all its replies', () => {
  const takers: readonly ArgvBuilder[] = [
    ['LPOP', 'l'],
    ['RPOP', 'l'],
    ['SPOP', 's'],
    ['SPOP', 's', '2'],
    ['LPOP', 'l', '2'],
    ['ZPOPMIN', 'z'],
    ['ZPOPMAX', 'z', '2'],
  ]
  for (const args of takers) {
    const pair = filled()
    const replies = pair.transaction(new Array<ArgvBuilder>(500).fill(args), 20 * KiB) as unknown[]
    const done = replies.filter(reply => !TOO_LARGE.test(String(reply))).length
    const taken = done * Number(args[2] ?? 1)
    // 10 KiB of words, each with its frame.
    assert.ok(taken > 60 && taken < 100, `${args.join(' ')}: ${taken}`)
    assert.equal(pair.size(args[1] as string), 1000 - taken)
  }
})

test('GETDEL, GETSET and SET GET change nothing if their reply would be too large', () => {
  const takers: readonly ArgvBuilder[] = [
    ['GETDEL', 'x'],
    ['GETSET', 'x', 'new'],
    ['SET', 'x', 'new', 'GET'],
  ]
  for (const args of takers) {
    const pair = filled()
    pair.run(['SET', 'x', WORD.repeat(60)])
    pair.run(['SET', 'y', WORD.repeat(60)])
    const replies = pair.transaction([['GETDEL', 'y'], args], 20 * KiB) as unknown[]
    assert.equal(replies[0], WORD.repeat(60))
    assert.match(String(replies[1]), TOO_LARGE)
    assert.equal(pair.run(['GETDEL', 'x']), WORD.repeat(60))
  }
})

test('entries that the reply has no room for stay whose they are, also in a transaction', () => {
  const claims: readonly ArgvBuilder[] = [
    ['XCLAIM', 's', 'g', 'bob', '0', ...Array.from({ length: 50 }, (_, i) => `${i + 1}-1`)],
    ['XAUTOCLAIM', 's', 'g', 'bob', '0', '0', 'COUNT', '50'],
    ['XREADGROUP', 'GROUP', 'g', 'bob', 'CLAIM', '0', 'COUNT', '50', 'STREAMS', 's', '>'],
  ]
  for (const claim of claims) {
    const pair = new Pair()
    for (let i = 1; i <= 50; i += 1) pair.run(['XADD', 's', `${i}-1`, 'f', 'v'.repeat(KiB)])
    pair.run(['XGROUP', 'CREATE', 's', 'g', '0'])
    pair.run(['XREADGROUP', 'GROUP', 'g', 'ann', 'STREAMS', 's', '>'])
    const bytes = (reply: unknown): number => JSON.stringify(reply).length
    const one = bytes(pair.run(claim, 20 * KiB))
    assert.ok(one > 8 * KiB && one < 24 * KiB, `${claim[0]}: ${one}`)
    const many = bytes(pair.transaction(new Array(30).fill(claim), 40 * KiB))
    assert.ok(many > 8 * KiB && many < 24 * KiB, `${claim[0]}: ${many}`)
  }
})

test('an entry that is larger than any reply can still be claimed, alone', () => {
  for (const claim of [
    ['XAUTOCLAIM', 's', 'g', 'bob', '0', '0'],
    ['XCLAIM', 's', 'g', 'bob', '0', '1-1', '2-1'],
  ]) {
    const pair = new Pair()
    for (const id of ['1-1', '2-1']) pair.run(['XADD', 's', id, 'f', 'v'.repeat(30 * KiB)])
    pair.run(['XGROUP', 'CREATE', 's', 'g', '0'])
    pair.run(['XREADGROUP', 'GROUP', 'g', 'ann', 'STREAMS', 's', '>'])
    const reply = pair.run(claim, 20 * KiB) as unknown[]
    assert.equal((claim[0] === 'XCLAIM' ? reply : (reply[1] as unknown[])).length, 1, claim[0])
  }
})

test('a replica without the client delivers the same entries, whatever limits them @long', async () => {
  const limit = (name: string, max: number): fc.Arbitrary<string[]> =>
    fc.option(fc.integer({ min: 1, max })).map(n => (n === null ? [] : [name, String(n)]))
  const read = fc
    .tuple(
      limit('COUNT', 5),
      limit('MAXSIZE', 600),
      fc.constantFrom([], ['CLAIM', '0']),
      fc.constantFrom([], ['NOACK']),
      fc.constantFrom(['s', '>'], ['s', 't', '>', '>'], ['s', '0']),
      fc.integer({ min: 400, max: 5000 }),
    )
    .map(([count, size, claim, noAck, streams, replyBytes]) => ({
      words: ['XREADGROUP', 'GROUP', 'g', 'c', ...count, ...size, ...claim, ...noAck, 'STREAMS'],
      streams,
      replyBytes,
    }))
  const pairs = fc.array(fc.constantFrom('a', 'bb', WORD), { minLength: 1, maxLength: 4 })
  await fc.assert(
    fc.property(
      fc.array(pairs, { maxLength: 12 }),
      fc.array(read, { minLength: 1, maxLength: 6 }),
      (entries, reads) => {
        const pair = new Pair()
        for (const key of ['s', 't']) {
          pair.run(['XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM'])
          for (const words of entries) pair.run(['XADD', key, '*', ...words.flatMap(w => [w, w])])
        }
        for (const { words, streams, replyBytes } of reads)
          pair.run([...words, ...streams], replyBytes)
      },
    ),
    { seed: 7, numRuns: 100 },
  )
})
