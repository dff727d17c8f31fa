// All clients add to the same queues and work on them, while leaders are killed, and a slot moves.
// The full run also pauses a leader.

import assert from 'node:assert/strict'
import { slotOf } from '../../../src/base/slot.ts'
import { namedOf } from '../../../src/client/entry.ts'
import { awaitReplayed } from '../../chaos/replayed.ts'
import { variants } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { KILLED, PAUSED } from './fault.ts'
import { namesOfShards } from './names.ts'

const ADD_EVERY_MS = 20
/** The full load takes all of a slow machine, which leaves a restarted node no time to catch up. */
const REPLAY_SLOWDOWN = 10
/** An election and two heartbeats take less than 5 s. */
const RECOVERY_MS_MAX = 30_000
/** Longer than a lease, after which jobs that were in transit to a worker run again. */
const DRAIN_MS_MAX = 60_000

/** Jobs on one queue of each shard. */
export type Load = {
  readonly queues: readonly string[]
  /** The pauses between adds last so many times as long. */
  slowdown: number
  /** Adds no more. */
  stop(): void
  check(): Promise<void>
}

/** Uses only what the clients of release 0.3 have. */
export async function plainJobs(cluster, admin, programs, prefix = 'shared'): Promise<Load> {
  const queues = await namesOfShards(cluster, prefix, 1)
  for (const queue of queues) {
    // A group that reads nothing keeps every entry in the stream.
    await admin.groups.create(queue, 'audit')
    for (const program of programs) program.work(queue, { concurrency: 4, leaseMs: 10_000 })
  }
  const added = new Map(queues.map(queue => [queue, new Map()]))
  const adds = []
  const errors = []
  let ticks = 0
  const adding = setInterval(() => {
    ticks += 1
    if (ticks % load.slowdown !== 0) return
    for (const program of programs) {
      const number = adds.length
      const queue = queues[Math.floor(number / programs.length) % queues.length]
      const options = number % 5 === 0 ? { id: `job-${number}` } : {}
      const note = id => added.get(queue).set(id, number)
      adds.push(program.add(queue, number, options).then(note, error => errors.push(error.message)))
    }
  }, ADD_EVERY_MS)
  const check = async () => {
    await Promise.all(adds)
    assert.deepEqual(errors, [])
    for (const queue of queues) await checkQueue(admin, programs, queue, added.get(queue))
  }
  const load = { queues, slowdown: 1, stop: () => clearInterval(adding), check }
  return load
}

/** Waits until each program has finished further jobs of each queue. */
export function goOn(programs, loads: readonly Load[]) {
  const queues = loads.flatMap(load => load.queues)
  return Promise.all(
    programs.flatMap(program =>
      queues.map(queue =>
        program.until('finished', queue, program.told('finished', queue).length + 3),
      ),
    ),
  )
}

export async function outlastFaults(cluster, admin, programs, kinds = [plainJobs]) {
  const loads: Load[] = []
  try {
    for (const begin of kinds) loads.push(await begin(cluster, admin, programs))
    await goOn(programs, loads)
    for (const [i, fault] of variants([KILLED, PAUSED]).entries()) {
      const node = cluster.node(await cluster.leaderOf(loads[0].queues[i]))
      await fault.strike(node)
      // After a failure, a node that stayed paused would keep the programs from ending.
      await goOn(programs, loads).finally(() => fault.heal(node))
      for (const load of loads) load.slowdown = REPLAY_SLOWDOWN
      await awaitReplayed(cluster, node.number)
      for (const load of loads) load.slowdown = 1
      await goOn(programs, loads)
    }
    for (const { queues } of loads) await moveSlot(cluster, admin, queues[0])
    await goOn(programs, loads)
  } finally {
    for (const load of loads) load.stop()
  }
  for (const load of loads) await load.check()
}

/** Moves the slot of `key` to another shard. */
async function moveSlot(cluster, admin, key) {
  await cluster.awaitHome()
  const node = `n${((await cluster.leaderOf(key)) % 3) + 1}`
  const request = await admin.command('SLOTCAST', 'MOVE-SLOTS', slotOf(Buffer.from(key)), node)
  const status = ['CLUSTER', 'MIGRATION', 'STATUS', 'ID', namedOf(request).get('request_id')]
  const isMoved = async () => {
    const [move] = await admin.command(...status)
    return move !== undefined && namedOf(move).get('state') === 'completed'
  }
  await until(isMoved, 'the slot has moved', RECOVERY_MS_MAX, 100)
  assert.equal(`n${await cluster.leaderOf(key)}`, node)
}

async function checkQueue(admin, programs, queue, added) {
  const entries = await admin.streams.range(queue)
  const stored = new Map(entries.map(entry => [entry.id, Number(entry.get('data'))]))
  assert.deepEqual(stored, added, `${queue} has each job once`)
  const isDone = async () => {
    const finished = programs.flatMap(program => program.told('finished', queue))
    const ids = new Set(finished.map(({ entryId }) => entryId))
    const pending = await admin.groups.pending(queue, 'workers')
    return pending.length === 0 && [...added.keys()].every(id => ids.has(id))
  }
  await until(isDone, `every job of ${queue} is finished and acknowledged`, DRAIN_MS_MAX, 200)
  assert.deepEqual(await admin.queue(queue).deadLetters(), [])
}
