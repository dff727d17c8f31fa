// A month in which clients, workers and queues come and go leaves no more state than its first ten days.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Machine } from '../../src/machine/machine.ts'
import { restored, snapshotBytes } from '../unit/machine/run.ts'
import { done } from './job-callers.ts'
import { Site } from './job-site.ts'

const HOUR = 3_600_000
const SHIFTS_A_DAY = 3
const CLIENTS_A_SHIFT = 4
/** The first days must fill the list of a queue's latest done jobs, which has 256. */
const JOBS = 8
const TABLE = '{lasting}:@jobs'
const KEY_OF_EACH_SHARD = ['b', 'c', 'a']

class Month extends Site {
  readonly #client = this.client()
  #clients = 0

  /** All clocks jump, because the ticks of a month would take hours. */
  skip(ms: number): void {
    for (const { clock } of this.cluster.machines) clock.offset += ms
    this.pass(1_500)
  }

  /** A new client adds jobs with ids, a new worker runs them, and both leave. Every other worker dies. */
  visit(queue: string): void {
    this.#clients += 1
    const name = `client-${1_000 + this.#clients}`
    const jobs = Array.from({ length: JOBS }, (_, i) => ({ id: `${name}-${i}`, order: name }))
    const useTable = this.#clients % CLIENTS_A_SHIFT !== 0
    const added = this.put(jobs, { queue, useTable, producer: { id: name, epoch: 1, sequence: 1 } })
    assert.equal(added.length, JOBS)
    // Each client writes to all shards, so that every week has the same load wherever its queues are.
    for (const [i, key] of KEY_OF_EACH_SHARD.entries()) {
      const producer = { id: name, epoch: 1, sequence: JOBS + 1 + i }
      assert.equal(this.ask(this.#client, ['SET', key, name], { producer }).outcome, 'ok')
    }
    const worker = this.worker({ queues: [queue], worker: name })
    for (let i = 1; i <= JOBS; i += 1) worker.finish(this.nth(worker, i), done('result'))
    this.until('the outcomes are stored', () => worker.unconfirmed.size === 0)
    if (this.#clients % 2 === 0) worker.die()
    else worker.send({ drain: true })
  }

  passDay(): void {
    for (let shift = 0; shift < SHIFTS_A_DAY; shift += 1) {
      const queue = `queue-${1_000 + this.#clients}`
      if (shift === 0)
        assert.equal(this.call('configure', { queue, partitions: 2, settings: {} }), null)
      for (let i = 0; i < CLIENTS_A_SHIFT; i += 1) this.visit(i % 2 === 0 ? 'lasting' : queue)
      this.pass(200)
      assert.equal(this.call('delete', { queue }), true)
      this.skip((24 / SHIFTS_A_DAY) * HOUR)
    }
  }

  /** The size of a snapshot of each replica on each node, the meta shard included. */
  get stateBytes(): { all: number; besideTable: number } {
    const bytes = { all: 0, besideTable: 0 }
    for (const { node } of this.cluster.machines)
      for (const { machine } of node.replicas()) {
        const snapshot = snapshotBytes(machine)
        const hasTable = machine instanceof Machine && machine.keyspace.inspect(TABLE) !== null
        const copy = hasTable ? restored(snapshot) : null
        copy?.keyspace.delete(TABLE)
        bytes.all += snapshot.length
        bytes.besideTable += (copy === null ? snapshot : snapshotBytes(copy)).length
      }
    return bytes
  }
}

test('the replicated state after a month is no larger than after its first ten days', () => {
  const month = new Month('month', { shards: 3 })
  const sizes = Array.from({ length: 31 }, (_, day) => {
    if (day % 10 === 9) {
      const leader = month.leader('lasting')
      month.cluster.crash(leader, 'kill')
      month.cluster.start(leader)
      month.pass(5_000)
    }
    month.passDay()
    return month.stateBytes
  })
  const [all, rest] = [sizes.map(day => day.all), sizes.map(day => day.besideTable)]
  assert.ok(rest.at(-1) <= rest[9], `bytes beside the table of ids by day: ${rest}`)
  // A table frees whole blocks, so its size goes up and down over several days.
  assert.ok(Math.max(...all.slice(-10)) <= Math.max(...all.slice(0, 10)), `bytes by day: ${all}`)
  assert.ok(all.at(-1) > rest.at(-1), 'the lasting queue has a table')
})
