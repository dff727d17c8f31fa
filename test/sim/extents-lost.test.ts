// Blocks that no running replica has whole, while the third node is down (docs/internals/extents.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { flawsOf } from '../../src/machine/stream/extents/extent-file.ts'
import { variants } from '../support/full.ts'
import { entriesOf } from './actor.ts'
import { ExtentScenario, FOLLOWER, idOf, LEADER, OTHER, STREAM } from './extent-scenario.ts'
import { SOURCE } from './move-scenario.ts'
import { formatPlain } from './plain.ts'
import { RedisClient } from './redis-client.ts'

const DAMAGED = /TRYAGAIN .*damaged on disk/
const say = (story, ...args) => formatPlain(story.say(story.line(story.leaderOf(SOURCE)), ...args))

function expectWrites(story) {
  const since = story.scheduler.now
  story.run('INCR', `${STREAM}count`)
  assert.ok(story.scheduler.now - since < 10_000_000, 'within ten seconds')
}

/** The third node returns, and the others repair their files without a read. */
function expectRepair(story, extent) {
  story.cluster.start(OTHER)
  story.pass(5_000)
  for (const node of story.running) {
    assert.deepEqual(flawsOf(extent, story.disk(node).bytes(story.pathOf(extent))), [], `n${node}`)
    assert.deepEqual(story.node(node).extents.warnings, [])
  }
}

/** The follower needs a snapshot, whose second extent is damaged on the leader. It has the entries 13 to 24. */
function behind(name, part) {
  const story = new ExtentScenario(name)
  story.leaveBehind(() => story.append(72))
  const extent = story.extentsAt(LEADER)[1]
  story.damage(LEADER, extent, part)
  story.cluster.crash(OTHER, 'kill')
  story.cluster.start(FOLLOWER)
  story.awaitInstall(FOLLOWER, 8_000)
  expectWrites(story)
  return [story, extent]
}

for (const part of variants(['block', 'index', 'end', 'file'], 2))
  for (const restarts of [false, true])
    test(`snapshot-with-damage: the ${part} of an extent is repaired later${restarts ? ', after restarts' : ''}`, () => {
      const [story, extent] = behind(`lost ${part}`, part)
      for (const node of restarts ? [FOLLOWER, LEADER] : []) {
        story.cluster.crash(node, node === FOLLOWER ? 'power' : 'kill')
        story.cluster.start(node)
      }
      story.pass(4_000)
      for (const node of story.running) {
        const { warnings, unrepaired } = story.node(node).extents
        assert.match(warnings.join(), new RegExp(`${extent.name}.*start n${OTHER}`))
        assert.equal(unrepaired, 1)
      }
      assert.match(say(story, 'XRANGE', STREAM, idOf(14), idOf(14)), DAMAGED)
      const next = part === 'block' ? 17 : 25
      assert.deepEqual(
        entriesOf(story.run('XRANGE', STREAM, idOf(next), '+')),
        story.entries().slice(next - 1),
      )
      story.append(24)
      expectRepair(story, extent)
      story.end()
    })

test('snapshot-with-damage: a header is repaired without the third node', () => {
  const [story, extent] = behind('header', 'header')
  assert.deepEqual(entriesOf(story.run('XRANGE', STREAM, '-', '+')), story.entries())
  expectRepair(story, extent)
  story.end()
})

for (const part of ['block', 'index', 'end', 'file'])
  test(`cached-copy: a write in the log needs what the leader has only in memory (${part})`, () => {
    const story = new ExtentScenario(`cached ${part}`, { extentCacheBytes: 1_000_000 })
    story.leaveBehind(() => story.append(72))
    story.run('XRANGE', STREAM, idOf(13), idOf(14))
    const extent = story.extentsAt(LEADER)[1]
    story.damage(LEADER, extent, part)
    story.cluster.crash(OTHER, 'kill')
    // It commits only after the follower's snapshot, which reveals the damage.
    new RedisClient(story, LEADER).send(`XDEL ${STREAM} ${idOf(14)}`)
    story.pass(10)
    story.model = story.model.filter(number => number !== 14)
    story.cluster.start(FOLLOWER)
    story.awaitInstall(FOLLOWER, 8_000)
    expectWrites(story)
    expectRepair(story, extent)
    story.end()
  })

test('cached-copy: a later read of the whole damaged file does not spoil it', () => {
  const story = new ExtentScenario('cached whole', { extentCacheBytes: 1_000_000 })
  story.append(72)
  story.run('XRANGE', STREAM, idOf(13), idOf(14))
  const extent = story.extentsAt(LEADER)[1]
  story.cluster.crash(OTHER, 'kill')
  for (const node of story.running) story.damage(node, extent, 'block')
  assert.throws(() => story.machineAt(LEADER).extents.file(extent), /is damaged/)
  story.pass(1_000)
  assert.deepEqual(flawsOf(extent, story.disk(LEADER).bytes(story.pathOf(extent))), [])
})

