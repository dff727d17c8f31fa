// The page of docs/reference/http.md in a real browser, beside what `npm start` starts; and a foreign website in
// the same browser.

import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { freePortBase } from '../support/ports.ts'
import { until } from '../support/until.ts'
import { ask, SlotcastProcess } from './slotcast-process.ts'

const ROOT = join(import.meta.dirname, '../..')
const BROWSER = ['chromium', 'chromium-browser', 'google-chrome'].find(
  name => spawnSync(name, ['--version'], { stdio: 'ignore' }).status === 0,
)
const patience = { skip: BROWSER === undefined ? 'no Chromium' : false, timeout: 180_000 }
/** The browser finds this website on this machine, as it would any on the internet. */
const FOREIGN = 'evil.example.org'
/** Each shard has one of these streams. Six on one node would take all the connections of a browser. */
const KEYS = ['orders', 'a', 'c']
const REPORT_MS = 120_000

let cluster: SlotcastProcess
let base = 0
let directory = ''
let server: Server
let pagePort = 0
const reports: string[] = []
const pages = new Map<string, string>()

before(async () => {
  if (BROWSER === undefined) return
  directory = mkdtempSync(join(tmpdir(), 'slotcast-browser-'))
  base = await freePortBase(3)
  cluster = new SlotcastProcess(['dev', '--data-dir', directory, '--port-base', String(base)])
  await cluster.line(/^ready/)
  server = createServer((request, response) => {
    const page = pages.get(request.url ?? '')
    if (request.method === 'POST') {
      request.setEncoding('utf8').on('data', (text: string) => reports.push(text))
    }
    response.writeHead(page === undefined ? 204 : 200, { 'content-type': 'text/html' })
    response.end(page)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  pagePort = (server.address() as AddressInfo).port
}, patience)

after(async () => {
  if (BROWSER === undefined) return
  server.close()
  server.closeAllConnections()
  cluster.child.kill('SIGTERM')
  await cluster.ended
  rmSync(directory, { recursive: true, force: true })
}, patience)

/** Shows a page until `look` is content. */
async function browse(url: string, look: () => Promise<void>): Promise<void> {
  const profile = mkdtempSync(join(tmpdir(), 'slotcast-browser-'))
  const browser: ChildProcess = spawn(
    BROWSER ?? '',
    [
      '--headless',
      '--no-sandbox',
      '--disable-gpu',
      '--disable-dev-shm-usage',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--no-proxy-server',
      `--host-resolver-rules=MAP ${FOREIGN} 127.0.0.1`,
      `--user-data-dir=${profile}`,
      '--remote-debugging-port=0',
      url,
    ],
    { stdio: 'ignore' },
  )
  const ended = new Promise(resolve => browser.once('close', resolve))
  try {
    await look()
  } finally {
    browser.kill('SIGTERM')
    await ended
    rmSync(profile, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 })
  }
}

const streams = (node: number): string => `http://127.0.0.1:${base + 300 + node}/v1/streams`

test(
  'the page of the documentation writes and reads, whichever node leads the stream',
  patience,
  async () => {
    const sample = /```html\n([\s\S]*?)```/.exec(
      readFileSync(join(ROOT, 'docs/reference/http.md'), 'utf8'),
    )?.[1]
    assert.ok(sample?.includes('[7301, 7302, 7303]'))
    for (const key of KEYS) {
      // The first port has no node, so the page has to go on to the second.
      const page = (sample ?? '')
        .replace('[7301, 7302, 7303]', `[${pagePort}, ${base + 301}]`)
        .replace('/streams/orders', `/streams/${key}`)
      // The script acts as a person would, who presses the button again until the entry is added.
      pages.set(
        `/${key}`,
        `${page}<script>
        const report = text => fetch('/report', { method: 'POST', body: '${key} ' + text })
        const list = document.querySelector('#orders')
        new MutationObserver(() => report(list.firstChild.textContent)).observe(list, { childList: true })
        const again = why => report(why).finally(() => setTimeout(press, 1000))
        const press = () => document.querySelector('#add').onclick().then(
          ({ status }) => (status === 201 ? report(status) : again(status)),
          again,
        )
        press()
      </script>`,
      )
    }
    pages.set('/all', KEYS.map(key => `<iframe src="/${key}"></iframe>`).join(''))
    await browse(`http://localhost:${pagePort}/all`, async () => {
      const isShown = (key: string) => reports.includes(`${key} {"item":"book","count":"2"}`)
      await until(() => KEYS.every(isShown), 'all pages show their entry', REPORT_MS).catch(error =>
        assert.fail(`${error.message}; they reported: ${reports.slice(-20)}`),
      )
    })
  },
)

test('a foreign website reads nothing and changes nothing', patience, async () => {
  const work = 'groups/mail/events?consumer=w&create=0'
  pages.set(
    '/evil',
    `<script>
      const heard = []
      const tries = []
      for (const stream of ${JSON.stringify([1, 2, 3].map(node => `${streams(node)}/orders`))}) {
        for (const mode of ['cors', 'no-cors']) {
          tries.push(fetch(stream, { method: 'POST', mode, body: '{"evil": 1}' }).then(r => r.ok && heard.push('write')))
          tries.push(fetch(stream + '/${work}', { method: 'POST', mode }).then(r => r.ok && heard.push('read')))
        }
        tries.push(new Promise((_, no) => {
          const events = new EventSource(stream + '/events?after=0')
          events.onopen = () => heard.push('events')
          events.onerror = no
        }))
        tries.push(new Promise(done => {
          const image = new Image()
          image.onload = image.onerror = done
          image.src = stream + '/${work}'
        }))
      }
      Promise.allSettled(tries).then(() => fetch('/report', { method: 'POST', body: 'evil ' + heard }))
    </script>`,
  )
  await browse(`http://${FOREIGN}:${pagePort}/evil`, async () => {
    await until(() => reports.some(text => text.startsWith('evil')), 'the report', REPORT_MS)
  })
  assert.ok(reports.includes('evil '), reports.at(-1))
  const answers = await Promise.all(
    [1, 2, 3].map(node => ask(base + node, ['XRANGE', 'orders', '-', '+'])),
  )
  assert.ok(answers.some(text => text.includes('book')))
  assert.ok(answers.every(text => !text.includes('evil')))
  // Nobody made the group.
  const method = 'POST'
  const { status } = await fetch(`${streams(1)}/orders/groups/mail/events?consumer=w`, { method })
  assert.equal(status, 404)
})
