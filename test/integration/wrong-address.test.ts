// `slotcast ctl` and `bench` at an address that is not theirs: one line that says what is there, and exit code 1.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { connect } from '../../src/client/index.ts'
import { fullTest } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { PROGRAM } from '../support/program.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const directory = mkdtempSync(join(tmpdir(), 'slotcast-address-'))
let node: SlotcastProcess
let base = 0

/** One node of three: it listens, and is never ready. */
before(async () => {
  base = await freePortBase(3)
  const servers = Object.entries({ RESP: 0, GRPC: 100, PEER: 200, ADMIN: 300 }).map(
    ([server, offset]) => [`SLOTCAST_NODE_${server}_LISTEN`, `127.0.0.1:${base + offset + 1}`],
  )
  const seeds = [1, 2, 3].map(i => `n${i}=127.0.0.1:${base + 200 + i}`).join()
  node = new SlotcastProcess(['node'], {
    ...Object.fromEntries(servers),
    SLOTCAST_NODE_ID: 'n1',
    SLOTCAST_NODE_SEEDS: seeds,
    SLOTCAST_NODE_DATA_DIR: directory,
  })
  await node.line(/doors open/)
})

after(async () => {
  node.child.kill()
  await node.ended
  rmSync(directory, { recursive: true, force: true })
})

type Ended = { readonly code: unknown; readonly stdout: string; readonly stderr: string }

function run(args: readonly string[]): Promise<Ended> {
  return new Promise(resolve =>
    execFile(process.execPath, [PROGRAM, ...args], { timeout: 30_000 }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, stdout, stderr }),
    ),
  )
}

async function failsWith(args: readonly string[], port: number, text: string): Promise<void> {
  const ended = await run([...args, '--address', `127.0.0.1:${port}`])
  const stderr = `slotcast: 127.0.0.1:${port}: ${text}\n`
  assert.deepEqual(ended, { code: 1, stdout: '', stderr }, args.join(' '))
}

fullTest('each command of ctl says that nobody is there', async () => {
  const commands = ['status', 'nodes', 'shards', 'topology', 'keyslot k', 'exec PING']
  for (const command of commands)
    await failsWith(['ctl', ...command.split(' ')], base + 2, 'connection refused')
})

test('every other port of a node names itself, and the one that is meant', async () => {
  const grpc = `gRPC is ${base + 101}`
  const others: [port: number, text: string][] = [
    [base + 1, `this port speaks RESP; ${grpc}`],
    [base + 201, `this port is for other nodes; ${grpc}`],
    [base + 301, `this port speaks HTTP; ${grpc}`],
  ]
  for (const [port, text] of others) {
    await failsWith(['ctl', 'status'], port, text)
    await failsWith(['bench'], port, text)
    await assert.rejects(connect({ seeds: [`127.0.0.1:${port}`] }), {
      message: `127.0.0.1:${port}: ${text}`,
    })
  }
  await failsWith(['bench', '--resp'], base + 101, 'this port speaks gRPC; leave out --resp')
  await failsWith(['bench', '--resp'], base + 301, `this port speaks HTTP; RESP is ${base + 1}`)
})

fullTest('bench at a node that is not ready ends, too', async () => {
  for (const [args, port] of [
    [['bench'], base + 101],
    [['bench', '--resp'], base + 1],
  ] as const) {
    const { code, stderr } = await run([...args, '--address', `127.0.0.1:${port}`])
    assert.equal(code, 1)
    assert.match(stderr, /^slotcast: (?:\S+: )?LOADING [^\n]*\n$/)
  }
})
