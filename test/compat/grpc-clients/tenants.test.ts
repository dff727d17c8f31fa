// What docs/tenants.md promises, proved of the clients in TypeScript, Python, Go and Java. SLOTCAST_CONTRACT_ONLY names
// one language.

import assert from 'node:assert/strict'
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
import { HOUR_MS, NONE } from './job-cases.ts'
import { onPartitions } from './job-layouts.ts'
import { NEWER_ORDERS, TENANT_CASES } from './job-tenant-cases.ts'
import { startPrograms } from './languages.ts'

const ON_PARTITIONS = onPartitions(TENANT_CASES)

test('tenants and filters', { timeout: 600_000, concurrency: 10 }, async t => {
  await LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join(',')
    const all = await startPrograms(t, addresses)
    const admin = await connect(addresses, { connectMs: 10_000 })
    t.after(() => admin.close())
    const runs = Object.entries({ ...TENANT_CASES, ...ON_PARTITIONS }).flatMap(([title, run], n) =>
      all
        // The default run gives each case with partitions to every second program.
        .filter((_, i) => IS_FULL || all.length < 3 || !(title in ON_PARTITIONS) || (i + n) % 2)
        .map(program =>
          t.test(`${program.name}: ${title}`, () =>
            run({ program, all, admin, queue: `${program.name}-${n}` }),
          ),
        ),
    )
    await Promise.all(runs)
  })
})

test('a cluster of release 0.5 gets no tenant and no filter', { timeout: 300_000 }, async t => {
  const root = earlierBuild(RELEASE_0_5)
  if (root === null) return t.skip(NO_EARLIER_BUILD)
  await LocalCluster.run({ nodes: 1, main: programIn(root) }, async cluster => {
    for (const program of await startPrograms(t, cluster.grpcAddress(1))) {
      const queue = program.name
      await program.add(queue, 1, { id: 'a', delayMs: HOUR_MS })
      for (const [verb, values] of NEWER_ORDERS)
        await assert.rejects(
          program.ask(verb, queue, values),
          // The error of addMany has its reason in its cause.
          verb === 'addMany' ? /version 16/ : { reason: 'NOT_UPGRADED' },
          `${queue}: ${verb} ${JSON.stringify(values)}`,
        )
      assert.deepEqual((await program.ask('describe', queue)).counts, { ...NONE, delayed: 1 })
    }
  })
})
