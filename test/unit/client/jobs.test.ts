// Workers and calls on jobs, at nodes that are old, hang or break.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Metadata, status } from '@grpc/grpc-js'
import { msOf } from '../../../src/client/consume/duration.ts'
import { ReplyError } from '../../../src/client/errors.ts'
import { rememberWordOf } from '../../../src/client/jobs/new-job.ts'
import {
  JobServiceAddResponse,
  JobServiceService,
} from '../../../src/gen/slotcast/v1/job_service.ts'
import { JobServiceWorkResponse } from '../../../src/gen/slotcast/v1/work.ts'
import { REMEMBER_DEFAULT } from '../../../src/machine/stream/jobs/format.ts'
import { eventually, until } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const { add, work, get, remove, locate } = JobServiceService

test('a status without the trailer of a node is a broken call, which a removal does not repeat', () =>
  PlayedCluster.run(1, async cluster => {
    const calls = { get: 0, remove: 0 }
    const noRoute = { code: status.UNIMPLEMENTED }
    cluster.node(1).serve(
      { get, remove },
      {
        get: (_, answer) => answer(++calls.get < 3 ? noRoute : null, {}),
        remove: (_, answer) => answer(++calls.remove < 2 ? noRoute : null, {}),
      },
    )
    const queue = (await cluster.client()).queue('q')
    assert.equal(await queue.get('a'), undefined)
    await assert.rejects(queue.remove('a'), { code: 'INDOUBT' })
    assert.deepEqual(calls, { get: 3, remove: 1 })
  }))

test('a read leaves a node that hangs, and a removal is repeated only if it was not sent', () =>
  PlayedCluster.run(2, async cluster => {
    let removals = 0
    cluster.node(1).serve({ get, remove }, { get() {}, remove: () => cluster.node(1).kill() })
    cluster.node(2).serve(
      { get, remove },
      {
        get: (_, answer) => answer(null, {}),
        remove: (_, answer) => answer(null, { removed: ++removals === 1 }),
      },
    )
    const queue = (await cluster.client({ silenceMs: 1_000 })).queue('q')
    cluster.node(1).ignoresQuestions = true
    assert.equal(await queue.get('a'), undefined)
    await assert.rejects(queue.remove('a'), { code: 'INDOUBT' })
    assert.equal(await queue.remove('a'), true)
  }))

test('a slow call stays at a node that answers others', () =>
  PlayedCluster.run(1, async cluster => {
    const node = cluster.node(1)
    const answers = []
    node.serve({ get }, { get: (_, answer) => answers.push(answer) })
    const read = (await cluster.client({ silenceMs: 1_000 })).queue('q').get('a')
    const enough = node.questions + 3
    await until(() => node.questions >= enough || answers.length > 1, 'three probes', 30_000)
    for (const answer of answers) answer(null, {})
    assert.deepEqual([await read, answers.length], [undefined, 1])
  }))

test('a worker takes its unconfirmed jobs from a silent node to another, in bounded frames', () =>
  PlayedCluster.run(2, async cluster => {
    const tokens = ['a', 'b', 'c', 'd', 'e']
    const jobs = tokens.map(token => ({
      token,
      queue: 'q',
      data: Buffer.from('1'),
      keepResult: true,
    }))
    const frames = [[], []]
    const outcomesAt = i => frames[i].flatMap(frame => frame.outcomes.map(each => each.token))
    for (const [i, node] of cluster.nodes.entries()) {
      const receive = (call, frame) => {
        const say = values => call.write(JobServiceWorkResponse.fromPartial(values))
        frames[i].push(frame)
        if (frame.open) say({ ready: true, jobs: i === 0 ? jobs : [], ping: { seconds: 60n } })
        if (i === 0 && frame.outcomes.at(-1)?.token === 'e')
          say({ confirmed: ['a'], ping: { nanos: 1e8 } })
        if (!frame.drain) return
        say({ confirmed: tokens })
        call.end()
      }
      node.serve({ work }, { work: call => call.on('data', frame => receive(call, frame)) })
    }
    const queue = (await cluster.client()).queue('q')
    const worker = queue.work(() => 'x'.repeat(1_000_000), { concurrency: 5 })
    await eventually(() => outcomesAt(1).length >= 4)
    await worker.close()
    assert.deepEqual(frames[1][0].open, {
      ...frames[0][0].open,
      held: tokens.slice(1),
      resumes: true,
    })
    assert.deepEqual([outcomesAt(0), outcomesAt(1)], [tokens, tokens.slice(1)])
    assert.ok(frames.flat().every(frame => frame.outcomes.length <= 2))
  }))

