// The mover between a played table and a played cluster, from seeds. Transactions overlap, streams fail, answers get
// lost, rows are locked and queries fail. Each row must become one job, in the order of its key. In a second
// test, some rows change jobs, and the relay crashes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { crc32 } from 'node:zlib'
import { Counter } from '../../../src/base/metrics.ts'
import { DatabaseFailure } from '../../../src/outbox/database-failure.ts'
import { Mover } from '../../../src/outbox/mover.ts'
import { Settler } from '../../../src/outbox/settler.ts'
import { verdictOf } from '../../../src/outbox/shipment.ts'
import { Troubles } from '../../../src/outbox/troubles.ts'
import { Prng } from '../../sim/prng.ts'
import { IS_FULL } from '../../support/full.ts'

const STREAMS = { plain: 1, other: 1, wide: 3 }
const KEYS = Object.keys(STREAMS).flatMap(queue => [...'abcde'].map(key => ({ queue, key })))
const streamOf = ({ queue, key }) => `${queue} ${crc32(key) % STREAMS[queue]}`
const isSameJob = (a, b) => a.queue === b.queue && a.columns.id === b.columns.id
const TICK_MS = 100

/** PostgreSQL, with one writer for each key. */
class PlayedTable {
  rows = []
  committed = []
  #open = new Map()
  #xid = 1
  #position = 0

  constructor(world) {
    this.world = world
  }

