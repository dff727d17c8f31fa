// Sends snapshots from files, in chunks, as fast as the receiver takes them.
//
// Raft's snapshot message only names a snapshot. The data goes first, with a few chunks in flight. When the receiver
// has all of it on disk, the message follows. A transfer without progress for too long has failed, and Raft probes the
// peer again.
//
// A transfer to a new replica is a *copy*. All copies of a node share a rate. Voters are never slowed by it.
// The leader keeps its log while a copy lasts. So the rate ends for a copy whose log has grown long.

import { assert } from '../../base/assert.ts'
import type { Clock } from '../../base/clock.ts'
import { crc32c } from '../../base/crc32c.ts'
import { type HeldExtents, sizeOfAll } from '../../base/extent.ts'
import { limits } from '../../base/limits.ts'
import type { Logger } from '../../base/log.ts'
import { nodeOf, type ReplicaId } from '../../base/replica-id.ts'
import type { Index, Ms, NodeId, ShardId } from '../../base/types.ts'
import type { Message, SnapshotMeta } from '../../raft/message.ts'
import { asDiskError, type DiskError } from '../../storage/disk.ts'
import type { SnapshotFile } from '../../storage/snapshot-file.ts'
import type { Storage } from '../../storage/storage.ts'
import type { Outbox } from '../loop/outbox.ts'
import type { ShardReport, SnapshotAck } from '../ports.ts'

/** Chunks in flight to one receiver: enough to keep its disk busy, and few enough to stop soon. */
const CHUNKS_IN_FLIGHT_MAX = 4
/** Copies at a time, and as many other transfers to each node. More would compete with appends. Raft asks again. */
const TRANSFERS_MAX = 2
/** A transfer without an acknowledgement for so long has failed. */
const STALLED_MS: Ms = 10_000
/** Chunks without an acknowledgement for so long are sent again, because the link may have lost them. */
const RESEND_MS: Ms = 1_000
/** The pause after a receiver has refused a snapshot. It doubles with each refusal in a row. */
const PAUSE_MS: Ms = 250
const PAUSE_MS_MAX: Ms = 4_000
/** Copies make up for a pause of so long. A node that sends has a turn more often. */
const BURST_MS: Ms = 200
/** The log that is kept for a copy is long if it is larger than the copy, and than so many times `logBytes`. */
const LOGS_KEPT_MAX = 4

type Transfer = {
  /** Bytes of the entries after the snapshot, counted up to an index. */
  readonly kept: { bytes: number; upTo: Index }
  readonly isCopy: boolean
  /** When the transfer began. Monotonic. */
  readonly begunAt: Ms
  readonly shard: ShardId
  readonly to: NodeId
  readonly message: Message
  readonly meta: SnapshotMeta
  readonly file: SnapshotFile
  /** The extents that it names, and their bytes. The receiver asks for those that it lacks. */
  readonly held: HeldExtents | null
  readonly extentBytes: { readonly total: number; sent: number }
  /** Bytes that the receiver has; size + 1: the file is durable there. Never falls. */
  acked: number
  /** Bytes that were sent; size + 1: all, with the end. Invariant: acked <= sent. */
  sent: number
  /** A read of the file is in flight. */
  reading: boolean
  /** When the last acknowledgement came, or the transfer began. Monotonic. */
  heardAt: Ms
  /** When the last chunk was sent. Monotonic. */
  sentAt: Ms
}

export type SenderPorts = {
  readonly clock: Clock
  readonly storage: Storage
  readonly outbox: Outbox
  readonly logger: Logger
  readonly schedule: () => void
  /** Tells Raft how a transfer ended. */
  readonly report: (shard: ShardId, peer: ReplicaId, ok: boolean) => void
  /** The snapshot at `index` could not be opened or read. */
  readonly onUnreadable: (shard: ShardId, index: Index) => void
  readonly copyBytesPerSecond: () => number
  /** See `ExtentKeeper.holdRecorded`. Absent or null: the shard has no extents. */
  readonly holdExtents?: (shard: ShardId) => HeldExtents | null
  /** Bytes of log after which a shard takes a snapshot. */
  readonly logBytes: number
}

export class SnapshotSender {
  readonly #ports: SenderPorts
  readonly #transfers: Transfer[] = []
  /** By shard and receiver. `until` is monotonic. */
  readonly #pauses = new Map<string, { readonly ms: Ms; readonly until: Ms }>()
  /** The last copy of each shard. Its receiver asks for the entries after it a moment later. */
  readonly #justSent = new Map<ShardId, { readonly index: Index; readonly until: Ms }>()
  /** Bytes that copies may send as of `#creditAt`. Negative after a chunk that was larger. */
  #credit = 0
  #creditAt: Ms = 0

  constructor(ports: SenderPorts) {
    this.#ports = ports
  }

