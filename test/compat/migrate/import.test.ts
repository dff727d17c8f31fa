// `slotcast migrate import` into a real cluster, of files that real servers have written.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, beforeEach, test } from 'node:test'
import type { Client } from '../../../src/client/client.ts'
import { importFiles } from '../../../src/migrate/import/import.ts'
import { RdbFile } from '../../../src/migrate/rdb/file.ts'
import { Selection } from '../../../src/migrate/selection.ts'
import { bytesOf, plain } from '../../../src/migrate/verify/sides.ts'
import { startCluster, type TestCluster } from '../../../src/testing/cluster.ts'
import { fullRead, narrowed } from '../../golden/rdb/full-read.ts'

const GOLDEN = join(import.meta.dirname, '../../golden/rdb')

let cluster: TestCluster
let client: Client

before(async () => {
  cluster = await startCluster({ nodes: 1, slots: false })
  client = await cluster.connect()
})
beforeEach(() => client.command('FLUSHALL'))
after(() => cluster.stop())

for (const name of readdirSync(GOLDEN).filter(each => each.endsWith('.rdb')))
  test(`${name}: every key reads as it did on the server that wrote the file`, async () => {
    const file = RdbFile.open(join(GOLDEN, name))
    const selection = new Selection({ skipKeys: ['foreign:*'] })
    const inventory = await importFiles(client, [file], { selection })
    file.close()
    const keys = readFileSync(join(GOLDEN, name.replace('.rdb', '.jsonl')), 'utf8')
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
