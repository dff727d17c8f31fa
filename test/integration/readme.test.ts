// What README.md and docs/delivery.md show at a prompt is what a new user sees after `npm start`.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { freePortBase } from '../shared/ports.ts'
import { checkDeliveryPage } from './delivery-page.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const README = readFileSync(join(import.meta.dirname, '../../README.md'), 'utf8')
const BASE = 7000
const PROMPT = /^127\.0\.0\.1:\d+> /
const ID = /\d{13}-\d+/g

const skip = spawnSync('redis-cli', ['--version']).error ? 'no redis-cli' : false
const folder = mkdtempSync(join(tmpdir(), 'slotcast-readme-'))
let cluster: SlotcastProcess | null = null
after(async () => {
  cluster?.child.kill('SIGTERM')
  await cluster?.ended
  rmSync(folder, { recursive: true, force: true })
})

let starting: Promise<number> | null = null
/** Starts the cluster once. @returns its port base */
function started(): Promise<number> {
  starting ??= freePortBase(3).then(async base => {
    cluster = new SlotcastProcess(['dev', '--data-dir', folder, '--port-base', `${base}`])
    await cluster.line(/^ready/)
    return base
  })
  return starting
}

/** The commands at the prompts of a block, each with the answer shown below it. */
function exchanges(block: string): { command: string; answer: string }[] {
  const found: { command: string; answer: string }[] = []
  for (const line of block.trimEnd().split('\n').slice(1)) {
    if (PROMPT.test(line)) found.push({ command: line.replace(PROMPT, ''), answer: '' })
    else {
      const last = found.at(-1)
      if (last !== undefined) last.answer += `${line}\n`
    }
  }
  return found
}

test('features that README lists as missing are missing', () => {
  const list = README.match(/^Not yet:\n\n((?:- .*\n)+)/m)?.[1] ?? ''
  const named = list.match(/`[A-Z]+`/g) ?? []
  assert.ok(named.length > 5, 'the list names commands')
  const commands = readFileSync(
    join(import.meta.dirname, '../../docs/reference/commands.md'),
    'utf8',
  )
  assert.deepEqual(
    named.filter(name => commands.includes(`| ${name} |`)),
    [],
  )
})

test('the commands at the prompts of README answer as it shows', {
  skip,
  timeout: 120_000,
}, async () => {
  const blocks = [...README.matchAll(/^```console\n\$ redis-cli -c -p (\d+)\n[\s\S]*?^```$/gm)]
  assert.ok(blocks.length > 0, 'README shows redis-cli')
  const base = await started()
  for (const [block, port] of blocks) {
    const shown = exchanges(block.replace(/^```.*\n?/gm, ''))
    assert.ok(shown.length > 0, 'the block has commands')
    /** The IDs of this run for those that README shows. */
    const ids = new Map<string, string>()
    for (const { command, answer } of shown) {
      const input = command.replace(ID, id => ids.get(id) ?? id)
      const args = ['-c', '--no-raw', '-p', `${Number(port) - BASE + base}`]
      const told = spawnSync('redis-cli', args, { input: `${input}\n`, encoding: 'utf8' }).stdout
      // Where a machine is slow, another node may lead for the first moments.
      const stdout = told.replace(/^-> Redirected .*\n/gm, '')
      for (const [i, id] of (answer.match(ID) ?? []).entries())
        ids.set(id, stdout.match(ID)?.[i] ?? id)
      const ports = (text: string) =>
        text.replace(/127\.0\.0\.1:(\d+)/g, (_, each) => `127.0.0.1:${Number(each) - BASE + base}`)
      assert.equal(stdout, ports(answer.replace(ID, id => ids.get(id) ?? id)), command)
    }
  }
})

test('the command lines of docs/delivery.md answer as it shows, also a second time', {
  skip,
  timeout: 180_000,
}, async () => {
  const base = await started()
  await checkDeliveryPage(base + 1)
  await checkDeliveryPage(base + 1)
})
