// Restores a consumer group from the parts that group-cut.ts wrote.

import type { Reader } from '../../../base/bytes.ts'
import { type Builder, flawAtEnd } from '../../encoding/part.ts'
import { ManagementBuilder } from '../delivery/management.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import { type Consumer, Group } from './group.ts'
import { MARK_ENTRIES_READ, MARK_MANAGED, MARK_RELEASES } from './group-cut.ts'
import { DELIVERIES_MAX, RETRY_BASE } from './pending.ts'

/** Fewest bytes of a consumer: the name's length and two times. */
const CONSUMER_BYTES_MIN = 17
/** Fewest bytes of a pending entry. */
const ROW_BYTES_MIN = 6

export class GroupBuilder implements Builder<Group> {
  #group: Group | null = null
  readonly #consumers: Consumer[] = []
  #consumersMissing = 0
  #rowsMissing = 0
  #nextRelease = 1
  #isManaged = false
  readonly management = new ManagementBuilder()
  /** ID of the last row that was read; null: none. */
  #last: StreamId | null = null

  read(reader: Reader): string | null {
    const hasHead = this.#group !== null
    const group = this.#group ?? this.#readHead(reader)
    const isWhole = hasHead && this.#consumersMissing === 0 && this.#rowsMissing === 0
    if (isWhole && this.#isManaged)
      return this.management.read(reader, group.pending) ?? flawAtEnd(reader)
    const consumers = reader.things32(CONSUMER_BYTES_MIN)
    let flaw: string | null = null
    for (let i = 0; i < consumers && flaw === null; i += 1) flaw = this.#readConsumer(reader, group)
    const rows = reader.things32(ROW_BYTES_MIN)
    flaw ??= this.#readRows(reader, group, rows)
    this.#consumersMissing -= consumers
    this.#rowsMissing -= rows
    return flaw ?? flawAtEnd(reader)
  }

  #readConsumer(reader: Reader, group: Group): string | null {
    const name = reader.latin1()
    if (group.consumer(name) !== null) return 'a consumer name is unique'
    const consumer = group.createConsumer(name, reader.f64())
    consumer.activeTime = reader.f64()
    this.#consumers.push(consumer)
    const isTime = consumer.seenTime >= 0 && consumer.activeTime >= -1
    const areWhole =
      Number.isSafeInteger(consumer.seenTime) && Number.isSafeInteger(consumer.activeTime)
    return isTime && areWhole ? null : 'a consumer has times'
  }

  #readHead(reader: Reader): Group {
    const ms = reader.varint()
    const seq = reader.varint()
    const marks = reader.u8()
    const entriesRead = (marks & MARK_ENTRIES_READ) > 0 ? reader.varint() : null
    const nextRelease = (marks & MARK_RELEASES) > 0 ? reader.count() : 1
    this.#nextRelease = nextRelease
    this.#isManaged = (marks & MARK_MANAGED) > 0
    const group = new Group({ ms, seq }, entriesRead, nextRelease)
    this.#consumersMissing = reader.count()
    this.#rowsMissing = reader.count()
    this.#group = group
    return group
  }

  #readRows(reader: Reader, group: Group, count: number): string | null {
    let time = 0
    for (let i = 0; i < count; i += 1) {
      const ms = reader.varint()
      const id = { ms, seq: reader.varint() }
      const owner = reader.count()
      time += Number(reader.signed())
      const deliveries = reader.varint()
      if (reader.flaw !== null) return reader.flaw
      const consumer = owner === 0 ? null : this.#consumers[owner - 1]
      if (consumer === undefined) return 'an owner comes before its entries'
      if (this.#last !== null && compareIds(id, this.#last) <= 0)
        return 'pending entries have rising IDs'
      if (!Number.isSafeInteger(time) || time < 0) return 'a pending entry has a time'
      const waits = this.#isManaged && time >= RETRY_BASE
      if (consumer === null && !waits && time >= this.#nextRelease) return 'places of release rise'
      if (deliveries > DELIVERIES_MAX) return 'a delivery count is within its limit'
      this.#last = id
      group.adopt(id, consumer, time, deliveries)
    }
    return null
  }

  finish(): Group | string {
    const group = this.#group
    if (group === null) return 'a group has a head'
    if (this.#nextRelease < 1) return 'places of release begin at 1'
    if (group.entriesRead !== null && group.entriesRead > DELIVERIES_MAX)
      return 'a count of entries is within its limit'
    if (this.#consumersMissing !== 0) return 'a group has all its consumers'
    if (this.#rowsMissing !== 0) return 'a group has all its pending entries'
    if (!this.#isManaged) return group
    const management = this.management.finish(group.pending)
    if (typeof management === 'string') return management
    group.manage(management)
    return group
  }
}
