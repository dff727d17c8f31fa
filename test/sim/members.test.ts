// Replicas change their nodes, while nodes crash, are cut off, lag behind the map, or lose their disks.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { generationOf, nodeOf } from '../../src/base/replica-id.ts'
import { META_SHARD, type NodeId } from '../../src/base/types.ts'
import { isJoint, membersOf } from '../../src/raft/membership.ts'
import type { ConfState } from '../../src/raft/message.ts'
import type { Envelope } from '../../src/replica/ports.ts'
import type { ShardRecord } from '../../src/topology/slot-map.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import { SHELF } from './fake-disk.ts'
import type { Knobs } from './knobs.ts'
import { PLAIN_KNOBS } from './scenario.ts'

const SHARD = 1
const SHORT_LOGS = { storage: { ...PLAIN_KNOBS.storage, snapshotLogBytes: 512, logTailBytes: 0 } }

/** Five nodes and one shard. It begins on n1 to n3, or on n1 alone, and n1 leads it. */
class Members extends ElasticScenario {
  constructor(name: string, knobs: Partial<Knobs> = {}) {
    super(name, { nodes: 5, ...knobs })
    this.meta({ kind: 'SET', settings: { autoBalance: false } })
    this.until('n1 leads', () => this.replica(1, SHARD)?.isLeader === true)
    this.write(20)
  }

  get shard(): ShardRecord {
    return this.map.shard(SHARD) as ShardRecord
  }

  get voters(): NodeId[] {
    return this.shard.voters.toSorted()
  }

  write(count = 3): void {
    const client = this.client()
    for (let i = 0; i < count; i += 1) assert.equal(this.add(client).outcome, 'ok')
  }

  begin(remove: NodeId, add: NodeId): number {
    return this.meta({ kind: 'CHANGE', shard: SHARD, add, remove, reason: 'test' })
  }

  cancel(change: number): void {
    this.tryMeta({ kind: 'CANCEL-CHANGE', shard: SHARD, change, reason: 'test' })
  }

  ended(): void {
    this.until('the change has ended', () => this.shard.change === null)
  }

  replace(remove: NodeId, add: NodeId): void {
    this.begin(remove, add)
    this.ended()
    assert.deepEqual([this.voters.includes(remove), this.voters.includes(add)], [false, true])
  }

  /** Whether any replica has applied such a configuration. */
  hasConf(holds: (conf: ConfState) => boolean): boolean {
    return this.running
      .flatMap(id => this.replica(id, SHARD) ?? [])
      .some(({ raft }) => holds(raft.conf))
  }

  restart(nodes: readonly NodeId[]): void {
    for (const id of nodes) this.cluster.crash(id, 'power-hard')
    for (const id of nodes) this.cluster.start(id)
  }

  /** The map on `nodes` stays as it is, until the filters are removed. */
  freezeMap(nodes: readonly NodeId[]): void {
    const other = this.running.find(id => !nodes.includes(id)) as NodeId
    const leader = this.leaderOf(META_SHARD)
    this.cluster
      .machine(leader)
      .process?.deliver(0, 'transfer', () =>
        this.replica(leader, META_SHARD)?.transferLeader(other),
      )
    this.until('another leads the map', () => this.replica(other, META_SHARD)?.isLeader === true)
    this.cluster.network.filters.push((_from, to, envelope) => {
      const messages = envelope.messages.filter(({ shard }) => shard !== META_SHARD)
      return nodes.includes(to) ? { ...envelope, messages } : envelope
    })
  }

  /** The shard serves and has lost nothing, and only its voters have a log or a snapshot of it. */
  end(): void {
    this.cluster.network.filters = []
    this.cluster.network.heal()
    this.settle()
    this.write()
    this.until('only voters have files', () =>
      this.running.every(id => {
        const { storage } = this.node(id)
        const hasFiles =
          storage.find(SHARD) !== undefined || storage.snapshots.newest(SHARD) !== null
        return hasFiles === this.voters.includes(id)
      }),
    )
    this.finish()
  }
}

