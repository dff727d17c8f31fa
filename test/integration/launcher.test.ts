// bin/node and bin/slotcast: which Node.js they take, from wherever they are called, and what they say when there is
// none.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'

const BIN = join(import.meta.dirname, '../../bin')
const root = mkdtempSync(join(tmpdir(), 'slotcast-launcher-'))
after(() => rmSync(root, { recursive: true, force: true }))

/** A program that says which version it is, or how it was called. */
function fakeNode(path: string, version: string): void {
  mkdirSync(dirname(path), { recursive: true })
  const answer = `case $1 in --version) echo v${version} ;; *) echo "$$ ${version}"; printf '%s\\n' "$@" ;; esac`
  writeFileSync(path, `#!/bin/sh\n${answer}\n`)
  chmodSync(path, 0o755)
}

let checkouts = 0
function checkout(): string {
  checkouts += 1
  const path = join(root, `${checkouts} with a space, an é and a $HOME`)
  cpSync(BIN, join(path, 'bin'), { recursive: true })
  mkdirSync(join(path, 'node_modules/@node-rs/crc32-this-platform'), { recursive: true })
  return path
}

type Run = { readonly pid: number | undefined; readonly code: number; readonly lines: string[] }

function run(program: string, args: readonly string[], path: readonly string[]): Promise<Run> {
  return new Promise(resolve => {
    const env = { PATH: path.join(':') }
    const child = execFile(program, args, { env }, (error, stdout, stderr) => {
      const lines = (stdout + stderr).trimEnd().split('\n')
      resolve({ pid: child.pid, code: error === null ? 0 : Number(error.code), lines })
    })
  })
}

test('takes the first Node.js on the PATH that is new enough, and becomes it', async () => {
  const path = checkout()
  fakeNode(join(path, 'broken/node'), '26.1.0')
  writeFileSync(join(path, 'broken/node'), '#!/lib/no-such-loader\n')
  fakeNode(join(path, 'old/node'), '24.23.0')
  fakeNode(join(path, 'new/node'), '100.0.0')
  const directories = ['bin', 'broken', 'old', 'absent', 'new'].map(name => join(path, name))
  const { pid, lines } = await run(join(path, 'bin/node'), ['a b', '*', ''], directories)
  assert.deepEqual(lines, [`${pid} 100.0.0`, 'a b', '*'])
})

test('finds hoisted dependencies', async () => {
  const project = checkout()
  const installed = join(project, 'packages/shop/node_modules/slotcast')
  cpSync(BIN, join(installed, 'bin'), { recursive: true })
  fakeNode(join(project, 'tools/node'), '26.1.0')
  const { pid, lines } = await run(join(installed, 'bin/node'), ['x'], [join(project, 'tools')])
  assert.deepEqual(lines, [`${pid} 26.1.0`, 'x'])
})

test('without one, says in one line which is needed, which is there, and how to get it', async () => {
  const path = checkout()
  fakeNode(join(path, 'old/node'), '24.23.0')
  const { code, lines } = await run(join(path, 'bin/slotcast'), [], [join(path, 'old')])
  assert.equal(code, 1)
  assert.equal(lines.length, 1)
  assert.match(
    lines[0] ?? '',
    /needs Node\.js 26 or newer; .*old\/node is v24\.23\.0\. Install it from https:/,
  )
})

test('says so when nothing was installed yet, or not all', async () => {
  const path = checkout()
  rmSync(join(path, 'node_modules/@node-rs'), { recursive: true })
  writeFileSync(join(path, 'package-lock.json'), '{}')
  const { code, lines } = await run(join(path, 'bin/node'), ['x'], [])
  assert.equal(code, 1)
  assert.match(
    lines.join('\n'),
    /^slotcast: its dependencies are missing; run `npm ci` in \/.* first, without --omit=optional$/,
  )
})

test('the command line is found through links', async () => {
  const path = checkout()
  fakeNode(join(path, 'links/node'), '26.1.0')
  symlinkSync('../bin/slotcast', join(path, 'links/relative'))
  symlinkSync(join(path, 'links/relative'), join(path, 'links/slotcast'))
  const { lines } = await run(
    'slotcast',
    ['ctl', 'status'],
    [join(path, 'links'), '/usr/bin', '/bin'],
  )
  assert.deepEqual(lines.slice(1), [
    '--use-openssl-ca',
    join(path, 'bin/start.mjs'),
    'ctl',
    'status',
  ])
})
