// Backups of whole nodes under faults (docs/internals/backup.md). SLOTCAST_BACKUP_SEEDS=1..500 runs more seeds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { historiesOf, newMachine, replay } from '../../src/backup/restore/history.ts'
import { momentOf, namingTimes } from '../../src/backup/restore/moment.ts'
import { verify } from '../../src/backup/restore/verify.ts'
import { Catalog, Damage } from '../../src/backup/store/catalog.ts'
import { firstNeeded, pointName } from '../../src/backup/store/format.ts'
import { prune } from '../../src/backup/store/retention.ts'
import { survey } from '../../src/backup/store/survey.ts'
import { OperationalError } from '../../src/base/errors.ts'
import { StoreError } from '../../src/objects/object-store.ts'
import { repeats } from '../support/full.ts'
import { BackupScenario } from './backup-scenario.ts'
import { slotsOf } from './elastic-scenario.ts'
import { SHELF } from './fake-disk.ts'
import { MOVING, SOURCE, STAYING, TARGET } from './move-scenario.ts'
import { PLAIN_KNOBS } from './scenario.ts'

const KiB = 1024
/** Logs are compacted soon, unless they are pinned. */
const storage = {
  ...PLAIN_KNOBS.storage,
  segmentBytes: 16 * KiB,
  snapshotLogBytes: 4 * KiB,
  logTailBytes: 0,
}
/** A node whose clock is wrong stamps a time that is off by 250 ms, and by the age of its peers' readings. */
const SKEW_MS = 260
const [FIRST_SEED = 1, LAST_SEED = repeats(2)] =
  process.env.SLOTCAST_BACKUP_SEEDS?.split('..').map(Number) ?? []

const spansOf = async (story: BackupScenario) => (await survey(story.catalog)).spans

function ignoreOutage(error: unknown): void {
  if (!(error instanceof OperationalError)) throw error
}

/** Rounds, new bases and retention, each in a loop of its own, as in `backup run`. */
function startAgent(story: BackupScenario, keepMs: number, bugs: unknown[]) {
  const agent = story.agent({ baseAfterBytes: 2 * KiB })
  const repeat = async (ms: number, work: () => Promise<unknown>) => {
    for (; ; await agent.sleep(ms)) await work().catch(ignoreOutage)
  }
  const catalog = new Catalog(agent.ports.store, story.map.clusterId)
  Promise.all([
    repeat(story.prng.between(100, 600), () => agent.round(false)),
    repeat(700, () => agent.renewBases(false)),
    repeat(2_000, () => prune(catalog, keepMs)),
  ]).catch(error => bugs.push(error))
  return agent
}

test('no point is written while the store refuses bases', async t => {
  const story = new BackupScenario('refused base', { storage })
  story.ask(story.client(), ['SET', MOVING, 'v'.repeat(64 * KiB)])
  story.pass(1_000)
  const agent = story.agent()
  const { store } = agent.ports
  const { create } = store
  const refusing = t.mock.method(store, 'create', (name, bytes) =>
    name.includes('/bases/') ? Promise.reject(new StoreError('no room')) : create(name, bytes),
  )
  await assert.rejects(story.run(agent.round(true)), /no room/)
  assert.deepEqual(await story.catalog.list('points/'), [])
  refusing.mock.restore()
  const time = await story.run(agent.round(true))
  const { damage, spans } = await verify(story.catalog, true, () => {})
  assert.deepEqual([damage, spans.map(({ to }) => to)], [[], [time]])
})

