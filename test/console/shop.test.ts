// What the README promises: a newcomer finds the stuck groups of the example shop, and gets them going with buttons.
// Then nodes die while the page is open.

import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { after } from 'node:test'
import type { Page } from 'playwright-core'
import { fullTest, ONLY_FULL } from '../support/full.ts'
import {
  cells,
  confirm,
  figure,
  goTo,
  needsChromium,
  press,
  section,
  settles,
  textOf,
} from './browser.ts'
import { Stage } from './stage.ts'

let shop: ChildProcess | undefined
after(() => shop?.kill())
const stage = Stage.shared(async own => {
  await own.configure('stuck-after-ms', 2_000)
  shop = await own.openShop()
}, ONLY_FULL)

const finding = (page: Page, text: RegExp) => page.getByRole('listitem').filter({ hasText: text })

async function pendingOf(key: string, group: string, consumer: string): Promise<string[]> {
  const pending = await stage().client.groups.pending(key, group)
  return pending.filter(entry => entry.consumer === consumer).map(({ id }) => id)
}

fullTest('the entries of a dead worker go to the living ones', needsChromium, () =>
  stage().visit('', async page => {
    const { groups } = stage().client
    const lost = await pendingOf('shop:orders', 'billing', 'worker-3')
    const row = finding(page, /shop:orders \/ billing.*12 entries are waiting for worker-3/)
    await row.getByRole('link', { name: 'Show the group' }).click()
    await page.getByRole('heading', { name: 'This group is stuck' }).waitFor()
    await section(page, 'Consumers')
      .getByRole('row', { name: /worker-3 12/ })
      .waitFor()
    await finding(page, /worker-3/)
      .getByRole('button', { name: 'View the first' })
      .click()
    assert.ok((await textOf(page.getByRole('dialog'))).includes(`${lost[0]}`))
    await page.keyboard.press('Escape')
    await press(finding(page, /worker-3/), 'Nack them')
    assert.match(await textOf(page.getByRole('dialog')), /12 entries of worker-3.*becomes managed/)
    assert.match(await confirm(page), /12 entries/)
    await settles(
      async () =>
        (await groups.pending('shop:orders', 'billing')).filter(({ id }) => lost.includes(id)),
      [],
    )
    assert.deepEqual(await groups.deadLetters('shop:orders', 'billing'), [])
    await page.getByRole('heading', { name: 'This group is stuck' }).waitFor({ state: 'detached' })
  }),
)

fullTest('a poison entry is viewed and rejected, and the group catches up', needsChromium, () =>
  stage().visit('', async page => {
    const { groups, streams } = stage().client
    await finding(page, /shop:payments \/ ledger.*was delivered/)
      .getByRole('link')
      .click()
    await page.getByRole('button', { name: 'View the entry' }).click()
    await page.getByRole('dialog').getByText('12,50 €').waitFor()
    const [poison] = await pendingOf('shop:payments', 'ledger', 'bookkeeper-1')
    const behind = await streams.append('shop:payments', { order: 1, amount: 1 })
    await press(page.getByRole('dialog'), 'Reject')
    await confirm(page, { Reason: 'a comma in the amount' })
    const letters = section(page, 'Dead letters')
    await settles(() => cells(letters, 'Entry', 'Reason'), [[poison, 'a comma in the amount']])
    await settles(async () => (await figure(page, 'Last delivered')) >= behind, true)

    // It fails again after a redrive. Its worker renews the lease each time, so a limit does not end that.
    await press(letters, 'Redrive')
    await confirm(page)
    await press(page, 'Set a lease and a limit')
    await confirm(page, { Lease: '20 s', 'Delivery limit': '3' })
    const { settings } = await groups.describe('shop:payments', 'ledger')
    assert.deepEqual([settings.leaseMs, settings.maxDeliveries], [20_000, 3])
    await press(finding(page, /was delivered/), 'Reject it')
    await confirm(page)
    await goTo(page, '')
    await settles(async () => /stuck/.test(await textOf(page.locator('.verdict'))), false)
  }),
)

fullTest('a live tail goes on when the leader of its stream is killed', needsChromium, async () => {
  const { cluster, client } = stage()
  shop?.kill()
  await cluster.awaitHome()
  const key = (await cluster.keyOfEach('tailed'))[1] ?? ''
  await client.streams.append(key, { when: 'at first' })
  await stage().visit(`streams/${key}`, async page => {
    const entries = section(page, 'Entries')
    await entries.getByRole('button', { name: 'Live' }).click()
    await client.streams.append(key, { when: 'before' })
    await entries.getByText('before').waitFor()
    assert.equal(await figure(page, 'Leader'), 'n2')
    await cluster.node(2).kill()
    await page.getByRole('alert').getByText('n2 is down').waitFor()
    await client.streams.append(key, { when: 'after' })
    await settles(
      () => cells(entries, 'Fields'),
      [['when after'], ['when before'], ['when at first']],
    )
    await settles(
      () => figure(page, 'Leader'),
      async () => `n${await cluster.leaderOf(key)}`,
    )
    await page.getByRole('link', { name: 'See what to do' }).click()
    await finding(page, /n2 is down.*Start it/).waitFor()
    cluster.node(2).start(cluster.main)
    await finding(page, /n2 is down/).waitFor({ state: 'detached' })
  })
})

fullTest(
  'without its node the page keeps its data, offers the others, and recovers',
  needsChromium,
  () =>
    stage().visit('streams', async page => {
      const { cluster, client } = stage()
      shop?.kill()
      const orders = page.getByRole('link', { name: 'shop:orders', exact: true })
      await orders.waitFor()
      await cluster.awaitReady()
      await cluster.node(1).kill()
      const banner = page.getByRole('alert')
      await banner.getByText('n1 is not responding').waitFor()
      assert.equal(
        await page.locator('main.old').getByText('shop:orders', { exact: true }).count(),
        1,
      )
      const other = banner.getByRole('link', { name: 'Open it on n3' })
      assert.equal(await other.getAttribute('href'), stage().url('streams', 3))
      await client.streams.append('meanwhile', { n: 1 })
      cluster.node(1).start(cluster.main)
      await page.getByRole('link', { name: 'meanwhile' }).waitFor()
      await page.locator('main.old').waitFor({ state: 'detached' })
    }),
)
