// A failed job keeps its attempts and its last error, on every replica alike and within bounds of their own.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../../src/base/argv.ts'
import { UNBOUNDED } from '../../../../../src/base/grant.ts'
import { FAILURES_LEVEL } from '../../../../../src/base/level.ts'
import { type AttemptInfo, type JobInfo, jobIn } from '../../../../../src/broker/jobs/replies.ts'
import { quotedWords } from '../../../../../src/broker/stats/monitor-line.ts'
import { loggedWords, textsOf } from '../../../../../src/broker/stats/slow-log.ts'
import type { Reply } from '../../../../../src/machine/replies/reply.ts'
import { xnack } from '../../../../../src/machine/stream/commands/xnack.ts'
import { Prng } from '../../../../sim/prng.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { commandOf, Leader, payloadOf, shown } from '../../../../support/delivery/leader.ts'
import { Move, rangesOfTags, Shard } from '../../shard.ts'

const KiB = 1024
const MiB = KiB * KiB
const LONG = 's'.repeat(5_000)

class Queue extends Leader {
  readonly followers = new Followers(this, new Prng('story'), 1)

  constructor(jobs: number, level = FAILURES_LEVEL) {
    super()
    this.level = level
    if (jobs <= 2) this.onEntry = (entry, outcomes) => this.followers.follow(entry, outcomes)
    for (const group of ['workers', 'audit']) {
      this.run(`XGROUP CREATE q ${group} 0 MKSTREAM`)
      this.run(`XGROUP CFGSET q ${group} LEASE 1000 BACKOFF 100 100 MAXDELIVERIES 3`)
    }
    this.all(jobs, 'XADD q #-0 data 1')
  }

  /** Runs `line` in one entry for each number up to `count`. */
  all(count: number, line: string): unknown[] {
    const lines = Array.from({ length: count }, (_, i) => line.replace('#', String(i + 1)))
    return this.apply(lines.map(commandOf)).map(shown)
  }

  read(group = 'workers'): void {
    this.run(`XREADGROUP GROUP ${group} "w 1" STREAMS q >`)
  }

  job(selector: string): JobInfo {
    return jobIn(this.outcome(`XJOB GET q ENTRY ${selector}`) as Reply) as JobInfo
  }

  letters(): string[][] {
    return (this.run('XRANGE {q}:dead:workers - +') as [string, string[]][]).map(([, all]) => all)
  }
}

for (const group of ['workers', 'audit'])
  test(`a job of ${group} tells its story in every state, until it is retried by hand`, () => {
    const queue = new Queue(1)
    const attempts: AttemptInfo[] = []
    const check = (state: string, stack: string | undefined): void => {
      const job = queue.job(`1-0 GROUP ${group}`)
      assert.deepEqual(
        [job.state, job.group, job.failure?.stack, job.attempts],
        [state, group, stack, attempts],
      )
    }
    const attempt = (reason: string, stack?: string): void => {
      const startedAt = queue.now
      queue.now += 30
      queue.run(`XCLAIM q ${group} "w 1" RENEW 1-0 ${attempts.length + 1} ""`)
      queue.passUntil(queue.now + (stack === undefined ? 1000 : 20))
      if (stack) queue.run(`XNACK q ${group} FAIL IDS 1 1-0 REASON "${reason}" FAILURE ${stack}`)
      attempts.push({ worker: 'w 1', startedAt, endedAt: queue.now, reason })
    }
    queue.read(group)
    check('running', undefined)
    attempt('HTTP 500 again', 'first')
    check('delayed', 'first')
    queue.now += 100
    check('waiting', 'first')
    queue.read(group)
    check('running', 'first')
    attempt('lease')
    check('delayed', undefined)
    queue.now += 100
    queue.read(group)
    attempt('no', 'last')
    check('dead', 'last')
    assert.equal(queue.run(`XJOB RETRY q ENTRY 1-0 GROUP ${group}`), 1)
    assert.deepEqual(queue.run('XREVRANGE q + - COUNT 1'), [[`${queue.now}-0`, ['data', '1']]])
    queue.followers.compare()
  })

test('stacks have a bound of their own, count as memory, and displace no attempt', () => {
  const count = 4_500
  const queue = new Queue(count)
  queue.read()
  const before = Number(queue.run('MEMORY USAGE q'))
  const ids = (from: number) => Array.from({ length: 500 }, (_, i) => `${from + i}-0`).join(' ')
  for (let from = 1; from < count; from += 500)
    assert.equal(queue.run(`XNACK q workers FAIL IDS 500 ${ids(from)} FAILURE ${LONG}`), 500)
  const grown = Number(queue.run('MEMORY USAGE q')) - before
  assert.ok(grown > 16 * MiB && grown < 18 * MiB, `${grown} bytes`)
  const [first, last] = [queue.job('1-0'), queue.job(`${count}-0`)]
  assert.deepEqual([first.failure?.truncated, last.failure, last.attempts.length], [true, null, 1])
  queue.run(`XNACK q workers FATAL IDS 1 ${count}-0 FAILURE final`)
  assert.equal(queue.job(`${count}-0`).failure?.stack, 'final')
  queue.all(count, 'XACK q workers #-0')
  assert.ok(Number(queue.run('MEMORY USAGE q')) < before)
})

