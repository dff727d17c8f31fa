// The extents of all replicas on a node (docs/internals/extents.md): their cache, their files, and what peers ask for.

import { EXTENTS_LEVEL } from '../../base/level.ts'
import type { Histogram } from '../../base/metrics.ts'
import type { Ms, NodeId, ShardId } from '../../base/types.ts'
import type { Machine } from '../../machine/machine.ts'
import type { ExtentOwner } from '../../machine/stream/extents/extent.ts'
import { ExtentCache } from '../../machine/stream/extents/extent-cache.ts'
import type { PeerChannel } from '../../replica/loop/channels.ts'
import { READS_MAX } from '../../storage/extent-store.ts'
import type { MovingShard } from '../moves/ports.ts'
import { FILES_PER_EXTENT } from './closer.ts'
import { Closers } from './closers.ts'
import { ExtentRepairs } from './extent-repairs.ts'
import { ExtentWriter } from './extent-writer.ts'
import { FileReview } from './file-review.ts'
import { decodeMessage, type ExtentMessage, encodeMessage, PART_BYTES } from './message.ts'
import type { ExtentOptions, ExtentPorts } from './ports.ts'
import { ReplicaExtents, type SharedParts } from './replica-extents.ts'
import { type Listed, Scrubber } from './scrubber.ts'

const MiB = 1024 * 1024
/** The cache takes this part of `maxmemory`, within the bounds, and the lower bound once memory is nearly full. */
const CACHE_SHARE = 1 / 8
const CACHE_BYTES_MIN = 8 * MiB
const CACHE_BYTES_MAX = 256 * MiB
const NEARLY_FULL_SHARE = 0.9
/** Unwritten extents from which a leader closes no more, and from which a follower stops applying. */
const UNWRITTEN_TO_CLOSE = 4
const UNWRITTEN_TO_APPLY = 8
/** Fewer, so that a long copy does not keep the leaders here from closing. */
const UNWRITTEN_TO_DOWNLOAD = 2
/** More, so that followers do not keep a command from its repair. */
const UNWRITTEN_TO_REPAIR = 10
/** A slot move sends small files together, up to this part of a full one. */
const BATCH_SHARE = 1 / 8
/** While writers wait here, followers stop earlier. Else leaders with faster disks would leave this node's no turn. */
const UNWRITTEN_TO_YIELD = 6
/** For a node that closes none itself. */
const USUAL_EXTENT_BYTES = 4 * MiB
/** Parts that are being read for peers. */
const SERVED_MAX = 16
/** If none of them has ended for so long, peers get no answer, and ask another node. */
const HUNG_MS: Ms = 500
/** So many replicas hardly ever lose the same block. */
const SAFE_COPIES = 3
const REVIEW_MS: Ms = 2_000
/** On a full node, garbage is collected when this part of the data limit has moved to disk, but not more often. */
const COLLECTED_SHARE = 1 / 256
const COLLECT_MS: Ms = 500
/** It is also collected when half of the extents are gone, and at least so many. */
const COLLECTED_EXTENTS_MIN = 256

type Hosted = {
  readonly extents: ReplicaExtents
  readonly shard: MovingShard
  readonly review: FileReview
}

export class NodeExtents implements PeerChannel<readonly Uint8Array[]> {
  readonly cache: ExtentCache
  readonly writer: ExtentWriter
  readonly closers: Closers
  readonly repairs: ExtentRepairs
  /** How long entries have waited for extents, in all. */
  stalledMs: Ms = 0
  readonly #ports: ExtentPorts
  readonly #options: ExtentOptions
  readonly #fullBytes: number
  readonly #parts: SharedParts
  readonly #scrubber: Scrubber
  readonly #byTable = new Map<ExtentOwner, ReplicaExtents>()
  readonly #hosted = new Map<ShardId, Hosted>()
  readonly #readSeconds: Histogram
  #capacity = CACHE_BYTES_MIN
  #loading = 0
  #serving = 0
  /** When the last read for a peer began. Monotonic. */
  #servedAt: Ms = 0
  /** Monotonic. Null: no entry waited at the end of the last turn. */
  #stalledAt: Ms | null = null
  #reviewAt: Ms = 0
  #collectAt: Ms = 0
  /** The writer's `writtenBytes` at the last collection. */
  #collectedBytes = 0
  /** The most extents since then. */
  #mostExtents = 0

