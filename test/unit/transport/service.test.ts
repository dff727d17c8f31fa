// PeerService as a stock gRPC client sees it, and what clients of other services and protocols get at its port.

import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2'
import { connect as connectTcp, createServer } from 'node:net'
import { after, test } from 'node:test'
import { type ChannelCredentials, credentials, type ServiceError, status } from '@grpc/grpc-js'
import {
  type Frame,
  JoinRequest,
  type JoinResponse,
  MessageType,
  PeerServiceClient,
} from '../../../src/gen/slotcast/peer/v1/peer.ts'
import { parseCertificate } from '../../../src/tls/certificate.ts'
import { HELLO_MS } from '../../../src/transport/caller.ts'
import { CertificateAuth } from '../../../src/transport/certificate-auth.ts'
import { helloOf } from '../../../src/transport/hello.ts'
import { Authority } from '../../support/authority.ts'
import { freePorts } from '../../support/ports.ts'
import { until } from '../../support/until.ts'
import { append, End } from './end.ts'

const [port = 0, absent = 0] = await freePorts(2)
const end = new End(1, [port, absent], { grpcPort: 7101 })
await end.open()
const sessions: ClientHttp2Session[] = []
after(async () => {
  for (const session of sessions) session.destroy()
  await end.close()
})

function open(): ClientHttp2Session {
  const session = connect(`http://127.0.0.1:${port}`)
  session.on('error', () => {})
  sessions.push(session)
  return session
}

async function ask(path: string): Promise<IncomingHttpHeaders> {
  const type = { 'content-type': 'application/grpc' }
  const stream = open().request({ ':method': 'POST', ':path': path, ...type })
  stream.on('error', () => {})
  const [answer] = (await once(stream, 'response')) as [IncomingHttpHeaders]
  stream.close()
  return answer
}

test('a gRPC client is told the right port', async () => {
  const command = await ask('/slotcast.v1.KeyService/Del')
  assert.equal(command['grpc-status'], String(status.FAILED_PRECONDITION))
  assert.equal(
    command['grpc-message'],
    'this%20port%20is%20for%20other%20nodes;%20gRPC%20is%207101',
  )
  const other = await ask('/grpc.health.v1.Health/Check')
  assert.equal(other['grpc-status'], String(status.UNIMPLEMENTED))
})

test('any other protocol ends the connection', async () => {
  for (const text of [
    'GET / HTTP/1.1\r\n\r\n',
    '*1\r\n$4\r\nPING\r\n',
    // Its first byte is that of the older protocol between nodes.
    'slotcast, but not its protocol',
    '\x16\x03\x01',
  ]) {
    const socket = connectTcp(port, '127.0.0.1')
    socket.on('error', () => {})
    socket.resume()
    // Either `end()` or the handshake's timeout would close it even if the server took the protocol.
    socket.write(text)
    await until(() => socket.closed, `${JSON.stringify(text)} is refused`, HELLO_MS - 1_000)
  }
})

/** n1, and a stock client for it. Something listens for n2, which would otherwise be down and lose its streams. */
async function served(
  options: ConstructorParameters<typeof End>[2] = {},
  secrets: ChannelCredentials = credentials.createInsecure(),
) {
  const ports = await freePorts(2)
  const silent = createServer(socket => socket.on('error', () => {}).resume())
  await once(silent.listen(ports[1], '127.0.0.1'), 'listening')
  const node = new End(1, ports, options)
  await node.open()
  const named = { 'grpc.ssl_target_name_override': 'n1' }
  const client = new PeerServiceClient(`127.0.0.1:${ports[0]}`, secrets, named)
  after(async () => {
    client.close()
    await node.close()
    silent.close()
  })
  return { node, client, hello: helloOf(new End(2, ports).identity, 1) }
}

const same = (bytes: Buffer): Buffer => bytes

/** The answer of reflection to `file_containing_symbol`. */
async function describe(client: PeerServiceClient, symbol: string): Promise<Buffer> {
  const path = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo'
  const call = client.makeBidiStreamRequest(path, same, same).on('error', () => {})
  call.end(Buffer.from(`\x22${String.fromCharCode(symbol.length)}${symbol}`))
  return (await once(call, 'data'))[0]
}

