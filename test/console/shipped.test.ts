// The console is a part of the compiled program: the container image has neither its sources nor a compiler.

import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { freePortBase } from '../shared/ports.ts'

const PROJECT = join(import.meta.dirname, '../..')

test('a node without sources serves the console', async t => {
  const root = mkdtempSync(join(tmpdir(), 'slotcast shipped '))
  execFileSync(process.execPath, [join(PROJECT, 'bin/start.mjs'), '--version'])
  // Another test may be compiling, into files whose names end with a UUID.
  const filter = (path: string) => !/\.[\da-f-]{36}$/.test(path)
  for (const path of ['bin', 'dist/program', 'package.json'])
    cpSync(join(PROJECT, path), join(root, path), { recursive: true, filter })
  mkdirSync(join(root, 'node_modules'))
  symlinkSync(join(PROJECT, 'node_modules/@node-rs'), join(root, 'node_modules/@node-rs'))
  const base = await freePortBase(1)
  const args = ['bin/start.mjs', 'dev', '--nodes', '1', '--port-base', String(base)]
  const node = spawn(process.execPath, args, { cwd: root, stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(node, 'exit')
  t.after(async () => {
    node.kill()
    await ended
    rmSync(root, { recursive: true, force: true })
  })
  for await (const line of createInterface(node.stdout)) if (line.startsWith('ready')) break
  const url = `http://127.0.0.1:${base + 301}/`
  const [, script] = /src="(.*?)"/.exec(await (await fetch(url)).text()) ?? []
  assert.match(await (await fetch(url + script)).text(), /This group is stuck/)
})
