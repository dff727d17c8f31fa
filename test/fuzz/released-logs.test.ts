// The logs of released builds replay as they did for those builds.
//
// A failure means that a command has changed without a cluster version (src/base/level.ts). Keep its old rule for
// entries of the earlier versions. SLOTCAST_RELEASED_LOGS sets the number of random logs.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import type { Level } from '../../src/base/level.ts'
import { moveCommand } from '../../src/base/move-steps.ts'
import {
  earlierBuild,
  FIRST_RELEASE,
  LAST_RELEASE,
  NO_EARLIER_BUILD,
} from '../support/earlier-build.ts'
import { loadBuild, type ReleasedBuild, writesOf } from './released-build.ts'
import { fromProducer, type Part, ReleasedLog, transaction } from './released-log.ts'
import { NUMBER_USES, NUMBERS, run, STOPPED_SCRIPTS } from './released-scripts.ts'
import { playKeyStates, RandomSteps } from './released-steps.ts'

const { SLOTCAST_RELEASED_LOGS = '4' } = process.env
const STEPS = 400
/** A few writes, such as LSET, seldom succeed by chance. */
const MORE_LOGS_MAX = 40
const KIB = 1024
const MIB = 1024 * KIB

async function released(commit: string, level: Level): Promise<ReleasedBuild | null> {
  const directory = earlierBuild(commit)
  return directory === null ? null : loadBuild(directory, level)
}

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i))
}

/** @returns the commands that have succeeded */
function playRandom(seed: number, log: ReleasedLog, hasDatabases: boolean): Iterable<string> {
  new RandomSteps(log, seed, hasDatabases).play(STEPS)
  log.restart()
  return log.done
}

/** Plays a log for each seed, and goes on until each write of `build` has succeeded. */
function playEveryWrite(build: ReleasedBuild, play: (seed: number) => Iterable<string>): void {
  const count = Number(SLOTCAST_RELEASED_LOGS)
  const writes = writesOf(build)
  const done = new Set<string>()
  for (let seed = 1; seed <= count + MORE_LOGS_MAX; seed += 1) {
    for (const name of play(seed)) done.add(name)
    if (seed >= count && writes.every(name => done.has(name))) break
  }
  assert.deepEqual([...done].sort(), writes)
}

const first = await released(FIRST_RELEASE, 1)
const last = await released(LAST_RELEASE, 6)

describe(`a log of ${FIRST_RELEASE}`, { skip: first === null && NO_EARLIER_BUILD }, () => {
  const build = first as ReleasedBuild
  const newLog = () => new ReleasedLog(build, 1, 0)
  const of = (id: string, sequence: number, part: Part) =>
    fromProducer({ id, epoch: 1, sequence }, part)

  test('with random commands, among them every write', () => {
    playEveryWrite(build, seed => playRandom(seed, newLog(), false))
  })

  test('with each write on keys that are missing, expired or of another type', () =>
    playKeyStates(newLog()))

  test('with SPOP of any share of a set, also after SRANDMEMBER has drawn numbers', () => {
    const log = newLog()
    for (const size of [10, 300, 3000])
      for (const count of [1, 3, size / 2, size - 1, size]) {
        log.append([log.must('sadd', 'a', ...times(size, i => `m${i}`))])
        const both = transaction([log.must('srandmember', 'a', count), log.must('spop', 'a', 2)])
        log.append([of('p', size * size + count, both), log.must('spop', 'a', count)])
        log.compare()
      }
    log.restart()
  })

  test('with pops and reads of groups that are too large for a reply of later builds', () => {
    const log = newLog()
    const empty = times(10_000, () => '')
    const push = log.must('rpush', 'l', ...empty)
    const add = log.must('xadd', 's', '*', ...empty)
    log.append(times(150, () => push))
    log.append([log.must('xgroup', 'create', 's', 'g', '0', 'MKSTREAM')])
    log.append(times(150, () => add))
    log.appendUnheard([
      transaction([log.must('lpop', 'l', 1_499_999)]),
      transaction([log.must('xreadgroup', 'GROUP', 'g', 'ann', 'STREAMS', 's', '>')]),
      transaction([log.must('xautoclaim', 's', 'g', 'bob', 0, '-')]),
    ])
    log.compare()
  })

  test('with more producers than later builds admit, of which the forgotten ones repeat a command', () => {
    const log = newLog()
    const incr = log.must('incr', 'n')
    log.appendUnheard(times(66_000, i => of(`p${i}`, 1, incr)))
    const oldest = 66_000 - 4096
    const replies = log.append(
      [oldest, oldest - 1, oldest + 1, oldest].map(i => of(`p${i}`, 1, incr)),
    )
    assert.deepEqual(replies, [oldest + 1, 66_001, 66_002, oldest + 1])
    log.compare()
  })

  test('with a late command of a producer, whose number later builds would have forgotten', () => {
    const log = newLog()
    const getset = log.must('getset', 'x', 'v'.repeat(240))
    log.append(times(1000, i => of('p', i + 2, getset)))
    assert.deepEqual(log.append([of('p', 1, log.must('incr', 'n'))]), [1])
    log.append(times(100, i => of('p', i + 2000, log.must('getset', 'x', 'v'.repeat(3000)))))
    log.restart()
  })
})

