// A test fails if one of its nodes exits unexpectedly, however the node was started.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { variants } from '../support/full.ts'
import { Scratch } from '../support/rdb-files.ts'
import { run } from './ctl-process.ts'

const CARELESS = join(import.meta.dirname, 'node-exits/careless.ts')
const TMPDIR = new Scratch().path

for (const [harness, how] of variants([
  ['LocalCluster', /exited unexpectedly: slotcast node .*n1.yaml ended \(exit code 0\)/],
  ['SlotcastProcess', /exited unexpectedly: slotcast node .* ended \(exit code 1\)/],
  ['startCluster', /exited unexpectedly: n1 ended \(SIGKILL\); starting it again/],
]))
  test(`an exit fails a test that uses ${harness}`, async () => {
    const args = [process.execPath, `--test-name-pattern=^${harness}$`, CARELESS]
    const { code, stdout, stderr } = await run(args, { TMPDIR })
    assert.match(stdout + stderr, how)
    assert.equal(code, 1)
  })
