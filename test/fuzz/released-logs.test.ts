// The logs of released builds replay as they did for those builds.
//
// A failure means that a command has changed without a cluster version (src/base/level.ts). Keep its old rule for
// entries of the earlier versions. SLOTCAST_RELEASED_LOGS sets the number of random logs.
//
// SLOTCAST_TEST_FULL=1 plays every write for the older releases too, and every cluster version.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { EXTENTS_LEVEL, UNDO_LEVEL } from '../../src/base/level.ts'
import { moveCommand } from '../../src/base/move-steps.ts'
import {
  type Build,
  earlierBuild,
  LAST_RELEASE,
  NO_EARLIER_BUILD,
  RELEASE_0_1,
  RELEASE_0_2,
  RELEASES,
  releasesFrom,
} from '../support/earlier-build.ts'
import { IS_FULL } from '../support/full.ts'
import { loadBuild, type ReleasedBuild, writesOf } from './released-build.ts'
import { fromProducer, type Part, ReleasedLog, transaction } from './released-log.ts'
import { NUMBER_USES, NUMBERS, run, runLimited, STOPPED_SCRIPTS } from './released-scripts.ts'
import { playKeyStates, RandomSteps } from './released-steps.ts'

const { SLOTCAST_RELEASED_LOGS = '4' } = process.env
const STEPS = 400
/** A few writes, such as LSET, seldom succeed by chance. */
const MORE_LOGS_MAX = 40
const KIB = 1024
const MIB = 1024 * KIB

