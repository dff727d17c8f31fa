import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { mkdirSync, readdirSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { DirectoryStore } from '../../../src/objects/directory-store.ts'
import { StoreError } from '../../../src/objects/object-store.ts'
import { keepsStoreContract } from '../../support/backup/store-contract.ts'
import { Scratch } from '../../support/rdb-files.ts'

const scratch = new Scratch()
const open = (): DirectoryStore => new DirectoryStore(join(scratch.path, randomUUID(), 'store'))

keepsStoreContract(open)

test('only the owner can read the files', async () => {
  const store = open()
  await store.create('f/a', Buffer.of(1))
  const modes = ['', 'f', 'f/a'].map(name => statSync(join(store.location, name)).mode & 0o777)
  assert.deepEqual(modes, [0o700, 0o700, 0o600])
})

test('drafts are not listed, and those of killed processes are removed', async () => {
  const store = open()
  const folder = join(store.location, 'f')
  mkdirSync(folder, { recursive: true })
  for (const name of ['old.partial', 'young.partial']) writeFileSync(join(folder, name), '')
  utimesSync(join(folder, 'old.partial'), 0, 0)
  await store.create('f/a', Buffer.of(1))
  assert.deepEqual(readdirSync(folder).sort(), ['a', 'young.partial'])
  assert.deepEqual(await store.list('f/'), ['a'])
})

test('a file in the place of the directory is an error, and not an empty store', async () => {
  const store = new DirectoryStore(scratch.write('file', ''))
  for (const work of [
    () => store.create('f/a', Buffer.of(1)),
    () => store.read('a'),
    () => store.list(''),
  ])
    await assert.rejects(
      work,
      error => error instanceof StoreError && /ENOTDIR/.test(error.message),
    )
})
