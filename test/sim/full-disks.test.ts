// Full disks: one of three is paused and catches up, equal ones refuse writes and are drained, a log frees itself.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ExtentScenario, FOLLOWER, LEADER, OTHER, STREAM } from './extent-scenario.ts'
import { formatPlain } from './plain.ts'

const KiB = 1024
const LIST = `${STREAM}:list`
const VALUE = 'v'.repeat(4 * KiB)
const KINDS = [
  ['with extents', { extentBytes: 16 * KiB }],
  ['without extents', { extentBytes: 0 }],
] as const

class Story extends ExtentScenario {
  /** Snapshots that each node has begun to receive. */
  readonly drafts = new Map<number, number>()

  constructor(name: string, storage = {}) {
    super(name, { extentBytes: 16 * KiB, snapshotLogBytes: 256 * KiB, ...storage })
    this.valueBytes = 2 * KiB
    for (let i = 0; i < 10; i += 1) this.append(20)
    this.save()
    this.pass(1_000)
  }

  /** One attempt at the leader. */
  attempt(...args: string[]) {
    return formatPlain(this.say(this.line(this.leaderOf(this.shard)), ...args))
  }

  isPaused(node: number) {
    return this.replica(node, this.shard)?.requests.isPaused === true
  }

  /** Another program fills the disk, and for three seconds also takes what the node frees. */
  crowd(node: number, room: number, mayTake = () => true) {
    for (let i = 0; i < 300; i += 1) {
      if (i === 0 || mayTake()) this.fillDisk(node, room)
      this.pass(10)
    }
  }

  pause(node: number, room = 50 * KiB) {
    // A node that loses even its spare segment, while it trades that for snapshots, can write nothing at all.
    this.crowd(node, room, () => room > 0 || this.node(node).storage.spareBytes > 0)
    this.fillDisk(node, room)
    this.until(`n${node} is paused`, () => this.isPaused(node), 5_000)
  }

  /** Appends 40 KiB so many times, and keeps the stream at its length. */
  passThrough(times: number) {
    const { length } = this.model
    for (let i = 0; i < times; i += 1) {
      this.append(20)
      this.trim(length)
    }
  }

  countDrafts(node: number) {
    this.drafts.set(node, 0)
    const machine = this.machineAt(node)
    const restore = machine.restore.bind(machine)
    machine.restore = () => {
      this.drafts.set(node, (this.drafts.get(node) ?? 0) + 1)
      return restore()
    }
  }

  awaitCatchUp(node: number) {
    const commit = this.replica(this.leaderOf(this.shard), this.shard)?.commit ?? Infinity
    const isLevel = () => (this.replica(node, this.shard)?.applied ?? 0) >= commit
    const isWell = () => !this.isPaused(node) && !this.node(node).storage.full
    this.until(`n${node} has caught up`, () => isLevel() && isWell(), 20_000)
  }

  health(at: number) {
    return JSON.stringify(this.say(this.line(at), 'SLOTCAST', 'HEALTH'))
  }

  /** @returns how many values were taken before the refusals lasted */
  fillWith(...command: string[]) {
    let taken = 0
    for (let refused = 0; refused < 12;) {
      assert.ok(taken < 2_000, 'the disks never fill')
      const reply = this.attempt(...command)
      const isRefused = /MISCONF|MOVED|TRYAGAIN/.test(reply)
      refused = isRefused ? refused + 1 : 0
      taken += isRefused ? 0 : 1
      this.pass(isRefused ? 1_000 : 100)
      assert.deepEqual(
        this.running.filter(node => this.isPaused(node)),
        [],
      )
    }
    return taken
  }

  mendAndEnd() {
    for (const machine of this.cluster.machines) machine.mendDisk()
    this.pass(10_000)
    this.end()
  }
}

