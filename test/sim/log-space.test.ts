// All shards of a node share one log, whose old segments must go whatever each shard does.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'

const KiB = 1024
const VALUE = 'v'.repeat(4 * KiB)
/** Keys of two shards. */
const [QUIET, BUSY] = ['b', 'a']

test('a shard that has gone quiet does not keep the log of the others', () => {
  const storage = { ...PLAIN_KNOBS.storage, snapshotLogBytes: 128 * KiB, logTailBytes: 32 * KiB }
  const scenario = new Scenario('quiet shard', { shards: 2, storage })
  const client = scenario.client()
  for (let i = 0; i < 10; i += 1) scenario.ask(client, ['SET', QUIET, VALUE])
  let most = 0
  for (let i = 0; i < 600; i += 1) {
    scenario.ask(client, ['SET', BUSY, VALUE])
    for (const { node } of scenario.cluster.machines)
      most = Math.max(most, node?.storage.usedBytes ?? 0)
  }
  assert.ok(most < 1024 * KiB, `${most} bytes on a disk`)
  for (const node of [1, 2, 3]) scenario.cluster.crash(node, 'kill')
  for (const node of [1, 2, 3]) scenario.cluster.start(node)
  assert.equal(scenario.ask(client, ['STRLEN', QUIET], { repeatable: true }).reply, VALUE.length)
})
