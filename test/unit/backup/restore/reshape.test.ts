// A queue with a random past gets another form, and is joined with a live queue that has one too.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pastKeys } from '../../../../src/backup/restore/past-keys.ts'
import { reshape } from '../../../../src/backup/restore/reshape.ts'
import { FENCE_LEVEL, LEVELS, SHARED_QUEUES_LEVEL } from '../../../../src/base/level.ts'
import { Layout } from '../../../../src/broker/jobs/layout.ts'
import { readGlob } from '../../../../src/machine/glob.ts'
import { ALL_SLOTS } from '../../../../src/machine/slot-states.ts'
import { Prng } from '../../../sim/prng.ts'
import { repeats } from '../../../support/full.ts'
import { LoadingShard, storedKey, storedOf } from '../../machine/load/loading-shard.ts'

const GROUPS = ['workers', 'audit']
const COUNTS = [0, 1, 2, 3, 8]
const LEASE_MS = 1_000

type Entry = { readonly key: string; readonly id: string; readonly data: string }

/** One side of the restore. The data of a job is its side, its order and its number. */
class Side {
  readonly shard: LoadingShard
  readonly layout: Layout
  /** By group, in the order of the adds. */
  readonly unfinished = new Map(GROUPS.map(group => [group, new Set<string>()]))

  constructor(level: number, count: number, now: number, random: Prng) {
    this.shard = new LoadingShard(level)
    this.layout = new Layout('q', count)
    this.shard.now = now
    const keepFinished = random.pick([0, 5, 1_000])
    const settings = JSON.stringify({ groups: ['audit'], keepFinished })
    if (count > 0) this.shard.lines(`XJOB CREATE q ${count} ${settings}`)
    for (const key of this.layout.keys) {
      this.shard.lines(`XJOB DEFINE ${key} ${settings}`)
      for (const group of GROUPS)
        this.shard.lines(
          `XGROUP CFGSET ${key} ${group} LEASE ${LEASE_MS} MAXDELIVERIES 0 BACKOFF 0 0`,
        )
    }
  }

  live(name: string, random: Prng, finishesAll = false): void {
    for (let n = 0, steps = random.below(120); n < steps; n += 1) {
      this.shard.now += random.below(2)
      const order = `o${random.below(6)}`
      const data = `${name}-${order}-${n}`
      const key = this.layout.keys[this.layout.indexOf(order)] as string
      this.shard.lines(`XADD ${key} * data ${data} order ${order}`)
      for (const jobs of this.unfinished.values()) jobs.add(data)
      const group = random.pick(GROUPS)
      for (const entry of this.read(random.pick(this.layout.keys), group, 2))
        if (finishesAll || random.below(8) > 0) this.finish(group, entry)
    }
  }

  read(key: string, group: string, count: number): Entry[] {
    const reply = this.shard.lines(`XREADGROUP GROUP ${group} c COUNT ${count} STREAMS ${key} >`)
    const words = JSON.stringify(reply).matchAll(/"(\d+-\d+)",\["data","([^"]+)"/g)
    return Array.from(words, ([, id = '', data = '']) => ({ key, id, data }))
  }

  finish(group: string, { key, id, data }: Entry): void {
    this.shard.lines(`XACK ${key} ${group} ${id}`)
    this.unfinished.get(group)?.delete(data)
  }

  /** Ends all leases, and runs the jobs that are left. */
  drain(group: string): string[] {
    const done: string[] = []
    for (const key of this.layout.keys) {
      const pending = this.shard.lines(`XPENDING ${key} ${group} - + 1000`) as string[][]
      for (const [id] of pending) this.shard.lines(`XNACK ${key} ${group} FAIL IDS 1 ${id}`)
      for (let idle = 0; idle < 3; idle += 1)
        for (const entry of this.read(key, group, 3)) {
          this.finish(group, entry)
          done.push(entry.data)
          idle = 0
        }
    }
    return done
  }
}

function restore(old: Side, live: Side): void {
  const filter = { time: old.shard.now, patterns: [readGlob('*')] }
  const to = { database: 0, name: 'q', count: live.layout.partitions }
  const keys = reshape([...pastKeys(old.shard.machine, ALL_SLOTS, filter)], to, live.shard.level)
  assert.ok(typeof keys !== 'string')
  for (const { record } of keys)
    assert.ok(Array.isArray(live.shard.put(storedKey(record.key, storedOf(record.value), 'join'))))
}

const byOrder = (jobs: Iterable<string>) =>
  Object.groupBy(jobs, data => data.slice(0, data.lastIndexOf('-')))

