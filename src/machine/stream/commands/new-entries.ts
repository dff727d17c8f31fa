// Delivers the entries of one stream that are new to a group.
//
// Where no entry needs a decision of its own, a whole slice of a block is delivered in one step. That gives the same
// state and the same reply, which test/fuzz/series.test.ts checks.

import { idIn } from '../../../base/id-series.ts'
import { NULL_ARRAY, type Reply, ZERO } from '../../replies/reply.ts'
import { BlockCursor, type EntryOutline } from '../block.ts'
import type { DeliveryFilter } from '../delivery/delivery-filter.ts'
import { indexBytes, PENDING_BYTES } from '../delivery/growth.ts'
import { entriesReadAt, hasTombstoneFrom, increment } from '../groups/lag.ts'
import { unfinishedReplaysOf } from '../jobs/group-replays.ts'
import type { GroupReplays } from '../jobs/replay-ranges.ts'
import { entryReply } from '../stream.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import { CLAIM_NUMBERS_BYTES, claimReply, type GroupRead } from './group-reading.ts'
import type { ReadPart } from './sliced-reply.ts'

/** What a replica without the client returns for the entries that it delivered. */
const SOME_ENTRIES: readonly Reply[] = [NULL_ARRAY]
const NONE: readonly Reply[] = []
/** The idle time and the earlier deliveries of a new entry. */
const NEW_CLAIM: readonly Reply[] = [ZERO, ZERO]

/**
 * @param asClaim whether entries have the two numbers of claimed ones
 * @param filter  decides for each entry; null: all are delivered
 */
export function deliverNew(
  reading: GroupRead,
  noAck: boolean,
  asClaim: boolean,
  filter: DeliveryFilter | null = null,
): readonly ReadPart[] {
  const { stream, group, consumer, count, budget, growth, at } = reading
  const wanted = Math.min(count, budget.entriesLeft)
  if (wanted <= 0 || compareIds(stream.topId(), group.lastId) <= 0) return NONE
  const keepsNothing = noAck && (group.management?.lanes ?? null) === null
  const most = keepsNothing ? wanted : Math.min(wanted, Math.floor(growth.bytes / PENDING_BYTES))
  if (most === 0) {
    growth.refuse()
    budget.lacksMemory = true
    return NONE
  }
  const known = group.referenceCount
  const { size } = group.pending
  const read = new NewEntries(reading, most, noAck, asClaim, filter)
  const visit = (entry: EntryOutline): boolean => read.visit(entry)
  if (!at.asked && filter === null && stream.isStored(group.lastId))
    stream.runs.outlinesAfter(group.lastId, visit)
  else stream.after(group.lastId, visit)
  const { delivered } = read
  growth.take((group.referenceCount - known) * PENDING_BYTES + indexBytes(size, group.pending.size))
  if (!noAck && (filter === null || delivered > 0)) consumer.activeTime = at.now
  if (at.counters !== null) at.counters.deliveries.first += delivered
  return at.asked || delivered === 0 ? read.parts : SOME_ENTRIES
}

class NewEntries {
  readonly parts: ReadPart[] = []
  delivered = 0
  readonly #reading: GroupRead
  readonly #most: number
  readonly #noAck: boolean
  readonly #asClaim: boolean
  readonly #filter: DeliveryFilter | null
  readonly #replays: GroupReplays | null
  /** Once the number of an entry is known and none after it was deleted, the numbers rise by one. */
  #isCounted = false
  /** After one slice was refused, no other is tried, or each entry would measure the rest of its block. */
  #triesSlices = true

  constructor(
    reading: GroupRead,
    most: number,
    noAck: boolean,
    asClaim: boolean,
    filter: DeliveryFilter | null,
  ) {
    this.#reading = reading
    this.#most = most
    this.#noAck = noAck
    this.#asClaim = asClaim
    this.#filter = filter
    this.#replays = unfinishedReplaysOf(reading.stream, reading.group)
  }

  get #extraBytes(): number {
    return this.#asClaim ? CLAIM_NUMBERS_BYTES : 0
  }

  /** @returns whether the read goes on */
  visit(entry: EntryOutline): boolean {
    const { budget } = this.#reading
    if (budget.isSpent) return false
    const whole = entry instanceof BlockCursor ? entry : null
    if (whole === null || !this.#deliverSlice(whole)) {
      const id = { ms: entry.ms, seq: entry.seq }
      const verdict = (whole && this.#filter?.judge(id, whole)) ?? 'deliver'
      if (verdict === 'stop') return false
      this.#advance(id, 1)
      if (verdict === 'pass') return true
      this.#deliverOne(id, entry, whole)
    }
    return this.delivered < this.#most && !budget.isSpent
  }

  /** Moves the group to `id`. @param count how many entries that is, which is 1 until they are counted */
  #advance(id: StreamId, count: number): void {
    const { stream, group } = this.#reading
    if (this.#isCounted) group.entriesRead = increment(group.entriesRead ?? 0, count)
    else {
      group.entriesRead = entriesReadAt(stream, group, id)
      this.#isCounted = group.entriesRead !== null && !hasTombstoneFrom(stream, id)
    }
    group.lastId = id
  }

  #deliverOne(id: StreamId, entry: EntryOutline, whole: BlockCursor | null): void {
    const { group, consumer, budget, at } = this.#reading
    this.delivered += 1
    // The next count fences off the attempt that a seek has found running.
    if (!this.#noAck && this.#replays !== null && group.pending.seek(id))
      group.claim(id, consumer, at.now, group.countHere())
    else if (!this.#noAck) group.deliver(id, consumer, at.now)
    if (at.asked && whole !== null) {
      const bounds = whole.bounds()
      budget.add(id, bounds, this.#extraBytes)
      const reply = entryReply(id, whole.bytes, bounds)
      this.parts.push(this.#asClaim ? claimReply(reply, 0, 0) : reply)
    } else budget.addUnread(id, entry, this.#extraBytes)
  }

  /** Leaves the cursor on the last entry of the slice. @returns false: the current entry has to go alone */
  #deliverSlice(cursor: BlockCursor): boolean {
    const slice = this.#triesSlices ? cursor.slice(this.#most - this.delivered) : null
    if (slice === null) return false
    const { group, consumer, budget, at } = this.#reading
    const filter = this.#filter
    this.#triesSlices =
      this.#replays?.unfinished.hasAnyOf(slice) !== true &&
      filter?.passesWhole(slice) !== false &&
      budget.tryAddSlice(slice, this.#extraBytes)
    if (!this.#triesSlices) return false
    const { count } = slice
    let passed = 0
    for (; passed < count && !this.#isCounted; passed += 1) this.#advance(idIn(slice, passed), 1)
    if (passed < count) this.#advance(idIn(slice, count - 1), count - passed)
    this.delivered += count
    if (filter !== null) filter.count += count
    if (!this.#noAck) group.deliverSeries(slice, consumer, at.now)
    const numbers = this.#asClaim ? NEW_CLAIM : NONE
    if (at.asked) this.parts.push({ kind: 'slice', slice, numbers, lastNumbers: numbers })
    cursor.seek(slice.lastAt)
    return true
  }
}
