// A queue in the moving slot, in which one tenant keeps adding more jobs than its window takes. Each job must be stored
// once and done, those of a key in their order, and a tenant with a rate must keep it under all faults.

import assert from 'node:assert/strict'
import { fieldOf } from '../../connection.ts'
import { askFor } from '../../long-stream.ts'
import { PATIENCE_MS, WRITE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

const FLOOD = 1_300
const ORDER_KEYS = 100
const RATE = { count: 2, perMs: 1_000 }
const WORK = { concurrency: 20, leaseMs: 3_000, maxDeliveries: 0, backoffMs: [50, 200] } as const

export const tenants: Workload = async (stage, { moving }, random) => {
  const name = `${moving}tenants`
  const client = await stage.connect()
  const queue = client.queue<number>(name, { rememberIdsMs: 1_000 })
  await queue.configure({ tenants: { concurrency: 16 } })
  await queue.configureTenant('slow', { rate: RATE })
  const begin = performance.now()
  /** When each job that is not done yet was added, oldest first. */
  const open = new Map<number, number>()
  /** The job of `big` before each, with the same key. */
  const before = new Map<number, number>()
  const faults: string[] = []
  let [added, slowStarts, slowAdds, backlogged] = [0, 0, 0, 0]
  const next = (): number => {
    open.set(++added, performance.now())
    return added
  }
  const worker = queue.work(
    ({ data, tenant, delivery }) => {
      if (open.has(before.get(data) ?? 0)) faults.push(`job ${data} ran out of order`)
      const allowed = RATE.count * (2 + (performance.now() - begin) / RATE.perMs)
      if (tenant === 'slow' && ++slowStarts > allowed) faults.push(`job ${data} broke its rate`)
      if (data % 50 === 0 && delivery === 1) throw new Error('the first attempt fails')
      open.delete(data)
      before.delete(data)
    },
    { ...WORK, onFailure() {} },
  )
  void stage.watch(`the worker of ${name}`, worker.done)
  stage.repeat(`flooding ${name}`, { restMs: 5_000, limitMs: PATIENCE_MS }, async () => {
    if (before.size > 0) return
    const jobs = Array.from({ length: FLOOD }, (_, i) => {
      const data = next()
      if (i >= ORDER_KEYS) before.set(data, data - ORDER_KEYS)
      return { data, tenant: 'big', order: `${i % ORDER_KEYS}` }
    })
    const entries = await queue.addMany(jobs)
    backlogged += entries.filter(({ entryId }) => entryId.startsWith('tenant:big:')).length
  })
  stage.repeat(`adding to ${name}`, { restMs: 200, limitMs: WRITE_MS }, async () => {
    assert.deepEqual(faults, [])
    const data = next()
    const [job, since] = open.entries().next().value ?? assert.fail()
    assert.ok(performance.now() - since < PATIENCE_MS, `job ${job} was never done`)
    // The slow tenant always has a few jobs that wait for its rate.
    const isSlow = slowAdds < slowStarts + 3
    if (isSlow) slowAdds += 1
    const options = random.pick([{}, { id: `${data}` }, { delayMs: 500 }])
    await queue.add(data, { ...options, tenant: isSlow ? 'slow' : `quiet${random.below(20)}` })
  })
  return async () => {
    const isDrained = async () => open.size === 0 && (await client.command('XLEN', name)) === 0
    await stage.until(isDrained, `all jobs of ${name} are done`)
    await worker.close()
    const info = await askFor(stage.cluster, name, 'XINFO', 'STREAM', name)
    assert.deepEqual([faults, fieldOf(info, 'entries-added')], [[], added])
    assert.ok(backlogged > 0, 'a flood has reached its backlog')
    const keys = [`${name}:@jobs`, `${name}:@tenant:big`]
    const isSwept = async () => (await client.command('EXISTS', ...keys)) === 0
    await stage.until(isSwept, 'the backlog and the table of ids are deleted')
    return `${added} in ${name}, of which ${backlogged} were in a backlog`
  }
}