/** The moments of a change in which n4 replaces n1. */
const STEPS: Readonly<Record<string, (s: Members) => boolean>> = {
  made: s => s.replica(4, SHARD) !== undefined,
  learner: s => s.hasConf(conf => conf.learners.length > 0),
  copied: s => (s.replica(4, SHARD)?.applied ?? 0) > 0,
  voter: s => s.hasConf(conf => conf.voters.map(nodeOf).includes(4)),
  removed: s => s.hasConf(conf => !membersOf(conf).includes(1)),
  reported: s => !s.voters.includes(1),
  dropped: s => s.node(1).storage.find(SHARD) === undefined,
}

for (const [name, replicas] of [
  ['leader-replaces-itself', 3],
  ['one-replica-changes-its-node', 1],
] as const) {
  test(`${name}: every write succeeds meanwhile`, () => {
    const s = new Members(name, { replicas, ...SHORT_LOGS })
    s.begin(1, 4)
    for (let i = 0; i < 1_000 && s.shard.change !== null; i += 1) s.write()
    assert.deepEqual(s.voters, replicas === 1 ? [4] : [2, 3, 4])
    s.end()
  })

  test(`${name}: the power fails, or the change is cancelled, at each step`, () => {
    for (const [step, isReached] of Object.entries(STEPS)) {
      for (const fault of ['power', 'cancel']) {
        const s = new Members(`${name} ${step} ${fault}`, { replicas, ...SHORT_LOGS })
        const change = s.begin(1, 4)
        s.until(step, () => isReached(s))
        if (fault === 'power') s.restart(s.running)
        else s.cancel(change)
        s.end()
        assert.equal(s.voters.length, replicas, `${fault} when ${step}`)
        if (fault === 'cancel' && step === 'learner') assert.ok(s.voters.includes(1))
      }
    }
  })
}

/** Has n4 replace n1, which leads. @returns the node that leads right after n1 */
function successorOfRemoved(s: Members): NodeId {
  const leader = () => [2, 3, 4].find(id => s.replica(id, SHARD)?.isLeader)
  s.begin(1, 4)
  s.until('another node leads', () => leader() !== undefined)
  return leader() as NodeId
}

for (const [spared, other] of [
  [2, 3],
  [3, 2],
] as const) {
  test(`blind-successor: a leader that is removed does not hand over to n${spared} in maintenance`, () => {
    const s = new Members(`maintenance ${spared}`)
    s.meta({ kind: 'STATE', node: spared, state: 'maintenance', reason: 'test' })
    // The node in maintenance is the first to answer in each round.
    s.cluster.machine(other).disk.faults.latency = () => 10
    assert.equal(successorOfRemoved(s), other)
    s.end()
  })

  test(`blind-successor: a leader that is removed does not hand over to n${spared} with a full disk`, () => {
    const s = new Members(`full ${spared}`)
    const { disk } = s.cluster.machine(spared)
    disk.faults.quotaBytes = disk.usedBytes() + PLAIN_KNOBS.storage.diskReserveBytes / 2
    s.until('the disk is full', () => s.node(spared).storage.full)
    s.pass(500)
    s.cluster.machine(other).disk.faults.latency = () => 10
    assert.equal(successorOfRemoved(s), other)
    disk.faults.quotaBytes = Number.POSITIVE_INFINITY
    s.end()
  })
}

test('a leader that is removed hands over to a node in maintenance if the better one does not take over', () => {
  const s = new Members('second attempt')
  s.meta({ kind: 'STATE', node: 2, state: 'maintenance', reason: 'test' })
  let lost = 0
  s.cluster.network.filters.push((_from, to, envelope) => {
    const messages = envelope.messages.filter(
      ({ shard, message }) => to !== 3 || shard !== SHARD || message.type !== 'timeout-now',
    )
    lost += envelope.messages.length - messages.length
    return { ...envelope, messages }
  })
  assert.equal(successorOfRemoved(s), 2)
  assert.ok(lost > 0, 'n3 was asked first')
  s.end()
})