const read = (group, ...more) => [
  'XREADGROUP',
  'GROUP',
  group,
  'c',
  ...more,
  'STREAMS',
  STREAM,
  '>',
]
const script = text => ['EVAL', text, '1', STREAM]

/** Both running replicas have lost the entries 13 to 16, and do not know it. Group `held` has all pending. */
function unaware(name, prepare = _story => {}) {
  const story = new ExtentScenario(name)
  story.append(72)
  for (const group of ['g', 'held']) story.run('XGROUP', 'CREATE', STREAM, group, '0')
  prepare(story)
  story.run(...read('held'))
  story.save()
  const extent = story.extentsAt(LEADER)[1]
  story.cluster.crash(OTHER, 'kill')
  story.pass(500)
  for (const node of story.running) story.damage(node, extent, 'block')
  return [story, extent]
}

const WRITES = {
  XREADGROUP: [read('g')],
  XCLAIM: [['XCLAIM', STREAM, 'held', 'd', '0', idOf(14)]],
  XAUTOCLAIM: [['XAUTOCLAIM', STREAM, 'held', 'd', '0', '0']],
  XDEL: [['XDEL', STREAM, idOf(2), idOf(14)]],
  'XDEL with a short ID': [['XDEL', STREAM, idOf(60), '14']],
  XTRIM: [['XTRIM', STREAM, 'MINID', idOf(15)]],
  'XADD with a trim': [['XADD', STREAM, 'MAXLEN', '59', '*', 'v', 'x']],
  'a pipeline': Array.from({ length: 30 }, () => read('g', 'COUNT', '1')),
  'a new group': [['XGROUP', 'CREATE', STREAM, 'new', '0'], read('new')],
  'a copy': [['MULTI'], ['COPY', STREAM, `${STREAM}2`], ['XDEL', `${STREAM}2`, idOf(14)], ['EXEC']],
  'a transaction': [['MULTI'], ['XDEL', STREAM, idOf(70)], read('g'), ['EXEC']],
  'a script that writes': [
    script("redis.call('XDEL', KEYS[1], '70-1') redis.pcall('XDEL', KEYS[1], '2-1', '14-1')"),
  ],
  'a script that reads': [script("return redis.call('XRANGE', KEYS[1], '-', '+')")],
}

for (const [name, commands] of Object.entries(WRITES))
  test(`write-meets-lost-block: ${name} fails, and the shard goes on`, () => {
    const [story, extent] = unaware(name)
    const line = story.line(LEADER)
    for (const command of commands) line.send(...command)
    story.until('all are answered', () => line.replies.length === commands.length, 5_000)
    assert.match(formatPlain(line.replies.at(-1)), DAMAGED)
    expectWrites(story)
    assert.equal(story.run(...script("return redis.call('XDEL', KEYS[1], '22-1')")), 1)
    story.model.splice(21, 1)
    expectRepair(story, extent)
    story.end()
    for (const node of [LEADER, FOLLOWER]) assert.equal(story.cluster.machine(node).lives, 1)
  })

test('write-meets-lost-block: leases that end wait for the repair, without a flood of entries', () => {
  const settings = ['LEASE', '3000', 'MAXDELIVERIES', '1']
  const [story, extent] = unaware('due', each =>
    each.run('XGROUP', 'CFGSET', STREAM, 'held', ...settings),
  )
  story.run('XGROUP', 'SETID', STREAM, 'g', '$')
  for (let i = 0; i < 2; i += 1) story.line(LEADER).send(...read('g', 'BLOCK', '9000'))
  const { applied } = story.replica(LEADER, SOURCE)
  story.pass(8_000)
  assert.equal(story.node(LEADER).extents.unrepaired, 1)
  assert.ok(story.replica(LEADER, SOURCE).applied - applied < 30)
  expectWrites(story)
  expectRepair(story, extent)
  assert.equal(story.run('XPENDING', STREAM, 'held')[0], 0)
  story.end()
})

test('a replica that cannot repeat an entry without a lost block leaves the lead to the other', () => {
  const story = new ExtentScenario('cannot repeat')
  story.append(72)
  story.save()
  const extent = story.extentsAt(LEADER)[1]
  story.delete([14])
  story.pass(500)
  story.cluster.crash(OTHER, 'kill')
  for (const node of story.running) story.damage(node, extent, 'block')
  story.cluster.crash(LEADER, 'kill')
  story.cluster.start(LEADER)
  for (let i = 0; i < 5; i += 1) {
    story.pass(5_000)
    expectWrites(story)
  }
  expectRepair(story, extent)
  story.end()
})

