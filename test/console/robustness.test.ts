// The console with hostile data, narrow screens, the keyboard, many tabs, a proxy, users, and 100,000 streams.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import type { Page } from 'playwright-core'
import { segmentOf } from '../../src/api/address.ts'
import { fullTest } from '../support/full.ts'
import {
  cells,
  confirm,
  figure,
  goTo,
  loaded,
  logIn,
  needsChromium,
  overflow,
  press,
  section,
  settles,
  textOf,
  visit,
} from './browser.ts'
import { Stage } from './stage.ts'

const HTML = '<img src=x onerror=alert(1)><script>alert(2)</script>'
const HOSTILE = `${HTML}\u202e\0/../?#%${'W'.repeat(400)}`
const HOSTILE_STREAM = `streams/${segmentOf(HOSTILE)}`
const HOSTILE_GROUP = `${HOSTILE_STREAM}/groups/${segmentOf(HOSTILE)}`
/** Each page, and what its heading has. */
const PAGES = {
  '': /stuck/,
  streams: 'Streams',
  [HOSTILE_STREAM]: HTML,
  [HOSTILE_GROUP]: HTML,
  findings: 'Groups',
  lists: 'Lists',
  [`lists/${segmentOf(`list${HOSTILE}`)}`]: HTML,
  channels: 'Channels',
  cluster: 'Cluster',
  clients: 'Clients',
  slowlog: 'Slow log',
}

const stage = Stage.shared(async own => {
  const { streams, groups, lists } = own.client
  await own.configure('stuck-after-ms', 1)
  const binary = Buffer.from([0xff, 0, 0x41])
  await streams.append(HOSTILE, {
    [HTML]: HOSTILE,
    json: `{"n":12345678901234567890}`,
    binary,
    huge: 'x'.repeat(2 ** 21),
  })
  await groups.create(HOSTILE, HOSTILE)
  await groups.read(HOSTILE, HOSTILE, HOSTILE)
  await lists.push(`list${HOSTILE}`, 'left', [HOSTILE])
  for (const key of ['..', 'plain', binary]) await streams.append(key, { n: 1 })
  await groups.create('plain', 'g')
  await groups.read('plain', 'g', 'w1')
  await own.client.subscribe({ channels: [HOSTILE] }).ready
})

async function eachPage(page: Page, check: (path: string) => Promise<void>): Promise<void> {
  for (const [path, heading] of Object.entries(PAGES)) {
    await goTo(page, path)
    await loaded(page, heading)
    await check(path.slice(0, 20))
  }
}

/** Waits until the page has read `part` of the API twice more: the first answer is shown by then. */
async function refreshed(page: Page, part: string): Promise<void> {
  for (const _ of [1, 2]) await page.waitForRequest(sent => sent.url().includes(part))
}

test('names make no elements, and no page is wider than a phone or a desktop', needsChromium, () =>
  stage().visit('', page =>
    eachPage(page, async path => {
      assert.equal(await page.locator('body img, body script').count(), 0, path)
      assert.doesNotMatch(await textOf(page.locator('body')), /[\u202e\0]/, path)
      for (const width of [375, 1280]) {
        await page.setViewportSize({ width, height: 800 })
        await settles(async () => [path, await overflow(page)], [path, 0])
      }
    }),
  ),
)

fullTest(
  'a phone shows every tab, and the whole name of a stuck stream',
  needsChromium,
  async () => {
    const { streams, groups } = stage().client
    const key = 'shop:payments:eu'
    await streams.append(key, { n: 1 })
    await groups.create(key, 'ledger')
    await groups.read(key, 'ledger', 'a\nb')
    await stage().visit('findings', async page => {
      await page.setViewportSize({ width: 375, height: 800 })
      const isCut = (each: { scrollWidth: number; clientWidth: number }) =>
        each.scrollWidth > each.clientWidth
      const name = page.locator('main .name', { hasText: key })
      assert.equal(await name.evaluate(isCut), false)
      assert.equal(await page.locator('header nav').evaluate(isCut), false)
      await goTo(page, `streams/${segmentOf(key)}/groups/ledger`)
      await loaded(page, key)
      assert.equal(await name.evaluate(isCut), false)
      // The table and the finding spell the consumer alike.
      await settles(() => cells(section(page, 'Consumers'), 'Name'), [['"a\\nb"']])
      await page.locator('.verdict').getByText('is waiting for "a\\nb"').waitFor()
    })
    await stage().client.command('DEL', key)
  },
)

