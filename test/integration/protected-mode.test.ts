// Protected mode on real processes: clients come from the loopback interface, and from another address of this machine.

import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fullTest } from '../support/full.ts'
import { outside } from '../support/outside.ts'
import { freePortBase } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const root = mkdtempSync(join(tmpdir(), 'slotcast-protected-'))
const started: SlotcastProcess[] = []
after(async () => {
  for (const { child } of started) child.kill('SIGTERM')
  await Promise.all(started.map(({ ended }) => ended))
  rmSync(root, { recursive: true, force: true })
})

const options = {
  timeout: 180_000,
  skip: outside === undefined ? 'this machine has only a loopback interface' : false,
}
const LOOPBACK = '127.0.0.1'
const far = outside ?? ''
const PASSWORD = 'open-sesame'
const ADVICE =
  /^slotcast: other machines can reach node\.resp\.listen 0\.0\.0\.0:\d+, and no password is set: set SLOTCAST_NODE_SECURITY_PASSWORD or node\.security\.password_file, or node\.security\.open to true /

let base = 0

function dev(name: string, host: string, environment: Record<string, string> = {}, nodes = 1) {
  const args = [
    'dev',
    '--nodes',
    `${nodes}`,
    '--data-dir',
    join(root, name),
    '--port-base',
    `${base}`,
  ]
  const process = new SlotcastProcess([...args, '--host', host], environment)
  started.push(process)
  return process
}

async function stop(process: SlotcastProcess): Promise<void> {
  process.child.kill('SIGTERM')
  assert.equal((await process.ended).code, 0)
}

/** The replies to inline commands, as they come. */
function say(host: string, ...commands: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(base + 1, host)
    let text = ''
    socket.setEncoding('utf8').on('data', part => {
      text += part
    })
    socket.once('error', reject)
    socket.once('close', () => resolve(text))
    socket.write(`${[...commands, 'QUIT'].join('\r\n')}\r\n`)
  })
}

test('a new node that others could reach does not start without a password', options, async () => {
  base = await freePortBase(1)
  const cluster = dev('refused', '0.0.0.0')
  assert.equal((await cluster.ended).code, 1)
  assert.match(cluster.lines.join('\n'), ADVICE)
  assert.equal(cluster.lines.length, 2)
  const dataDir = join(root, 'alone')
  const node = new SlotcastProcess(['node'], {
    SLOTCAST_NODE_ID: 'n1',
    SLOTCAST_NODE_DATA_DIR: dataDir,
    SLOTCAST_NODE_RESP_LISTEN: `0.0.0.0:${base + 1}`,
    SLOTCAST_NODE_RESP_ADVERTISE: `127.0.0.1:${base + 1}`,
  })
  assert.equal((await node.expectExit(1).ended).code, 1)
  assert.equal(node.lines.filter(line => ADVICE.test(line)).length, 1, node.lines.join('\n'))
  assert.ok(!existsSync(dataDir))
})

test('a port for other nodes needs a secret if others can reach it', options, async () => {
  const environment = {
    SLOTCAST_NODE_ID: 'n1',
    SLOTCAST_NODE_DATA_DIR: join(root, 'peers'),
    SLOTCAST_NODE_PEER_LISTEN: `0.0.0.0:${base + 201}`,
    SLOTCAST_NODE_PEER_ADVERTISE: `127.0.0.1:${base + 201}`,
  }
  const node = new SlotcastProcess(['node'], environment)
  assert.equal((await node.expectExit(1).ended).code, 1)
  assert.match(
    node.lines.join('\n'),
    /^slotcast: other machines can reach node\.peer\.listen 0\.0\.0\.0:\d+, and nothing proves that they are nodes of this cluster: set node\.peer\.secret_file /m,
  )
})

