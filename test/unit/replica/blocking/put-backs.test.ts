// Pops whose clients had left when they were applied: lists and sorted sets become what they were.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import type { ProducerMark } from '../../../../src/base/producer-mark.ts'
import { Wait } from '../../../../src/base/wait.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { ProposalBatch } from '../../../../src/replica/batch.ts'
import { PutBacks } from '../../../../src/replica/blocking/put-backs.ts'
import type { Requester } from '../../../../src/replica/ports.ts'
import { Runner } from '../../machine/run.ts'

const gone: Requester<Reply> = { closed: true, answer() {}, fail() {} }

class Rig {
  readonly #runner = new Runner()
  readonly #putBacks = new PutBacks<Reply>(this.#runner.machine.blocking)
  #index = 0

  /** One entry, of which nobody hears. */
  apply(commands: readonly Argv[], producer: ProducerMark | null = null): void {
    const batch = new ProposalBatch<Reply>()
    for (const argv of commands) batch.add(gone, 0, argv, producer)
    const sealed = batch.seal(0)
    const outcomes: (Reply | Wait)[] = []
    this.#index += 1
    this.#runner.machine.apply(sealed.payload, this.#index, outcomes)
    for (const [i, outcome] of outcomes.entries())
      if (!(outcome instanceof Wait)) this.#putBacks.note(sealed, i, outcome)
  }

  say(...lines: readonly string[]): void {
    this.apply(lines.map(line => Argv.of(...line.split(' '))))
  }

  putBack(): void {
    const commands = this.#putBacks.take()
    if (commands.length > 0) this.apply(commands)
    assert.deepEqual(this.#putBacks.take(), [], 'it is put back once')
  }

  list(key: string): unknown {
    return this.#runner.run('LRANGE', key, 0, -1)
  }

  sortedSet(key: string): unknown {
    return this.#runner.run('ZRANGE', key, 0, -1, 'WITHSCORES')
  }
}

const LETTERS = ['a', 'b', 'c', 'd', 'e']

for (const pops of [
  ['BLPOP l 0'],
  ['BRPOP none l 0'],
  ['BLMPOP 0 1 l LEFT COUNT 3'],
  ['BLMPOP 0 2 none l RIGHT COUNT 9'],
  ['BLPOP l 0', 'BRPOP l 0', 'BLMPOP 0 1 l LEFT COUNT 2', 'BLPOP l 0'],
])
  test(`a list is as it was after ${pops.join(', ')} for clients that are gone`, () => {
    const rig = new Rig()
    rig.say(`RPUSH l ${LETTERS.join(' ')}`)
    // Also over several entries of one turn.
    for (const pop of pops) rig.say(pop)
    assert.notDeepEqual(rig.list('l'), LETTERS)
    rig.putBack()
    assert.deepEqual(rig.list('l'), LETTERS)
  })

test('a pop of more elements than one command takes is put back in order', () => {
  const rig = new Rig()
  const elements = Array.from({ length: 5_000 }, (_, i) => `${i}`)
  rig.say(`RPUSH l ${elements.join(' ')}`)
  for (const side of ['LEFT', 'RIGHT']) {
    rig.say(`BLMPOP 0 1 l ${side} COUNT 4999`)
    rig.putBack()
    assert.deepEqual(rig.list('l'), elements, side)
  }
})

test('moves, pops that do not wait, and pops of a producer are not put back', () => {
  const rig = new Rig()
  rig.say('RPUSH l a b c d')
  rig.say('LPOP l', 'BLMOVE l m LEFT LEFT 0', 'BLPOP none 1')
  rig.apply([Argv.of('BLPOP', 'l', '0')], { id: 'p', epoch: 1, sequence: 1 })
  rig.putBack()
  assert.deepEqual([rig.list('l'), rig.list('m')], [['d'], ['b']])
})

const SCORED = ['low', '-inf', 'a', '0.1', 'b', '0.1', 'c', '1700000000001', 'high', 'inf']

function withSortedSet(): Rig {
  const rig = new Rig()
  for (let i = 0; i < SCORED.length; i += 2) rig.say(`ZADD z ${SCORED[i + 1]} ${SCORED[i]}`)
  return rig
}

for (const pop of [
  'BZPOPMIN z 0',
  'BZPOPMAX none z 0',
  'BZMPOP 0 1 z MIN',
  'BZMPOP 0 1 z MAX COUNT 9',
])
  test(`a sorted set is as it was after ${pop} for a client that is gone`, () => {
    const rig = withSortedSet()
    rig.say(pop)
    assert.notDeepEqual(rig.sortedSet('z'), SCORED)
    rig.putBack()
    assert.deepEqual(rig.sortedSet('z'), SCORED)
  })

test('a member that was added again keeps its newer score', () => {
  const rig = withSortedSet()
  rig.say('BZPOPMIN z 0', 'ZADD z 0 low')
  rig.putBack()
  assert.deepEqual(rig.sortedSet('z'), SCORED.with(1, '0'))
})

test('more members than one command takes are put back', () => {
  const rig = new Rig()
  const words = Array.from({ length: 6_000 }, (_, i) => `${i >> 1}`)
  rig.say(`ZADD z ${words.join(' ')}`, 'BZMPOP 0 1 z MIN COUNT 2999')
  rig.putBack()
  assert.deepEqual(rig.sortedSet('z'), words)
})
