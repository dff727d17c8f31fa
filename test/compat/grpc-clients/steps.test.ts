// What docs/steps.md promises, proved of the clients in TypeScript, Python, Go and Java. SLOTCAST_CONTRACT_ONLY names
// one language.
//
// SLOTCAST_HANDLER_SEEDS names the seeds of the generated handlers, such as `7` or `1-500`. SLOTCAST_TEST_FULL=1 takes more
// of them, and kills nodes meanwhile.

import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../src/client/index.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_5,
} from '../../support/earlier-build.ts'
import { IS_FULL } from '../../support/full.ts'
import { runHandlers } from './handler-runs.ts'
import { BRANCH_CASES, DETACHING_CASES, PLAIN_BRANCH_CASES } from './job-branch-cases.ts'
import { KEY_CASES, PLAIN_KEY_CASES } from './job-key-cases.ts'
import { onPartitions } from './job-layouts.ts'
import { CAN_DETACH } from './job-program.ts'
import { loopLinearly } from './job-recap-case.ts'
import { outlastOpenRequests, PLAIN_STEP_CASES, refuseCells, STEP_CASES } from './job-step-cases.ts'
import { startPrograms } from './languages.ts'

const ON_PARTITIONS = onPartitions({ ...STEP_CASES, ...BRANCH_CASES, ...KEY_CASES })
const CASES = {
  ...{ ...STEP_CASES, ...BRANCH_CASES, ...KEY_CASES, ...ON_PARTITIONS },
  ...{ ...PLAIN_STEP_CASES, ...PLAIN_BRANCH_CASES, ...PLAIN_KEY_CASES, ...DETACHING_CASES },
}
const { SLOTCAST_HANDLER_SEEDS = IS_FULL ? '1-120' : '1-20' } = process.env
const [FIRST_SEED = 1, LAST_SEED = FIRST_SEED] = SLOTCAST_HANDLER_SEEDS.split('-').map(Number)
/** These run at the same time, and share one kill of their worker. */
const BATCH_SEEDS = 20
const timeout = 600_000 + 3_000 * (LAST_SEED - FIRST_SEED)

/** Kills one node after another until `work` has ended. */
async function killNodesDuring(cluster: LocalCluster, work: Promise<unknown>): Promise<void> {
  for (let i = 0; await Promise.race([work.then(() => false), sleep(1_500, true)]); i += 1) {
    const node = cluster.node(1 + (i % cluster.nodes.length))
    await node.kill()
    node.start()
    await cluster.awaitReady()
  }
}

test('steps, sleeps, signals and children', { timeout, concurrency: 10 }, async t => {
  await LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join(',')
    const all = await startPrograms(t, addresses)
    const spares = await startPrograms(t, addresses)
    const admin = await connect(addresses, { connectMs: 10_000 })
    t.after(() => admin.close())
    const runs = Object.entries(CASES).flatMap(([title, run], n) =>
      all
        // The default run gives each case with partitions to one program.
        .filter((_, i) => IS_FULL || !(title in ON_PARTITIONS) || i === n % all.length)
        .filter(({ name }) => !(title in DETACHING_CASES) || CAN_DETACH.includes(name))
        .map(program => {
          const scene = { program, spare: spares[all.indexOf(program)], all, admin }
          const queue = `${program.name}-${n}`
          return t.test(`${program.name}: ${title}`, () => run({ ...scene, queue }))
        }),
    )
    await Promise.all(runs)
    for (let first = FIRST_SEED, batch = 0; first <= LAST_SEED; first += BATCH_SEEDS, batch += 1) {
      const last = Math.min(first + BATCH_SEEDS - 1, LAST_SEED)
      const seeds = Array.from({ length: last - first + 1 }, (_, i) => first + i)
      const victims = batch === 0 ? spares : await startPrograms(t, addresses)
      const partitions = batch % 2 === 1 ? 2 : undefined
      const work = Promise.all(
        all.map((program, i) =>
          t.test(`${program.name}: generated handlers ${first} to ${last}`, () =>
            runHandlers({ seeds, admin, program, victim: victims[i], partitions }),
          ),
        ),
      )
      if (IS_FULL && batch % 3 === 2) await killNodesDuring(cluster, work)
      await work
    }
    await t.test('a loop takes a few reads in each round', () => loopLinearly(cluster, all))
    await t.test('an open request outlasts its node', () => outlastOpenRequests(cluster, all))
  })
})

test('a cluster of release 0.5 fails a step and a signal', { timeout: 300_000 }, async t => {
  const root = earlierBuild(RELEASE_0_5)
  if (root === null) return t.skip(NO_EARLIER_BUILD)
  await LocalCluster.run({ nodes: 1, main: programIn(root) }, async cluster => {
    const programs = await startPrograms(t, cluster.grpcAddress(1))
    await Promise.all(programs.map(program => refuseCells(program, program.name)))
  })
})
