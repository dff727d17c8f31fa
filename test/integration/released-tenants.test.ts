// The released libraries know no tenants, and must still run and find the jobs of a queue with backlogs.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { startCluster } from '../../src/testing/cluster.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  RELEASE_0_4,
  releasesFrom,
} from '../support/earlier-build.ts'
import { until } from '../support/until.ts'

const WAIT_MS = 120_000
const FLOOD = 1_100
const cluster = await startCluster({ nodes: 1, timeoutMs: WAIT_MS })
const client = await cluster.connect()
after(() => cluster.stop())

for (const release of releasesFrom(RELEASE_0_4))
  for (const partitions of [undefined, 3]) {
    const build = earlierBuild(release)
    const title = `the library of ${release.name} gets all jobs whole, with ${partitions ?? 'no'} partitions`
    test(title, { skip: build === null && NO_EARLIER_BUILD }, async t => {
      const name = `${release.name}-${partitions}`
      const queue = client.queue<number>(name, { partitions })
      const numbers = [...Array(FLOOD).keys()]
      const idOf = (data: number) => (data % 2 === 0 ? { id: `j${data}` } : {})
      const added = await queue.addMany(
        numbers.map(data => ({ data, tenant: 'big', ...idOf(data) })),
      )
      assert.match(`${added.at(-1)?.entryId}`, /^tenant:big:/)

      const library = await import(join(`${build}`, 'src/client/index.ts'))
      const old = await library.connect(cluster.seeds.join())
      t.after(() => old.close())
      const known = old.queue(name)
      await known.add(FLOOD, idOf(FLOOD))
      assert.equal((await known.describe()).counts.waiting, FLOOD + 1)
      assert.equal((await Array.fromAsync(known.list('waiting'))).length, FLOOD + 1)
      const ran = []
      const worker = known.work(job => void ran.push(job), { concurrency: 50 })
      await until(() => ran.length > FLOOD, 'all jobs have run', WAIT_MS)
      await worker.close()
      ran.sort((a, b) => a.data - b.data)
      assert.deepEqual(
        ran.map(({ data, id, fields }) => [data, id.startsWith('j') && id, { ...fields }]),
        [...numbers, FLOOD].map(data => [data, idOf(data).id ?? false, {}]),
      )
    })
  }
