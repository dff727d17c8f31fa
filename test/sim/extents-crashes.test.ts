// Extents through crashes, changes of leaders and sweeps (docs/internals/extents.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { entriesOf, readEntriesOf } from './actor.ts'
import { FIRST_LEVEL_ONLY, PRESENT } from './build.ts'
import { ExtentScenario, FOLLOWER, idOf, LEADER, STREAM, TINY_EXTENTS } from './extent-scenario.ts'
import { SOURCE } from './move-scenario.ts'
import { listOf } from './plain.ts'
import { runSeed } from './run.ts'

test('replay-through-failover: a group reads history while three leaders die, and gets each entry once', () => {
  const story = new ExtentScenario('replay')
  story.append(150)
  story.run('XGROUP', 'CREATE', STREAM, 'g', '0')
  const args = ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', '10', 'STREAMS', STREAM, '>']
  const read: unknown[] = []
  for (let sequence = 1; sequence <= 15; sequence += 1) {
    const leader = story.leaderOf(SOURCE)
    const dies = sequence % 4 === 0
    if (dies)
      story.scheduler.after(sequence * 250, 0, 'cut', () => story.cluster.crash(leader, 'power'))
    const producer = { id: 'reader', epoch: 1, sequence }
    read.push(...readEntriesOf(story.ask(story.user, args, { key: STREAM, producer }).reply))
    story.pass(10)
    story.cluster.start(leader)
  }
  assert.deepEqual(read, story.entries())
  story.end()
})

test('closed-then-killed: a replay finds the files, and does not write them again', () => {
  const story = new ExtentScenario('closed')
  story.append(60)
  const files = story.filesAt(FOLLOWER)
  const births = (): number[] => files.map(path => story.disk(FOLLOWER).inode(path).born)
  const before = births()
  assert.ok(files.length >= 3)
  story.cluster.crash(FOLLOWER, 'power-hard')
  story.cluster.start(FOLLOWER)
  story.settle()
  assert.deepEqual(births(), before)
  story.end()
})

test('a snapshot waits for the extents that a slow disk has not written', () => {
  const story = new ExtentScenario('slow images')
  const { faults } = story.disk(FOLLOWER)
  faults.fails = (_operation, path) => path.includes('/extents/')
  story.append(60)
  story.line(FOLLOWER).send('SAVE')
  story.pass(200)
  faults.fails = null
  story.pass(1_500)
  story.cluster.crash(FOLLOWER, 'power-hard')
  story.end()
})

test('swept-halfway: the next sweep removes what a power cut has brought back', () => {
  const story = new ExtentScenario('swept')
  story.append(240)
  story.save()
  story.cutPowerAt(FOLLOWER, (operation, path) => operation === 'remove' && path.endsWith('.ext'))
  story.trim(40)
  story.until('the sweep has begun', () => !story.cluster.machine(FOLLOWER).up)
  assert.ok(story.filesAt(FOLLOWER).length > story.extentsAt(LEADER).length)
  story.end()
})

test('deleted-stays-deleted: deletions in extents outlive a snapshot and a power cut', () => {
  const story = new ExtentScenario('deleted')
  story.append(60)
  story.delete([2, 5, 6, 7, 8, 14])
  story.save()
  story.delete([3, 15])
  for (const node of story.running) story.cluster.crash(node, 'power-hard')
  story.end()
})

test('an extent with few entries left is rewritten', () => {
  const story = new ExtentScenario('sparse')
  story.append(60)
  const [first] = story.extentsAt(LEADER)
  story.delete([1, 2, 3, 4, 6, 7, 8, 9, 10, 12])
  story.until('it is rewritten', () => story.extentsAt(LEADER)[0] !== first)
  story.cluster.crash(LEADER, 'power')
  story.end()
})

test('copy-outlives-source: a copy keeps the files of a deleted stream, until it is deleted too', () => {
  const story = new ExtentScenario('copy')
  const copy = `${STREAM}copy`
  story.append(60)
  story.delete([2])
  assert.equal(story.run('COPY', STREAM, copy), 1)
  story.run('XDEL', STREAM, idOf(3))
  story.run('DEL', STREAM)
  story.save()
  story.end(copy)
  story.run('DEL', copy)
  story.model = []
  story.end(copy)
  assert.deepEqual(story.filesAt(LEADER), [])
})

