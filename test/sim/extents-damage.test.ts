// Extents on disks that are damaged, slow or full (docs/internals/extents.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import type { Extent } from '../../src/machine/stream/extents/extent.ts'
import { flawsOf } from '../../src/machine/stream/extents/extent-file.ts'
import { entriesOf, readEntriesOf } from './actor.ts'
import { EXTENTS_DIR } from './extent-invariants.ts'
import { ExtentScenario, FOLLOWER, idOf, LEADER, OTHER, STREAM } from './extent-scenario.ts'
import { SOURCE } from './move-scenario.ts'
import { formatPlain } from './plain.ts'

/** A scenario with some extents on all disks, and the second of them, which has the entries 13 to 24. */
function stored(name: string): [ExtentScenario, Extent] {
  const story = new ExtentScenario(name)
  story.append(72)
  story.run('XGROUP', 'CREATE', STREAM, 'g', '0')
  story.save()
  return [story, story.extentsAt(LEADER)[1] as Extent]
}

function awaitSound(story: ExtentScenario, node: NodeId, extent: Extent): void {
  story.pass(200)
  assert.deepEqual(flawsOf(extent, story.disk(node).bytes(story.pathOf(extent))), [])
}

const READ_ALL = ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', STREAM, '>']

test('one-bad-block: a reader gets the right entries, and the file is repaired', () => {
  const [story, extent] = stored('bad block')
  story.damage(LEADER, extent, 'block')
  assert.deepEqual(entriesOf(story.run('XRANGE', STREAM, '-', '+')), story.entries())
  awaitSound(story, LEADER, extent)
  story.end()
})

test('repairs that a reader waits for do not outrun the disk', () => {
  const story = new ExtentScenario('many repairs')
  story.append(600)
  story.save()
  for (const extent of story.extentsAt(LEADER)) story.damage(LEADER, extent, 'file')
  const { faults } = story.disk(LEADER)
  const { extents } = story.cluster.machine(LEADER).node.storage
  const writeAll = extents.writeAll.bind(extents)
  let batches = 0
  extents.writeAll = (files, done) => {
    batches += 1
    assert.ok(files.length <= 12, `${files.length} files have waited`)
    faults.latency = () => 100
    writeAll(files, done)
    faults.latency = null
  }
  const reply = story.say(story.line(LEADER), 'XRANGE', STREAM, '-', '+')
  assert.deepEqual(entriesOf(reply), story.entries())
  assert.ok(batches > 0)
  story.end()
})

test('repairs that cannot be written have a bound in memory, and commands go on', () => {
  const MiB = 1024 * 1024
  const story = new ExtentScenario('unwritable repairs', { extentBytes: 200_000 })
  story.valueBytes = 20_000
  story.append(600)
  story.save()
  for (const extent of story.extentsAt(LEADER)) story.damage(LEADER, extent, 'file')
  const { faults } = story.disk(LEADER)
  story.cluster.machine(LEADER).diskTroubled = true
  faults.fails = (_operation, path) => path.startsWith(EXTENTS_DIR) && path.endsWith('.tmp')
  const line = story.line(LEADER)
  for (let n = 1; n <= 600; n += 10) line.send('XRANGE', STREAM, idOf(n), idOf(n))
  for (let ms = 0; ms < 2_000; ms += 50) {
    story.pass(50)
    const { bytes } = story.cluster.machine(LEADER).node.extents.writer
    assert.ok(bytes < 9 * MiB, `${bytes} bytes wait`)
  }
  assert.equal(line.replies.flatMap(entriesOf).length, 60)
  story.delete([14])
  line.send('XRANGE', STREAM, '-', '+')
  story.pass(2_000)
  const downloads = story.cluster.machine(LEADER).metrics.counters.get('extents_repaired_total')
  assert.ok(downloads.value < 3 * story.extentsAt(LEADER).length, `${downloads.value} downloads`)
  faults.fails = null
  story.until('the wide read is answered', () => line.replies.length > 60)
  assert.deepEqual(entriesOf(line.replies[60]), story.entries())
  story.end()
})

test('bad-index: a group reads through a damaged index on the leader', () => {
  const [story, extent] = stored('bad index')
  story.damage(LEADER, extent, 'index')
  assert.deepEqual(readEntriesOf(story.run(...READ_ALL)), story.entries())
  awaitSound(story, LEADER, extent)
  assert.equal(story.cluster.machine(LEADER).lives, 1)
  story.end()
})

const healthOf = (story, node = FOLLOWER) =>
  formatPlain(story.say(story.line(node), 'SLOTCAST', 'HEALTH'))

test('the error for an index that is damaged everywhere names all entries of its extent', () => {
  const [story, extent] = stored('no index')
  for (const node of story.running) story.damage(node, extent, 'index')
  const lost = story.say(story.line(LEADER), 'XRANGE', STREAM, idOf(14), idOf(14))
  assert.match(formatPlain(lost), /DATALOSS the entries 13-1 to 24-1/)
  story.pass(1_000)
  assert.match(healthOf(story), /damaged on all replicas/)
})

test('no-good-copy: only the block that is damaged everywhere answers DATALOSS', () => {
  const [story, extent] = stored('no copy')
  for (const node of story.running) story.damage(node, extent, 'block')
  const line = story.line(LEADER)
  const lost = story.say(line, 'XRANGE', STREAM, '-', '+')
  assert.match(formatPlain(lost), /DATALOSS the entries 13-1 to 16-1/)
  const removal = story.say(line, 'XDEL', STREAM, idOf(14))
  assert.match(formatPlain(removal), /DATALOSS the entries 13-1 to 16-1/)
  story.pass(1_000)
  assert.match(healthOf(story), /entries on disk are damaged on all replicas/)
  const range = (from: number, to: number) =>
    entriesOf(story.say(line, 'XRANGE', STREAM, idOf(from), idOf(to)))
  assert.deepEqual(range(1, 12), story.entries().slice(0, 12))
  assert.deepEqual(range(17, 72), story.entries().slice(16))
  story.append(12)
  story.trim(48)
  story.end()
})