for (const [kind, storage] of KINDS) {
  for (const [who, node] of [
    ['leader', LEADER],
    ['follower', FOLLOWER],
  ] as const)
    for (const room of [50 * KiB, 0])
      test(`a ${who} with ${room} bytes left is paused, and catches up when it has room, ${kind}`, () => {
        const story = new Story(`${who} ${room} ${kind}`, storage)
        story.pause(node, room)
        assert.match(story.attempt('SET', LIST, 'x'), /OK/)
        story.countDrafts(node)
        const lastIndex = story.replica(node, story.shard)?.raft.lastIndex
        story.passThrough(80)
        assert.equal(story.drafts.get(node), 0)
        assert.equal(story.replica(node, story.shard)?.raft.lastIndex, lastIndex)
        assert.ok(story.node(story.leaderOf(story.shard)).storage.oldLogBytes < 1024 * KiB)
        story.cluster.machine(node).mendDisk()
        story.awaitCatchUp(node)
        assert.equal(story.drafts.get(node), 1)
        story.end()
      })

  for (const room of [50 * KiB, 0])
    test(`a paused follower with ${room} bytes left catches up when workers drain, ${kind}`, () => {
      const story = new Story(`drain ${room} ${kind}`, storage)
      story.pause(FOLLOWER, room)
      story.countDrafts(FOLLOWER)
      for (let i = 0; i < 20; i += 1) story.append(20)
      story.trim(1)
      story.awaitCatchUp(FOLLOWER)
      assert.equal(story.drafts.get(FOLLOWER), 1)
      story.mendAndEnd()
    })

  test(`equal nodes that fill together pause nobody, and are drained after one has died, ${kind}`, () => {
    const story = new Story(`equal ${kind}`, storage)
    for (const node of story.running)
      story.fillDisk(node, 2048 * KiB - story.disk(node).usedBytes())
    const taken = story.fillWith('XADD', LIST, '*', 'v', VALUE)
    assert.ok(taken > 50, `${taken} entries`)
    assert.match(story.health(OTHER), /"healthy",0.*is full.*"settled",1/)
    story.cluster.crash(story.leaderOf(story.shard), 'kill')
    story.pass(3_000)
    for (let left = taken - 1; left >= 0; left -= 1)
      assert.equal(story.run('XTRIM', LIST, 'MAXLEN', `${left}`), 1)
    story.pass(10_000)
    assert.match(story.attempt('SET', LIST, 'x'), /OK/)
    story.mendAndEnd()
  })
}

test('every node names a paused one, which serves no reads and does not count for can-stop', () => {
  const story = new Story('named')
  story.pause(FOLLOWER)
  story.pass(1_000)
  for (const at of story.running) {
    assert.match(story.health(at), /n1 is paused for lack of disk space.*enlarge its volume/)
    assert.match(story.health(at), /"healthy",0.*"settled",1/)
    assert.match(story.node(at).canStop(OTHER).join(), /1 of 3 voters in sync/)
    assert.deepEqual(story.node(at).canStop(FOLLOWER), [])
  }
  const line = story.line(FOLLOWER)
  story.say(line, 'READONLY')
  assert.match(formatPlain(story.say(line, 'XLEN', STREAM)), /MOVED/)
  story.mendAndEnd()
  assert.doesNotMatch(story.health(OTHER), /n1/)
})

test('a new leader inherits the pause', () => {
  const story = new Story('inherited')
  story.pause(FOLLOWER)
  story.passThrough(20)
  story.countDrafts(FOLLOWER)
  story.replica(LEADER, story.shard)?.transferLeader(OTHER)
  story.until('n3 leads', () => story.replica(OTHER, story.shard)?.isLeader === true)
  story.pass(20)
  assert.match(story.attempt('SET', LIST, 'x'), /OK/)
  story.passThrough(5)
  assert.equal(story.drafts.get(FOLLOWER), 0)
  story.mendAndEnd()
})

for (const victim of [LEADER, OTHER])
  test(`a paused follower is resumed when the quorum needs it, after the death of n${victim}`, () => {
    const story = new Story(`needed ${victim}`)
    story.pause(FOLLOWER)
    story.append(2)
    story.cluster.crash(victim, 'kill')
    story.pass(3_000)
    assert.match(story.attempt('SET', LIST, 'x'), /MISCONF/)
    story.trim(1)
    story.awaitCatchUp(FOLLOWER)
    story.mendAndEnd()
  })

test('a shard that has outgrown its paused node answers every command after another failure', () => {
  const story = new Story('outgrown')
  story.pause(FOLLOWER)
  for (let i = 0; i < 30; i += 1) story.append(20)
  story.run('RPUSH', LIST, 'job')
  story.cluster.crash(OTHER, 'kill')
  assert.match(story.attempt('BLPOP', LIST, '0'), /INDOUBT/)
  assert.match(story.attempt('DEL', LIST), /MISCONF/)
  story.cluster.machine(FOLLOWER).mendDisk()
  story.awaitCatchUp(FOLLOWER)
  story.pass(1_000)
  assert.equal(story.run('LLEN', LIST), 1, 'the pop is put back')
  story.append(4)
  story.mendAndEnd()
})

