// Beside nodes of 0.4, and with one of them down, the queues are listed and their dead jobs can be retried.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { awaitReplayed } from '../chaos/replayed.ts'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_4 } from '../support/earlier-build.ts'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import {
  cells,
  confirm,
  launch,
  needsChromium,
  PATIENCE_MS,
  press,
  settles,
  visit,
} from './browser.ts'

const OLDER = earlierBuild(RELEASE_0_4)
const skip = needsChromium.skip || ONLY_FULL || (OLDER === null && NO_EARLIER_BUILD)
/** Their slots are spread over the nodes. */
const NAMES = ['a', 'b', 'c', 'd', 'split']

test('an upgraded node lists the queues of older ones', { skip }, t =>
  LocalCluster.run({ main: programIn(OLDER ?? '') }, async cluster => {
    await cluster.node(1).terminate()
    cluster.node(1).start()
    await awaitReplayed(cluster, 1)
    const seeds = cluster.nodes.map(({ number }) => cluster.grpcAddress(number))
    const client = await connect({ seeds, connectMs: PATIENCE_MS, deadlineMs: PATIENCE_MS })
    t.after(() => client.close())
    for (const name of NAMES) {
      const queue = client.queue(name, name === 'split' ? { partitions: 3 } : {})
      await queue.addMany([{ data: 1 }, { data: 2 }, { data: 3, delayMs: 3_600_000 }])
      const worker = queue.work(() => assert.fail('broken'), { maxDeliveries: 1, onFailure() {} })
      await until(async () => (await queue.describe()).counts.dead === 2, 'dead jobs', PATIENCE_MS)
      await worker.close()
      await queue.add(4)
      await client.command('XGROUP', 'CREATE', `${name}-events`, 'readers', 0, 'MKSTREAM')
    }
    await using browser = await launch()
    await visit(browser, `http://127.0.0.1:${cluster.httpPort(1)}/#/queues`, async page => {
      const rows = () => cells(page.locator('main'), 'Name', 'Waiting', 'Delayed', 'Dead')
      const expected = NAMES.map(name => [name, '1', '1', '2'])
      await settles(rows, expected)
      await page.getByRole('link', { name: '2 dead in split' }).click()
      await page
        .getByRole('link', { name: /^dead:/ })
        .first()
        .click()
      await page.getByText('There is no stack.').waitFor()
      await page.goBack()
      await press(page, 'Retry all')
      assert.equal(await confirm(page), 'Retried 2 jobs.')
      await cluster.node(3).kill()
      await page.goBack()
      await page.getByText('Incomplete: n3 did not answer.').waitFor()
      await settles(rows, expected.with(-1, ['split', '3', '1', '0']))
    })
  }),
)
