// One node has a bad disk, and the last sound copy of an extent is in another node's log (docs/internals/extents.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import { META_SHARD } from '../../src/base/types.ts'
import { decodeMessage } from '../../src/control/extents/message.ts'
import { requesterOf } from '../../src/control/moves/step-proposer.ts'
import { EXTENTS_DIR } from './extent-invariants.ts'
import { ExtentScenario, FOLLOWER, LEADER, OTHER, STREAM } from './extent-scenario.ts'
import { SOURCE, TARGET } from './move-scenario.ts'

/** `node` gets a snapshot and the lead. Then nobody knows how much of the third node's log is committed. */
function goOnWith(story, node) {
  story.until('it is installed', () => story.replica(node, story.shard)?.installed > 0)
  story.lead(story.shard, node)
  story.run('INCR', `${STREAM}count`)
  story.pass(500)
  story.save()
}

/** Only the log of OTHER, which is down, has the newest extents whole. */
function leaveLastCopy(story, part) {
  const old = story.extentsAt(LEADER).length
  story.cluster.crash(FOLLOWER, 'kill')
  const watch = () => {
    if (story.extentsAt(LEADER).length > old) story.cluster.crash(OTHER, 'power')
    else story.scheduler.after(20, 0, 'watch', watch)
  }
  watch()
  story.appendOnly(48)
  story.pass(1_000)
  assert.ok(!story.filesAt(OTHER).includes(story.pathOf(story.extentsAt(LEADER)[old])))
  story.save()
  for (const extent of story.extentsAt(LEADER).slice(old)) story.damage(LEADER, extent, part)
  story.cluster.start(FOLLOWER)
  goOnWith(story, FOLLOWER)
}

function withoutRequests(envelope) {
  const extents = envelope.extents?.filter(each => decodeMessage(each).kind !== 'request')
  return { ...envelope, extents }
}

function endAfterReturn(story, node) {
  story.cluster.start(node)
  story.pass(10_000)
  story.end()
}

for (const part of ['block', 'index', 'file'])
  for (const cacheBytes of [1, 1_000_000])
    test(`a follower has not heard that an extent is closed (${part}, log cache of ${cacheBytes})`, () => {
      const story = new ExtentScenario(`unheard ${part}`, { cacheBytes })
      leaveLastCopy(story, part)
      endAfterReturn(story, OTHER)
    })

test('that follower returns with a copy of its data directory', () => {
  const story = new ExtentScenario('old')
  story.save()
  leaveLastCopy(story, 'block')
  story.cluster.start(OTHER)
  story.cluster
    .machine(OTHER)
    .process.run(() => story.replica(OTHER, SOURCE).markDamaged('old', 'copied'))
  endAfterReturn(story, OTHER)
})

test('the extent is not given up while that follower is behind', () => {
  const story = new ExtentScenario('behind')
  leaveLastCopy(story, 'block')
  const feed = story.starve(SOURCE, [OTHER])
  let isCut = true
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isCut ? { ...envelope, chunks: [] } : envelope,
  )
  story.cluster.start(OTHER)
  story.pass(3_000)
  const reply = story.say(story.line(FOLLOWER), 'XRANGE', STREAM, '-', '+')
  assert.equal(reply.word, 'TRYAGAIN')
  feed()
  isCut = false
  story.pass(20_000)
  story.end()
})

/** OTHER has room for the snapshot only without a file that its log needs. */
function leaveLittleRoom() {
  const story = new ExtentScenario('room', { extentBytes: 20_000 })
  story.valueBytes = 2_000
  story.append(240)
  story.save()
  // An XDEL shares the entry that closes the extent.
  const { requests } = story.replica(LEADER, SOURCE)
  const propose = requests.propose.bind(requests)
  const xdel = Argv.of('XDEL', STREAM, '14-1')
  const requester = requesterOf(() => {})
  requests.propose = (...args) => {
    if (args[2].latin1(0) === 'slotcast.close') propose(requester, 0, xdel, null, false)
    return propose(...args)
  }
  leaveLastCopy(story, 'block')
  // Or FOLLOWER would keep its copy of that file.
  story.cluster.crash(FOLLOWER, 'kill')
  story.cluster.start(FOLLOWER)
  story.pass(4_000)
  story.trim(100)
  story.append(130)
  story.save()
  story.fillDisk(OTHER, 220_000)
  return story
}

test('that follower has room for the snapshot only without a file that its log needs', () => {
  const story = leaveLittleRoom()
  story.cluster.start(OTHER)
  story.awaitInstall(OTHER)
  story.disk(OTHER).faults.quotaBytes = Infinity
  endAfterReturn(story, OTHER)
})

test('it cannot write the last copy either, and is killed once it has made room', () => {
  const story = leaveLittleRoom()
  const { faults } = story.disk(OTHER)
  const old = story.filesAt(OTHER)
  faults.fails = (_operation, path) => path.startsWith(EXTENTS_DIR) && path.endsWith('.tmp')
  story.cluster.start(OTHER)
  story.until('it has made room', () => story.filesAt(OTHER).length <= old.length - 15, 60_000)
  story.cluster.crash(OTHER, 'kill')
  Object.assign(faults, { fails: null, quotaBytes: Infinity })
  endAfterReturn(story, OTHER)
})

