// `slotcast migrate import` into a real cluster, of files that real servers have written.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, beforeEach, test } from 'node:test'
import type { Client } from '../../../src/client/client.ts'
import type { Executor } from '../../../src/client/executor.ts'
import { Pairs } from '../../../src/client/session/value.ts'
import { inspectTarget, Load } from '../../../src/load/load.ts'
import { stateOf } from '../../../src/load/target-state.ts'
import { type ImportOptions, importFiles, importName } from '../../../src/migrate/import/import.ts'
import { loadFile } from '../../../src/migrate/import/load-file.ts'
import { Inventory } from '../../../src/migrate/inventory.ts'
import { RdbFile } from '../../../src/migrate/rdb/file.ts'
import { Selection } from '../../../src/migrate/selection.ts'
import { bytesOf, plain } from '../../../src/migrate/verify/sides.ts'
import { startCluster, type TestCluster } from '../../../src/testing/cluster.ts'
import { fullRead, narrowed } from '../../golden/rdb/full-read.ts'
import { fullTest } from '../../support/full.ts'
import { GOLDEN_RDB, rdbFile, Scratch, strings } from '../../support/rdb-files.ts'
import { migrate } from './command-line.ts'

const scratch = new Scratch()
const KEYS = Array.from({ length: 3000 }, (_, i) => `key:${i}`)
/** Two files with several PUTs for each shard. */
const HALVES = [0, 1].map(half => {
  const keys = KEYS.filter((_, i) => i % 2 === half)
  return scratch.write(`${half}.rdb`, rdbFile(keys.map(key => [0, key, key.repeat(60)])))
})

let cluster: TestCluster
let client: Client

before(async () => {
  cluster = await startCluster()
  client = await cluster.connect()
})
beforeEach(async () => {
  const { shards } = await inspectTarget(client)
  await Promise.all(shards.map(({ key }) => client.execute(['FLUSHALL'], { key })))
})
after(() => cluster.stop())

async function importPaths(paths: readonly string[], options: Partial<ImportOptions> = {}) {
  const files = paths.map(RdbFile.open)
  try {
    return await importFiles(client, files, { selection: new Selection(), ...options })
  } finally {
    for (const file of files) file.close()
  }
}

async function assertHalvesLoaded(): Promise<void> {
  assert.equal((await inspectTarget(client)).keys, KEYS.length)
  const values = await Promise.all(KEYS.map(key => client.command('GET', key)))
  assert.deepEqual(
    values,
    KEYS.map(key => key.repeat(60)),
  )
}

for (const name of readdirSync(GOLDEN_RDB).filter(each => each.endsWith('.rdb')))
  test(`${name}: every key reads as it did on the server that wrote the file`, async () => {
    const selection = new Selection({ skipKeys: ['foreign:*'] })
    const inventory = await importPaths([join(GOLDEN_RDB, name)], { selection })
    const keys = readFileSync(join(GOLDEN_RDB, name.replace('.rdb', '.jsonl')), 'utf8')
      .trim()
      .split('\n')
      .map(line => JSON.parse(line) as [string, object])
      .filter(([key]) => !key.startsWith('foreign:'))
    assert.deepEqual([inventory.keys, inventory.expired, inventory.refusals], [keys.length, 1, []])
    for (const [key, expected] of keys) {
      const read = (...args: (string | Buffer)[]) =>
        client.execute(args, { as: 'bytes', key: bytesOf(key) }).then(plain)
      assert.deepEqual(
        [key, narrowed(await fullRead(read, bytesOf(key)), expected)],
        [key, expected],
      )
    }
  })

test('functions come along, and a target with keys is refused', async () => {
  await client.execute(['FUNCTION', 'FLUSH'], { key: null })
  const paths = [join(GOLDEN_RDB, 'redis-7.0.rdb')]
  await importPaths(paths)
  assert.equal(await client.execute(['FCALL', 'echo', 1, 'a', 'hello'], { key: 'a' }), 'hello')
  await assert.rejects(importPaths(paths), {
    name: 'Refused',
    message: /must be empty.*has finished/,
  })
})

test('a target below cluster version 8 is refused with the way on', async () => {
  const old: Executor = {
    execute: async (args, options) =>
      args[1] === 'LEVEL' ? new Pairs(['level', 7]) : client.execute(args, options),
  }
  assert.equal((await stateOf(client)).isTooOld, false)
  await assert.rejects(
    importFiles(old, [], { selection: new Selection() }),
    /below cluster version 8.*ctl upgrade/,
  )
})

test('nothing is loaded if the last file is damaged, or has a key that cannot be migrated', async () => {
  const { load } = await inspectTarget(client)
  const cut = scratch.write('cut.rdb', rdbFile(strings(['a'])).subarray(0, -3))
  await assert.rejects(importPaths([...HALVES, cut]), {
    name: 'Refused',
    message: /cut\.rdb, offset/,
  })
  const other = scratch.write('other.rdb', rdbFile([0xfe, 3, strings(['a'])]))
  assert.match(
    `${(await importPaths([...HALVES, other])).refusals[0]?.text}`,
    /^database 3 has 1 key/,
  )
  const now = await inspectTarget(client)
  assert.deepEqual([now.keys, now.load], [0, load])
})

test('an import that fails midway leaves the target empty and open', async () => {
  const onProgress = (step: string, done: number): void =>
    assert.ok(step !== 'loading' || done < 0.7, 'midway')
  await assert.rejects(importPaths(HALVES, { onProgress }), /midway/)
  const { keys, load } = await inspectTarget(client)
  assert.deepEqual([keys, load?.state], [0, 'aborted'])
})

test('the command takes over an interrupted import, and brings scripts and users', async () => {
  const files = HALVES.map(RdbFile.open)
  const left = await Load.begin(client, { name: importName(files) })
  await loadFile(
    left,
    files[0] as RdbFile,
    new Inventory({ selection: new Selection(), hasSlots: true, now: 0 }),
  )
  await left.flush()
  left.close()
  for (const file of files) file.close()
  await assert.rejects(importPaths(HALVES.slice(1)), {
    message: /busy with the load import-.*load abort/,
  })
  scratch.write('answer.lua', 'return 42')
  const users = scratch.write('users.acl', 'user default off\nuser app on >secret ~app:* +get\n')
  const flags = ['--scripts', scratch.path, '--users', users, '--json']
  const { code, json, stderr } = await migrate(cluster, ['import', ...HALVES, ...flags]).ended
  assert.deepEqual([code, json.keys, json.scripts], [0, KEYS.length, 1], stderr)
  assert.match(
    stderr,
    /run the same command again.*load abort.*\n.*was interrupted; it begins again/,
  )
  await assertHalvesLoaded()
  const sha = createHash('sha1').update('return 42').digest('hex')
  assert.equal(await client.execute(['EVALSHA', sha, 1, 'a'], { key: 'a' }), 42)
  const list = await client.execute(['ACL', 'LIST'], { key: null })
  assert.match(`${list}`, /user app on .*~app:\*.*user default on/)
})

fullTest('an import survives the death of a leader', async () => {
  // Each of the three nodes leads a shard.
  const leader = Number(readFileSync(join(cluster.dataDir, 'n2', 'node.pid'), 'utf8'))
  let isKilled = false
  const onProgress = (step: string, done: number): void => {
    if (step === 'loading' && done > 0.3) isKilled ||= process.kill(leader, 'SIGKILL')
  }
  await importPaths(HALVES, { onProgress })
  assert.ok(isKilled)
  await assertHalvesLoaded()
})
