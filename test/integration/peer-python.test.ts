// PeerService as a client in another language sees it: test/integration/python/peer.py.

import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { freePorts } from '../support/ports.ts'
import { append, End } from '../unit/transport/end.ts'

const PROTOC = 'protoc'
/** Debian's grpcio is installed for Debian's Python. */
const PYTHON = '/usr/bin/python3'
const plugin = spawnSync('which', ['grpc_python_plugin'], { encoding: 'utf8' }).stdout?.trim()
const hasGrpcio = spawnSync(PYTHON, ['-c', 'import grpc, google.protobuf']).status === 0

test('grpcio with generated stubs receives from a node, and asks to join', {
  skip: !(plugin && hasGrpcio) && 'grpcio, or protoc with grpc_python_plugin, is missing',
  timeout: 60_000,
}, async t => {
  const stubs = mkdtempSync(join(tmpdir(), 'slotcast-stubs-'))
  t.after(() => rmSync(stubs, { recursive: true }))
  const outputs = [`--python_out=${stubs}`, `--grpc_out=${stubs}`]
  const args = [`--plugin=protoc-gen-grpc=${plugin}`, ...outputs, 'slotcast/peer/v1/peer.proto']
  execFileSync(PROTOC, args, { cwd: join(import.meta.dirname, '../../proto') })
  const ports = await freePorts(2)
  // If nobody listened there, n2 would be down, and lose its streams.
  const silent = createServer(socket => socket.on('error', () => {}).resume())
  await once(silent.listen(ports[1], '127.0.0.1'), 'listening')
  t.after(() => silent.close())
  const node = new End(1, ports, {
    admit: ({ token }, _from, done) => done({ kind: 'refused', reason: `${token} is wrong` }),
  })
  await node.open()
  t.after(() => node.close())
  const script = join(import.meta.dirname, 'python/peer.py')
  const python = spawn(PYTHON, [script, stubs, `127.0.0.1:${ports[0]}`], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let last = ''
  for await (const line of createInterface(python.stdout)) {
    if (line === 'welcomed') assert.ok(node.transport.send(2, append(1, Buffer.alloc(20_000))))
    if (line === 'answered') void node.close()
    last = line
  }
  assert.deepEqual(JSON.parse(last), [
    ['welcome', 1, []],
    ['envelope', 0, [20_000]],
    { kind: 'refused', reason: 't is wrong' },
    ['goodbye', 0, []],
  ])
})
