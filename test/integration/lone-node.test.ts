// A node that cannot begin its work says why, where an operator looks first: in its log.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fullTest } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const TIMEOUT = { timeout: 120_000 }
const REPLICA_OFFSET = 400
const directory = mkdtempSync(join(tmpdir(), 'slotcast-lone-'))
after(() => rmSync(directory, { recursive: true, force: true }))

/** One node of three, the others of which are never there. */
function start(base: number): SlotcastProcess {
  const listeners = Object.entries({ RESP: 0, GRPC: 100, PEER: 200, ADMIN: 300 })
  const seeds = [1, 2, 3].map(i => `n${i}=127.0.0.1:${base + 200 + i}`).join()
  return new SlotcastProcess(['node'], {
    ...Object.fromEntries(
      listeners.map(([listener, at]) => [
        `SLOTCAST_NODE_${listener}_LISTEN`,
        `127.0.0.1:${base + at + 1}`,
      ]),
    ),
    SLOTCAST_NODE_ID: 'n1',
    SLOTCAST_NODE_SEEDS: seeds,
    SLOTCAST_NODE_DATA_DIR: join(directory, `${base}`),
    SLOTCAST_CLUSTER_REPLICA_PORT_OFFSET: `${REPLICA_OFFSET}`,
  })
}

test('a node that waits for others says so', TIMEOUT, async () => {
  const node = start(await freePortBase(3))
  const line = await node.line(/"not ready"/)
  assert.match(line, /"waitsFor":"the cluster has not formed yet/)
  node.child.kill()
  await node.ended
})

fullTest(
  'the process that uses the second port is named, not the one that uses the first',
  TIMEOUT,
  async () => {
    const base = await freePortBase(3)
    const server = createServer()
    await new Promise<void>(resolve =>
      server.listen(base + REPLICA_OFFSET + 1, '127.0.0.1', () => resolve()),
    )
    const node = start(base).expectExit(1)
    const line = await node.line(/the port is in use/)
    assert.match(line, new RegExp(`${base + REPLICA_OFFSET + 1}: .* by process ${process.pid} `))
    assert.equal((await node.ended).code, 1)
    server.close()
  },
)
