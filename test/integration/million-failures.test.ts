// A node of 384 MiB stays within its memory through a million failures with stacks of full size.
//
// SLOTCAST_TEST_FAILURES sets another number.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { connect, UnrecoverableError } from '../../src/client/index.ts'
import { flagsFor } from '../../src/config/memory-plan.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'

const MiB = 1024 * 1024
const MEMORY = 384 * MiB
const { SLOTCAST_TEST_FAILURES = '1000000' } = process.env
const FAILURES = Number(SLOTCAST_TEST_FAILURES)
/** Their bounds for stacks add up to more than the node has. */
const QUEUES = 32
/** The jobs of these wait a day for their retry, and so stay in memory. */
const WAITING_QUEUES = 28
const WAITING_JOBS = Math.ceil(Math.min(FAILURES / 4, 20_000) / WAITING_QUEUES)
/** The jobs of the others fail twice, and are dead then. */
const DYING_JOBS = Math.ceil(
  (FAILURES - WAITING_JOBS * WAITING_QUEUES) / 2 / (QUEUES - WAITING_QUEUES),
)
const DAY_MS = 86_400_000
const TIMEOUT_MS = 3_600_000
const FRAMES = Array.from({ length: 90 }, (_, i) => `    at step${i} (/srv/shop/billing.js:${i}:7)`)

function errorOf(job: number, isLast: boolean): Error {
  const error = new (isLast ? UnrecoverableError : Error)(`cannot charge ${job}`)
  error.stack = [String(error), ...FRAMES, ...FRAMES].join('\n')
  return error
}

fullTest('a million failures stay within 384 MiB', { timeout: TIMEOUT_MS }, async t => {
  let pid = 0
  const options = {
    nodes: 1,
    flags: flagsFor(MEMORY, null),
    node: { memory_bytes: MEMORY },
    settings: { storage: { segment_bytes: '64mb' } },
    started: (_: number, started: number) => {
      pid = started
    },
  }
  await LocalCluster.run(options, async cluster => {
    const client = await connect({ seeds: [cluster.grpcAddress(1)], deadlineMs: 60_000 })
    try {
      const run = async (index: number): Promise<void> => {
        const dies = index >= WAITING_QUEUES
        const [jobs, state] = dies
          ? [DYING_JOBS, 'dead' as const]
          : [WAITING_JOBS, 'delayed' as const]
        const queue = client.queue<number>(`q${index}`)
        await queue.addMany(Array.from({ length: jobs }, (_, data) => ({ data })))
        const backoff = dies ? 1 : DAY_MS
        const worker = queue.work(
          ({ data, delivery }) => {
            throw errorOf(data, delivery > 1)
          },
          { concurrency: dies ? 256 : 32, backoffMs: [backoff, backoff], onFailure() {} },
        )
        const hasEnded = async () => (await queue.describe()).counts[state] === jobs
        await until(hasEnded, `all jobs of q${index} are ${state}`, TIMEOUT_MS, 500)
        await worker.close()
      }
      await Promise.all(Array.from({ length: QUEUES }, (_, index) => run(index)))
      const status = readFileSync(`/proc/${pid}/status`, 'latin1')
      const peak = 1024 * Number(/^VmHWM:\s*(\d+)/m.exec(status)?.[1])
      t.diagnostic(`${FAILURES} failures, a peak of ${Math.round(peak / MiB)} MiB`)
      assert.ok(peak < MEMORY, `a peak of ${peak} bytes`)
      const queue = client.queue<number>(`q${QUEUES - 1}`)
      await queue.add(0)
      for await (const { failure, attempts } of queue.list('dead', { newestFirst: true })) {
        assert.ok(failure?.truncated && failure.stack.length > 3_500, 'a dead job has its stack')
        assert.equal(attempts.length, 2)
        break
      }
    } finally {
      await client.close()
    }
  })
})
