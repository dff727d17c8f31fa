// The queues of the client in Java where the contract does not lead them. The checks are in QueueChecks.java
// and IdChecks.java.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { LocalCluster } from '../../chaos/cluster.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_5,
} from '../../support/earlier-build.ts'
import { fullTest } from '../../support/full.ts'
import { java, javaCommand } from './languages/java.ts'

fullTest(
  'queues in Java change no data, keep the order of futures, and suit any executor',
  {
    skip: java.missing(),
    timeout: 600_000,
  },
  async () => {
    const [file, ...args] = javaCommand('QueueChecks')
    await LocalCluster.run({}, async cluster => {
      await cluster.awaitHome()
      await promisify(execFile)(file, [...args, cluster.grpcAddress(1)], { timeout: 120_000 })
    })
  },
)

async function checkIds(age: 'new' | 'old', options: { main?: string }): Promise<void> {
  const [file, ...args] = javaCommand('IdChecks')
  await LocalCluster.run({ nodes: 1, ...options }, async cluster => {
    await promisify(execFile)(file, [...args, cluster.grpcAddress(1), age], { timeout: 120_000 })
  })
}

const options = { skip: java.missing(), timeout: 600_000 }

fullTest('Java keeps ids in the table, with unique and replace, and works series', options, () =>
  checkIds('new', {}),
)

fullTest(
  'Java keeps ids as strings on release 0.5, and refuses unique and replace',
  options,
  async t => {
    const root = earlierBuild(RELEASE_0_5)
    if (root === null) return t.skip(NO_EARLIER_BUILD)
    await checkIds('old', { main: programIn(root) })
  },
)
