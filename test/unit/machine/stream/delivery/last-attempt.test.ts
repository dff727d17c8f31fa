// An entry that crashes its consumers becomes a dead letter, and the entries that were read with it do not.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BACKLOG_LEVEL } from '../../../../../src/base/level.ts'
import { Wait } from '../../../../../src/base/wait.ts'
import { deliveredOf, entriesOf } from '../../../../support/delivery/answers.ts'
import { Leader } from '../../../../support/delivery/leader.ts'

const LEASE_MS = 300

class Queue extends Leader {
  open(key: string, entries: number, maxDeliveries: number): void {
    this.run(`XGROUP CREATE ${key} g 0 MKSTREAM`)
    this.run(`XGROUP CFGSET ${key} g LEASE ${LEASE_MS} MAXDELIVERIES ${maxDeliveries} BACKOFF 0 0`)
    for (let i = 1; i <= entries; i += 1) this.run(`XADD ${key} ${i}-0 n ${i}`)
  }

  read(consumer: string, rest = 'STREAMS q >'): string[] {
    return deliveredOf(this.run(`XREADGROUP GROUP g ${consumer} ${rest}`)).map(({ id }) => id)
  }

  endLeases(): void {
    this.passUntil(this.now + LEASE_MS)
  }

  /** Workers read all that they get, and die if 3-0 is among it. @returns the dead letters */
  work(): string[] {
    this.open('q', 5, 3)
    for (let worker = 0; worker < 10; worker += 1) {
      const held: string[] = []
      for (let ids = this.read(`w${worker}`); ids.length > 0; ids = this.read(`w${worker}`))
        held.push(...ids)
      if (held.includes('3-0')) this.endLeases()
      else for (const id of held) this.run(`XACK q g ${id}`)
    }
    return entriesOf(this.run('XRANGE {q}:dead:g - +')).map(({ field }) => String(field('@id')))
  }
}

/** 1-0 is first in line for its last attempt, and `busy` works on 2-0. */
function contested(): Queue {
  const q = new Queue()
  q.open('q', 3, 2)
  q.read('dead', 'COUNT 1 STREAMS q >')
  q.now += LEASE_MS - 1
  assert.deepEqual(q.read('busy', 'COUNT 1 STREAMS q >'), ['2-0'])
  q.passUntil(q.now + 1)
  return q
}

test('only the poison entry becomes a dead letter', () => {
  assert.deepEqual(new Queue().work(), ['3-0'])
})

test('at earlier cluster versions its batch goes with it', () => {
  const q = new Queue()
  q.level = BACKLOG_LEVEL
  assert.deepEqual(q.work(), ['1-0', '2-0', '3-0', '4-0', '5-0'])
})

test('entries that were only nacked make their last attempt together', () => {
  const q = new Queue()
  q.open('q', 2, 2)
  q.read('a')
  q.run('XNACK q g FAIL IDS 2 1-0 2-0')
  assert.deepEqual(q.read('a'), ['1-0', '2-0'])
})

for (const [how, line] of [
  ['it has finished its work', 'XACK q g 2-0'],
  ['another consumer has claimed its work', 'XCLAIM q g other 0 2-0 JUSTID'],
  ['another consumer makes the attempt', 'XREADGROUP GROUP g other STREAMS q >'],
] as const)
  test(`a busy consumer waits behind a last attempt, and is woken when ${how}`, () => {
    const q = contested()
    const wait = q.outcome('XREADGROUP GROUP g busy BLOCK 0 CLAIM 1 STREAMS q >')
    assert.ok(wait instanceof Wait && wait.dueAt === 0, 'it does not try again by itself')
    q.machine.blocking.takeReadyKeys()
    q.run(line)
    assert.deepEqual(q.machine.blocking.takeReadyKeys(), ['q'])
    assert.deepEqual(q.read('busy'), line.startsWith('XREAD') ? ['3-0'] : ['1-0'])
  })

test('in a read of several streams a last attempt comes first, and alone', () => {
  const q = contested()
  q.open('{q}high', 1, 2)
  assert.deepEqual(q.run('XREADGROUP GROUP g a STREAMS {q}high q > >'), [
    ['q', [['1-0', ['n', '1']]]],
  ])
})

test('a last attempt whose dead letter has to wait does not stop its consumer', () => {
  const q = new Queue()
  q.open('q', 1, 2)
  for (let i = 0; i < 2; i += 1) {
    assert.deepEqual(q.read('a'), ['1-0'])
    q.run('SET {q}:dead:g text')
    q.endLeases()
  }
  q.run('XADD q 2-0 n 2')
  assert.deepEqual(q.read('a'), ['2-0'])
})
