// Bugs that strike a whole process: it survives those that have nothing to do with replicated state.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { freePortBase } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { ask, SlotcastProcess } from './slotcast-process.ts'

/** Has the process throw where nobody catches it: in a callback, and in a promise. */
const PLANT = `data:text/javascript,${encodeURIComponent(`
  process.on('SIGUSR2', () => {
    Promise.reject(new TypeError('a planted rejection'))
    throw new TypeError('a planted bug')
  })
`)}`

test('a bug in a callback that nobody guards is logged and counted, and the node serves on', async t => {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-faults-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  const base = await freePortBase(1)
  const flags = ['--nodes', '1', '--data-dir', directory, '--port-base', String(base)]
  const plain = process.env['NODE_OPTIONS'] ?? ''
  const environment = { NODE_OPTIONS: `${plain} --import=${PLANT}` }
  // The sources run where they cannot be compiled, and no other test starts them.
  const main = join(import.meta.dirname, '../../src/main.ts')
  const dev = new SlotcastProcess(['dev', '--no-restart', ...flags], environment, 0, { main })
  t.after(async () => {
    dev.child.kill('SIGINT')
    await dev.ended
  })
  const port = base + 1
  await eventually(() =>
    ask(port, ['SET', 'k', 'v']).then(
      answer => answer === '+OK\r\n',
      () => false,
    ),
  )
  const info = await ask(port, ['INFO', 'server'])
  const pid = Number(/process_id:(\d+)/.exec(info)?.[1])
  process.kill(pid, 'SIGUSR2')
  const errors = async (): Promise<string | undefined> =>
    /slotcast_internal_errors:(\d+)/.exec(await ask(port, ['INFO', 'stats']))?.[1]
  await eventually(async () => (await errors()) === '2')
  assert.equal(await ask(port, ['GET', 'k']), '$1\r\nv\r\n')
  const metrics = await fetch(`http://127.0.0.1:${base + 301}/metrics`)
  assert.match(await metrics.text(), /^slotcast_internal_errors_total 2$/m)
})
