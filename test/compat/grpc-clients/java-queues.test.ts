// The queues of the client in Java where the contract does not lead them. The checks are in QueueChecks.java.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { LocalCluster } from '../../chaos/cluster.ts'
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