test('a node that returns with too little room for its snapshot is paused', () => {
  const story = new Story('returns')
  story.leaveBehind(() => {
    for (let i = 0; i < 30; i += 1) story.append(20)
  })
  story.fillDisk(FOLLOWER, 400 * KiB)
  story.cluster.start(FOLLOWER)
  story.until('it is paused', () => story.isPaused(FOLLOWER), 8_000)
  story.countDrafts(FOLLOWER)
  story.passThrough(10)
  assert.equal(story.drafts.get(FOLLOWER), 0)
  story.mendAndEnd()
})

test('a full node that has lost its slot map holds up no shard', () => {
  const story = new Story('no map')
  const { cluster } = story
  cluster.crash(FOLLOWER, 'kill')
  const disk = story.disk(FOLLOWER)
  for (const path of disk.paths()) if (path.includes('/snapshots/0-')) disk.flipBit(path, 1_000)
  cluster.machine(FOLLOWER).damaged = true
  cluster.invariants.damaged(FOLLOWER)
  cluster.start(FOLLOWER)
  // Or the map might arrive just when the node has freed some space.
  cluster.network.filters.push((_from, to, envelope) =>
    to === FOLLOWER
      ? { ...envelope, chunks: envelope.chunks.filter(({ shard }) => shard !== 0) }
      : envelope,
  )
  story.crowd(FOLLOWER, 0)
  story.crowd(FOLLOWER, 0)
  assert.equal(story.node(FOLLOWER).map().epoch, 0)
  assert.equal(story.attempt('RPUSH', LIST, 'v'), '1')
  cluster.network.filters.pop()
  story.mendAndEnd()
})

test('with pause_full_after_ms 0, one full disk stops a shard with extents', () => {
  const story = new Story('disabled', { pauseFullAfterMs: 0 })
  story.crowd(FOLLOWER, 0)
  story.pass(15_000)
  assert.match(story.attempt('SET', LIST, 'x'), /MISCONF/)
  assert.match(story.health(OTHER), /"healthy",0.*the disk of n1 is full.*"settled",1/)
  story.mendAndEnd()
})

test('every node names one whose disk hangs', () => {
  const story = new Story('hung')
  story.disk(FOLLOWER).faults.latency = () => 6_000
  story.append(1)
  story.pass(3_000)
  for (const at of story.running)
    assert.match(story.health(at), /n1: the log cannot be written in time.*Check its disk/)
})

test('every node names one with an extent that it cannot repair', () => {
  const story = new Story('damaged')
  story.cluster.crash(OTHER, 'kill')
  for (const node of story.running)
    for (const extent of story.extentsAt(node).slice(0, 1)) story.damage(node, extent, 'block')
  story.attempt('XRANGE', STREAM, '-', '+')
  story.pass(3_000)
  assert.match(story.health(FOLLOWER), /n2: extent .* is damaged/)
  assert.match(story.node(FOLLOWER).canStop(OTHER).join(), /n3 may have the only sound copy/)
})

const LONG_LOG = { segmentBytes: 256 * KiB, snapshotLogBytes: 2 ** 30, logTailBytes: 2 ** 30 }

test('disks that were full free their logs and take writes again, time after time', () => {
  const story = new Story('freed', LONG_LOG)
  for (const node of story.running) story.fillDisk(node, 500 * KiB)
  for (let round = 0; round < 3; round += 1) {
    const taken = story.fillWith('RPUSH', LIST, VALUE)
    assert.ok(taken > 50, `${taken} values in round ${round}`)
    story.run('DEL', LIST)
    story.until(
      'all have room',
      () => story.running.every(id => !story.node(id).storage.full),
      5_000,
    )
  }
  story.mendAndEnd()
})

test('a disk that is smaller than snapshot_log_bytes refuses nothing while data only passes through', () => {
  const story = new Story('small', LONG_LOG)
  for (const node of story.running) story.fillDisk(node, 500 * KiB)
  for (let i = 0; i < 1_000; i += 1) {
    assert.match(story.attempt('SET', LIST, VALUE), /OK/)
    story.pass(10)
  }
  story.mendAndEnd()
})

