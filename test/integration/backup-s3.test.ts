// Backups in S3: on a real SeaweedFS, through a proxy that spoils requests, and on a server that ignores If-None-Match.

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { after, before, suite, test } from 'node:test'
import { withHeap } from '../../src/cli/backup/command.ts'
import { S3Store } from '../../src/objects/s3-store.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { asking, runLines } from '../support/backup/asking.ts'
import { command, jsonOf } from '../support/backup/command-line.ts'
import { hasLoadedS3, notingLoads } from '../support/backup/loaded-files.ts'
import { contentsOf, SAMPLE_KEYS, SAMPLES } from '../support/backup/samples.ts'
import {
  AWS_VARIABLES,
  BUCKET,
  type Seaweed,
  startSeaweed,
  useTestCredentials,
} from '../support/backup/seaweed.ts'
import { keepsStoreContract } from '../support/backup/store-contract.ts'
import { ONLY_FULL, variants } from '../support/full.ts'
import { PROGRAM } from '../support/program.ts'
import { Scratch } from '../support/rdb-files.ts'
import { SEAWEEDFS } from '../support/redis-servers.ts'
import { FAULTY_STORES } from './backup/faulty-stores.ts'
import { suitsRealServers, survivesFaults } from './backup/s3-faults.ts'
import { Program, run } from './ctl-process.ts'

// A replay may start this process anew. Later, that would repeat the tests and leave their servers behind.
await withHeap(async () => {})

const scratch = new Scratch()
const loadsOf = (name: string): string => join(scratch.path, `${name}.loads`)
const endpointOf = (server: { address(): unknown }): string =>
  `http://127.0.0.1:${(server.address() as AddressInfo).port}`
let seaweed: Seaweed | undefined

before(async () => {
  useTestCredentials()
  if (!SEAWEEDFS.missing) seaweed = await startSeaweed()
})
after(() => seaweed?.stop())

/** The compiled program, which notes what it loads under `name`. */
function slotcast(name: string, words: readonly string[], variables = {}) {
  const node = [process.execPath, notingLoads(loadsOf(name)), PROGRAM]
  return run([...node, ...words], { ...AWS_VARIABLES, ...variables })
}

suite('S3Store on SeaweedFS', { skip: SEAWEEDFS.missing }, () => {
  const open = (): S3Store => {
    const place = { bucket: BUCKET, prefix: `${randomUUID()}/ä +%/`, endpoint: seaweed?.endpoint }
    return new S3Store({ ...place, isConditional: true })
  }
  keepsStoreContract(open)
  suitsRealServers(() => `${seaweed?.endpoint}`)
  survivesFaults(() => `${seaweed?.endpoint}`)

  test('wrong keys and a missing bucket are one line each', async () => {
    const words = (bucket: string) => [
      'backup',
      'list',
      `s3://${bucket}/a`,
      '--s3-endpoint',
      `${seaweed?.endpoint}`,
    ]
    const wrong = await slotcast('wrong', words(BUCKET), { AWS_SECRET_ACCESS_KEY: 'wrong' })
    assert.match(wrong.stderr, /^slotcast: cannot list s3:..backups.a.: SignatureDoesNotMatch.*\n$/)
    const missing = await command(...words('absent'))
    assert.match(missing.stderr, /^slotcast: cannot list s3:..absent.a.: NoSuchBucket.*\n$/)
    assert.deepEqual([wrong.code, missing.code], [1, 1])
  })
})

test('a dead endpoint is retried until Ctrl-C, and only such commands load the client of S3', {
  skip: ONLY_FULL,
}, async () => {
  // Unlike a port that was free, this one cannot become that of another test.
  await using dead = createServer().on('connection', socket => socket.resetAndDestroy())
  await once(dead.listen(0, '127.0.0.1'), 'listening')
  const words = ['backup', 'list', 's3://acme', '--s3-endpoint', endpointOf(dead)]
  const list = new Program(
    [process.execPath, notingLoads(loadsOf('list')), PROGRAM, ...words],
    AWS_VARIABLES,
  )
  await once(list.child.stderr, 'data')
  list.child.kill('SIGINT')
  const { stderr } = await list.ended
  assert.match(
    stderr,
    /^slotcast: cannot list s3:..acme.: .*(ECONNRESET|EPIPE|hang up).*; retrying\n/,
  )
  assert.equal(list.child.signalCode, 'SIGINT')
  assert.ok(hasLoadedS3(loadsOf('list')))
})

