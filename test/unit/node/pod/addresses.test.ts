// The names that the node of a pod advertises, and the addresses at which it listens.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadPodConfig } from '../../../../src/node/pod/start.ts'
import { Authority } from '../../../support/authority.ts'
import { environmentOf, volume } from './rig.ts'

const SERVICE = 'slotcast-pod-1.shop.svc'
const OWN = 'slotcast-1.slotcast-pods.shop.svc'
const authority = await Authority.make()
const naming = (value: string) => authority.sign('node', [{ type: 'dns', value }])

function namesOf({ paths } = volume(), more = {}) {
  const { config, warnings } = loadPodConfig(paths, environmentOf(1, more))
  const { resp, grpc, admin, peer } = config.node
  assert.deepEqual([grpc.advertise.host, admin.advertise.host], Array(2).fill(resp.advertise.host))
  return { clients: resp.advertise.host, peers: peer.advertise.host, warning: warnings.join() }
}

test('a node advertises its Service, and HTTP also takes the name of its pod', () => {
  assert.deepEqual(namesOf(), { clients: SERVICE, peers: SERVICE, warning: '' })
  const given = { SLOTCAST_NODE_ADMIN_ALLOW_HOSTS: 'console.example.org' }
  const { allowHosts } = loadPodConfig(volume().paths, environmentOf(1, given)).config.node.admin
  for (const host of [OWN, 'slotcast.shop.svc', 'console.example.org'])
    assert.ok(allowHosts.includes(host), host)
})

test('a certificate that has only the name of the pod keeps that name in use', async () => {
  const [old, renewed] = [await naming('*.slotcast-pods.shop.svc'), await naming('*.shop.svc')]
  const forClients = namesOf(volume({}, { tls: old }))
  assert.deepEqual([forClients.clients, forClients.peers], [OWN, SERVICE])
  assert.match(forClients.warning, /does not name slotcast-pod-1\.shop\.svc/)
  const peer = { listen: '0.0.0.0:7201', tls: { ...old, ca: authority.ca } }
  const forPeers = namesOf(volume({}, { tls: renewed, peer }))
  assert.deepEqual([forPeers.clients, forPeers.peers], [SERVICE, OWN])
})

test('so does a missing Service, or a port that the Service lacks', () => {
  const alone = namesOf(volume(), { POD_SERVICES: '1' })
  assert.deepEqual([alone.clients, alone.peers], [OWN, OWN])
  assert.match(alone.warning, /there is no Service slotcast-pod-1/)
  const replica = namesOf(volume({ replica_port_offset: 500 }))
  assert.deepEqual([replica.clients, replica.peers], [OWN, SERVICE])
  assert.match(replica.warning, /lack port 7501/)
})

test('a pod with an address of IPv6 listens on it, also for outside clients', () => {
  for (const [POD_IPS, wildcard] of [
    ['10.0.0.1', '0.0.0.0'],
    ['10.0.0.1,fd00::1', '::'],
  ]) {
    const more = { POD_IPS, EXTERNAL_DOMAIN: 'example.org' }
    const { node } = loadPodConfig(volume().paths, environmentOf(1, more)).config
    const all = [node.resp, node.grpc, node.peer, node.admin, ...(node.listeners ?? [])]
    assert.deepEqual(
      all.map(({ listen }) => listen.host),
      Array(7).fill(wildcard),
    )
  }
})