for (let seed = FIRST_SEED; seed <= LAST_SEED; seed += 1)
  test(`seed ${seed}: each point and 20 random times have what was acknowledged`, async () => {
    const story = new BackupScenario(`seed ${seed}`, { storage })
    const { cluster, prng } = story
    const keys = [MOVING, STAYING, '{a}', '{b}']
    for (const key of keys) story.push(key, prng.between(20, 80), 40)
    story.pushBatches(`${MOVING}batches`, 100)
    const keepMs = seed % 2 === 0 ? 6_000 : 2 ** 40
    const skewMs = seed % 3 === 0 ? SKEW_MS : 1
    const bugs: unknown[] = []
    const agents = [0, 1].slice(prng.below(2)).map(() => startAgent(story, keepMs, bugs))
    const faults = [
      () => cluster.crash(1 + prng.below(3), prng.pick(['kill', 'power'] as const)),
      () => cluster.machine(1 + prng.below(3)).process?.pause(),
      () => agents.shift()?.kill(),
      () => story.hidden.add(1 + prng.below(3)),
      () => Object.assign(story, { failing: prng.pick([0.1, 0.3, 1]) }),
      () =>
        Object.assign(cluster.machine(3).clock, {
          offset: skewMs > 1 ? prng.between(0, 9e4) - 45e3 : 0,
        }),
    ]
    for (let i = 0; i < 12; i += 1) {
      const move = {
        kind: 'REQUEST',
        ranges: slotsOf(prng.pick(keys)),
        to: 1 + prng.below(3),
      } as const
      cluster.askMeta(1 + prng.below(3), move, () => {})
      await story.wait(prng.between(0, 100))
      prng.pick(faults)()
      await story.wait(prng.between(100, 1_500))
      for (const { id, process } of cluster.machines)
        if (process === null) cluster.start(id)
        else process.resume()
      story.hidden.clear()
      story.failing = 0
      if (agents.length === 0) agents.push(startAgent(story, keepMs, bugs))
      await story.wait(prng.between(100, 500))
    }
    for (const agent of agents) agent.kill()
    story.isPushing = false
    story.settle()
    const last = await story.run(story.agent().round(true))
    assert.deepEqual(bugs, [])
    const { spans, damage, isCurrent } = await verify(story.catalog, true, () => {})
    assert.deepEqual(
      { damage, isCurrent, to: spans.at(-1)?.to },
      { damage: [], isCurrent: true, to: last },
    )
    assert.ok(story.map.lastMove > 0)
    const { first, newest } = await story.catalog.extent()
    for await (const point of story.catalog.points(first, newest))
      if (!(point instanceof Damage) && point.isComplete)
        await story.expect({ point: point.number }, point.time - skewMs, Infinity)
    for (let i = 0; i < 20; i += 1) {
      const { from, to } = prng.pick(spans)
      const at = from + prng.below(Math.max(0, to - from) + 1)
      await story.expect({ at }, at - skewMs, at + skewMs)
    }
  })

test('a moving slot is restored as it really was, wherever its two shards stop', async () => {
  const story = new BackupScenario('move')
  const agent = story.agent()
  await story.run(agent.round(true))
  story.push(MOVING, 2)
  story.pass(50)
  story.moveSlots(slotsOf(MOVING), TARGET)
  story.pass(50)
  await story.run(agent.round(true))
  const moment = await momentOf(story.catalog, {})
  const histories = await historiesOf(story.catalog, moment.start, moment.end)
  /** The last entry in each state of the slot, and the length of the list there. */
  const stepsOf = async (shard: number) => {
    const machine = newMachine()
    const steps = new Map<string, { index: number; length: number }>()
    const after = (index: number) => {
      const { isKnown, importing, lastMove } = machine.ownership
      const state = importing?.phase ?? machine.ownership.stateOf(slotsOf(MOVING)[0].first)
      const length = machine.keyspace.inspect(MOVING)?.length ?? 0
      if (isKnown)
        steps.set(state === 'foreign' && lastMove > 0 ? 'gone' : state, { index, length })
    }
    await replay(story.catalog, histories[shard], machine, { stop: null, after })
    return steps
  }
  const [source, target] = [await stepsOf(SOURCE), await stepsOf(TARGET)]
  assert.deepEqual([...source.keys()], ['owned', 'fenced', 'leaving', 'gone'])
  assert.deepEqual([...target.keys()], ['foreign', 'copying', 'whole', 'owned'])
  const fenced = source.get('fenced').length
  // Before its fence, the source lacks writes that the target has.
  source.set('owned', { index: source.get('owned').index - 3, length: fenced - 3 })
  assert.ok(fenced > 3 && target.get('owned').length > fenced)
  for (const [from, a] of source)
    for (const [to, b] of target) {
      const stops = new Map([
        [SOURCE, { index: a.index + 1, position: 0 }],
        [TARGET, { index: b.index + 1, position: 0 }],
      ])
      const lengths = await story.lengthsAt({
        ...moment,
        stopOf: shard => stops.get(shard) ?? null,
      })
      const wanted = from === 'owned' ? a.length : to === 'owned' ? b.length : fenced
      assert.equal(lengths.get(MOVING), wanted, `the source is ${from}, and the target ${to}`)
    }
})

test('a shard that is made between two rounds leaves no gap', async () => {
  const story = new BackupScenario('grow', { storage })
  const agent = story.agent()
  story.push(MOVING, 200)
  const from = await story.run(agent.round(true))
  const shard = story.meta({ kind: 'SHARD', home: story.join() })
  assert.equal(shard, 4)
  story.moveSlots(slotsOf(MOVING), shard)
  story.pass(500)
  const to = await story.run(agent.round(true))
  assert.equal(agent.gaps, 0)
  for (let at = from; at <= to; at += 100) await story.expect({ at }, at - 1, at + 1)
})

