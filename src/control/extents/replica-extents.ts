// The extents of one replica: has them written and repaired, and removes their files (docs/internals/extents.md).
//
// A snapshot is committed only when all extents that it names are durable here. Once the log has recorded it, the sweep
// removes each file that it does not name, unless the state has got that extent since, another snapshot in the making
// names it, or a reader holds it. A start removes nothing, so a transfer that has broken off goes on with what it has.

import type { ExtentKeeper, ExtentName, HeldExtents } from '../../base/extent.ts'
import { nodeOf } from '../../base/replica-id.ts'
import { type Index, NO_NODE, type NodeId, type ShardId } from '../../base/types.ts'
import type { Machine } from '../../machine/machine.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import { HEADER, INDEX } from '../../machine/stream/extents/extent-file.ts'
import type { ExtentFiles, ExtentTable } from '../../machine/stream/extents/extent-table.ts'
import type { ExtentStore } from '../../storage/extent-store.ts'
import type { MovingShard } from '../moves/ports.ts'
import { hasApplied } from '../moves/step-proposer.ts'
import type { DownloadResult } from './download.ts'
import type { ExtentRepairs } from './extent-repairs.ts'
import type { ExtentWriter } from './extent-writer.ts'
import type { ExtentPorts } from './ports.ts'
import { type ArrivalTarget, SnapshotArrival } from './snapshot-arrival.ts'

/** Snapshots that are not recorded yet: an own one, one that is installed, and one that arrives. */
const CANDIDATES_MAX = 3

/** The extents of a snapshot, and the table's serial when it was cut or received. */
type Manifest = { readonly extents: readonly Extent[]; readonly serial: number }
/** A snapshot that waits for its extents. Those that are not durable yet, the next one last. */
type Waiting = { readonly left: Extent[]; readonly done: WrittenDone }
type WrittenDone = (error: Error | null) => void

export type FileSum = { readonly count: number; readonly bytes: number }

export type SharedParts = {
  readonly writer: ExtentWriter
  readonly repairs: ExtentRepairs
  isBacklogged(shard: ShardId): boolean
  /** Counts an extent that has come from a peer. */
  count(how: 'received' | 'repaired'): void
}

export class ReplicaExtents implements ExtentFiles, ExtentKeeper, ArrivalTarget {
  readonly shard: ShardId
  readonly machine: Machine
  readonly table: ExtentTable
  /** Index of the snapshot that the log has recorded. */
  recordedIndex: Index = 0
  replica: MovingShard['replica'] | null = null
  unsound: string | null = null
  readonly #ports: ExtentPorts
  readonly #parts: SharedParts
  readonly #store: ExtentStore
  #recorded: Manifest = { extents: [], serial: 0 }
  readonly #candidates = new Map<Index, Manifest>()
  /** The last two snapshots that have arrived. */
  #received: readonly Index[] = []
  #taking: Waiting | null = null
  #arrival: SnapshotArrival | null = null
  /** The table's serial when a snapshot began to arrive whose list of extents is not complete yet. */
  #expectedAfter = Infinity
  /** Of the last snapshot that began to arrive. */
  #offeredIndex: Index = 0
  /** The files from before a damaged snapshot. A peer's log may need them to rebuild the `flawed` extents. */
  #spared: { readonly flawed: readonly Extent[]; readonly release: () => void } | null = null
  #isSweepDue = false

  constructor(ports: ExtentPorts, parts: SharedParts, shard: ShardId, machine: Machine) {
    this.#ports = ports
    this.#parts = parts
    this.#store = ports.storage.extents
    this.shard = shard
    this.machine = machine
    this.table = machine.extents
  }

  /** The machine has the state of its snapshot, and has applied nothing yet. */
  start(replica: MovingShard['replica']): void {
    this.replica = replica
    const { shard, table } = this
    const store = this.#store
    this.recordedIndex = this.#indexInLog
    this.#recorded = { extents: this.machine.namedExtents(), serial: table.serial }
    for (const extent of this.#recorded.extents) {
      if (store.isMarked(shard, extent.name, 'suspect')) table.suspects.add(extent)
      if (table.suspects.has(extent) || !this.hasFile(extent)) table.noteFlaws(extent, [INDEX])
      else if (!this.hasWhole(extent)) this.check(extent)
    }
    // The log has the entries of the others, so its replay writes them again.
    for (const name of store.filesOf(shard).keys())
      if (store.isMarked(shard, name, 'suspect') && !table.known.has(name))
        store.remove(shard, name)
  }

