// Nodes that show each other certificates: who is let in, as which node, and for how long.

import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { Duplex } from 'node:stream'
import { after, test } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { parseCertificate } from '../../../src/tls/certificate.ts'
import {
  CertificateLock,
  fingerprintsIn,
  type OwnCertificate,
} from '../../../src/transport/certificate-lock.ts'
import { helloOf } from '../../../src/transport/hello.ts'
import { Authority, type CertificateAndKey } from '../../support/authority.ts'
import { openingBytes } from '../../support/peer-call.ts'
import { freePorts } from '../../support/ports.ts'
import { until } from '../../support/until.ts'
import { append, End } from './end.ts'

const authority = await Authority.make()
const foreign = await Authority.make()
const open: End[] = []
after(() => Promise.all(open.map(end => end.close())))

/** A certificate that a test replaces. */
class Own implements OwnCertificate {
  current: OwnCertificate['current']
  readonly #listeners: Parameters<OwnCertificate['onChange']>[0][] = []

  constructor(made: CertificateAndKey, ca: string) {
    this.current = read(made, ca)
  }

  onChange(listener: Parameters<OwnCertificate['onChange']>[0]): void {
    this.#listeners.push(listener)
  }

  change(made: CertificateAndKey, ca: string): void {
    const next = read(made, ca)
    for (const listener of this.#listeners) listener(next)
    this.current = next
  }
}

function read(made: CertificateAndKey, ca: string): OwnCertificate['current'] {
  const texts = {
    certificate: readFileSync(made.certificate),
    key: readFileSync(made.key),
    ca: readFileSync(ca),
  }
  return parseCertificate({ ...made, ca }, texts)
}

class Refused {
  current: ReadonlySet<string> = new Set()
  readonly #listeners: (() => void)[] = []
  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }
  add(made: CertificateAndKey): void {
    this.current = new Set([new X509Certificate(readFileSync(made.certificate)).fingerprint256])
    for (const listener of this.#listeners) listener()
  }
}

async function make(
  id: number,
  ports: readonly number[],
  own: Own,
  refused = new Refused(),
): Promise<End> {
  const end = new End(id, ports, { lock: new CertificateLock(own, refused, false) })
  await end.open()
  open.push(end)
  return end
}

const own = async (...parameters: Parameters<Authority['sign']>): Promise<Own> =>
  new Own(await authority.sign(...parameters), authority.ca)
const dns = (value: string) => ({ type: 'dns', value }) as const
const ups = (end: End): number => end.events.filter(event => event.startsWith('up')).length

test('certificates may name nodes or hosts', async () => {
  const ports = await freePorts(3)
  const one = await make(1, ports, await own('n1'))
  const two = await make(2, ports, await own('two', [dns('n2'), dns('other.example')]))
  const three = await make(3, ports, await own('any host', [{ type: 'ip', value: '127.0.0.1' }]))
  for (const end of [one, two, three]) await end.until(() => ups(end) >= 2)
  assert.ok(one.door.send(2, append(1, Buffer.alloc(100_000))))
  await two.until(() => two.heard.length === 1)
})

test('an expired, a foreign, and another node’s certificate are refused, and end no link', async () => {
  const ports = await freePorts(3)
  const one = await make(1, ports, await own('n1'))
  const two = await make(2, ports, await own('n2'))
  await one.until(() => one.events.includes('up 2'))
  const stranger = await foreign.sign('n3')
  const strangers = [
    new Own(stranger, authority.ca),
    await own('n3', [], -1),
    await own('n2', [dns('n2')]),
    await own('elsewhere', [dns('other.example')]),
  ]
  for (const certificate of strangers) {
    const three = await make(3, ports, certificate)
    await three.until(() => three.warnings.some(text => /no encrypted link/.test(text)))
    await three.close()
    assert.equal(ups(three), 0)
  }
  assert.deepEqual([ups(one), ups(two)], [1, 1])
  assert.ok(one.warnings.includes('UNABLE_TO_VERIFY_LEAF_SIGNATURE'), one.warnings.join())
  assert.ok(one.door.send(2, append(1)))
})

/** A connection that passes on one message, and keeps the others until it is released. */
class Held extends Duplex {
  readonly socket: Socket
  readonly #kept: Buffer[] = []
  #isHeld = false

