// A port with TLS: who gets in, what others are told, and that silent clients keep nobody out.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { after, test } from 'node:test'
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls'
import { Metrics } from '../../../src/base/metrics.ts'
import type { TrialPaths } from '../../../src/cli/dev/trial-paths.ts'
import { Descriptors } from '../../../src/server/descriptors.ts'
import { Acceptor } from '../../../src/tls/acceptor.ts'
import type { CertificateFiles } from '../../../src/tls/certificate-files.ts'
import { certificateUserOf } from '../../../src/tls/certificate-user.ts'
import type { ClientTls, ClientTlsOptions } from '../../../src/tls/client-tls.ts'
import { makeCertificates, openTls } from '../../support/certificates.ts'
import { LogLines } from '../../support/logger.ts'
import { freePort } from '../../support/ports.ts'
import { until } from '../../support/until.ts'

const own = await makeCertificates('alice')
const foreign = await makeCertificates('mallory')

type Port = {
  readonly port: number
  readonly acceptor: Acceptor
  readonly tls: ClientTls
  readonly metrics: Metrics
  readonly log: LogLines
  readonly files: CertificateFiles
}

/** A port that greets each client with the user of its certificate, and then sends back what it gets. */
async function open(options: Partial<ClientTlsOptions> = {}, paths = own): Promise<Port> {
  const [metrics, log] = [new Metrics(), new LogLines()]
  const { tls, files } = openTls(paths, { metrics, logger: log, ...options })
  const echo = (socket: Socket): void => {
    socket.on('error', () => {})
    socket.write(`${certificateUserOf(socket)}\n`)
    socket.on('data', bytes => socket.write(bytes))
    socket.on('end', () => socket.end())
  }
  const acceptor = new Acceptor(tls, {
    protocols: [],
    secured: echo,
    plain: echo,
    refusal: 'TLS is required\n',
  })
  const server = createServer({ allowHalfOpen: true }, socket => acceptor.accept(socket))
  await new Promise<void>(resolve => server.listen(0, '0.0.0.0', resolve))
  after(() => {
    acceptor.close()
    server.close()
    files.close()
  })
  return { port: (server.address() as AddressInfo).port, acceptor, tls, metrics, log, files }
}

/** Sends `text`, closes its side, and resolves with all that comes. */
function exchange(socket: Socket, text: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let answer = ''
    socket.on('data', bytes => {
      answer += bytes.toString()
    })
    socket.on('error', reject)
    socket.on('close', () => resolve(answer))
    socket.end(text)
  })
}

function secure(port: number, options: ConnectionOptions = {}): TLSSocket {
  const ca = readFileSync(own.ca)
  // The types lack `allowHalfOpen`.
  const half = { allowHalfOpen: true } as ConnectionOptions
  return connectTls({ port, host: '127.0.0.1', ca, ...half, ...options })
}

const withCertificate = ({ clientCertificate, clientKey }: TrialPaths) => ({
  cert: readFileSync(clientCertificate),
  key: readFileSync(clientKey),
})

test('a client that closes its side still gets everything', async () => {
  const { port } = await open()
  const text = 'x'.repeat(200_000)
  assert.equal(await exchange(secure(port), text), `null\n${text}`)
})

test('a client without TLS is told so where it is required, and served where it is optional', async () => {
  const strict = await open()
  const plain = (port: number) => exchange(connect(port, '127.0.0.1'), 'hello')
  assert.equal(await plain(strict.port), 'TLS is required\n')
  assert.ok(strict.log.has('the client does not speak TLS'))
  const { port, metrics } = await open({ acceptsPlain: true })
  assert.equal(await plain(port), 'null\nhello')
  assert.equal(await exchange(secure(port), 'hello'), 'null\nhello')
  assert.equal(metrics.counters.get('tls_plain_connections_total')?.value, 1)
})

test('where TLS is optional, a client may be silent for long before it speaks without TLS', async () => {
  const { port, tls } = await open({ acceptsPlain: true, handshakeMs: 20 })
  const socket = connect(port, '127.0.0.1')
  await until(() => socket.bytesRead > 0, 'it is served without TLS')
  assert.equal(tls.handshakes.size, 0)
  assert.equal(await exchange(socket, 'hello'), 'null\nhello')
})

