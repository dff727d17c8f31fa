// The help of the simulator's command line.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'

test('--help prints the usage, and runs no seed', () => {
  const main = join(import.meta.dirname, '../../sim/main.ts')
  const output = execFileSync(process.execPath, [main, '--help'], {
    encoding: 'utf8',
    timeout: 60_000,
  })
  assert.match(output, /^Usage: npm run sim .*--seeds A\.\.B.*failed\.\n$/s)
})
