// Finds the streams that got entries between the moment of a restore and their loss. A restore leaves those entries
// out, and no later one can put them in their place.
//
// Commands do not tell this, since scripts, schedules and delays add entries too. So the replay of the shard goes on.

import { getOrMake } from '../../base/get-or-make.ts'
import { NOWHERE } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { Machine } from '../../machine/machine.ts'
import { laterKeyOf, targetKeysOf } from '../../machine/stream/delivery/companions.ts'
import { isBlank } from '../../machine/stream/join-plan.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { compareIds, equalIds, MIN_ID, type StreamId } from '../../machine/stream/stream-id.ts'
import { backlogIn } from '../../machine/stream/tenants/backlogs.ts'
import type { ReplayOn } from './past-cluster.ts'
import { hasEntries } from './past-tables.ts'
import type { Placed } from './placed.ts'

/** `lost`: it got entries before its loss. `unknown`: the backup does not show its loss, so it may have. */
export type LateStream = { readonly restored: Placed; readonly verdict: 'lost' | 'unknown' }

/** A stream whose loss the replay waits for. */
type Watched = {
  readonly restored: Placed
  /** The target has lost it for certain, whether or not the backup shows that. */
  readonly isMissed: boolean
  /** False: the shard has given its slot away. */
  isHere(): boolean
  isLost(): boolean
  hasLateEntries(): boolean
}

/** What a stream has lost by XTRIM since now. A managed group's own trimming is no loss. */
function watchTrims(stream: Stream): Pick<Watched, 'isLost' | 'hasLateEntries'> {
  const { lastId, entriesAdded } = stream
  const { trimmedTo } = stream.lineage
  if (stream.groups.managed.length > 0)
    return {
      isLost: () => !equalIds(stream.lineage.trimmedTo, trimmedTo),
      hasLateEntries: () => compareIds(stream.lineage.trimmedTo, lastId) > 0,
    }
  const removed = (): number => Number(stream.entriesAdded) - stream.length
  const removedBefore = removed()
  return { isLost: () => removed() > removedBefore, hasLateEntries: () => removed() > entriesAdded }
}

/** Whether a stream has got entries since now. Those that a queue gets from its backlogs of now are not new. */
function watchAdds(keyspace: Keyspace, key: string, stream: Stream): () => boolean {
  const backlogs = [...keyspace.table.backlogs.of(key).keys()].flatMap(
    tenant => backlogIn(keyspace, key, tenant) ?? [],
  )
  const count = (): bigint =>
    backlogs.reduce((sum, { length }) => sum + BigInt(length), BigInt(stream.entriesAdded))
  const lastId = (): StreamId => stream.queue?.tenants?.lastBacklogId ?? MIN_ID
  const before = [count(), lastId()] as const
  return () => count() > before[0] || !equalIds(lastId(), before[1])
}

export class LateEntries {
  readonly #machine: Machine
  readonly #watched: Watched[] = []
  /** By database and key: the streams that a watched queue lacked, such as that of its delayed jobs. */
  readonly #awaited = new Map<Keyspace, Map<string, Watched>>()
  /** The number of the first key that has not been compared with `#awaited`. */
  readonly #unseen = new Map<Keyspace, number>()

  /** @param machine a shard at the moment of the restore */
  constructor(machine: Machine) {
    this.#machine = machine
  }

  /** Passes `keys` on, and notes the streams that come back under their own names. */
  async *noting(keys: Iterable<Placed> | AsyncIterable<Placed>): AsyncGenerator<Placed> {
    for await (const key of keys) {
      const { fate, record } = key
      if (hasEntries(record.value) && ['restored', 'merged', 'reshaped'].includes(fate))
        this.#note(key, record.value as Stream)
      yield key
    }
  }

  /** Must run after each entry that the machine applies before `find`. */
  noteEntry(): void {
    for (const [keyspace, first] of this.#unseen) {
      this.#noteNewKeys(keyspace, first)
      this.#unseen.set(keyspace, keyspace.nextNumber)
    }
  }

  /** Changes the machine, unless no stream was noted. */
  async find(replayOn: ReplayOn): Promise<LateStream[]> {
    const watched = this.#watched
    if (watched.length === 0) return []
    const late: LateStream[] = []
    const judge = (stream: Watched): void => {
      const { restored } = stream
      if (stream.isLost() && stream.hasLateEntries()) late.push({ restored, verdict: 'lost' })
      else if (stream.isMissed && !(stream.isLost() && stream.isHere()))
        late.push({ restored, verdict: 'unknown' })
    }
    await replayOn(() => {
      this.noteEntry()
      // A lost stream no longer changes, so it can wait for its turn, and an entry costs one look.
      while (watched.at(-1)?.isLost() === true) judge(watched.pop() as Watched)
      return watched.length > 0
    })
    for (const stream of watched) judge(stream)
    return late
  }

  #note(restored: Placed, stream: Stream): void {
    const { key, slot } = restored.record
    const keyspace = this.#machine.keyspace.database(restored.database)
    const hasGrown = watchAdds(keyspace, key, stream)
    const isGone = (): boolean => keyspace.inspect(key) !== stream
    const trims = restored.isTrimmed === true ? watchTrims(stream) : null
    const watched: Watched = {
      restored,
      // A stream that has never had an entry is restored also if it was never lost. So is a backlog.
      isMissed:
        !(restored.meetsBlank === true && isBlank(stream)) && restored.backlog === undefined,
      isHere: () => this.#machine.ownership.stateOf(slot) === 'owned',
      isLost: () => isGone() || trims?.isLost() === true,
      hasLateEntries: () => (trims === null || isGone() ? hasGrown() : trims.hasLateEntries()),
    }
    this.#watched.push(watched)
    for (const other of trims === null ? [laterKeyOf(key), ...targetKeysOf(key)] : [])
      if (other !== null && keyspace.recordOf(other) === null) {
        getOrMake(this.#awaited, keyspace, () => new Map()).set(other, watched)
        this.#unseen.set(keyspace, keyspace.nextNumber)
      }
  }

  /** Watches the streams that were made for a watched queue before its loss. */
  #noteNewKeys(keyspace: Keyspace, firstNumber: number): void {
    const { store } = keyspace
    for (let at = store.order.from(firstNumber); at !== NOWHERE;) {
      const { key, value, number } = store.read(at)
      const queue = this.#awaited.get(keyspace)?.get(key)
      if (queue !== undefined && value instanceof Stream && !queue.isLost())
        this.#watched.push({
          ...queue,
          isMissed: false,
          isLost: () => keyspace.inspect(key) !== value,
          hasLateEntries: () => value.entriesAdded > 0,
        })
      at = store.order.from(number + 1)
    }
  }
}
