// What keeps `slotcast dev` from starting is named in one line, at once, and a cluster that runs does not notice.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { fullTest, variants } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { ask, isAlive, SlotcastProcess } from './slotcast-process.ts'

const root = mkdtempSync(join(tmpdir(), 'slotcast-start-'))
const started: SlotcastProcess[] = []
after(async () => {
  for (const { child } of started) child.kill('SIGTERM')
  await Promise.all(started.map(({ ended }) => ended))
  rmSync(root, { recursive: true, force: true })
})
const patience = { timeout: 180_000 }

function dev(dataDir: string, base: number, ...flags: string[]): SlotcastProcess {
  const args = ['dev', '--data-dir', dataDir, '--port-base', `${base}`, ...flags]
  const process = new SlotcastProcess(args)
  started.push(process)
  return process
}

/** The one line of a start that must fail, before any node was started. */
async function refusal(dataDir: string, base: number, ...flags: string[]): Promise<string> {
  const { ended, lines } = dev(dataDir, base, ...flags)
  assert.equal((await ended).code, 1, lines.join('\n'))
  assert.equal(lines.length, 2, lines.join('\n'))
  return lines[0] ?? ''
}

const home = join(root, 'data')
let base = 0
let running: SlotcastProcess
before(async () => {
  base = await freePortBase(3)
  running = dev(home, base, '--nodes', '1')
  await running.line(/^ready/)
}, patience)

test('a second start names the process that has the directory', patience, async () => {
  const node = Number(readFileSync(join(home, 'n1/node.pid'), 'utf8'))
  const { mtimeMs } = statSync(join(home, 'cluster.yaml'))
  const elsewhere = await freePortBase(3)
  for (const flags of variants([['--nodes', '1'], ['--nodes', '3'], ['--no-restart']])) {
    for (const port of [base, elsewhere]) {
      const line = await refusal(home, port, ...flags)
      assert.match(
        line,
        new RegExp(`data is in use by process ${running.child.pid} \\(node .* dev `),
      )
    }
  }
  assert.equal(statSync(join(home, 'cluster.yaml')).mtimeMs, mtimeMs)
  assert.ok(isAlive(node))
  assert.match(await ask(base + 1, ['PING']), /PONG/)
})

fullTest(
  'the same ports with another directory: names the node that has them',
  patience,
  async () => {
    const node = Number(readFileSync(join(home, 'n1/node.pid'), 'utf8'))
    const line = await refusal(join(root, 'other'), base)
    assert.match(line, new RegExp(`127.0.0.1:${base + 1} is in use by process ${node} \\(node `))
    const last = await refusal(join(root, 'other'), base - 2, '--nodes', '3')
    assert.match(last, new RegExp(`127.0.0.1:${base + 1} is in use by process ${node} \\(node `))
  },
)

fullTest('any port of any node that another program has, on any address', patience, async () => {
  const port = await freePortBase(3)
  for (const [host, offset] of [
    ['127.0.0.1', 3],
    ['0.0.0.0', 102],
    ['::', 201],
    ['127.0.0.1', 303],
    ['127.0.0.1', 402],
  ] as const) {
    const server = await new Promise<Server>(resolve => {
      const listening = createServer().listen(port + offset, host, () => resolve(listening))
    })
    const line = await refusal(join(root, 'other'), port)
    server.close()
    assert.match(line, new RegExp(`:${port + offset} is in use by process ${process.pid} `))
  }
})

test('a data directory that is none', patience, async () => {
  const port = await freePortBase(3)
  const file = join(root, 'file')
  writeFileSync(file, '')
  assert.match(await refusal(file, port), /cannot keep data in .*file: it is a file/)
  assert.match(await refusal(join(file, 'below'), port), /a part of this path is a file/)
})

test('a data directory that may not be written', {
  ...patience,
  skip: process.getuid?.() === 0 && 'root may write anywhere',
}, async () => {
  const port = await freePortBase(3)
  const closed = join(root, 'closed')
  mkdirSync(closed, { mode: 0o555 })
  assert.match(await refusal(closed, port), /may not write there/)
  assert.match(await refusal(join(closed, 'below'), port), /may not write there/)
})

fullTest('data that was made with other options', patience, async () => {
  const port = await freePortBase(3)
  const own = join(root, 'made')
  const first = dev(own, port, '--nodes', '1')
  await first.line(/^ready/)
  first.child.kill('SIGTERM')
  assert.equal((await first.ended).code, 0)
  assert.match(
    await refusal(own, port),
    /made was made with 1 node; use another --data-dir, or del/,
  )
  assert.match(await refusal(own, port, '--nodes', '1', '--cluster'), /1 node without --cluster;/)
  // Nor was anything left that would be in the way now. Other ports are no other cluster.
  const moved = dev(own, await freePortBase(1), '--nodes', '1')
  await moved.line(/^ready/)
})

fullTest('locks of processes that were killed do not block', patience, async () => {
  const port = await freePortBase(1)
  const own = join(root, 'killed')
  const first = dev(own, port, '--nodes', '1')
  await first.line(/^ready/)
  const node = Number(readFileSync(join(own, 'n1/node.pid'), 'utf8'))
  first.child.kill('SIGKILL')
  await first.ended
  // At once: its node is about to end.
  const second = dev(own, port, '--nodes', '1')
  await second.line(/^ready/)
  const successor = Number(readFileSync(join(own, 'n1/node.pid'), 'utf8'))
  assert.notEqual(successor, node)
  process.kill(second.child.pid ?? 0, 'SIGKILL')
  process.kill(successor, 'SIGKILL')
  await eventually(() => !isAlive(successor))
  // Their numbers belong to another program now, as after a restart of the machine.
  writeFileSync(join(own, 'dev.pid'), `${process.pid}\n`)
  writeFileSync(join(own, 'n1/node.pid'), `${process.pid}\n`)
  const third = dev(own, port, '--nodes', '1')
  await third.line(/^ready/)
})
