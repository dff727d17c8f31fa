// A worker blocks its thread until its lease has ended and another worker has the job, and only then returns. Its
// outcome must not end that second attempt. Each worker has its own result, so a job's result must fit its `worker`.

import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { isMainThread, Worker, workerData } from 'node:worker_threads'
import { connect } from '../../../../src/client/index.ts'
import { PATIENCE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

const WORK = { leaseMs: 1_000, maxDeliveries: 0, backoffMs: [0, 0], onFailure() {} } as const
/** A fault may keep the other worker from getting the job. */
const BLOCK_MS_MAX = 5_000
/** The second attempt lasts this long, so that the late outcome arrives before it ends. */
const SECOND_ATTEMPT_MS = 500

/** `takenOver[0]` is the last job of which the other worker has begun a later attempt. */
type Blocker = { readonly seeds: string[]; readonly name: string; readonly takenOver: Int32Array }

async function block({ seeds, name, takenOver }: Blocker): Promise<void> {
  const client = await connect({ seeds, connectMs: PATIENCE_MS, deadlineMs: PATIENCE_MS })
  await client.queue<number>(name).work(({ data, delivery }) => {
    const last = Atomics.load(takenOver, 0)
    if (last < data) Atomics.wait(takenOver, 0, last, BLOCK_MS_MAX)
    if (data % 3 === 0 && delivery === 1) throw new Error('a late failure')
    return 'blocking'
  }, WORK).done
}

export const lateOutcomes: Workload = async (stage, { moving }) => {
  const name = `${moving}late`
  const takenOver = new Int32Array(new SharedArrayBuffer(4))
  const blocker: Blocker = { seeds: stage.seeds, name, takenOver }
  const thread = new Worker(import.meta.filename, { workerData: { blocker } })
  stage.defer(() => thread.terminate())
  void stage.watch(
    `the blocking worker of ${name}`,
    new Promise((_, fail) => thread.on('error', fail)),
  )
  const queue = (await stage.connect()).queue<number>(name)
  const worker = queue.work(async ({ data, delivery }) => {
    if (delivery === 1) return 'other'
    Atomics.store(takenOver, 0, data)
    Atomics.notify(takenOver, 0)
    await setTimeout(SECOND_ATTEMPT_MS)
    return 'other'
  }, WORK)
  void stage.watch(`the worker of ${name}`, worker.done)
  const resultOfWorker = new Map<string, unknown>()
  let [added, late] = [0, 0]
  stage.repeat(`taking over in ${name}`, { restMs: 200, limitMs: PATIENCE_MS }, async () => {
    added += 1
    const id = `${added}`
    await queue.add(added, { id, keepResult: true })
    const result = await queue.wait(id)
    const job = (await queue.get(id)) ?? assert.fail(`job ${id} is unknown`)
    const expected = resultOfWorker.get(job.worker) ?? result
    assert.equal(result, expected, `job ${id} of ${job.worker} has another worker's result`)
    if (job.worker) resultOfWorker.set(job.worker, result)
    if (Atomics.load(takenOver, 0) === added) late += 1
    do await queue.remove(id).catch(error => assert.equal(error.code, 'INDOUBT', error))
    while ((await queue.get(id)) !== undefined)
  })
  return async () => {
    await Promise.all([worker.close(), thread.terminate()])
    assert.ok(late > 0 || added < 30, 'the blocking worker gets jobs')
    return `${late} of ${added} jobs in ${name} were taken over`
  }
}

if (!isMainThread && workerData?.blocker !== undefined) await block(workerData.blocker)