test('a certificate names its user, and one of another authority does not', async () => {
  const optional = await open({ clientCertificates: 'optional' })
  const greeting = (port: number, options: ConnectionOptions) => exchange(secure(port, options), '')
  assert.equal(await greeting(optional.port, withCertificate(own)), 'alice\n')
  assert.equal(await greeting(optional.port, withCertificate(foreign)), 'null\n')
  assert.equal(await greeting(optional.port, {}), 'null\n')
  const required = await open({ clientCertificates: 'required' })
  assert.equal(await greeting(required.port, withCertificate(own)), 'alice\n')
  for (const options of [{}, withCertificate(foreign)]) {
    const answer = await greeting(required.port, options).catch(() => '')
    assert.equal(answer, '')
  }
  assert.ok(
    required.log.lines.every(line => !/\.c:\d|\bat .*:\d/.test(line)),
    'no stack',
  )
})

/** Connects and returns a session ticket. */
async function ticketOf(port: number, options: ConnectionOptions): Promise<Buffer> {
  const socket = secure(port, options)
  let ticket: Buffer | null = null
  socket.on('session', session => {
    ticket = session
  })
  socket.on('error', () => {})
  await until(() => ticket !== null, 'a ticket')
  socket.destroy()
  return ticket as unknown as Buffer
}

/** Whether a client comes back by its ticket. */
async function reuse(socket: TLSSocket): Promise<boolean> {
  await once(socket, 'secureConnect')
  return socket.isSessionReused()
}

for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const)
  test(`a client comes back by a ticket with ${maxVersion}, unless certificates of clients count`, async () => {
    const free = await open()
    const session = await ticketOf(free.port, { maxVersion })
    const again = secure(free.port, { session, maxVersion })
    const isReused = reuse(again)
    assert.equal(await exchange(again, ''), 'null\n')
    assert.equal(await isReused, true)

    const { port } = await open({ clientCertificates: 'required' })
    const options = { ...withCertificate(own), maxVersion }
    const first = secure(port, options)
    let ticket: Buffer | undefined
    first.on('session', given => {
      ticket = given
    })
    assert.equal(await exchange(first, ''), 'alice\n')
    const back = secure(port, { ...options, session: ticket ?? first.getSession() })
    const isBackByTicket = reuse(back)
    assert.equal(await exchange(back, ''), 'alice\n')
    assert.equal(await isBackByTicket, false)
  })

test('a client whose authority is removed is cut off, and others are not', async () => {
  const paths = await makeCertificates('alice')
  const both = `${readFileSync(paths.ca, 'utf8')}${readFileSync(foreign.ca, 'utf8')}`
  const ownCa = readFileSync(paths.ca)
  writeFileSync(paths.ca, both)
  const { port, files, log } = await open({ clientCertificates: 'required' }, paths)
  const [alice, mallory] = [paths, foreign].map(of =>
    secure(port, { ca: ownCa, ...withCertificate(of) }),
  ) as [TLSSocket, TLSSocket]
  for (const socket of [alice, mallory]) {
    socket.on('error', () => {})
    await until(() => socket.bytesRead > 0, 'it is connected')
    socket.resume()
  }
  const isCut = once(mallory, 'end')
  writeFileSync(paths.ca, ownCa)
  await isCut
  assert.ok(log.has('their CA is no longer trusted'))
  assert.equal(files.current.authorities.length, 1)
  assert.equal(await exchange(alice, 'hello'), 'hello')
})

test('a client does not get in by a handshake that began before its authority was removed', async () => {
  const paths = await makeCertificates()
  const ownCa = readFileSync(paths.ca)
  writeFileSync(paths.ca, `${ownCa}${readFileSync(foreign.ca)}`)
  const { port, files, tls, metrics } = await open({ clientCertificates: 'required' }, paths)
  // Passes on the first message of the client, and keeps the next ones until then.
  const held: Buffer[] = []
  const toNode = connect(port, '127.0.0.1')
  const middle = createServer(client => {
    client.once('data', hello => {
      toNode.write(hello)
      client.on('data', bytes => held.push(bytes))
    })
    toNode.on('data', bytes => client.write(bytes))
    toNode.on('close', () => client.destroy())
  })
  await new Promise<void>(resolve => middle.listen(0, '127.0.0.1', resolve))
  after(() => middle.close())
  const options = { ca: ownCa, ...withCertificate(foreign) }
  const mallory = secure((middle.address() as AddressInfo).port, options)
  for (const socket of [mallory, toNode]) socket.on('error', () => {})
  await until(() => held.length > 0, 'its certificate is on its way')
  writeFileSync(paths.ca, ownCa)
  await until(() => files.current.authorities.length === 1, 'the change')
  toNode.write(Buffer.concat(held))
  await until(() => tls.handshakes.size === 0 && toNode.destroyed, 'it is cut off')
  assert.equal(metrics.counters.get('tls_handshakes_total')?.value, 0)
})

