// Which hosts no website can have.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { HostNames } from '../../../../src/server/http/host-names.ts'

const names = new HostNames(['N1.example.net', '*.svc.cluster.local'])

const SAFE = [
  ['a probe by address', '10.1.2.3:7301'],
  ['a v6 address', '[::1]:7301'],
  ['a v6 address without a port', '[fe80::1]'],
  ['this machine', 'localhost:7301'],
  ['a name that browsers resolve to their own machine', 'slotcast.localhost:7301'],
  ['a client that sends no host', ''],
  ['a configured name', 'n1.EXAMPLE.net:7301'],
  ['a name below a configured one', 'n1.slotcast.svc.cluster.local'],
] as const
for (const [what, host] of SAFE) {
  test(`${what} is served: ${host}`, () => assert.ok(names.includes(host)))
}

const FOREIGN = [
  'evil.example.org',
  'node-1:7301',
  'evillocalhost',
  'example.net',
  'a.n1.example.net',
  'svc.cluster.local',
  'evilsvc.cluster.local',
  'localhost.evil.example',
  'evil.example.org.',
  '127.0.0.1.evil.example:80',
  '1.2.3.4.5',
  'n1.example.net:80:80',
  'n1.example.net@evil.example',
]
for (const host of FOREIGN) {
  test(`${host} is not served`, () => assert.ok(!names.includes(host)))
}

test('every name can be allowed', () => {
  assert.ok(new HostNames(['*']).includes('evil.example.org'))
})
