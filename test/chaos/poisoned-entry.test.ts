// An entry that no node can apply ends all of them, at each start: `slotcast recover apply --skip` passes over it.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Metrics } from '../../src/base/metrics.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../src/base/payload.ts'
import { parseIdentity } from '../../src/storage/identity.ts'
import { NodeDisk } from '../../src/storage/node-disk.ts'
import { Storage } from '../../src/storage/storage.ts'
import { systemProcesses, systemRandom } from '../../src/system/ports.ts'
import { ONLY_FULL } from '../support/full.ts'
import { LocalCluster } from './cluster.ts'
import { append, awaitEqual, exchange, said, slotcast } from './operator.ts'

const SHARD = 2
const SILENT = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  child: () => SILENT,
}

type Place = { readonly index: number; readonly term: number }

/** Appends an entry to a stopped node's log that announces a command and has none. */
async function poison(dataDir: string, data: Buffer): Promise<Place> {
  const identity = parseIdentity(readFileSync(join(dataDir, 'identity'), 'utf8'))
  assert.ok(identity !== null)
  const storage = Storage.open(
    new NodeDisk(),
    {
      directory: dataDir,
      nodeId: identity.nodeId,
      cluster: identity.cluster,
      segmentBytes: 4 * 1024 * 1024,
      cacheBytesPerShard: 1024,
      random: systemRandom,
      processes: systemProcesses,
    },
    SILENT,
    new Metrics(),
  )
  const log = storage.shard(SHARD)
  const index = log.lastIndex() + 1
  const term = log.term(log.lastIndex())
  assert.ok(typeof term === 'number')
  const entries = [{ index, term, kind: 'normal' as const, data }]
  await new Promise<void>((resolve, reject) => {
    storage.write([{ shard: SHARD, hardState: null, entries, snapshot: null }], error =>
      error === null ? resolve() : reject(error),
    )
  })
  storage.close()
  return { index, term }
}

test('an entry that ends every node is named, passed over on all, and kept aside', {
  skip: ONLY_FULL,
  timeout: 300_000,
}, async () => {
  await LocalCluster.run({}, async cluster => {
    const keys = await cluster.keyOfEachShard('orders')
    await cluster.awaitHome()
    const before = await append(cluster, keys, 50)
    await awaitEqual(cluster, before)
    // All at once: no leader is elected after another one, whose entry the first to stop would lack.
    await Promise.all(cluster.nodes.map(node => node.kill()))

    const data = Buffer.alloc(PAYLOAD_HEADER_BYTES + 20, 'bad entry ')
    writePayloadHeader(data, Date.now(), 1)
    const places: Place[] = []
    for (const { dataDir } of cluster.nodes) places.push(await poison(dataDir, data))
    const [{ index, term } = { index: 0, term: 0 }] = places
    assert.deepEqual(
      places,
      [0, 1, 2].map(() => ({ index, term })),
      'the logs were equal',
    )

    const name = `${SHARD}/${index}`
    for (let life = 0; life < 2; life += 1) {
      for (const node of cluster.nodes) node.start()
      for (const node of cluster.nodes) node.expectExit(70)
      // The last one alone has no majority that tells it to apply. But the leader may tell it just before it ends.
      await said(async () => `${cluster.nodes.filter(node => !node.isRunning).length}`, /[23]/)
      for (const node of cluster.nodes) if (node.isRunning) await node.kill()
      const codes = await Promise.all(cluster.nodes.map(async node => (await node.ended()).code))
      assert.deepEqual(codes.sort(), [70, 70, codes.includes(null) ? null : 70])
    }
    const dirs = cluster.nodes.map(({ dataDir }) => dataDir)
    const log = cluster.nodes.map(node => node.log).join('\n')
    assert.match(log, new RegExp(`slotcast: entry ${name} of the log cannot be applied`))

    const out = join(cluster.directory, 'new')
    const apply = ['recover', 'apply', '--out', out, ...dirs, '--skip']
    assert.match((await slotcast(...apply, `${SHARD}/${index + 99}`)).text, /the log ends at entry/)
    const done = await slotcast(...apply, name)
    assert.equal(done.code, 0, done.text)
    assert.match(done.text, new RegExp(`shard ${SHARD}: entry ${index} was passed over`))
    assert.deepEqual(readFileSync(join(out, `skipped-${SHARD}-${index}.entry`)), data)

    exchange(cluster.nodes, out)
    for (const node of cluster.nodes) node.start()
    await cluster.awaitReady()
    const after = await append(cluster, keys, 10)
    await awaitEqual(
      cluster,
      new Map(keys.map(key => [key, [...(before.get(key) ?? []), ...(after.get(key) ?? [])]])),
    )
  })
})