fullTest('a payload is shown as text, JSON or hex', needsChromium, () =>
  stage().visit(HOSTILE_STREAM, async page => {
    await page.setViewportSize({ width: 390, height: 800 })
    await section(page, 'Entries').getByRole('button', { name: /^\d+-/ }).click()
    const values = page.locator('dialog pre')
    await values.first().waitFor()
    const [text, json, hex, huge] = await values.allTextContents()
    assert.ok(text?.startsWith(`${HTML}\\u202e\\u0000/`), text)
    assert.equal(json, '{\n  "n": 12345678901234567890\n}')
    assert.match(hex ?? '', /^000000 {2}ff 00 41 +\.\.A$/)
    assert.equal(huge?.length, 32 * 1024)
    await page.getByRole('button', { name: 'Hex' }).first().click()
    assert.match(await textOf(values.first()), /^000000 {2}3c 69 6d 67/)
    assert.equal(await overflow(page), 0)
  }),
)

fullTest(
  'keys that a path cannot hold have a page, and a wrong address has none',
  needsChromium,
  () =>
    stage().visit('', async page => {
      for (const name of ['..', '"\\xff\\x00A"']) {
        await goTo(page, 'streams')
        await page.getByRole('link', { name, exact: true }).click()
        await settles(() => cells(section(page, 'Entries'), 'Fields'), [['n 1']])
      }
      await goTo(page, 'streams/%E0%A4')
      await page.getByText('There is no such page').waitFor()
      await goTo(page, `streams/${'n'.repeat(60_000)}`)
      await page.getByText('The name is too long for a URL').waitFor()
      await goTo(page, 'streams/absent')
      await page.getByText('There is no such stream').waitFor()
    }),
)

fullTest(
  'the keyboard reaches a group, and a refresh keeps focus, selection and dialog',
  needsChromium,
  () =>
    stage().visit('', async page => {
      const { keyboard } = page
      await loaded(page, /stuck/)
      await keyboard.type('gc')
      await loaded(page, 'Cluster')
      await keyboard.type('?')
      await page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor()
      await keyboard.press('Escape')
      await keyboard.type('/plain\n')
      await settles(() => cells(page.locator('main'), 'Name'), [['plain']])
      await keyboard.type('j\n')
      await page.getByRole('link', { name: 'Show the group' }).waitFor()
      await keyboard.type('j\n')
      const box = page.getByLabel(/^Select \d/)
      await box.waitFor()
      await keyboard.type('jjj')
      await keyboard.press('ArrowDown')
      await keyboard.type('x')
      await press(page, 'Reject')
      await keyboard.type('typed')
      await refreshed(page, '/groups/g')
      await keyboard.type(' on')
      assert.match(await page.getByLabel('Reason').inputValue(), /typed on/)
      await keyboard.press('Escape')
      assert.equal(await box.isChecked(), true)
      assert.equal(await textOf(page.locator(':focus')), 'Reject…')
    }),
)

fullTest('eight visible tabs stay live, and a hidden one asks nothing', needsChromium, () =>
  stage().visit('streams/plain', async page => {
    const tabs = [page]
    while (tabs.length < 8) tabs.push(await page.context().newPage())
    for (const tab of tabs) {
      await tab.goto(stage().url('streams/plain'))
      await tab.getByRole('button', { name: 'Live' }).click()
    }
    await page.evaluate(`Object.defineProperty(document, 'visibilityState', { value: 'hidden' })
        document.dispatchEvent(new Event('visibilitychange'))`)
    await refreshed(tabs[1] as Page, '/entries')
    const asked: string[] = []
    page.on('request', sent => asked.push(sent.url()))
    await stage().client.streams.append('plain', { seen: 'by all' })
    for (const tab of tabs.slice(1)) await tab.getByText('by all').waitFor()
    await (tabs[1] as Page).waitForRequest(/overview/)
    assert.deepEqual(asked, [])
  }),
)