test('a stock client gets the welcome, envelopes and the goodbye', async () => {
  const { node, client, hello } = await served()
  const contents: Frame['content'][] = []
  for await (const { content } of client.receive({ hello, bulk: false, to: 1 })) {
    contents.push(content)
    if (contents.length === 1)
      assert.ok(node.transport.send(2, append(7, Buffer.alloc(300_000, 9))))
    if (contents.length === 2) void node.close()
  }
  const [welcome, envelope, goodbye] = contents
  assert.ok(welcome?.$case === 'welcome' && envelope?.$case === 'envelope')
  assert.equal(welcome.value.node, 1)
  const [message] = envelope.value.messages
  assert.deepEqual([message?.type, message?.index], [MessageType.MESSAGE_TYPE_APPEND, 7n])
  assert.deepEqual(message?.entries[0]?.data, Buffer.alloc(300_000, 9))
  assert.deepEqual([goodbye?.$case, contents.length], ['goodbye', 3])
})

test('a stock client is told why it is refused, or what is wrong with its request', async () => {
  const { client, hello } = await served()
  const frames = await client
    .receive({ hello: { ...hello, cluster: 'other' }, bulk: false, to: 1 })
    .toArray()
  assert.deepEqual(
    frames.map(({ content }) => content.value.reason),
    ['cluster "other" is not "test"'],
  )
  const long = { hello: { ...hello, cluster: 'x'.repeat(20_000) }, bulk: false, to: 1 }
  await assert.rejects(client.receive(long).toArray(), { code: status.RESOURCE_EXHAUSTED })
  await assert.rejects(client.receive({ hello: undefined, bulk: false, to: 1 }).toArray(), {
    code: status.INVALID_ARGUMENT,
    details: 'it begins with no hello',
  })
})

test('a stock client asks to join', async () => {
  const { client } = await served({
    admit: ({ token }, _from, done) => done({ kind: 'refused', reason: `${token} is wrong` }),
  })
  const join = (request: JoinRequest) =>
    new Promise<ServiceError | JoinResponse>(resolve =>
      client.join(request, (error, response) => resolve(error ?? response)),
    )
  const at = { host: 'new', port: 1 }
  const request = JoinRequest.create({ token: 't', resp: at, grpc: at, peer: at, admin: at })
  assert.deepEqual(await join(request), { answer: '{"kind":"refused","reason":"t is wrong"}' })
  const { code } = (await join(JoinRequest.create({ token: 't' }))) as ServiceError
  assert.equal(code, status.INVALID_ARGUMENT)
})

test('reflection describes PeerService, and nothing of the client API', async () => {
  const { client } = await served()
  assert.ok((await describe(client, 'slotcast.peer.v1.PeerService')).includes('Asks a member'))
  assert.ok((await describe(client, 'slotcast.v1.KeyService')).includes('Symbol not found'))
})

test('with certificates, a stock client needs one that counts, for reflection too', async () => {
  const authority = await Authority.make()
  const ca = readFileSync(authority.ca)
  const read = async (name: string) => {
    const paths = await authority.sign(name)
    return { paths, key: readFileSync(paths.key), certificate: readFileSync(paths.certificate) }
  }
  const [own, good, stolen] = [await read('n1'), await read('n2'), await read('n2')]
  const current = parseCertificate({ ...own.paths, ca: authority.ca }, { ...own, ca })
  const refused = new Set([new X509Certificate(stolen.certificate).fingerprint256])
  const onChange = () => {}
  const auth = new CertificateAuth({ current, onChange }, { current: refused, onChange }, false)
  const callWith = async (secrets: ChannelCredentials) => {
    const { client, hello } = await served({ auth }, secrets)
    const call = client.receive({ hello, bulk: false, to: 1 }).on('error', () => {})
    const answers = await Promise.allSettled([once(call, 'data')])
    answers.push(
      ...((await Promise.allSettled([describe(client, 'slotcast.peer.v1.Hello')])) as never[]),
    )
    return answers.map(({ status }) => status)
  }
  const secure = ({ key, certificate }: typeof own) => credentials.createSsl(ca, key, certificate)
  assert.deepEqual(await callWith(secure(good)), ['fulfilled', 'fulfilled'])
  for (const secrets of [secure(stolen), credentials.createSsl(ca), credentials.createInsecure()])
    assert.deepEqual(await callWith(secrets), ['rejected', 'rejected'])
})
