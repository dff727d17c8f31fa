// Nodes that prove to each other that they know the secret of the cluster, and strangers who know everything else.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { connect as connectTcp } from 'node:net'
import { after, test } from 'node:test'
import { type ConnectionOptions, connect } from 'node:tls'
import { decodeText } from '../../../src/base/text-encoding.ts'
import { helloOf } from '../../../src/transport/hello.ts'
import {
  keysIn,
  keysInFile,
  type PeerKeys,
  SecretLock,
} from '../../../src/transport/secret-lock.ts'
import { legacyOpeningBytes, openingBytes } from '../../support/peer-call.ts'
import { freePorts } from '../../support/ports.ts'
import { append, End } from './end.ts'

const secret = (): string => randomBytes(32).toString('hex')
const [OLD, NEW, OTHER] = [secret(), secret(), secret()]
const open: End[] = []
after(() => Promise.all(open.map(end => end.close())))

/** Secrets that a test changes. */
class Secrets implements PeerKeys {
  current: PeerKeys['current']
  readonly #listeners: (() => void)[] = []

  constructor(...secrets: string[]) {
    this.current = keysIn(secrets.join('\n'))
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener)
  }

  change(...secrets: string[]): void {
    this.current = keysIn(secrets.join('\n'))
    for (const listener of this.#listeners) listener()
  }
}

async function make(
  id: number,
  ports: readonly number[],
  secrets: Secrets | null,
  isOptional = false,
): Promise<End> {
  const end = new End(id, ports, {
    lock: secrets && new SecretLock(secrets, isOptional),
    bufferBytesMax: 1 << 26,
  })
  await end.open()
  open.push(end)
  return end
}

const ups = (end: End): number => end.events.filter(event => event.startsWith('up')).length

test('nodes with the same secret send each other messages of any size', async () => {
  const ports = await freePorts(2)
  const one = await make(1, ports, new Secrets(OLD))
  const two = await make(2, ports, new Secrets(OLD))
  await one.until(() => one.events.includes('up 2'))
  await two.until(() => two.events.includes('up 1'))
  const sizes = [0, 1, 70_000, 3_000_000, 2]
  for (const [i, size] of sizes.entries()) {
    assert.ok(one.door.send(2, append(i, Buffer.alloc(size, i))))
  }
  await two.until(() => two.heard.length === sizes.length)
  for (const [i, { envelope }] of two.heard.entries()) {
    const data = envelope.messages[0]?.message.entries[0]?.data ?? Buffer.alloc(9)
    assert.ok(Buffer.alloc(sizes[i] as number, i).equals(data), `message ${i}`)
  }
})

test('a node without the secret, or with another one, gets nothing and ends no link', async () => {
  const ports = await freePorts(3)
  const one = await make(1, ports, new Secrets(OLD))
  const two = await make(2, ports, new Secrets(OLD))
  await one.until(() => one.events.includes('up 2'))
  await two.until(() => two.events.includes('up 1'))
  const strangers = [
    await make(3, ports, new Secrets(OTHER)),
    await make(2, [ports[0] ?? 0, 0, 0], null),
  ]
  await one.until(() => one.warnings.filter(text => /unknown|bad|TLS/i.test(text)).length > 0)
  const psk = { ciphers: 'ECDHE-PSK-CHACHA20-POLY1305', maxVersion: 'TLSv1.2' } as const
  const [{ name = '' } = {}] = keysIn(OLD)
  const attempts: readonly ConnectionOptions[] = [
    { rejectUnauthorized: false },
    { ...psk, pskCallback: () => ({ psk: Buffer.alloc(32), identity: name }) },
    { ...psk, pskCallback: () => ({ psk: Buffer.alloc(32), identity: '' }) },
  ]
  for (const bytes of [openingBytes, legacyOpeningBytes])
    for (const options of [...attempts, null])
      assert.equal(await attempt(ports[0] ?? 0, bytes(helloOf(two.identity, 1), 1), options), '')
  for (const stranger of strangers) assert.equal(ups(stranger), 0)
  assert.deepEqual([one.events.filter(event => event.endsWith('2')), ups(two)], [['up 2'], 1])
  assert.ok(one.door.send(2, append(1)))
  await two.until(() => two.heard.length === 1)
})

