// Restores a stream from the parts that stream-cut.ts wrote.

import type { Reader } from '../../base/bytes.ts'
import {
  JOBS_LEVEL,
  JOIN_LEVEL,
  LEVELS,
  type Level,
  OWN_KEYS_LEVEL,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
  TENANTS_LEVEL,
} from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { type Builder, flawAtEnd } from '../encoding/part.ts'
import { readId } from '../encoding/tagged-parts.ts'
import { type Block, checked } from './block.ts'
import { Blocks } from './blocks.ts'
import { readDelivery, type StreamDelivery } from './delivery/stream-delivery.ts'
import type { ExtentTable } from './extents/extent-table.ts'
import { StoredRun } from './extents/stored-run.ts'
import type { Group } from './groups/group.ts'
import { GroupBuilder } from './groups/group-builder.ts'
import { COUNT_MAX } from './groups/lag.ts'
import { type Idempotence, readIdempotence } from './idempotence.ts'
import { QueueState } from './jobs/queue-state.ts'
import { JobIndex } from './jobs/table/job-index.ts'
import { Trail } from './jobs/trail.ts'
import { NO_LINEAGE, readLineage } from './lineage.ts'
import { Runs } from './runs.ts'
import { Stream, type StreamFacts } from './stream.ts'
import {
  PART_BLOCKS,
  PART_DELIVERY,
  PART_GROUP,
  PART_GROUP_NAME,
  PART_HEAD,
  PART_IDEMPOTENCE,
  PART_JOBS,
  PART_LINEAGE,
  PART_QUEUE,
  PART_RUNS,
  PART_TRAIL,
} from './stream-cut.ts'
import { compareIds, type StreamId } from './stream-id.ts'

/** Fewest bytes of a block: an ID and three counts. */
const BLOCK_BYTES_MIN = 5

export class StreamBuilder implements Builder<Stream> {
  /** The blocks so far. Others may move them into extents. */
  readonly runs = new Runs()
  /** Parts of later levels are flaws, as they are for builds that do not know them. */
  level: Level = LEVELS.max
  /** A dump has the settings of a queue, although its other parts are those of an earlier level. */
  takesQueue = false
  /** The same for the tenants of a queue and of its groups. */
  takesTenants = false
  /** Whether a dump may have what OWN_KEYS_LEVEL adds to lanes, tenants and ends. */
  takesOwnKeys = false
  /** A load makes it from the blocks. */
  jobIndex: JobIndex | null = null
  #queue: QueueState | null = null
  #trail: Trail | null = null
  #lineage = NO_LINEAGE
  #facts: StreamFacts | null = null
  #idempotence: Idempotence | null = null
  #delivery: StreamDelivery | null = null
  #managedCount = 0
  #blockCount = 0
  #groupCount = 0
  /** No entry so far is after it; null: there is none. */
  #limit: StreamId | null = null
  readonly #groups: (readonly [string, Group])[] = []
  #name = ''
  #group: GroupBuilder | null = null

  /** Number of blocks that the head announces, without those that were taken. */
  get blockCount(): number {
    return this.#blockCount
  }

