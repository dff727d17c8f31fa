// Records a store, and what its cluster answered at each point: `bin/node test/golden/backup/write.ts format-2`.
//
// A recorded store never changes, since every later build must read it.

import assert from 'node:assert/strict'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { slotOfKey } from '../../../src/base/slot.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { keysOf } from '../../compat/migrate/every-type.ts'
import { asking, moveSlot, runLines } from '../../support/backup/asking.ts'
import { jsonOf } from '../../support/backup/command-line.ts'
import { contentsOf, LIBRARY, SAMPLES } from '../../support/backup/samples.ts'

const [name] = process.argv.slice(2)
assert.ok(name !== undefined, 'name the new store')
const store = join(import.meta.dirname, name)
assert.ok(!existsSync(store), `${store} exists`)

await LocalCluster.run({ nodes: 1 }, async cluster => {
  const ask = asking(cluster)
  const lines: string[] = []
  const backUp = async (...flags: string[]): Promise<void> => {
    const { time } = await jsonOf(
      'backup',
      'now',
      store,
      '--address',
      cluster.grpcAddress(1),
      ...flags,
    )
    lines.push(`${JSON.stringify({ time, contents: await contentsOf(ask, await keysOf(ask)) })}\n`)
  }
  await runLines(ask, ...SAMPLES, 'SET {b}first 1', 'SET {a}third 3', 'SAVE')
  await backUp()
  await ask('FUNCTION', 'LOAD', LIBRARY)
  await ask('EVAL', "return redis.call('INCRBY', KEYS[1], 10)", 1, '{b}first')
  await runLines(ask, 'ACL SETUSER shop on >pw ~orders:* +@stream', 'RPUSH list c', 'INCR {a}third')
  await backUp()
  await moveSlot(cluster, { slot: slotOfKey('c'), shard: 3, node: 1 })
  await runLines(ask, 'XREADGROUP GROUP workers bob COUNT 1 STREAMS {c}jobs >', 'INCR {b}first')
  await backUp()
  await runLines(ask, 'DEL list')
  await backUp('--full')
  await runLines(ask, 'MULTI', 'INCR {a}third', 'SADD {a}new x', 'EXEC', 'HDEL hash b')
  await backUp()
  writeFileSync(`${store}.jsonl`, lines.join(''))
})