test('one-replica-changes-its-node: the new voter needs the old one no more once the map says so', () => {
  const s = new Members('alone', { replicas: 1 })
  s.begin(1, 4)
  s.until('both vote', () => s.voters.length === 2)
  for (const id of [1, 4]) assert.notDeepEqual(s.node(s.leaderOf(META_SHARD)).canStop(id), [])
  s.ended()
  s.cluster.crash(1, 'kill')
  s.restart([4])
  s.leaderOf(SHARD)
  s.end()
})

test('replica-returns-with-ghost-acks: messages of its earlier generation count for nothing', () => {
  const s = new Members('ghosts')
  const { network } = s.cluster
  const ghosts: { from: NodeId; to: NodeId; envelope: Envelope }[] = []
  network.filters.push((from, to, envelope) => {
    if (from === 3 || to === 3) ghosts.push({ from, to, envelope })
    return envelope
  })
  s.write()
  s.pass(300)
  network.filters = []
  s.replace(3, 4)
  network.filters.push((_from, to, envelope) => {
    const messages = envelope.messages.filter(({ shard }) => to !== 3 || shard !== SHARD)
    return { ...envelope, messages }
  })
  s.begin(4, 3)
  const id = s.shard.change?.add ?? 0
  s.until(
    'it is a learner',
    () => s.shard.members.learners.includes(id) && s.replica(3, SHARD)?.id === id,
  )
  for (const { from, to, envelope } of ghosts) network.inject(from, to, envelope)
  s.pass(500)
  assert.equal(s.replica(1, SHARD)?.raft.status().progress.get(id)?.match, 0)
  const returned = s.replica(3, SHARD)
  assert.deepEqual([returned?.raft.term, returned?.damage], [0, null])
  s.end()
  assert.deepEqual(s.voters, [1, 2, 3])
})

test('joint-change-meets-partition: neither majority commits alone', () => {
  for (const partner of [3, 4]) {
    const s = new Members(`joint ${partner}`)
    s.begin(3, 4)
    s.until('it is joint', () => s.hasConf(isJoint))
    const side = [1, partner]
    s.cluster.network.partition(
      side,
      s.running.filter(id => !side.includes(id)),
    )
    const commit = s.replica(1, SHARD)?.raft.lastIndex ?? 0
    s.addLater(s.client())
    s.pass(3_000)
    assert.ok((s.replica(1, SHARD)?.commit ?? 0) <= commit)
    s.end()
    assert.deepEqual(s.voters, [1, 2, 4])
  }
})

test('a new leader with an old map does not carry out a change that was undone', () => {
  const s = new Members('old map')
  s.cluster.network.partition([1], [4])
  s.freezeMap([1, 2, 4])
  s.cluster.network.filters = []
  const change = s.begin(3, 4)
  s.until('n2 and n4 know the learner', () =>
    [2, 4].every(id => s.node(id).map().shard(SHARD)?.members.learners.length === 1),
  )
  s.freezeMap([2, 4])
  s.cancel(change)
  s.ended()
  s.cluster.machine(1).process?.deliver(0, 'transfer', () => s.replica(1, SHARD)?.transferLeader(2))
  s.until('n2 leads', () => s.replica(2, SHARD)?.isLeader === true)
  s.pass(1_000)
  assert.deepEqual(s.replica(2, SHARD)?.raft.conf.voters, [1, 2, 3])
  s.end()
})

test('a node that missed its removal and its return does not use its old log', () => {
  const s = new Members('missed', SHORT_LOGS)
  s.freezeMap([3])
  s.replace(3, 4)
  s.begin(4, 3)
  s.cluster.network.filters = []
  s.restart([3])
  s.end()
  assert.equal(generationOf(s.replica(3, SHARD)?.id ?? 0), 2)
})