describe(`a log of ${LAST_RELEASE}`, { skip: last === null && NO_EARLIER_BUILD }, () => {
  const build = last as ReleasedBuild
  const newLog = (level = 6) => new ReleasedLog(build, level, 64 * MIB)

  test('with random commands, among them every write', () => {
    playEveryWrite(build, seed => {
      const log = newLog()
      // Then some commands find no room for their replies.
      if (seed % 4 === 0) log.replyBytes = 2 * KIB
      const { buffer } = moveCommand({ kind: 'own', ranges: [{ first: 0, last: 16383 }] })
      if (seed % 2 === 0) log.append([{ bytes: buffer, text: 'own', name: null }])
      return playRandom(seed, log, seed % 2 === 1)
    })
  })

  test('with each write on keys that are missing, expired or of another type', () =>
    playKeyStates(newLog()))

  test('of a cluster that has not reached its highest version', () => {
    for (let level = 1; level <= 5; level += 1) playRandom(level, newLog(level), level === 5)
  })

  test('with fractional and huge numbers that scripts pass to commands', () => {
    const log = newLog()
    for (const number of NUMBERS)
      for (const use of NUMBER_USES) {
        log.append([log.must(...run(`local n = ${number} ${use}`))])
        log.compare()
      }
    log.restart()
  })

  for (const [bound, text] of Object.entries(STOPPED_SCRIPTS))
    test(`with a script that is stopped halfway by the bound on ${bound}`, () => {
      const log = newLog()
      log.append([log.must('zadd', 'due', ...times(400, i => i >> 1))])
      const [reply] = log.append([log.must(...run(text))])
      assert.match(String(reply), /^!ERR/)
      const written = transaction([log.must('exists', 'ready', 'rounds', 'held', 'deep')])
      assert.deepEqual(log.append([written]), [[1]])
      log.restart()
    })

  test('with a batch whose leases end until all its entries are dead letters', () => {
    const log = newLog()
    log.append([
      log.must('xgroup', 'create', 'q', 'g', '0', 'MKSTREAM'),
      log.must(
        'xgroup',
        'cfgset',
        'q',
        'g',
        'LEASE',
        300,
        'MAXDELIVERIES',
        3,
        'DEADLETTER',
        '{q}:dead',
      ),
      ...times(5, i => log.must('xadd', 'q', '*', 'job', i)),
    ])
    for (let round = 0; round < 3; round += 1) {
      log.append([log.must('xreadgroup', 'GROUP', 'g', `w${round}`, 'STREAMS', 'q', '>')])
      log.now += 10_000
      log.tidy()
      log.compare()
    }
    assert.deepEqual(log.append([transaction([log.must('xlen', '{q}:dead')])]), [[5]])
    log.restart()
  })
})
