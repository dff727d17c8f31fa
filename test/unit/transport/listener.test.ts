// What strangers may do at the port for peers: nothing that costs memory, time, or a peer's place.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { after, test } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { helloOf } from '../../../src/transport/hello.ts'
import { keysIn, SecretLock } from '../../../src/transport/secret-lock.ts'
import {
  callBytes,
  legacyOpeningBytes,
  openingBytes,
  HTTP2_PREFACE as PREFACE,
} from '../../support/peer-call.ts'
import { freePorts } from '../../support/ports.ts'
import { until } from '../../support/until.ts'
import { End } from './end.ts'

const CONNECTIONS_MAX = 4
const [port = 0, absent = 0] = await freePorts(2)
const end = new End(1, [port, absent], { connectionsMax: CONNECTIONS_MAX })
await end.open()
const sockets: Socket[] = []
after(async () => {
  for (const socket of sockets) socket.destroy()
  await end.close()
})

async function open(): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true })
  socket.on('error', () => {})
  socket.resume()
  sockets.push(socket)
  await once(socket, 'connect')
  return socket
}

const hello = helloOf(new End(2, [port, absent]).identity, 1)
const opening = (): Buffer => openingBytes(hello, 1)

/** Resolves when the hello of n1 has come. */
function welcomed(socket: Socket): Promise<void> {
  return new Promise(resolve => socket.on('data', bytes => bytes.includes('run 1') && resolve()))
}

test('an opening may come in any pieces', async () => {
  for (const bytes of [opening(), legacyOpeningBytes(hello, 1)]) {
    const socket = await open()
    const answer = welcomed(socket)
    for (const byte of bytes) {
      socket.write(Buffer.from([byte]))
      await new Promise(resolve => setImmediate(resolve))
    }
    await answer
    socket.destroy()
    await once(socket, 'close')
  }
})

test('an opening that is too large, or is none, ends the connection', async () => {
  const legacy = (text: string): Buffer => Buffer.from(`slotcast peer\n${text}`, 'latin1')
  const all = [
    [legacy('\0\x50\0\0'), legacy('\x02\0\0\0\xff\xff'), Buffer.from('slotcast pear\n\0\0\0\0')],
    [callBytes(Buffer.alloc(9, 0xff)), callBytes(Buffer.alloc(0)), callBytes(Buffer.alloc(20_000))],
  ]
  for (const together of all) {
    await Promise.all(
      together.map(async bytes => {
        const socket = await open()
        socket.on('data', answer => assert.ok(!answer.includes('run 1')))
        socket.write(bytes)
        await new Promise(resolve => socket.on('close', resolve))
      }),
    )
  }
})

test('a connection on which no peer is accepted is closed after a while, whatever it sends', async () => {
  const socket = await open()
  let sent = 0
  const timer = setInterval(() => {
    if (sent < PREFACE.length) socket.write(PREFACE.subarray(sent, sent + 1))
    sent += 1
  }, 100)
  await once(socket, 'close')
  clearInterval(timer)
})

test('when the port is full, the oldest connections of strangers are closed, and no peer', async () => {
  const two = new End(2, [port, absent])
  await two.open()
  await end.until(() => end.events.includes('up 2'))
  const strangers: Socket[] = []
  for (let i = 0; i < 6; i += 1) strangers.push(await open())
  // The peer has two connections.
  await until(() => strangers.filter(socket => socket.destroyed).length === 4)
  assert.deepEqual(
    strangers.map(socket => socket.destroyed),
    [true, true, true, true, false, false],
  )
  assert.equal(end.events.at(-1), 'up 2')
  await two.close()
})

const keys = keysIn('8k2Jq0vXw4TzLr7NcPbY1mDsHgF5aE3u')
const key = (): SecretLock => new SecretLock({ current: keys, onChange: () => {} }, false)
const PSK = {
  ciphers: 'ECDHE-PSK-CHACHA20-POLY1305',
  maxVersion: 'TLSv1.2',
  checkServerIdentity: () => undefined,
  pskCallback: () => ({ psk: keys[0]?.bytes ?? Buffer.alloc(0), identity: keys[0]?.name ?? '' }),
} as const

/** Connects from `source`, and waits until the node has accepted that. */
async function from(source: number, host: string, to: number): Promise<Socket> {
  const socket = connect({ port: to, host, localAddress: '127.0.0.1', localPort: source })
  socket.on('error', () => {}).resume()
  sockets.push(socket)
  await once(socket, 'connect')
  return socket
}

test('a node with two addresses tells connections from the same port apart', async () => {
  const ports = await freePorts(4)
  const [own = 0, peer = 0, first = 0, second = 0] = ports
  const listen = { host: '0.0.0.0', port: own }
  const node = new End(1, [own, peer], { lock: key(), listen })
  await node.open()
  const silent = createServer(socket => socket.on('error', () => {})).listen(peer, '127.0.0.1')
  after(() => silent.close())
  after(() => node.close())
  // Both are silent, and both are closed.
  const strangers = [await from(first, '127.0.0.1', own), await from(first, '127.0.0.2', own)]
  // A peer's connection outlives that of a stranger.
  const stranger = await from(second, '127.0.0.1', own)
  const local = { localAddress: '127.0.0.1', localPort: second }
  const stream = key().connect({ port: own, host: '127.0.0.2', ...local })
  stream.on('error', () => {}).resume()
  await once(stream, 'secureConnect')
  stream.write(opening())
  await Promise.all([...strangers, stranger].map(socket => socket.closed || once(socket, 'close')))
  await until(() => node.warnings.includes('it has not said who it is'))
  assert.ok(!stream.destroyed)
  stream.destroy()
})

test('a flood from one host keeps no peer of another host from connecting', async () => {
  const [own = 0, peer = 0] = await freePorts(2)
  const listen = { host: '0.0.0.0', port: own }
  const options = { lock: key(), listen, connectionsMax: CONNECTIONS_MAX }
  const node = new End(1, [own, peer], options)
  await node.open()
  after(() => node.close())
  const slow = connect({ port: own, host: '127.0.0.1', localAddress: '127.0.0.2' })
  slow.on('error', () => {})
  await once(slow, 'connect')
  const flood: Socket[] = []
  for (let i = 0; i < 9; i += 1) flood.push(await from(0, '127.0.0.1', own))
  await until(() => flood.filter(socket => socket.destroyed).length === 6)
  const stream = connectTls({ socket: slow, ...PSK })
  stream.on('error', () => {})
  await once(stream, 'secureConnect')
  stream.write(opening())
  await welcomed(stream)
  stream.destroy()
})
