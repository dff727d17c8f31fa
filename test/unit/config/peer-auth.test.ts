import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { type LoadedConfig, printableSettings, readConfig } from '../../../src/config/config.ts'

const SECRET = 's'.repeat(32)

function read(environment: Record<string, string>): LoadedConfig {
  return readConfig([], { SLOTCAST_NODE_ID: 'n1', ...environment })
}

test('without a secret or a certificate peers are not authenticated', () => {
  assert.equal(read({}).config.node.peer.auth, null)
})

test('a secret is taken from the environment, and not printed', () => {
  const { config, settings } = read({ SLOTCAST_NODE_PEER_SECRET: SECRET })
  assert.deepEqual(config.node.peer.auth, {
    isOptional: false,
    secret: SECRET,
    secretFile: null,
    certificates: null,
  })
  assert.ok(!JSON.stringify(printableSettings(settings)).includes(SECRET))
})

test('certificates have absolute paths', () => {
  const auth = read({
    SLOTCAST_NODE_PEER_TLS_CERTIFICATE: 'a.crt',
    SLOTCAST_NODE_PEER_TLS_KEY: 'a.key',
    SLOTCAST_NODE_PEER_TLS_CA: 'ca.crt',
    SLOTCAST_NODE_PEER_MODE: 'optional',
  }).config.node.peer.auth
  assert.deepEqual(auth?.certificates, {
    paths: { certificate: resolve('a.crt'), key: resolve('a.key'), ca: resolve('ca.crt') },
    refused: null,
  })
  assert.equal(auth?.isOptional, true)
})

test('options that need or exclude each other are refused, without the secret', () => {
  const cases: readonly [Record<string, string>, RegExp][] = [
    [{ SLOTCAST_NODE_PEER_SECRET: '' }, /SLOTCAST_NODE_PEER_SECRET is empty/],
    [{ SLOTCAST_NODE_PEER_TLS_CA: '' }, /SLOTCAST_NODE_PEER_TLS_CA is empty/],
    [{ SLOTCAST_NODE_PEER_TLS_KEY: 'a.key' }, /need each other/],
    [{ SLOTCAST_NODE_PEER_TLS_REFUSED: 'list' }, /refused needs/],
    [{ SLOTCAST_NODE_PEER_MODE: 'optional' }, /optional needs/],
    [{ SLOTCAST_NODE_PEER_SECRET: SECRET, SLOTCAST_NODE_PEER_SECRET_FILE: 'f' }, /exclude/],
  ]
  for (const [environment, reason] of cases) {
    assert.throws(
      () => read(environment),
      ({ message }: Error) => reason.test(message) && !message.includes(SECRET),
    )
  }
})

test('a secret that YAML reads as something else is a fault, which does not quote it', () => {
  for (const mark of ['!', '|', '*', '%', '{']) {
    const text = `node:\n  id: n1\n  peer:\n    secret: ${mark}${SECRET}\n`
    assert.throws(
      () => readConfig([{ file: 'node.yaml', text }], {}),
      ({ message }: Error) =>
        /^configuration: node.yaml: /.test(message) && !message.includes(SECRET),
      mark,
    )
  }
})