test('a leader that has been replaced gives no end', async () => {
  const story = new BackupScenario('old leader')
  for (const shard of story.map.shards.keys()) story.lead(shard, 1)
  const agent = story.agent()
  await story.run(agent.round(true))
  story.cluster.machine(1).process?.pause()
  story.cluster.network.filters.push((from, to, envelope) =>
    from === 1 || to === 1 ? null : envelope,
  )
  story.pass(5_000)
  const client = story.client()
  client.prefer(MOVING, story.leaderOf(SOURCE))
  assert.equal(story.add(client, MOVING).outcome, 'ok')
  story.hidden.add(2).add(3)
  // Its clock has stood still, so it has no reason to doubt that it leads.
  for (const replica of story.node(1).replicas()) replica.tick = () => {}
  story.cluster.machine(1).process?.resume()
  await assert.rejects(story.run(agent.round(true)), /the meta shard cannot be read/)
})

test('the other shards are stored while one has no leader, in a point that is not complete', async () => {
  const story = new BackupScenario('no leader')
  const agent = story.agent()
  story.push('{b}', 50)
  const time = await story.run(agent.round(true))
  let isCut = true
  story.cluster.network.filters.push((_from, _to, envelope) => {
    const others = ({ shard }) => !isCut || shard !== SOURCE
    return { ...envelope, messages: envelope.messages.filter(others) }
  })
  await assert.rejects(story.run(agent.round(true)), /shard 2 cannot be read/)
  const point = await story.catalog.point(2)
  assert.equal(point.isComplete, false)
  assert.notEqual(point.shards[story.ownerOf('{b}')].section, null)
  assert.equal((await momentOf(story.catalog, {})).time, time)
  isCut = false
  story.pass(3_000)
  const to = await story.run(agent.round(true))
  assert.deepEqual(
    (await spansOf(story)).map(span => [span.from, span.to]),
    [[time, to]],
  )
})

test('pins keep the log while the store is down, and give it up at their limit', async () => {
  const story = new BackupScenario('pins', { storage, pinBytes: 256 * KiB })
  const agent = story.agent()
  const used = () => story.node(1).storage.usedBytes
  const write = (count: number) => {
    const client = story.client()
    for (let i = 0; i < count; i += 1) story.ask(client, ['SET', MOVING, 'v'.repeat(2 * KiB)])
  }
  story.push(STAYING, 100)
  const from = await story.run(agent.round(true))
  story.failing = 1
  write(60)
  await assert.rejects(story.run(agent.round(true)), /the store has failed/)
  story.failing = 0
  const before = await story.run(agent.round(true))
  assert.equal(agent.gaps, 0)

  write(400)
  assert.ok(used() < 256 * KiB, `${used()} bytes`)
  const after = await story.run(agent.round(true))
  assert.equal(agent.gaps, 1)
  const spans = (await spansOf(story)).map(span => [span.from, span.to, span.gap])
  assert.deepEqual(spans, [
    [from, before, null],
    [after, after, 'shard 2 was compacted'],
  ])
  await story.expect({}, after - 1, Infinity)
  await story.expect({ at: before }, before - 1, before + 1)
  const [a, b] = [before, after].map(time => new Date(time).toISOString())
  await assert.rejects(
    namingTimes(story.catalog, () => momentOf(story.catalog, { at: before + 1 })),
    new RegExp(`in a gap, because shard 2 was compacted[^]* to ${a}\\n  ${b}$`),
  )

  // The other shards need the second point still, but only their own entries in it.
  const second = await story.catalog.point(2)
  const bytes = story.objects.get(`${story.map.clusterId}/${pointName(2)}`)
  bytes[second.headerBytes + second.shards[SOURCE].section.offset] ^= 1
  assert.ok(firstNeeded((await momentOf(story.catalog, {})).end) <= 2)
  const left = await verify(story.catalog, true, () => {})
  assert.deepEqual([left.damage.length, left.spans.map(({ to }) => to)], [1, [from, after]])
  await story.expect({}, after - 1, Infinity)
})

test('a pinned shard takes no more snapshots than another', async () => {
  const snapshotsOf = async (isPinned: boolean) => {
    const story = new BackupScenario('storm', {
      storage: { ...storage, snapshotLogBytes: 64 * KiB },
    })
    if (isPinned) await story.run(story.agent().round(true))
    const client = story.client()
    const indexes = new Set()
    for (let i = 0; i < 200; i += 1) {
      story.ask(client, ['SET', MOVING, 'v'.repeat(4 * KiB)])
      indexes.add(story.node(1).storage.snapshots.newest(SOURCE)?.index)
    }
    return indexes.size
  }
  assert.ok((await snapshotsOf(true)) <= (await snapshotsOf(false)) + 1)
})

