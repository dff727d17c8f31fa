// The case of the contract for recaps. It counts the commands of the whole cluster, so no other case runs beside it.

import assert from 'node:assert/strict'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { askAt } from '../../chaos/connection.ts'
import type { JobProgram } from './job-program.ts'
import { addPlan, resultOf } from './job-step-cases.ts'
import { CODE, effect, World } from './job-world.ts'

const ROUNDS = 8
const LARGE_BYTES = 2_000
/** A round takes about 15 reads. If one library asked for each earlier cell again, the mean would be over 22. */
const READS_A_ROUND_MAX = 20

async function readsOf(cluster: LocalCluster): Promise<number> {
  let count = 0
  for (const { number } of cluster.nodes) {
    const stats = String(await askAt(cluster.respPort(number), ['INFO', 'commandstats']))
    for (const [, calls] of stats.matchAll(/^cmdstat_xjob\|(?:cell|recap|outcomes):calls=(\d+)/gm))
      count += Number(calls)
  }
  return count
}

async function runLoop(program: JobProgram): Promise<void> {
  const queue = `${program.name}-loop`
  const rounds = [...Array(ROUNDS).keys()]
  const rules = Object.fromEntries(rounds.map(i => [`card${i}`, { throws: 'Declined' }]))
  const world = new World(rules).serve(queue, program)
  const plan = rounds.flatMap(i => [
    {
      try: effect(`card${i}`),
      catch: { Declined: { step: `large${i}`, resultBytes: LARGE_BYTES } },
    },
    { all: [0, 1].map(value => ({ step: `both${i}.${value}`, value })) },
    { children: `kid${i}`, queue, jobs: [{ data: { result: i } }] },
    { step: `outer${i}`, body: { waitFor: `never${i}`, timeoutMs: 5 } },
  ])
  await addPlan(program, queue, 'a', plan)
  program.work(queue)
  const caught = (i: number) => ['Declined', `card${i} ${CODE}`, 'x'.repeat(LARGE_BYTES)]
  const values = rounds.flatMap(i => [caught(i), [0, 1], [i], null])
  assert.deepEqual(await resultOf(program, queue, 'a'), values)
  assert.equal(world.story, rounds.map(i => `card${i}!`).join(' '))
}

export async function loopLinearly(cluster: LocalCluster, all: JobProgram[]): Promise<void> {
  const before = await readsOf(cluster)
  await Promise.all(all.map(runLoop))
  const reads = ((await readsOf(cluster)) - before) / (all.length * ROUNDS)
  assert.ok(reads > 1 && reads < READS_A_ROUND_MAX, `a round has taken ${reads} reads`)
}
