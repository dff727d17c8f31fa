// Remembers the streams that a restore has sent to a cluster with clients, and finds those that have not arrived.

import type { Database } from '../../base/database.ts'
import { LIVE_RESTORE_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import { backlogGaps, streamFacts } from '../../load/target.ts'
import { laterKeyOf } from '../../machine/stream/delivery/companions.ts'
import { isBlank } from '../../machine/stream/join-plan.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { compareIds, type StreamId } from '../../machine/stream/stream-id.ts'
import { inOrder } from '../store/in-order.ts'
import type { QueueForm } from './past-keys.ts'
import type { Placed, Target } from './placed.ts'
import { QUESTIONS_AT_ONCE } from './placement.ts'

export type SentStream = {
  readonly database: Database
  readonly name: string
  /** Its queue in the backup, and as it was sent. */
  readonly from: QueueForm | undefined
  readonly to: QueueForm | undefined
  /** Null: it has never had an entry. */
  readonly origin: StreamId | null
  /** The size of the stream's entries. */
  readonly bytes: number
  /** Only for a backlog: its first and its last job. */
  readonly ends: readonly [StreamId, StreamId] | null
  readonly undoesTrim: boolean
}

export class SentStreams {
  readonly #target: Target
  #streams: SentStream[] = []

  constructor(target: Target) {
    this.#target = target
  }

  note(key: Placed, from: QueueForm | undefined, to: QueueForm | undefined): void {
    const { database, name, fate, record } = key
    const { value, expiry } = record
    const isJoined = this.#target.hasJoins && (fate === 'restored' || fate === 'merged')
    if (!(value instanceof Stream) || value.jobIndex !== null || !isJoined || expiry !== 0) return
    const origin = isBlank(value) ? null : value.lineage.origin
    const isBacklog = key.backlog !== undefined && this.#target.level >= TENANTS_LEVEL
    const ends = isBacklog ? ([value.firstId(), value.topId()] as const) : null
    this.#streams.push({
      database,
      name,
      from,
      to,
      origin,
      ends,
      undoesTrim: key.isTrimmed === true,
      bytes: value.length && value.bytes,
    })
  }

  /** Forgets all streams so far. @param mayMiss false: the shards have taken every key */
  async takeMissing(mayMiss: boolean): Promise<SentStream[]> {
    const streams = mayMiss ? this.#streams : []
    const missing: SentStream[] = []
    this.#streams = []
    const check = async (stream: SentStream): Promise<void> => {
      if (!(await this.#hasArrived(stream))) missing.push(stream)
    }
    for await (const _ of inOrder(streams, QUESTIONS_AT_ONCE, check));
    return missing
  }

  /** A stream that was joined has the origin of its old copy. */
  async #hasArrived({
    database,
    name,
    to,
    origin,
    ends,
    undoesTrim,
  }: SentStream): Promise<boolean> {
    const target = this.#target
    // A backlog may be drained by now, so its queue tells.
    if (ends !== null) {
      const gaps = await backlogGaps(await target.database(database), target, database, name)
      return !gaps?.some(
        ({ after, last, isTrim }) =>
          (undoesTrim || !isTrim) &&
          compareIds(after, ends[1]) < 0 &&
          compareIds(ends[0], last) <= 0,
      )
    }
    // Earlier levels take the delayed jobs of a plain queue also if its name has partitions.
    const isInDoubt =
      target.level < LIVE_RESTORE_LEVEL && to?.count === 0 && name === laterKeyOf(to.name)
    if (isInDoubt && (await target.queues.countIn(database, to.name)) > 0) return false
    const live = await streamFacts(await target.database(database), target, database, name)
    if (live === null || origin === null) return live !== null
    return !live.isBlank && compareIds(live.origin, origin) <= 0
  }
}
