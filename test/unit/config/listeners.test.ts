// The options of named listeners.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { printableSettings, readConfig } from '../../../src/config/config.ts'
import { refuseExposedStart } from '../../../src/config/exposure.ts'

function read(resp: string) {
  const text = `cluster: { replica_port_offset: 400 }\nnode: { id: n1, data_dir: /absent, resp: { ${resp} } }`
  return readConfig([{ file: 'node.yaml', text }], {})
}

test('a listener advertises where it listens, unless another address is given', () => {
  const { config, settings } = read(
    'listeners: [A=127.0.0.1:1, "b=[::1]:2"], advertised_listeners: a=one:3',
  )
  assert.deepEqual(
    config.node.listeners?.map(({ name, advertise }) => [name, advertise.host, advertise.port]),
    [
      ['a', 'one', 3],
      ['b', '::1', 2],
    ],
  )
  assert.deepEqual(printableSettings(settings)['node.resp.listeners'], [
    'a=127.0.0.1:1',
    'b=[::1]:2',
  ])
})

test('each mistake is named', () => {
  const nine = Array.from({ length: 9 }, (_, i) => `l${i}=h:${i + 1}`)
  for (const [resp, fault] of [
    ['listeners: h:1', /not like internal=host:port/],
    ['listeners: INTERNAL://h:1', /not like internal=host:port/],
    ['listeners: a=h', /not host:port/],
    ['listeners: [a=h:1, A=h:2]', /names a twice/],
    [`listeners: [${nine}]`, /at most 8/],
    ['listeners: a=0.0.0.0:1', /advertised_listeners needs an address for a/],
    ['advertised_listeners: a=h:1', /names a, which is missing in node.resp.listeners/],
    ['listeners: a=h:7101', /node.grpc.listen both have port 7101/],
    ['listeners: a=h:7401', /Sentinel port of node.resp.listen both have port 7401/],
    ['listeners: [a=h:1, b=h:401]', /both have port 401/],
    ['listeners: a=h:65500', /above 65535/],
  ] as const)
    assert.throws(() => read(resp), fault)
})

test('a listener that other machines can reach needs a password', () => {
  const { config } = read('listeners: a=0.0.0.0:1, advertised_listeners: a=h:1')
  assert.throws(
    () => refuseExposedStart(config),
    /node.resp.listeners a=0.0.0.0:1, and no password/,
  )
})