test('the workers and calls of a partitioned queue are spread over the nodes', () =>
  PlayedCluster.run(3, async cluster => {
    const [workers, reads] = [[], []]
    for (const node of cluster.nodes) {
      const receive = (call, { open, drain }) => {
        if (drain) call.end()
        else if (open.partitions[0] === 2) workers.push(node.name)
        else if (open.relocates) {
          call.write(JobServiceWorkResponse.fromPartial({ partitions: [2] }))
          call.end()
        }
      }
      node.serve(
        { work, get, locate },
        {
          work: call => call.on('data', frame => receive(call, frame)),
          locate: (_, answer) => answer(null, { keys: ['p0', 'p1'] }),
          get(_, answer) {
            reads.push(node.name)
            answer(null, {})
          },
        },
      )
    }
    const client = await cluster.client({ silenceMs: 60_000 })
    const queue = client.queue('q', { partitions: 2 })
    for (const _ of cluster.nodes) {
      client.queue('q').work(assert.fail)
      await queue.get('a')
    }
    await until(() => workers.length === 3, 'the workers', 30_000)
    for (const names of [workers, reads]) assert.deepEqual(names.sort(), ['n1', 'n2', 'n3'])
  }))

test('a time limit does not count validation or other handlers, and a new call repeats the starts', () =>
  PlayedCluster.run(1, async cluster => {
    const BLOCK_MS = 100
    const jobs = ['a', 'b', 'c', 'free'].map(token => ({
      ...{ token, queue: 'q', data: Buffer.from('1') },
      timeout: token === 'free' ? undefined : { seconds: 60n },
    }))
    const calls = []
    const serve = call => {
      const seen = { starts: {}, outcomes: [] }
      const isFirst = calls.push(seen) === 1
      call.on('data', ({ open, started, outcomes, drain }) => {
        const say = values => call.write(JobServiceWorkResponse.fromPartial(values))
        if (open?.reportsStarts)
          say({ ready: true, jobs: isFirst ? jobs : [], ping: { seconds: 60n } })
        for (const { token, elapsed } of started) seen.starts[token] = msOf(elapsed)
        for (const { token } of outcomes) seen.outcomes.push([token, token in seen.starts])
        if (drain) say({ confirmed: jobs.map(job => job.token) })
        if (drain || (isFirst && seen.outcomes.length === jobs.length)) call.end()
      })
    }
    cluster.node(1).serve({ work }, { work: serve })
    const validated = sleep(3 * BLOCK_MS)
    const schema = { '~standard': { validate: value => validated.then(() => ({ value })) } }
    const spans = []
    const worker = (await cluster.client()).queue('q', { schema }).work(
      () => {
        spans.push(performance.now())
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BLOCK_MS)
      },
      { concurrency: jobs.length },
    )
    await eventually(() => calls[1]?.outcomes.length === jobs.length)
    await worker.close()
    assert.deepEqual(
      calls[0].outcomes,
      jobs.map(({ token }) => [token, token !== 'free']),
    )
    assert.deepEqual(calls[1], calls[0])
    // Each reported time ends before the next handler begins, so it includes no other.
    for (const [i, token] of ['a', 'b', 'c'].entries()) {
      const elapsedMs = calls[0].starts[token]
      assert.ok(
        elapsedMs >= BLOCK_MS - 1 && elapsedMs < spans[i + 1] - spans[i] + BLOCK_MS / 2,
        token,
      )
    }
  }))

test('an error has the reason that its node has sent, or that of a released text', () => {
  assert.equal(new ReplyError('ERR other words', false, 'QUEUE_DELETED').reason, 'QUEUE_DELETED')
  for (const sent of ['', 'ERR'])
    assert.equal(
      new ReplyError('ERR not before all nodes are upgraded', false, sent).reason,
      'NOT_UPGRADED',
    )
})

