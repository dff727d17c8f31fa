// A table of ids whose records are in extents: forecasts, damage, moves, full disks, and the packs of its index.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { flawsOf } from '../../src/machine/stream/extents/extent-file.ts'
import { mapOf } from '../support/delivery/answers.ts'
import { TableQueue } from '../support/delivery/table-queue.ts'
import { useSmallTables } from '../support/small-tables.ts'
import { framesOf, sentOf } from '../unit/machine/load/loading-shard.ts'
import { ExtentScenario, FOLLOWER, LEADER, STREAM } from './extent-scenario.ts'
import { TARGET } from './move-scenario.ts'
import { formatPlain } from './plain.ts'
import { Prng } from './prng.ts'

const Q = `${STREAM}er`
const TABLE = `${Q}:@jobs`
const HOUR = 3_600_000
const UNIQUE = 'id-unique unfinished'
const LOST = /DATALOSS/

class TableScenario extends ExtentScenario {
  #padding = 0

  constructor(name: string, storage = {}, knobs = {}) {
    super(name, storage, { blockEntries: 50, ...knobs })
    this.do(`XGROUP CREATE ${Q} workers 0 MKSTREAM`)
    this.do(`XGROUP CFGSET ${Q} workers LEASE ${HOUR} MAXDELIVERIES 2 BACKOFF 0 0`)
    this.do(`XCFGSET ${Q} MAXLEN 0 ACKED`)
  }

  /** The reply of the leader, which may be an error. */
  try(line: string) {
    return this.say(this.line(this.leaderOf(this.shard)), ...line.trim().split(/ +/))
  }

  do(line: string) {
    const reply = this.try(line)
    assert.doesNotMatch(formatPlain(reply), /ERR|DATALOSS|TRYAGAIN|OOM|MOVED/, line)
    return reply
  }

  adding(id: string, fields = '', options = ''): string {
    return `XADD ${Q} JOB ${HOUR} TABLE ${options} * data 1 id ${id} ${fields}`
  }

  fill(prefix: string, count: number, options = '', ms = HOUR) {
    const entries = Array.from({ length: count }, (_, i) => `2 data 1 id ${prefix}${i}`)
    return this.do(`XADDMANY ${Q} ${count} JOB ${ms} TABLE ${options} * ${entries.join(' ')}`)
  }

  /** Moves all records so far into extents, behind those of jobs that wait for an hour. */
  store(): void {
    this.fill(`pad${this.#padding++}-`, 260, `DELAY ${HOUR}`)
    this.pass(1_500)
  }

