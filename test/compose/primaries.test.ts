// Three containers whose primaries are killed, paused and disconnected, while the example programs in Python, Go and
// Java produce and consume in one group, and sharded and broadcast subscribers listen. Every client must get on during
// and after each fault, and the checkers judge what they saw.
//
// SLOTCAST_COMPOSE_ROUNDS repeats the faults. SLOTCAST_SEED decides their order, targets and lengths.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LANGUAGES } from '../contract/languages.ts'
import { until } from '../shared/until.ts'
import { Prng } from '../sim/prng.ts'
import { ContainerCluster, NODES } from './container-cluster.ts'
import { buildImage, noEngine } from './engine.ts'
import { type Fault, roundOfFaults } from './faults.ts'
import type { Outage } from './messages.ts'
import { Workload } from './workload.ts'

const { SLOTCAST_COMPOSE_ROUNDS = '1', SLOTCAST_SEED: SEED = '1' } = process.env
const ROUNDS = Number(SLOTCAST_COMPOSE_ROUNDS)
assert.ok(
  Number.isInteger(ROUNDS) && ROUNDS > 0,
  `SLOTCAST_COMPOSE_ROUNDS must be a positive integer, not '${SLOTCAST_COMPOSE_ROUNDS}'`,
)
const ELECTION_MS_MAX = 20_000
const EXTRA_MS_MAX = 500
const POLL_MS = 50

test('primaries are killed, paused and disconnected, and every promise to clients holds', {
  skip: noEngine,
  timeout: 600_000 + ROUNDS * 300_000,
}, async t => {
  const building = buildImage()
  const checked = LANGUAGES.map(language => ({ language, missing: language.missing() }))
  const languages = checked.flatMap(({ language, missing }) => (missing ? [] : language))
  for (const language of languages) language.build()
  const image = await building
  for (const { language, missing } of checked)
    if (missing) await t.test(`with the client in ${language.name}`, { skip: missing })

  await ContainerCluster.run(image, async cluster => {
    using workload = await Workload.start(cluster, languages)
    await workload.awaitStart()
    const random = new Prng(SEED)
    const outages: Outage[] = []
    for (let round = 1; round <= ROUNDS; round += 1) {
      for (const { fault, key } of roundOfFaults(random, workload.streams)) {
        const lastsMs = fault.lastsMs + random.below(EXTRA_MS_MAX)
        const { outage, line } = await liveThrough(cluster, workload, fault, key, lastsMs)
        outages.push(outage)
        // At once, since the runner takes a long silence for a hang.
        console.log(`seed ${SEED}, round ${round}: ${line}`)
      }
    }
    await cluster.awaitBalance(workload.streams)
    await workload.drain()
    for (const line of await workload.judge(outages)) t.diagnostic(line)
  })
})

/** A fault of the primary of `key`, until all clients work with the node again. */
async function liveThrough(
  cluster: ContainerCluster,
  workload: Workload,
  fault: Fault,
  key: string,
  lastsMs: number,
): Promise<{ readonly outage: Outage; readonly line: string }> {
  const leaders = await cluster.awaitBalance(workload.streams)
  const node = cluster.node(leaders[workload.streams.indexOf(key)] ?? 0)
  const others = NODES.filter(number => number !== node.number)
  const what = `n${node.number} ${fault.name}`
  // So the fault hits a primary that has all its clients.
  await workload.awaitProgress(`before ${what}`)

  const from = performance.now()
  await fault.strike(node)
  const isAlive = cluster.passes(node.number, 'healthz')
  const isReplaced = async (): Promise<boolean> => {
    const named = await Promise.all(others.map(asked => cluster.leaderOf(key, asked)))
    return named.every(leader => leader !== 0 && leader !== node.number)
  }
  await until(isReplaced, `${what}: a new primary`, ELECTION_MS_MAX, POLL_MS)
  await workload.awaitProgress(what, others)
  const withoutMs = performance.now() - from
  assert.equal(await isAlive, fault.isReachable, `${what}: whether it answers its clients`)
  await sleep(Math.max(0, from + lastsMs - performance.now()))

  const healedAt = performance.now()
  await fault.heal(node)
  await cluster.awaitReady()
  await workload.awaitProgress(`${what} and back`)
  const to = performance.now()
  const line = `${what}: all clients worked again after ${Math.round(withoutMs)} ms, and ${Math.round(to - healedAt)} ms after the repair`
  return { outage: { node: node.number, from, to }, line }
}
