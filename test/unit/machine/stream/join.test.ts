// Joins of an old copy with a stream that was made again or trimmed, through a load.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JOIN_LEVEL } from '../../../../src/base/level.ts'
import type { IfExists } from '../../../../src/machine/load/frames.ts'
import type { Stream } from '../../../../src/machine/stream/stream.ts'
import { Prng } from '../../../sim/prng.ts'
import { LoadingShard, type Stored, storedKey } from '../load/loading-shard.ts'
import { snapshotBytes } from '../run.ts'
import { assertSound } from '../soundness.ts'

const { SLOTCAST_JOIN_HISTORIES = '60' } = process.env
const DAY_MS = 86_400_000

type Job = { readonly id: string; readonly n: string; readonly order: string | undefined }

const fieldOf = (reply: unknown, name: string): unknown =>
  (reply as unknown[])[(reply as unknown[]).indexOf(name) + 1]

const worker = (group = 'g', keep = 0): string[] => [
  `XGROUP CREATE s ${group} 0 MKSTREAM`,
  `XGROUP CFGSET s ${group} LEASE ${DAY_MS} BACKOFF 50 50 ORDERBY order`,
  `XCFGSET s MAXLEN ${keep} ACKED`,
]
const adds = (...ns: readonly number[]): string[] => ns.map(n => `XADD s * n ${n}`)

class Live extends LoadingShard {
  constructor(...lines: readonly string[]) {
    super(JOIN_LEVEL)
    this.begin({ isExclusive: false })
    this.lines(...lines)
  }

  /** Deletes all keys, and runs `lines` a moment later. @returns what `key` was */
  lose(key: string, ...lines: readonly string[]): Stored {
    const old = this.stored(key)
    this.now += 1
    this.lines('FLUSHALL', ...lines)
    return old
  }

  /** @returns whether it counts as loaded */
  join(old: Stored, key = 's', ifExists: IfExists = 'join'): boolean {
    const { loaded } = this.machine.load.state
    this.put(storedKey(key, old, ifExists))
    assert.equal(this.machine.load.state.flaw, '')
    return this.machine.load.state.loaded > loaded
  }

  due(key: string): void {
    this.lines(`slotcast.due ${key} 1000`)
  }

  read(group: string, count: number, from = '>'): Job[] {
    const reply = this.lines(`XREADGROUP GROUP ${group} c COUNT ${count} STREAMS s ${from}`)
    const entries: [string, string[]][] = Array.isArray(reply) ? reply[1] : []
    return entries.map(([id, [, n = '', , order]]) => ({ id, n, order }))
  }

  drain(group = 'g'): string {
    const done: string[] = []
    for (let [job] = this.read(group, 1); job !== undefined; [job] = this.read(group, 1)) {
      this.lines(`XACK s ${group} ${job.id}`)
      done.push(job.n)
    }
    return done.join(' ')
  }
}

function checkHistory(seed: number): void {
  const random = new Prng(`join/${seed}`)
  const keep = random.pick([0, 0, 3, -1])
  const isPlain = seed % 5 === 0
  const groups = isPlain ? ['plain'] : ['a', 'b', 'plain']
  const start = [
    'XGROUP CREATE s plain 0 MKSTREAM',
    ...(isPlain ? [] : [...worker('a', keep), ...worker('b', keep)]),
  ]
  const shard = new Live(...start)
  shard.machine.keyspace.shared.blockEntries = 4
  const done: string[] = []
  let added = 0
  const finish = (group: string, { id, n }: Job): void => {
    shard.lines(`XACK s ${group} ${id}`)
    done.push(`${group} ${n}`)
  }
  const play = (steps: number): void => {
    for (let left = steps; left > 0; left -= 1) {
      const [dice, group] = [random.below(10), random.pick(groups)]
      const leased = shard.read(group, 999, '0')
      const orders = leased.flatMap(({ order }) => (group === 'plain' ? [] : (order ?? [])))
      assert.equal(new Set(orders).size, orders.length, `seed ${seed}: one job of a key at a time`)
      if (dice < 3) shard.lines(`XADD s * n ${added++}${random.pick(['', ' order x', ' order y'])}`)
      else if (dice < 6) shard.read(group, 2)
      else if (leased.length === 0) shard.due('s')
      else if (dice < 9 || group === 'plain') finish(group, random.pick(leased))
      else shard.lines(`XNACK s ${group} FAIL IDS 1 ${random.pick(leased).id}`)
      if (random.chance(0.2)) shard.now += 5
    }
  }
  shard.lines(`XADD s * n ${added++}`)
  shard.now += 1
  for (let round = 0; round < 3; round += 1) {
    play(random.pick([3, 50]))
    // The clock may stand, so that new entries get the IDs of old ones.
    const old = shard.stored('s')
    shard.lines('DEL s', ...start)
    play(random.pick([0, 10, 50]))
    const [before, cut] = [snapshotBytes(shard.machine), shard.machine.snapshot()]
    assert.ok(shard.join(old), `seed ${seed}`)
    const chunks: Buffer[] = []
    for (let chunk = cut.next(4096); chunk !== null; chunk = cut.next(4096))
      chunks.push(Buffer.from(chunk))
    cut.close()
    assert.ok(Buffer.concat(chunks).equals(before), `seed ${seed}: the cut has changed`)
    assertSound((shard.machine.keyspace.inspect('s') as Stream).copy())
    if (random.chance(0.5)) shard.restart()
    if (!isPlain) shard.lines(`XCFGSET s MAXLEN ${keep} ACKED`)
    play(random.pick([0, 20]))
    assert.equal(shard.join(old), false)
    for (const info of shard.lines('XINFO GROUPS s') as unknown[]) {
      const finished = done.filter(each => each.startsWith(`${fieldOf(info, 'name')} `)).length
      const open = Number(fieldOf(info, 'lag')) + Number(fieldOf(info, 'pending'))
      assert.equal(open, added - finished, `seed ${seed}: lag`)
    }
  }
  shard.now += 100
  for (const group of groups) {
    for (const job of shard.read(group, 999, '0')) finish(group, job)
    for (const n of shard.drain(group).match(/\d+/g) ?? []) done.push(`${group} ${n}`)
  }
  const all = groups.flatMap(group => Array.from({ length: added }, (_, n) => `${group} ${n}`))
  assert.deepEqual(done.sort(), all.sort(), `seed ${seed}`)
  shard.due('s')
  if (keep === 0 && !isPlain) assert.equal(shard.lines('XLEN s'), 0, `seed ${seed}`)
}

