// What a node knows of its peers' data directories.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../src/base/level.ts'
import { PeerRuns } from '../../../src/control/peer-runs.ts'
import { type NodeInfo, SlotMap } from '../../../src/topology/slot-map.ts'
import { FakeClock } from '../../support/clock.ts'
import { Rig } from '../storage/rig.ts'
import { rosterOn } from './roster-rig.ts'

const OLD = 'a'.repeat(32)
const NEW = 'b'.repeat(32)

test('a peer whose directory was replaced in the map is reported once', () => {
  const address = { host: '127.0.0.1', port: 1 }
  const servers = { resp: address, grpc: address, peer: address, admin: address }
  const mapOf = (incarnation: string): SlotMap => {
    const facts: NodeInfo = { id: 2, name: 'n2', incarnation, hostLabel: '', ...servers }
    return new SlotMap(1, 'cluster', [facts], [])
  }
  const storage = new Rig().open()
  const roster = rosterOn(storage)
  roster.follow(mapOf(OLD))
  const peerRuns = new PeerRuns(
    new FakeClock(),
    { id: 1, clusterName: 'test', fingerprint: 'f' },
    storage,
    roster,
    () => {},
  )
  peerRuns.met(2, { incarnation: OLD, boot: 3, run: 'c'.repeat(32), returns: 0 }, LEVELS)
  assert.deepEqual(peerRuns.takeReplaced(), [])
  roster.follow(mapOf(NEW))
  assert.deepEqual(peerRuns.takeReplaced(), [2])
  assert.deepEqual(peerRuns.takeReplaced(), [])
  assert.equal(peerRuns.knownOf(2)?.incarnation, NEW)
  peerRuns.met(2, { incarnation: NEW, boot: 1, run: 'd'.repeat(32), returns: 1 }, LEVELS)
  assert.deepEqual(peerRuns.takeReplaced(), [])
})