test('the configured password is needed from the first moment on', options, async () => {
  base = await freePortBase(1)
  const cluster = dev('password', '0.0.0.0', { SLOTCAST_NODE_SECURITY_PASSWORD: PASSWORD })
  const heard = new Set<string>()
  let isReady = false
  const ready = cluster.line(/^ready/).then(() => {
    isReady = true
  })
  while (!isReady) {
    for (const host of [far, LOOPBACK]) heard.add(await say(host, 'SET a b').catch(() => ''))
  }
  await ready
  heard.delete('')
  assert.ok(heard.size > 0)
  for (const reply of heard) assert.match(reply, /^-(NOAUTH|LOADING) /)
  assert.match(await say(far, `AUTH ${PASSWORD}`, 'PING'), /^\+OK\r\n\+PONG/)
  assert.equal((await fetch(`http://${far}:${base + 301}/metrics`)).status, 401)
  await stop(cluster)
  // It is in the data now, and the configuration need not have it any more.
  const again = dev('password', '0.0.0.0')
  await again.line(/^ready/)
  assert.match(await say(far, 'PING'), /^-NOAUTH /)
  assert.match(await say(far, `AUTH ${PASSWORD}`, 'PING'), /^\+OK\r\n\+PONG/)
  assert.match(
    await say(LOOPBACK, `AUTH ${PASSWORD}`, 'ACL SETUSER default nopass'),
    /\+OK\r\n\+OK/,
  )
  assert.match(await say(far, 'PING'), /^-DENIED Slotcast is running in protected mode/)
  assert.match(await say(LOOPBACK, 'PING'), /^\+PONG/)
  // The other servers say the same.
  for (const path of ['metrics', 'v1/topology', 'v1/streams/orders/events']) {
    const response = await fetch(`http://${far}:${base + 301}/${path}`)
    assert.equal(response.status, 403, path)
    assert.match(await response.text(), /DENIED Slotcast is running in protected mode/)
  }
  assert.equal((await fetch(`http://${LOOPBACK}:${base + 301}/metrics`)).status, 200)
  const status = new SlotcastProcess(['ctl', 'status', '--address', `${far}:${base + 101}`])
  await status.line(/DENIED Slotcast is running in protected mode/)
  await stop(again)
})

fullTest('data without a password is not served to others either', options, async () => {
  base = await freePortBase(1)
  const local = dev('local', LOOPBACK)
  await local.line(/^ready/)
  assert.match(await say(LOOPBACK, 'INFO server'), /slotcast_open_to:this-machine/)
  await stop(local)
  // A password that is in no file may have been set while a node was down. So the node starts, and waits for it.
  const cluster = dev('local', '0.0.0.0')
  await cluster.line(/^not ready .*no password is set/)
  assert.match(await say(far, 'PING'), /^-DENIED /)
  assert.equal((await fetch(`http://${LOOPBACK}:${base + 301}/readyz`)).status, 503)
  assert.match(await say(LOOPBACK, `ACL SETUSER default >${PASSWORD}`), /^\+OK/)
  await cluster.line(/^ready/)
  assert.match(await say(far, `AUTH ${PASSWORD}`, 'PING'), /^\+OK\r\n\+PONG/)
  await stop(cluster)
})

fullTest(
  'a node that refuses others leads nothing while other nodes serve them',
  options,
  async () => {
    base = await freePortBase(3)
    const cluster = dev('one shut', '0.0.0.0', { SLOTCAST_NODE_SECURITY_OPEN: 'true' }, 3)
    await cluster.line(/^ready/)
    // The first node is the home of this key.
    const isLed = async (reply: RegExp): Promise<boolean> =>
      reply.test(await say(LOOPBACK, 'SET b 1'))
    await eventually(() => isLed(/^\+OK/))
    assert.match(await say(LOOPBACK, 'CONFIG SET protected-mode yes'), /^\+OK/)
    assert.match(await say(far, 'SET b 1'), /^-DENIED /)
    await eventually(() => isLed(/^-MOVED /))
    assert.match(await say(LOOPBACK, 'CONFIG SET protected-mode no'), /^\+OK/)
    await eventually(() => isLed(/^\+OK/))
    await stop(cluster)
  },
)

fullTest('a node may be open on purpose, and says so everywhere', options, async () => {
  base = await freePortBase(1)
  const cluster = dev('open', '0.0.0.0', { SLOTCAST_NODE_SECURITY_OPEN: 'true' })
  await cluster.line(/^ready/)
  assert.match(await say(far, 'PING'), /^\+PONG/)
  assert.match(await say(far, 'INFO server'), /slotcast_open_to:everybody/)
  const readyz = await fetch(`http://${far}:${base + 301}/readyz`)
  assert.match(
    await readyz.text(),
    /^ready\nno password is set .*everybody who can reach this node/,
  )
  const status = new SlotcastProcess(['ctl', 'status', '--address', `${far}:${base + 101}`])
  await status.line(/^Warning: no password is set: everybody who can reach a node/)
})
