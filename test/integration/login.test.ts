// A node that needs a password: what comes with Slotcast takes it from the environment, and connects.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { promisify } from 'node:util'
import { connect } from '../../src/client/index.ts'
import { freePortBase } from '../support/ports.ts'
import { PROGRAM } from '../support/program.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const run = promisify(execFile)
const PASSWORD = 'open-sesame'
const patience = { timeout: 180_000 }
const directory = mkdtempSync(join(tmpdir(), 'slotcast-login-'))
let cluster: SlotcastProcess
let base = 0

before(async () => {
  base = await freePortBase(1)
  const data = join(directory, 'data')
  const words = ['dev', '--nodes', '1', '--data-dir', data, '--port-base', `${base}`]
  cluster = new SlotcastProcess(words, { SLOTCAST_NODE_SECURITY_PASSWORD: PASSWORD })
  await cluster.line(/^ready/)
}, patience)

after(async () => {
  cluster.child.kill('SIGTERM')
  await cluster.ended
  rmSync(directory, { recursive: true, force: true })
}, patience)

type Output = { readonly stdout: string; readonly stderr: string }

/** @returns what the command prints, also if it fails */
async function slotcast(environment: Record<string, string>, ...words: string[]): Promise<Output> {
  const env = { ...process.env, ...environment }
  return run(process.execPath, [PROGRAM, ...words], { env }).catch(error => error as Output)
}

test('ctl and bench log in', patience, async () => {
  const file = join(directory, 'password')
  writeFileSync(file, `${PASSWORD}\n`)
  const grpc = ['--address', `127.0.0.1:${base + 101}`]
  const resp = ['--resp', '--address', `127.0.0.1:${base + 1}`]
  const short = ['--count', '10', '--warmup', '0']
  for (const login of [{ SLOTCAST_PASSWORD: PASSWORD }, { SLOTCAST_PASSWORD_FILE: file }]) {
    assert.match((await slotcast(login, 'ctl', 'status', ...grpc)).stdout, /cluster is healthy/)
    for (const address of [grpc, resp])
      assert.match((await slotcast(login, 'bench', ...address, ...short)).stdout, / 0 errors/)
  }
  const wrong = { SLOTCAST_PASSWORD: 'guess' }
  assert.match((await slotcast({}, 'ctl', 'status', ...grpc)).stderr, /NOAUTH/)
  assert.match((await slotcast(wrong, 'ctl', 'status', ...grpc)).stderr, /WRONGPASS/)
  assert.match((await slotcast(wrong, 'bench', ...resp, ...short)).stderr, /WRONGPASS/)
})

test('the TypeScript client logs in for its calls, sessions and consumers', patience, async () => {
  const seeds = [`127.0.0.1:${base + 101}`]
  const admin = await connect({ seeds, password: PASSWORD })
  await admin.command('ACL', 'SETUSER', 'ann', 'on', '>secret', '~*', '&*', '+@all')
  const client = await connect({ seeds, username: 'ann', password: 'secret' })
  assert.equal(String(await client.command('ACL', 'WHOAMI')), 'ann')
  await client.streams.append('orders', { item: 'book' })
  for await (const order of client.consume({ group: 'g', consumer: 'w', streams: ['orders'] })) {
    assert.deepEqual(order.entry.toObject(), { item: 'book' })
    await order.ack()
    break
  }
  await client.close()
  await admin.close()
  await assert.rejects(connect({ seeds }), /NOAUTH/)
  await assert.rejects(connect({ seeds, password: 'guess' }), /WRONGPASS/)
})
