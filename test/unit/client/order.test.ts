// Calls for one key keep their order when the client learns of a new leader before the former one has answered.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARD_WINDOW } from '../../../src/client/session/window.ts'
import { eventually } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const CASES = [
  { what: 'another leader', shard: 1, earlier: 10 },
  { what: 'another shard, while writes wait for the window', shard: 2, earlier: SHARD_WINDOW + 10 },
]

for (const { what, shard, earlier } of CASES) {
  test(`later writes do not overtake earlier ones when their key gets ${what}`, async () => {
    await PlayedCluster.run(2, async cluster => {
      const client = await cluster.client({ silenceMs: 60_000, deadlineMs: 60_000 })
      const [former, next] = [cluster.node(1), cluster.node(2)]
      const values = Array.from({ length: earlier + 10 }, (_, i) => String(i))
      const push = (value: string) => client.command('RPUSH', 'list', value)
      former.isMute = true
      const first = values.slice(0, earlier).map(push)
      await eventually(() => former.heard > 0)
      cluster.shard = shard
      cluster.lead('n2')
      // Other keys go to the new leader as soon as the client has the map.
      let probes = 0
      await eventually(() => {
        probes += 1
        client.command('GET', `probe-${probes}`).catch(() => {})
        return next.commands > 0
      })
      const later = values.slice(earlier).map(push)
      await client.command('GET', 'probe')
      former.redirectTo = 'n2'
      former.isMute = false
      await Promise.all([...first, ...later])
      const executed = next.executed.filter(value => !value.startsWith('probe'))
      assert.deepEqual(executed, values)
    })
  })
}