test('a changed certificate is shown to the next client, and cuts nobody', async () => {
  const paths = await makeCertificates()
  const { port, files } = await open({}, paths)
  const trust = (of: TrialPaths) => ({ ca: readFileSync(of.ca) })
  const standing = secure(port, trust(paths))
  await until(() => standing.bytesRead > 0, 'it is connected')
  const session = await ticketOf(port, trust(paths))
  copyFileSync(foreign.key, paths.key)
  copyFileSync(foreign.certificate, paths.certificate)
  await until(() => files.current.cert.equals(readFileSync(foreign.certificate)), 'the change')
  assert.equal(await exchange(secure(port, trust(foreign)), 'hello'), 'null\nhello')
  // Its ticket is void, which is no error.
  const back = secure(port, { ...trust(foreign), session })
  const isReused = reuse(back)
  assert.equal(await exchange(back, 'hello'), 'null\nhello')
  assert.equal(await isReused, false)
  assert.equal(await exchange(standing, 'hello'), 'null\nhello')
})

test('thousands of silent connections keep nobody out @long', async () => {
  const places = new Descriptors(800)
  const { port, tls } = await open({ room: places })
  const silent: Socket[] = []
  // The system keeps some hundred until they are accepted, and delays further ones for seconds.
  while (silent.length < 2_000) {
    const some = Array.from({ length: 100 }, () => connect(port, '127.0.0.1'))
    for (const socket of some) socket.on('error', () => {})
    await Promise.all(some.map(socket => once(socket, 'connect')))
    silent.push(...some)
  }
  assert.equal(tls.handshakes.size, places.clientsMax)
  const answers = await Promise.all(
    Array.from({ length: 20 }, () => exchange(secure(port), 'hello')),
  )
  assert.deepEqual([...new Set(answers)], ['null\nhello'])
  for (const socket of silent) socket.destroy()
  await until(() => tls.handshakes.size === 0, 'their places are free')
  const free = Array.from({ length: places.clientsMax }, () => places.take())
  assert.ok(free.every(Boolean), 'all places were given back')
})

/** What a client of TLS sends first. */
async function helloOf(): Promise<Buffer> {
  const server = createServer()
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const client = connectTls({ port: (server.address() as AddressInfo).port, host: '127.0.0.1' })
  client.on('error', () => {})
  const [socket] = (await once(server, 'connection')) as [Socket]
  const [hello] = (await once(socket, 'data')) as [Buffer]
  client.destroy()
  server.close()
  return hello
}

test('handshakes that strangers begin and do not finish keep nobody out', async () => {
  const places = new Descriptors(200)
  const { port } = await open({ room: places })
  const hello = await helloOf()
  const strangers: Socket[] = []
  const begin = async (count: number): Promise<void> => {
    const some = Array.from({ length: count }, () => connect(port, '127.0.0.1'))
    for (const socket of some) socket.on('error', () => {})
    strangers.push(...some)
    // The node answers with its certificate.
    await Promise.all(
      some.map(async socket => {
        socket.write(hello)
        await once(socket, 'data')
      }),
    )
  }
  await begin(places.clientsMax)
  for (let i = 0; i < 5; i += 1) {
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    await begin(5)
    const options = {
      socket,
      allowHalfOpen: true,
      ca: readFileSync(own.ca),
      servername: 'localhost',
    }
    assert.equal(await exchange(connectTls(options as ConnectionOptions), 'hello'), 'null\nhello')
  }
  for (const socket of strangers) socket.destroy()
})