test('each group gets what it has finished on neither side, once and in order', () => {
  let total = 0
  for (let seed = 0; seed < repeats(400); seed += 1) {
    const random = new Prng(`reshape/${seed}`)
    const level = random.pick([SHARED_QUEUES_LEVEL, LEVELS.max])
    const old = new Side(level, random.pick(COUNTS), 1_000_000, random)
    const live = new Side(level, random.pick(COUNTS), 2_000_000, random)
    old.live('old', random)
    // Earlier levels forget a job that runs during any join, and then fails.
    live.live('new', random, level < FENCE_LEVEL)
    live.shard.begin({ isExclusive: false })
    restore(old, live)
    live.shard.restart()
    for (const group of GROUPS) {
      const wanted = [old, live].flatMap(side => [...(side.unfinished.get(group) ?? [])])
      assert.deepEqual(byOrder(live.drain(group)), byOrder(wanted), `seed ${seed}, ${group}`)
      total += wanted.length
      // Another attempt comes when one group, and then both, have finished the old jobs.
      restore(old, live)
      assert.deepEqual(live.drain(group), [], `seed ${seed}, ${group}`)
    }
  }
  assert.ok(total > 1_000)
})

/** Both sides keep finished jobs, and a job dies at its first failure. The old one has `count` partitions. */
function sides(count: number, liveCount: number): [old: Side, live: Side] {
  const all = [count, liveCount].map(
    (n, i) => new Side(LEVELS.max, n, (i + 1) * 1_000_000, new Prng('sides')),
  ) as [Side, Side]
  for (const { shard, layout } of all)
    for (const key of layout.keys)
      shard.lines(`XJOB DEFINE ${key} {"keepFinished":1000,"maxDeliveries":1}`)
  all[1].shard.begin({ isExclusive: false })
  return all
}

/** Adds a job, and lets it die. @returns its entry */
function addDead(side: Side, key: string, data: string): Entry {
  side.shard.lines(`XADD ${key} * data ${data}`)
  const [entry] = side.read(key, 'workers', 1) as [Entry]
  side.shard.lines(`XNACK ${key} workers FAIL IDS 1 ${entry.id}`)
  return entry
}

test('the retry of a dead job hides no job that had the same ID in another partition', () => {
  for (const isGone of [false, true]) {
    const [old, live] = sides(2, 0)
    const [first, second] = old.layout.keys as [string, string]
    old.shard.lines(`XADD ${first} * data waiting`)
    const { id } = addDead(old, second, 'dead')
    if (isGone) old.shard.lines(`XDEL ${second} ${id}`)
    restore(old, live)
    assert.equal(live.shard.lines('XGROUP REDRIVE q workers'), 1)
    assert.deepEqual(live.drain('workers'), ['waiting', 'dead'])
    live.shard.lines('XGROUP SETID q workers 0')
    assert.deepEqual(live.drain('workers'), ['waiting', 'dead'])
  }
})

test('a replay and a new group get a job once that was retried before the backup', () => {
  for (const [count, liveCount] of [
    [2, 0],
    [0, 3],
  ] as const) {
    const [old, live] = sides(count, liveCount)
    const key = old.layout.keys[0] as string
    addDead(old, key, 'retried')
    old.shard.lines(`XGROUP REDRIVE ${key} workers`)
    assert.deepEqual(old.drain('workers'), ['retried'])
    for (const each of live.layout.keys)
      live.shard.lines(`XJOB DEFINE ${each} {"groups":["fresh"]}`)
    restore(old, live)
    live.shard.restart()
    assert.deepEqual(live.drain('workers'), [])
    for (const group of [...GROUPS, 'fresh']) {
      for (const each of live.layout.keys) live.shard.lines(`XGROUP SETID ${each} ${group} 0`)
      assert.deepEqual(live.drain(group), ['retried'], group)
    }
  }
})

test('the id of an ordered job whose entry is gone stops a duplicate, if the new count divides the old one', () => {
  const [old, live] = sides(8, 4)
  const add = ({ shard, layout }: Side, n: number): unknown =>
    shard.lines(
      `XADD ${layout.keys[layout.indexOf(`o${n}`)]} JOB 86400000 * data d${n} id j${n} order o${n}`,
    )
  for (let n = 0; n < 16; n += 1) add(old, n)
  assert.equal(old.drain('workers').length, 16)
  for (const key of old.layout.keys) old.shard.lines(`XTRIM ${key} MAXLEN 0`)
  restore(old, live)
  for (let n = 0; n < 16; n += 1) add(live, n)
  assert.deepEqual(live.drain('workers'), [])
})
