// The console of a healthy node names another node that is sick, and the cure.

import { join } from 'node:path'
import { LocalCluster } from '../chaos/cluster.ts'
import { withSmallDisk } from '../chaos/small-disk.ts'
import { fullTest } from '../support/full.ts'
import { launch, needsChromium, visit } from './browser.ts'

fullTest('the overview shows a paused node until it has room again', needsChromium, t =>
  withSmallDisk(t, 96, (disk, directory) =>
    LocalCluster.run({ dataDirs: { 3: join(directory, 'n3') } }, async cluster => {
      await using browser = await launch()
      await visit(browser, `http://127.0.0.1:${cluster.httpPort(1)}/`, async page => {
        await page.locator('.verdict.ok').waitFor()
        disk.fill(0)
        const row = page.locator('.verdict li', { hasText: /n3 is paused for lack of disk space/ })
        await row.getByText('Free or enlarge its volume').waitFor()
        await page.locator('.verdict li', { hasText: 'The disk of n3 is full' }).waitFor()
        disk.empty()
        await page.locator('.verdict.ok').waitFor()
      })
    }),
  ),
)