fullTest('it works below the path of a proxy', needsChromium, async () => {
  const port = stage().cluster.httpPort(1)
  await using proxy = createServer((from, to) => {
    const { url = '', method, headers } = from
    if (!url.startsWith('/ops/broker/')) return void to.writeHead(404).end()
    const path = url.slice('/ops/broker'.length)
    const onward = request({ port, path, method, headers }, answer =>
      answer.pipe(to.writeHead(answer.statusCode ?? 502, answer.headers)),
    )
    to.on('close', () => onward.destroy())
    from.pipe(onward.on('error', () => to.destroy()))
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const root = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/ops/broker/`
  await visit(stage().browser, `${root}#/streams/plain`, async page => {
    await press(page, 'Add an entry')
    await confirm(page, { 'Field 1': 'through', 'Value 1': 'the proxy' })
    await page.getByText('the proxy').waitFor()
  })
})

test(
  'a reader logs in, sees no control that changes anything, and the node refuses it too',
  needsChromium,
  async t => {
    await stage().client.command('ACL', 'SETUSER', 'reader', 'on', '>sécret', '~*', '&*', '+@read')
    await stage().setPassword('other')
    t.after(() => stage().setPassword(null))
    await stage().visit('', async page => {
      await logIn(page, 'reader', 'wrong')
      await page.getByText('Wrong user name or password').waitFor()
      await logIn(page, 'reader', 'sécret')
      await eachPage(page, async path => {
        assert.deepEqual(
          await page.locator('main button:has-text("…"), [type=checkbox]').allTextContents(),
          [],
          path,
        )
      })
      await page.getByText('You do not have permission to see this').waitFor()
      assert.deepEqual(await page.locator('nav a').allTextContents(), [
        'Overview',
        'Queues',
        'Streams',
        'Lists',
      ])
      const headers = { authorization: `Basic ${Buffer.from('reader:sécret').toString('base64')}` }
      const refused = await fetch(new URL('/v1/streams/plain', page.url()), {
        method: 'DELETE',
        headers,
      })
      assert.equal(refused.status, 403)
      await goTo(page, 'streams/plain')
      await page.reload()
      await page.getByRole('button', { name: 'Log out' }).click()
      await page.reload()
      await logIn(page, '', 'other')
      await page.getByRole('button', { name: 'Trim…' }).waitFor()
    })
  },
)

async function each(count: number, work: (i: number) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < count; from += 5_000)
    await Promise.all(Array.from({ length: 5_000 }, (_, i) => work(from + i)))
}

fullTest('a live tail of a fast stream has the newest entries, and no more', needsChromium, () =>
  stage().visit('streams/plain', async page => {
    const entries = section(page, 'Entries')
    await entries.getByRole('button', { name: 'Live' }).click()
    await each(10_000, n => stage().client.streams.append('plain', { n }))
    const newest = Array.from({ length: 25 }, (_, i) => [`n ${9_999 - i}`])
    await settles(() => cells(entries, 'Fields'), newest)
    await settles(async () => (await figure(page, 'Written')) !== '–', true)
  }),
)

fullTest(
  'of 100,000 streams a page is searched once, and then only its rows are read',
  needsChromium,
  async () => {
    const { streams, groups } = stage().client
    const keyOf = (i: number) => `many:${String(i).padStart(6, '0')}`
    await each(100_000, i => streams.append(keyOf(i), { i }))
    await each(10_000, i => groups.create(keyOf(i), 'g', '$'))
    await stage().visit('streams?match=many:*', async page => {
      const first = async () => (await cells(page.locator('main'), 'Name', 'Length'))[0]
      await loaded(page, 'Streams 100,000')
      await page.getByRole('button', { name: 'Next' }).click()
      await settles(first, [keyOf(50), '1'])
      const asked: URLSearchParams[] = []
      page.on(
        'request',
        sent => sent.url().includes('/queues') && asked.push(new URL(sent.url()).searchParams),
      )
      await streams.append(keyOf(50), { one: 'more' })
      await settles(first, [keyOf(50), '2'])
      assert.deepEqual(new Set(asked.map(query => query.getAll('key').length)), new Set([50]))
      await page.getByRole('searchbox').fill('099999')
      await settles(() => cells(page.locator('main'), 'Name'), [[keyOf(99_999)]])
    })
  },
)