test('the extent is not given up while that follower copies the others', () => {
  const story = new ExtentScenario('copying')
  leaveLastCopy(story, 'block')
  let isCut = true
  story.cluster.network.filters.push((from, _to, envelope) =>
    isCut && from === OTHER ? withoutRequests(envelope) : envelope,
  )
  story.cluster.start(OTHER)
  story.pass(4_000)
  const reply = story.say(story.line(FOLLOWER), 'XRANGE', STREAM, '-', '+')
  assert.equal(reply.word, 'TRYAGAIN')
  isCut = false
  story.pass(20_000)
  story.end()
})

for (const isDamaged of [true, false])
  test(`a follower that waits for an extent ${isDamaged ? 'keeps its files for the last copy' : 'makes room for a sound snapshot'}`, () => {
    const story = new ExtentScenario('waiting for room', { extentBytes: 20_000 })
    story.valueBytes = 2_000
    story.append(48)
    story.save()
    story.cluster.crash(OTHER, 'kill')
    story.append(192)
    story.save()
    let isCut = true
    story.cluster.network.filters.push((_from, _to, envelope) =>
      isCut ? { ...envelope, extents: null, chunks: [] } : envelope,
    )
    // OTHER has the extent of the first XDEL. After the trim only FOLLOWER has that of the second.
    story.damage(FOLLOWER, story.extentsAt(LEADER)[1], 'block')
    story.delete([14])
    story.delete([110])
    story.append(144)
    story.trim(144)
    story.save([LEADER])
    if (isDamaged) story.damage(LEADER, story.extentsAt(LEADER)[1], 'block')
    story.fillDisk(FOLLOWER, 220_000)
    isCut = false
    story.pass(20_000)
    assert.equal(story.replica(FOLLOWER, SOURCE).lacksExtent, isDamaged)
    story.disk(FOLLOWER).faults.quotaBytes = Infinity
    // OTHER has left its old state behind before FOLLOWER gets to ask for the file.
    let isLate = true
    story.cluster.network.filters.push((from, to, envelope) =>
      isLate && from === FOLLOWER && to === OTHER ? withoutRequests(envelope) : envelope,
    )
    story.cluster.start(OTHER)
    story.awaitInstall(OTHER)
    story.pass(1_000)
    isLate = false
    endAfterReturn(story, OTHER)
  })

test('a follower that waits for one extent keeps the log with the next', () => {
  const story = new ExtentScenario('waiting')
  story.append(72)
  story.save()
  const old = story.extentsAt(LEADER)
  story.cluster.crash(OTHER, 'kill')
  // Until the leader's files are damaged, the follower's repair hangs.
  let isCut = true
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isCut ? { ...envelope, extents: null } : envelope,
  )
  story.damage(FOLLOWER, old[1], 'block')
  story.delete([14])
  story.append(48)
  story.save([LEADER])
  for (const extent of [old[1], ...story.extentsAt(LEADER).slice(old.length)])
    story.damage(LEADER, extent, 'block')
  isCut = false
  story.pass(15_000)
  story.run('INCR', `${STREAM}count`)
  endAfterReturn(story, OTHER)
})

test('a shard whose waiting follower needs the snapshot stops, and goes on with the third node', () => {
  const story = new ExtentScenario('stopped')
  story.append(72)
  story.save()
  const old = story.extentsAt(LEADER)
  let isCut = true
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isCut ? { ...envelope, extents: null } : envelope,
  )
  story.damage(FOLLOWER, old[1], 'block')
  story.delete([14])
  story.append(48)
  story.leaveBehind(() => story.run('INCR', `${STREAM}count`))
  story.cluster.crash(OTHER, 'kill')
  for (const extent of [old[1], ...story.extentsAt(LEADER).slice(old.length)])
    story.damage(LEADER, extent, 'block')
  isCut = false
  story.cluster.start(FOLLOWER)
  story.pass(15_000)
  assert.ok(story.replica(FOLLOWER, SOURCE).durableIndex < story.replica(LEADER, SOURCE).commit)
  story.cluster.start(OTHER)
  story.pass(10_000)
  assert.equal(story.run('INCR', `${STREAM}count`), 2)
  story.end()
})

test('a follower has not heard that the fills of a move are committed', () => {
  const story = new ExtentScenario('unheard fills')
  story.append(30)
  story.lead(META_SHARD, OTHER)
  const feed = story.starve(TARGET, [LEADER])
  story.begin()
  story.reach('arrived')
  // The follower gets all fills at once, and no other write stores its commit index.
  const others = [META_SHARD, SOURCE].map(shard => story.starve(shard, [FOLLOWER]))
  const fill = story.starve(TARGET, [FOLLOWER])
  story.reach('fenced')
  story.pass(20)
  fill()
  story.reach('committed')
  story.cluster.crash(FOLLOWER, 'power')
  story.until(
    'the source is empty',
    () => story.machineAt(LEADER, SOURCE).namedExtents().length === 0,
  )
  story.save()
  const extents = story.machineAt(OTHER, TARGET).namedExtents()
  assert.ok(extents.length > 0)
  for (const extent of extents) story.damage(OTHER, extent, 'block')
  for (const end of [feed, ...others]) end()
  goOnWith(story, LEADER)
  endAfterReturn(story, FOLLOWER)
})
