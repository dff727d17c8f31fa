import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { SHARED_QUEUES_LEVEL } from '../../../src/base/level.ts'
import { slotOfKey } from '../../../src/base/slot.ts'
import { RunningWorkers } from '../../../src/broker/jobs/running-workers.ts'

/** The leader of a shard whose slots begin at 0. */
class Leader {
  now = 0
  readonly replica = { shard: 1, term: 1 }
  readonly #shards = new Map()
  readonly #workers = new RunningWorkers({
    clock: { monotonic: () => this.now },
    directory: { map: () => ({ level: SHARED_QUEUES_LEVEL, shards: this.#shards }) },
  })

  ownUpTo(last) {
    this.#shards.set(1, { ranges: [{ first: 0, last }] })
    this.#workers.follow([this.replica])
  }

  get doubts() {
    const argv = Argv.from(['XJOB', 'JOIN', 'q', 'workers', '', '{}'])
    const join = { key: 'q', group: 'workers', announcer: '', settings: {}, ownWords: argv.count }
    const logged = this.#workers.join(argv, join, this.replica)
    return logged.latin1(logged.count - 1) !== '0'
  }
}

test('a rebalance puts the workers of a queue in doubt only when its own slot arrives', () => {
  const leader = new Leader()
  const slot = slotOfKey('q')
  leader.ownUpTo(slot - 1)
  leader.now = 60_000
  const doubts = []
  for (let moved = 0; moved < 6; moved += 1) {
    leader.ownUpTo(slot + moved)
    doubts.push(leader.doubts)
    leader.now += 2_000
  }
  assert.deepEqual(doubts, [true, true, true, false, false, false])
  leader.replica.term += 1
  assert.ok(leader.doubts)
})

test('the workers of other streams that have gone make room for new ones', () => {
  let now = 0
  const workers = new RunningWorkers({ clock: { monotonic: () => now } })
  const fill = (name: string): number => {
    const announcement = { announcer: 'a', group: 'workers', state: 'RUNS', settings: {} }
    let count = 0
    while (workers.announce(0, { ...announcement, key: `${name}${count}` }).kind !== 'error')
      count += 1
    return count
  }
  const room = fill('a')
  assert.deepEqual([room > 10_000, fill('b')], [true, 0])
  now += 10_000
  assert.equal(fill('c'), room)
})