const QUEUE = `${STREAM}:q`

/** Equal disks with a queue, whose jobs keep their results. */
class QueueStory extends Story {
  constructor(name: string) {
    super(name)
    for (const node of this.running) this.fillDisk(node, 2048 * KiB - this.disk(node).usedBytes())
    this.run('XGROUP', 'CREATE', QUEUE, 'workers', '0', 'MKSTREAM')
    this.run('XGROUP', 'CFGSET', QUEUE, 'workers', 'LEASE', '36000000')
    this.run('XCFGSET', QUEUE, 'MAXLEN', '0', 'ACKED')
  }

  /** @returns the entries of all jobs */
  lease(): string[] {
    const reply = this.run('XREADGROUP', 'GROUP', 'workers', 'w', 'STREAMS', QUEUE, '>')
    const entries = JSON.stringify(reply).match(/\d{13}-\d+/g) ?? []
    return entries.length === 0 ? [] : [...entries, ...this.lease()]
  }

  /** Full nodes hand their shards to each other. */
  follow(...args: string[]) {
    let reply = ''
    this.until('a leader answers', () => {
      reply = this.attempt(...args)
      return !/MOVED|TRYAGAIN/.test(reply)
    })
    return reply
  }

  ack(entry: string, result: string) {
    return this.follow('XACK', QUEUE, 'workers', 'RESULTS', entry, 'VALUE', result)
  }

  step(entry: string, name: string, value: string) {
    return this.follow('XJOB', 'OPEN', QUEUE, 'w', entry, '1', name, 'step', value)
  }
}

for (const kind of ['ack', 'step'])
  test(`large results of ${kind}s wait on full disks, and leave room for a deletion`, () => {
    const story = new QueueStory(`results of ${kind}s`)
    for (let i = 0; i < 150; i += 1) {
      const fields = ['data', '1', 'id', `j${i}`, 'keep-result', '1']
      story.run('XADD', QUEUE, 'JOB', '36000000', 'TABLE', '*', ...fields)
    }
    const entries = story.lease()
    assert.equal(entries.length, 150)
    story.fillWith('XADD', LIST, '*', 'v', VALUE)
    const waits = entry => {
      story.pass(200)
      const reply = kind === 'ack' ? story.ack(entry, VALUE) : story.step(entry, 'large', VALUE)
      assert.match(reply, /^1$|stored|MISCONF/)
      return reply.includes('MISCONF')
    }
    const waiting = entries.filter(waits)
    assert.ok(waiting.length > entries.length / 2, `${waiting.length} wait`)
    assert.match(story.step(waiting[0], 'small', 'ok'), /stored/)
    assert.equal(story.attempt('DEL', LIST), '1')
    story.until('all have room', () => story.running.every(id => !story.node(id).storage.full))
    story.pass(1_000)
    assert.deepEqual(waiting.slice(0, 20).filter(waits), [])
    story.mendAndEnd()
  })

test('a backlog that fills the disks is drained at once if its results are small', () => {
  const story = new QueueStory('drained')
  const taken = story.fillWith('XADD', QUEUE, '*', 'data', VALUE, 'keep-result', '1')
  const entries = story.lease()
  assert.ok(taken > 50 && entries.length === taken, `${entries.length} of ${taken} jobs`)
  for (const entry of entries) assert.equal(story.ack(entry, VALUE.slice(0, KiB)), '1')
  story.until('all have room', () => story.running.every(id => !story.node(id).storage.full))
  story.mendAndEnd()
})

test('full disks take the children of a parent as they take results, and leave room for a deletion', () => {
  const story = new QueueStory('children')
  story.fillWith('XADD', LIST, '*', 'v', VALUE)
  const add = (field: string) => {
    story.pass(200)
    return story.follow('XADDMANY', QUEUE, '1', '*', '2', 'data', VALUE, field, 'p')
  }
  assert.match(add('note'), /MISCONF/)
  const isTaken = Array.from({ length: 100 }, () => !add('@parent').includes('MISCONF'))
  assert.ok(isTaken.includes(true) && !isTaken.slice(-20).includes(true), isTaken.join())
  assert.equal(story.attempt('DEL', LIST), '1')
  story.until('all have room', () => story.running.every(id => !story.node(id).storage.full))
  story.mendAndEnd()
})
