// Handlers whose branches, races and caught errors meet waits and retries, on a real node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { ChildrenFailed, connect, UnrecoverableError } from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { until } from '../support/until.ts'

const OPTIONS = { backoffMs: [10, 10], maxDeliveries: 2, onFailure: () => {} }
/** A wait that stands beside an idle handler has parked its job by then. */
const SLOW_MS = 600

const raceOf = job => Promise.race([job.waitFor('never'), job.step('winner', () => {})])

/** Each gets a queue, `ran` to note an effect and learn how often it has happened, and the list of the effects. */
const CASES = {
  async 'Promise.any waits for a signal after its step has failed'({ queue, ran, run, effects }) {
    const auto = () => assert.fail(String(ran('auto')))
    const result = run(job => Promise.any([job.step('auto', auto), job.waitFor('manual')]))
    await until(async () => (await queue.get('a'))?.waitsFor === 'manual', 'the wait')
    await queue.signal('a', 'manual', 'Ann')
    assert.deepEqual([await result, effects], ['Ann', ['auto']])
  },

  async 'a branch that is busy outside of steps still goes on'({ queue, ran, run }) {
    const ask = async job => {
      await delay(150)
      await job.step('ask', () => ran('ask') && queue.signal('a', 'approval', 'yes'))
    }
    const result = await run(job => Promise.all([job.waitFor('approval'), ask(job)]))
    assert.deepEqual(result, ['yes', null])
  },

  async 'code that catches Parked runs no step, and costs no further run'({
    queue,
    ran,
    run,
    effects,
  }) {
    const result = run(async job => {
      ran('run')
      return await job.waitFor('go').catch(() => job.step('fallback', () => ran('fallback')))
    })
    await until(async () => (await queue.get('a'))?.waitsFor === 'go', 'the wait')
    await queue.signal('a', 'go', 7)
    assert.equal(await result, 7)
    assert.deepEqual(effects, ['run', 'run'])
  },

  async 'a sleep wins against a signal that never comes, and against a slow step'({ run }) {
    const result = await run(async job => {
      const sleep = (name, ms) => job.sleep(name, ms).then(() => name)
      const first = await Promise.race([job.waitFor('never'), sleep('timeout', 50)])
      const { promise, resolve } = Promise.withResolvers()
      const second = await Promise.race([job.step('slow', () => promise), sleep('limit', 50)])
      resolve('slow')
      await job.sleep('nap', 600)
      return [first, second]
    })
    assert.deepEqual(result, ['timeout', 'limit'])
  },

  async 'a wait that has lost a race does not park a handler that returns much later'({ run }) {
    const result = await run(async job => {
      await raceOf(job)
      return await delay(SLOW_MS, 'done')
    })
    assert.equal(result, 'done')
  },

  async 'a wait that has lost a race does not hide a later error'({ run }) {
    const handler = async job => {
      await raceOf(job)
      await delay(SLOW_MS)
      throw new UnrecoverableError('broken')
    }
    await assert.rejects(run(handler), { why: 'dead' })
  },

  async 'a wait that has lost a race inside a slow step does not park that step'({ run }) {
    const work = job => raceOf(job).then(() => delay(SLOW_MS, 'done'))
    assert.equal(await run(job => job.step('outer', () => work(job))), 'done')
  },

  async 'a wait that has lost a race does not park a job whose middleware is slow'({
    address,
    queue,
  }) {
    const handle = (_job, next) => next().then(() => delay(SLOW_MS))
    await queue.add(null, { id: 'a', keepResult: true })
    const client = await connect(address, { middleware: [{ handle }] })
    client.queue(queue.name).work(job => raceOf(job).then(() => 'done'))
    const result = await queue.wait('a', { waitMs: 30_000 }).finally(() => client.close())
    assert.equal(result, 'done')
  },

  async 'a wait that is awaited only later does not hide an error before that'({ run }) {
    const handler = async job => {
      const approval = job.waitFor('never')
      await delay(SLOW_MS).then(() => Promise.reject(new UnrecoverableError('broken')))
      await approval
    }
    await assert.rejects(run(handler), { why: 'dead' })
  },

  async 'a step whose error is replaced at once runs again, although another branch goes on'({
    run,
    ran,
    effects,
  }) {
    await run(job => {
      const { promise, resolve } = Promise.withResolvers()
      const failing = (name, after) =>
        job
          .step(name, () => Promise.resolve(after).then(() => assert.ok(ran(name) > 1)))
          .catch(error => {
            throw new Error(`${name}: ${error.message}`)
          })
      const first = failing('a').finally(resolve)
      const second = failing('b', promise)
      const other = job
        .step('c', () => second.catch(() => {}))
        .then(() => job.step('d', () => ran('d')))
      return Promise.all([first, second, other])
    })
    assert.deepEqual(effects.sort(), [...'aabbd'])
  },

  async 'a race of branches keeps its winner, also with large results'({ run, ran, effects }) {
    const large = name => name.padEnd(5_000)
    await run(async job => {
      const { promise, resolve } = Promise.withResolvers()
      const long = async () => {
        for (const name of ['a', 'b']) await job.step(name, () => large(name))
        return await job.step('c', () => large('long'))
      }
      const short = job.step('short', () => promise)
      ran((await Promise.race([short, long()])).trim())
      resolve(large('short'))
      await short
      for (const name of ['nap', 'doze']) await job.sleep(name, 20)
    })
    assert.deepEqual(new Set(effects), new Set(['long']))
    assert.ok(effects.length > 1)
  },

  async 'many failed steps need one more attempt, although only the first error is thrown'({
    run,
    ran,
    effects,
  }) {
    await run(async job => {
      const errors = []
      for (const name of ['a', 'b', 'c', 'd'])
        await job.step(name, () => assert.ok(ran(name) > 1)).catch(error => errors.push(error))
      if (errors.length > 0) throw errors[0]
    })
    assert.deepEqual(effects.sort(), [...'aabbccdd'])
  },

  async 'steps that always fail use up the attempts'({ run }) {
    const handler = async job => {
      const errors = []
      for (const name of ['a', 'b', 'c'])
        await job.step(name, assert.fail).catch(error => errors.push(error))
      throw errors[0]
    }
    await assert.rejects(run(handler), { why: 'dead' })
  },

  async 'failed children that were caught stay failed when the parent is retried'({
    client,
    queue,
    run,
    ran,
    effects,
  }) {
    const parts = client.queue(`${queue.name}-parts`)
    parts.work(() => {
      if (ran('part') === 1) throw new UnrecoverableError('broken')
    }, OPTIONS)
    const first = run(async job => {
      await job.children('parts', parts, [1]).catch(error => {
        if (!(error instanceof ChildrenFailed)) throw error
        return job.step('refund', () => ran('refund'))
      })
      await job.step('mail', () => {
        if (ran('mail') === 1) throw new UnrecoverableError('no mail')
      })
    })
    await assert.rejects(first, { why: 'dead' })
    await queue.retry('a')
    await queue.wait('a')
    assert.deepEqual(effects, ['part', 'refund', 'mail', 'mail'])
  },

  async 'failed children that were thrown again run again when the parent is retried'({
    client,
    queue,
    run,
    ran,
    effects,
  }) {
    const parts = client.queue(`${queue.name}-parts`)
    parts.work(() => {
      if (ran('part') === 1) throw new UnrecoverableError('broken')
    }, OPTIONS)
    const first = run(job =>
      job.children('parts', parts, [1]).catch(async error => {
        await job.step('mark', () => ran('mark'))
        throw error
      }),
    )
    await assert.rejects(first, { why: 'dead' })
    await queue.retry('a')
    await queue.wait('a')
    assert.deepEqual(effects, ['part', 'mark', 'part'])
  },

  async 'a step that nobody awaits inside another one fails that one'({ run, ran, effects }) {
    await run(job =>
      job.step('outer', () => void job.step('inner', () => assert.ok(ran('inner') > 1))),
    )
    assert.deepEqual(effects, ['inner', 'inner'])
  },

  async 'a step that needs a wait beside it parks within the time limit'({ queue, run }) {
    const handler = job => {
      const approval = job.waitFor('go')
      return job.step('use', async () => (await approval) + 1)
    }
    const result = run(handler, { timeoutMs: 4_000 })
    await until(async () => (await queue.get('a'))?.waitsFor === 'go', 'the wait')
    await queue.signal('a', 'go', 1)
    assert.equal(await result, 2)
  },
}

test('branches, races and caught errors', { timeout: 120_000, concurrency: true }, t =>
  LocalCluster.run({ nodes: 1 }, async cluster => {
    const address = cluster.grpcAddress(1)
    const client = await connect(address, { connectMs: 10_000 })
    const runs = Object.entries(CASES).map(([title, check], n) => {
      const queue = client.queue(`q${n}`)
      const effects = []
      const ran = name => effects.push(name) && effects.filter(each => each === name).length
      const run = async (handler, options = {}) => {
        queue.work(handler, OPTIONS)
        await queue.add(null, { id: 'a', keepResult: true, ...options })
        return await queue.wait('a', { waitMs: 30_000 })
      }
      return t.test(title, () => check({ address, client, queue, ran, run, effects }))
    })
    await Promise.all(runs)
    await client.close()
  }),
)
