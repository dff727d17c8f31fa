// TestCluster of the client in Java, with the real program. The checks are in ClusterChecks.java.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { ONLY_FULL } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { java, javaCommand } from './languages/java.ts'

const RUN_MS_MAX = 240_000
const env = { ...process.env, SLOTCAST_BIN: join(import.meta.dirname, '../../../bin/slotcast') }
const usual = { skip: java.missing(), timeout: 600_000 }
const full = { ...usual, skip: ONLY_FULL || usual.skip }

async function run(argument: string): Promise<string> {
  const [file, ...args] = javaCommand('ClusterChecks')
  const options = { env, timeout: RUN_MS_MAX }
  return (await promisify(execFile)(file, [...args, argument], options)).stdout.trim()
}

test('a test in Java starts a node, kills it, and leaves nothing behind', usual, async () => {
  await run('1')
})

test('a test in Java starts three nodes, and kills a leader', full, async () => {
  await run('3')
})

test('the cluster of a JVM that dies is deleted', full, async () => {
  const dataDir = await run('halt')
  assert.match(dataDir, /^\/.*slotcast/)
  await until(() => !existsSync(dataDir), 'the data is deleted', RUN_MS_MAX, 100)
})
