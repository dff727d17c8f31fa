// What the target has under the names of queues: nothing, a plain queue, or partitions.

import type { Database } from '../../base/database.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { PARTITIONS_LEVEL } from '../../base/level.ts'
import { canHavePartitions, settingsKeyOf } from '../../base/partitions.ts'
import { ReplyError } from '../../client/errors.ts'
import type { Executor } from '../../client/executor.ts'
import type { Value } from '../../client/session/value.ts'
import { ask, LoadError, streamFacts } from '../../load/target.ts'
import type { TargetState } from '../../load/target-state.ts'
import { laterKeyOf } from '../../machine/stream/delivery/companions.ts'
import { DELETING } from '../../machine/stream/jobs/partition-list.ts'

export type LiveQueue = {
  /** The live queue's number of partitions. 0: it is plain. Null: the name is free, or its stream never had a job. */
  readonly count: number | null
  /** False: it has no list of partitions. */
  readonly isListed: boolean
  /** What is stored for its partitions, as latin1 text. */
  readonly settings: string
  /** Why no queue can be restored under the name. */
  readonly obstacle: string | null
}

const FREE: LiveQueue = { count: null, isListed: false, settings: '', obstacle: null }

export class LiveQueues {
  readonly #state: TargetState
  readonly #connect: (database: Database) => Promise<Executor>
  readonly #first = new Map<string, Promise<LiveQueue>>()
  readonly #latest = new Map<string, Promise<LiveQueue>>()
  /** The names for which the restore has sent a list. */
  readonly #claimed = new Set<string>()

  constructor(state: TargetState, connect: (database: Database) => Promise<Executor>) {
    this.#state = state
    this.#connect = connect
  }

  /** As it was when the restore was checked. Clients may have made the queue again since. */
  atCheck(database: Database, name: string): Promise<LiveQueue> {
    return getOrMake(this.#first, `${database} ${name}`, () => this.#read(database, name))
  }

  /** As it was at the last `refresh`, or else at the check. */
  known(database: Database, name: string): Promise<LiveQueue> {
    return this.#latest.get(`${database} ${name}`) ?? this.atCheck(database, name)
  }

  refresh(database: Database, name: string): Promise<LiveQueue> {
    const queue = this.#read(database, name)
    this.#latest.set(`${database} ${name}`, queue)
    return queue
  }

  /** A stream that is still there after this has not given way, so it counts as a plain queue. */
  noteClaim(database: Database, name: string): void {
    this.#claimed.add(`${database} ${name}`)
  }

  /** @returns 0: the name has no partitions now */
  async countIn(database: Database, name: string): Promise<number> {
    if (this.#state.level < PARTITIONS_LEVEL || !canHavePartitions(name)) return 0
    const key = Buffer.from(name, 'latin1')
    try {
      const reply = await ask(await this.#connect(database), ['XJOB', 'PARTITIONS', key], key)
      return reply === null ? 0 : Number((reply as readonly Value[])[0])
    } catch (error) {
      const cause = error instanceof LoadError ? error.cause : null
      if (cause instanceof ReplyError && cause.code === 'WRONGTYPE') return 0
      throw error
    }
  }

  async #read(database: Database, name: string): Promise<LiveQueue> {
    if (this.#state.level < PARTITIONS_LEVEL) return FREE
    const type = await this.#ask(database, 'TYPE', name)
    const count = await this.countIn(database, name)
    const settings = await this.#ask(database, 'MGET', settingsKeyOf(name))
    if (settings === DELETING) {
      const what = count > 0 ? 'it again' : 'the key of its settings'
      const obstacle = `the live queue is being deleted. If that was interrupted, delete ${what}. Then restore again`
      return { ...FREE, count: count || null, obstacle }
    }
    if (count > 0) return { count, isListed: type === 'list', settings, obstacle: null }
    if (type !== 'none' && type !== 'stream') {
      const obstacle = `the name of this partitioned queue is taken by a ${type}. Rename or delete that, and restore again`
      return { ...FREE, obstacle }
    }
    return (await this.#isPlain(database, name)) ? { ...FREE, count: 0 } : FREE
  }

  async #isPlain(database: Database, name: string): Promise<boolean> {
    const executor = await this.#connect(database)
    const stream = await streamFacts(executor, this.#state, database, name)
    const later = await streamFacts(executor, this.#state, database, laterKeyOf(name) as string)
    // A worker that starts without the list makes a blank stream, which gives way.
    const stays = stream !== null && (!stream.isBlank || this.#claimed.has(`${database} ${name}`))
    return stays || (later?.length ?? 0) > 0
  }

  async #ask(database: Database, command: string, key: string): Promise<string> {
    const bytes = Buffer.from(key, 'latin1')
    const reply = await ask(await this.#connect(database), [command, bytes], bytes)
    const value = Array.isArray(reply) ? reply[0] : reply
    return (Buffer.isBuffer(value) ? value : Buffer.from(String(value ?? ''))).latin1Slice()
  }
}