/** Has no lists, which is enough for a first point. */
function carelessServer(objects: Map<string, Buffer>) {
  return createServer(async (request, response) => {
    const { pathname, searchParams } = new URL(`${request.url}`, 'http://127.0.0.1')
    if (request.method === 'PUT') objects.set(pathname, await buffer(request))
    response.setHeader('connection', 'close')
    response.end(searchParams.has('list-type') ? '<ListBucketResult/>' : '')
  })
}

test('with a node', async t => {
  const options = { nodes: 1, noSlots: true, flags: [notingLoads(loadsOf('node'))] }
  await LocalCluster.run(options, async cluster => {
    const ask = asking(cluster)
    const address = ['--address', cluster.grpcAddress(1)]
    await runLines(ask, ...SAMPLES.slice(0, 9), 'SAVE', ...SAMPLES.slice(9))

    await t.test(
      'a backup is stored, verified and restored',
      { skip: SEAWEEDFS.missing },
      async () => {
        const store = [`s3://${BUCKET}/broker`, '--s3-endpoint', `${seaweed?.endpoint}`]
        const first = await slotcast('now', ['backup', 'now', ...store, ...address])
        assert.equal(first.code, 0, first.stderr)
        await ask('INCR', 'counter')
        await jsonOf('backup', 'now', ...store, ...address)
        const { points, bases, verification } = await jsonOf(
          'backup',
          'verify',
          ...store,
          '--replay',
        )
        assert.deepEqual([points, bases, verification.ok], [2, 2, true])
        const contents = await contentsOf(ask, SAMPLE_KEYS)
        await ask('FLUSHALL')
        const workDir = new Scratch().path
        const { loaded } = await jsonOf('restore', ...store, ...address, '--work-dir', workDir)
        assert.equal(loaded, SAMPLE_KEYS.length)
        assert.deepEqual(await contentsOf(ask, SAMPLE_KEYS), contents)
        assert.deepEqual(readdirSync(workDir), [])
      },
    )

    for (const [name, check] of variants(Object.entries(FAULTY_STORES)))
      await t.test(name, { skip: SEAWEEDFS.missing }, () =>
        check({ ask, address, server: `${seaweed?.endpoint}` }),
      )

    await t.test(
      'a server that ignores If-None-Match needs --single-agent',
      { skip: ONLY_FULL },
      async () => {
        const objects = new Map<string, Buffer>()
        await using server = carelessServer(objects)
        await once(server.listen(0, '127.0.0.1'), 'listening')
        const words = [
          'backup',
          'now',
          's3://acme',
          '--s3-endpoint',
          endpointOf(server),
          ...address,
        ]
        const hasPoint = (): boolean => [...objects.keys()].some(name => name.includes('/points/'))
        const { code, stderr } = await command(...words)
        assert.match(stderr, /^slotcast: s3:..acme ignores If-None-Match.*--single-agent\n$/)
        assert.deepEqual([code, hasPoint()], [1, false])
        await jsonOf(...words, '--single-agent')
        assert.ok(hasPoint())
      },
    )

    await t.test(
      'neither the node nor ctl loads the client of S3',
      { skip: ONLY_FULL },
      async () => {
        assert.equal((await slotcast('ctl', ['ctl', 'health', ...address])).code, 0)
        assert.deepEqual(
          [hasLoadedS3(loadsOf('node')), hasLoadedS3(loadsOf('ctl'))],
          [false, false],
        )
      },
    )
  })
})
