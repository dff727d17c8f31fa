// The flows of Bee-Queue. Its client knows one address and no Sentinel.

import assert from 'node:assert/strict'
import Bee from 'bee-queue'
import { options, queueName } from './connection.mjs'
import { numbers, reaches, runFlows } from './flows.mjs'

function open(scope, more) {
  const settings = { redis: options, activateDelayedJobs: true, ...more }
  return scope.keep(new Bee(queueName(scope.name), settings)).ready()
}

const countOf = (queue, state) => async () => (await queue.checkHealth())[state]

async function add(scope) {
  const queue = await open(scope)
  const results = []
  queue.on('job succeeded', (_, result) => results.push(result))
  queue.process(4, async job => job.data.n * 2)
  const errors = await queue.saveAll(numbers(100).map(n => queue.createJob({ n })))
  assert.equal(errors.size, 0)
  await reaches(
    () => results.toSorted((a, b) => a - b),
    numbers(100).map(n => n * 2),
  )
  assert.equal(await countOf(queue, 'succeeded')(), 100)
  await queue.destroy()
  assert.equal(await countOf(queue, 'succeeded')(), 0)
}

async function delay(scope) {
  const queue = await open(scope)
  const due = Date.now() + 500
  const starts = []
  queue.process(async () => starts.push(Date.now()))
  for (const time of [due + 3_600_000, due]) await queue.createJob({}).delayUntil(time).save()
  await reaches(countOf(queue, 'succeeded'), 1)
  assert.ok(starts[0] >= due, `ran ${due - starts[0]} ms early`)
  assert.equal(await countOf(queue, 'delayed')(), 1)
}

async function backoff(scope) {
  const queue = await open(scope)
  let runs = 0
  queue.process(async () => {
    runs += 1
    throw new Error('no luck')
  })
  const { id } = await queue.createJob({}).retries(2).backoff('fixed', 100).save()
  await reaches(countOf(queue, 'failed'), 1)
  assert.equal(runs, 3)
  assert.deepEqual(
    (await queue.getJobs('failed', { size: 10 })).map(job => job.id),
    [id],
  )
}

async function stalled(scope) {
  const dead = await new Bee(queueName(scope.name), { redis: options, stallInterval: 200 }).ready()
  await dead.createJob({}).save()
  await new Promise(taken => dead.process(() => new Promise(() => taken())))
  // Its connections end while it holds the job, and its later heartbeats fail.
  dead.on('error', () => {})
  await assert.rejects(dead.close(1), /timed out/)
  const queue = await open(scope, { stallInterval: 200 })
  queue.process(async () => {})
  await reaches(async () => {
    await queue.checkStalledJobs()
    return countOf(queue, 'succeeded')()
  }, 1)
}

await runFlows({ add, delay, backoff, stalled })
