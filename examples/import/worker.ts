// Runs the imports. After each wait the handler begins again at its first line, and finished steps answer at once.

import { ChildrenFailed, type Job } from 'slotcast/client'
import { client, imports, parts, pool, UNFINISHED } from './queues.ts'

const PART_LINES = 10
const APPROVAL_MS = 3 * 86_400_000

async function runImport(job: Job<null>): Promise<void> {
  const { tenant, id } = job
  const record = async (state: string, report: string | null): Promise<void> => {
    const sql = `UPDATE imports SET state = $3, report = $4 WHERE ${UNFINISHED}`
    await pool.query(sql, [tenant, id, state, report])
  }

  const ranges = await job.step('split', async () => {
    const sql = 'SELECT cardinality(lines) AS count FROM imports WHERE tenant = $1 AND id = $2'
    const { rows } = await pool.query(sql, [tenant, id])
    return Array.from({ length: Math.ceil(rows[0].count / PART_LINES) }, (_, n) => ({
      id,
      first: n * PART_LINES + 1,
      last: (n + 1) * PART_LINES,
    }))
  })

  const sums = await job.children<number>('parts', parts, ranges).catch(async error => {
    if (error instanceof ChildrenFailed) await record('failed', error.message)
    throw error // The import is then dead, and its retry repeats only the parts that have failed.
  })
  await job.step('reopen', () => record('open', null))

  const approval = await job.waitFor<{ by: string }>('approval', { timeoutMs: APPROVAL_MS })
  if (!approval) return await record('expired', null)

  const total = sums.reduce((a, b) => a + b, 0)
  await record('done', `${sums.length} parts, total ${total}, approved by ${approval.by}`)
}

// However large an import is, its tenant leaves workers to the others.
await parts.configure({ tenants: { concurrency: 3 } })
const worker = imports.work(runImport, { concurrency: 4 })
for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => worker.close())

await worker.done
await Promise.all([pool.end(), client.close()])
