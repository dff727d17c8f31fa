// A program at the port for peers that knows everything about a cluster but its secret: the protocol, the names, the
// ids and the settings.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import type { RunMark } from '../../src/base/run-mark.ts'
import { loadConfig } from '../../src/config/config.ts'
import { helloOf } from '../../src/transport/hello.ts'
import type { PeerAuth } from '../../src/transport/lock.ts'
import { legacyOpeningBytes, openingBytes } from '../support/peer-call.ts'
import { append, End } from '../unit/transport/end.ts'
import type { LocalCluster } from './cluster.ts'

/** Between two rounds of six connections to each node. More would keep the clients of this process from their work. */
const PAUSE_MS = 100

/** What `identity` in a node's data directory says, and the next start on it. */
function nextRunOf(dataDir: string): RunMark {
  const text = readFileSync(join(dataDir, 'identity'), 'utf8')
  const fact = (name: string): string => new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1] ?? ''
  const boot = Number(fact('boot')) + 1
  return { incarnation: fact('incarnation'), boot, run: 'f'.repeat(32), returns: 0 }
}

/** Pretends for `ms` to be node `id`. @returns what it was told */
export async function intrude(
  cluster: LocalCluster,
  id: number,
  lock: PeerAuth | null,
  ms: number,
): Promise<readonly string[]> {
  const victim = cluster.node(id)
  const { fingerprint, cluster: settings } = loadConfig(victim.files, {}).config
  // Its own port is another one than that of the node.
  const ports = cluster.nodes.map(({ number }) => (number === id ? 0 : cluster.peerPort(number)))
  const end = new End(id, ports, {
    mark: nextRunOf(victim.dataDir),
    holdsData: true,
    clusterName: settings.name,
    fingerprint,
    lock,
  })
  await end.open()
  const until = performance.now() + ms
  while (performance.now() < until) {
    for (const { number } of cluster.nodes) {
      const hello = helloOf(end.identity, number)
      for (const bytes of [openingBytes, legacyOpeningBytes])
        call(cluster.peerPort(number), bytes(hello, number))
      end.door.send(number, append(1))
    }
    await sleep(PAUSE_MS)
  }
  await end.close()
  assert.equal(end.heard.length, 0, 'it reads nothing')
  return [...end.events, ...end.warnings]
}

/** Three strangers: one says a hello, one begins TLS, and one says nothing. */
function call(port: number, hello: Buffer): void {
  const address = { host: '127.0.0.1', port }
  const plain = connect(address, () => plain.write(hello))
  const tls = connectTls({ ...address, rejectUnauthorized: false }, () => tls.write(hello))
  const silent = connect(address)
  for (const socket of [plain, tls, silent]) {
    socket.on('error', () => {}).on('data', bytes => assert.equal(String(bytes), '', 'no word'))
    setTimeout(() => socket.destroy(), 1_000)
  }
}
