// `slotcast dev --json`, as the test library of another language uses it.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { ask } from './slotcast-process.ts'

function startDev(t: TestContext) {
  const program = join(import.meta.dirname, '../../bin/slotcast')
  const child = spawn(program, ['dev', '--temporary', '--json'], { timeout: 60_000 })
  t.after(() => child.stdin.destroy())
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  return {
    child,
    exit: once(child, 'exit'),
    async send(line: string) {
      child.stdin.write(`${line}\n`)
      return JSON.parse((await lines.next()).value)
    },
  }
}

test('it answers each line, survives bad ones, and stops while its input is open', async t => {
  const dev = startDev(t)
  const { ok, nodes, seeds, dataDir } = await dev.send('{"nodes":1,"password":null}')
  assert.deepEqual([ok, seeds], [true, [nodes[0].grpcAddress]])
  assert.equal(await ask(nodes[0].port, ['SET', 'a', '1']), '+OK\r\n')
  for (const bad of ['', '{', '[]', '{"command":"kill"}', '{"command":"killLeader","key":1}'])
    assert.equal((await dev.send(bad)).code, 'usage')
  const killed = await dev.send('{"command":"killLeader","key":"a"}')
  assert.deepEqual(killed, { ok: true, node: nodes[0] })
  assert.equal(await ask(nodes[0].port, ['EXISTS', 'a']), ':1\r\n')
  dev.child.stdin.write('{"command":"killLeader","key":"a"}\n{"command":"stop"}\n')
  assert.deepEqual(await dev.exit, [0, null])
  assert.equal(existsSync(dataDir), false)
})

test('bad options end it with an answer', async t => {
  const dev = startDev(t)
  const error = 'nodes must be the number 1 or 3'
  assert.deepEqual(await dev.send('{"nodes":2}'), { ok: false, code: 'usage', error })
  assert.deepEqual(await dev.exit, [1, null])
})