  constructor(ports: ExtentPorts, options: ExtentOptions) {
    const { metrics } = ports
    this.#ports = ports
    this.#options = options
    this.#fullBytes = options.extentBytes || USUAL_EXTENT_BYTES
    this.cache = new ExtentCache({
      capacity: () => this.#capacity,
      spanBytes: options.spanBytes,
      onWanted: () => this.#load(),
    })
    this.writer = new ExtentWriter(ports, this.#fullBytes)
    this.closers = new Closers(ports, options.extentBytes, shard => this.#mayClose(shard))
    this.repairs = new ExtentRepairs(ports, this.#fullBytes / 2, isUrgent =>
      this.#mayDownload(isUrgent),
    )
    const counters = {
      received: metrics.counter('snapshot_extents_received_total', 'Extents copied for snapshots.'),
      repaired: metrics.counter('extents_repaired_total', 'Damaged or missing extents made whole.'),
    }
    this.#parts = {
      writer: this.writer,
      repairs: this.repairs,
      isBacklogged: shard => this.#isBacklogged(shard),
      count: how => counters[how].add(),
    }
    this.#scrubber = new Scrubber(ports, options.scrubMs, () => this.#list())
    this.#readSeconds = metrics.histogram(
      'extent_read_seconds',
      'Time to read a part of an extent.',
    )
  }