test('transaction-at-the-border: a transaction that reads what no forecast saw has the plain reply', () => {
  const story = new ExtentScenario('border')
  story.append(90)
  story.run('XGROUP', 'CREATE', STREAM, 'g', '0')
  const transaction = [
    ['XTRIM', STREAM, 'MAXLEN', '67'],
    ['XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', '20', 'STREAMS', STREAM, '>'],
    ['XRANGE', STREAM, '-', '+', 'COUNT', '40'],
  ]
  const { reply } = story.ask(story.user, ['EXEC'], { key: STREAM, transaction })
  const [trimmed, read = null, range = null] = listOf(reply)
  story.model = story.model.slice(23)
  assert.deepEqual(
    [trimmed, readEntriesOf(read), entriesOf(range)],
    [23, story.entries().slice(0, 20), story.entries().slice(0, 40)],
  )
  story.end()
})

test('activated-while-away: a node that was down when the level rose gets the same extents', () => {
  const { failure, scenario, counts } = runSeed(1, {
    build: FIRST_LEVEL_ONLY,
    isOperated: false,
    adjust: knobs => ({
      ...knobs,
      ...{ nodes: 3, replicas: 3, shards: 1, isStandalone: false, blockEntries: 2 },
      storage: { ...TINY_EXTENTS, extentBytes: 64, snapshotLogBytes: 2_000 },
      workloads: new Set(['streams']),
      actors: { depth: 1, think: 200_000 },
      faults: new Map(),
      duration: 500_000,
      minorityStaysBroken: false,
    }),
    script: cluster => {
      const { scheduler, invariants } = cluster
      const pass = (ms: number): void => scheduler.runUntil(scheduler.now + ms * 1_000)
      pass(2_000)
      assert.equal(invariants.counts.get('extents closed'), undefined)
      for (const machine of cluster.machines) {
        machine.installed = PRESENT
        cluster.crash(machine.id, 'kill')
        cluster.start(machine.id)
      }
      pass(2_500)
      const { process, node } = cluster.machine(1)
      process?.run(() => node?.control.raiseLevel(() => {}))
      assert.ok(scheduler.runWhile(() => cluster.map.level === 1, scheduler.now + 1_000_000))
      cluster.crash(3, 'power')
      pass(2_000)
    },
  })
  assert.equal(failure, null, `${scenario.join('\n')}\n${failure}`)
  assert.ok((counts.get('extents closed') ?? 0) > 0)
})

test('a read of several entries whose lanes have become free loads them all beforehand', () => {
  const story = new ExtentScenario('freed lanes')
  const read = () => story.run('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', STREAM, '>')
  story.run('XGROUP', 'CREATE', STREAM, 'g', '0', 'MKSTREAM')
  story.run('XGROUP', 'CFGSET', STREAM, 'g', 'ORDERBY', 'k')
  for (let i = 0; i < 72; i += 1)
    story.run('XADD', STREAM, idOf(i + 1), 'k', `${Math.floor(i / 24)}`.padEnd(100, '.'))
  story.pass(2_000)
  read()
  assert.equal(story.run('XACK', STREAM, 'g', ...[1, 25, 49].map(idOf)), 3)
  assert.deepEqual(JSON.stringify(read()).match(/\d+-1/g), [2, 26, 50].map(idOf))
  assert.equal(story.node(LEADER).extents.cache.counts.unforeseen, 0)
})

test('a read with NOACK loads the entries that it frees in a lane beforehand', () => {
  const story = new ExtentScenario('lane without acks')
  const read = (...more) =>
    story.run('XREADGROUP', 'GROUP', 'g', 'c', ...more, 'STREAMS', STREAM, '>')
  story.run('XGROUP', 'CREATE', STREAM, 'g', '0', 'MKSTREAM')
  story.run('XGROUP', 'CFGSET', STREAM, 'g', 'ORDERBY', 'k')
  for (let i = 1; i <= 72; i += 1) story.run('XADD', STREAM, idOf(i), 'k', '.'.repeat(100))
  story.pass(2_000)
  read()
  assert.equal(story.run('XACK', STREAM, 'g', idOf(1)), 1)
  assert.equal(JSON.stringify(read('NOACK')).match(/\d+-1/g).length, 71)
  assert.equal(story.node(LEADER).extents.cache.counts.unforeseen, 0)
})
