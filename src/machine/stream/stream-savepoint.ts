// A stream as it was at a savepoint (undo/savepoint.ts).
//
// It is restored in place, because a snapshot that is under way guards the groups of this very object. Its blocks are
// shared. All else is cut as for a snapshot, a group before its first change, and read back only for an undo.

import { assert } from '../../base/assert.ts'
import { Reader, Writer } from '../../base/bytes.ts'
import { type Cut, PART_BYTES } from '../encoding/part.ts'
import type { Run } from './blocks.ts'
import { readDelivery } from './delivery/stream-delivery.ts'
import type { Group } from './groups/group.ts'
import { GroupBuilder } from './groups/group-builder.ts'
import type { GroupGuard } from './groups/groups.ts'
import type { Referring } from './groups/references.ts'
import { readIdempotence } from './idempotence.ts'
import { QueueState } from './jobs/queue-state.ts'
import type { JobIndex } from './jobs/table/job-index.ts'
import { Trail } from './jobs/trail.ts'
import type { Lineage } from './lineage.ts'
import type { Stream, StreamFacts } from './stream.ts'

export class StreamSavepoint implements GroupGuard {
  readonly #stream: Stream
  readonly #facts: StreamFacts
  readonly #lineage: Lineage
  readonly #runs: readonly Run[]
  readonly #idempotence: Cut | null
  readonly #delivery: Cut | null
  readonly #queue: Cut | null
  readonly #trail: Cut | null
  readonly #jobIndex: JobIndex | null
  readonly #groups: readonly (readonly [string, Group])[]
  readonly #changed = new Map<Referring, Cut>()

  constructor(stream: Stream) {
    const { lastId, maxDeletedId, entriesAdded } = stream
    this.#stream = stream
    this.#facts = { lastId, maxDeletedId, entriesAdded }
    this.#lineage = stream.lineage
    this.#runs = stream.runs.frozen()
    this.#idempotence = stream.idempotence?.cut() ?? null
    this.#delivery = stream.delivery?.cut() ?? null
    this.#queue = stream.queue?.cut() ?? null
    this.#trail = stream.trail?.cut() ?? null
    this.#jobIndex = stream.jobIndex?.fork() ?? null
    this.#groups = stream.groups.guard(this)
  }

  beforeGroup(group: Referring): void {
    if (!this.#changed.has(group)) this.#changed.set(group, group.cut())
  }

  release(): void {
    this.#stream.groups.unguard(this)
  }

  restore(): Stream {
    const stream = this.#stream
    stream.rewind(this.#facts, this.#runs)
    stream.lineage = this.#lineage
    stream.idempotence = readBack(this.#idempotence, readIdempotence)
    stream.delivery = readBack(this.#delivery, readDelivery)
    stream.queue = readBack(this.#queue, QueueState.read)
    stream.trail = readBack(this.#trail, Trail.read)
    stream.jobIndex = this.#jobIndex
    stream.groups.replace(this.#groups.map(([name, group]) => [name, this.#restored(group)]))
    return stream
  }

  #restored(group: Group): Group {
    const cut = this.#changed.get(group)
    if (cut === undefined) return group
    const builder = new GroupBuilder()
    readBack<GroupBuilder>(cut, reader => builder.read(reader) ?? builder)
    const before = builder.finish()
    assert(typeof before !== 'string', () => `a group can be read back: ${before}`)
    before.isAwaited = group.isAwaited
    before.deliveries = group.deliveries
    return before
  }
}

/** @param read gets each part, and its result for the part before. It returns a text for what is wrong */
function readBack<T extends object>(
  cut: Cut | null,
  read: (reader: Reader, before: T | null) => T | string,
): T | null {
  let value: T | null = null
  for (let isLast = cut === null; !isLast;) {
    const writer = new Writer()
    isLast = (cut as Cut).write(writer, PART_BYTES)
    const next = read(new Reader(writer.take()), value)
    assert(typeof next !== 'string', () => `a cut can be read back: ${next}`)
    value = next
  }
  return value
}