  /** Connects the machine of `shard` with its files, before it gets its state. */
  prepare(machine: Machine, shard: ShardId): void {
    const extents = new ReplicaExtents(this.#ports, this.#parts, shard, machine)
    machine.extents.cache = this.cache
    machine.extents.batchBytes = this.#fullBytes * BATCH_SHARE
    machine.extents.files = extents
    machine.keeper = extents
    machine.screen.monotonic = () => this.#ports.clock.monotonic()
    machine.screen.hasFewCopies = () => this.#hasFewCopies(shard)
    machine.bytesPerMs = () => this.closers.bytesPerMs(shard)
    machine.lacksDisk = () => machine.extents.known.size > 0 && this.#hasFullVoter(shard)
    this.#byTable.set(machine.extents, extents)
  }

  hosted(shard: MovingShard): void {
    const extents = this.#byTable.get(shard.machine.extents) as ReplicaExtents
    this.closers.add(shard)
    const review = new FileReview(this.#ports, extents, shard.replica, this.#fullBytes)
    this.#hosted.set(extents.shard, { extents, shard, review })
    this.#reviewAt = 0
    extents.start(shard.replica)
  }

  dropped({ machine, replica }: MovingShard): void {
    this.#byTable.get(machine.extents)?.stop()
    this.#byTable.delete(machine.extents)
    this.closers.remove(replica.shard)
    this.#hosted.delete(replica.shard)
  }

  /** Of the extents that streams need, and the bytes of other files, as of the last review. */
  get figures(): { readonly count: number; readonly bytes: number; readonly droppedBytes: number } {
    const sum = { count: 0, bytes: 0, droppedBytes: 0 }
    for (const { review } of this.#hosted.values()) {
      sum.count += review.named.count
      sum.bytes += review.named.bytes
      sum.droppedBytes += review.otherBytes
    }
    return sum
  }

  /** Why a shard here applies nothing any more; null: all go on. */
  get obstacle(): string | null {
    for (const [id, { shard }] of this.#hosted) {
      const { lostExtent } = shard.machine
      if (lostExtent !== null)
        return `shard ${id} cannot go on without extent ${lostExtent.name}, which is damaged here and on every replica that is up: see docs/recovery.md`
    }
    return null
  }

  /** Problems that stop nothing, one sentence each. */
  get warnings(): readonly string[] {
    const lost = [...this.#hosted].flatMap(([id, { shard }]) =>
      shard.machine.lostExtents().map(extent => ({ shard: id, extent })),
    )
    const [first] = lost
    const { failure } = this.writer
    const more = lost.length > 1 ? `, and ${lost.length - 1} more,` : ''
    return [
      ...(failure === null ? [] : [`extents cannot be written: ${failure.message}`]),
      ...(first === undefined
        ? []
        : [
            `extent ${first.extent.name} of shard ${first.shard}${more} has entries that are damaged on all replicas: see docs/recovery.md`,
          ]),
      ...[...this.#hosted.values()].flatMap(({ extents }) => this.#awaitedBy(extents) ?? []),
    ]
  }

  /** Number of extents that streams need, and whose repair has failed. */
  get unrepaired(): number {
    const damaged = [...this.#hosted.values()].flatMap(({ shard }) =>
      shard.machine.damagedExtents(),
    )
    return damaged.filter(({ isLost }) => isLost).length
  }

  /** Whether the replica of `shard` lacks a block that another one may have. */
  awaitsRepair(shard: ShardId): boolean {
    return this.#hosted.get(shard)?.shard.machine.awaitsRepair === true
  }

  #awaitedBy(extents: ReplicaExtents): string | null {
    const { machine, shard } = extents
    const [first, ...rest] = machine
      .damagedExtents()
      .filter(each => each.isLost && !each.isLostForGood)
    if (first === undefined) return null
    const more = rest.length > 0 ? `, like ${rest.length} more,` : ''
    const down = extents.peers().filter(node => !this.#ports.isUp(node))
    const cure = down.length > 0 ? `start n${down.join(' and n')}, or see` : 'see'
    return `extent ${first.name} of shard ${shard}${more} is damaged here, and no replica that is up has a sound copy: ${cure} docs/recovery.md`
  }

  /** Runs at the end of every turn. */
  reconcile(): void {
    const now = this.#ports.clock.monotonic()
    let isStalled = false
    let count = 0
    for (const { extents, shard } of this.#hosted.values()) {
      extents.reconcile()
      count += extents.table.known.size
      isStalled ||= shard.machine.isStalled
    }
    this.stalledMs += now - (this.#stalledAt ?? now)
    this.#stalledAt = isStalled ? now : null
    this.#ports.storage.extents.measure()
    this.closers.reconcile(now)
    this.repairs.reconcile()
    this.#scrubber.reconcile(now, count)
    if (now >= this.#collectAt) this.#collect(now, count)
    if (now >= this.#reviewAt) this.#review(now)
  }

  // ── peers ───────────────────────────────────────────────────────────────────

  up(): void {
    this.repairs.retryAll()
  }

  receive(from: NodeId, messages: readonly Uint8Array[]): void {
    for (const message of messages.map(decodeMessage)) {
      if (message?.kind === 'request') this.#serve(from, message)
      else if (message?.kind === 'damaged') this.#check(message)
      else if (message !== null) this.repairs.receive(from, message)
    }
  }

  #check({ shard, name }: ExtentMessage): void {
    const extents = this.#hosted.get(shard)?.extents
    const extent = extents?.table.known.get(name)
    if (extent !== undefined) extents?.check(extent)
  }

  #serve(peer: NodeId, { shard, name, number }: ExtentMessage): void {
    const { clock, storage, send, admits } = this.#ports
    if (this.#serving >= SERVED_MAX && clock.monotonic() - this.#servedAt > HUNG_MS) return
    const reply = (fields: Pick<ExtentMessage, 'kind'> & Partial<ExtentMessage>): void =>
      send(peer, encodeMessage({ shard, name, number, ...fields }))
    const extents = this.#hosted.get(shard)?.extents
    const extent = extents?.table.known.get(name)
    const size = storage.extents.sizeOf(shard, name) ?? extent?.image?.length
    const offset = number * PART_BYTES
    const length = Math.max(0, Math.min(PART_BYTES, (extent?.size ?? size ?? 0) - offset))
    if (size === undefined) reply({ kind: 'absent', number: extents?.absentAt(name) ?? 0 })
    else if (this.#serving >= SERVED_MAX || !admits(shard, peer, length)) reply({ kind: 'busy' })
    else if (extent?.image)
      reply({ kind: 'part', bytes: extent.image.subarray(offset, offset + length) })
    else {
      this.#serving += 1
      this.#servedAt = clock.monotonic()
      storage.extents.read(shard, name, offset, length, bytes => {
        this.#serving -= 1
        reply({ kind: 'part', bytes })
      })
    }
  }

  // ── own steps ───────────────────────────────────────────────────────────────

  /** Begins the reads that the cache asks for. */
  #load(): void {
    const { clock, storage, schedule } = this.#ports
    while (this.#loading < READS_MAX) {
      const piece = this.cache.next()
      if (piece === null) return
      const { extent, offset, length } = piece
      const since = clock.monotonic()
      const shard = this.#byTable.get(extent.owner)?.shard ?? -1
      this.#loading += 1
      storage.extents.read(shard, extent.name, offset, length, bytes => {
        this.#readSeconds.observe((clock.monotonic() - since) / 1000)
        this.#loading -= 1
        if (piece.pins > 0) schedule()
        this.cache.fill(piece, bytes)
        this.#load()
      })
    }
  }

  #hasFewCopies(shard: ShardId): boolean {
    const { map, isUp, conditionOf, self } = this.#ports
    const replica = this.#hosted.get(shard)?.shard.replica
    const follows = (peer: NodeId): boolean =>
      isUp(peer) && conditionOf(peer) === 'fit' && replica?.lagOf(peer) !== null
    const voters = map().shard(shard)?.voters ?? []
    return voters.filter(node => node === self || follows(node)).length < SAFE_COPIES
  }

  #hasUnwritten(extents: number): boolean {
    const { bytes, count } = this.writer
    return bytes >= extents * this.#fullBytes || count >= extents * FILES_PER_EXTENT
  }

  #mayDownload(isUrgent: boolean): boolean {
    if (!isUrgent) return !this.#hasUnwritten(UNWRITTEN_TO_DOWNLOAD)
    // What would free a full disk may wait for the download.
    if (this.writer.failure !== null) return !this.writer.mustEvict
    return !this.#hasUnwritten(UNWRITTEN_TO_REPAIR)
  }

  #isBacklogged(shard: ShardId): boolean {
    // If the disk is full, the trim that would free it may be among the next entries.
    if (this.writer.failure !== null) return false
    const yields = this.closers.isPacing && this.#hosted.get(shard)?.shard.replica.isLeader !== true
    return this.#hasUnwritten(yields ? UNWRITTEN_TO_YIELD : UNWRITTEN_TO_APPLY)
  }

  #hasFullVoter(shard: ShardId): boolean {
    const { map, isUp, isDiskFull } = this.#ports
    return (
      map()
        .shard(shard)
        ?.voters.some(node => isDiskFull(node, shard) && isUp(node)) === true
    )
  }

