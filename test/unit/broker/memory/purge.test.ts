import assert from 'node:assert/strict'
import { test } from 'node:test'
import { idleProcess } from '../../../support/idle-process.ts'
import { Rig } from '../rig.ts'

const MiB = 2 ** 20

/** A node with 139 MiB in use. @param cause why its process cannot release memory */
function nodeWith({ residentMiB, heapMiB = 40, mode = 'cluster', cause = null }) {
  const rig = new Rig({ mode })
  const steps = []
  const collections = []
  const heap = heapMiB * MiB
  rig.ports.process = {
    ...idleProcess,
    memory: () => ({ resident: residentMiB * MiB, heap, heapReserved: heap, buffers: 99 * MiB }),
    collect: () => steps.push('collect'),
    collectSoon: done => collections.push(done),
    release: () => {
      steps.push('release')
      return cause
    },
  }
  const client = rig.client()
  return { rig, client, steps, collections, purge: () => client.ask('MEMORY', 'PURGE').text }
}

test('a node without other replicas releases over 2 GiB', () => {
  const { purge, steps } = nodeWith({ residentMiB: 3_030, mode: 'standalone' })
  assert.equal(purge(), 'OK')
  assert.deepEqual(steps, ['collect', 'release'])
})

test('a leader releases over 2 GiB only once it has handed over', () => {
  assert.equal(nodeWith({ residentMiB: 2_000 }).purge(), 'OK')
  const { rig, purge, steps } = nodeWith({ residentMiB: 3_030 })
  assert.match(purge(), /^ERR about 2891 MiB .* not released: .* leaderships.* ctl maintenance/)
  assert.deepEqual(steps, ['collect'])
  rig.shard().isLeader = false
  assert.equal(purge(), 'OK')
  assert.equal(steps.at(-1), 'release')
})

test('no node blocks for seconds', () => {
  const { purge, steps } = nodeWith({ residentMiB: 30_000, mode: 'standalone' })
  assert.match(purge(), /^ERR .* not released: over 8192 MiB .* restart/)
  assert.deepEqual(steps, ['collect'])
})

test('a process that cannot release says why, unless there is nothing to release', () => {
  const cause = 'only Linux with glibc can return it'
  assert.match(nodeWith({ residentMiB: 1_000, cause }).purge(), /^ERR about 861 MiB .*: only Linux/)
  assert.equal(nodeWith({ residentMiB: 220, cause }).purge(), 'OK')
})

test('a large heap is collected in the background, which a transaction cannot wait for', () => {
  const { rig, client, steps, collections, purge } = nodeWith({
    residentMiB: 2_000,
    heapMiB: 1_000,
  })
  client.send('MEMORY', 'PURGE')
  assert.deepEqual([steps, client.answers], [[], []])
  for (const done of collections) done()
  assert.deepEqual([steps, client.answers[0].reply.text], [['release'], 'OK'])

  rig.clock.turn()
  client.ask('MULTI')
  assert.equal(purge(), 'QUEUED')
  assert.match(JSON.stringify(client.ask('EXEC')), /ERR nothing was released.* transaction/)
  assert.deepEqual(steps, ['release'])
})