  take(count: number): string[] {
    const reply = this.do(`XREADGROUP GROUP workers w COUNT ${count} STREAMS ${Q} >`)
    return JSON.stringify(reply).match(/\d{13}-\d+(?=",\[)/g) ?? []
  }

  stateOf(id: string): unknown {
    const job = this.do(`XJOB GET ${Q} ID ${id}`)
    return job && mapOf(job).state
  }

  tableAt(node = LEADER) {
    return this.machineAt(node).keyspace.inspect(TABLE)
  }

  /** The extent with the oldest records. */
  get extent() {
    return this.tableAt().runs.stored()[0].extent
  }

  get unforeseen(): number[] {
    return this.running.map(node => this.node(node).extents.cache.counts.unforeseen)
  }

  expectAlive(): void {
    this.run('INCR', `${STREAM}count`)
    this.pass(500)
    this.cluster.invariants.compareStates(this.running)
    for (const node of this.running) assert.equal(this.cluster.machine(node).lives, 1)
  }
}

test('every step of a job has a forecast for its record', () => {
  const story = new TableScenario('forecasts')
  const unforeseen: string[] = []
  const step = (name: string, run: () => void): void => {
    story.store()
    const before = story.unforeseen
    run()
    story.pass(100)
    if (`${story.unforeseen}` !== `${before}`) unforeseen.push(name)
  }
  const adds = (line: string, outcome: number) => () => assert.equal(story.do(line)[1], outcome)
  story.fill('brief', 200, '', 1)
  story.do(`XACK ${Q} workers ${story.take(200).join(' ')}`)
  story.fill('j', 300)
  story.fill('late', 10, `DELAY ${HOUR}`)
  step('new', adds(story.adding('new'), 0))
  step('duplicate', adds(story.adding('j7'), 1))
  step('duplicate of strings', adds(story.adding('j7').replace('TABLE', ''), 1))
  step('duplicates', () => story.fill('j', 300))
  step('unique', adds(story.adding('j200', `${UNIQUE} id-request r`), 1))
  step('request', adds(story.adding('j200', `${UNIQUE} id-request r`), 1))
  step('replace', adds(story.adding('late0', 'id-replace 1', `DELAY ${HOUR}`), 2))
  const taken = story.take(280)
  step('acks', () => story.do(`XACK ${Q} workers ${taken.slice(0, 140).join(' ')}`))
  step('series', () => assert.equal(story.do(`XACK ${Q} workers SERIES ${taken[140]} 130`), 130))
  step('progress', () => story.do(`XCLAIM ${Q} workers w RENEW ${taken[270]} 1 half`))
  step('failure', () => story.do(`XNACK ${Q} workers FAIL IDS 1 ${taken[270]}`))
  step('death', () => story.do(`XNACK ${Q} workers FATAL IDS 2 ${taken[271]} ${taken[272]}`))
  step('retry', () => story.do(`XJOB RETRY ${Q} ID j271`))
  step('redrive', () => story.do(`XGROUP REDRIVE ${Q} workers`))
  step('promotion', () => story.do(`XJOB RETRY ${Q} ID late1`))
  step('remove', () => story.do(`XJOB REMOVE ${Q} ID j290`))
  step('remove a delayed job', () => story.do(`XJOB REMOVE ${Q} ID late2`))
  step('DEL', () => assert.equal(story.do(`DEL ${Q}:id:j3`), 1))
  step('lease', () => {
    story.do(`XGROUP CFGSET ${Q} workers LEASE 100 MAXDELIVERIES 1`)
    story.pass(1_000)
  })
  story.fill('soon', 150, 'DELAY 3000')
  step('arrival', () => story.pass(3_000))
  assert.deepEqual(
    ['j0', 'j269', 'j271', 'j272', 'j279', 'j290', 'soon149'].map(id => story.stateOf(id)),
    ['done', 'done', 'waiting', 'waiting', 'dead', null, 'waiting'],
  )
  const last = story.tableAt().topId()
  step('sweep', () => {
    story.do(`XJOB SHORTEN ${Q} 1`)
    story.until('it is swept', () => story.tableAt().firstId().seq > last.seq, 30_000)
  })
  assert.deepEqual(unforeseen, [])
  story.expectAlive()
})

test('a block of records that one replica has lost is repaired', () => {
  for (const node of [LEADER, FOLLOWER]) {
    const story = new TableScenario(`repair ${node}`)
    story.fill('j', 10)
    story.store()
    const { extent } = story
    story.damage(node, extent, 'block')
    assert.equal(story.do(story.adding('j1'))[1], 1)
    assert.equal(story.do(`XACK ${Q} workers ${story.take(10).join(' ')}`), 10)
    assert.equal(story.stateOf('j9'), 'done')
    story.pass(2_000)
    assert.deepEqual(flawsOf(extent, story.disk(node).bytes(story.pathOf(extent))), [])
    story.expectAlive()
  }
})

/** The records of the jobs j0 to j19 and late0 to late4 are lost everywhere, and nobody knows. */
function lost(name: string, part: 'block' | 'index' | 'file'): TableScenario {
  const story = new TableScenario(name)
  story.fill('j', 20)
  story.fill('late', 5, 'DELAY 8000')
  story.store()
  story.store()
  story.fill('other', 5)
  story.store()
  story.save()
  const { extent } = story
  for (const node of story.running) story.damage(node, extent, part)
  return story
}

/** Workers repeat a command that is refused. */
function insist(story: TableScenario, line: string, reply: unknown): void {
  for (let left = 3; left > 0 && LOST.test(formatPlain(story.try(line))); left -= 1)
    story.pass(1_500)
  assert.deepEqual(story.try(line), reply)
}

for (const part of ['block', 'index', 'file'] as const)
  test(`records that all replicas have lost make no duplicate, and their jobs go on (${part})`, () => {
    const story = lost(`lost ${part}`, part)
    const [first, second, third, ...rest] = story.take(25)
    insist(story, `XACK ${Q} workers ${first}`, 0)
    const length = story.do(`XLEN ${Q}`)
    for (const line of [
      story.adding('j5'),
      story.adding('j5').replace('TABLE', ''),
      story.adding('j5', UNIQUE),
      story.adding('late1', 'id-replace 1', 'DELAY 10'),
      `XADDMANY ${Q} 2 JOB 1000 TABLE * 2 data 1 id fresh 2 data 1 id j5`,
      `XJOB GET ${Q} ID j5`,
      `XJOB REMOVE ${Q} ID j5`,
      `GET ${Q}:id:j5`,
      `DEL ${Q}:id:j5`,
    ])
      assert.match(formatPlain(story.try(line)), LOST, line)
    assert.equal(story.do(`XLEN ${Q}`), length)
    assert.deepEqual(
      ['other1', 'fresh'].map(id => story.do(story.adding(id))[1]),
      [1, 0],
    )
    assert.equal(story.do(`XNACK ${Q} workers FAIL IDS 1 ${second}`), 1)
    assert.equal(story.do(`XNACK ${Q} workers FATAL IDS 1 ${third}`), 1)
    story.do(`XGROUP REDRIVE ${Q} workers`)
    assert.equal(story.do(`XACK ${Q} workers ${rest.join(' ')}`), 22)
    story.pass(8_000)
    assert.equal(story.do(`XACK ${Q} workers ${story.take(100).join(' ')}`), 8)
    assert.equal(story.stateOf('other4'), 'done')
    story.expectAlive()
  })

test('delayed jobs arrive although nobody has noticed the loss of their records', () => {
  const story = lost('arrivals', 'block')
  story.pass(12_000)
  assert.equal(story.take(100).length, 30)
  story.expectAlive()
})

test('leases end although nobody has noticed the loss of their records', () => {
  const story = lost('leases', 'block')
  story.take(25)
  story.do(`XGROUP CFGSET ${Q} workers LEASE 500 MAXDELIVERIES 1`)
  story.pass(5_000)
  assert.equal(story.do(`XLEN ${Q}:dead:workers`), 25)
  story.expectAlive()
})

test('the sweep waits at a lost block without a flood of entries, until the table is deleted', () => {
  const story = lost('sweep', 'block')
  const { extent } = story
  story.do(`XJOB SHORTEN ${Q} 1`)
  const { applied } = story.replica(LEADER, story.shard)
  story.pass(10_000)
  assert.ok(story.replica(LEADER, story.shard).applied - applied < 40)
  assert.equal(story.extent, extent)
  assert.match(formatPlain(story.try(`XRANGE ${TABLE} - + COUNT 1`)), LOST)
  assert.equal(story.do(`DEL ${TABLE}`), 1)
  assert.equal(story.do(story.adding('j5'))[1], 0)
  story.expectAlive()
})

test('a table with extents moves to another shard while jobs are added and done', () => {
  const story = new TableScenario('move')
  story.fill('j', 300)
  story.store()
  story.pad(4)
  story.begin()
  const ask = (line: string) => story.run(...line.trim().split(/ +/))
  let rounds = 0
  for (; story.shard !== TARGET || rounds < 5; rounds += 1) {
    assert.equal(ask(story.adding(`n${rounds}`))[1], 0)
    assert.equal(ask(story.adding(`j${299 - rounds}`))[1], 1)
    const read = ask(`XREADGROUP GROUP workers w COUNT 1 STREAMS ${Q} >`)
    assert.equal(ask(`XACK ${Q} workers ${JSON.stringify(read).match(/\d{13}-\d+/)}`), 1)
  }
  story.finishMove()
  for (let i = 0; i < rounds; i += 1) {
    assert.equal(story.stateOf(`j${i}`), 'done')
    assert.equal(story.do(story.adding(`n${i}`))[1], 1)
  }
  assert.ok(story.tableAt().storedBytes > 0)
  story.do(`XJOB SHORTEN ${Q} 1`)
  const { seq } = story.tableAt().firstId()
  story.until('the new shard sweeps', () => story.tableAt().firstId().seq > seq, 10_000)
})

test('nodes restart while a table is loaded into extents, and it joins a live one with extents', () => {
  const story = new TableScenario('load')
  const old = new TableQueue('old', 0)
  for (let i = 0; i < 1_000; i += 1) old.add(`old${i}`, { ms: 3_000 * 24 * HOUR })
  story.fill('live', 10)
  story.store()
  const load = mapOf(mapOf(story.run('SLOTCAST', 'LOAD', 'BEGIN', 'restore-x', 'SHARED')).load)
  let puts = 0
  const put = (fill: Parameters<typeof framesOf>[0]): void => {
    const words = ['SLOTCAST', 'LOAD', 'PUT', load.id, load.attempt, story.shard, ++puts]
    const args = [...words.map(String), framesOf(fill)]
    assert.equal(story.ask(story.user, args, { key: Q, repeatable: true }).outcome, 'ok')
  }
  put(frames => frames.key(0, Buffer.from(TABLE), 'stored stream', 0, 'join'))
  for (const [i, part] of sentOf(old.table).parts.entries()) {
    put(frames => frames.part(part))
    story.pass(600)
    if (i % 3 !== 2) continue
    const node = story.running[Math.floor(i / 3) % 3] as number
    story.save([node])
    story.cluster.crash(node, 'power')
    story.cluster.start(node)
    story.settle()
  }
  assert.ok(story.machineAt(LEADER).load.state.open.runs.storedBytes > 0)
  put(frames => frames.endKey())
  story.run('SLOTCAST', 'LOAD', 'END', `${load.id}`)
  for (const id of ['old0', 'old300', 'old640', 'old999', 'live0'])
    assert.equal(story.do(story.adding(id))[1], 1, id)
  story.settle()
  story.cluster.invariants.compareStates(story.running)
})

test('while the disks are full, an add is refused or has its record, and jobs end', () => {
  const story = new TableScenario('full disks')
  story.fill('j', 300)
  story.store()
  const taken = story.take(300)
  for (const node of story.running) story.fillDisk(node, 60_000)
  story.pass(3_000)
  assert.match(formatPlain(story.try(story.adding('refused'))), /disk/i)
  assert.equal(story.do(`XACK ${Q} workers ${taken.join(' ')}`), 300)
  assert.equal(story.stateOf('j299'), 'done')
  for (const node of story.running) story.disk(node).faults.quotaBytes = Infinity
  story.pass(5_000)
  assert.deepEqual(
    ['refused', 'j0'].map(id => story.do(story.adding(id))[1]),
    [0, 1],
  )
  story.expectAlive()
})

test('with over half of the memory used, a table still keeps its newest records for their acks', () => {
  const memory = { bytesMax: 2 ** 24, otherBytes: 0.6 * 2 ** 24, countsEntries: true }
  const memories = [memory, memory, memory]
  const story = new TableScenario('short', { extentBytes: 32_000 }, { memories })
  for (let round = 0; round < 20; round += 1) {
    story.fill(`j${round}-`, 200)
    story.pass(200)
    const { bytes, storedBytes } = story.tableAt().runs
    assert.ok(storedBytes === 0 || bytes - storedBytes >= 16_000, `${bytes - storedBytes} bytes`)
  }
  assert.ok(story.tableAt().storedBytes > 0)
})

const packsAt = (story: TableScenario, node: number): string[] =>
  story
    .disk(node)
    .paths()
    .filter(path => path.endsWith('.pack'))

for (const seed of [1, 2, 3])
  test(`snapshots that refer to packs outlast power cuts, full disks and transfers, seed ${seed}`, t => {
    t.after(useSmallTables({ hashes: 2 ** 42, records: 2 ** 30 }))
    const prng = new Prng(`packs ${seed}`)
    const story = new TableScenario(`packs ${seed}`, { snapshotLogBytes: 300 })
    const { cluster } = story
    const nodes = [...story.running]
    story.fill('first', 600)
    const ids = ['first0', 'first599']
    let mostPacks = 0
    for (let round = 0; round < 24; round += 1) {
      const node = prng.pick(nodes.filter(each => each !== story.leaderOf(story.shard)))
      const fault = prng.pick(['none', 'cut', 'cut', 'full', 'behind'])
      let steps = prng.below(12)
      if (fault === 'cut')
        story.cutPowerAt(node, (_, path) => path.includes('/snapshots') && steps-- === 0)
      if (fault === 'full') story.fillDisk(node, prng.below(30_000))
      if (fault === 'behind') cluster.crash(node, 'kill')
      const reply = formatPlain(story.fill(`j${round}-`, 20))
      // A node may still count as full.
      if (!reply.includes('MISCONF')) ids.push(`j${round}-19`)
      story.save([story.leaderOf(story.shard)])
      story.pass(200)
      Object.assign(story.disk(node).faults, { before: null, quotaBytes: Infinity })
      if (prng.chance(0.3)) for (const each of story.running) cluster.crash(each, 'power')
      for (const each of nodes) cluster.start(each)
      for (const each of nodes)
        assert.deepEqual(
          story
            .disk(each)
            .paths()
            .filter(path => path.endsWith('.damaged')),
          [],
        )
      story.settle()
      mostPacks = Math.max(mostPacks, packsAt(story, node).length)
    }
    assert.ok(mostPacks > 1 && ids.length > 12)
    story.pass(5_000)
    for (const id of ids) assert.equal(story.do(story.adding(id))[1], 1, id)
    cluster.invariants.compareStates(story.running)
  })

test('a replica whose pack is damaged is repaired by its leader', t => {
  t.after(useSmallTables({ hashes: 2 ** 42, records: 2 ** 30 }))
  const story = new TableScenario('damaged pack')
  for (const prefix of ['a', 'b']) {
    story.fill(prefix, 300)
    story.save()
  }
  story.cluster.crash(FOLLOWER, 'kill')
  story.disk(FOLLOWER).fail(packsAt(story, FOLLOWER)[0])
  story.cluster.invariants.damaged(FOLLOWER)
  story.cluster.start(FOLLOWER)
  story.awaitInstall(FOLLOWER)
  story.settle()
  story.cluster.invariants.compareStates(story.running)
})

for (const damage of ['fail', 'flipBit'] as const)
  test(`a quiet leader that cannot read a pack (${damage}) writes it again for a late follower`, t => {
    t.after(useSmallTables({ hashes: 2 ** 42, records: 2 ** 30 }))
    const story = new TableScenario('unreadable pack')
    story.cluster.crash(FOLLOWER, 'kill')
    story.fill('a', 300)
    story.pass(5_000)
    story.save()
    for (const node of story.running) story.disk(node)[damage](packsAt(story, node).at(-1), 9)
    story.cluster.start(FOLLOWER)
    story.awaitInstall(FOLLOWER)
    story.settle()
    story.cluster.invariants.compareStates(story.running)
  })