  #mayClose(shard: ShardId): boolean {
    const { map, storage } = this.#ports
    if (map().level < EXTENTS_LEVEL) return false
    if (storage.full || this.#hasFullVoter(shard)) return false
    if (!this.#hasUnwritten(UNWRITTEN_TO_CLOSE)) return true
    return this.closers.isPacing && !this.writer.hasAnyOf(shard)
  }

  /** Closed blocks and swept extents count as used until a full collection, which the engine is slow to begin. */
  #collect(now: Ms, count: number): void {
    const { memoryOf, self, process } = this.#ports
    this.#mostExtents = Math.max(this.#mostExtents, count)
    if (this.#mostExtents === 0) return
    const { bytesMax, isFull } = memoryOf(self)
    const written = this.writer.writtenBytes - this.#collectedBytes
    const isDrained = this.#mostExtents - count >= Math.max(count, COLLECTED_EXTENTS_MIN)
    if (!isDrained && !(isFull && written >= bytesMax * COLLECTED_SHARE)) return
    this.#collectedBytes += written
    this.#mostExtents = count
    this.#collectAt = now + COLLECT_MS
    process.collectSoon(() => {})
  }

  /** Sizes the cache, and counts the files. */
  #review(now: Ms): void {
    const { memoryOf, self } = this.#ports
    const { bytesMax, usedShare } = memoryOf(self)
    const share = Math.max(CACHE_BYTES_MIN, bytesMax * CACHE_SHARE)
    const usual = bytesMax === 0 ? CACHE_BYTES_MAX : Math.min(share, CACHE_BYTES_MAX)
    const wanted = this.#options.extentCacheBytes || usual
    this.#capacity = usedShare > NEARLY_FULL_SHARE ? Math.min(wanted, CACHE_BYTES_MIN) : wanted
    this.cache.trim()
    this.#reviewAt = now + REVIEW_MS
    for (const [id, { review }] of this.#hosted) review.run(now, this.closers.lacksFiles(id))
  }

  #list(): Listed[] {
    return [...this.#hosted].flatMap(
      ([
        shard,
        {
          shard: { machine },
        },
      ]) =>
        [...machine.namedExtentSet()].map(extent => ({ shard, table: machine.extents, extent })),
    )
  }
}