test('only a queue without rememberIdsMs asks for the default', () => {
  assert.deepEqual(
    [undefined, 1_000, REMEMBER_DEFAULT].map(rememberIdsMs => rememberWordOf({ rememberIdsMs })),
    [REMEMBER_DEFAULT, 1_000, 86_400_000],
  )
})

test('no call for a further group or the newest jobs reaches nodes that would ignore that', () =>
  PlayedCluster.run(1, async cluster => {
    const asked = []
    const note = (call, answer) => answer(null, { removed: asked.push(call.request) > 0 })
    cluster.node(1).serve({ get, remove }, { get: note, remove: note })
    const queue = (await cluster.client()).queue('q')
    const old = { reason: 'NOT_UPGRADED', message: /needs cluster version 15/ }
    for (const call of ['get', 'retry', 'remove'])
      await assert.rejects(queue[call]('a', { group: 'audit' }), old)
    await assert.rejects(queue.list('dead', { group: 'audit' }).next(), old)
    await assert.rejects(queue.list('dead', { newestFirst: true }).next(), old)
    assert.deepEqual(asked, [])
    assert.equal(await queue.remove('a', { group: 'workers' }), true)
  }))

/** Answers each call with the next of `answers`. After null, the outcome is unknown. */
function inTurn(answers) {
  const metadata = new Metadata()
  metadata.set('slotcast-code', 'INDOUBT')
  const doubt = { code: status.UNKNOWN, details: 'INDOUBT the leader has failed', metadata }
  return (_, answer) => {
    const next = answers.shift()
    answer(next === null ? doubt : null, next)
  }
}

test('a cancel is repeated, and is in doubt only if the repetition finds nothing', () =>
  PlayedCluster.run(1, async cluster => {
    const answers = [null, { removed: true }, null, { removed: false }]
    cluster.node(1).serve({ remove }, { remove: inTurn(answers) })
    const queue = (await cluster.client()).queue('q')
    assert.equal(await queue.cancel('later:1-0'), true)
    await assert.rejects(queue.cancel('later:1-0'), { code: 'INDOUBT' })
    assert.deepEqual(answers, [])
  }))

test('close ends the reads that wait for partitions or for the version, while an add goes on', () =>
  PlayedCluster.run(1, async cluster => {
    cluster.node(1).serve({ locate }, { locate() {} })
    cluster.node(1).onCalls = () => {}
    const client = await cluster.client({ deadlineMs: 20_000, silenceMs: 60_000 })
    const queue = client.queue('q', { partitions: 2 })
    const codeOf = call => call.catch(error => error.code)
    const added = codeOf(queue.add(1))
    const reads = [queue.wait('a'), client.queue('r').get('a', { group: 'audit' })].map(codeOf)
    await until(() => cluster.node(1).heard > 0, 'the question for the version')
    const closed = client.close({ flushMs: 60_000 })
    reads.push(codeOf(queue.describe()))
    assert.deepEqual(await Promise.race([Promise.all(reads), added]), Array(3).fill('CLOSED'))
    await Promise.all([client.close({ flushMs: 0 }), closed])
  }))

test('a line of schedules may outlast the default deadline, but each ends at one that it is given', () =>
  PlayedCluster.run(1, async cluster => {
    const stored = JobServiceAddResponse.fromPartial({ jobs: [{ entry: 'later:1-0@0' }] })
    cluster.node(1).serve(
      { add, locate },
      {
        add: (_, answer) => setTimeout(answer, 100, null, stored),
        locate: (_, answer) => answer(null, { keys: ['p0', 'p1'] }),
      },
    )
    const queue = (await cluster.client({ deadlineMs: 2_000 })).queue('q', { partitions: 2 })
    const schedule = (n, options) =>
      queue.add(n, { every: { name: `${n}`, rule: 100 }, ...options })
    await schedule(0)
    const all = Promise.all(Array.from({ length: 25 }, (_, n) => schedule(n)))
    const stop = new AbortController()
    const hasty = [{ deadlineMs: 1 }, { signal: stop.signal }].map(each =>
      schedule('hasty', each).catch(error => error.code),
    )
    stop.abort()
    assert.deepEqual(await Promise.race([Promise.all(hasty), all]), ['DEADLINE', 'ABORTED'])
    assert.equal((await all).length, 25)
  }))
