// A copy of all keys at one moment, which goes back into the running cluster in the order and form of a restore.

import { AddedAgain } from '../../../../src/backup/restore/added-again.ts'
import { withJournals } from '../../../../src/backup/restore/past-journals.ts'
import { type PastKey, pastKeys } from '../../../../src/backup/restore/past-keys.ts'
import { SLOT_COUNT, slotOfKey } from '../../../../src/base/slot.ts'
import { framesOf, sentOf } from '../../../unit/machine/load/loading-shard.ts'
import { restored, snapshotBytes } from '../../../unit/machine/run.ts'
import { RedisClient } from '../../redis-client.ts'
import type { Stage } from '../stage.ts'

const ALL_SLOTS = [{ first: 0, last: SLOT_COUNT - 1 }]
const RESTORE_MS_MAX = 10_000

export class Backup {
  readonly takenAt: number
  readonly #stage: Stage
  readonly #time: number
  #keys: PastKey[] = []

  /** No slot may be moving. */
  constructor(stage: Stage) {
    const { scenario, timeline } = stage
    const replicas = scenario.cluster.machines.flatMap(({ node }) => [...(node?.replicas() ?? [])])
    const filter = { time: timeline.wall(timeline.now), patterns: null }
    this.#stage = stage
    this.#time = filter.time
    this.takenAt = timeline.now
    timeline.tell('', 'a backup is taken')
    // A shard keeps the keys of a slot for a while after it has moved, and a backup leaves those out.
    for (const { machine, shard } of replicas.filter(each => each.shard > 0 && each.isLeader))
      for (const past of pastKeys(restored(snapshotBytes(machine)), ALL_SLOTS, filter))
        if (scenario.cluster.map.ownerOf(slotOfKey(past.record.key)) === shard)
          this.#keys.push(past)
  }

  /** Leaves out the jobs whose ids were added again since, as `slotcast restore` does. */
  async leaveOutNamesakes(): Promise<void> {
    const { scenario } = this.#stage
    const bytesIn = reply =>
      Array.isArray(reply)
        ? reply.map(bytesIn)
        : typeof reply === 'string'
          ? Buffer.from(reply, 'latin1')
          : reply
    const execute = async (words, { key }) => {
      const client = new RedisClient(scenario, scenario.leader(`${key}`))
      const reply = client.ask(words.map(String))
      client.leave()
      return bytesIn(reply)
    }
    const target = { level: scenario.cluster.map.level, database: async () => ({ execute }) }
    const addedAgain = new AddedAgain(target, this.#time, async () => {})
    const placed = this.#keys.map(past => ({ ...past, name: past.record.key }))
    this.#keys = []
    for (const key of placed)
      if (!(await addedAgain.hidesNewJob(key))) this.#keys.push(await addedAgain.without(key))
  }

  /** Sends one key at a time, so that workers meet each state in between. No slot may be moving. */
  restore(queues: readonly string[]): void {
    const { scenario, timeline, caller, prng } = this.#stage
    const deadline = timeline.now + RESTORE_MS_MAX
    const load = (nodeOf: () => number, ...words: (string | Buffer)[]): unknown => {
      const client = new RedisClient(scenario, nodeOf())
      const reply = client.ask(['SLOTCAST', 'LOAD', ...words] as string[])
      client.leave()
      if (typeof reply !== 'string' || !reply.startsWith('-')) return reply
      // A shard begins a load a moment after the cluster has, and its leader may change for the balance.
      if (!/^-(TRYAGAIN|MOVED) /.test(reply) || timeline.now > deadline) throw new Error(reply)
      scenario.pass(50)
      return load(nodeOf, ...words)
    }
    const fieldOf = (reply: unknown, name: string): unknown =>
      (reply as unknown[])[(reply as unknown[]).indexOf(name) + 1]
    const begun = fieldOf(
      load(() => caller.anyNode(), 'BEGIN', 'restore-model', 'SHARED'),
      'load',
    )
    const [id, attempt] = [`${fieldOf(begun, 'id')}`, `${fieldOf(begun, 'attempt')}`]
    const puts = new Map<number, number>()
    for (const { record, journals } of this.#keys) {
      const { key, value, expiry } = record
      if (!queues.includes(key.replace('{', '').charAt(0))) continue
      const { type, parts } = sentOf(withJournals(value, journals))
      const frames = framesOf(writer => {
        writer.key(0, Buffer.from(key), `stored ${type}`, expiry, 'join')
        for (const part of parts) writer.part(part)
        writer.endKey()
      })
      const shard = scenario.cluster.map.ownerOf(slotOfKey(key))
      puts.set(shard, (puts.get(shard) ?? 0) + 1)
      timeline.tell('', `${key} is restored`)
      load(() => scenario.leader(key), 'PUT', id, attempt, `${shard}`, `${puts.get(shard)}`, frames)
      scenario.pass(prng.pick([0.01, 0.01, 20]))
    }
    load(() => caller.anyNode(), 'END', id)
  }
}
