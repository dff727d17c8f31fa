// No store is asked anything here: they are only opened.

import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { clusterOf, openStore, storeText } from '../../../../src/cli/backup/store-flags.ts'

const LOCAL = { s3Endpoint: 'http://127.0.0.1:1' }

test('a store is a directory or a prefix in a bucket', async () => {
  for (const path of ['backups', './a b/', '/mnt/s3', 's3-copies', 'a:b'])
    assert.equal((await openStore(path, {})).location, resolve(path))
  for (const [written, location] of [
    ['s3://acme', 's3://acme'],
    ['s3://acme/', 's3://acme'],
    [' S3://acme.eu//a//b/ ', 's3://acme.eu/a/b'],
  ] as const)
    assert.equal((await openStore(written, LOCAL)).location, location)
})

test('what looks like a mistake is refused, and no secret is repeated', async () => {
  for (const [written, flags, why] of [
    ['', {}, /the store/],
    ['s3:/acme', {}, /is written s3:/],
    [' s3:acme', {}, /is written s3:/],
    ['s3://', LOCAL, /name of a bucket/],
    ['s3:///prefix', LOCAL, /name of a bucket/],
    ['s3://host:9000/acme', LOCAL, /name of a bucket/],
    ['s3://key:SECRET@acme/a', LOCAL, /no login/],
    ['s3://key:SECRET/more@acme/a', LOCAL, /name of a bucket/],
    ['s3://acme/a/../b', LOCAL, /\.\./],
    ['https://key:SECRET@127.0.0.1/acme', {}, /goes in --s3-endpoint/],
    ['acme/broker', LOCAL, /need a store such as s3:/],
    ['acme/broker', { s3Region: 'eu' }, /need a store such as s3:/],
    ['s3://acme', { s3Endpoint: 'localhost:9000' }, /must begin with http/],
    ['s3://acme', { s3Endpoint: '' }, /--s3-endpoint/],
    ['s3://acme', { s3Endpoint: 'http://key:SECRET@127.0.0.1:1' }, /no login/],
    ['s3://acme', { s3Endpoint: 'http://:SECRET@127.0.0.1:1' }, /no login/],
  ] as const) {
    const what = `${written} ${JSON.stringify(flags)}`
    const message = new RegExp(`^(?!.*SECRET).*${why.source}`)
    await assert.rejects(openStore(written, flags), { code: 'CONFIG', message }, what)
  }
})

test('advice names the same store, in words for a shell', () => {
  assert.equal(storeText('my backups', {}), "'my backups'")
  assert.equal(
    storeText('s3://acme', { ...LOCAL, s3Region: 'eu', cluster: 'dc14', workDir: 'w' }),
    's3://acme --s3-endpoint http://127.0.0.1:1 --s3-region eu --cluster dc14',
  )
  assert.equal(clusterOf({ cluster: 'DC14' }), 'dc14')
})
