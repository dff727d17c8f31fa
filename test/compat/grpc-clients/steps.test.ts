// What docs/steps.md promises, proved of the clients in TypeScript, Python, Go and Java. SLOTCAST_CONTRACT_ONLY names
// one language.

import { test } from 'node:test'
import { connect } from '../../../src/client/index.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_5,
} from '../../support/earlier-build.ts'
import { IS_FULL } from '../../support/full.ts'
import { onPartitions } from './job-layouts.ts'
import { outlastOpenRequests, PLAIN_STEP_CASES, refuseCells, STEP_CASES } from './job-step-cases.ts'
import { startPrograms } from './languages.ts'

const ON_PARTITIONS = onPartitions(STEP_CASES)
const CASES = { ...STEP_CASES, ...PLAIN_STEP_CASES, ...ON_PARTITIONS }

test('steps, sleeps, signals and children', { timeout: 600_000, concurrency: 10 }, async t => {
  await LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join(',')
    const all = await startPrograms(t, addresses)
    const admin = await connect(addresses, { connectMs: 10_000 })
    t.after(() => admin.close())
    const runs = Object.entries(CASES).flatMap(([title, run], n) =>
      all
        // The default run gives each case with partitions to one program.
        .filter((_, i) => IS_FULL || !(title in ON_PARTITIONS) || i === n % all.length)
        .map(program =>
          t.test(`${program.name}: ${title}`, () =>
            run({ program, all, admin, queue: `${program.name}-${n}` }),
          ),
        ),
    )
    await Promise.all(runs)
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
