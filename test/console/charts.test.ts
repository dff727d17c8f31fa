// The charts keep the minutes before a node was killed, and shade the times of which nothing is known.

import assert from 'node:assert/strict'
import type { Page } from 'playwright-core'
import type { History } from '../../src/api/schemas/overview.ts'
import { run, SLOTCAST } from '../integration/ctl-process.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'
import { needsChromium, PATIENCE_MS, settles, textOf, visit } from './browser.ts'
import { Stage } from './stage.ts'

const JOBS = 400
const ADD_JOBS = "for n = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'data', n) end"
const TOKEN = 'a-join-token-of-enough-length-for-it'
const OPTIONS = { settings: { join_token: TOKEN } }
const LAG = 'figure[aria-label="Lag"]'

/** The figures that the chart of the lag shows while the pointer crosses it, without repetitions. */
async function lagsIn(page: Page): Promise<string[]> {
  await page.locator(`${LAG} .blank`).waitFor({ state: 'detached' })
  const plot = page.locator(`${LAG} .u-over`)
  const seen: string[] = []
  for (let x = 1; ; x += 3) {
    // A finding that appears above the chart moves it away from the pointer, and the figure is then that of now.
    const box = await plot.boundingBox()
    assert.ok(box)
    if (x >= box.width) break
    await page.mouse.move(box.x + x, box.y + box.height / 2)
    const [, when = '', shown = ''] = await page.locator(`${LAG} figcaption > *`).allTextContents()
    if (when.startsWith('at ') && shown !== seen.at(-1)) seen.push(shown)
  }
  await page.mouse.move(0, 0)
  return seen
}

fullTest('the charts outlive a killed, a restarted and a removed node', needsChromium, () =>
  Stage.run(async stage => {
    const { cluster, client, browser } = stage
    await cluster.awaitHome()
    const [, , name = ''] = await cluster.keyOfEach('mail')
    assert.equal(await cluster.leaderOf(name), 3)
    const ctl = async (line: string): Promise<void> => {
      const address = { SLOTCAST_ADDRESS: cluster.grpcAddress(1) }
      const { code, stdout, stderr } = await run([SLOTCAST, 'ctl', ...line.split(' ')], address)
      assert.equal(code, 0, stdout + stderr)
    }
    const lags = async (): Promise<readonly (number | null)[]> => {
      const response = await fetch(`http://127.0.0.1:${cluster.httpPort(1)}/v1/history`)
      return ((await response.json()) as History).series['lag'] ?? []
    }
    const recorded = (...last: (number | null)[]): Promise<unknown> =>
      until(
        async () => JSON.stringify((await lags()).slice(-last.length)) === JSON.stringify(last),
        `a lag of ${last}`,
        PATIENCE_MS,
        250,
      )
    const queue = client.queue(name)
    await queue.configure({ maxDeliveries: 1 })
    // A script adds the jobs in one step. The history could record the lag between two batches of `addMany`.
    await client.command('EVAL', ADD_JOBS, 1, name, JOBS)
    await recorded(JOBS, JOBS)
    await queue.add(0)
    await recorded(JOBS + 1)
    // Each look is by a new page, so the browser remembers nothing. Only n3 has recorded a lag of 400.
    const isKept = async (node: number): Promise<void> => {
      for (const path of ['', `streams/${name}/groups/workers`])
        await visit(browser, stage.url(path, node), async page => {
          const seen = (await lagsIn(page)).filter(shown => shown !== 'no data')
          assert.match(seen.join(' '), /^(0 )?400( 401)+$/)
        })
    }

    await cluster.node(3).kill()
    await isKept(1)
    cluster.node(3).start()
    await cluster.awaitReady()
    await isKept(3)

    const killed = [cluster.node(2), cluster.node(3)]
    for (const node of killed) await node.kill()
    await recorded(null, null)
    for (const node of killed) node.start()
    await cluster.awaitReady()
    await recorded(JOBS + 1)
    await stage.visit('', async page => {
      await settles(() => textOf(page.locator(`${LAG} figcaption small`)), 'shaded: no data')
      assert.match((await lagsIn(page)).join(' '), /400 .*401 no data 401$/)
    })

    await cluster.node(3).retire()
    cluster.join(TOKEN)
    await cluster.awaitReady([4])
    await ctl('remove n3 --wait')
    await isKept(4)
  }, OPTIONS),
)
