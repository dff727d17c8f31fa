// Builds the site below a base path, checks its links, and uses it in Chromium. It needs `npm --prefix site ci`.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { extname, join } from 'node:path'
import { after, before, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { launch, needsChromium, settles, visit } from '../console/browser.ts'
import { checkLinks, fileAt } from './links.ts'

const BASE = '/manual/'
const TEMPORARY = mkdtempSync(join(tmpdir(), 'slotcast-site-'))
const FOLDER = join(TEMPORARY, 'site')
const BUILD_MS_MAX = 900_000
const TYPES: Record<string, string> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
}

const server = createServer((request, response) => {
  // A browser asks for this icon of the host if a page names none, as those of the API references do.
  if (request.url === '/favicon.ico') return void response.writeHead(204).end()
  const file = fileAt(FOLDER, BASE, new URL(request.url ?? '', 'http://127.0.0.1').pathname)
  if (file === undefined) return void response.writeHead(404).end()
  response.setHeader('content-type', TYPES[extname(file)] ?? 'application/octet-stream')
  response.end(readFileSync(file))
})
let browser: Browser | undefined

function build(...args: string[]) {
  return spawnSync('npm', ['--prefix', 'site', 'run', 'build', '--', ...args], {
    encoding: 'utf8',
    timeout: BUILD_MS_MAX,
  })
}

/** Fails if the page asks another host for anything, or logs an error. */
async function open(path: string, use: (page: Page) => Promise<void>): Promise<void> {
  browser ??= await launch()
  const { port } = server.address() as AddressInfo
  await visit(browser, `http://127.0.0.1:${port}${BASE}${path}`, async page => {
    await started(page)
    await use(page)
  })
}

/** A page ignores clicks until Vue has taken it over. */
async function started(page: Page): Promise<void> {
  await page.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined")
}

const sidebarLink = (page: Page, name: string) =>
  page.locator('.VPSidebar').getByRole('link', { name, exact: true })

before(async () => {
  const { status, error, stdout, stderr } = build('--base', BASE, '--out', FOLDER)
  assert.equal(status, 0, `${error ?? stdout + stderr}`)
  await once(server.listen(0, '127.0.0.1'), 'listening')
})

after(async () => {
  await browser?.close()
  server.close()
  rmSync(TEMPORARY, { recursive: true })
})

test('every link and anchor of the site resolves', () => {
  const { checked, faults } = checkLinks(FOLDER, BASE)
  assert.deepEqual(faults, [])
  assert.ok(checked > 10_000, `checked only ${checked} links`)
})