async function released(build: Build): Promise<ReleasedBuild | null> {
  const directory = earlierBuild(build)
  return directory === null ? null : loadBuild(directory, build.level)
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

/** Leaves a stream with an extent for the random commands. */
function closeExtents(log: ReleasedLog): void {
  log.append([log.must('slotcast.block-entries', 2)])
  for (const id of ['1', '2']) {
    log.append(times(9, i => log.must('xadd', 's', '*', 'f', i)))
    log.append([log.must('slotcast.close', 's', id.repeat(16), 1)])
  }
  const [extent] = log.replayed.namedExtents()
  log.append([log.must('slotcast.rewrite', 's', extent?.name ?? assert.fail('no extent'))])
  log.compare()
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

const first = await released(RELEASE_0_1)

describe('a log of 0.1', { skip: first === null && NO_EARLIER_BUILD }, () => {
  const build = first as ReleasedBuild
  const newLog = () => new ReleasedLog(build, 1, 0)
  const of = (id: string, sequence: number, part: Part) =>
    fromProducer({ id, epoch: 1, sequence }, part)

  if (IS_FULL)
    test('with random commands, among them every write', () => {
      playEveryWrite(build, seed => playRandom(seed, newLog(), false))
    })
  else test('with random commands', () => void playRandom(1, newLog(), false))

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

for (const release of releasesFrom(RELEASE_0_2)) {
  const build = await released(release)
  describe(`a log of ${release.name}`, { skip: build === null && NO_EARLIER_BUILD }, () => {
    testLogs(release, build as ReleasedBuild)
    test('with scripts that store the replies to the options of jobs', () =>
      storeReplies(new ReleasedLog(build, release.level, 64 * MIB)))
  })
}

/** The options are errors before 0.4. */
function storeReplies(log: ReleasedLog): void {
  const script = "redis.call('RPUSH', 'replies', cjson.encode(redis.pcall(unpack(ARGV)))) return 1"
  log.append([log.must('xgroup', 'create', 'q', 'workers', '0', 'MKSTREAM')])
  for (const line of [
    'XADD q JOB 9 * id a',
    'XADD q JOB x * id a',
    'XADD q JOB 9 TABLE * id b',
    'XADD q TABLE * id b',
    'XADD q JOB 9 TABLE DELAY 5 * data 1 id b',
    'XADDMANY q 1 JOB 9 TABLE * 1 id b',
    'XADDMANY q 2 JOB 9 TABLE * 1 id b 1 id c',
    'XADD q JOB 9 * id d id-unique always id-replace 1 id-request r',
    'XJOB SHORTEN q 5',
    'XJOB EXPIRE q 5 a',
    'XJOB DESCRIBE q',
    'XADD q SKIP * id a',
    'XACK q workers RESULTS 1-0 VALUE 1',
    'XACK q workers OWNER w DELIVERY 1 SERIES 1-0 1',
    'XNACK q workers FAIL IDS 1 1-0 DELIVERY 1',
    'XCLAIM q workers w RENEW 1-0 1 2',
    'XREADGROUP GROUP workers w PEEK COUNT x STREAMS q >',
    'XGROUP CFGSET q workers PIN LEASE 5',
    'XCFGSET q JOBTIMEOUT 5',
    'XJOB HELP',
    'XJOB JOIN q workers a {}',
    'XJOB DEFINE q',
    'XADD q TENANTS * @tenant t',
    'XADD q TENANTS 5-0 @tenant t',
    'XADD q TENANTS TTL 5 * @tenant t',
    'XADD q DELAY 5 TENANTS * @tenant t',
    'XADDMANY q 1 TENANTS * 1 @tenant t',
    'XGROUP CREATE q audit 0',
    'XGROUP CFGSET q audit LEASE 5',
    'XADD q JOB 9000 * id e tenant t @tenant t @from 1-1',
    'XADD {q}:@tenant:t * f v',
    'XJOB TENANT q t {}',
    'XJOB DESCRIBE q',
    'XJOB WAIT q e 5 TENANT t',
    ...['GET', 'RETRY', 'REMOVE'].flatMap(verb =>
      ['ID e TENANT t', 'ENTRY x', 'ENTRY tenant:t:1-1', 'ID e GROUP audit', 'ID e'].map(
        job => `XJOB ${verb} q ${job}`,
      ),
    ),
  ]) {
    assert.deepEqual(log.append([log.must(...run(script, line.split(' ')))]), [1])
    assert.doesNotThrow(() => log.compare(), line)
  }
}

function testLogs(release: Build, build: ReleasedBuild): void {
  const newLog = (level = release.level) => new ReleasedLog(build, level, 64 * MIB)

  if (IS_FULL || release === LAST_RELEASE) {
    test('with random commands, among them every write', () => {
      playEveryWrite(build, seed => {
        const log = newLog()
        // Then some commands find no room for their replies.
        if (seed % 4 === 0) log.replyBytes = 2 * KIB
        const { buffer } = moveCommand({ kind: 'own', ranges: [{ first: 0, last: 16383 }] })
        if (seed % 2 === 0) log.append([{ bytes: buffer, text: 'own', name: null }])
        if (release.level >= EXTENTS_LEVEL) closeExtents(log)
        return playRandom(seed, log, seed % 2 === 1)
      })
    })

    test('with each write on keys that are missing, expired or of another type', () =>
      playKeyStates(newLog()))
  } else test('with random commands', () => void playRandom(1, newLog(), true))

  test('of a cluster that has not reached its highest version', () => {
    for (let level = 1; level < release.level; level += 1)
      if (IS_FULL || RELEASES.some(earlier => earlier.level === level))
        playRandom(level, newLog(level), level >= 5)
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
      // A script whose reply is too deep has run to its end.
      const isUndone = release.level >= UNDO_LEVEL && !bound.endsWith('reply')
      const words = isUndone ? runLimited(text, bound === 'memory' ? 0 : 30, 16) : run(text)
      const [reply] = log.append([log.must(...words)])
      assert.match(String(reply), /^!ERR/)
      const written = transaction([log.must('exists', 'ready', 'rounds', 'held', 'deep')])
      assert.deepEqual(log.append([written]), [[isUndone ? 0 : 1]])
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
    // From then on, each entry has its last attempt alone.
    const rounds = release.level < UNDO_LEVEL ? 3 : 7
    for (let round = 0; round < rounds; round += 1) {
      log.append([log.must('xreadgroup', 'GROUP', 'g', `w${round}`, 'STREAMS', 'q', '>')])
      log.now += 10_000
      log.tidy()
      log.compare()
    }
    assert.deepEqual(log.append([transaction([log.must('xlen', '{q}:dead')])]), [[5]])
    log.restart()
  })
}
