// A thread that sends each message when it is due, whether or not those before it are answered.
//
// It sleeps in `Atomics.wait`, because timers are up to a millisecond late, which would count as latency.

import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { nowMicros, stamp } from './stamp.ts'

export type Production = {
  readonly port: number
  /** What each connection sends first, and then for each message. */
  readonly producers: readonly { readonly greeting: string; readonly request: string }[]
  readonly rate: number
  readonly messages: number
}

/** An error of RESP, NATS or JetStream. */
const REFUSAL = /^-[A-Z].*|"error".*/m

const { port, producers, rate, messages } = workerData as Production
const parent = parentPort as MessagePort
const input = Buffer.allocUnsafeSlow(64 * 1024)

async function open(greeting: string): Promise<Socket> {
  const callback = (length: number): boolean => {
    const text = input.latin1Slice(0, length)
    const refusal = REFUSAL.exec(text)
    if (refusal !== null) throw new Error(refusal[0])
    if (text.includes('PING\r\n')) socket.write('PONG\r\n')
    return true
  }
  const socket = connect({
    host: '127.0.0.1',
    port,
    noDelay: true,
    onread: { buffer: input, callback },
  })
  await once(socket, 'connect')
  socket.write(greeting)
  return socket
}

const sockets = await Promise.all(producers.map(({ greeting }) => open(greeting)))
parent.postMessage('connected')
await once(parent, 'message')

const never = new Int32Array(new SharedArrayBuffer(4))
const start = nowMicros()
for (let i = 0; i < messages; i += 1) {
  const due = start + Math.round(((i + 1) * 1e6) / rate)
  const turn = i % producers.length
  const request = stamp(producers[turn]?.request ?? '', due)
  Atomics.wait(never, 0, 0, (due - nowMicros()) / 1000)
  sockets[turn]?.write(request, 'latin1')
  // The replies are read once for all connections.
  if (turn === 0) await nextTurn()
}