test('the check of links finds each kind of fault', t => {
  const folder = mkdtempSync(join(tmpdir(), 'slotcast-links-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const links = ['#here', './', '#gone', 'gone.html', '/index.html'].map(to => `<a href="${to}">`)
  writeFileSync(join(folder, 'index.html'), `<p id="here">${links}<img src="//other.invalid/a">`)
  assert.deepEqual(checkLinks(folder, BASE).faults, [
    'index.html: no anchor for #gone',
    'index.html: no file for gone.html',
    'index.html: no file for /index.html',
    'index.html: loads //other.invalid/a',
  ])
})

test('the build refuses a base that is not a path, and a folder that exists', () => {
  for (const [option, value, message] of [
    ['--base', 'manual', /--base takes a path/],
    ['--out', FOLDER, /which exists/],
  ] as const) {
    const { status, stderr } = build(option, value)
    assert.equal(status, 2)
    assert.match(stderr, message)
  }
})

test('the Python reference has inherited members, and shows which methods block', () => {
  const page = (name: string) => readFileSync(join(FOLDER, 'api/python', name), 'utf8')
  const keywords = (name: string) => /id="Queue\.add".*?class="def">([^<]+)/s.exec(page(name))?.[1]
  assert.ok(page('slotcast.html').includes('id="Job.data"'))
  assert.equal(keywords('slotcast.html'), 'def')
  assert.equal(keywords('slotcast/aio.html'), 'async def')
})

test('the lock file names no registry', () => {
  assert.doesNotMatch(readFileSync('site/package-lock.json', 'utf8'), /"resolved"/)
})

test('the navigation has the sections and links of docs/README.md', needsChromium, () =>
  open('', async page => {
    const index = readFileSync('docs/README.md', 'utf8').replaceAll('`', '')
    const entries = index.slice(index.indexOf('\n## ')).matchAll(/^## (.+)|\[([^\]]+)\]\(/gm)
    const expected = [...entries].map(([, section, link]) => section ?? link)
    const shown = await page.locator('.VPSidebar .text').allTextContents()
    assert.deepEqual(shown.slice(0, shown.indexOf('API references')), expected)
  }),
)

test('search finds the right page first', needsChromium, () =>
  open('', async page => {
    await page.getByRole('button', { name: 'Search' }).click()
    const first = page.locator('.VPLocalSearchBox a.result').first()
    const firstPage = async () =>
      /(\w+\/[\w-]+)\.html/.exec((await first.getAttribute('href')) ?? '')?.[1]
    for (const [word, name] of Object.entries({
      debounce: 'results',
      fair: 'tenants',
      'fan-out': 'flows',
      approval: 'steps',
      cancel: 'results',
      'global concurrency': 'order-and-limits',
      kubernetes: 'kubernetes',
    })) {
      await page.getByRole('searchbox').fill(word)
      await settles(firstPage, `docs/${name}`)
    }
    await first.click()
    await page.getByRole('heading', { level: 1, name: /Kubernetes/ }).waitFor()
  }),
)

test('a table shows the column of the chosen language', needsChromium, () =>
  open('docs/jobs.html', async page => {
    const tabs = page.locator('.example-tabs:has(table)').first()
    const languages = async () =>
      (await tabs.locator('th:visible').allTextContents())
        .join(' ')
        .match(/\b(TypeScript|Python|Go|Java)\b/g)
    await settles(languages, ['TypeScript'])
    await page
      .locator('.example-tabs:has(pre)')
      .first()
      .getByRole('button', { name: 'Go', exact: true })
      .click()
    await settles(languages, ['Go'])
    const cells = await tabs.locator('tbody tr').first().locator('td:visible').count()
    assert.equal(cells, await tabs.locator('th:visible').count())
  }),
)

test('in a window of 1,280 pixels, no table and no example is cut off', needsChromium, () =>
  open('', async page => {
    const root = page.url()
    const cutOff = `[...document.querySelectorAll('.vp-doc :is(table, pre)')]
      .filter(each => each.scrollWidth > Math.min(each.clientWidth, each.closest('.vp-doc').clientWidth) + 1)
      .map(each => each.innerText.slice(0, 60))`
    const faults = new Set<string>()
    const paths = globSync('docs/{,reference/}*.html', { cwd: FOLDER })
    assert.ok(paths.length > 40)
    for (const path of ['index.html', ...paths]) {
      await page.goto(root + path)
      await started(page)
      const buttons = await page
        .locator('.example-tabs')
        .first()
        .locator('button[data-choice]')
        .all()
      for (const button of [undefined, ...buttons]) {
        await button?.click()
        for (const text of await page.evaluate<string[]>(cutOff)) faults.add(`${path}: ${text}`)
      }
    }
    assert.deepEqual([...faults], [])
  }),
)

test('the chosen language holds for all examples and pages', needsChromium, () =>
  open('docs/retries.html', async page => {
    const tabs = page.locator('.example-tabs:has(pre)')
    const shown = async () => [...new Set(await tabs.locator('.lang:visible').allTextContents())]
    const buttons = tabs.first().getByRole('group').getByRole('button')
    assert.deepEqual(await buttons.allTextContents(), ['JavaScript', 'Python', 'Go', 'Java'])
    assert.ok((await tabs.count()) > 1)
    await settles(shown, ['js'])
    await buttons.getByText('Python').click()
    await settles(shown, ['python'])
    // The output that follows an example belongs to all languages.
    assert.equal(await tabs.locator('.language-text').count(), 0)
    assert.ok(await page.locator('.language-text').first().isVisible())
    await page.locator('.VPSidebar a[href$="/results.html"]').click()
    await page.locator('.vp-doc[class*="_docs_results"]').waitFor()
    await settles(shown, ['python'])
    await page.reload()
    await settles(shown, ['python'])
  }),
)

test("the diagram of a job's states is drawn", needsChromium, () =>
  open('docs/jobs.html', async page => {
    await page.locator('.diagram svg .node', { hasText: /dead/i }).first().waitFor()
  }),
)

test('a link to a folder of the repository leads to its files', needsChromium, () =>
  open('docs/reference/grpc.html', async page => {
    await page.locator('.vp-doc a[href$="proto/slotcast/v1/index.html"]').first().click()
    await page.getByRole('link', { name: 'job_service.proto', exact: true }).click()
    await page.getByText('service JobService').waitFor()
  }),
)

for (const [language, clicks, text] of [
  ['TypeScript', ['slotcast-client', 'Queue'], 'addMany'],
  ['Python', ['Queue'], 'add_many'],
  ['Go', ['type Queue'], 'AddMany'],
  ['Java', ['io.slotcast.jobs', 'JobQueue'], 'addMany'],
] as const) {
  test(`the navigation opens the API reference for ${language}`, needsChromium, () =>
    open('', async page => {
      await sidebarLink(page, `${language} API`).click()
      await page.waitForURL(`**/api/${language.toLowerCase()}/**`)
      // Go's reference is a page of the site, whose outline is folded in a window of this width.
      if (language === 'Go') await page.getByRole('button', { name: 'On this page' }).click()
      for (const name of clicks) await page.getByRole('link', { name, exact: true }).first().click()
      await page.getByText(text).filter({ visible: true }).first().waitFor()
    }),
  )
}
