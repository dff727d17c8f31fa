// Batches of scripts on several shards at once. Some run so long that their entry pauses.

import assert from 'node:assert/strict'
import { PATIENCE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

/** The two counters differ if a run is ever applied in part. */
const SCRIPT = `
local first = redis.call('HINCRBY', KEYS[1], 'first', 1)
for i = 1, tonumber(ARGV[1]) do end
return {first, redis.call('HINCRBY', KEYS[1], 'second', 1)}`
/** The rounds of each script in a batch. Entries of different lengths pause and end at different times. */
const BATCHES = [[3e6], [0, 0, 2e6, 2e6, 0]]
/** More than there are nodes, so one node leads two of them. */
const SHARDS_AT_ONCE = 4

export const scripts: Workload = async (stage, { fixed, moving }, random) => {
  const client = await stage.connect()
  const all = [...fixed, moving].map(tag => ({ key: `${tag}script`, runs: 0 }))
  const runBatch = async (target: (typeof all)[number]): Promise<void> => {
    const calls = random
      .pick(BATCHES)
      .map(rounds => client.command('EVAL', SCRIPT, 1, target.key, rounds))
    const replies = (await Promise.all(calls)) as [number, number][]
    // A call that was refused for a moment can be overtaken.
    for (const reply of replies.sort(([a], [b]) => a - b)) {
      target.runs += 1
      assert.deepEqual([target.key, ...reply], [target.key, target.runs, target.runs])
    }
  }
  // Nodes compile Lua for their first script. On a busy machine that should not add to the first fault.
  await runBatch(random.pick(all))
  stage.repeat('scripts', { restMs: 8_000, limitMs: PATIENCE_MS }, () =>
    Promise.all(random.shuffle(all).slice(0, SHARDS_AT_ONCE).map(runBatch)),
  )
  return async () => {
    await Promise.all(all.map(runBatch))
    return `${all.reduce((sum, { runs }) => sum + runs, 0)} runs`
  }
}
