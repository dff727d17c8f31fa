// Three containers whose primaries are killed, paused and disconnected, while the example programs in Python, Go and
// Java produce and consume in one group, and sharded and broadcast subscribers listen. Every client must get on during
// and after each fault, and the checkers judge what they saw.
//
// SLOTCAST_COMPOSE_ROUNDS repeats the faults. SLOTCAST_SEED decides their order, targets and lengths.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LANGUAGES } from '../compat/grpc-clients/languages.ts'
import { Prng } from '../sim/prng.ts'
import { ONLY_FULL } from '../support/full.ts'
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
const EXTRA_MS_MAX = 500
/** Connections from the time of a fault may still time out, and break a link once more. */
const RECONNECT_MS = 3_000

test('primaries are killed, paused and disconnected, and every promise to clients holds', {
  skip: ONLY_FULL || noEngine,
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
  const node = await cluster.awaitLeader(key)
  const others = NODES.filter(number => number !== node.number)
  const what = `n${node.number} ${fault.name}`

  const from = performance.now()
  await fault.strike(node)
  const isAlive = cluster.passes(node.number, 'healthz')
  await cluster.awaitLeader(key, others)
  await workload.awaitProgress(what, others)
  const line = `${what}, all clients worked again after ${Math.round(performance.now() - from)} ms`
  assert.equal(await isAlive, fault.isReachable, `${what}: whether it answers its clients`)
  await sleep(Math.max(0, from + lastsMs - performance.now()))

  await fault.heal(node)
  await Promise.all([cluster.awaitReady(), sleep(RECONNECT_MS)])
  await workload.awaitProgress(`${what} and back`)
  return { outage: { node: node.number, from, to: performance.now() }, line }
}
