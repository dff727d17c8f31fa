import assert from 'node:assert/strict'
import { randomBytes, randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { test } from 'node:test'
import { CachingStore } from '../../../src/objects/caching-store.ts'
import { DirectoryStore } from '../../../src/objects/directory-store.ts'
import { keepsStoreContract } from '../../support/backup/store-contract.ts'
import { Scratch } from '../../support/rdb-files.ts'

const scratch = new Scratch()
const directory = (): DirectoryStore => new DirectoryStore(join(scratch.path, randomUUID()))

keepsStoreContract(() => new CachingStore(directory(), directory()))

test('only a small read goes to the store again', async t => {
  const far = directory()
  const store = new CachingStore(far, directory())
  await store.create('f/a', randomBytes(50_000))
  const { mock } = t.mock.method(far, 'read')
  const ranges = [undefined, { offset: 1, length: 30_000 }, { offset: 1, length: 10 }]
  for (const range of [...ranges, ...ranges]) await store.read('f/a', range)
  assert.deepEqual(
    mock.calls.map(call => call.arguments[1]),
    [...ranges, ranges[2]],
  )
})