test('a node that goes through old maps after a start makes and drops no replica', () => {
  const s = new Members('old maps', { raft: { ...PLAIN_KNOBS.raft, applyBytesMax: 1 } })
  for (let i = 1; i <= 10; i += 1)
    s.meta({ kind: 'SET', settings: { replaceAfterMs: i * 600_000 } })
  s.replace(3, 4)
  const { storage } = s.node(3)
  s.until('the log is gone', () => storage.find(SHARD) === undefined && !storage.isDropping(SHARD))
  s.restart([3, 4])
  s.until('both have the map', () => {
    assert.equal(s.cluster.machine(3).node?.storage.find(SHARD)?.lastIndex() === 0, false)
    assert.notEqual(s.cluster.machine(4).node?.storage.shards().length, 1)
    return [3, 4].every(id => s.cluster.machine(id).node?.map().version === s.map.version)
  })
  s.end()
})

test('a readmitted node repairs the replica that it had, and its later ones begin sound', () => {
  const s = new Members('readmitted')
  const { cluster } = s
  s.replace(3, 4)
  cluster.crash(4, 'kill')
  cluster.machine(4).wipe()
  cluster.invariants.damaged(4)
  cluster.start(4)
  s.pass(2_000)
  const leader = s.leaderOf(META_SHARD)
  cluster
    .machine(leader)
    .process?.deliver(0, 'readmit', () => s.node(leader).readmit('n4', assert.ifError))
  s.until('it has a replica', () => s.replica(4, SHARD) !== undefined)
  assert.equal(s.replica(4, SHARD)?.damage, 'lost')
  s.settle()
  s.replace(4, 3)
  s.begin(3, 4)
  s.until('it has a new one', () => generationOf(s.replica(4, SHARD)?.id ?? 0) === 3)
  assert.equal(s.replica(4, SHARD)?.damage, null)
  s.end()
})

test('an old copy waits for a voter that was added after it was made', () => {
  const s = new Members('old copy')
  const { cluster } = s
  const image = cluster.machine(1).disk.clone(SHELF)
  s.freezeMap([3])
  s.replace(3, 4)
  s.pass(500)
  cluster.crash(2, 'kill')
  s.write()
  for (const id of [1, 4]) cluster.crash(id, 'kill')
  cluster.machine(1).disk.restore(image, 'files')
  cluster.invariants.damaged(1)
  cluster.crash(5, 'kill')
  for (const id of [1, 2]) cluster.start(id)
  s.pass(5_000)
  assert.deepEqual(s.replica(1, SHARD)?.repairState.awaited, [4])
  for (const id of [4, 5]) cluster.start(id)
  s.end()
})

test('each node knows which others can stop, and is ready although a shard has lost its majority', () => {
  const s = new Members('can stop')
  const needed = (): string => s.running.filter(id => s.node(5).canStop(id).length > 0).join()
  s.until('any can stop', () => needed() === '')
  s.until('the keys are announced', () => s.node(5).view().shards.get(SHARD)?.keys === 1)
  s.cluster.crash(3, 'kill')
  s.until('the other voters are needed', () => needed() === '1,2')
  assert.deepEqual(s.node(5).canStop(2), ['shard 1 would have 1 of 3 voters in sync without n2'])
  s.cluster.crash(1, 'kill')
  s.until('the shard has no leader', () => [2, 5].every(id => s.node(id).awaited() !== null))
  assert.deepEqual([s.node(2).ready(), s.node(5).ready()], [null, null])
  for (const id of [1, 3]) s.cluster.start(id)
  s.until('any can stop again', () => needed() === '')
})

test('a live voter stays while another is dead', () => {
  const s = new Members('dead first')
  s.begin(3, 4)
  s.cluster.crash(2, 'kill')
  s.pass(3_000)
  assert.deepEqual(s.voters, [1, 2, 3])
  s.cluster.start(2)
  s.end()
})

