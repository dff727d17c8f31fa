// The mover between a played table and a played cluster, from seeds. Transactions overlap, streams fail, answers get
// lost, rows are locked and queries fail. Each row must become one job, in the order of its key.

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

  lockerOf = async () => null
  notePartitions = async () => {}
}

/** The cluster and its client, which learns of partitions by its first job. */
class PlayedSender {
  stored = new Set()
  down = new Set()
  #answered = new Set()
  #known = new Set()
  #flying = new Set()

  constructor(world) {
    this.world = world
  }

  partitionsOf = queue => (this.#known.has(queue) ? STREAMS[queue] : 0)
  jobOf = row => ({ row, job: { to: { name: row.queue }, partitionBy: row.key } })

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
        this.stored.add(row)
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

  constructor(seed) {
    this.random = new Prng(seed)
    this.load = this.pick([0.1, 0.2, 0.5])
  }

  chance = share => this.random.below(1_000) < 1_000 * share
  pick = list => list[this.random.below(list.length)]

  async pass(ms, signal) {
    for (const end = this.now + ms; this.now < end; ) {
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

async function run(seed) {
  const world = new World(seed)
  const { table, sender } = world
  const clock = { monotonic: () => world.now, sleep: (ms, signal) => world.pass(ms, signal) }
  const jobs = new Counter('jobs', '')
  const troubles = new Troubles(new Counter('errors', ''), clock, () => {})
  const settler = new Settler({ table, troubles, jobs, clock, say: assert.fail })
  const mover = new Mover({ table, sender, settler, troubles, clock, hasLock: () => true })
  const runUntil = async isDone => {
    for (const end = world.now + 600_000; !isDone(); ) {
      assert.ok(world.now < end, 'rows wait for no reason')
      if (world.isTroubled && world.chance(0.01)) await mover.halt(world.chance(0.5))
      await mover.step().catch(error => assert.ok(error instanceof DatabaseFailure, error))
    }
  }
  await runUntil(() => world.now > 60_000)
  world.isTroubled = false
  for (const writer of KEYS) table.commit(writer)
  await runUntil(() => table.rows.every(row => sender.down.has(streamOf(row))))
  sender.down.clear()
  await runUntil(() => table.rows.length === 0 && mover.sidings === 0)
  assert.equal(jobs.value, table.committed.length)
  for (const { queue, key } of KEYS) {
    const own = rows =>
      rows.filter(it => it.queue === queue && it.key === key).map(it => it.position)
    assert.deepEqual(own([...sender.stored]), own(table.committed))
  }
}

test('each row becomes one job in the order of its key, and streams that are down hold up no others', async () => {
  for (let seed = 1; seed <= (IS_FULL ? 2_000 : 60); seed += 1)
    await run(seed).catch(error => assert.fail(`seed ${seed}: ${error.stack}`))
})
