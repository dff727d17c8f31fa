// Workers and calls on jobs, at nodes that are old, hang or break.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JobServiceService } from '../../../src/gen/slotcast/v1/job_service.ts'
import { JobServiceWorkResponse } from '../../../src/gen/slotcast/v1/work.ts'
import { eventually } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const { work, get, remove } = JobServiceService

test('old nodes are passed over, and named if there is no other', () =>
  PlayedCluster.run(2, async cluster => {
    const queue = (await cluster.client()).queue('q')
    await assert.rejects(queue.work(assert.fail).done, /nodes must be upgraded before/)
    await assert.rejects(queue.remove('a'), /nodes must be upgraded before/)
    cluster.node(2).serve({ remove }, { remove: (_, answer) => answer(null, { removed: true }) })
    assert.equal(await queue.remove('a'), true)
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
    assert.equal(await queue.get('a'), undefined)
    await assert.rejects(queue.remove('a'), { code: 'INDOUBT' })
    assert.equal(await queue.remove('a'), true)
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
        if (frame.drain) call.end(JobServiceWorkResponse.fromPartial({ confirmed: tokens }))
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
