// What the program says to mistakes that need no cluster.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { Scratch } from '../support/rdb-files.ts'
import { run, SLOTCAST } from './ctl-process.ts'

test('a command at the wrong level points to the real one', async () => {
  for (const [typed, meant] of [
    ['status', '`slotcast ctl status` or `slotcast migrate status`'],
    [
      'ctl pause orders billing',
      '`slotcast ctl configure <stream> <group> --pause` or `slotcast ctl configure-tenant <queue> <tenant> --pause` or `slotcast ctl configure-queue <queue> --pause`',
    ],
    ['backup --json restore backups --yes', '`slotcast restore`'],
    ['ctl backup now', '`slotcast backup now`'],
    ['ctl helth', 'health'],
  ] as const) {
    const { code, stderr } = await run([SLOTCAST, ...typed.split(' ')], {})
    assert.match(stderr, /^error: unknown command/)
    assert.deepEqual([code, stderr.split('\n')[1]], [1, `(Did you mean ${meant}?)`])
  }
})

test('export prints a refusal as JSON', async () => {
  const { path } = new Scratch()
  const { code, stdout } = await run(
    [SLOTCAST, 'export', '--from', path, '--out', join(path, 'out.rdb'), '--json'],
    {},
  )
  assert.deepEqual([code, JSON.parse(stdout)], [10, { ok: false, error: `${path} has no backup` }])
})
