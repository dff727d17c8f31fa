// Which configurations are refused because others could reach a node without a password or a secret.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type NodeConfig, readConfig } from '../../../src/config/config.ts'
import { exposedAddress, refuseExposedStart } from '../../../src/config/exposure.ts'

function load(node: string): NodeConfig {
  const text = `node: { id: n1, data_dir: /no/such/directory, ${node} }`
  return readConfig([{ file: 'node.yaml', text }], {}).config
}

test('a node on the loopback interface needs nothing', () => {
  for (const host of ['127.0.0.1', '127.1.2.3', '"[::1]', 'localhost']) {
    const quote = host.startsWith('"') ? '' : '"'
    const config = load(`resp: { listen: ${quote}${host}:7001" }`)
    assert.equal(exposedAddress(config), null)
    refuseExposedStart(config)
  }
})

test('every port for clients that others can reach needs a password', () => {
  for (const server of ['resp', 'grpc', 'admin']) {
    const address = `${server}: { listen: "0.0.0.0:7009", advertise: "node-1:7009" }`
    const reason = new RegExp(`node.${server}.listen 0.0.0.0:7009, and no password is set`)
    assert.throws(() => refuseExposedStart(load(address)), reason)
    refuseExposedStart(load(`${address}, security: { password: secret }`))
    refuseExposedStart(load(`${address}, security: { open: true }`))
  }
})

test('a port for nodes that others can reach needs a secret', () => {
  const address = 'listen: "10.0.0.1:7201"'
  const secret = `secret: ${'0123456789abcdef'.repeat(4)}`
  assert.throws(() => refuseExposedStart(load(`peer: { ${address} }`)), /node.peer.secret_file/)
  refuseExposedStart(load(`peer: { ${address}, ${secret} }`))
  refuseExposedStart(load(`peer: { ${address} }, security: { open: true }`))
})

test('a password that no login could match is refused', () => {
  assert.throws(
    () => load(`security: { password: ${'é'.repeat(2049)} }`),
    /may have at most 4096 bytes/,
  )
  load(`security: { password: ${'é'.repeat(2048)} }`)
})
