// Chromium for the tests of the console, and ways to read a page as a user does.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { isDeepStrictEqual } from 'node:util'
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Locator,
  type Page,
} from 'playwright-core'
import { until } from '../support/until.ts'

/** Machines that test are busy. */
export const PATIENCE_MS = 60_000

const PATH = ['chromium', 'chromium-browser', 'google-chrome']
  .map(name => spawnSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).stdout.trim())
  .find(path => path !== '')

/** For the options of a test. */
export const needsChromium = { skip: PATH === undefined && 'no Chromium' }

export function launch(): Promise<Browser> {
  return chromium.launch({ executablePath: PATH ?? '', args: ['--disable-gpu'] })
}

/**
 * Opens `url` in a new profile, and runs `story`. It fails if any tab has asked another host, broken the page's policy,
 * logged an error, or opened a pop-up.
 */
export async function visit(
  browser: Browser,
  url: string,
  story: (page: Page) => Promise<void>,
  options: BrowserContextOptions = {},
): Promise<void> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options })
  context.setDefaultTimeout(PATIENCE_MS)
  const faults: string[] = []
  context.on('request', request => {
    if (new URL(request.url()).origin !== new URL(url).origin) faults.push(request.url())
  })
  context.on('console', message => {
    // The browser logs each status of an error, also one that the page expects.
    const isOfApi =
      message.text().startsWith('Failed to load') && message.location().url.includes('/v1/')
    if (message.type() === 'error' && !isOfApi) faults.push(message.text())
  })
  context.on('weberror', error => faults.push(String(error.error().stack)))
  context.on('dialog', dialog => faults.push(`a pop-up: ${dialog.message()}`))
  const page = await context.newPage()
  try {
    await page.goto(url)
    await story(page)
    assert.deepEqual(faults, [])
  } catch (error) {
    console.error(faults, `${page.url()} shows:\n${await page.locator('body').ariaSnapshot()}`)
    throw error
  } finally {
    await context.close()
  }
}

/** Goes to a path of the console, without loading it again. */
export async function goTo(page: Page, path: string): Promise<void> {
  await page.goto(new URL(`#/${path}`, page.url()).href)
}

/** Waits until `read` returns `expected`, which may be read anew each time too. */
export async function settles<T>(
  read: () => Promise<T>,
  expected: T | (() => Promise<T>),
): Promise<void> {
  let pair: [T, T] | undefined
  const agrees = async () => {
    pair = [await read(), expected instanceof Function ? await expected() : expected]
    return isDeepStrictEqual(pair[0], pair[1])
  }
  await until(agrees, 'the page', PATIENCE_MS, 50).catch(error => {
    assert.deepEqual(pair?.[0], pair?.[1])
    throw error
  })
}

export async function textOf(element: Locator): Promise<string> {
  return (await element.textContent())?.trim() ?? ''
}

export function section(page: Page, title: string): Locator {
  return page.getByRole('region', { name: title, exact: true })
}

/** The text of the named columns, in each row of the table. */
export async function cells(within: Locator, ...titles: string[]): Promise<string[][]> {
  const [head = [], ...rows] = await within
    .locator('tr')
    .evaluateAll(all =>
      all.map(row =>
        Array.from(row.children, cell => (cell as { textContent: string }).textContent.trim()),
      ),
    )
  return rows.map(row => titles.map(title => row[head.indexOf(title)] ?? `no column ${title}`))
}

/** The figure of a chart or of a labelled fact. */
export async function figure(page: Page, label: string): Promise<string> {
  const found = page.locator(`figure[aria-label="${label}"] strong, dt:text-is("${label}") + dd`)
  return textOf(found.first())
}

/** Presses a button that opens a dialog. */
export async function press(within: Locator | Page, label: string): Promise<void> {
  const button = within.getByRole('button', { name: `${label}…`, exact: true }).first()
  await button.waitFor()
  // A part that is still loading could move the button away in the middle of the click.
  await settles(() => button.page().locator('.loading').count(), 0)
  await button.click()
}

/** Fills the open dialog in by labels, and presses its main button. */
export async function submit(page: Page, values: Record<string, string> = {}): Promise<void> {
  const dialog = page.getByRole('dialog')
  for (const [label, value] of Object.entries(values)) {
    const input = dialog.getByLabel(label, { exact: true })
    if ((await input.evaluate(element => element.tagName)) === 'SELECT')
      await input.selectOption(value)
    else await input.fill(value)
  }
  await dialog.locator('[type=submit]').click()
}

/** As `submit`, and waits until the dialog has closed. @returns the result that the page tells */
export async function confirm(page: Page, values: Record<string, string> = {}): Promise<string> {
  await submit(page, values)
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  return textOf(page.getByRole('status'))
}

/** Waits until the page has a heading, and no part of it is loading. */
export async function loaded(page: Page, heading: string | RegExp): Promise<void> {
  await page.locator('h1', { hasText: heading }).waitFor()
  await settles(() => page.locator('.loading').count(), 0)
}

/** The pixels by which the page or its open dialog is wider than its room. */
export async function overflow(page: Page): Promise<number> {
  return page
    .locator('html, dialog')
    .evaluateAll(all => Math.max(...all.map(each => each.scrollWidth - each.clientWidth), 0))
}

export async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User').fill(user)
  await page.getByLabel('Password').fill(password)
  await page.getByRole('button', { name: 'Log in' }).click()
}
