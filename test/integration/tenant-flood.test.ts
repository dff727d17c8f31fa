// On a node of 384 MiB, the job of a small tenant starts ahead of two million jobs of another.

import assert from 'node:assert/strict'
import { connect } from '../../src/client/index.ts'
import { flagsFor } from '../../src/config/memory-plan.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'

const MEMORY = 384 * 1024 * 1024
const FLOOD = 2_000_000
const BATCH = 10_000
const NODE = { nodes: 1, flags: flagsFor(MEMORY, null), node: { memory_bytes: MEMORY } }

fullTest('a job is among the next two behind two million', { timeout: 600_000 }, () =>
  LocalCluster.run(NODE, async cluster => {
    const client = await connect({ seeds: [cluster.grpcAddress(1)], deadlineMs: 60_000 })
    try {
      const queue = client.queue<string>('q')
      const jobs = Array(BATCH).fill({ data: 'x'.repeat(200), tenant: 'big' })
      for (let added = 0; added < FLOOD; added += BATCH) await queue.addMany(jobs)
      await queue.add('', { tenant: 'small' })
      assert.equal((await queue.describe()).counts.waiting, FLOOD + 1)
      const started: unknown[] = []
      const worker = queue.work(({ tenant }) => void started.push(tenant), { concurrency: 1 })
      await until(() => started.length >= 2, 'two jobs have started', 60_000)
      await worker.close()
      assert.deepEqual(started.slice(0, 2), ['big', 'small'])
    } finally {
      await client.close()
    }
  }),
)
