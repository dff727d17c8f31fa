// Producers that append in batches, to streams of their own and to those that other actors read.

import { BATCH_LEVEL, TABLE_LEVEL } from '../../src/base/level.ts'
import { Actor, baseOf, type Stage } from './actor.ts'
import { BatchLane, type NewEntry, type SentBatch } from './batch-lane.ts'
import { checkReplies, LONG_MS, laneQuestion } from './batch-rules.ts'
import type { Ending } from './client.ts'
import type { Cluster } from './cluster.ts'
import type { Question } from './final-reads.ts'
import type { Prng } from './prng.ts'

const IN_FLIGHT_MAX = 5
/** The share of its turns in which it sends, since each adds several entries. */
const SENDS = 0.3
const TENANT = 'tenant'
/** The tenant has only the right for XADD, and a quota that its bursts exceed. */
const TENANT_SETUP = [`ACL SETUSER ${TENANT} on nopass ~* +xadd`, `ACL QUOTA ${TENANT} commands 40`]

export class BatchProducer extends Actor {
  readonly #cluster: Cluster
  readonly #kept: BatchLane
  readonly #trimmed: BatchLane
  /** The log checker judges these streams. */
  readonly #shared: readonly BatchLane[]
  /** The commands that must still succeed before it logs in. */
  readonly #setup: string[]
  readonly #sizes: readonly number[]
  #sequence = 0

  /** @param isTenant whether it logs in as a user with a quota */
  constructor(
    stage: Stage,
    prng: Prng,
    id: number,
    cluster: Cluster,
    sharedKeys: readonly string[],
    isTenant: boolean,
  ) {
    super(stage, prng, id)
    const laneOf = (key: string) => new BatchLane(this.client, prng.fork(key), key)
    this.#cluster = cluster
    this.#kept = laneOf(`{batches${id}}`)
    this.#trimmed = laneOf(`{capped${id}}`)
    this.#shared = sharedKeys.map(laneOf)
    this.#setup = isTenant ? [...TENANT_SETUP] : []
    this.#sizes = isTenant ? [1, 2, 5, 8] : [1, 1, 2, 3, 5, 8, 30]
  }

  protected act(): void {
    const hasBatches = this.#cluster.map.level >= BATCH_LEVEL
    const [line] = this.#setup
    if (line !== undefined && hasBatches) {
      this.#setUp(line)
      return
    }
    if (line === undefined && this.prng.chance(SENDS)) this.#burst(hasBatches)
    this.rest()
  }

  #setUp(line: string): void {
    const task = { key: this.#kept.key, producer: null, repeatable: true, block: 0 }
    this.perform({ ...task, args: line.split(' '), expects: ['ERR'] }, ({ reply }) => {
      if (reply !== 'OK' || this.#setup[0] !== line) return
      this.#setup.shift()
      if (this.#setup.length === 0) this.client.logIn(TENANT)
    })
  }

  /** Before the cluster has batches, only one command at a time keeps its order. */
  #burst(hasBatches: boolean): void {
    const { prng } = this
    const shared = this.#shared.length === 0 ? [] : [prng.pick(this.#shared)]
    const lane = prng.pick([this.#kept, this.#kept, this.#trimmed, ...shared])
    const room = (hasBatches ? IN_FLIGHT_MAX : 1) - lane.open
    for (let left = Math.min(room, prng.between(1, 4)); left > 0; left -= 1) {
      const options = hasBatches ? this.#drawOptions(lane) : []
      const count = hasBatches ? prng.pick(this.#sizes) : 1
      const entries = Array.from({ length: count }, (_, i) => this.#drawEntry(options, i))
      this.#sequence += 1
      const mark = { id: `batches-${this.client.id}`, epoch: 1, sequence: this.#sequence }
      lane.send(mark, options, entries, (batch, ending) => this.#note(lane, batch, ending))
    }
  }

  #drawOptions(lane: BatchLane): string[] {
    const { prng } = this
    const usesTable = this.#cluster.map.level >= TABLE_LEVEL && prng.chance(0.7)
    const [job, soon] = [
      ['JOB', LONG_MS, ...(usesTable ? ['TABLE'] : [])],
      `${prng.between(1, 800)}`,
    ]
    const trim = ['MAXLEN', ...prng.pick([[], ['~']]), `${prng.between(1, 60)}`]
    if (lane === this.#trimmed) return prng.pick([[], job, trim, trim])
    if (lane !== this.#kept) return []
    // When entries expire and empty a stream's tail, no forecast sees the block that takes its place.
    const ttl = this.#cluster.extents.isExact ? LONG_MS : soon
    const timed = [
      ...[LONG_MS, soon].map(ms => ['DELAY', ms]),
      ...[LONG_MS, ttl].map(ms => ['TTL', ms]),
    ]
    return prng.pick([[], [], job, job, [...job, 'DELAY', LONG_MS], ...timed])
  }

  /** Jobs take their ids from a range that moves on, so that some repeat one of this batch or of a recent one. */
  #drawEntry(options: readonly string[], position: number): NewEntry {
    const { prng } = this
    const isPadded = position === 0 && prng.chance(0.1)
    return {
      value: this.nextValue(),
      ...(options.includes('JOB') && { jobId: `${this.#sequence + prng.below(20)}` }),
      ...(isPadded && { padding: prng.below(this.#cluster.knobs.padding + 1) }),
    }
  }

  #note(lane: BatchLane, { entries, placed }: SentBatch, ending: Ending): void {
    const { counts } = this.#cluster.invariants
    if (ending.outcome === 'ok') this.succeeded += 1
    if (placed.length > 1) counts.add('batches acknowledged')
    if (placed.some(({ isDuplicate }) => isDuplicate)) counts.add('batches with duplicates')
    if (!this.#shared.includes(lane)) return
    const base = { ...baseOf(this.client, lane.key, ending), attempts: 1, maxlen: null }
    for (const [i, { value }] of entries.entries())
      this.record({ ...base, op: 'add', value, id: placed[i]?.location ?? null })
  }

  /** What must be asked when all is over. */
  questions(): Question[] {
    const { violations } = this.stage
    for (const lane of this.#shared) violations.push(...checkReplies(lane))
    return [this.#kept, this.#trimmed].map(lane => laneQuestion(lane, violations))
  }
}