test('the stacks of an entry take nothing of what its failures need', () => {
  const outcomes = ['', `FAILURE ${LONG}`].map(option => {
    const queue = new Queue(100)
    queue.read()
    queue.grant = { bytes: 32 * KiB, isShort: false }
    const replies = queue.all(100, `XNACK q workers FATAL IDS 1 #-0 ${option}`)
    return { replies, stacks: queue.letters().filter(all => all.includes('@failure')).length }
  })
  assert.deepEqual(outcomes[1]?.replies, outcomes[0]?.replies)
  assert.deepEqual(
    outcomes.map(({ stacks }) => stacks),
    [0, 1],
  )
})

test('a failure without memory counts, and leaves no stack of an earlier one', () => {
  const queue = new Queue(1)
  queue.read()
  queue.run('XNACK q workers FAIL IDS 1 1-0 DELAY 0 FAILURE first')
  queue.read()
  queue.grant = { bytes: 0, isShort: true }
  assert.equal(queue.run('XNACK q workers FAIL IDS 1 1-0 FAILURE second'), 1)
  assert.partialDeepStrictEqual(queue.job('1-0'), { state: 'delayed', failure: null })
})

test('the target of a move keeps the same stacks as its source', () => {
  const ranges = rangesOfTags(['q'])
  const [source, target] = [Shard.owning(ranges), Shard.owning([])] as const
  const apply = (lines: string[], grant = UNBOUNDED): void => {
    source.index += 1
    const payload = payloadOf(source.now, lines.map(commandOf), FAILURES_LEVEL, grant)
    source.machine.apply(payload, source.index, [])
  }
  const move = new Move(source, target, ranges)
  apply(['XGROUP CREATE q g 0 MKSTREAM', 'XADD q 1-0 f v', 'XGROUP CFGSET q g LEASE 100'])
  const nacks = Array<string>(5).fill(`XNACK q g FATAL IDS 1 1-0 FORCE FAILURE ${LONG}`)
  apply(nacks, { bytes: 40 * KiB, isShort: false })
  move.finish()
  const letters = JSON.stringify(target.run('XRANGE', '{q}:dead:g', '-', '+'))
  assert.deepEqual([letters.match(/@key/g)?.length, letters.match(/@failure/g)?.length], [5, 2])
})

test('a dump has the bytes of earlier levels', () => {
  const dumps = [FAILURES_LEVEL - 1, FAILURES_LEVEL].map(level => {
    const queue = new Queue(1, level)
    queue.read('audit')
    queue.now += 5
    queue.run('XCLAIM q audit "w 1" RENEW 1-0 1 ""')
    const option = level === FAILURES_LEVEL ? 'FAILURE stack' : ''
    assert.equal(queue.run(`XNACK q audit FAIL IDS 1 1-0 ${option}`), 1)
    return queue.run('DUMP q')
  })
  assert.deepEqual(dumps[1], dumps[0])
})

test('an earlier level knows no FAILURE, and writes the notes that it always did', () => {
  const queue = new Queue(1, FAILURES_LEVEL - 1)
  queue.read()
  const refusal = queue.run('XNACK q workers FATAL IDS 1 1-0 FAILURE stack')
  assert.equal(refusal, "!ERR Unrecognized XNACK option 'FAILURE'")
  queue.run('XNACK q workers FATAL IDS 1 1-0')
  assert.deepEqual(queue.letters()[0]?.slice(-2), ['@notes', '8'])
  queue.level = FAILURES_LEVEL
  queue.run('XADD q * data 2')
  const attempt = { worker: 'w 1', startedAt: 0, endedAt: queue.now, reason: 'rejected' }
  assert.deepEqual(queue.job(`dead:${queue.now}-0`).attempts, [attempt])
})

test('notes that a client has written are read within the same bounds', () => {
  const queue = new Queue(0)
  const notes = `@history "${'w 1 why\\n'.repeat(5_000)}x" @times -1-x @failure ${LONG.repeat(9)}`
  queue.run(`XADD {q}:dead:workers 1-0 data 1 @key q @group workers ${notes} @notes 5`)
  const { failure, attempts } = queue.job('dead:1-0')
  assert.ok(failure?.truncated && failure.stack.length < 4 * KiB)
  assert.ok(attempts.length <= 8)
})

test('a leader without room takes out the stack alone, and monitors never show it', () => {
  const words = 'XNACK q failure FAIL REASON failure IDS 1 1-0'.split(' ')
  const argv = Argv.of(...words, 'FAILURE', 'secret', 'failure', 'secret')
  const leanOf = (shortage: 'full' | 'groups') =>
    textsOf(xnack.lean?.(argv, () => shortage) as Argv)
  assert.deepEqual(leanOf('full'), words)
  assert.deepEqual(leanOf('groups'), [...words, 'FINALFAILURE', 'secret', 'FINALFAILURE', 'secret'])
  assert.equal(
    xnack.lean?.(argv, () => null),
    null,
  )
  for (const line of [
    quotedWords(xnack, argv),
    loggedWords(xnack as never, textsOf(argv), argv.count),
  ])
    assert.doesNotMatch(String(line), /secret/)
})

test('FINALFAILURE is kept only in a dead letter', () => {
  const queue = new Queue(2)
  queue.read()
  queue.run('XNACK q workers FAIL IDS 1 1-0 FINALFAILURE one')
  queue.run('XNACK q workers FATAL IDS 1 2-0 FINALFAILURE two')
  assert.deepEqual([queue.job('1-0').failure, queue.job('2-0').failure?.stack], [null, 'two'])
})
