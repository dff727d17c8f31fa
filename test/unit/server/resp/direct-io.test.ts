// Sockets past their streams. A version of Node.js that takes the slow way fails here.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { DirectOutput, readDirectly } from '../../../../src/server/resp/direct-io.ts'

async function pair(t: TestContext) {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const client = connect({ port, host: '127.0.0.1', noDelay: true })
  const [socket] = (await once(server, 'connection')) as [Socket]
  t.after(() => {
    client.destroy()
    socket.destroy()
    server.close()
  })
  const chunks: Buffer[] = []
  readDirectly(socket, chunk => chunks.push(chunk))
  const sent: Buffer[] = []
  const send = async (length: number): Promise<void> => {
    const end = socket.bytesRead + length
    const bytes = randomBytes(length)
    sent.push(bytes)
    client.write(bytes)
    while (socket.bytesRead < end) await nextTurn()
  }
  return { client, socket, chunks, sent, send }
}

test('chunks of any size bypass the stream, and later reads do not change them', async t => {
  const { socket, chunks, sent, send } = await pair(t)
  const push = t.mock.method(socket, 'push')
  for (const length of [1, ...Array(20).fill(512), 513, 300_000, 7]) await send(length)
  assert.ok(Buffer.concat(chunks).equals(Buffer.concat(sent)))
  assert.equal(push.mock.callCount(), 0)
})

test('a paused socket reads a bounded amount, and passes it on in order', async t => {
  const { socket, chunks, sent, send } = await pair(t)
  socket.pause()
  await send(10)
  const sending = send(2_000_000)
  for (let i = 0; i < 200; i += 1) await nextTurn()
  assert.equal(chunks.length, 0)
  assert.ok(socket.bytesRead < 200_000, `${socket.bytesRead} bytes`)
  socket.resume()
  await sending
  assert.ok(Buffer.concat(chunks).equals(Buffer.concat(sent)))
})

test('a paused socket notices that its client is gone', async t => {
  const { client, socket, send } = await pair(t)
  await send(1)
  socket.pause()
  client.resetAndDestroy()
  const [error] = await once(socket, 'error')
  assert.equal(error.code, 'ECONNRESET')
})

test('a write tells how much the system took, which is nothing when the socket is full or closed', async t => {
  const { client, socket } = await pair(t)
  const output = new DirectOutput(socket)
  const bytes = randomBytes(1_000_003)
  const written: Buffer[] = []
  do written.push(bytes.subarray(0, output.write(bytes, bytes.length)))
  while (written.at(-1)?.length !== 0)
  assert.ok(written.length > 1)
  socket.destroy()
  assert.equal(output.write(bytes, 1), 0)
  assert.ok((await buffer(client)).equals(Buffer.concat(written)))
})
