// What `--work-dir` keeps of the recorded store, and a store that refuses removals.

import assert from 'node:assert/strict'
import { cpSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Catalog } from '../../../src/backup/store/catalog.ts'
import { Downloads } from '../../../src/backup/store/downloads.ts'
import { compress, pointName, sha256Of } from '../../../src/backup/store/format.ts'
import { prune } from '../../../src/backup/store/retention.ts'
import { wantedOf } from '../../../src/cli/backup/moment-flags.ts'
import { withCatalog } from '../../../src/cli/backup/store-flags.ts'
import { DirectoryStore } from '../../../src/objects/directory-store.ts'
import { StoreError } from '../../../src/objects/object-store.ts'
import { Scratch } from '../../support/rdb-files.ts'
import { catalogAt, replayed, STATES, STORE } from './recorded.ts'

test('downloads outlast a failure, and only damaged ones are fetched again', async t => {
  const workDir = new Scratch().path
  const { mock } = t.mock.method(DirectoryStore.prototype, 'read')
  const replay = (fails: boolean) =>
    withCatalog(STORE, { workDir }, {}, async catalog => {
      mock.resetCalls()
      assert.deepEqual((await replayed(catalog, wantedOf({}))).contents, STATES.at(-1)?.contents)
      if (fails) throw new Error('the target is gone')
    })
  await assert.rejects(replay(true), /the target is gone/)
  const folder = join(workDir, `${readdirSync(workDir)}`)
  const [torn = '', changed = '', ...intact] = readdirSync(folder).map(name => join(folder, name))
  assert.ok(intact.length > 0)
  truncateSync(torn, 10)
  writeFileSync(changed, readFileSync(changed).fill(7, 20, 24))
  await replay(false)
  // Headers begin at 0, and are always read from the store.
  assert.equal(mock.calls.filter(call => call.arguments[1]?.offset !== 0).length, 2)
  assert.deepEqual(readdirSync(workDir), [])
})

test('a download is not taken for the object of the same name and size in another store', async () => {
  const downloads = new Downloads(new Scratch().path)
  for (const text of ['one', 'two']) {
    const catalog = new Catalog(new DirectoryStore(new Scratch().path), 'cluster', downloads)
    const stored = compress(Buffer.from(text))
    await catalog.create(pointName(1), stored)
    const section = {
      first: 1,
      offset: 0,
      storedBytes: stored.length,
      bytes: 3,
      sha256: sha256Of(stored),
    }
    assert.equal(`${await catalog.entries({ number: 1, headerBytes: 0 }, section)}`, text)
  }
})

test('locked objects hold up neither the removal of others nor the note of a verification', async t => {
  const { path } = new Scratch()
  cpSync(STORE, path, { recursive: true })
  const catalog = await catalogAt(path)
  const remove = catalog.remove.bind(catalog)
  t.mock.method(catalog, 'remove', (name: string) =>
    name.startsWith('bases/') ? remove(name) : Promise.reject(new StoreError('locked')),
  )
  const bases = await catalog.list('bases/3/')
  await assert.rejects(prune(catalog, 0), /locked/)
  assert.deepEqual(await catalog.list('bases/3/'), bases.slice(1))
  await catalog.noteVerification({ time: 1, isOk: false })
  await catalog.noteVerification({ time: 2, isOk: true })
  await catalog.noteVerificationStart(3)
  assert.deepEqual(await catalog.lastVerification(), { time: 2, isOk: true })
})