test('through losses and joins, each group finishes each entry exactly once', () => {
  for (let seed = 0; seed < Number(SLOTCAST_JOIN_HISTORIES); seed += 1) checkHistory(seed)
})

test('jobs that no worker had seen run, in the order of their key', () => {
  const shard = new Live(...adds(1, 2, 3).map(line => `${line} order x`))
  const old = shard.lose('s', ...worker(), ...adds(4))
  assert.equal(shard.drain(), '4')
  shard.lines('XADD s * n 5 order x')
  shard.join(old)
  assert.equal(shard.drain(), '1 2 3 5')
})

test('a pause, a backoff and the count of deliveries come back, and newer settings stay', () => {
  const shard = new Live(...worker(), ...adds(1, 2))
  const [{ id }] = shard.read('g', 1) as [Job]
  shard.lines(`XNACK s g FAIL IDS 1 ${id} DELAY 500`, 'XGROUP CFGSET s g PAUSE -1 PREFETCH 7')
  shard.join(shard.lose('s', ...worker(), 'XGROUP CFGSET s g LEASE 9000', ...adds(3)))
  assert.equal(shard.drain(), '')
  const settings = shard.lines('XGROUP CFGSET s g PAUSE 0', 'XINFO SETTINGS s g')
  assert.deepEqual([fieldOf(settings, 'lease'), fieldOf(settings, 'prefetch')], [9000, 7])
  assert.equal(shard.drain(), '2 3')
  assert.deepEqual(shard.lines('XPENDING s g - + 9'), [[id, '', -1, 1]])
  shard.now += 500
  assert.equal(shard.drain(), '1')
})

test('delayed entries arrive once, and a schedule that was added again is not doubled', () => {
  const later = (how: string, n: number): string => `XADD s ${how} * n ${n}`
  const shard = new Live(later('DELAY 100', 1), later('EVERY a 200', 2), later('EVERY b 210', 3))
  const old = shard.lose('{s}:later', ...worker(), later('EVERY a 220', 4), later('DELAY 230', 5))
  assert.ok(shard.join(old, '{s}:later'))
  shard.now += 300
  shard.due('{s}:later')
  assert.equal(shard.join(old, '{s}:later'), false)
  assert.deepEqual([shard.drain(), shard.lines('XLEN {s}:later')], ['1 3 4 5', 2])
})

test('a queue that has only gone on gets nothing, and a merge undoes its XTRIM once', () => {
  const shard = new Live(...worker(), ...adds(1, 2))
  const early = shard.stored('s')
  shard.drain()
  assert.deepEqual([shard.join(early), shard.join(early, 's', 'merge')], [false, false])
  shard.lines(...adds(3, 4, 5))
  const old = shard.stored('s')
  shard.lines('XTRIM s MAXLEN 1')
  assert.equal(shard.drain(), '5')
  assert.deepEqual([shard.join(old), shard.join(old, 's', 'merge')], [false, true])
  assert.equal(shard.drain(), '3 4')
  assert.equal(shard.join(old, 's', 'merge'), false)
})

test('a limit that would remove unfinished entries, and IDs that a client has given again, prevent a join', () => {
  const shard = new Live(...worker(), ...adds(1, 2))
  const old = shard.lose('s', ...adds(3), 'XCFGSET s MAXLEN 2')
  assert.equal(shard.join(old), false)
  shard.lines('XCFGSET s MAXLEN 3')
  assert.deepEqual([shard.join(old), shard.drain()], [true, '1 2 3'])
  const own = new Live('XADD s 1 n 1', 'XADD s 2 n 2')
  assert.equal(own.join(own.lose('s', 'XADD s 2 n 3')), false)
})

test('XGROUP SETID replays what a join would have skipped', () => {
  const shard = new Live(...adds(1))
  const old = shard.lose('s', ...worker('g', -1), ...adds(2))
  shard.drain()
  shard.join(old)
  shard.lines('XGROUP SETID s g 0')
  assert.equal(shard.drain(), '1 2')
})

test('only from its level on does a load know joins, and take a shard with blank streams for empty', () => {
  const old = new Live(...adds(1)).stored('s')
  const flawAt = (level: number, isExclusive: boolean, ifExists: IfExists): string => {
    const shard = new LoadingShard(level)
    shard.lines(...worker())
    shard.begin({ isExclusive })
    shard.put(storedKey('s', old, ifExists))
    return shard.machine.load.state.flaw
  }
  assert.equal(flawAt(JOIN_LEVEL, true, 'fail'), '')
  assert.match(flawAt(JOIN_LEVEL - 1, true, 'fail'), /not empty/)
  assert.match(flawAt(JOIN_LEVEL - 1, false, 'join'), /a KEY is malformed/)
  assert.match(flawAt(JOIN_LEVEL - 1, false, 'keep'), /part 7 of a stream is unknown/)
})
