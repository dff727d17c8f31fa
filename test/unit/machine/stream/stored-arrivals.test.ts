// Arrivals from extents, on a machine whose cache keeps nothing.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STORED_DELAYS_LEVEL } from '../../../../src/base/level.ts'
import { ExtentCache } from '../../../../src/machine/stream/extents/extent-cache.ts'
import type { Stream } from '../../../../src/machine/stream/stream.ts'
import { Prng } from '../../../sim/prng.ts'
import { commandOf, Leader, payloadOf } from '../../../support/delivery/leader.ts'
import { StoredMachine } from '../../../support/memory-extents.ts'

class StoredLeader extends Leader {
  capacity = 0
  waits = 0
  readonly stored = new StoredMachine(
    new ExtentCache({ capacity: () => this.capacity, onWanted: () => {} }),
  )
  pinnedMax = 0

  constructor(level = STORED_DELAYS_LEVEL) {
    super()
    this.machine = Object.assign(this.stored.machine, { calendar: this.machine.calendar })
    this.level = level
  }

  override apply(commands: readonly Buffer[]) {
    const outcomes = []
    this.index += 1
    this.machine.begin(
      payloadOf(this.now, commands, this.level, this.grant),
      this.index,
      outcomes,
      1,
    )
    while (!this.machine.resume(10)) {
      this.waits += Number(this.machine.isStalled)
      this.stored.load()
      this.pinnedMax = Math.max(this.pinnedMax, this.stored.cache.pinnedBytes)
    }
    return outcomes
  }

  close(bytes: number): void {
    this.run(`slotcast.close {q}:later ${this.index.toString(16).padStart(16, '0')} ${bytes}`)
  }

  get later(): Stream {
    return this.machine.keyspace.inspect('{q}:later') as Stream
  }
}

test('arrivals and cancellations in any order read only what their forecasts name', () => {
  for (let seed = 0; seed < 30; seed += 1) {
    const random = new Prng(`arrivals ${seed}`)
    const leader = new StoredLeader()
    leader.run(`slotcast.block-entries ${random.pick([1, 2, 5])}`)
    const spread = random.pick([2, 8, 100])
    const ids = Array.from({ length: 60 }, (_, n) => {
      if (random.chance(0.2)) leader.close(random.pick([1, 200]))
      if (random.chance(0.02)) leader.run(`XADD q EVERY s${n} 100000 * n ${n}`)
      return leader.run(`XADD q DELAY ${1 + random.below(spread)} * n ${n}`)
    })
    assert.ok(leader.later.storedBytes > 0)
    const cancelled = ids.filter((_, n) => n === 0 || random.chance(0.3))
    leader.run(`XDEL {q}:later ${cancelled.join(' ')}`)
    leader.passUntil(leader.now + 200)
    assert.equal(leader.run('XLEN q'), ids.length - cancelled.length)
    assert.equal(leader.stored.cache.counts.unforeseen, 0, `seed ${seed}`)
  }
})

test('a step of shuffled arrivals reads about a MiB', () => {
  const leader = new StoredLeader()
  for (let n = 0; n < 400; n += 1)
    leader.run(`XADD q DELAY ${1 + ((n * 37) % 100)} * v ${'.'.repeat(10_240)}`)
  leader.close(4_000_000)
  leader.now += 100
  leader.ring()
  assert.equal(leader.run('XLEN q'), 400)
  assert.ok(leader.pinnedMax > 0 && leader.pinnedMax < 1_100_000, `${leader.pinnedMax} bytes`)
})

for (const rule of ['60000', '"* * * * *"'])
  test(`a schedule of ${rule} that is in an extent returns to memory, and stays there`, () => {
    const leader = new StoredLeader(STORED_DELAYS_LEVEL - 1)
    leader.run('slotcast.block-entries 1')
    leader.run(`XADD q EVERY tick ${rule} * v tick`)
    for (let n = 0; n < 9; n += 1) leader.run('XADD q DELAY 900000 * v job')
    leader.close(200)
    assert.equal(leader.later.runs.at(0), leader.later.runs.stored()[0])
    leader.level = STORED_DELAYS_LEVEL
    leader.run('SET a b')
    leader.passUntil(leader.now + 62_000)
    leader.close(200)
    leader.passUntil(leader.now + 60_000)
    assert.equal(leader.run('XLEN q'), 2)
    assert.ok(leader.later.storedBytes > 0)
    assert.equal(leader.stored.cache.counts.unforeseen, 0)
  })

test('a follower waits for the disk twice for a step, however many streams it has', () => {
  const follower = new StoredLeader()
  follower.capacity = 1_000_000
  follower.run('slotcast.block-entries 1')
  const step = Array.from({ length: 20 }, (_, n) => {
    const [id] = [1, 2].map(() => follower.run(`XADD q${n} DELAY 0 * n ${n}`))
    follower.run(`slotcast.close {q${n}}:later ${String(n).padStart(16, '0')} 1`)
    return commandOf(`slotcast.arrive {q${n}}:later 1 ALL ${id} move`)
  })
  follower.apply(step)
  assert.equal(follower.run('XLEN q19'), 1)
  assert.equal(follower.waits, 2)
})