  constructor(port: number) {
    super()
    this.socket = connect(port, '127.0.0.1').on('data', bytes => this.push(bytes))
    this.socket.on('error', () => {}).on('close', () => this.destroy())
  }

  override _read(): void {}

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    if (this.#isHeld) this.#kept.push(bytes)
    else this.socket.write(bytes)
    this.#isHeld = true
    done()
  }

  release(): void {
    this.socket.write(Buffer.concat(this.#kept))
  }
}

test('a handshake that has begun before its authority was removed opens nothing', async () => {
  const ports = await freePorts(2)
  const certificate = await own('n1')
  const one = await make(1, ports, certificate)
  const held = new Held(ports[0] ?? 0)
  const { cert, key, ca } = (await own('n2')).current
  const stolen = connectTls({ socket: held, cert, key, ca, checkServerIdentity: () => undefined })
  let got = ''
  stolen
    .on('error', () => {})
    .on('data', bytes => {
      got += String(bytes)
    })
  const hello = helloOf(new End(2, ports).identity, 1)
  await once(stolen, 'secureConnect')
  await new Promise(resolve => stolen.write(openingBytes(hello, 1), resolve))
  certificate.change(await foreign.sign('n1'), foreign.ca)
  await new Promise(resolve => setImmediate(() => setImmediate(resolve)))
  held.release()
  if (!held.socket.closed) await once(held.socket, 'close')
  assert.equal(got, '')
  assert.equal(ups(one), 0)
})

test('a certificate that is refused while it is in use loses its links, and the others keep theirs', async () => {
  const ports = await freePorts(3)
  const refused = [new Refused(), new Refused()] as const
  const stolen = await authority.sign('n3')
  const one = await make(1, ports, await own('n1'), refused[0])
  const two = await make(2, ports, await own('n2'), refused[1])
  const three = await make(3, ports, new Own(stolen, authority.ca))
  for (const end of [one, two, three]) await end.until(() => ups(end) >= 2)
  for (const list of refused) list.add(stolen)
  for (const end of [one, two]) await end.until(() => end.events.includes('unreachable 3'))
  await until(() => !one.door.send(3, append(1)))
  assert.ok(one.door.send(2, append(1)))
  assert.ok(![...one.events, ...two.events].some(event => /unreachable [12]/.test(event)))
})

test('a renewed certificate closes no link; other authorities make the links anew', async () => {
  const ports = await freePorts(2)
  const certificates = [await own('n1'), await own('n2')] as const
  const one = await make(1, ports, certificates[0])
  const two = await make(2, ports, certificates[1])
  for (const end of [one, two]) await end.until(() => ups(end) >= 1)
  const { ca, directory } = authority
  certificates[0].change(await authority.sign('n1', [dns('n1')]), ca)
  assert.ok(one.door.send(2, append(1)))
  await two.until(() => two.heard.length === 1)
  assert.equal(ups(one), 1)
  const more = join(directory, 'more.pem')
  copyFileSync(ca, more)
  const both = Buffer.concat([readFileSync(ca), readFileSync(foreign.ca)])
  certificates[0].change(await authority.sign('n1', [dns('n1')]), more)
  assert.equal(ups(one), 1)
  writeFileSync(more, both)
  certificates[0].change(await authority.sign('n1', [dns('n1')]), more)
  await one.until(() => ups(one) >= 2)
})

test('fingerprints are read as openssl prints them', () => {
  const print = Array.from({ length: 32 }, () => 'ab').join(':')
  const text = `# stolen\nsha256 Fingerprint=${print}\n\n${print.toUpperCase()} # n3\n`
  assert.deepEqual([...fingerprintsIn(text)], [print.toUpperCase()])
  assert.throws(
    () => fingerprintsIn('ab:cd'),
    /^Error: has a line that is not a SHA-256 fingerprint$/,
  )
})