test('a handshake begins when all of its first message is there', async () => {
  const { port, tls, log } = await open({ handshakeMs: 100 })
  const hello = await helloOf()
  const socket = connect(port, '127.0.0.1')
  let bytes = 0
  socket.on('data', ({ length }) => {
    bytes += length
  })
  for (const part of [hello.subarray(0, 1), hello.subarray(1, 4), hello.subarray(4, -1)]) {
    socket.write(part)
    await until(() => socket.bytesWritten > 0 && socket.writableLength === 0)
  }
  await once(socket, 'close')
  assert.equal(bytes, 0)
  await until(() => tls.handshakes.size === 0, 'its place is free')
  assert.deepEqual(log.lines, [], 'OpenSSL has not seen it')
  const slow = connect(port, '127.0.0.1')
  slow.on('error', () => {})
  slow.write(hello.subarray(0, -1))
  await until(() => tls.handshakes.size === 1, 'it waits')
  slow.write(hello.subarray(-1))
  await once(slow, 'data')
  slow.destroy()
})

test('a client that reaches two addresses of the node from one port has two connections', async () => {
  const places = new Descriptors(200)
  const { port, tls } = await open({ room: places })
  const localPort = await freePort()
  const first = connect({ port, host: '127.0.0.1', localAddress: '127.0.0.1', localPort })
  await once(first, 'connect')
  const second = connect({ port, host: '127.0.0.2', localAddress: '127.0.0.1', localPort })
  await once(second, 'connect')
  await until(() => tls.handshakes.size === 2, 'both have arrived')
  const ca = readFileSync(own.ca)
  for (const socket of [first, second]) {
    const options = {
      socket,
      allowHalfOpen: true,
      ca,
      servername: 'localhost',
    } as ConnectionOptions
    assert.equal(await exchange(connectTls(options), 'hello'), 'null\nhello')
  }
  await until(() => tls.handshakes.size === 0, 'both are done')
})

test('a client that comes back from the same port takes the place of its unfinished connection', async () => {
  const { port, tls, acceptor } = await open({ handshakeMs: 60_000 })
  const localPort = await freePort()
  // As if the node had not noticed the end of the first connection.
  const past = createServer(socket => {
    Object.defineProperties(socket, {
      remotePort: { value: localPort },
      localPort: { value: port },
    })
    acceptor.accept(socket)
  })
  await new Promise<void>(resolve => past.listen(0, '127.0.0.1', resolve))
  after(() => past.close())
  const first = connect((past.address() as AddressInfo).port, '127.0.0.1')
  first.on('error', () => {}).resume()
  await until(() => tls.handshakes.size === 1, 'the first has arrived')
  const socket = connect({ port, host: '127.0.0.1', localAddress: '127.0.0.1', localPort })
  await once(socket, 'connect')
  await until(() => first.destroyed, 'the first is closed')
  const trust = { ca: readFileSync(own.ca), servername: 'localhost' }
  const options = { socket, allowHalfOpen: true, ...trust } as ConnectionOptions
  assert.equal(await exchange(connectTls(options), 'hello'), 'null\nhello')
  await until(() => tls.handshakes.size === 0, 'its place is free')
})

test('a refused client that goes on sending is closed', async () => {
  const { port } = await open()
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true })
  socket.on('error', () => {})
  const drip = setInterval(() => socket.write('x'), 100)
  await until(() => socket.destroyed, 'it is closed')
  clearInterval(drip)
})

test('an unfinished handshake ends after its time', async () => {
  const { port, tls, log } = await open({ handshakeMs: 500 })
  const half = connect(port, '127.0.0.1')
  half.write(await helloOf())
  const mute = connect(port, '127.0.0.1')
  // The node may reset the connection.
  for (const socket of [half, mute]) socket.on('error', () => {}).resume()
  await Promise.all([half, mute].map(socket => new Promise(resolve => socket.on('close', resolve))))
  await until(() => tls.handshakes.size === 0, 'their places are free')
  assert.ok(log.has('ERR_TLS_HANDSHAKE_TIMEOUT'))
})

test('ciphers that OpenSSL does not know are refused at the start', async () => {
  await assert.rejects(open({ ciphers: 'NO-SUCH-CIPHER' }), {
    name: 'OperationalError',
    message: /^TLS for clients: .*cipher/,
  })
})