  send(shard: ShardId, message: Message, isCopy = false): void {
    const meta = message.snapshot
    if (meta === null) return
    const { clock, report } = this.#ports
    const to = nodeOf(message.to)
    const old = this.#find(shard, to)
    if (old !== undefined) this.#close(old)
    const isPaused = clock.monotonic() < (this.#pauses.get(`${shard}/${to}`)?.until ?? 0)
    const file = !isPaused && this.hasPlace(to, isCopy) ? this.#open(shard, to, meta) : null
    if (file === null) {
      // A newer snapshot has replaced this one, or it has to wait. Raft asks again.
      report(shard, message.to, false)
      return
    }
    const now = clock.monotonic()
    const held = this.#ports.holdExtents?.(shard) ?? null
    this.#transfers.push({
      held,
      extentBytes: { total: sizeOfAll(held?.extents ?? []), sent: 0 },
      shard,
      to,
      isCopy,
      kept: { bytes: 0, upTo: meta.index },
      begunAt: now,
      message,
      meta,
      file,
      acked: 0,
      sent: 0,
      reading: false,
      heardAt: now,
      sentAt: now,
    })
    this.#ports.logger.info(
      { shard, to, index: meta.index, bytes: file.size },
      'sending a snapshot',
    )
    this.#ports.schedule()
  }

  /** The lowest index of a snapshot of `shard` that is being sent. The receiver will need the log after it. */
  neededFrom(shard: ShardId): Index {
    const sent = this.#justSent.get(shard)
    const isRecent = sent !== undefined && this.#ports.clock.monotonic() < sent.until
    let index = isRecent ? sent.index : Number.MAX_SAFE_INTEGER
    for (const transfer of this.#transfers)
      if (transfer.shard === shard) index = Math.min(index, transfer.meta.index)
    return index
  }

  get isBusy(): boolean {
    return this.#transfers.length > 0
  }

  /** Voters count by node, so that one with a hung disk does not hold up the others. */
  hasPlace(to: NodeId, isCopy = false): boolean {
    const alike = this.#transfers.filter(
      each => each.isCopy === isCopy && (isCopy || each.to === to),
    )
    return alike.length < TRANSFERS_MAX
  }

  isSending(shard: ShardId, to: NodeId): boolean {
    return this.#find(shard, to) !== undefined
  }

  keepsLongLogFor(shard: ShardId, to: NodeId): boolean {
    const transfer = this.#find(shard, to)
    return transfer !== undefined && this.#keepsLongLog(transfer)
  }

  /** The progress of the copy of `shard`; null: there is none. */
  copyOf(shard: ShardId): ShardReport['copy'] {
    const copy = this.#transfers.find(each => each.shard === shard && each.isCopy)
    if (copy === undefined) return null
    const ms = Math.max(this.#ports.clock.monotonic() - copy.begunAt, BURST_MS)
    const { total, sent } = copy.extentBytes
    const bytesSent = copy.acked + Math.min(sent, total)
    const bytesPerSecond = Math.round((bytesSent * 1_000) / ms)
    return { node: copy.to, bytesSent, bytesTotal: copy.file.size + total, bytesPerSecond }
  }

  /** Counts bytes of an extent for `to`. @returns false: they must wait for the rate of copies */
  admitsExtent(shard: ShardId, to: NodeId, bytes: number): boolean {
    const transfer = this.#find(shard, to)
    if (transfer === undefined) return true
    if (!this.#admits(transfer, bytes, this.#ports.clock.monotonic())) return false
    transfer.extentBytes.sent += bytes
    return true
  }

  #admits(transfer: Transfer, bytes: number, now: Ms): boolean {
    return !transfer.isCopy || this.#keepsLongLog(transfer) || this.spend(bytes, now)
  }

  /** Ends the other transfers, without a report. */
  keepOnly(isWanted: (shard: ShardId, message: Message) => boolean): void {
    if (this.#transfers.length === 0) return
    for (const transfer of [...this.#transfers])
      if (!isWanted(transfer.shard, transfer.message)) this.#close(transfer)
  }

  slice(): void {
    const now = this.#ports.clock.monotonic()
    for (const transfer of [...this.#transfers]) {
      if (now - transfer.heardAt > STALLED_MS) this.#end(transfer, false)
      else if (!transfer.reading) this.#sendNext(transfer, now)
    }
  }

  receiveAck(from: NodeId, ack: SnapshotAck): void {
    const transfer = this.#find(ack.shard, from)
    if (
      transfer === undefined ||
      transfer.meta.index !== ack.index ||
      transfer.meta.term !== ack.term
    )
      return
    if (ack.failed) {
      this.#pause(transfer)
      this.#end(transfer, false)
      return
    }
    transfer.heardAt = this.#ports.clock.monotonic()
    transfer.acked = Math.max(transfer.acked, ack.offset)
    transfer.sent = Math.max(transfer.sent, transfer.acked)
    if (transfer.acked > transfer.file.size) {
      this.#ports.outbox.message(transfer.shard, transfer.message)
      this.#end(transfer, true)
    }
    this.#ports.schedule()
  }

  peerLost(peer: NodeId): void {
    for (const transfer of this.#transfers.filter(each => each.to === peer))
      this.#end(transfer, false)
  }

  #sendNext(transfer: Transfer, now: Ms): void {
    if (transfer.sent > transfer.acked && now - transfer.sentAt > RESEND_MS)
      transfer.sent = transfer.acked
    const window = transfer.acked + CHUNKS_IN_FLIGHT_MAX * limits.snapshotChunkBytes
    if (transfer.sent >= window || transfer.sent > transfer.file.size) return
    const offset = transfer.sent
    const length = Math.min(limits.snapshotChunkBytes, transfer.file.size - offset)
    if (!this.#admits(transfer, length, now)) {
      // The receiver has nothing to acknowledge, so its silence is no failure.
      if (transfer.sentAt <= transfer.heardAt) transfer.heardAt = now
      return
    }
    transfer.reading = true
    transfer.file.read(offset, length, (error, bytes) => {
      transfer.reading = false
      if (!this.#transfers.includes(transfer)) return
      if (error !== null) {
        this.#noteUnreadable(transfer, error)
        this.#end(transfer, false)
        return
      }
      this.#sendChunk(transfer, offset, bytes)
      this.#ports.schedule()
    })
  }

  #open(shard: ShardId, to: NodeId, meta: SnapshotMeta): SnapshotFile | null {
    try {
      return this.#ports.storage.snapshots.open(shard, meta)
    } catch (error) {
      this.#noteUnreadable({ shard, to, meta }, asDiskError(error))
      return null
    }
  }

  #noteUnreadable(failed: Pick<Transfer, 'shard' | 'to' | 'meta'>, error: DiskError): void {
    const { shard, meta } = failed
    this.#ports.logger.warn({ shard, error: error.message }, 'a snapshot could not be read')
    this.#pause(failed)
    this.#ports.onUnreadable(shard, meta.index)
  }

  #keepsLongLog({ shard, kept, file, extentBytes }: Transfer): boolean {
    const { storage, logBytes } = this.#ports
    const log = storage.shard(shard)
    kept.bytes += log.stored.dataBytes(kept.upTo + 1)
    kept.upTo = log.lastIndex()
    return kept.bytes > Math.max(file.size + extentBytes.total, LOGS_KEPT_MAX * logBytes)
  }

  /** Takes bytes from the rate of copies. @returns false: they must wait */
  spend(bytes: number, now: Ms): boolean {
    const perMs = this.#ports.copyBytesPerSecond() / 1_000
    this.#credit = Math.min(this.#credit + (now - this.#creditAt) * perMs, BURST_MS * perMs)
    this.#creditAt = now
    if (this.#credit <= 0) return false
    this.#credit -= bytes
    return true
  }

  #sendChunk(transfer: Transfer, offset: number, bytes: Uint8Array): void {
    const { shard, meta, file } = transfer
    const last = offset + bytes.length >= file.size
    const { index, term, conf } = meta
    const chunk = { shard, index, term, conf, offset, bytes, checksum: crc32c(bytes), last }
    this.#ports.outbox.to(transfer.to).chunks.push(chunk)
    transfer.sentAt = this.#ports.clock.monotonic()
    // One more than the size says that the end was sent, also for an empty state.
    transfer.sent = last ? file.size + 1 : offset + bytes.length
  }

  #find(shard: ShardId, to: NodeId): Transfer | undefined {
    return this.#transfers.find(each => each.shard === shard && each.to === to)
  }

  #pause({ shard, to }: Pick<Transfer, 'shard' | 'to'>): void {
    const last = this.#pauses.get(`${shard}/${to}`)
    const ms = last === undefined ? PAUSE_MS : Math.min(last.ms * 2, PAUSE_MS_MAX)
    this.#pauses.set(`${shard}/${to}`, { ms, until: this.#ports.clock.monotonic() + ms })
  }

  #end(transfer: Transfer, ok: boolean): void {
    const until = this.#ports.clock.monotonic() + RESEND_MS
    if (ok && transfer.isCopy)
      this.#justSent.set(transfer.shard, { index: transfer.meta.index, until })
    if (ok) this.#pauses.delete(`${transfer.shard}/${transfer.to}`)
    this.#close(transfer)
    this.#ports.report(transfer.shard, transfer.message.to, ok)
    this.#ports.schedule()
  }

  #close(transfer: Transfer): void {
    const at = this.#transfers.indexOf(transfer)
    assert(at >= 0, 'a transfer ends once')
    this.#transfers.splice(at, 1)
    transfer.file.close()
    transfer.held?.release()
  }
}
