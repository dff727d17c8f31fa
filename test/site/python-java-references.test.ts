// Builds the API references of Python and Java, and checks that a newcomer finds the main things first.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'

const BUILD_MS_MAX = 600_000
const TEMPORARY = mkdtempSync(join(tmpdir(), 'slotcast-references-'))

after(() => rmSync(TEMPORARY, { recursive: true }))

/** The tools get a folder of their own, because another test builds the whole site meanwhile. @returns each page */
function build(language: string): Map<string, string> {
  const out = join(TEMPORARY, 'api', language)
  const code = `(await import('./site/references.mjs')).${language}(...process.argv.slice(1))`
  execFileSync(process.execPath, ['--input-type=module', '--eval', code, out, TEMPORARY], {
    timeout: BUILD_MS_MAX,
  })
  const names = globSync('**/*.html', { cwd: out })
  return new Map(names.map(name => [name, readFileSync(join(out, name), 'utf8')]))
}

const textOf = (html: string) => html.replace(/<[^>]+>/g, '')

test('the Python reference begins with connecting, adding and working', () => {
  const pages = build('python')
  for (const [name, root] of [
    ['slotcast.html', '../..'],
    ['slotcast/aio.html', '../../..'],
  ] as const) {
    const page = pages.get(name) ?? ''
    const sections = [...page.matchAll(/<section id="(\w+)"/g)].map(([, id]) => id)
    assert.deepEqual(sections.slice(0, 3), ['connect', 'Client', 'Queue'])
    assert.equal(/id="Queue\.(\w+)"/.exec(page)?.[1], 'add')
    const introduction = page.slice(page.indexOf('<main'), page.indexOf('<section id='))
    assert.match(textOf(introduction), /\.connect\(.*\.add\(.*\.work\(/s)
    assert.ok(page.includes(`href="${root}/docs/index.html"`))
  }
  const noise =
    /Create new instance|Alias for field|Initialize self|@eager|misplaced|(Coroutine|Pending)\[/
  for (const [name, page] of pages) assert.equal(noise.exec(textOf(page))?.[0], undefined, name)
})

test('the Java reference begins with connecting, adding and working', () => {
  const pages = build('java')
  assert.match(textOf(pages.get('index.html') ?? ''), /\.connect\(.*\.add\(.*\.work\(/s)
  const page = pages.get('io/slotcast/jobs/JobQueue.html') ?? ''
  assert.ok(page.includes('href="../../../../../docs/index.html"'))
})