  get #knowsTenants(): boolean {
    return this.takesTenants || this.level >= TENANTS_LEVEL
  }

  get #knowsOwnKeys(): boolean {
    return this.takesOwnKeys || this.level >= OWN_KEYS_LEVEL
  }

  get #sharesQueues(): boolean {
    return this.takesQueue || this.level >= SHARED_QUEUES_LEVEL
  }

  /** Takes the blocks so far, which the stream will lack. No part may have named an extent. */
  takeBlocks(): Block[] {
    const blocks = this.runs.tail.blocks()
    this.runs.tail = new Blocks()
    this.#blockCount -= blocks.length
    return blocks
  }

  read(reader: Reader, extents?: ExtentTable): string | null {
    const part = reader.u8()
    let flaw: string | null = null
    if (part === PART_HEAD && this.#facts === null) this.#readHead(reader)
    else if (part === PART_IDEMPOTENCE) flaw = this.#readIdempotence(reader)
    else if (part === PART_DELIVERY) flaw = this.#readDelivery(reader)
    else if (part === PART_BLOCKS) flaw = this.#readBlocks(reader)
    else if (part === PART_RUNS && extents !== undefined) this.#readRuns(reader, extents)
    else if (part === PART_GROUP_NAME) flaw = this.#beginGroup(reader.latin1())
    else if (part === PART_GROUP && this.#group !== null) flaw = this.#group.read(reader)
    else flaw = this.#readNewer(part, reader)
    return flaw ?? flawAtEnd(reader)
  }

  #readNewer(part: number, reader: Reader): string | null {
    if (part === PART_LINEAGE && this.level >= JOIN_LEVEL) return this.#readLineage(reader)
    if (part === PART_TRAIL && this.level >= SHARED_QUEUES_LEVEL) return this.#readTrail(reader)
    if (part === PART_JOBS && this.level >= TABLE_LEVEL) return this.#readJobIndex(reader)
    if (part !== PART_QUEUE || (this.level < JOBS_LEVEL && !this.takesQueue))
      return `part ${part} of a stream is unknown here`
    const queue = QueueState.read(reader, this.#queue, this.#sharesQueues, this.#knowsTenants)
    if (typeof queue !== 'string' && queue.tenants?.pausesAll && !this.#knowsOwnKeys)
      return "part 4 of a queue's tenants is unknown here"
    if (typeof queue === 'string') return queue
    this.#queue = queue
    return null
  }

  #readTrail(reader: Reader): string | null {
    const trail = Trail.read(reader, this.#trail, this.level)
    if (typeof trail === 'string') return trail
    this.#trail = trail
    return null
  }

  #readJobIndex(reader: Reader): string | null {
    const index = JobIndex.read(reader, this.jobIndex)
    if (typeof index === 'string') return index
    this.jobIndex = index
    return null
  }

  #readHead(reader: Reader): void {
    const lastId = readId(reader)
    const maxDeletedId = readId(reader)
    this.#facts = { lastId, maxDeletedId, entriesAdded: reader.varint() }
    this.#blockCount = reader.count()
    this.#groupCount = reader.count()
  }

  #readLineage(reader: Reader): string | null {
    const lineage = readLineage(reader, this.level)
    if (typeof lineage === 'string') return lineage
    this.#lineage = lineage
    return null
  }

  #readIdempotence(reader: Reader): string | null {
    const idempotence = readIdempotence(reader, this.#idempotence)
    if (typeof idempotence === 'string') return idempotence
    this.#idempotence = idempotence
    return null
  }

  #readDelivery(reader: Reader): string | null {
    const delivery = readDelivery(reader, this.#delivery, this.#knowsOwnKeys)
    if (typeof delivery === 'string') return delivery
    this.#delivery = delivery
    return null
  }

  #readBlocks(reader: Reader): string | null {
    for (let left = reader.things32(BLOCK_BYTES_MIN); left > 0; left -= 1) {
      const base = readId(reader)
      const count = reader.count()
      const namesBytes = reader.count()
      const entryBytes = reader.count()
      const block = checked(reader.raw(namesBytes + entryBytes), base, namesBytes, count)
      if (block === null) return 'a block has as many entries as it says'
      if (this.#limit !== null && compareIds(this.#limit, block.first) >= 0)
        return 'blocks have rising IDs'
      this.#limit = block.last
      this.runs.tail.push(block)
    }
    return null
  }

  #readRuns(reader: Reader, extents: ExtentTable): void {
    for (let left = reader.u32(); left > 0; left -= 1) {
      const run = StoredRun.read(reader, extents)
      this.#limit = run.limit
      this.runs.pushStored(run)
    }
  }

  #beginGroup(name: string): string | null {
    const flaw = this.#endGroup()
    // Code units of latin1 text are its bytes.
    const before = this.#groups[this.#groups.length - 1]
    if (before !== undefined && before[0] >= name) return 'groups are in the order of their names'
    this.#name = name
    this.#group = new GroupBuilder()
    this.#group.management.isShared = this.#sharesQueues
    this.#group.management.knowsTenants = this.#knowsTenants
    this.#group.management.knowsOwnKeys = this.#knowsOwnKeys
    return flaw
  }

  #endGroup(): string | null {
    if (this.#group === null) return null
    const group = this.#group.finish()
    this.#group = null
    if (typeof group === 'string') return group
    this.#groups.push([this.#name, group])
    if (group.management === null) return null
    if (this.#name.length > limits.keyBytesMax) return 'a managed group has a short name'
    this.#managedCount += 1
    return this.#managedCount > limits.managedGroupsMax ? 'few groups are managed' : null
  }

  finish(): Stream | string {
    const flaw = this.#endGroup()
    if (flaw !== null) return flaw
    const facts = this.#facts
    if (facts === null) return 'a stream has a head'
    if (this.runs.blockCount !== this.#blockCount) return 'a stream has all its blocks'
    if (this.#groups.length !== this.#groupCount) return 'a stream has all its groups'
    if (facts.entriesAdded > COUNT_MAX) return 'a count of entries is within its limit'
    if (this.#limit !== null && compareIds(facts.lastId, this.#limit) < 0)
      return 'no entry comes after the last ID'
    const stream = Stream.of(facts, this.runs, this.#groups, this.#idempotence)
    stream.queue = this.#queue
    stream.trail = this.#trail
    stream.jobIndex = this.jobIndex
    stream.lineage = this.#lineage
    stream.delivery = this.#delivery
    stream.delivery?.ends.removeAfter(facts.lastId)
    stream.delivery?.redrives.dropAfter(facts.lastId)
    stream.trail?.retries.dropAfter(facts.lastId)
    return stream
  }
}
