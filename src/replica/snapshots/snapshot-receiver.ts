// Receives snapshots. Each chunk goes into a file and into a new state at the same time.
//
// The replica's own state does not change before the whole snapshot is durable and Raft has accepted it. A crash at any
// point leaves the old state or the new one. An acknowledgement of size + 1 says that the file is
// durable, with all extents that it names.
//
// If memory has no room for both states, the new one is given up, and read from the file after the old one is freed.

import { assert } from '../../base/assert.ts'
import { crc32c } from '../../base/crc32c.ts'
import type { ExtentKeeper } from '../../base/extent.ts'
import type { Logger } from '../../base/log.ts'
import type { NodeId, ShardId } from '../../base/types.ts'
import { isMember } from '../../raft/membership.ts'
import type { Message } from '../../raft/message.ts'
import { DiskError } from '../../storage/disk.ts'
import type { SnapshotDraft } from '../../storage/snapshot-draft.ts'
import type { Storage } from '../../storage/storage.ts'
import type { Outbox } from '../loop/outbox.ts'
import type { SnapshotChunk, SnapshotWriter } from '../ports.ts'
import type { Replica } from '../replica.ts'

/** A snapshot that is being received. */
type Receiving = {
  readonly from: NodeId
  readonly index: number
  readonly term: number
  readonly draft: SnapshotDraft
  readonly writer: SnapshotWriter
  readonly keeper: ExtentKeeper | null
  /** The last chunk was taken. */
  isWhole: boolean
  /** `writer` keeps no data. */
  isSkimmed: boolean
  /** Bytes that were taken, so the next chunk begins there; size + 1 once the file is durable. */
  offset: number
  /** Chunks that were taken and not written yet, in order. The sender's window bounds them. */
  readonly queue: SnapshotChunk[]
  /** A write of the file is in flight. */
  writing: boolean
  /** Tells the keeper that its extents are not needed any more. */
  endCopy: (() => void) | null
  /** The whole file is on disk. */
  durable: boolean
}

type Receiver = Pick<
  Replica<unknown>,
  'id' | 'machine' | 'offerSnapshot' | 'receive' | 'applied' | 'damage'
>

export type ReceiverMemory = {
  /** Whether more is in use than even a full node holds. */
  isExhausted(): boolean
  collect(): void
}

/** Acknowledges more bytes than any snapshot has: the sender need not go on. */
const HAS_ALL = Number.MAX_SAFE_INTEGER

export class SnapshotReceiver {
  readonly #storage: Storage
  readonly #outbox: Outbox
  readonly #logger: Logger
  readonly #schedule: () => void
  readonly #memory: ReceiverMemory | undefined
  readonly #receiving = new Map<ShardId, Receiving>()

  constructor(
    storage: Storage,
    outbox: Outbox,
    logger: Logger,
    schedule: () => void,
    memory?: ReceiverMemory,
  ) {
    this.#memory = memory
    this.#storage = storage
    this.#outbox = outbox
    this.#logger = logger
    this.#schedule = schedule
  }

  /** @param replica of the chunk's shard; undefined: there is none on this node */
  receiveChunk(from: NodeId, chunk: SnapshotChunk, replica: Receiver | undefined): void {
    const { shard, index, term } = chunk
    // A forked replica is kept as it is. A snapshot file beside it could be loaded by a restart.
    const isTaken = replica !== undefined && replica.damage !== 'forked'
    if (!isTaken || !isMember(chunk.conf, replica.id) || crc32c(chunk.bytes) !== chunk.checksum) {
      this.#ack(from, chunk, 0, true)
      return
    }
    if (index <= replica.applied) {
      // The replica has all of it. The leader sends its message, and Raft answers with its commit index.
      this.#ack(from, chunk, HAS_ALL, false)
      return
    }
    let receiving = this.#receiving.get(shard)
    const other =
      receiving === undefined ||
      receiving.index !== index ||
      receiving.term !== term ||
      receiving.from !== from
    if (other) {
      if (chunk.offset !== 0) return
      receiving = this.#begin(from, chunk, replica) ?? undefined
    }
    if (receiving === undefined) return
    // While extents are copied, the sender repeats the end, and the answers show it that the transfer is alive.
    if (chunk.offset !== receiving.offset || receiving.isWhole) {
      // A repeated or early chunk. Tell the sender the offset, unless the write in flight will do so.
      if (!receiving.writing) this.#ack(from, chunk, receiving.offset, false)
      return
    }
    receiving.writer.write(chunk.bytes)
    this.#skimIfShort(shard, receiving)
    receiving.offset += chunk.bytes.length
    receiving.isWhole = chunk.last
    receiving.queue.push(chunk)
    if (!receiving.writing) this.#writeNext(from, receiving)
  }