  /** The replica is broken, or has left this node. In that case its files go when that is durable. */
  stop(): void {
    this.table.files = null
    this.#taking?.done(new Error('the replica has stopped'))
    this.#arrival?.cancelCopyCheck()
    for (const extent of this.table.known.values()) this.#forget(extent)
  }

  /** Runs at the end of every turn. */
  reconcile(): void {
    this.#noteRecord()
    if (this.#taking !== null) this.#checkTaking(this.#taking)
    if (this.#arrival !== null) this.#checkArrival(this.#arrival)
    if (
      this.#spared !== null &&
      (this.#ports.storage.full || !this.#awaitsAny(this.#spared.flawed))
    )
      this.releaseSpared()
    if (this.#isSweepDue) this.#sweep()
  }

  // ── for the machine ─────────────────────────────────────────────────────────

  readNow({ name }: Extent, offset: number, length: number): Buffer {
    return this.#store.readNow(this.shard, name, offset, length)
  }

  added(extent: Extent): void {
    // A replay closes the same extents again.
    if (extent.flaws === null && this.hasWhole(extent)) extent.image = null
    else this.#write(extent, extent.image as Buffer, null)
  }

  damaged(extent: Extent, isNews: boolean): void {
    const { shard } = this
    if (isNews)
      this.#ports.logger.warn({ shard, extent: extent.name }, 'an extent is damaged or missing')
    this.#arrival?.asked.delete(extent)
    this.#parts.repairs.want(this, extent, !isNews)
  }

  failed({ name }: Extent): void {
    this.#store.mark(this.shard, name, 'suspect')
  }

  isBacklogged(): boolean {
    return this.#parts.isBacklogged(this.shard)
  }

  // ── for snapshots ───────────────────────────────────────────────────────────

  beginSnapshot(index: Index, extents: readonly ExtentName[]): void {
    const candidates = this.#candidates
    candidates.delete(index)
    candidates.set(index, { extents: extents as readonly Extent[], serial: this.table.serial })
    // Serials keep the extents of an own snapshot. Those of a received one have only its manifest.
    const kept = [...this.#received, this.replica?.installed]
    if (candidates.size > CANDIDATES_MAX)
      candidates.delete([...candidates.keys()].find(each => !kept.includes(each)) as Index)
  }

  whenWritten(extents: readonly ExtentName[], done: WrittenDone): void {
    this.#taking = { left: [...(extents as readonly Extent[])], done }
    this.#checkTaking(this.#taking)
  }

  expect(index: Index): () => void {
    this.#offeredIndex = index
    this.#expectedAfter = this.table.serial
    return () => {
      this.#expectedAfter = Infinity
    }
  }

  receive(
    from: NodeId,
    index: Index,
    extents: readonly ExtentName[],
    done: (isWhole: boolean) => void,
  ): () => void {
    this.#endArrival()
    this.#received = [...this.#received.filter(each => each !== index), index].slice(-2)
    this.beginSnapshot(index, extents)
    this.#expectedAfter = Infinity
    const snapshot = { from, index, extents: extents as readonly Extent[], done }
    const arrival = new SnapshotArrival(this.#ports, this.#parts, this, snapshot)
    this.#arrival = arrival
    this.#checkArrival(arrival)
    return () => {
      if (this.#arrival === arrival) this.#endArrival()
    }
  }

  holdRecorded(): HeldExtents {
    this.#noteRecord()
    const { extents } = this.#recorded
    return { extents, release: this.table.hold(extents) }
  }

  clearSuspects(): void {
    for (const { name } of this.table.suspects) {
      this.#store.clearMarks(this.shard, name)
      this.#store.mark(this.shard, name, 'partial')
    }
  }

  released(): void {
    this.#isSweepDue = this.#recorded.serial > 0
  }

  /** A damaged extent does not hold up the snapshot: the one before names the same file. */
  #checkTaking({ left, done }: Waiting): void {
    const { writer } = this.#parts
    while (left.length > 0 && !writer.has(left.at(-1) as Extent)) left.pop()
    if (left.length > 0 && writer.failure === null) return
    this.#taking = null
    done(left.length > 0 ? writer.failure : null)
  }

  #checkArrival(arrival: SnapshotArrival): void {
    const { flawed, snapshot } = arrival
    const isTaken = arrival.advance()
    if (isTaken === null) return
    if (isTaken && this.#awaitsAny(flawed)) this.#spareFiles(flawed)
    this.#endArrival()
    snapshot.done(isTaken)
  }

  #endArrival(): void {
    this.#arrival?.end()
    this.#arrival = null
  }

  #awaitsAny(extents: readonly Extent[]): boolean {
    return extents.some(each => this.table.damaged.has(each) && !each.isLostForGood)
  }

  #spareFiles(flawed: readonly Extent[]): void {
    const sound = [...this.table.known.values()].filter(({ flaws }) => flaws === null)
    this.#spared ??= { flawed, release: this.table.hold(sound) }
  }

  releaseSpared(): void {
    this.#spared?.release()
    this.#spared = null
  }

  // ── for repairs ─────────────────────────────────────────────────────────────

  peers(): readonly NodeId[] {
    const { map, self, isUp } = this.#ports
    const isGone = (node: NodeId): boolean => map().nodes.get(node)?.state === 'lost' && !isUp(node)
    const { voters = [], learners = [] } = map().shard(this.shard)?.members ?? {}
    const peers = new Set([
      this.#arrival?.snapshot.from ?? NO_NODE,
      ...[...voters, ...learners].map(nodeOf),
    ])
    return [...peers].filter(node => node !== self && node !== NO_NODE && !isGone(node))
  }

  downloaded(extent: Extent, result: DownloadResult): void {
    const { file, flaws, isBetter, exhausted, isFinal } = result
    const { shard } = this
    const { logger } = this.#ports
    if (file !== null && flaws.length === 0) {
      const isRepair = this.#arrival?.asked.delete(extent) !== true
      if (isRepair) logger.info({ shard, extent: extent.name }, 'an extent is repaired')
      this.#parts.count(isRepair ? 'repaired' : 'received')
      const flawsOnDisk = [...(extent.flaws ?? [INDEX])]
      this.#write(extent, file, () => {
        extent.image = null
        this.table.noteFlaws(extent, flawsOnDisk)
      })
      return
    }
    extent.isAnswered = isFinal
    const isLostForGood = this.isLastWord(result)
    const fields = { shard, extent: extent.name }
    if (isLostForGood && !extent.isLostForGood)
      logger.error(fields, 'an extent is damaged on all replicas')
    else if (!extent.isLost)
      logger.warn(
        fields,
        'an extent cannot be repaired yet: no replica that is up has a sound copy',
      )
    // A restart could not repeat the entries that have read it.
    if (!extent.isLost && this.#arrival === null) this.#ports.wantSnapshot(shard)
    Object.assign(extent, { isLost: true, isLostForGood })
    this.table.damaged.add(extent)
    const arrival = this.#arrival
    if (arrival !== null && exhausted.includes(arrival.snapshot.from) && this.#isVoter)
      arrival.excused.add(extent)
    if (file === null) {
      this.table.replaceFlaws(extent, flaws)
      return
    }
    // The sound blocks can be read, although others are lost.
    const done = (): void => this.table.replaceFlaws(extent, flaws)
    this.#store.mark(shard, extent.name, 'partial')
    if (isBetter) this.#parts.writer.add({ shard, extent, evict: () => {}, bytes: file, done })
    else done()
  }

  /** Whether no replica can still get the extent of a download that has failed. */
  isLastWord({ isFinal, droppedAt }: DownloadResult): boolean {
    return isFinal && droppedAt === 0 && this.machine.lostExtent?.isAnswered !== false
  }

  /** The `number` of an `absent` answer. Not 0 while the log may have the extent, or the peer would give it up. */
  absentAt(name: string): Index {
    const { replica } = this
    const hasRest = replica !== null && !hasApplied(replica, replica.durableIndex)
    if (!this.table.known.has(name)) return this.recordedIndex || Number(hasRest)
    // Learners, and replicas that no peer can repair, wait for final answers themselves.
    if (!hasRest || this.machine.lostExtent?.isAnswered === true || !this.#isVoter) return 0
    return Number(this.#offeredIndex > replica.applied)
  }

  /** Has the file checked, and repaired if need be. Commands read it meanwhile. */
  check(extent: Extent): void {
    if (extent.flaws === null) this.table.noteFlaws(extent, [HEADER])
  }

  get #isVoter(): boolean {
    const { map, self } = this.#ports
    return map().shard(this.shard)?.voters.includes(self) === true
  }

  /** Commands read the image until the file is durable. */
  #write(extent: Extent, image: Buffer, evict: (() => void) | null): void {
    extent.image = image
    this.table.noteSound(extent)
    this.#parts.repairs.cancel(extent)
    this.#arrival?.asked.delete(extent)
    const done = (): void => {
      extent.image = null
      this.#store.clearMarks(this.shard, extent.name)
    }
    this.#parts.writer.add({ shard: this.shard, extent, evict, bytes: image, done })
  }

  // ── the sweep ───────────────────────────────────────────────────────────────

  get #indexInLog(): Index {
    return this.#ports.storage.find(this.shard)?.state.snapshot?.meta.index ?? 0
  }

  #noteRecord(): void {
    const index = this.#indexInLog
    if (index === this.recordedIndex) return
    const manifest = this.#candidates.get(index)
    this.recordedIndex = index
    for (const other of this.#candidates.keys()) if (other <= index) this.#candidates.delete(other)
    // Without its manifest all files stay until the next snapshot.
    this.#recorded = manifest ?? { extents: [...this.table.known.values()], serial: 0 }
    this.#isSweepDue = manifest !== undefined
  }

  /** The lists of readers, and of the snapshots in the making that are later than `index`. */
  #inUseAfter(index: Index): (readonly Extent[])[] {
    const later = [...this.#candidates].filter(([other]) => other > index)
    return [...later.map(([, { extents }]) => extents), ...this.table.holds]
  }

  /** The files that a snapshot at `index` with the extents `named` would free, also those from before the start. */
  unneeded(index: Index, named: ReadonlySet<Extent>): FileSum {
    const files = this.#store.filesOf(this.shard)
    const { known } = this.table
    const sum = { count: 0, bytes: 0 }
    if (files.size <= named.size && known.size <= named.size) return sum
    const inUse = new Set(this.#inUseAfter(index).flat())
    const add = (extent: Extent | undefined, size: number): void => {
      if (extent !== undefined && (named.has(extent) || inUse.has(extent))) return
      sum.count += 1
      sum.bytes += size
    }
    for (const [name, size] of files) add(known.get(name), size)
    for (const extent of known.values())
      if (extent.image !== null && !files.has(extent.name)) add(extent, extent.size)
    return sum
  }

  /** Changes when `unneeded` may have another result without a new entry. */
  get revision(): string {
    const { size } = this.#store.filesOf(this.shard)
    return `${size} ${this.#store.isMeasured} ${this.recordedIndex} ${this.#candidates.size} ${this.table.holds.size}`
  }

  /** Removes what the recorded snapshot does not need. That includes what a broken transfer has left. */
  sweepNow(): void {
    if (this.#expectedAfter === Infinity) this.#sweep()
  }

  #sweep(): void {
    const { shard, table } = this
    const serial = Math.min(this.#recorded.serial, this.#expectedAfter)
    const named = new Set([this.#recorded.extents, ...this.#inUseAfter(0)].flat())
    this.#isSweepDue = false
    for (const extent of table.known.values()) {
      if (extent.serial > serial || named.has(extent)) continue
      this.#forget(extent)
      this.#store.clearMarks(shard, extent.name)
    }
    for (const name of this.#store.filesOf(shard).keys())
      if (!table.known.has(name)) this.#store.remove(shard, name)
  }

  #forget(extent: Extent): void {
    // A cancelled write removes its file, which the successor of a broken machine needs.
    if (!this.machine.isBroken) this.#parts.writer.cancel(extent)
    this.#parts.repairs.cancel(extent)
    this.table.forget(extent)
  }

  hasWhole(extent: Extent): boolean {
    return this.hasFile(extent) && !this.#store.isMarked(this.shard, extent.name, 'partial')
  }

  hasFile({ name, size }: Extent): boolean {
    return (this.#store.sizeOf(this.shard, name, size) ?? 0) >= size
  }
}