test('a sparse backup pins nothing, and restores its points', async () => {
  const story = new BackupScenario('sparse', { storage })
  const agent = story.agent({ isSparse: true })
  story.push(MOVING, 5, 100)
  const times: number[] = []
  for (let i = 0; i < 3; i += 1) {
    story.pass(1_000)
    times.push(await story.run(agent.round(true)))
  }
  const lastStored = (await story.catalog.point(3)).shards[SOURCE].last
  const log = story.node(1).storage.shard(SOURCE)
  story.until('the next snapshot', () => log.snapshot().index > lastStored)
  story.pass(200)
  assert.ok(log.firstIndex() > lastStored + 1)
  assert.deepEqual(
    (await spansOf(story)).map(span => [span.from, span.to]),
    times.map(time => [time, time]),
  )
  assert.equal(agent.gaps, 0)
  for (const at of times) await story.expect({ at }, at - 1, at + 1)
})

for (const more of [0, 40])
  test(`a return to old data directories is a gap, after ${more} more writes`, async () => {
    const story = new BackupScenario('old data')
    const { cluster } = story
    const agent = story.agent()
    const set = (count: number) => {
      const client = story.client()
      for (let i = 0; i < count; i += 1) story.ask(client, ['SET', MOVING, `${count}`])
    }
    const images = cluster.machines.map(({ disk }) => disk.clone(SHELF))
    await story.run(agent.round(true))
    set(20)
    const before = await story.run(agent.round(true))
    // The invariants of a cluster do not hold across this.
    cluster.scheduler.afterEvent = null
    Object.assign(cluster.network, { onSend: () => {}, onAccept: () => {} })
    cluster.invariants.began = () => {}
    for (const id of cluster.nodes) cluster.crash(id, 'kill')
    for (const { id, disk } of cluster.machines) disk.restore(images[id - 1], 'files')
    for (const id of cluster.nodes) cluster.start(id)
    story.until('all are ready', () => cluster.machines.every(({ isReady }) => isReady))
    set(more)
    const after = await story.run(agent.round(true))
    const { spans, damage } = await verify(story.catalog, true, () => {})
    assert.deepEqual([damage, spans.map(({ to }) => to)], [[], [before, after]])
    assert.match(spans[1].gap, /has another history/)
  })

test('retention keeps the time that it is told to, and a damaged head starts a new chain', async () => {
  const story = new BackupScenario('retention', { storage })
  const agent = story.agent({ baseAfterMs: 1_000 })
  story.push(MOVING, 50)
  let time = 0
  for (let i = 0; i < 16; i += 1) {
    story.pass(400)
    time = await story.run(agent.round(true))
    await story.run(agent.renewBases(false))
  }
  const countOf = async (folder: string) => (await story.catalog.list(folder)).length
  const bases = await countOf(`bases/${SOURCE}/`)
  await prune(story.catalog, 2_000)
  assert.ok((await countOf('points/')) < 12 && (await countOf(`bases/${SOURCE}/`)) < bases)
  const { spans, damage } = await verify(story.catalog, true, () => {})
  assert.deepEqual([damage, spans.length], [[], 1])
  assert.ok(spans[0].from <= time - 2_000 && spans[0].from > time - 4_000)
  await story.expect({ at: spans[0].from }, spans[0].from - 1, spans[0].from + 1)
  await assert.rejects(
    momentOf(story.catalog, { at: spans[0].from - 1 }),
    /before the backup begins/,
  )

  const { newest } = await story.catalog.extent()
  const name = [...story.objects.keys()].find(each =>
    each.endsWith(`points/${`${newest}`.padStart(12, '0')}`),
  )
  story.objects.get(name)[20] ^= 1
  await assert.rejects(momentOf(story.catalog, {}), Damage)
  time = await story.run(agent.round(true))
  await story.expect({}, time - 1, Infinity)
})

test('a quiet shard that is stored keeps no log, and goes on without a gap', async () => {
  const story = new BackupScenario('quiet', { storage })
  const agent = story.agent()
  const client = story.client()
  await story.run(agent.round(true))
  story.ask(client, ['SET', '{b}', 'v'.repeat(300 * KiB)])
  for (let i = 0; i < 200; i += 1) {
    if (i % 10 === 0) await story.run(agent.round(true))
    story.ask(client, ['SET', MOVING, 'v'.repeat(8 * KiB)])
  }
  const { usedBytes } = story.node(1).storage
  assert.ok(usedBytes < 1024 * KiB, `${usedBytes} bytes`)
  story.ask(client, ['SET', '{b}', 'v'])
  await story.run(agent.round(true))
  assert.equal(agent.gaps, 0)
})

test('a store that is emptied under an agent gets a whole backup again', async () => {
  const story = new BackupScenario('emptied')
  const agent = story.agent()
  story.push(MOVING, 50)
  for (let i = 0; i < 3; i += 1) await story.run(agent.round(true))
  story.objects.clear()
  const time = await story.run(agent.round(true))
  assert.deepEqual((await verify(story.catalog, true, () => {})).damage, [])
  await story.expect({}, time - 1, Infinity)
})
