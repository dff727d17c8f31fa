// A counter on each shard. Every reply must be one more than the last, so a lost or doubled write shows at once.

import assert from 'node:assert/strict'
import { WRITE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

export const counters: Workload = async (stage, { fixed, moving }) => {
  const client = await stage.connect()
  const all = [...fixed, moving].map(tag => ({ key: `${tag}counter`, count: 0 }))
  for (const counter of all)
    stage.repeat(`INCR ${counter.key}`, { restMs: 300, limitMs: WRITE_MS }, async () => {
      counter.count += 1
      assert.equal(await client.command('INCR', counter.key), counter.count)
    })
  return async () => {
    for (const { key, count } of all) assert.equal(await client.command('GET', key), `${count}`)
    return `${all.reduce((sum, { count }) => sum + count, 0)} increments`
  }
}
