// The scenarios of delivery on a cluster of three, several at a time.

import { test } from 'node:test'
import { LocalCluster } from '../chaos/cluster.ts'
import { BASIC_SCENARIOS } from '../support/delivery/basic-scenarios.ts'
import { playOnCluster } from '../support/delivery/cluster-stage.ts'
import { EDGE_SCENARIOS } from '../support/delivery/edge-scenarios.ts'

test('the scenarios of delivery hold on a cluster', { concurrency: 12 }, t =>
  LocalCluster.run({}, async cluster => {
    // An election lets leases end later.
    await cluster.awaitHome()
    await Promise.all(
      [...BASIC_SCENARIOS, ...EDGE_SCENARIOS].map(scenario =>
        t.test(scenario.name, () => playOnCluster(cluster, scenario)),
      ),
    )
  }),
)
