import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AbortedError, Job, testJob } from '../../../src/client/index.ts'

test('a test job is a job, with defaults or with what is given', () => {
  const job = testJob({ to: 'ann' })
  assert.ok(job instanceof Job)
  assert.deepEqual(
    [job.data, job.queue, job.id, job.delivery, job.group, job.fields],
    [{ to: 'ann' }, 'test', job.entryId, 1, 'workers', {}],
  )
  assert.notEqual(testJob(1).id, job.id)
  const options = { queue: 'q', id: 'a', entryId: '5-1', delivery: 3, group: 'g', context: 7 }
  const given = testJob(null, { ...options, tenant: 't', fields: { tenant: 'é' } })
  for (const [name, value] of Object.entries(options)) assert.equal(given[name], value)
  assert.deepEqual([job.tenant, given.tenant], [undefined, 't'])
  assert.deepEqual(given.fields, { tenant: 'é' })
})

test('it records each progress, within the limit of a real job', async () => {
  const job = testJob(1)
  const progress = { done: 1 }
  await job.progress(progress)
  progress.done = 2
  await job.progress(progress)
  assert.throws(() => job.progress('x'.repeat(2000)), /the limit is 1024/)
  assert.deepEqual(job.reported, [{ done: 1 }, { done: 2 }])
})

test('cancel fires the signal', () => {
  const job = testJob(1)
  const { signal } = job
  assert.equal(signal.aborted, false)
  job.cancel('timeout')
  assert.ok(signal.reason instanceof AbortedError)
  assert.match(signal.reason.message, /time limit/)
})

test('bad options are named', () => {
  assert.throws(() => testJob(1, { deliveri: 2 }), /did you mean delivery/)
  assert.throws(() => testJob(1, { delivery: 0 }), /delivery must be a whole number/)
  assert.throws(() => testJob(1, { id: 5 }), /id must be a string/)
})