  write(writer) {
    const { chance } = this.world
    if (!this.#open.has(writer)) this.#open.set(writer, this.#xid++)
    const xid = this.#open.get(writer)
    for (let n = chance(0.1) ? 12 : 1; n > 0; n -= 1) {
      const position = String(++this.#position)
      this.rows.push({
        ...writer,
        position,
        insertedAt: '0',
        bytes: 1,
        queueHash: writer.queue,
        xid,
        columns: { id: writer.key },
        ...this.world.variation(),
      })
    }
    if (chance(0.6)) this.commit(writer)
  }

  commit(writer) {
    for (const row of this.rows) if (row.xid === this.#open.get(writer)) this.committed.push(row)
    this.#open.delete(writer)
  }

  async #query() {
    await this.world.pass(TICK_MS)
    if (this.world.isTroubled && this.world.chance(0.02)) throw new DatabaseFailure('played')
    const open = [...this.#open.values()]
    return { open, visible: this.rows.filter(row => !open.includes(row.xid)) }
  }

  async read(cursor, { only, hashes }) {
    const start = cursor.startIn('t')
    const { open, visible } = await this.#query()
    const snapshots = [...start.matchAll(/'0:(\d+):([\d,]*)'/g)]
    const isNew = ({ xid }) =>
      snapshots.some(([, xmax, xip]) => xid >= Number(xmax) || xip.split(',').includes(String(xid)))
    const from = Math.min(
      Number(/'(-?\d+)'::bigint/.exec(start)?.[1] ?? Infinity),
      Number(visible.find(isNew)?.position ?? Infinity),
    )
    const rows = visible
      .filter(row => Number(row.position) >= from && hashes.includes(row.queue) === only)
      .slice(0, 8)
    const cut = rows.length === 8 ? { rows: 8, last: rows.at(-1).position } : null
    const snapshot = `0:${this.#xid}:${open}`
    await this.world.pass(TICK_MS)
    return cursor.advance('server', snapshot, cut) ? rows : []
  }

  async fetch(wanted) {
    if (wanted.length === 0) return []
    const { visible } = await this.#query()
    return visible.filter(row => wanted.some(it => it.position === row.position))
  }

  async settle(verdicts, skipsLocks) {
    await this.#query()
    const named = this.rows.filter(row => verdicts.some(it => it.position === row.position))
    const locked = named.filter(row => this.world.isTroubled && row.position.endsWith('13'))
    if (locked.length > 0 && !skipsLocks) throw new DatabaseFailure('locked')
    this.rows = this.rows.filter(row => !named.includes(row) || locked.includes(row))
    return new Set(locked.map(row => row.position))
  }

  async behindOthers(asked) {
    const { visible } = await this.#query()
    const isBehind = row => visible.find(it => isSameJob(it, row)) !== row
    const named = visible.filter(row => asked.some(it => it.position === row.position))
    return new Set(named.filter(isBehind).map(row => row.position))
  }

  lockerOf = async () => null
  notePartitions = async () => {}
}

/** The cluster and its client, which learns of partitions by its first job. */
class PlayedSender {
  stored = new Set()
  down = new Set()
  misordered = []
  #answered = new Set()
  #known = new Set()
  #flying = new Set()

  constructor(world) {
    this.world = world
  }

  partitionsOf = queue => (this.#known.has(queue) ? STREAMS[queue] : 0)
  jobOf = row =>
    row.isChange
      ? { row, change: { queue: row.queue } }
      : { row, job: { to: { name: row.queue }, partitionBy: row.key } }

  /** A change is ordered against all rows of its job, in its first application and in each repetition. */
  #apply(row) {
    for (const other of this.world.table.committed)
      if (other !== row && (row.isChange || other.isChange) && isSameJob(row, other)) {
        const isEarlier = Number(other.position) < Number(row.position)
        if (this.stored.has(other) !== isEarlier)
          this.misordered.push([row.position, other.position])
      }
    this.stored.add(row)
  }

  change({ row }, signal) {
    const { promise, resolve } = Promise.withResolvers()
    const end = outcome => {
      this.#flying.delete(fly)
      resolve(outcome)
    }
    const fly = () => {
      const { chance, isTroubled } = this.world
      if (isTroubled && chance(0.5)) return
      const isDown = this.down.has(streamOf(row))
      if (!isDown) this.#apply(row)
      end(isDown || (isTroubled && chance(0.1)) ? new Error('played') : null)
    }
    signal.addEventListener('abort', () => end(new Error('aborted')))
    this.#flying.add(fly)
    return promise
  }

  crash() {
    for (const all of [this.#flying, this.#answered, this.#known]) all.clear()
  }

  ship(jobs) {
    for (const { row } of jobs) assert.ok(!this.#answered.has(row), `${row.position} is sent again`)
    const { promise: sent, resolve } = Promise.withResolvers()
    const left = jobs.map(({ row }) => row)
    const verdicts = []
    const giveUp = () => {
      this.#flying.delete(fly)
      resolve({
        verdicts,
        stop: left.length > 0 ? { job: { row: left[0] }, cause: new Error('played') } : null,
      })
    }
    const shipment = { jobs, sent, answers: 0, giveUp }
    const fly = () => {
      const { chance, isTroubled } = this.world
      if (isTroubled && chance(0.5)) return
      this.#known.add(left[0].queue)
      for (const row of left.filter(row => !this.down.has(streamOf(row)))) {
        this.#apply(row)
        if (isTroubled && chance(0.02)) return giveUp()
        this.#answered.add(row)
        verdicts.push(verdictOf(row, null))
        left.splice(left.indexOf(row), 1)
        shipment.answers += 1
      }
      if (left.length === 0 || chance(0.02)) giveUp()
    }
    this.#flying.add(fly)
    return shipment
  }

  tick() {
    for (const fly of this.#flying) fly()
  }
}

class World {
  now = 0
  isTroubled = true
  table = new PlayedTable(this)
  sender = new PlayedSender(this)

  constructor(seed, hasChanges) {
    this.hasChanges = hasChanges
    this.random = new Prng(`${seed}`)
    this.load = this.pick([0.1, 0.2, 0.5])
  }

  chance = share => this.random.below(1_000) < 1_000 * share
  pick = list => list[this.random.below(list.length)]

  /** The rows of one job have any ordering key, so they go to different streams. */
  variation = () => this.hasChanges && { key: this.pick([...'abcde']), isChange: this.chance(0.4) }

  async pass(ms, signal) {
    for (const end = this.now + ms; this.now < end;) {
      await turn()
      if (signal?.aborted) return
      this.now += TICK_MS
      this.sender.tick()
      if (!this.isTroubled) continue
      if (this.chance(this.load)) this.table.write(this.pick(KEYS))
      if (this.chance(0.02)) this.sender.down.add(streamOf(this.pick(KEYS)))
      if (this.chance(0.1)) this.sender.down.delete(streamOf(this.pick(KEYS)))
    }
  }
}

async function run(seed, hasChanges) {
  const world = new World(seed, hasChanges)
  const { table, sender } = world
  const clock = { monotonic: () => world.now, sleep: (ms, signal) => world.pass(ms, signal) }
  const jobs = new Counter('jobs', '')
  const troubles = new Troubles(new Counter('errors', ''), clock, () => {})
  const start = () => {
    sender.crash()
    const settler = new Settler({ table, troubles, jobs, clock, say: assert.fail })
    return new Mover({ table, sender, settler, troubles, clock, hasLock: () => true })
  }
  let mover = start()
  const runUntil = async isDone => {
    for (const end = world.now + 600_000; !isDone();) {
      assert.ok(world.now < end, 'rows wait for no reason')
      if (world.isTroubled && world.chance(0.01)) await mover.halt(world.chance(0.5))
      if (hasChanges && world.isTroubled && world.chance(0.05)) mover = start()
      await mover.step().catch(error => assert.ok(error instanceof DatabaseFailure, error))
    }
  }
  await runUntil(() => world.now > 60_000)
  world.isTroubled = false
  for (const writer of KEYS) table.commit(writer)
  if (!hasChanges) await runUntil(() => table.rows.every(row => sender.down.has(streamOf(row))))
  sender.down.clear()
  await runUntil(() => table.rows.length === 0 && mover.sidings === 0)
  assert.equal(jobs.value, table.committed.length)
  assert.deepEqual(sender.misordered, [])
  assert.equal(sender.stored.size, table.committed.length)
  for (const { queue, key } of KEYS) {
    // Only the transactions of one writer follow each other.
    const isOwn = it =>
      it.queue === queue && it.key === key && it.columns.id === key && !it.isChange
    const own = rows => rows.filter(isOwn).map(it => it.position)
    assert.deepEqual(own([...sender.stored]), own(table.committed))
  }
}

test('each row becomes one job in the order of its key, and streams that are down hold up no others', async () => {
  for (let seed = 1; seed <= (IS_FULL ? 2_000 : 60); seed += 1)
    await run(seed, false).catch(error => assert.fail(`seed ${seed}: ${error.stack}`))
})

test('no row of a job is sent before an earlier change or after a later one, although relays crash', async () => {
  for (let seed = 1; seed <= (IS_FULL ? 2_000 : 40); seed += 1)
    await run(seed, true).catch(error => assert.fail(`seed ${seed}: ${error.stack}`))
})