test('the only founder hands everything to a joined node, which starts again and lets others join', () => {
  for (const logs of [{}, SHORT_LOGS]) {
    const s = new Members('founder', { nodes: 1, replicas: 1, ...logs })
    const second = s.join()
    s.drain(1)
    s.remove(1)
    s.restart([second])
    const third = s.join()
    s.end()
    const { voters, learners } = s.map.meta.members
    assert.deepEqual([voters, learners], [[second], [third]])
  }
})

test('a copy keeps to the rate, also of a log that was never compacted, and all nodes see its progress', () => {
  const s = new Members('rate')
  s.meta({ kind: 'SET', settings: { copyBytesPerSecond: 200_000 } })
  for (let i = 0; i < 20; i += 1) s.ask(s.client(), ['SET', `large${i}`, 'x'.repeat(50_000)])
  s.begin(3, 4)
  s.pass(2_500)
  const { copy, bytes = 0 } = s.node(5).view().shards.get(SHARD) ?? {}
  assert.deepEqual([copy?.node, copy?.bytesSent], [4, 512 * 1024])
  assert.ok(bytes >= 1_000_000)
  s.end()
  assert.deepEqual(s.voters, [1, 2, 4])
})

test('a node that is cut off from the map does not say that a new voter can stop', () => {
  const s = new Members('old map', { nodes: 7 })
  s.cluster.crash(6, 'kill')
  s.replace(3, 7)
  for (const id of s.running) s.cluster.crash(id, 'kill')
  s.cluster.start(6)
  s.until('n6 has its old map', () => s.node(6).map().epoch > 0)
  assert.deepEqual(s.node(6).canStop(7), ['shard 0 has no leader'])
})

test('a forked replica that was replaced keeps its files, and its node gets no others', () => {
  const s = new Members('forked', { nodes: 4 })
  s.cluster.invariants.damaged(3)
  s.cluster
    .machine(3)
    .process?.deliver(0, 'fork', () => s.replica(3, SHARD)?.markDamaged('forked', 'test'))
  s.replace(3, 4)
  s.pass(2_000)
  s.restart([3])
  s.begin(4, 3)
  s.ended()
  assert.deepEqual(s.voters, [1, 2, 4])
  assert.equal(s.node(3).storage.find(SHARD)?.damage, 'forked')
  assert.match(s.node(3).ready() ?? '', /it is kept/)
})

test('a drain waits until a node has space for the replica', () => {
  const s = new Members('space', { nodes: 4 })
  for (let i = 0; i < 20; i += 1) s.ask(s.client(), ['SET', `large${i}`, 'x'.repeat(50_000)])
  const { disk } = s.cluster.machine(4)
  disk.faults.quotaBytes = disk.usedBytes() + PLAIN_KNOBS.storage.diskReserveBytes + 800_000
  s.pass(4_000)
  s.meta({ kind: 'STATE', node: 3, state: 'draining', reason: 'test' })
  s.pass(3_000)
  assert.equal(s.shard.lastChange, 0)
  assert.match(s.node(2).control.plan(null).obstacles[0]?.reason ?? '', /too little .* on n4/)
  disk.faults.quotaBytes = Number.POSITIVE_INFINITY
  s.until('n4 votes', () => s.voters.includes(4))
  s.end()
})

test('a slow copy does not make its leader keep a log without end', () => {
  const s = new Members('slow copy', SHORT_LOGS)
  const fill = (): void => {
    for (let i = 0; i < 20; i += 1) s.ask(s.client(), ['SET', `large${i}`, 'x'.repeat(50_000)])
  }
  s.meta({ kind: 'SET', settings: { copyBytesPerSecond: 1024 } })
  fill()
  s.begin(3, 4)
  s.pass(3_000)
  assert.notEqual(s.shard.change, null)
  fill()
  fill()
  s.ended()
})
