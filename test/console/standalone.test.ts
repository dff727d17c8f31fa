// The console of a standalone node that `npm start` runs from the sources, at the address that it prints.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ask, SlotcastProcess } from '../integration/slotcast-process.ts'
import { fullTest } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { cells, goTo, launch, loaded, needsChromium, settles, visit } from './browser.ts'

const HOUR_MS = 60 * 60_000

fullTest(
  'a standalone node has every page, shows the age of its backup, and offers no change of a cluster',
  needsChromium,
  async t => {
    const directory = mkdtempSync(join(tmpdir(), 'slotcast-console-'))
    const base = await freePortBase(1)
    const node = new SlotcastProcess(
      ['dev', '--nodes', '1', '--data-dir', directory, '--port-base', String(base)],
      { SLOTCAST_CLUSTER_BACKUP_AGE_MS_MAX: '24h' },
    )
    t.after(async () => {
      node.child.kill()
      await node.ended
      rmSync(directory, { recursive: true, force: true })
    })
    const url = (await node.line(/^console: /)).slice('console: '.length)
    await ask(base + 1, ['XADD', 'orders', '*', 'item', 'book'])
    await using browser = await launch()
    await visit(browser, url, async page => {
      await page.locator('.verdict.ok').waitFor()
      for (const [hours, verdict] of [
        [30, 'bad'],
        [3, 'ok'],
      ] as const) {
        // What an agent says after a round.
        await ask(base + 1, [
          'SLOTCAST',
          'BACKUP',
          'PIN',
          'store',
          `${Date.now() - hours * HOUR_MS}`,
        ])
        await page
          .locator(`.verdict.${verdict}`)
          .getByText(`The newest backup is ${hours} h old`)
          .waitFor()
      }
      const headings = {
        'streams/orders': 'orders',
        channels: 'Channels',
        clients: 'Clients',
        slowlog: 'Slow',
        cluster: 'Cluster',
      }
      for (const [path, heading] of Object.entries(headings)) {
        await goTo(page, path)
        await loaded(page, heading)
        assert.equal(
          await page.getByText(/cannot be shown|do not have permission/).count(),
          0,
          path,
        )
      }
      await page.getByText('This node is standalone').waitFor()
      assert.equal(await page.locator('main button:has-text("…")').count(), 0)
      await goTo(page, 'streams')
      await settles(() => cells(page.locator('main'), 'Name', 'Length'), [['orders', '1']])
    })
  },
)
