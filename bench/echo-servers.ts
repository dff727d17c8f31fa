// One unary echo on our gRPC server and on that of grpc-js, each in a process of its own and without protobuf.

import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { fileURLToPath } from 'node:url'
import { Server, ServerCredentials, type ServerUnaryCall, type sendUnaryData } from '@grpc/grpc-js'
import { prefixed } from '../src/grpc/grpc-message.ts'
import { type CallClient, oneRequest, ServerCall } from '../src/server/grpc/call.ts'
import { GrpcListener } from '../src/server/grpc-listener.ts'

const IN_FLIGHT = 64
const CALLS_EACH = 16
const same = (bytes: Buffer): Buffer => bytes
const ECHO = {
  ...{ path: '/bench.Echo/Echo', requestStream: false, responseStream: false },
  ...{ requestSerialize: same, requestDeserialize: same },
  ...{ responseSerialize: same, responseDeserialize: same },
}
const HEADERS = { ':method': 'POST', ':path': ECHO.path, 'content-type': 'application/grpc' }
const SELF = fileURLToPath(import.meta.url)

/** `ours` and `theirs` make a round of calls, and return the server's CPU microseconds for one. */
export async function echoServers(message: Buffer) {
  const [ours, theirs] = await Promise.all([start('ours', message), start('theirs', message)])
  const stop = (): void => {
    for (const server of [ours, theirs]) server.stop()
  }
  return { ours: ours.round, theirs: theirs.round, stop }
}

async function start(kind: string, message: Buffer) {
  const child = fork(SELF, [kind])
  const told = async (): Promise<number> => (await once(child, 'message'))[0]
  const session = connect(`http://127.0.0.1:${await told()}`)
  const cpu = (): Promise<number> => {
    child.send('cpu')
    return told()
  }
  const calls = async (): Promise<void> => {
    for (let i = 0; i < CALLS_EACH; i += 1) {
      const call = session.request(HEADERS).end(prefixed(message)).resume()
      assert.equal((await once(call, 'trailers'))[0]['grpc-status'], '0')
    }
  }
  const round = async (): Promise<number> => {
    const before = await cpu()
    await Promise.all(Array.from({ length: IN_FLIGHT }, calls))
    return ((await cpu()) - before) / (IN_FLIGHT * CALLS_EACH)
  }
  const stop = (): void => {
    session.destroy()
    child.disconnect()
  }
  return { round, stop }
}

function serveOurs(listening: (error: Error | null, port: number) => void): void {
  const handle = oneRequest<Buffer, Buffer>((call, request) => call.answer(request))
  const client = { share: { take: () => true }, messageBytesMax: 2 ** 20 }
  new GrpcListener<CallClient>({
    ...{ host: '127.0.0.1', port: 0, streamsMax: 10_000, pingMs: 20_000, silenceMs: 30_000 },
    admit: (_socket, end, liveness) => ({ ...client, end, liveness }) as unknown as CallClient,
    call: (stream, headers, from) => handle(new ServerCall(stream, headers, ECHO, from)),
    left: () => {},
    failed: assert.ifError,
  }).listen(listening)
}

function serveTheirs(listening: (error: Error | null, port: number) => void): void {
  const server = new Server({ 'grpc.enable_channelz': 0 })
  const echo = (call: ServerUnaryCall<Buffer, Buffer>, done: sendUnaryData<Buffer>): void =>
    done(null, call.request)
  server.addService({ echo: ECHO }, { echo })
  server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), listening)
}

if (process.argv[1] === SELF) {
  const serve = process.argv[2] === 'ours' ? serveOurs : serveTheirs
  serve((_error, port) => process.send?.(port))
  process.on('message', () => {
    const { user, system } = process.cpuUsage()
    process.send?.(user + system)
  })
  process.on('disconnect', () => process.exit(0))
}
