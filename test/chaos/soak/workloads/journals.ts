// Jobs in the moving slot with a step, a sleep, a signal, and children in a partitioned queue. A stored step must keep
// its result, each job must get its own signal and its children's results, and in the end no table of cells is left.

import assert from 'node:assert/strict'
import { partitionKeysOf } from '../../../../src/base/partitions.ts'
import { ReplyError } from '../../../../src/client/errors.ts'
import { cellsKeyOf } from '../../../../src/machine/stream/jobs/table/table-key.ts'
import { PATIENCE_MS, WRITE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

const PARTITIONS = 3
/** A child's record lasts a day, so only so many jobs have children. Otherwise the nodes' usage would grow. */
const FAMILIES_MAX = 2_000
const WORK = { concurrency: 10, leaseMs: 3_000, maxDeliveries: 0, backoffMs: [50, 200] } as const

export const journals: Workload = async (stage, { moving }) => {
  const client = await stage.connect()
  const parents = client.queue<number>(`${moving}flows`, { rememberIdsMs: 1_000 })
  const parts = client.queue<number>('flow-parts', { partitions: PARTITIONS })
  /** When each job that is not done yet was added, oldest first, and the result of its step once that is stored. */
  const open = new Map<number, { readonly since: number; stored?: number }>()
  const faults: string[] = []
  let [added, stepRuns] = [0, 0]
  const partsWorker = parts.work(job => job.step('double', () => 2 * job.data), WORK)
  const parentsWorker = parents.work(
    async job => {
      const { data } = job
      const known = open.get(data)
      const seen = known?.stored
      const stored = await job.step('count', () => {
        if (seen !== undefined) faults.push(`the stored step of job ${data} has run again`)
        return ++stepRuns
      })
      if ((known?.stored ?? stored) !== stored) faults.push(`the step of job ${data} has changed`)
      if (known !== undefined) known.stored = stored
      const items = data > FAMILIES_MAX ? [] : [data, data + 1, data + 2]
      const [results, signal] = await Promise.all([
        job.children<number, number>('parts', parts, items),
        job.waitFor<number>('go'),
        job.sleep('rest', 300),
      ])
      if (`${results}` !== `${items.map(item => 2 * item)}` || signal !== data)
        faults.push(`job ${data} has got the results ${results} and the signal ${signal}`)
      open.delete(data)
    },
    { ...WORK, onFailure() {} },
  )
  void stage.watch(`the worker of ${parts.name}`, partsWorker.done)
  void stage.watch(`the worker of ${parents.name}`, parentsWorker.done)
  stage.repeat(`adding to ${parents.name}`, { restMs: 250, limitMs: 2 * WRITE_MS }, async () => {
    assert.deepEqual(faults, [])
    const data = ++added
    open.set(data, { since: performance.now() })
    const [job, { since }] = open.entries().next().value ?? assert.fail()
    assert.ok(performance.now() - since < PATIENCE_MS, `job ${job} was never done`)
    await parents.add(data, { id: `flow${data}` })
    const outcome = await parents.signal(`flow${data}`, 'go', data).catch((error: unknown) => {
      // The job may be done when the signal is repeated after a fault.
      if (error instanceof ReplyError && error.reason === 'NO_SUCH_JOB' && !open.has(data))
        return 'accepted'
      throw error
    })
    assert.equal(outcome, 'accepted')
  })
  return async () => {
    const streams = [parents.name, ...partitionKeysOf(parts.name, PARTITIONS)]
    const isZero = async (command: string, keys: readonly string[]): Promise<boolean> =>
      (await Promise.all(keys.map(key => client.command(command, key)))).every(n => n === 0)
    const isDrained = async () => open.size === 0 && (await isZero('XLEN', streams))
    await stage.until(isDrained, `all jobs of ${parents.name} are done`)
    await Promise.all([parentsWorker.close(), partsWorker.close()])
    assert.deepEqual(faults, [])
    const tables = [...streams.map(key => cellsKeyOf(key) as string), `${parents.name}:@jobs`]
    await stage.until(() => isZero('EXISTS', tables), 'the tables of cells are deleted')
    // The sweep would go on changing the table of the children's ids.
    await parts.delete()
    return `${added} in ${parents.name}, whose step ran ${stepRuns} times`
  }
}