test('last-copy: the node that is down stays a voter, and a new replica is not flooded with snapshots', () => {
  const [story, extent] = behind('last copy', 'block')
  const newcomer = story.join()
  let snapshots = 0
  story.cluster.network.filters.push((_from, _to, envelope) => {
    snapshots += envelope.chunks.filter(
      ({ shard, offset }) => shard === SOURCE && offset === 0,
    ).length
    return envelope
  })
  story.meta({ kind: 'STATE', node: OTHER, state: 'draining', reason: 'scenario' })
  story.pass(40_000)
  assert.ok(story.cluster.votersOf(STREAM).includes(OTHER))
  assert.ok(snapshots > 0 && snapshots < 16, `${snapshots} snapshots`)
  story.cluster.start(OTHER)
  story.until('it has left', () => !story.cluster.votersOf(STREAM).includes(OTHER), 60_000)
  assert.deepEqual(flawsOf(extent, story.disk(newcomer).bytes(story.pathOf(extent))), [])
  story.end()
})

test('last-copy: a node that is declared lost is replaced, and its block is given up', () => {
  const [story] = behind('given up', 'block')
  const newcomer = story.join()
  story.meta({ kind: 'STATE', node: OTHER, state: 'lost', reason: 'scenario' })
  story.until('it is replaced', () => story.cluster.votersOf(STREAM).includes(newcomer), 120_000)
  assert.match(say(story, 'XRANGE', STREAM, idOf(14), idOf(14)), /DATALOSS/)
})

test('last-copy: a slot stays in its shard while a block of it is missing', () => {
  const [story, extent] = behind('no move', 'block')
  story.begin()
  story.pass(10_000)
  assert.equal(story.shard, SOURCE)
  expectWrites(story)
  assert.ok(story.filesAt(OTHER).includes(story.pathOf(extent)))
  story.end()
})

test('write-meets-lost-block: reads add up on a stream that is too large to rehearse', () => {
  const [story, extent] = unaware('large groups', each => {
    for (let i = 0; i < 300; i += 1)
      each.run('XGROUP', 'CREATECONSUMER', STREAM, 'held', `${i}`.padEnd(4_000))
  })
  const groupAt = () => story.machineAt(LEADER).keyspace.inspect(STREAM).groups.get('g')
  const group = groupAt()
  const line = story.line(LEADER)
  for (const command of WRITES['a pipeline']) line.send(...command)
  story.until('all are answered', () => line.replies.length === 30, 5_000)
  assert.match(formatPlain(line.replies.at(-1)), DAMAGED)
  assert.ok(groupAt() === group, 'no undo has rebuilt it')
  expectWrites(story)
  expectRepair(story, extent)
  story.end()
})

test('a peer whose disk hangs does not keep repairs waiting', () => {
  const story = new ExtentScenario('hung peer')
  story.append(300)
  story.save()
  const extents = story.extentsAt(LEADER)
  story.disk(OTHER).faults.latency = () => Infinity
  story.run('INCR', `${STREAM}count`)
  story.pass(4_000)
  for (const extent of extents)
    for (const node of [LEADER, FOLLOWER]) story.damage(node, extent, 'block')
  for (const [i] of extents.entries())
    assert.match(say(story, 'XDEL', STREAM, idOf(12 * i + 2)), DAMAGED)
  expectWrites(story)
})

test('repairs do not wait for the hung disk of a peer that lacks an extent', () => {
  const story = new ExtentScenario('hung and shut peer')
  story.append(72)
  story.save()
  const [, awaited, ...others] = story.extentsAt(LEADER)
  story.delete([14])
  story.pass(500)
  for (const node of story.running) story.damage(node, awaited, 'block')
  story.cluster.crash(OTHER, 'kill')
  story.cluster.start(OTHER)
  for (let ms = 0; ms < 5_000 && !story.node(OTHER).extents.obstacle; ms += 1) story.pass(1)
  story.disk(OTHER).faults.latency = () => Infinity
  story.run('INCR', `${STREAM}count`)
  story.pass(4_000)
  assert.match(story.node(OTHER).extents.obstacle, /cannot go on/)
  for (const node of [LEADER, FOLLOWER]) story.damage(node, others[0], 'block')
  const since = story.scheduler.now
  assert.match(say(story, 'XDEL', STREAM, idOf(26)), DAMAGED)
  assert.ok(story.scheduler.now - since < 1_000_000, 'within a second')
  expectWrites(story)
})
