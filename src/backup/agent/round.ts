// One round of the agent: stores every write that was acknowledged before it asked for the ends of the logs.

import { type Index, META_SHARD, type Ms, type ShardId } from '../../base/types.ts'
import type { EndReply, MapReply } from '../../broker/admin/backup.ts'
import { entryEnd } from '../../replica/backups/log-bytes.ts'
import { OBJECT_BYTES, type ShardRecord, SPARSE, sha256Of } from '../store/format.ts'
import { inOrder } from '../store/in-order.ts'
import { type Nodes, Unavailable } from './nodes.ts'
import type { PointWriter, RoundFacts } from './point-writer.ts'
import { uploadBase } from './upload-base.ts'

/** A pass that uploads a base needs another one, since the ends must come after all bases. */
const PASSES_MAX = 4
const ENDS_AT_ONCE = 32
/** A cluster without writes gets a point so often, so that `--at` reaches recent times. */
const IDLE_MS: Ms = 5 * 60_000

export type RoundPorts = Parameters<typeof uploadBase>[0] & {
  readonly writer: PointWriter
  readonly isSparse: boolean
  /** Has the nodes keep the entries after these. */
  readonly pin: (stored: ReadonlyMap<ShardId, Index>) => Promise<void>
  readonly onGap: (why: string) => void
}

export class Round {
  readonly #ports: RoundPorts
  readonly #nodes: Nodes
  readonly #writer: PointWriter
  #facts: RoundFacts
  /** The shards that got a base in this round. */
  readonly #rebased = new Set<ShardId>()
  /** Why the newest pass is not complete. */
  #failure: Unavailable | null = null

  constructor(ports: RoundPorts, map: MapReply) {
    this.#ports = ports
    this.#nodes = ports.nodes
    this.#writer = ports.writer
    this.#facts = map
  }

  /**
   * @param isWanted writes a point even if nothing has changed
   * @returns the time up to which the store has all writes
   * @throws Unavailable, after storing the shards that can be read; Overtaken; StoreError
   */
  async run(map: MapReply, isWanted: boolean): Promise<Ms> {
    const writer = this.#writer
    let needsPass = true
    for (let left = PASSES_MAX; needsPass && left > 0; left -= 1) needsPass = await this.#pass(map)
    if (needsPass) this.#failure ??= new Unavailable('the nodes compact faster than they are read')
    const isComplete = this.#failure === null
    const { point } = writer.head
    const { time } = this.#facts
    const isDue = isWanted || point?.isComplete !== true || Math.abs(time - point.time) >= IDLE_MS
    if (writer.hasNews || (isComplete && isDue)) await this.#write(isComplete)
    if (this.#failure !== null) throw this.#failure
    return time
  }

  /** @returns whether another one is needed */
  async #pass(known: MapReply): Promise<boolean> {
    this.#failure = null
    // The meta shard comes first, since it says which shards there are.
    const meta = await this.#attempt(() => this.#nodes.end(META_SHARD))
    const map = meta?.map ?? known
    this.#facts = { ...map, time: meta?.time ?? map.time }
    const askEnd = async ({ id }: MapReply['shards'][number]) => {
      const end = id === META_SHARD ? meta : await this.#attempt(() => this.#nodes.end(id))
      return { shard: id, end }
    }
    const ends = []
    for await (const end of inOrder(map.shards, ENDS_AT_ONCE, askEnd)) ends.push(end)
    let needsPass = false
    for (const { shard, end } of ends) {
      if (end === null) continue
      await this.#attempt(async () => {
        const gap = await this.#copy(shard, end)
        if (gap === null) return this.#writer.change(shard, { digest: end.digest })
        await this.#rebase(shard, gap)
        needsPass = true
      })
    }
    return needsPass
  }

  /** The other shards are stored although one cannot be read. */
  async #attempt<T>(work: () => Promise<T>): Promise<T | null> {
    try {
      return await work()
    } catch (error) {
      if (!(error instanceof Unavailable)) throw error
      this.#failure ??= error
      return null
    }
  }

  /** Stores the entries up to `end`. @returns why the shard needs a base, or null */
  async #copy(shard: ShardId, end: EndReply): Promise<string | null> {
    const writer = this.#writer
    if (!writer.records.has(shard)) {
      const { number, point } = writer.head
      if (point === null) return `point ${number} is damaged`
      writer.restart(shard, null)
    }
    const recordOf = (): ShardRecord => writer.records.get(shard) as ShardRecord
    const stored = recordOf()
    const forked = `shard ${shard} has another history, as after a return to old data`
    const isSame = end.term === stored.term && end.digest === (stored.digest ?? end.digest)
    if (end.index <= stored.last) return end.index === stored.last && isSame ? null : forked
    if (await this.#skips(stored)) return SPARSE
    // The last stored entry is read again, to see that the history is the same. If it is gone, its term must do.
    let repeats = stored.lastEntry !== null
    for (let record = stored; record.last < end.index; record = recordOf(), repeats = false) {
      const piece = await this.#nodes.log(shard, record.last + (repeats ? 0 : 1), end.index)
      if (piece === null && repeats) continue
      if (piece === null) return this.#ports.isSparse ? SPARSE : `shard ${shard} was compacted`
      const { entries, termBefore } = piece
      const from = repeats ? entryEnd(entries, 0) : 0
      const follows = repeats
        ? sha256Of(entries.subarray(0, from)) === record.lastEntry
        : termBefore === record.term
      if (!follows) return forked
      writer.append(shard, entries.subarray(from))
      if (writer.bytes >= OBJECT_BYTES) await this.#write(false)
    }
    return recordOf().term === end.term ? null : forked
  }

  /** A sparse backup leaves out the log before a newer snapshot. */
  async #skips({ shard, last }: ShardRecord): Promise<boolean> {
    if (!this.#ports.isSparse || this.#rebased.has(shard)) return false
    return (await this.#nodes.base(shard)).index > last
  }

  async #rebase(shard: ShardId, gap: string): Promise<void> {
    const writer = this.#writer
    const open = await this.#nodes.base(shard)
    await this.#ports.pin(this.#stored().set(shard, open.index))
    const after = writer.records.get(shard)?.base ?? null
    const base = open.index === 0 ? null : await uploadBase(this.#ports, shard, open, after)
    writer.restart(shard, base)
    this.#rebased.add(shard)
    if (writer.head.number === 0 || writer.gap !== null) return
    writer.gap = gap
    if (gap !== SPARSE) this.#ports.onGap(gap)
  }

  async #write(isComplete: boolean): Promise<void> {
    await this.#writer.write(this.#facts, isComplete)
    this.#rebased.clear()
    if (!isComplete) await this.#ports.pin(this.#stored())
  }

  /** The last entry of each shard that is in the store. Entries that wait for the next point may yet be lost. */
  #stored(): Map<ShardId, Index> {
    const { head, records } = this.#writer
    const stored = new Map(head.point?.shards.map(({ shard, last }) => [shard, last]))
    for (const shard of this.#rebased) stored.set(shard, records.get(shard)?.base?.index ?? 0)
    return stored
  }
}
