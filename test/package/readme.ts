// The commands of the README, typed in their order by a new user in a fresh clone. They use their own ports.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { listenAt } from '../../src/cli/dev/free-ports.ts'
import { expectExit } from '../support/node-exits.ts'
import { type Newcomer, ROOT, type Running } from './newcomer.ts'

const README = readFileSync(join(ROOT, 'README.md'), 'utf8')
const PROMPT = /^127\.0\.0\.1:\d+> /
const ID = /\d{13}-\d+/g
/** What shows that a command has done its part, by how it begins. */
const PRINTS = {
  'npm ci && npm start': /^ready/m,
  'node hello.mjs': /^Hello, Ann$/m,
  'npx slotcast ctl tail': /item=book/,
  'npm run shop': /^The shop is open/m,
  'slotcast dev': /^ready/m,
}

export async function whyNotFollowReadme(): Promise<string | false> {
  if (spawnSync('redis-cli', ['--version']).error) return 'no redis-cli'
  for (const port of [7001, 9001]) {
    const server = await listenAt(port)
    if (server === undefined) return `port ${port} is taken`
    server.close()
  }
  return false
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

function checkSession(block: string): void {
  const [program = '', ...args] = block.match(/^\$ (.*)/)?.[1]?.split(' ') ?? []
  const shown = exchanges(block)
  assert.ok(shown.length > 0, 'the block has commands')
  /** The IDs of this run for those that README shows. */
  const ids = new Map<string, string>()
  const actual = (text: string) => text.replace(ID, id => ids.get(id) ?? id)
  for (const { command, answer } of shown) {
    const input = `${actual(command)}\n`
    const told = spawnSync(program, [...args, '--no-raw'], { input, encoding: 'utf8' }).stdout
    // Where a machine is slow, another node may lead for the first moments.
    const stdout = told.replace(/^-> Redirected .*\n/gm, '')
    for (const [i, id] of (answer.match(ID) ?? []).entries())
      ids.set(id, stdout.match(ID)?.[i] ?? id)
    assert.equal(stdout, actual(answer), command)
  }
}

/** Leaves the tarball in the user's clone, and installed globally. */
export async function followReadme(user: Newcomer): Promise<void> {
  const checked = new Set<string>()
  const servers: Running[] = []
  for (const [, text = '', name = ''] of README.matchAll(/^```js\n(\/\/ (\S+)\n.*?)^```$/gms))
    writeFileSync(join(user.clone, name), text)
  for (const [, kind, block = ''] of README.matchAll(/^```(sh|console)\n(.*?)^```$/gms)) {
    if (kind === 'console') {
      checkSession(block)
      continue
    }
    // CI runs the tests itself, and test/compose kills the primaries of the profile `jobs`.
    const lines = block.trim().split('\n')
    for (const line of lines.filter(line => !/npm test|^docker /.test(line))) {
      if (line.startsWith('kill -9')) for (const { child } of servers) expectExit(child, 'SIGKILL')
      const running = user.start(line, user.clone)
      if (line.endsWith('until Ctrl-C')) servers.push(running)
      else assert.equal(await running.ended, 0, `${line}\n${running.output}`)
      for (const [start, pattern] of Object.entries(PRINTS)) {
        if (!line.startsWith(start)) continue
        await running.prints(pattern)
        checked.add(start)
      }
      // It would keep the cluster busy for the rest of the page.
      if (line.startsWith('npm run shop')) await running.interrupt()
    }
  }
  assert.deepEqual([...checked], Object.keys(PRINTS))
  await Promise.all(servers.map(server => server.interrupt()))
}
