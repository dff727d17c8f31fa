// Nodes that know each other by name, and talk over TLS, find each other although lookups take seconds.
// Then a fourth node joins.

import assert from 'node:assert/strict'
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse, stringify } from 'yaml'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { ctl } from './elastic-steps.ts'
import { askFor, WITHIN_MS } from './long-stream.ts'

const flags = ['--import', join(import.meta.dirname, 'stand-in-resolver.ts')]
const FAST = { ms: 0, addresses: ['127.0.0.1'] }
const SLOW = { ...FAST, ms: 5_000 }
const DEAD = { ms: 10_000, addresses: [] }
const SILENT = { ms: 3_600_000, addresses: [] }

function peer(_node, directory) {
  const path = join(directory, 'secret')
  writeFileSync(path, '0f1e2d3c4b5a6978'.repeat(4), { mode: 0o600 })
  return { secret_file: path }
}

function setNames({ directory }, ...answers) {
  const path = join(directory, 'names.json')
  const names = Object.fromEntries(answers.map((answer, i) => [`n${i + 1}.test`, answer]))
  writeFileSync(`${path}.tmp`, JSON.stringify(names))
  renameSync(`${path}.tmp`, path)
}

function configure({ files: [, path] }, change) {
  const config = parse(readFileSync(path, 'utf8'))
  change(config.node)
  writeFileSync(path, stringify(config))
}

test('a slow resolver keeps no nodes apart', { timeout: 180_000, skip: ONLY_FULL }, async t => {
  await LocalCluster.run({ flags, peer }, async cluster => {
    const [n1, n2, n3] = cluster.nodes
    const named = number => `n${number}.test:${cluster.peerPort(number)}`
    const expectWrites = async what => {
      const since = performance.now()
      await cluster.awaitReady([1, 2])
      for (const key of ['a', 'b', 'c']) await askFor(cluster, key, 'SET', key, what)
      t.diagnostic(`${what}: ${Math.round(performance.now() - since)} ms`)
    }
    // The cluster is founded anew, so that no node knows an IP address.
    setNames(cluster, FAST, FAST, FAST)
    await Promise.all(cluster.nodes.map(node => node.kill()))
    for (const node of cluster.nodes) {
      configure(node, own => {
        own.data_dir += '-named'
        own.seeds = [1, 2, 3].map(number => `n${number}=${named(number)}`)
        own.peer.advertise = named(node.number)
      })
      node.start()
    }
    await cluster.awaitReady()

    setNames(cluster, SILENT, SILENT, SILENT)
    await Promise.all([n2.kill(), n3.kill()])
    n2.start()
    await expectWrites('one node restarts, and no lookup ends')

    setNames(cluster, SLOW, SLOW, DEAD)
    await Promise.all([n1.kill(), n2.kill()])
    for (const node of [n1, n2]) node.start()
    await expectWrites('both restart')
    const readiness = await fetch(`http://127.0.0.1:${cluster.httpPort(1)}/readyz`)
    assert.match(await readiness.text(), /looking up .*n3.test takes \d+ s: check the name servers/)
    assert.match(await cluster.metrics(1), /^slotcast_peer_lookups_slow\S* 2$/m)

    setNames(cluster, SLOW, SLOW, SLOW)
    n3.start()
    await cluster.awaitReady()
    const token = await ctl(cluster, 'token')
    const n4 = cluster.join(token)
    await n4.kill()
    configure(n4, own => Object.assign(own, { join: named(1) }))
    n4.start()
    await cluster.awaitReady()
    const isLinked = async () =>
      (await cluster.metrics(4)).match(/^slotcast_peer_up\S* 1$/gm)?.length === 3
    await until(isLinked, 'the new node has all its links', WITHIN_MS, 100)
  })
})
