// A node with few open files: clients are refused while there is room for what the node itself needs.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { get } from 'node:http'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { freePortBase } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { ask, SlotcastProcess } from './slotcast-process.ts'

const OPEN_FILES = 200
const CROWD = 400

/** Connections that say nothing, and what they were told before they were closed. */
async function crowd(port: number): Promise<{ sockets: Socket[]; told: string[] }> {
  const told: string[] = []
  const sockets = Array.from({ length: CROWD }, () => connect(port, '127.0.0.1'))
  for (const socket of sockets) {
    socket.on('error', () => {})
    socket.on('data', bytes => told.push(bytes.toString()))
  }
  await Promise.all(
    sockets.map(
      socket =>
        new Promise<void>(resolve => {
          socket.once('connect', resolve)
          socket.once('close', () => resolve())
        }),
    ),
  )
  return { sockets, told }
}

test('more connections than files may be open end no node, and nobody is deaf for them', {
  timeout: 120_000,
}, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-files-'))
  const base = await freePortBase(1)
  const args = ['dev', '--nodes', '1', '--port-base', String(base), '--data-dir', directory]
  const node = new SlotcastProcess(args, {}, OPEN_FILES)
  const [resp, grpc, peer, http] = [0, 100, 200, 300].map(offset => base + offset + 1) as [
    number,
    number,
    number,
    number,
  ]
  // On a new connection, since the crowd may be about to replace an idle one.
  const isReady = (): Promise<boolean> =>
    new Promise(resolve =>
      get(`http://127.0.0.1:${http}/readyz`, { agent: false }, response =>
        resolve(response.resume().statusCode === 200),
      ).on('error', () => resolve(false)),
    )
  try {
    await eventually(isReady)
    const crowds: Socket[] = []
    for (const port of [http, grpc, peer, resp]) {
      const { sockets, told } = await crowd(port)
      crowds.push(...sockets)
      if (port === resp) {
        await eventually(() => told.length > 0)
        assert.equal(told[0], '-ERR max number of clients reached\r\n')
      }
      assert.equal(await isReady(), true)
    }
    for (const socket of crowds) socket.destroy()
    await eventually(async () => (await ask(resp, ['PING'])) === '+PONG\r\n')
    // The log goes on: segments of it are opened all the time.
    assert.match(await ask(resp, ['XADD', 's', '*', 'f', 'v']), /^\$/)
  } finally {
    node.child.kill('SIGTERM')
    await node.ended
    rmSync(directory, { recursive: true, force: true })
  }
})