test('a script that meets a damaged block is undone, and runs again after the repair', () => {
  const [story, extent] = stored('suspect')
  story.damage(FOLLOWER, extent, 'block')
  const script = "return redis.call('XDEL', KEYS[1], '14-1')"
  assert.equal(story.run('EVAL', script, '1', STREAM), 1)
  story.model.splice(13, 1)
  story.pass(100)
  story.end()
  assert.equal(story.cluster.machine(FOLLOWER).lives, 1)
})

test('a follower that lacks a block which its peers have swept gets a snapshot', () => {
  const [story, extent] = stored('swept elsewhere')
  story.cluster.crash(FOLLOWER, 'kill')
  story.damage(FOLLOWER, extent, 'block')
  story.run(...READ_ALL)
  story.delete([14])
  story.trim(30)
  story.save()
  story.end()
})

test('WATCH does not end a leader whose entry waits for a repair', () => {
  const [story, extent] = stored('watch')
  let isCut = true
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isCut && envelope.extents ? null : envelope,
  )
  story.line(LEADER).send('XDEL', STREAM, idOf(14))
  story.model.splice(13, 1)
  const { raft } = story.replica(LEADER, SOURCE)
  story.until('it is proposed', () => raft.lastIndex > raft.applied)
  story.damage(LEADER, extent, 'block')
  story.until('the entry waits', () => story.machineAt(LEADER).isStalled)
  story.pass(50)
  story.line(LEADER).send('WATCH', STREAM)
  story.line(LEADER).send('XLEN', STREAM)
  story.pass(50)
  isCut = false
  story.end()
  assert.equal(story.cluster.machine(LEADER).lives, 1)
})

test('snapshot-over-waiting-apply: a snapshot replaces the entries that wait for a block', () => {
  const [story, extent] = stored('waiting apply')
  let isCut = true
  story.damage(FOLLOWER, extent, 'block')
  story.cluster.network.filters.push((_from, _to, envelope) =>
    isCut && envelope.extents ? null : envelope,
  )
  story.delete([14])
  story.run('INCR', `${STREAM}count`)
  story.until('the entry waits', () => story.machineAt(FOLLOWER).isStalled)
  story.pass(50)
  story.cluster.network.partition([FOLLOWER], [LEADER, OTHER])
  story.trim(40)
  story.save([LEADER, OTHER])
  story.cluster.network.heal()
  story.awaitInstall(FOLLOWER)
  isCut = false
  story.append(24)
  story.end()
  assert.equal(story.cluster.machine(FOLLOWER).lives, 1)
})

/** Extents of about 24 KB, so that they matter beside the log's segments. */
function large(name: string, entries: number): ExtentScenario {
  const story = new ExtentScenario(name, { extentBytes: 20_000, segmentBytes: 16 * 1024 })
  story.valueBytes = 2_000
  story.append(entries)
  story.save()
  story.pass(1_000)
  return story
}

for (const [who, node] of [
  ['leader', LEADER],
  ['follower', FOLLOWER],
] as const)
  test(`full-then-trimmed: XTRIM frees the full disk of a ${who}`, () => {
    const story = large(`full ${who}`, 240)
    // A node that is short of space first frees its log.
    story.fillDisk(node, 150_000)
    story.pass(4_000)
    story.fillDisk(node, 60_000)
    story.until('the disk is full', () => story.node(node).storage.full)
    assert.match(healthOf(story, node), new RegExp(`the disk of n${node} is full`))
    story.pass(1_000)
    const line = story.line(story.leaderOf(SOURCE))
    assert.match(formatPlain(story.say(line, 'XADD', STREAM, '*', 'v', 'x')), /disk/)
    story.trim(60)
    story.until('the disk has room', () => !story.node(node).storage.full, 8_000)
    story.pass(1_000)
    const again = story.line(story.leaderOf(SOURCE))
    assert.match(formatPlain(story.say(again, 'SET', `${STREAM}:mate`, 'x')), /OK/)
    story.append(12)
    story.end()
  })

test('a disk that is full of files which a power cut has brought back is swept without a write', () => {
  const story = large('full of leftovers', 240)
  const disk = story.disk(FOLLOWER)
  const files = story.filesAt(FOLLOWER).map(path => [path, disk.bytes(path)] as const)
  story.trim(30)
  story.until('the follower has the trim', () => story.extentsAt(FOLLOWER).length < files.length)
  story.save()
  story.cluster.crash(FOLLOWER, 'power')
  for (const [path, bytes] of files) disk.plant(path, bytes)
  story.fillDisk(FOLLOWER, 60_000)
  story.cluster.start(FOLLOWER)
  story.pass(8_000)
  assert.equal(story.filesAt(FOLLOWER).length, story.extentsAt(FOLLOWER).length)
  story.append(12)
  story.end()
})

test('a follower whose disk does not hold its old and its new extents together removes the old ones first', () => {
  const story = large('room', 240)
  story.leaveBehind(() => {
    story.append(240)
    story.trim(240)
  })
  story.fillDisk(FOLLOWER, 350_000)
  story.cluster.start(FOLLOWER)
  story.until(
    'some have arrived',
    () => story.counter(FOLLOWER, 'snapshot_extents_received_total') > 8,
  )
  story.cluster.crash(FOLLOWER, 'power')
  story.end()
})
