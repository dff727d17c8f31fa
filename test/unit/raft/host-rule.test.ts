// The host's rule that the core cannot keep by itself: if a Ready changes term or vote, its messages wait
// until that is durable (raft.md 3.8; test/golden/traces/hazards shows the same in etcd/raft).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Message } from '../../../src/raft/message.ts'
import { Host } from './host.ts'
import { THREE } from './lone.ts'
import { Chance } from './prng.ts'

/**
 * Node 1 has a slow disk. It campaigns, gets the votes of 2 and 3, sends an entry to 2, and crashes before
 * its term is durable. Then it wins the same term again.
 *
 * @returns what nodes 1, 2 and 3 have applied in the end
 */
function slowCandidate(holdsBack: boolean): string[][] {
  const chance = new Chance(1)
  let network: Message[] = []
  const options = { preVote: false, checkQuorum: false, holdsBack }
  const hosts = [1, 2, 3].map(
    id => new Host(id, { index: 10, term: 0, conf: THREE }, chance, m => network.push(m), options),
  )
  const [one, two, three] = hosts
  assert.ok(one && two && three)
  const deliver = (to: Host, from: number) => {
    const arriving = network.filter(m => m.to === to.id && m.from === from)
    network = network.filter(m => !arriving.includes(m))
    for (const message of arriving) to.raft.step(message)
    to.drain()
  }
  one.raft.campaign()
  one.drain()
  for (const voter of [two, three]) {
    deliver(voter, 1)
    voter.settle()
    deliver(one, voter.id)
  }
  one.raft.propose([Buffer.from('first')])
  one.drain()
  // First the empty entry and its acknowledgement, then the first command.
  for (let round = 0; round < 2; round += 1) {
    deliver(two, 1)
    two.settle()
    deliver(one, 2)
  }
  network = []
  one.crash(0)
  one.raft.campaign()
  one.drain()
  if (holdsBack) one.settle()
  deliver(three, 1)
  three.settle()
  one.settle()
  deliver(one, 3)
  one.raft.propose([Buffer.from('second')])
  for (let round = 0; round < 40; round += 1) {
    for (const host of hosts) {
      for (const other of hosts) if (other !== host) deliver(host, other.id)
      host.settle()
    }
  }
  return hosts.map(host => host.applied.filter(a => a.data !== '').map(a => a.data))
}

test('candidate-forgets-its-term: all replicas agree if the host keeps the rule', () => {
  for (const applied of slowCandidate(true)) assert.deepEqual(applied, ['second'])
})

test('without the rule, two replicas apply different commands at the same index', () => {
  const [one, two, three] = slowCandidate(false)
  assert.deepEqual([one, two, three], [['second'], ['first'], ['second']])
})
