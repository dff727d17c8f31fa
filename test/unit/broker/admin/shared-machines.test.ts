// Which placements of replicas make health warn of a machine.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sharedMachines } from '../../../../src/broker/admin/shared-machines.ts'
import { place } from '../../../../src/topology/placement.ts'
import { SlotMap } from '../../../../src/topology/slot-map.ts'
import { factsOf } from '../../topology/rig.ts'

/** @param nodes `label@host` for each node. Without a label a node has its name, and without a host it has loopback */
function warningsFor(nodes: string, replicas = 3): string {
  const facts = nodes.split(' ').map((words, i) => {
    const [label, host = '127.0.0.1'] = words.split('@')
    const node = factsOf(i + 1, label || `n${i + 1}`)
    return { ...node, peer: { ...node.peer, host } }
  })
  const map = new SlotMap(1, 'c'.repeat(32), facts, place(facts, 2, replicas))
  return sharedMachines(map)
    .map(({ text }) => text.replace(/^the machine (\S+) .* of (shard.*), which .*/, '$1: $2'))
    .join('; ')
}

const CASES: readonly (readonly [
  what: string,
  nodes: string,
  expected: string,
  replicas?: number,
])[] = [
  ['three pods on one machine', 'a a a', 'a: shards 0, 1, 2'],
  ['three pods on two machines', 'a b b', 'b: shards 0, 1, 2'],
  ['three machines', 'a b c', ''],
  ['five replicas on three machines', 'a b c a b', '', 5],
  ['three of five replicas on one machine', 'a b c a a', 'a: shards 0, 1, 2', 5],
  ['only the voters of the meta shard on one machine', 'a a a b c', 'a: shard 0'],
  ['half of the replicas on one machine', 'a b', ''],
  ['a single node', 'a', ''],
  ['one replica for each shard', 'a a a', '', 1],
  ['no labels, on loopback', '@127.0.0.1 @127.0.0.1 @localhost', ''],
  ['no labels, at names of their own', '@pod-0 @pod-1 @pod-2', ''],
  ['no labels, at one host', '@db1 @db1 @db2', 'db1: shards 0, 1, 2'],
  ['labels of their own, behind one host', 'a@gate b@gate c@gate', ''],
]

for (const [what, nodes, expected, replicas] of CASES)
  test(`${expected === '' ? 'no' : 'a'} warning for ${what}`, () =>
    assert.equal(warningsFor(nodes, replicas), expected))
