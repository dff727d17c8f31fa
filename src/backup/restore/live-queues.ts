// What the target has under the names of partitioned queues, and whether the queues of a backup fit there.

import type { Database } from '../../base/database.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { PARTITIONS_LEVEL } from '../../base/level.ts'
import { partitionOfKey, settingsKeyOf } from '../../base/partitions.ts'
import { counted } from '../../base/readable.ts'
import type { Executor } from '../../client/executor.ts'
import { ask, streamFacts } from '../../load/target.ts'
import type { TargetState } from '../../load/target-state.ts'
import { laterKeyOf } from '../../machine/stream/delivery/companions.ts'
import { DELETING } from '../../machine/stream/jobs/partition-list.ts'

export type LiveQueue = {
  /** Of its partitions. 0: there is no such queue. */
  readonly count: number
  /** Why no partitioned queue can be restored under the name. */
  readonly obstacle: string | null
}

const MAKE_WAY =
  'Stop its producers, let its jobs finish and delete it, or restore into another cluster'

/** @param count of the backup's queue. 0: its key is no partitioned queue */
export function otherCountText(live: number, count: number): string {
  return `the live queue has ${counted(live, 'partition')}, and the backup has ${count || 'none'}. ${MAKE_WAY}`
}

export function misfitOf(live: LiveQueue, count: number): string | null {
  const fits = live.count === 0 || live.count === count
  return live.obstacle ?? (fits ? null : otherCountText(live.count, count))
}

export class LiveQueues {
  readonly #state: TargetState
  readonly #connect: (database: Database) => Promise<Executor>
  readonly #first = new Map<string, Promise<LiveQueue>>()

  constructor(state: TargetState, connect: (database: Database) => Promise<Executor>) {
    this.#state = state
    this.#connect = connect
  }

  /** As it was when the restore was checked. Clients may have made the queue again since. */
  atCheck(database: Database, name: string): Promise<LiveQueue> {
    return getOrMake(this.#first, `${database} ${name}`, () => this.now(database, name))
  }

  async now(database: Database, name: string): Promise<LiveQueue> {
    if (this.#state.level < PARTITIONS_LEVEL) return { count: 0, obstacle: null }
    const type = await this.#ask(database, 'TYPE', name)
    const count = type === 'list' ? await this.countIn(database, name) : 0
    const settings = settingsKeyOf(name)
    if ((await this.#ask(database, 'MGET', settings)) === DELETING) {
      const what = count > 0 ? 'it again' : 'the key of its settings'
      return {
        count,
        obstacle: `the live queue is being deleted. If that was interrupted, delete ${what}`,
      }
    }
    return { count, obstacle: count > 0 ? null : await this.#takenBy(database, name, type) }
  }

  /** @param name of a list @returns 0: it is no list of partitions */
  async countIn(database: Database, name: string): Promise<number> {
    const first = partitionOfKey(await this.#ask(database, 'LINDEX', name, '0'))
    if (first?.queue !== name) return 0
    return Number(await this.#ask(database, 'LLEN', name)) === first.count ? first.count : 0
  }

  async #takenBy(database: Database, name: string, type: string): Promise<string | null> {
    if (type !== 'none' && type !== 'stream')
      return `the name of this partitioned queue is taken by a ${type}. Rename or delete that`
    const executor = await this.#connect(database)
    // A worker that starts without the list makes a blank stream, which gives way.
    const stream = await streamFacts(executor, this.#state, database, name)
    const later = await streamFacts(executor, this.#state, database, laterKeyOf(name) as string)
    return stream?.isBlank === false || (later?.length ?? 0) > 0
      ? `the name is taken by a queue or stream without partitions. ${MAKE_WAY}`
      : null
  }

  async #ask(database: Database, command: string, key: string, ...more: string[]): Promise<string> {
    const bytes = Buffer.from(key, 'latin1')
    const reply = await ask(await this.#connect(database), [command, bytes, ...more], bytes)
    return (Buffer.isBuffer(reply) ? reply : Buffer.from(String(reply))).latin1Slice()
  }
}