/** @returns all that a stranger gets who sends `bytes`, with TLS if there are `options` */
async function attempt(
  port: number,
  bytes: Buffer,
  options: ConnectionOptions | null,
): Promise<string> {
  const address = { host: '127.0.0.1', port }
  const checkServerIdentity = (): undefined => undefined
  const socket =
    options === null
      ? connectTcp(address)
      : connect({ ...address, checkServerIdentity, ...options })
  let got = ''
  socket.on('data', chunk => {
    got += chunk.toString('latin1')
  })
  socket.on('error', () => {})
  socket.write(bytes)
  await new Promise(resolve => socket.on('close', resolve))
  return got
}

test('the secret is replaced while the nodes run, and whoever has only the old one is shut out', async () => {
  const ports = await freePorts(3)
  const secrets = [new Secrets(OLD), new Secrets(OLD), new Secrets(OLD)] as const
  const one = await make(1, ports, secrets[0])
  const two = await make(2, ports, secrets[1])
  const stolen = await make(3, ports, secrets[2])
  await one.until(() => ups(one) >= 2)
  await two.until(() => ups(two) >= 2)
  for (const each of [secrets[0], secrets[1]]) each.change(OLD, NEW)
  for (const each of [secrets[0], secrets[1]]) each.change(NEW, OLD)
  assert.deepEqual([ups(one), ups(two)], [2, 2], 'no link was closed')
  for (const each of [secrets[0], secrets[1]]) each.change(NEW)
  await one.until(() => one.events.includes('unreachable 3'))
  await two.until(() => two.events.includes('unreachable 3'))
  await one.until(() => one.events.filter(event => event === 'up 2').length === 2)
  stolen.heard.length = 0
  assert.ok(one.door.send(2, append(1)))
  assert.equal(one.door.send(3, append(1)), false)
  await two.until(() => two.heard.length === 1)
  assert.equal(stolen.heard.length, 0)
})

test('a cluster without a secret gets one, node by node, while its links work', async () => {
  const ports = await freePorts(3)
  const plain = await make(1, ports, null)
  const optional = await make(2, ports, new Secrets(OLD), true)
  await plain.until(() => plain.events.includes('up 2'))
  await optional.until(() => optional.events.includes('up 1'))
  const required = await make(3, ports, new Secrets(OLD))
  await required.until(() => required.events.includes('up 2'))
  await optional.until(() => optional.events.includes('up 3'))
  await required.until(() => required.warnings.some(text => /no encrypted link/.test(text)))
  assert.ok(!required.events.includes('up 1'))
})

test('secrets are random words of at least 32 characters, and never in an error', () => {
  assert.equal(keysIn(` ${OLD}\n\n${NEW} `).length, 2)
  assert.throws(() => keysIn(' \n'), /^Error: has no secret$/)
  assert.throws(() => keysIn(`${OLD} short`), /^Error: has a secret with fewer than 32 characters$/)
  assert.throws(() => keysIn('changeme'.repeat(4)), /can be guessed: make one with `openssl/)
})

test('a secret in UTF-16 fits both the plain secret and the bytes taken as UTF-8', async () => {
  const bytes = Buffer.from(`\ufeff${OLD}`, 'utf16le')
  for (const other of [OLD, bytes.toString()]) {
    const ports = await freePorts(2)
    const secrets = new Secrets(OTHER)
    secrets.current = keysInFile(decodeText(bytes), bytes)
    const one = await make(1, ports, secrets)
    const two = await make(2, ports, new Secrets(other))
    await one.until(() => one.events.includes('up 2'))
    await two.until(() => two.events.includes('up 1'))
  }
})