  /** Raft's message for a snapshot. It counts only if the data was received before. */
  receive(from: NodeId, shard: ShardId, message: Message, replica: Receiver | undefined): void {
    const receiving = this.#receiving.get(shard)
    const meta = message.snapshot
    if (meta === null || replica?.id !== message.to) return
    if (meta.index <= replica.applied) {
      if (receiving?.durable && receiving.index <= replica.applied) this.#abort(shard, receiving)
      replica.receive(message)
      return
    }
    if (receiving === undefined) return
    if (!receiving.durable || receiving.from !== from) return
    if (receiving.index !== meta.index || receiving.term !== meta.term) return
    this.#receiving.delete(shard)
    this.#logger.info({ shard, from, index: meta.index }, 'snapshot received')
    replica.offerSnapshot(message, () =>
      receiving.isSkimmed ? this.#load(shard, meta, replica) : receiving.writer.finish(),
    )
  }

  #skimIfShort(shard: ShardId, receiving: Receiving): void {
    const { writer, isSkimmed } = receiving
    if (isSkimmed || writer.skim === undefined || this.#memory?.isExhausted() !== true) return
    this.#logger.warn({ shard }, 'memory is short: the snapshot will be loaded from its file')
    receiving.isSkimmed = true
    writer.skim()
  }

  /** Blocks the node, as its start does. */
  #load(shard: ShardId, meta: NonNullable<Message['snapshot']>, { machine }: Receiver): void {
    const file = this.#storage.snapshots.open(shard, meta)
    assert(file !== null, 'a snapshot that was received has its file')
    machine.dropKeys?.()
    this.#memory?.collect()
    const writer = machine.restore()
    file.readAll(writer)
    file.close()
    writer.finish()
  }

  /** The replica of `shard` was removed or paused. @returns false: a file is being written, ask again */
  forget(shard: ShardId): boolean {
    const receiving = this.#receiving.get(shard)
    if (receiving?.writing === false) this.#abort(shard, receiving)
    return !this.#receiving.has(shard)
  }

  peerLost(peer: NodeId): void {
    for (const [shard, receiving] of this.#receiving) {
      if (receiving.from === peer && !receiving.durable) this.#abort(shard, receiving)
    }
  }

  /** @returns null: the disk has no room for it, and the sender tries again later */
  #begin(from: NodeId, chunk: SnapshotChunk, replica: Receiver): Receiving | null {
    const { shard, index, term, conf } = chunk
    const old = this.#receiving.get(shard)
    if (old !== undefined) this.#abort(shard, old)
    if (this.#storage.full) this.#storage.releaseSpare()
    let draft: SnapshotDraft
    try {
      draft = this.#storage.snapshots.create(shard, { index, term, conf })
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#logger.warn({ shard, error: error.message }, 'a snapshot cannot be received')
      this.#ack(from, chunk, 0, true)
      return null
    }
    const writer = replica.machine.restore()
    const keeper = replica.machine.keeper ?? null
    const receiving: Receiving = {
      from,
      index,
      term,
      draft,
      writer,
      keeper,
      isWhole: false,
      isSkimmed: false,
      endCopy: keeper?.expect(index) ?? null,
      offset: 0,
      queue: [],
      writing: false,
      durable: false,
    }
    this.#receiving.set(shard, receiving)
    return receiving
  }

  #writeNext(from: NodeId, receiving: Receiving): void {
    const chunk = receiving.queue.shift()
    if (chunk === undefined) return
    receiving.writing = true
    receiving.draft.append(chunk.bytes, error => {
      receiving.writing = false
      if (this.#receiving.get(chunk.shard) !== receiving) return
      if (error !== null) {
        this.#abort(chunk.shard, receiving)
        this.#ack(from, chunk, 0, true)
      } else if (chunk.last) this.#copyExtents(from, chunk, receiving)
      else {
        this.#ack(from, chunk, chunk.offset + chunk.bytes.length, false)
        this.#writeNext(from, receiving)
      }
    })
  }

  #copyExtents(from: NodeId, chunk: SnapshotChunk, receiving: Receiving): void {
    const { keeper, index, writer } = receiving
    const done = (isWhole: boolean): void => {
      if (isWhole) this.#commit(from, chunk, receiving)
      else {
        this.#abort(chunk.shard, receiving)
        this.#ack(from, chunk, 0, true)
      }
    }
    if (keeper === null) done(true)
    else receiving.endCopy = keeper.receive(from, index, writer.extents ?? [], done)
  }

  #commit(from: NodeId, chunk: SnapshotChunk, receiving: Receiving): void {
    receiving.writing = true
    receiving.draft.commit(error => {
      receiving.writing = false
      if (this.#receiving.get(chunk.shard) !== receiving) return
      if (error !== null) this.#abort(chunk.shard, receiving)
      else {
        receiving.durable = true
        receiving.offset += 1
      }
      this.#ack(from, chunk, receiving.offset, error !== null)
    })
  }

  #abort(shard: ShardId, receiving: Receiving): void {
    this.#receiving.delete(shard)
    receiving.endCopy?.()
    if (!receiving.durable) receiving.draft.abort()
  }

  #ack(to: NodeId, chunk: SnapshotChunk, offset: number, failed: boolean): void {
    const { shard, index, term } = chunk
    this.#outbox.to(to).acks.push({ shard, index, term, offset, failed })
    this.#schedule()
  }
}
